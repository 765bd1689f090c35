/** Checks of an existing member, for example one that is about to be removed or to become the leader. */

import { endsAt, extraVotersHeard, lostRoutesAmong } from '../../../messaging/rules/health/judge/routes.js';
import { inabilitiesInWords, spareVotersWithout } from '../../../messaging/rules/health/judge/voters.js';
import { replaceCommand } from '../../../messaging/rules/health/word/remedies.js';
import { routeRemedy, splitQuorumWarning } from '../../../messaging/rules/health/word/route-reasons.js';
import { shellOperands } from '../../../messaging/util/shell-word.js';
import { inOrder, plural, someNames } from '../../../messaging/util/words.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { isVoter } from '../../raft/index.js';
import {
  bestSuccessor,
  type Facts,
  heardNow,
  heardOf,
  inabilityIn,
  isHealthy,
  isMemberNow,
  placeIn,
  progressOf,
  statusesNow,
  statusFreshMs,
  unableVoters,
  unhealthyVoters,
} from '../facts.js';
import { impactNow, impactWithout } from '../impact.js';
import {
  type Answer,
  blaming,
  type Check,
  fail,
  joinCommand,
  milliseconds,
  type Names,
  ok,
  quorumInWords,
  type Subject,
  warn,
} from './check.js';

/**
 * Maximum lag, in entries, of the target of a leadership transfer. With a larger lag, writes would stall while the
 * target catches up.
 */
export const transferLagMax = 1_000;
const routersNamedMax = 5;

export const targetIsMember: Check = {
  name: 'target-is-member',
  remedy: 'See the members: `quorate members`.',
  answer: (facts, { target }) => {
    if (isMemberNow(facts, target))
      return ok(`${target} is a ${isVoter(facts.configuration, target) ? 'voter' : 'learner'}`);
    return facts.configuration.removed.includes(target)
      ? fail(`${target} was removed already`, 'There is nothing to do.')
      : fail(`${target} is not a member`);
  },
};

export const targetPreferred: Check = {
  name: 'target-preferred',
  remedy: 'To keep it as the leader, start it with the highest `--priority`.',
  answer: (facts, { target }) => {
    const priorityOf = (id: string): number => heardOf(facts, id)?.status.priority ?? 0;
    const better = facts.configuration.voters.filter((id) => id !== target && priorityOf(id) > priorityOf(target));
    const own = heardOf(facts, target)?.status;
    const isBetterPlaced = (other: NodeStatus): boolean =>
      own !== undefined &&
      isVoter(facts.configuration, other.node) &&
      other.priority === own.priority &&
      extraVotersHeard(other, own) > 0;
    const hub = statusesNow(facts).find(isBetterPlaced)?.node;
    if (hub !== undefined)
      return warn(
        `${hub} hears more voters than ${target}, and will take the leadership over`,
        routeRemedy(statusesNow(facts), [target]),
      );
    return better.length === 0
      ? ok(`no other voter has a higher priority than ${target}`)
      : warn(
          `${better.join(' and ')} ${better.length === 1 ? 'has' : 'have'} a higher priority, and will lead again when healthy`,
        );
  },
};

export const targetIsLearner: Check = {
  name: 'target-is-learner',
  remedy: 'See the members: `quorate members`.',
  answer: ({ configuration }, { target }) => {
    if (configuration.learners.includes(target)) return ok(`${target} is a learner`);
    return isVoter(configuration, target)
      ? fail(`${target} is a voter already`, 'There is nothing to do.')
      : fail(`${target} is not a member`, `Join it as a voter: \`quorate members join ${shellOperands(target)}\`.`);
  },
};

export const targetDecides: Check = {
  name: 'target-decides',
  remedy: 'See the members: `quorate members`.',
  answer: ({ configuration }, { target }) => {
    if (configuration.voters.includes(target)) return ok(`${target} is a voter`);
    return configuration.learners.includes(target)
      ? fail(`${target} is a learner already`, 'There is nothing to do.')
      : fail(`${target} is not a member`);
  },
};

const joinUpToThree = (subject: Names): string =>
  `Only three or more voters keep a quorum during a restart. Join more first: \`${joinCommand(subject)}\`.`;

const joinVoterFirst = (subject: Names & Partial<Pick<Subject, 'parameters'>>): string =>
  subject.parameters?.workflow === 'upgrade'
    ? joinUpToThree(subject)
    : `Join another controller as a voter first: \`${joinCommand(subject)}\`.`;

const isOnlyVoter = ({ configuration }: Facts): boolean => configuration.voters.length === 1;

/** A sole voter has no successor that it could choose or wait for. */
const ifNoSuccessor = (facts: Facts, subject: Names): string | undefined =>
  subject.target === '' && isOnlyVoter(facts) ? joinVoterFirst(subject) : undefined;

export const votersRemain: Check = {
  name: 'voters-remain',
  remedy: joinVoterFirst,
  answer: (_facts, { after: { voters } }) => {
    return voters === 0
      ? fail('it is the last voter: the cluster cannot work without one')
      : ok(`${plural(voters, 'voter')} ${voters === 1 ? 'remains' : 'remain'}`);
  },
};

