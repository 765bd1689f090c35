/**
 * The workflows that can be started now, with their parameters. The palette, the menus and the quick fixes use this
 * list. It omits only workflows that make no sense in the current state; the leader's checks decide whether a workflow
 * may run.
 */

import { type RepairStep, repairPlan, repairStepOf } from '../../../../messaging/rules/health/advise/repair-plan.js';
import {
  isFresh,
  leaderOf,
  type MemberRow,
  mayJoin,
  membersOf,
} from '../../../../messaging/rules/health/judge/members.js';
import { followerAmong } from '../../../../messaging/rules/health/judge/without-leader.js';
import { behindLostRoute } from '../../../../messaging/rules/health/word/route-reasons.js';
import { viewOfRecovery } from '../../../../messaging/rules/operations/recovery.js';
import type { OperationParameters, WorkflowParameters } from '../../../../messaging/wire/schemas/operations.js';
import { accessText, mayOnlyRead } from '../../../presentation/access.js';
import { successorAmong } from '../../../presentation/recovery.js';
import type { Command } from '../commands/command.js';
import { paletteHint, type State } from '../state.js';

export interface Offer extends Pick<Command, 'id' | 'title' | 'words' | 'blocked'> {
  /** The controller whose menu contains the command. */
  readonly node: string | null;
  readonly parameters: OperationParameters;
}

export function offersOf(state: State): readonly Offer[] {
  // Silent members come first, because they are the likeliest to be removed or replaced.
  const steps = repairPlan(state);
  const isLost = ({ id, silent }: MemberRow): boolean => silent && behindLostRoute(state, id) === null;
  const rows = [...membersOf(state)].sort((a, b) => Number(isLost(b)) - Number(isLost(a)));
  const barred = barredBy(state);
  const ofLeader = [
    ...rows.flatMap((row) => offersFor(row, rows, repairStepOf(steps, row.id))),
    ...clusterOffers(state),
    ...routerOffers(rows),
  ];
  return [...ofLeader.map((offer) => ({ ...offer, blocked: barred ?? offer.blocked })), ...recoveryOffers(state)];
}

const runningStatuses = (state: State) =>
  [...state.nodes.values()].filter((record) => isFresh(state, record)).map(({ status }) => status);

/**
 * Counts members as the health does, so that a recovery is offered whenever it is advised. A follower names its lost leader
 * until its election timeout ends. The dialog's checks read the statuses again.
 */
function recoveryOffers(state: State): readonly Offer[] {
  const rows = membersOf(state);
  if (leaderOf(state) !== null || followerAmong(state, rows) !== undefined) return [];
  const statuses = rows
    .flatMap(({ silent, record }) => (silent ? [] : (record?.status ?? [])))
    .map((status) => ({ ...status, raft: status.raft && { ...status.raft, leader: null } }));
  const { recommended: node, obstacle } = viewOfRecovery(statuses);
  if (node == null || obstacle !== null) return [];
  const parameters = { workflow: 'recover', node, leaveBehind: [] } satisfies OperationParameters;
  const recover = offer(null, 'recover', `Continue with ${node} alone`, 'lost quorum survivor disaster', parameters);
  return [{ ...recover, blocked: state.connection.up ? withheldBy(state) : barredBy(state) }];
}

/** The blank controller on which a restore would begin a new cluster; undefined unless only blank ones answer. */
export function successorHost(state: State, wanted: string | null = null): string | undefined {
  const running = state.connection.up ? runningStatuses(state) : [];
  if (running.some(({ state, clusterId }) => state !== 'blank' || clusterId !== null)) return undefined;
  return successorAmong(running, wanted)?.node;
}

export function restoreBarredBy(state: State): string | null {
  return successorHost(state) === undefined ? barredBy(state) : withheldBy(state);
}

type NeededAccess = 'admin' | 'deploy';

/** The reason why no change at all is possible now; null if changes are possible. */
export function barredBy(state: State, needed: NeededAccess = 'admin'): string | null {
  const withheld = withheldBy(state, needed);
  if (withheld !== null) return withheld;
  if (!state.connection.up) return 'the console is cut off from NATS';
  return leaderOf(state) === null && !servesAlone(state) ? 'no leader is reachable' : null;
}

