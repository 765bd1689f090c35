/** Checks of the cluster's current state, which run before every change of membership or leadership. */

import {
  awaitedRestart,
  joinerOf,
  restarterOf,
  silentJoinerRemedy,
} from '../../../messaging/rules/health/advise/operator-wait.js';
import { lostRoutesAmong } from '../../../messaging/rules/health/judge/routes.js';
import { howTo } from '../../../messaging/rules/health/word/remedies.js';
import { lostRoutesInWords, membersAt } from '../../../messaging/rules/health/word/route-reasons.js';
import { shellOperands, shellOption } from '../../../messaging/util/shell-word.js';
import { plural } from '../../../messaging/util/words.js';
import { isDrivenByDeploy } from '../../../messaging/wire/identifiers.js';
import {
  type Facts,
  heardNow,
  inabilityIn,
  isHealthy,
  isMemberNow,
  placeIn,
  rivalRemedy,
  statusesNow,
  unableVoters,
  unhealthyVoters,
} from '../facts.js';
import { impactNow } from '../impact.js';
import { type Answer, blaming, type Check, fail, ok, quorumInWords, warn } from './check.js';

/** Recommended maximum number of voters. More voters slow every write down and hardly add safety. */
export const votersSensibleMax = 7;

export const leaderCommittedInTerm: Check = {
  name: 'leader-committed-in-term',
  remedy: 'Wait a moment. If this continues, the leader cannot reach a quorum: `quorate members`.',
  answer: ({ leader }) =>
    leader.committedInTerm
      ? ok(`${leader.id} leads and has committed in term ${leader.term}`)
      : fail(`${leader.id} leads, but has committed nothing in term ${leader.term} yet`),
};

export const quorumHealthy: Check = {
  name: 'quorum-healthy',
  remedy: '`quorate status` says how to repair the voters.',
  answer: (facts, { parameters, target, after }) => {
    const now = impactNow(facts);
    const { voters, healthyVoters, quorum, failuresSurvived } = now;
    const said = `${quorumInWords(now)}${unableVoters(facts)}`;
    // These workflows are themselves the remedy for their target.
    const leaving = ['remove', 'replace'].includes(parameters.workflow) ? target : undefined;
    if (healthyVoters < quorum) return blaming(unhealthyVoters(facts), fail(said));
    const lost = lostRoutesAmong(statusesNow(facts));
    if (lost.length > 0) return blaming(membersAt(lost), warn(`${said}, and there is ${lostRoutesInWords(lost)}`));
    // A single voter tolerates no failure by design, so a warning would tell its operator nothing new.
    if (failuresSurvived > 0 || voters === healthyVoters) return ok(said);
    const leavesAnyway = leaving !== undefined && !isHealthy(facts, target);
    const warning = warn(
      `${said}: one more failure stops all writes`,
      leavesAnyway && after.healthyVoters === after.voters
        ? `If ${target} can be repaired, keep it instead.`
        : undefined,
    );
    return blaming(unhealthyVoters(facts, leaving), warning);
  },
};

export const noChangePending: Check = {
  name: 'no-change-pending',
  remedy: 'Wait until it is finished: `quorate members`.',
  answer: ({ leader }) =>
    leader.changePending ? fail('a membership change is not finished yet') : ok('no membership change is pending'),
};

export const noOperationRunning: Check = {
  name: 'no-operation-running',
  remedy: 'Wait until it ends, or watch it: `quorate operations watch ID`.',
  answer: (facts) =>
    facts.running === null
      ? ok('no operation is running')
      : { ...busyWith(facts, facts.running), operation: facts.running.id },
};

function busyWith(facts: Facts, running: NonNullable<Facts['running']>): Answer {
  const { parameters, runner } = running;
  const name = `the operation ${running.id} (${parameters.workflow})`;
  const node = awaitedRestart(running);
  const joiner = joinerOf(running);
  if (joiner !== undefined && !heardNow(facts).some(({ status }) => status.node === joiner))
    return fail(`${name} is waiting for ${joiner}, which does not answer`, silentJoinerRemedy(running, joiner));
  if (node === null)
    return fail(
      `${name} is running on ${runner}`,
      `Wait until it ends, or watch it: \`quorate operations watch ${shellOperands(running.id)}\`.`,
    );
  const advice = isDrivenByDeploy(running)
    ? 'If that command was interrupted, repeat it'
    : `It does not continue by itself. Install the new version and restart ${node}${howTo([placeIn(facts, node)], 'restart')}`;
  return fail(
    `${name} is waiting for ${restarterOf(running)} to restart ${node}`,
    `${advice}, or cancel the operation: \`quorate operations cancel ${shellOperands(running.id)}\`.`,
  );
}

