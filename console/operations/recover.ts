/**
 * Continues a cluster with one survivor: shows the logs of the survivors, possible losses, and the steps left
 * afterwards.
 */

import { randomUUID } from 'node:crypto';
import type { ApiClient } from '../../messaging/clients/api/client.js';
import {
  type RecoveryView,
  recoveryLine,
  recoveryRefusal,
  type Survivor,
  viewOfRecovery,
} from '../../messaging/rules/operations/recovery.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { formatPosition } from '../../messaging/wire/position.js';
import { isKnown } from '../../messaging/wire/schemas/operations.js';
import { formatTime, listed, plural } from '../presentation/format.js';
import { survivorDifferences } from '../presentation/recovery.js';
import { type ConfirmFlags, confirm, namedInScript, type Question, refuseUnnamed } from '../terminal/confirm.js';
import { type CommandContext, followUp } from '../terminal/context.js';
import { type Output, pending } from '../terminal/output.js';
import { tableLines } from '../terminal/table.js';
import { lookElsewhere, refuseBesideLeader } from './elsewhere.js';
import { chooseSurvivor, collectMs, lossesOf, recoveryMaxMs, untilItLeads } from './leaderless.js';

export interface RecoverOptions extends ConfirmFlags {
  readonly node: string | undefined;
  readonly leaveBehind: readonly string[] | undefined;
  readonly fromRemoved: boolean;
  readonly requestId: string | undefined;
}

export async function confirmNode(
  context: CommandContext,
  given: RecoverOptions,
  word: string,
  recheck: Question['recheck'],
): Promise<void> {
  refuseUnnamed(given, 'recover a cluster', word);
  const purpose = `continue with ${word} alone and remove all other members`;
  await confirm(context, { action: 'recover', word, purpose, yes: given.yes, inScript: namedInScript(word), recheck });
}

export async function recoverOnline(context: CommandContext, given: RecoverOptions, client: ApiClient): Promise<0> {
  const { out } = context;
  const requestId = given.requestId ?? randomUUID();
  const earlier = given.requestId === undefined ? null : await recoveredBy(client, requestId);
  const statuses = await out.during('Asking the controllers', client.collectStatus(collectMs));
  const view = viewOfRecovery(statuses);
  const chosen = chooseSurvivor(view, earlier ?? given.node);
  const [elsewhere, mayBeLost] = await Promise.all([lookElsewhere(client, statuses), lossesOf(client, view, chosen)]);
  const losses = [...elsewhere.warnings, ...mayBeLost];
  const leaveBehind = given.leaveBehind ?? [];
  if (earlier === null) showSurvivors(out, given, view, chosen, mayBeLost, elsewhere.warnings);
  if (earlier === null) refuseBesideLeader(elsewhere, 'quorum-present');
  if (earlier === null && view.obstacle !== null) throw new QuorateError(view.obstacle.code, view.obstacle.message);
  const refusal = recoveryRefusal(view, chosen, leaveBehind);
  if (refusal !== null) throw refusal;
  if (given.dryRun) {
    if (out.json) out.printJson(recoveryJson(chosen.node, view, losses));
    else out.note(`Nothing was changed. To continue with ${chosen.node}: ${recoveryLine(chosen, leaveBehind)}`);
    return 0;
  }
  if (chosen.removed && !given.fromRemoved)
    throw new QuorateError('removed', `${chosen.node} was removed from the cluster; nothing was changed`, {
      remedy: `If all current members are permanently lost, or have older logs: \`${recoveryLine(chosen)}\`.`,
    });
  const recheck = async () => {
    const present = await client.collectStatus(collectMs);
    refuseBesideLeader(await lookElsewhere(client, present), 'quorum-present');
    return survivorDifferences(view.survivors, viewOfRecovery(present).survivors);
  };
  if (earlier === null) await confirmNode(context, given, chosen.node, recheck);
  const result = await out.during(
    `Recovering ${chosen.node} as the only voter`,
    client.request(
      'recovery.begin',
      { leaveBehind: [...leaveBehind], fromRemoved: given.fromRemoved },
      { node: chosen.node, requestId, timeoutMs: recoveryMaxMs },
    ),
  );
  await out.during(`Waiting until ${chosen.node} leads`, untilItLeads(client, chosen.node, requestId));
  const isDeployed = statuses.some(({ host }) => host?.platform !== undefined);
  out.result(
    recoveryJson(chosen.node, view, losses, result),
    () =>
      `${out.style('good', '✔')} ${chosen.node} leads alone, at ${formatPosition(result.position)}\n${afterwards(context, chosen.node, result, isDeployed)}`,
  );
  return 0;
}