/** The reason why this operator may not make changes, regardless of the cluster's state; null if the operator may. */
export function withheldBy(state: State, needed: NeededAccess = 'admin'): string | null {
  const { access, locked, operator } = state;
  if (mayOnlyRead(access)) return accessText(operator, access);
  if (access === 'deploy' && needed === 'admin') return `it needs admin access, and ${operator} has deploy access`;
  return locked ? `the console is locked; ${paletteHint(state, 'unlock')} first` : null;
}

/** A standalone controller accepts changes without a leader. */
function servesAlone(state: State): boolean {
  return [...state.nodes.values()].some((record) => record.status.state === 'standalone' && isFresh(state, record));
}

function offersFor(row: MemberRow, rows: readonly MemberRow[], step: RepairStep | undefined): readonly Offer[] {
  const { id, membership } = row;
  if (membership === 'none') {
    const standing = row.record?.status.state;
    if (standing === 'standalone') return [migrateOffer(id)];
    return standing === 'blank' ? [joinOffer(row)] : [];
  }
  const offers: Offer[] = [
    offer(id, `remove ${id}`, `Remove ${id} from the cluster`, 'delete member', { workflow: 'remove', node: id }),
  ];
  const isPlanned = (blank: MemberRow): number => Number(step?.kind === 'replace' && step.spare === blank.id);
  for (const blank of rows.filter(mayJoin).sort((a, b) => isPlanned(b) - isPlanned(a))) {
    const title = `Replace ${id} with ${blank.id}`;
    const parameters = {
      workflow: 'replace',
      node: id,
      with: blank.id,
      role: membership === 'learner' ? 'learner' : 'voter',
    } as const;
    offers.push(offer(id, `replace ${id} ${blank.id}`, title, 'exchange member dead damaged', parameters));
  }
  offers.push(
    membership === 'learner'
      ? offer(id, `promote ${id}`, `Make ${id} a voter`, 'learner member', { workflow: 'promote', node: id })
      : offer(id, `demote ${id}`, `Make ${id} a learner`, 'voter member', { workflow: 'demote', node: id }),
  );
  offers.push(
    offer(id, `upgrade ${id}`, `Upgrade ${id}, step by step`, 'restart version drain', {
      workflow: 'upgrade',
      node: id,
      from: null,
    }),
  );
  const transfer = offer(id, `transfer ${id}`, `Transfer leadership to ${id}`, 'leader move', {
    workflow: 'transfer',
    to: id,
  });
  // For the leader itself, the palette lists the transfer as blocked with the reason, and the leader's menu omits it.
  if (row.leads) offers.push({ ...transfer, node: null, blocked: `${id} is already the leader` });
  else if (rows.some((each) => each.leads) && membership === 'voter' && !row.silent) offers.unshift(transfer);
  return offers;
}

function joinOffer(row: MemberRow): Offer {
  const { id } = row;
  return {
    ...offer(id, `join ${id}`, `Join ${id} to the cluster`, 'add member voter', {
      workflow: 'join',
      node: id,
      role: 'voter',
    }),
    blocked: row.silent ? `${id} is silent` : null,
  };
}

function migrateOffer(id: string): Offer {
  const parameters = { workflow: 'migrate', node: id, leaveBehind: [] } satisfies WorkflowParameters;
  return offer(id, `migrate ${id}`, `Make ${id} the first member of a cluster`, 'standalone raft', parameters);
}

function clusterOffers(state: State): readonly Offer[] {
  if (leaderOf(state) === null) return [];
  const title = 'Transfer leadership to an up-to-date voter';
  return [
    offer(null, 'transfer', title, 'leader move step down', { workflow: 'transfer', to: null }),
    offer(null, 'rollback', 'Go back to one standalone controller', 'unmigrate', {
      workflow: 'rollback',
      node: null,
      leaveBehind: [],
    }),
  ];
}

function routerOffers(rows: readonly MemberRow[]): readonly Offer[] {
  const isNeeded = rows.some(({ record }) =>
    record?.status.alarms.some(({ code }) =>
      ['routers-not-following', 'history-lost', 'router-differs'].includes(code),
    ),
  );
  const parameters = { workflow: 'adopt', clusterIds: [], epoch: null } satisfies WorkflowParameters;
  return isNeeded ? [offer(null, 'adopt', 'Make all routers follow this cluster', 'other model', parameters)] : [];
}

function offer(node: string | null, id: string, title: string, words: string, parameters: OperationParameters): Offer {
  return { id, title, words, node, parameters, blocked: null };
}
