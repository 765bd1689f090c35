/**
 * Join: a blank controller becomes a learner, catches up, and becomes a voter. If the join fails, the controller is
 * removed again, and the operation records the reason.
 */

import { gatesBeyond } from '../../messaging/rules/health/advise/joining.js';
import { formatCount } from '../../messaging/util/words.js';
import type { OperationParameters } from '../../messaging/wire/schemas/operations.js';
import { membersOf } from '../raft/index.js';
import { candidate, cluster, member } from './checks/index.js';
import type { ParametersOf, Step, Verification, Work, Workflow } from './definition.js';
import { impactWith } from './impact.js';
import type { Progress } from './steps/progress.js';
import { changeMembership, failed, logProgress, memberProgress, waitUntil } from './steps/waits.js';

/** A learner with at most this lag counts as caught up. Under load, this many entries are written within a moment. */
export const lagSmallMax = 500;
/** The learner must stay caught up for this long, with steady contact, before it is promoted. */
export const stabilisationMs = 1_000;
/** A learner that makes no progress for this long is considered stalled, and the join fails. */
export const stallMaxMs = 30_000;
/** The stall limit once a snapshot is needed. It is longer because a learner is silent while it installs one. */
export const snapshotStallMaxMs = 180_000;
/** Time limit of a verification. It is long enough for a member to restart on a slow machine. */
export const verificationMaxMs = 60_000;
/**
 * Contact is steady if the learner was heard within this time. The limit is well below `stabilisationMs`, so that a learner
 * that fails meanwhile is not promoted.
 */
export const contactSteadyMs = 500;

const wantsVoter = (parameters: OperationParameters) => parameters.workflow === 'join' && parameters.role === 'voter';
const isMember = ({ actions, target }: Work) => membersOf(actions.configuration()).includes(target);
const isVoterNow = ({ actions, target }: Work) => actions.configuration().voters.includes(target);

export const prepareCandidate: Step = {
  name: 'prepare-candidate',
  title: (target) => `Tell ${target} which cluster to join`,
  run: async (work) => {
    if (isMember(work)) return `${work.target} is a member already`;
    const member = await work.actions.prepareCandidate(work.target);
    return `${member.name} (version ${member.version}) is ready`;
  },
  undo: async (work) => {
    // A candidate that has already stored data ignores the release, and learns of its removal from the other members.
    await work.actions.releaseCandidate(work.target);
    return `${work.target} is no longer invited`;
  },
};

export const addLearner: Step = {
  name: 'add-learner',
  title: (target) => `Add ${target} as a learner`,
  run: async (work) => {
    if (isMember(work)) return `${work.target} is a member already`;
    // Repeat the request to get the candidate's description, because the previous step may have run on another leader.
    const member = await work.actions.prepareCandidate(work.target);
    // Check the gates again, because one may have been raised since the checks ran. None is raised during the
    // operation.
    const [beyond] = gatesBeyond(work.actions.raisedGates(), member.protocol);
    if (beyond !== undefined) {
      throw failed(`the cluster has enabled ${beyond.gate}, which ${work.target} does not support`);
    }
    const wasRemoved = work.actions.configuration().removed.includes(work.target);
    await changeMembership(work, [{ type: 'addLearner', id: work.target, ...(wasRemoved && { readmit: true }) }], {
      isThere: () => isMember(work),
      members: [member],
      what: `adding ${work.target}`,
    });
    return `${work.target} is a learner`;
  },
  undo: async (work) => {
    const { actions, target } = work;
    // The record with `rolling-back` follows all earlier proposals in the log, so those have been applied by now.
    if (!isMember(work)) return `${target} is not a member`;
    await changeMembership(work, [{ type: 'remove', id: target }], {
      isThere: () => !membersOf(actions.configuration()).includes(target),
      what: `removing ${target}`,
    });
    return `${target} was removed again; reset it before you join it again`;
  },
};

export const catchUp: Step = {
  name: 'catch-up',
  title: (target) => `Wait until ${target} has caught up`,
  run: async (work) => {
    const { actions, target } = work;
    const watch = new CatchUpWatch(work);
    await waitUntil(work, {
      forMs: () => (watch.neededSnapshot ? snapshotStallMaxMs : stallMaxMs),
      progress: () => watch.progress(),
      until: async () => {
        await remindCandidate(work);
        return watch.look();
      },
      otherwise: (last, why) =>
        failed(
          `${target} did not catch up: ${last}, and ${why}`,
          `Check the log, the network and the disk of ${target}.`,
        ),
    });
    return `caught up to ${formatCount(actions.progress(target)?.match ?? 0)} of ${formatCount(actions.log().lastIndex)} entries`;
  },
};

/**
 * Tells the candidate again which cluster to join, in case it restarted before it stored anything. The exception is a blank
 * candidate that has acknowledged entries to this leader: it has lost them, and must not count as caught up.
 */
async function remindCandidate({ actions, target }: Work): Promise<void> {
  const status = actions.status(target)?.status;
  const hasForgotten = status?.state === 'blank' && status.clusterId === null;
  if (!hasForgotten || (actions.progress(target)?.match ?? 0) > 0) return;
  // Ignore the answer and any error, because `CatchUpWatch` observes whether the learner makes progress.
  await actions.prepareCandidate(target).catch(() => undefined);
}

/** Watches a learner: its progress, and how long it has been caught up. */
class CatchUpWatch {
  neededSnapshot = false;
  private match = 0;
  private closeSince: number | undefined;
  /** The learner must reach this index, so that one without any entry is not caught up, however short the log. */
  private readonly goal: number;
  private readonly towardsGoal: () => Progress;
  private readonly work: Work;