/** Returns the controller that an earlier run with this request id recovered, or null if there was no such run. */
async function recoveredBy(client: ApiClient, requestId: string): Promise<string | null> {
  const operation = await client
    .request('operation.get', { id: requestId }, { timeoutMs: collectMs })
    .catch(() => null);
  const { parameters } = operation ?? {};
  return parameters !== undefined && isKnown(parameters) && parameters.workflow === 'recover' ? parameters.node : null;
}

function survivorLines(out: Output, view: RecoveryView, chosen: Survivor): readonly string[] {
  const dim = (title: string): string => out.style('dim', title);
  const table = tableLines(out, view.survivors, [
    {
      title: 'SURVIVOR',
      value: (each) => each.node,
      paint: (each, shown) => (each === chosen ? out.style('bold', shown) : shown),
    },
    {
      title: 'ROLE',
      value: (each) => (each.outOfService ? 'out of service' : each.removed ? 'removed' : each.membership),
    },
    { title: 'ENTITIES', value: (each) => String(each.entities ?? '-'), align: 'right' },
    { title: 'LAST CHANGE', value: (each) => timeOf(each.lastChangeAt) },
    { title: 'LACKS', value: (each) => String(each.lacks), align: 'right' },
    { title: 'LAST TERM', value: (each) => String(each.lastTerm), align: 'right' },
    { title: 'LAST INDEX', value: (each) => String(each.lastIndex), align: 'right' },
    { title: 'COMMIT', value: (each) => String(each.commit), align: 'right' },
    { title: '', value: (each) => (each.node === view.recommended ? 'recommended' : '') },
  ]);
  return [
    ...table,
    dim('LACKS: committed entries that are missing from its log'),
    ...(view.missing.length === 0 ? [] : [`Unreachable voters: ${listed(view.missing)}`]),
  ];
}

const timeOf = (at: number | null): string => (at === null ? '-' : formatTime(at));

export function showSurvivors(
  out: Output,
  { dryRun }: { readonly dryRun: boolean },
  view: RecoveryView,
  chosen: Survivor,
  losses: readonly string[],
  doubts: readonly string[] = [],
): void {
  const warning = (text: string): string => pending(out, text);
  const lines = [
    ...doubts.flatMap((each) => [warning(each), '']),
    ...survivorLines(out, view, chosen),
    '',
    ...losses.map(warning),
  ];
  if (dryRun && !out.json) out.print(lines.join('\n'));
  else out.note(`${lines.join('\n')}\n`);
}

interface Told {
  readonly removed: readonly string[];
  readonly uncommittedKept: number;
  readonly backup: string;
}

export function afterwards(
  { out, target }: Pick<CommandContext, 'out' | 'target'>,
  node: string,
  { removed, uncommittedKept, backup }: Told,
  isDeployed: boolean,
): string {
  const byHand = `${listed(removed)} cannot come back with the old data: reset each directory (quorate reset --data-dir DIR), start it, and join it (${followUp({ out, target }, 'members join', 'ID')})`;
  const onHosts = [
    `${listed(removed)} cannot come back with the old data; the next steps are in \`${followUp({ out, target }, 'status')}\``,
  ];
  const lines = [
    uncommittedKept === 0
      ? ''
      : `${plural(uncommittedKept, 'entry')} not known to be committed ${uncommittedKept === 1 ? 'was' : 'were'} kept`,
    `the previous state is in ${backup} on ${node}`,
    ...(removed.length === 0 ? [] : isDeployed ? onHosts : [byHand]),
  ];
  return lines
    .filter((line) => line !== '')
    .map((line) => `  ${out.style('dim', line)}`)
    .join('\n');
}

const nothingDone = { position: null, lastIndex: null, uncommittedKept: null, removed: null, backup: null };

/** The document for --json. A dry run has no result. */
export function recoveryJson(node: string, view: RecoveryView, mayBeLost: readonly string[], result?: Told) {
  const { survivors, missing, silent } = view;
  return { node, survivors, missing, silent, mayBeLost, recovered: result !== undefined, ...(result ?? nothingDone) };
}
