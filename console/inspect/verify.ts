/** Compares the models of all members. */

import type { ApiClient } from '../../messaging/clients/api/client.js';
import type { MemberRow } from '../../messaging/rules/health/judge/members.js';
import { compareModels, type ModelComparison, minorityOf } from '../../messaging/rules/model/comparison.js';
import { shellOperands, shellOption } from '../../messaging/util/shell-word.js';
import { QuorateError, toQuorateError } from '../../messaging/wire/errors.js';
import { formatPosition } from '../../messaging/wire/position.js';
import { listed } from '../presentation/format.js';
import { readCluster } from '../session/cluster-view.js';
import type { ClientSettings, Session } from '../session/session.js';
import type { CommandContext, ExitCode } from '../terminal/context.js';

export async function verifyModels(
  context: CommandContext,
  given: ClientSettings & { readonly acknowledge: boolean },
  { client }: Session,
): Promise<ExitCode> {
  const { out, signal } = context;
  const view = await out.during('Asking the controllers', readCluster(client, given.cluster));
  const ofCluster = view.rows.filter((row) => row.membership !== 'none');
  const members =
    ofCluster.length > 0 ? ofCluster : view.rows.filter(({ record }) => record?.status.state === 'standalone');
  if (members.length === 0) throw new QuorateError('no-responders');
  const compared = await out.during(
    'Hashing the models of the members',
    compareModels(
      client,
      members.map((row) => row.id),
      { timeoutMs: given.timeoutMs, signal },
    ),
  );
  const { missing } = compared;
  const { agreeing, differing } = minorityOf(compared);
  const agree =
    compared.groups.length === 1 && (compared.groups[0]?.nodes.length ?? 0) > Math.min(1, members.length - 1);
  // Ask the leader to compare the models too, so that it raises or clears the alarm for differing models.
  const isAlarmed = view.rows.some(({ record }) => record?.status.alarms.some(({ code }) => code === 'model-differs'));
  if (compared.groups.length > 1 || (agree && isAlarmed))
    await client
      .request('model.compare', {})
      .catch((error: unknown) => out.warn(`the leader could not be notified: ${toQuorateError(error).message}`));
  if (given.acknowledge && agree) await acknowledge(context, client, members, compared);
  for (const { node, reason } of missing) out.warn(`${node} was not compared: ${reason}`);
  if (out.json) {
    out.printJson({ agree, position: compared.position, groups: compared.groups, agreeing, differing, missing });
    return agree && missing.length === 0 ? 0 : 1;
  }
  const at = formatPosition(compared.position);
  if (agree) {
    const [group] = compared.groups;
    const nodes = group?.nodes ?? [];
    if (missing.length > 0)
      throw new QuorateError(
        'operation-failed',
        `${listed(nodes)} hold the same model at ${at}, but that of ${listed(missing.map(({ node }) => node))} is unknown`,
        {
          remedy:
            'See which members are unreachable or behind with `quorate members`. Start or remove them, then try again.',
        },
      );
    const said = nodes.length > 1 ? 'hold the same model' : 'is the only member: there is nothing to compare';
    out.print(`${out.style('good', '✔')} ${listed(nodes)} ${said} at ${at}`);
    out.print(`  ${out.style('dim', `sha256 ${group?.sha256}`)}`);
    return 0;
  }
  if (compared.groups.length < 2) {
    throw new QuorateError('operation-failed', 'fewer than two members were at the same position', {
      remedy: 'See which members are unreachable or behind with `quorate members`, then try again.',
    });
  }
  out.print(`${out.style('bad', '✖')} the models differ at ${at}`);
  for (const { nodes, sha256 } of compared.groups)
    out.print(`  ${nodes.join(', ')}  ${out.style('dim', `sha256 ${sha256}`)}`);
  throw new QuorateError('models-differ', differenceSentence(agreeing, differing), {
    remedy:
      agreeing.length === 0
        ? undefined
        : `Save that model, which may hold writes that the others lost: \`quorate snapshot save FILE ${shellOption('node', differing[0] ?? 'ID')}\`. Then start a blank controller under a new id, NEW, and replace the member with it: ${listed(differing.map((id) => `\`quorate members replace ${shellOperands([id, 'NEW'])}\``))}.`,
  });
}

async function acknowledge(
  { out }: CommandContext,
  client: ApiClient,
  members: readonly MemberRow[],
  { missing }: ModelComparison,
): Promise<void> {
  if (missing.length > 0)
    throw new QuorateError('operation-failed', `${listed(missing.map(({ node }) => node))} could not be compared`, {
      remedy: 'Start or remove these members, then try again. Any of them may hold the lost writes.',
    });
  const codes = ['voted-after-loss', 'lost-writes'];
  const alarms = members.flatMap(({ id, record }) =>
    (record?.status.alarms ?? []).flatMap(({ code }) => (codes.includes(code) ? { id, code } : [])),
  );
  for (const { id } of alarms) await client.request('loss.acknowledge', {}, { node: id });
  if (alarms.length === 0) out.note(`No member has the alarm ${codes.join(' or ')}.`);
  for (const [code, cleared] of Map.groupBy(alarms, (alarm) => alarm.code))
    out.note(`The alarm ${code} is cleared on ${listed(cleared.map(({ id }) => id))}.`);
}

function differenceSentence(agreeing: readonly string[], differing: readonly string[]): string {
  if (agreeing.length === 0) return `${listed(differing)} hold different models, and no majority says which is right`;
  return `the model of ${listed(differing)} differs from that of ${listed(agreeing)}`;
}
