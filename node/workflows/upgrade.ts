/**
 * Upgrade of one member: leadership moves away first, then the operator stops the member and starts the new version. The
 * operation waits until the member is back, has caught up, and reports its new version. The workflow itself stops no
 * process. While it is under way, no other operation begins, and no feature gate is raised.
 */

import { placeAmong } from '../../messaging/rules/health/judge/places.js';
import { howTo } from '../../messaging/rules/health/word/remedies.js';
import { formatCount } from '../../messaging/util/words.js';
import { isReservation } from '../../messaging/wire/identifiers.js';
import type { OperationParameters, WorkflowParameters } from '../../messaging/wire/schemas/operations.js';
import { reservationLeaseMs } from '../../messaging/wire/schemas/reservation.js';
import { cluster, member } from './checks/index.js';
import { Cancelled, type ParametersOf, type Step, type Verification, type Work, type Workflow } from './definition.js';
import { type Facts, heardOf, statusFreshMs } from './facts.js';
import { impactNow } from './impact.js';
import { appliesAtLeader } from './join.js';
import { transferLeadership } from './remove.js';
import { failed, memberProgress, waitUntil } from './steps/waits.js';

/** Time for the operator to install the new version. */
export const restartMaxMs = 3_600_000;
export const hearsMaxMs = 20_000;

function before({ parameters }: Work): Extract<WorkflowParameters, { workflow: 'upgrade' }>['from'] {
  if (parameters.workflow !== 'upgrade') throw new TypeError(`${parameters.workflow} is not an upgrade`);
  return parameters.from;
}

const isRestartOnly = (parameters: OperationParameters): boolean =>
  parameters.workflow === 'upgrade' && parameters.restartOnly === true;

function heard({ actions, target }: Work) {
  const found = actions.status(target);
  return found === undefined || found.ageMs > statusFreshMs ? undefined : found.status;
}

/** Also consults the leader's status, because the leader knows the host of a member that has never reported it. */
function placeOfTarget({ actions, target }: Work) {
  return placeAmong(
    [target, actions.leadership().leader ?? target].flatMap((id) => actions.status(id)?.status ?? []),
    target,
  );
}

/** Renewals are not replicated, so each leader grants a whole lease from the time when it began the step. */
function hasLeaseExpired({ actions, operation: { id } }: Work, beganAt: number): boolean {
  const silentMs = Math.min(actions.keyReport(id)?.ageMs ?? Number.POSITIVE_INFINITY, actions.now() - beganAt);
  return isReservation(id) && silentMs > reservationLeaseMs;
}

const restart: Step = {
  name: 'restart',
  title: (target, parameters) =>
    isRestartOnly(parameters)
      ? `Wait until ${target} has restarted`
      : `Wait until you have restarted ${target} with the new version`,
  run: async (work) => {
    const { target } = work;
    const from = before(work);
    const place = placeOfTarget(work);
    const beganAt = work.actions.now();
    await waitUntil(work, {
      forMs: restartMaxMs,
      until: () => {
        if (hasLeaseExpired(work, beganAt)) throw new Cancelled();
        const status = heard(work);
        const hasRestarted = status !== undefined && (from === null || status.incarnation > from.incarnation);
        if (!hasRestarted && isRestartOnly(work.parameters)) return `${target} has not restarted yet`;
        if (status === undefined)
          return `${target} is stopped; start it with the new version${howTo([place], 'start')}`;
        if (!hasRestarted && place?.platform === 'systemd')
          return `install the new version, and restart ${target}${howTo([place], 'restart')}; it still runs ${status.version}`;
        if (!hasRestarted)
          return `stop ${target}, install the new version, and start it with the same command; it still runs ${status.version}`;
        return status.state === 'member' || `${target} is back and reports the state ${status.state}`;
      },
      otherwise: (last) =>
        failed(
          `it did not restart within ${restartMaxMs / 60_000} minutes: ${last}`,
          `Read the log of ${target}${howTo([place], 'log')}.`,
        ),
    });
    const status = heard(work);
    return `it runs version ${status?.version ?? 'unknown'}, protocol up to ${status?.protocol.max ?? 'unknown'}`;
  },
};

