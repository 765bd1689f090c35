/** Begins a cluster on blank controllers under a name that was used before: from a snapshot, or empty. */

import { resolve } from 'node:path';
import type { ApiClient } from '../../messaging/clients/api/client.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { newRequestId } from '../../messaging/wire/identifiers.js';
import type { NodeStatus } from '../../messaging/wire/schemas/status.js';
import { listed } from '../presentation/format.js';
import { successorAmong } from '../presentation/recovery.js';
import { requireAccess } from '../session/access.js';
import { roundTripMaxMs } from '../session/cluster-view.js';
import type { ClientSettings, Session } from '../session/session.js';
import { type ConfirmFlags, confirm, namedInScript, refuseUnnamed } from '../terminal/confirm.js';
import { type CommandContext, followUp, inTarget } from '../terminal/context.js';
import { findingLines } from '../terminal/operation-lines.js';
import { pending } from '../terminal/output.js';
import { elsewhereFindings, lookElsewhere, refuseBesideLeader } from './elsewhere.js';
import { chooseFounders, replannedHosts, unseenFindings } from './founders.js';
import { begin, blankAmong, collectMs, planBeginning } from './leaderless.js';
import { bringFile, hashFile, takeFrom } from './stage-file.js';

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
  await requireAccess('admin', connection, { ...given, dryRunWrites: true });
  const blanks = blankAmong(await out.during('Asking the controllers', client.collectStatus(collectMs)));
  const chosen = successorAmong(blanks, given.node);
  if (chosen === undefined)
    throw new QuorateError(
      'check-failed',
      `no blank controller answers${given.node ? ` as ${given.node}` : ''}`,
      'Start one. On a stopped one, run `quorate restore --from FILE --id ID --data-dir DIR` instead.',
    );
  const { node } = chosen;
  const staging = { ...context, timeoutMs: given.timeoutMs, blank: node, dryRun: given.dryRun };
  const staged = await (given.node === undefined
    ? bringFile(staging, client, await hashFile(context, file), resolve(file))
    : takeFrom(staging, client, node, file));
  const parameters = { ...staged, workflow: 'new-cluster', node } as const;
  const { findings } = await planBeginning(client, parameters);
  const report = { controllers: [node], signs: [], findings };
  const preview = findingLines(out, findings).join('\n');
  if (given.dryRun)
    return out.result({ ...report, clusterId: null }, () => `${preview}\nNothing was changed (--dry-run).`);
  out.note(`${preview}\n`);
  const purpose = `restore ${staged.name}${inTarget(context)} in place of the old cluster`;
  // The plan refuses if a leader has begun to answer meanwhile.
  const recheck = () => planBeginning(client, parameters).then(() => []);
  await confirm(context, { action: 'restore', word, purpose, yes: given.yes, inScript: namedInScript(word), recheck });
  await out.during(`Restoring on ${node}`, begin(client, parameters, newRequestId()));
  const { clusterId } = await client.request('status.get', {}, { node });

  const [joining, others] = [true, false].map((byItself) =>
    blanks.filter((each) => each !== chosen && (each.bootstrapExpect ?? 0) > 1 === byItself).map((each) => each.node),
  );
  out.result({ ...report, clusterId }, () => [
    `${out.style('good', '✔')} ${node} leads the cluster ${word} alone, with the model of ${staged.name}`,
    ...(joining?.length ? [`  ${listed(joining)} will join without a command.`] : []),
    ...(others ?? []).map((id) => `  Join ${id}: \`${followUp(context, 'members join', id)}\``),
    `  To see what is left: \`${followUp(context, 'status')}\``,
  ]);
}

export async function beginEmpty(
  context: CommandContext,
  given: Given,
  { client, connection }: Session,
): Promise<void> {
  const { out, signal } = context;
  await requireAccess('admin', connection, given);
  const replanned = replannedHosts(given.tlsCa);
  const choose = async () => {
    const blanks = blankAmong(await client.collectStatus(roundTripMaxMs));
    const elsewhere = await lookElsewhere(client, blanks);
    refuseBesideLeader(elsewhere, 'cluster-exists');
    return { ...chooseFounders(blanks, replanned), doubts: elsewhereFindings(elsewhere) };
  };
  const { founders, first, doubts } = await out.during('Asking the controllers', choose());
  const controllers = founders.map(({ node }) => node);
  const signs = signsOf(founders);
  const preview = [
    ...findingLines(out, [...doubts, ...unseenFindings(founders)]),
    ...signs.map((sign) => pending(out, sign)),
    `${listed(controllers)} would begin an empty cluster. It holds none of the earlier one's entities.`,
  ].join('\n');
  if (given.dryRun)
    return out.result({ controllers, signs, clusterId: null }, () => `${preview}\nNothing was changed (--dry-run).`);
  const word = given.cluster;
  refuseUnnamed(given, 'begin an empty cluster', word);
  out.note(`${preview}\n`);
  const purpose = `begin an empty cluster${inTarget(context)}`;
  const recheck = async () => signsOf((await choose()).founders).filter((sign) => !signs.includes(sign));
  await confirm(context, {
    action: 'bootstrap',
    word,
    purpose,
    yes: given.yes,
    inScript: namedInScript(word),
    recheck,
  });
  await Promise.all(
    controllers.map((node) =>
      node === first
        ? client.request('cluster.found', { founders: controllers }, { node, signal })
        : client.request('cluster.bootstrap', {}, { node, signal }),
    ),
  );
  const clusterId = await out.during('Waiting for a leader', clusterIdOfLeader(client, signal));
  out.result({ controllers, signs, clusterId }, () => [
    `${out.style('good', '✔')} the cluster ${word} has begun (cluster id ${clusterId})`,
    `  If a router holds the earlier model, copy model.json from its data directory: \`${followUp(context, 'import model.json')}\``,
    `  Only then make the routers follow this cluster: \`${followUp(context, 'routers adopt')}\``,
    ...(first === undefined
      ? []
      : [`  Give it the records of the key folder: \`quorate auth push${replanned?.dirFlag}\``]),
    `  To see what is left: \`${followUp(context, 'status')}\``,
  ]);
}

function signsOf(waiting: readonly NodeStatus[]): readonly string[] {
  return waiting.flatMap(({ alarms }) =>
    alarms.flatMap(({ code, message }) => (code === 'earlier-cluster' ? [message] : [])),
  );
}

async function clusterIdOfLeader(client: ApiClient, signal: AbortSignal): Promise<string | null> {
  // Only a leader that has committed an entry answers this request.
  const { leader } = await client.request('members.list', {}, { signal });
  return (await client.request('status.get', {}, { node: leader, signal })).clusterId;
}