export const noTransferRunning: Check = {
  name: 'no-transfer-running',
  remedy: 'Wait a moment, then try again.',
  answer: ({ leader }) =>
    leader.transferringTo === null
      ? ok('no leadership transfer is in progress')
      : fail(`leadership is being transferred to ${leader.transferringTo}`),
};

/** The checks that no other change of the cluster is in progress. */
export const nothingInProgress: readonly Check[] = [noChangePending, noOperationRunning, noTransferRunning];

/**
 * Warns if two clusters use the same name, for example because some controllers formed a second cluster of their own.
 */
export const oneCluster: Check = {
  name: 'one-cluster',
  remedy:
    'Find out what each cluster holds with `quorate status`. Stop the one that must not serve, and reset its controllers only if it is empty or you have exported its model.',
  answer: (facts) => {
    const strangers = heardNow(facts).filter(
      ({ status }) => status.clusterId !== null && status.clusterId !== facts.clusterId,
    );
    if (strangers.length === 0) return ok('no other cluster uses this name');
    const names = strangers.map(({ status }) => `${status.node} (cluster id ${status.clusterId})`).join(', ');
    return warn(
      `another cluster uses the name ${facts.cluster}: ${names}`,
      rivalRemedy(facts, strangers[0]?.status.clusterId),
    );
  },
};

const timelineRemedy = (node = 'ID'): string =>
  `The member whose timeline differs may hold changes that the others lack, so save its model with \`quorate snapshot save FILE ${shellOption('node', node)}\`. Then remove it, make it blank with \`quorate reset --data-dir DIR\`, and join it again.`;

/** Checks that all members are on the same timeline. A different timeline means that a single member was restored. */
export const oneTimeline: Check = {
  name: 'one-timeline',
  remedy: timelineRemedy(),
  answer: (facts, { target, parameters }) => {
    // Ignore the member that is leaving, because its removal is the remedy for a different timeline.
    const leaving = parameters.workflow === 'remove' || parameters.workflow === 'replace' ? target : undefined;
    const members = heardNow(facts).filter(
      ({ status }) =>
        status.clusterId === facts.clusterId &&
        // The last status of a member that a recovery has removed still claims membership.
        isMemberNow(facts, status.node) &&
        status.state === 'member' &&
        status.position !== null &&
        status.node !== leaving,
    );
    const timelines = new Map(
      members.map(({ status }) => [status.position?.timeline.id, status.position?.timeline] as const),
    );
    if (timelines.size <= 1) return ok('all reachable members are on one timeline');
    const named = members.map(
      ({ status }) => `${status.node} on ${status.position?.timeline.id} (epoch ${status.position?.timeline.epoch})`,
    );
    const own = members.find(({ status }) => status.node === facts.leader.id)?.status.position?.timeline.id;
    const [odd, ...more] = members.filter(({ status }) => status.position?.timeline.id !== own);
    const node = more.length === 0 ? odd?.status.node : undefined;
    return fail(`members are on different timelines: ${named.join(', ')}`, timelineRemedy(node));
  },
};

export const votersOddAfter: Check = {
  name: 'voters-odd-after',
  remedy: 'Plan for 3 or 5 voters: an even number survives no more failures than the odd number below it.',
  answer: (facts, { after: { voters }, parameters }) => {
    const before = impactNow(facts);
    if (voters === before.voters) return ok(`the number of voters stays ${voters}`);
    if (voters > votersSensibleMax)
      return warn(
        `there will be ${voters} voters: more of them must confirm each write`,
        `Join it as a learner, or use at most ${votersSensibleMax} voters.`,
      );
    const unable = voters > before.voters ? unableVoters(facts) : '';
    const away =
      parameters.workflow === 'join' ? unhealthyVoters(facts).filter((id) => inabilityIn(facts, id) === 'away') : [];
    return voters % 2 === 0
      ? blaming(away, warn(`there will be ${plural(voters, 'voter')}, an even number${unable}`))
      : ok(`there will be ${plural(voters, 'voter')}`);
  },
};

/** The checks of a workflow that changes the whole cluster. */
export const settledCluster: readonly Check[] = [
  leaderCommittedInTerm,
  quorumHealthy,
  ...nothingInProgress,
  oneCluster,
  oneTimeline,
];