const catchUp: Step = {
  name: 'catch-up-again',
  title: (target) => `Wait until ${target} has caught up`,
  run: async (work) => {
    const { actions, target } = work;
    const goal = actions.log().commit;
    await waitUntil(work, {
      forMs: restartMaxMs,
      progress: memberProgress(work, [target]),
      until: () => {
        const applied = heard(work)?.raft?.applied ?? 0;
        return applied >= goal || `${target} has applied ${formatCount(applied)} of ${formatCount(goal)} entries`;
      },
      otherwise: (last) =>
        failed(`it did not catch up: ${last}`, `Check the log, the network and the disk of ${target}.`),
    });
    return `it has applied ${formatCount(goal)} entries`;
  },
};

const runsNewVersion: Verification = {
  name: 'runs-new-version',
  title: (target, parameters) =>
    isRestartOnly(parameters) ? `${target} reports its version` : `${target} runs a different version than before`,
  run: async (work) => {
    const { target } = work;
    const from = before(work);
    const status = heard(work);
    if (status === undefined) throw failed(`${target} is unreachable again`, `Read the log of ${target}.`);
    const said = `version ${status.version}, protocol up to ${status.protocol.max}`;
    if (isRestartOnly(work.parameters)) return `it runs ${said}`;
    if (from !== null && status.version === from.version && status.protocol.max === from.protocolMax) {
      throw failed(
        `${target} still has the old version: ${said}`,
        'Install the new version on it, and start the upgrade again.',
      );
    }
    return from === null
      ? `it runs ${said}`
      : `it runs ${said}; before: version ${from.version}, protocol up to ${from.protocolMax}`;
  },
};

const hearsQuorum: Verification = {
  name: 'hears-the-leader',
  title: (target) => `${target} is a member and follows the leader`,
  run: async (work) => {
    const { actions, target } = work;
    await waitUntil(work, {
      forMs: hearsMaxMs,
      until: () => {
        const status = heard(work);
        if (status === undefined) return 'it sends no status';
        if (status.state !== 'member') return `it reports the state ${status.state}`;
        const { leader } = actions.leadership();
        return status.raft?.leader === leader || `it follows ${status.raft?.leader ?? 'no leader'}, not ${leader}`;
      },
      otherwise: (last) => failed(`${target} is not healthy: ${last}`),
    });
    return 'confirmed by its status';
  },
};

/** The member's version and incarnation before its upgrade, which are used to detect that it has restarted. */
function runningNow(facts: Facts, node: string): Extract<WorkflowParameters, { workflow: 'upgrade' }>['from'] {
  const heard = heardOf(facts, node);
  if (heard === undefined) return null;
  const { incarnation, version, protocol } = heard.status;
  return { incarnation, version, protocolMax: protocol.max };
}

export const upgrade: Workflow<ParametersOf<'upgrade'>> = {
  name: 'upgrade',
  summary:
    'Guides the upgrade of one member. Leadership is transferred away; then you restart the member with the new version; the operation ends when it has caught up and is healthy.',
  example: { workflow: 'upgrade', node: 'ID', from: null },
  title: ({ node, restartOnly }) => `${restartOnly === true ? 'restart' : 'upgrade'} ${node}`,
  outcome: ({ node, restartOnly }) => `${node} ${restartOnly === true ? 'has restarted' : 'runs the new version'}`,
  controller: ({ node }) => node,
  settle: ({ restartOnly, ...given }, facts) => ({
    ...given,
    from: runningNow(facts, given.node),
    ...(restartOnly === true && { restartOnly }),
  }),
  setByLeader: ['from', 'restartOnly'],
  impact: (_parameters, facts) => impactNow(facts),
  checks: [
    cluster.leaderCommittedInTerm,
    member.targetIsMember,
    cluster.quorumHealthy,
    ...cluster.nothingInProgress,
    cluster.oneTimeline,
    member.quorumWithoutIt,
    member.leaderTransferable,
    member.newestStateKept,
    member.routersKeepController,
  ],
  steps: [transferLeadership, restart, catchUp],
  verifications: [runsNewVersion, hearsQuorum, appliesAtLeader],
};