/** Warns if the healthy voters other than `target` are enough of `voters`, but do not hear each other. */
function splitWithout(facts: Facts, target: string, voters: number): Answer | null {
  const remaining = facts.configuration.voters.filter((id) => id !== target && isHealthy(facts, id));
  const split = splitQuorumWarning(statusesNow(facts), remaining, voters);
  return split && warn(`without ${target}, ${split.sentence}`, split.remedy);
}

export const quorumAfter: Check = {
  name: 'quorum-after',
  remedy: joinVoterFirst,
  answer: (facts, { after, target }) => {
    const said = `afterwards ${quorumInWords(after)}${unableVoters(facts, target)}`;
    return after.healthyVoters < after.quorum
      ? blaming(unhealthyVoters(facts, target), fail(said))
      : (splitWithout(facts, target, after.voters) ?? ok(said));
  },
};

export const quorumWithoutIt: Check = {
  name: 'quorum-without-it',
  remedy: joinUpToThree,
  answer: (facts, { target }) => {
    const { healthyVoters: others, quorum, voters } = impactWithout(facts, target);
    const spare = spareVotersWithout(facts.configuration, target, (id) => isHealthy(facts, id), statusesNow(facts));
    const said = `${plural(others, 'other voter')} ${others === 1 ? 'is' : 'are'} healthy, ${quorum} ${quorum === 1 ? 'is' : 'are'} needed${unableVoters(facts, target)}`;
    if (spare < 0) return blaming(unhealthyVoters(facts, target), fail(said));
    const split = splitWithout(facts, target, voters);
    if (split !== null) return split;
    if (inabilityIn(facts, target) === 'away')
      return warn(`${said}; ${target} does not answer now`, `You can continue: start ${target} with the new version.`);
    return spare === 0
      ? blaming(
          unhealthyVoters(facts, target),
          warn(`${said}: while ${target} is stopped, no other voter may fail`, 'Keep the interruption short.'),
        )
      : ok(said);
  },
};

export const failuresSurvived: Check = {
  name: 'failures-survived',
  remedy: (subject) => `Join another voter before or soon after: \`${joinCommand(subject)}\`.`,
  answer: (facts, { parameters, target, after: { failuresSurvived: after } }) => {
    const before = impactNow(facts).failuresSurvived;
    const said = `the cluster survives ${plural(after, 'failure')} afterwards, ${before} before`;
    if (after >= before && after > 0) return ok(said);
    const replace = parameters.workflow === 'remove' ? replaceCommand(placeIn(facts, target), target) : null;
    if (replace !== null) return warn(said, `Replace its host instead, which also revokes its key: \`${replace}\`.`);
    const blank = heardNow(facts).find(({ status }) => status.state === 'blank' && !isMemberNow(facts, status.node));
    // Another voter that is away needs the blank controller more.
    const unhealthy = unhealthyVoters(facts);
    if (unhealthy.length > 0 && !unhealthy.includes(target))
      return blaming(unhealthy, warn(`${said}${unableVoters(facts)}`));
    if (parameters.workflow !== 'remove' || blank === undefined) return warn(said);
    const { node } = blank.status;
    return warn(
      said,
      `${node} is blank, and can take its place: \`quorate members replace ${shellOperands([target, node])}\`.`,
    );
  },
};

export const spareNotNeeded: Check = {
  name: 'spare-not-needed',
  remedy: 'Repair or replace that voter first.',
  answer: (facts, { target }) => {
    const away = unhealthyVoters(facts).filter((id) => inabilityIn(facts, id) === 'away');
    const spares = statusesNow(facts).filter(({ state, node }) => state === 'blank' && !isMemberNow(facts, node));
    return away.length === 0 || away.includes(target) || spares.length > away.length
      ? ok('no other voter needs the blank controller more')
      : blaming(away, warn(`no blank controller would be left to replace the unreachable ${inOrder(away)}`));
  },
};

export const leaderTransferable: Check = {
  name: 'leader-transferable',
  remedy: 'Wait until another voter has caught up.',
  answer: (facts, subject) => {
    const { target, after } = subject;
    if (target !== facts.leader.id) return ok(`${target} does not lead`);
    if (after.voters === 0 || isOnlyVoter(facts))
      return fail(`${target} leads, and there is no other voter`, joinVoterFirst(subject));
    const successor = bestSuccessor(facts);
    if (successor === null)
      return blaming(unhealthyVoters(facts, target), fail(`${target} leads, and no other voter is healthy`));
    const lag = progressOf(facts, successor)?.lag ?? 0;
    return lag > transferLagMax
      ? fail(`${target} leads, and ${successor} is ${plural(lag, 'entry')} behind`)
      : ok(`${target} leads; leadership is first transferred to ${successor}`);
  },
};

