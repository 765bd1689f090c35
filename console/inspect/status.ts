/** The cluster's health in one sentence, with its reasons and the table of controllers. */

import type { ApiClient } from '../../messaging/clients/api/client.js';
import { shownCluster } from '../../messaging/rules/health/judge/judge.js';
import type { MemberRow } from '../../messaging/rules/health/judge/members.js';
import { insecurityOf } from '../../messaging/rules/health/word/insecurity.js';
import type { Reason } from '../../messaging/rules/health/word/reasons.js';
import { gateText } from '../../messaging/rules/health/word/version-reasons.js';
import { wallTime } from '../../messaging/util/steady-time.js';
import type { OperationView } from '../../messaging/wire/schemas/operations.js';
import type { Rejections } from '../../messaging/wire/schemas/rollout.js';
import { rolloutCommand } from '../change/rollout/flows/rollout-command.js';
import { shellLines } from '../presentation/aimed-commands.js';
import { pickColumns } from '../presentation/columns/column.js';
import { memberColumns } from '../presentation/columns/members.js';
import { withOperation } from '../presentation/operation-reasons.js';
import { rejectingRouters, servingStatus, withRouterReasons } from '../presentation/rejections.js';
import { policyNote } from '../presentation/stages.js';
import { cells, wrap } from '../presentation/text.js';
import { glyphs } from '../presentation/tones.js';
import { type ClusterView, newestOperations } from '../session/cluster-view.js';
import { type CommandContext, followUp } from '../terminal/context.js';
import { markedLines } from '../terminal/operation-lines.js';
import { type Output, styleOf } from '../terminal/output.js';
import { printedColumns, tableLines } from '../terminal/table.js';
import type { Shown } from '../terminal/watch.js';

const columns = pickColumns(memberColumns, [
  'id',
  'name',
  'standing',
  'term',
  'commit',
  'applied',
  'lag',
  'contact',
  'routers',
  'up',
  'version',
]);

export function memberLines(out: Output, view: ClusterView, rows: readonly MemberRow[] = view.rows): readonly string[] {
  return tableLines(out, rows, printedColumns(out, columns, view.facts));
}

/** Details that are not part of the statuses, and are therefore requested from the leader. */
interface FromLeader {
  readonly operations: readonly OperationView[];
  readonly entities: Rejections['entities'];
}

/** Timeout for reading the routers' rejections, so that an unresponsive leader does not delay the status. */
const rejectionsMaxMs = 1_000;

export async function askLeader(client: ApiClient, view: ClusterView): Promise<FromLeader> {
  const [operations, rejections] = await Promise.all([
    newestOperations(client, view),
    rejectingRouters(view.facts) === 0
      ? null
      : client.request('routers.rejections', {}, { timeoutMs: rejectionsMaxMs }).catch(() => null),
  ]);
  return { operations, entities: rejections?.entities ?? [] };
}

export function shownStatus(
  context: CommandContext,
  { facts, health: judged, rows }: ClusterView,
  { operations, entities }: FromLeader,
  verbose: boolean,
): Shown {
  const { out } = context;
  const controllers = [...facts.nodes.values()].map((record) => record.status);
  const found = withRouterReasons(judged.reasons, facts, entities, {
    undo: ([change, ...part]) => [followUp(context, 'model undo', change), ...part].join(' '),
    inspect: (router) => `\`${followUp(context, 'routers inspect', router)}\``,
    list: '`quorate routers --offline`',
    retry: (router) => `\`${followUp(context, 'routers retry', router)}\``,
    rollout: (verb, name) => `\`${rolloutCommand(context, verb, { name })}\``,
  });
  const reasons = withOperation(found, operations[0], wallTime(facts)).map((reason) => ({
    ...reason,
    change: undefined,
    remedy: remedyOf(context, reason),
  }));
  const health = { ...judged, brief: undefined, reasons };
  const view = { facts, health, rows };
  const policy = policyNote(servingStatus(facts), out.aim);
  const told = operations.filter(({ id }) => reasons.some(({ operation }) => operation === id));
  const json = { at: wallTime(facts), cluster: shownCluster(facts), health, operations: told, controllers };
  return {
    json,
    lines: [
      ...healthLines(out, view),
      ...(view.rows.length === 0 ? [] : ['', ...memberLines(out, view)]),
      ...(policy === null ? [] : ['', ...shellLines(policy, out.wrapWidth).map((line) => out.style('dim', line))]),
      ...(verbose ? gateLines(out, view) : []),
    ],
  };
}

/** Lists the raised feature gates, that is, the features in use that an older controller would not support. */
function gateLines(out: Output, { rows }: ClusterView): readonly string[] {
  const gates = rows.find((row) => row.leads)?.record?.status.gates ?? [];
  if (gates.length === 0) return [];
  const [first = '', ...rest] = wrap(`Features in use: ${gateText(gates)}`, out.wrapWidth - 2);
  return ['', ...[first, ...rest.map((line) => `  ${line}`)].map((line) => out.style('dim', line))];
}

/**
 * Returns the remedy for a reason. For an operation, it adds the command that corresponds to the key that the console
 * offers.
 */
function remedyOf(context: CommandContext, { code, remedy, operation, resumable }: Reason): string {
  if (code === 'operation-running') return `${remedy}  ${followUp(context, 'operations watch', operation ?? 'ID')}`;
  // The remedy of a resumable operation has its command.
  if (code === 'operation-failed' && resumable !== true)
    return `${remedy}  ${followUp(context, 'operations show', operation ?? 'ID')}`;
  return remedy;
}

/** The health sentence, followed by the reasons with their remedies. */
function healthLines(out: Output, { health, facts }: ClusterView): readonly string[] {
  const width = out.wrapWidth - 4;
  const [sentence = '', ...more] = wrap(health.sentence, width);
  const cluster = `cluster ${shownCluster(facts)}`;
  const isOneLine = more.length === 0 && cells(sentence) + cells(cluster) <= width;
  const head = `${out.style(styleOf(health.level), glyphs[health.level])} ${out.style('bold', sentence)}`;
  const heads = isOneLine
    ? [`${head}  ${out.style('dim', cluster)}`]
    : [head, ...more.map((line) => `  ${out.style('bold', line)}`), `  ${out.style('dim', cluster)}`];
  const reasons = health.reasons.flatMap((reason) => markedLines(out, reason));
  const insecurity = insecurityOf(facts);
  const banner = insecurity === null ? [] : [out.style('bad', `${glyphs.bad} ${insecurity}`), ''];
  return [...banner, ...heads, ...reasons];
}
