/** `quorate bootstrap --recover-from FILE`: begins the successor of a lost cluster on a running blank controller. */

import { resolve } from 'node:path';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { newRequestId } from '../../../../messaging/wire/identifiers.js';
import { begin, blankAmong, collectMs, planBeginning } from '../../../admin/leaderless.js';
import { refuseReadOnly } from '../../../admin/read-only.js';
import { readLocal } from '../../../admin/snapshot-upload.js';
import { listed } from '../../../presentation/format.js';
import { successorAmong } from '../../../presentation/recovery.js';
import { confirm, namedInScript, refuseUnnamed } from '../../output/confirm.js';
import { findingLines } from '../../output/operation-lines.js';
import { type CommandContext, followUp, inTarget } from '../command.js';
import type { ConfirmFlags } from '../operations/confirm-flags.js';
import { bringFile, takeFrom } from '../operations/stage-file.js';
import type { ClientSettings, Session } from '../session.js';

type Given = ClientSettings & ConfirmFlags & { readonly node: string | undefined };

export async function recoverFrom(
  context: CommandContext,
  given: Given,
  { client, connection }: Session,
  file: string,
): Promise<void> {
  const { out } = context;
  const word = given.cluster;
  if (!given.dryRun) refuseUnnamed(given, 'replace a cluster', word);
  await refuseReadOnly(connection, { ...given, dryRunWrites: true });
  const blanks = blankAmong(await out.during('Asking the controllers', client.collectStatus(collectMs)));
  const chosen = successorAmong(blanks, given.node);
  if (chosen === undefined)
    throw new QuorateError(
      'check-failed',
      `no blank controller of version 0.7.0 or later answers${given.node ? ` as ${given.node}` : ''}`,
      'Start one. On a stopped one, run `quorate restore --from FILE --id ID --data-dir DIR` instead.',
    );
  const { node } = chosen;
  const staging = { ...context, timeoutMs: given.timeoutMs, blank: node, dryRun: given.dryRun };
  const staged = await (given.node === undefined
    ? bringFile(staging, client, await readLocal(file, 'give --node ID'), resolve(file))
    : takeFrom(staging, client, node, file));
  const parameters = { ...staged, workflow: 'new-cluster', node } as const;
  const { findings } = await planBeginning(client, parameters);
  const report = { controllers: [node], signs: [], findings };
  const preview = findingLines(out, findings).join('\n');
  if (given.dryRun)
    return out.json
      ? out.printJson({ ...report, clusterId: null })
      : out.print(`${preview}\nNothing was changed (--dry-run).`);
  out.note(`${preview}\n`);
  const purpose = `restore ${staged.name}${inTarget(context)}, whose old controllers will never serve again`;
  await confirm(context, { action: 'restore', word, purpose, yes: given.yes, inScript: namedInScript(word) });
  await out.during(`Restoring on ${node}`, begin(client, parameters, newRequestId()));
  const { clusterId } = await client.request('status.get', {}, { node });
  if (out.json) return out.printJson({ ...report, clusterId });
  const [joining, others] = [true, false].map((byItself) =>
    blanks.filter((each) => each !== chosen && (each.bootstrapExpect ?? 0) > 1 === byItself).map((each) => each.node),
  );
  out.print(
    [
      `${out.style('good', '✔')} ${node} leads the cluster ${word} alone, with the model of ${staged.name}`,
      ...(joining?.length ? [`  ${listed(joining)} will join without a command.`] : []),
      ...(others ?? []).map((id) => `  Join ${id}: \`${followUp(context, 'members join', id)}\``),
      `  To see what is left: \`${followUp(context, 'status')}\``,
    ].join('\n'),
  );
}