/** Checks that every committed entry is still held by a quorum when this member is gone. */
export const newestStateKept: Check = {
  name: 'newest-state-kept',
  remedy: 'Wait until the other voters have caught up: `quorate members`.',
  answer: (facts, subject) => {
    const { target } = subject;
    const { commit, id } = facts.leader;
    const others = facts.configuration.voters.filter((voter) => voter !== target);
    const holders = others.filter(
      (voter) => isHealthy(facts, voter) && (voter === id || (progressOf(facts, voter)?.match ?? 0) >= commit),
    );
    const quorum = Math.floor(others.length / 2) + 1;
    if (holders.length === 0)
      return blaming(
        unhealthyVoters(facts, target),
        fail(
          'no other healthy voter has all committed entries',
          others.length === 0 ? joinVoterFirst(subject) : undefined,
        ),
      );
    const said = `${holders.length} of ${plural(others.length, 'other voter')} ${holders.length === 1 ? 'has' : 'have'} all committed entries`;
    return holders.length < quorum ? blaming(unhealthyVoters(facts, target), warn(`only ${said}`)) : ok(said);
  },
};

export const targetReachable: Check = {
  name: 'target-reachable',
  remedy: ({ target }) => `You can continue without ${target}. If it returns, it stays out of the cluster.`,
  answer: (facts, { target }) => {
    const heard = heardOf(facts, target);
    if (heard !== undefined && heard.ageMs <= statusFreshMs) return ok(`${target} is reachable`);
    if (lostRoutesAmong(statusesNow(facts)).some((route) => endsAt(route, target)))
      return blaming([target], warn(`${target} runs, but is unreachable behind a lost route`));
    return warn(
      heard === undefined ? `${target} is unreachable` : `${target} was last seen ${milliseconds(heard.ageMs)} ago`,
    );
  },
};

export const routersKeepController: Check = {
  name: 'routers-keep-a-controller',
  remedy: 'Wait a moment, then check `quorate routers`. Until then, these routers may know only this controller.',
  answer: ({ routers, endpointsIndex }) => {
    const behind = routers.filter((router) => router.endpointsIndex === null || router.endpointsIndex < endpointsIndex);
    if (behind.length === 0)
      return ok(
        routers.length === 0
          ? 'no routers are online'
          : `${plural(routers.length, 'online router')} ${routers.length === 1 ? 'knows' : 'know'} all controllers`,
      );
    const named = someNames(
      behind.map(({ id }) => id),
      routersNamedMax,
      { and: ', and ' },
    );
    return warn(
      `${plural(behind.length, 'router')} ${behind.length === 1 ? 'has' : 'have'} not received the current list of controllers yet: ${named}`,
    );
  },
};

// ------------------------------------------------------------------------------------ checks of the next leader

export const targetIsVoter: Check = {
  name: 'target-is-voter',
  remedy: 'Name a voter: `quorate members` lists them.',
  answer: (facts, { target, parameters, blank }) => {
    if (target === '')
      return blaming(
        unhealthyVoters(facts),
        fail(
          parameters.workflow === 'transfer' && parameters.to === null
            ? 'no other voter is healthy'
            : 'no voter is named',
          ifNoSuccessor(facts, { target, blank }),
        ),
      );
    const { configuration } = facts;
    return configuration.voters.includes(target)
      ? ok(`${target} is a voter`)
      : fail(`${target} is ${configuration.learners.includes(target) ? 'a learner' : 'not a member'}: it cannot lead`);
  },
};

export const targetNotLeader: Check = {
  name: 'target-not-leader',
  remedy: 'There is nothing to do.',
  answer: ({ leader }, { target }) =>
    leader.id === target ? fail(`${target} leads already`) : ok(`${leader.id} leads now`),
};

const targetOrSuccessors = (facts: Facts, target: string) => (target === '' ? unhealthyVoters(facts) : [target]);

export const targetHealthy: Check = {
  name: 'target-healthy',
  remedy: 'Choose a healthy voter.',
  answer: (facts, { target, blank }) => {
    const inability = inabilityIn(facts, target);
    if (inability === null) return ok(`the leader reaches ${target}`);
    const said =
      inability === 'away'
        ? `the leader cannot reach ${target === '' ? 'any other voter' : target}`
        : inabilitiesInWords(new Map([[target, inability]]));
    return blaming(targetOrSuccessors(facts, target), fail(said, ifNoSuccessor(facts, { target, blank })));
  },
};

export const targetCaughtUp: Check = {
  name: 'target-caught-up',
  remedy: ({ target }) => `Wait until ${target} has caught up, or choose another voter.`,
  answer: (facts, { target, blank }) => {
    const progress = progressOf(facts, target);
    if (progress === undefined)
      return target === facts.leader.id
        ? ok('it is the leader')
        : blaming(
            targetOrSuccessors(facts, target),
            fail(
              `the log of ${target === '' ? 'the other voters' : target} is unknown`,
              ifNoSuccessor(facts, { target, blank }),
            ),
          );
    const said = `${target} is ${plural(progress.lag, 'entry')} behind`;
    return progress.lag > transferLagMax || progress.state === 'snapshot' ? blaming([target], fail(said)) : ok(said);
  },
};

/** The checks of a workflow after which the cluster has one voter less. */
export const voterMayLeave: readonly Check[] = [
  votersRemain,
  quorumAfter,
  failuresSurvived,
  leaderTransferable,
  newestStateKept,
];