  constructor(work: Work) {
    this.work = work;
    this.goal = work.actions.log().lastIndex;
    this.towardsGoal = memberProgress(work, [work.target]);
  }

  /** Beyond the goal, a learner is working while it follows the log. */
  progress(): Progress {
    const { actions, target } = this.work;
    const { match = 0, active = false } = actions.progress(target) ?? {};
    const follows = match > this.match || (active && match >= actions.log().lastIndex);
    this.match = match;
    return { ...this.towardsGoal(), ...(follows && { isWorking: true }) };
  }

  look(): true | string {
    const { actions, target } = this.work;
    const now = actions.now();
    const progress = actions.progress(target);
    const match = progress?.match ?? 0;
    const steady = progress?.active === true && (progress.lastContactMs ?? Number.POSITIVE_INFINITY) <= contactSteadyMs;
    const near = match >= this.goal && actions.log().lastIndex - match <= lagSmallMax;
    this.closeSince = progress?.state === 'replicate' && steady && near ? (this.closeSince ?? now) : undefined;
    if (now - (this.closeSince ?? now) >= stabilisationMs) return true;
    const silence = progress?.active === false ? `; ${target} does not answer` : '';
    if (progress?.state !== 'snapshot')
      return `caught up to ${formatCount(match)} of ${formatCount(actions.log().lastIndex)} entries${silence}`;
    this.neededSnapshot = true;
    return ofSnapshot(actions.snapshotProgress(target));
  }
}

function ofSnapshot(snapshot: { readonly sentBytes: number; readonly totalBytes: number } | null): string {
  if (snapshot === null) return 'waiting for a snapshot';
  return `receiving a snapshot, ${formatCount(Math.round(snapshot.sentBytes / 1024))} of ${formatCount(Math.round(snapshot.totalBytes / 1024))} KiB`;
}

export const promote: Step = {
  name: 'promote',
  title: (target) => `Make ${target} a voter`,
  applies: wantsVoter,
  noReturn: {
    because: 'it is becoming a voter',
    instead: 'Wait until the operation ends, then remove it',
    reverse: 'remove',
  },
  run: async (work) => {
    if (!isMember(work)) throw failed(`${work.target} is not a learner any more`);
    if (isVoterNow(work)) return `${work.target} is a voter already`;
    await work.recheck('promote');
    await changeMembership(work, [{ type: 'addVoter', id: work.target }], {
      isThere: () => isVoterNow(work),
      what: `promoting ${work.target}`,
    });
    return `${work.target} is a voter`;
  },
  undo: async (work) => `${work.target} will be removed from the cluster`,
};

export const configurationHoldsIt: Verification = {
  name: 'configuration-holds-it',
  title: (target) => `The committed configuration contains ${target}`,
  run: async (work) => {
    const role = wantsVoter(work.parameters) ? 'voter' : 'learner';
    await waitUntil(work, {
      forMs: verificationMaxMs,
      progress: logProgress(work),
      until: () => {
        const { voters, votersOutgoing, learners } = work.actions.configuration();
        const held =
          role === 'voter'
            ? voters.includes(work.target) && votersOutgoing.length === 0
            : learners.includes(work.target);
        return held || `it is not yet a ${role} in the configuration`;
      },
      otherwise: (last) => failed(`${last} after ${verificationMaxMs / 1_000} s`),
    });
    return `as a ${role}`;
  },
};

export const appliesAtLeader: Verification = {
  name: 'applies-at-leader',
  title: (target) => `${target} has applied all committed entries`,
  run: async (work) => {
    const { actions, target } = work;
    const goal = actions.log().commit;
    let applied = 0;
    await waitUntil(work, {
      forMs: verificationMaxMs,
      progress: memberProgress(work, [target]),
      until: () => {
        applied = actions.status(target)?.status.raft?.applied ?? 0;
        return applied >= goal || `it reports ${formatCount(applied)} of ${formatCount(goal)} entries applied`;
      },
      otherwise: (last) => failed(`${target} does not catch up: ${last}`),
    });
    return `it has applied ${formatCount(applied)} entries; the leader had committed ${formatCount(goal)}`;
  },
};

export const saysMember: Verification = {
  name: 'says-member',
  title: (target) => `${target} reports that it is a member`,
  run: async (work) => {
    const { actions, target } = work;
    const role = wantsVoter(work.parameters) ? 'voters' : 'learners';
    await waitUntil(work, {
      forMs: verificationMaxMs,
      until: () => {
        const status = actions.status(target)?.status;
        if (status === undefined) return 'it sends no status';
        if (status.state !== 'member') return `it reports the state ${status.state}`;
        return (
          status.raft?.configuration[role].includes(target) === true || `it does not list itself among the ${role}`
        );
      },
      otherwise: (last) => failed(`${target} does not report its role: ${last}`),
    });
    return 'confirmed by its status';
  },
};

export const join: Workflow<ParametersOf<'join'>> = {
  name: 'join',
  summary: 'Makes a blank controller a member: first a learner, and a voter once it has caught up.',
  example: { workflow: 'join', node: 'ID', role: 'voter' },
  title: ({ node, role }) => `join ${node} as a ${role}`,
  outcome: ({ node, role }) => `${node} is a ${role}`,
  controller: ({ node }) => node,
  candidate: ({ node }) => node,
  impact: ({ node, role }, facts) => impactWith(facts, { comes: role === 'voter' ? node : undefined }),
  checks: [
    ...cluster.settledCluster,
    ...candidate.candidateChecks,
    candidate.memberLimit,
    member.quorumAfter,
    cluster.votersOddAfter,
  ],
  steps: [prepareCandidate, addLearner, catchUp, promote],
  verifications: [configurationHoldsIt, appliesAtLeader, saysMember],
};
