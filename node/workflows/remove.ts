/** Removal of a member, whose data directory can then never serve again. A leader transfers leadership first. */
import { inOrder } from '../../messaging/util/words.js';
import { membersOf } from '../raft/index.js';
import type { Actions } from './actions.js';
import { cluster, member } from './checks/index.js';
import type { ParametersOf, Step, Verification, Work, Workflow } from './definition.js';
import { impactWith } from './impact.js';
import { handOver, successorOf } from './steps/leadership.js';
import { changeMembership, failed, waitUntil } from './steps/waits.js';

/** Time limit for verifying a removal. A reachable member learns of its removal within moments. */
export const knowsMaxMs = 30_000;
/**
 * A member that has been silent for this long counts as unreachable. A member that is only restarting returns sooner, and is
 * then told of its removal.
 */
export const awayConfirmMs = 8_000;

const isGone = ({ actions, target }: Work) => !membersOf(actions.configuration()).includes(target);

export function handOverFirst(work: Work): Promise<string> {
  return handOver(work, work.target, () => successorOf(work, work.target));
}

export const transferLeadership: Step = {
  name: 'transfer-leadership',
  title: (target) => `Transfer leadership if ${target} leads`,
  run: handOverFirst,
};

const removeMember: Step = {
  name: 'remove-member',
  title: (target) => `Remove ${target} from the configuration`,
  noReturn: {
    because: 'the removal is being committed, and a removed data directory never serves again',
    instead: 'Wait until the operation ends, then join another controller: `quorate members join ID`.',
  },
  run: async (work) => {
    const { target } = work;
    if (isGone(work)) return `${target} is not in the configuration`;
    // Transfer leadership again if necessary, because the target may have been re-elected since the previous step.
    await handOverFirst(work);
    await work.recheck('remove-member');
    await changeMembership(work, [{ type: 'remove', id: target }], {
      isThere: () => isGone(work),
      what: `removing ${target}`,
    });
    return `${target} is no longer in the configuration`;
  },
};

export const configurationWithoutIt: Verification = {
  name: 'configuration-without-it',
  title: (target) => `${target} is no longer in the committed configuration`,
  run: async (work) => {
    await waitUntil(work, {
      forMs: knowsMaxMs,
      until: () => {
        const { removed, votersOutgoing } = work.actions.configuration();
        return (
          (isGone(work) && removed.includes(work.target) && votersOutgoing.length === 0) ||
          'it is still in the configuration'
        );
      },
      otherwise: failed,
    });
    return `the voters are ${inOrder(work.actions.configuration().voters)}`;
  },
};

/**
 * Succeeds when the removed member knows of its removal, or is unreachable. An unreachable member can do no harm, and
 * learns of its removal from the other members when it returns.
 */
export const knowsIt: Verification = {
  name: 'knows-it',
  title: (target) => `${target} knows that it was removed, or is unreachable`,
  run: (work) => untilItKnows(work, work.target),
};

/**
 * Waits until the removed controller knows of its removal, or is unreachable, damaged or blank. Resolves to a
 * description of the result.
 * @throws QuorateError if the controller is reachable and does not learn of its removal
 */
export async function untilItKnows(work: Work, target: string): Promise<string> {
  const { actions } = work;
  const seen: { answer: Awaited<ReturnType<Actions['knowsRemoved']>> } = { answer: 'not-yet' };
  // If this process has never heard the member, the silence has lasted at least since the process started.
  const listeningSince = actions.status(actions.leadership().leader ?? '')?.status.startedAt ?? actions.now();
  await waitUntil(work, {
    forMs: knowsMaxMs,
    until: async () => {
      seen.answer = await actions.knowsRemoved(target);
      // A damaged member is out of service, and does not start again on that directory. A blank member has lost its
      // directory, and so cannot learn of its removal.
      if (seen.answer === 'knows' || seen.answer === 'damaged' || seen.answer === 'blank') return true;
      const silentMs = actions.status(target)?.ageMs ?? actions.now() - listeningSince;
      if (seen.answer === 'away' && silentMs >= awayConfirmMs) return true;
      return seen.answer === 'away' ? 'it does not answer' : 'it does not know yet';
    },
    otherwise: (last) =>
      failed(
        `${target} is reachable but does not know that it was removed: ${last}`,
        `Stop ${target}: it is not a member any more.`,
      ),
  });
  switch (seen.answer) {
    case 'knows':
      return 'it has confirmed its removal';
    case 'blank':
      return 'it is blank: it has lost its directory, and can be joined again';
    case 'damaged':
      return 'it is damaged, and out of service';
    case 'away':
    case 'not-yet':
      return 'it is unreachable; if it returns, the members refuse its messages and tell it that it was removed';
  }
}

export const remove: Workflow<ParametersOf<'remove'>> = {
  name: 'remove',
  summary: 'Removes a member; if it is the leader, leadership is transferred first.',
  example: { workflow: 'remove', node: 'ID' },
  title: ({ node }) => `remove ${node}`,
  outcome: ({ node }) => `${node} is removed`,
  controller: ({ node }) => node,
  impact: ({ node }, facts) => impactWith(facts, { goes: node }),
  checks: [
    cluster.leaderCommittedInTerm,
    member.targetIsMember,
    ...cluster.nothingInProgress,
    cluster.oneCluster,
    cluster.oneTimeline,
    cluster.quorumHealthy,
    ...member.voterMayLeave,
    member.targetReachable,
    member.routersKeepController,
    cluster.votersOddAfter,
  ],
  steps: [transferLeadership, removeMember],
  verifications: [configurationWithoutIt, knowsIt],
};
