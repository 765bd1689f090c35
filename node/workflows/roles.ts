/**
 * Changes of role: a learner becomes a voter, or a voter becomes a learner, which still receives every entry but no longer
 * votes.
 */
import { cluster, member } from './checks/index.js';
import type { NoReturn, ParametersOf, Step, Verification, Work, Workflow } from './definition.js';
import { impactWith } from './impact.js';
import { appliesAtLeader, catchUp, configurationHoldsIt, promote as promoteStep, saysMember } from './join.js';
import { handOverFirst, transferLeadership } from './remove.js';
import { changeMembership, failed } from './steps/waits.js';

/** Adapts a step or verification of a join to a member that gets this role. */
function as<Part extends Step | Verification>(role: 'voter' | 'learner', part: Part): Part {
  const run = (work: Work) => part.run({ ...work, parameters: { workflow: 'join', node: work.target, role } });
  // Drop `undo`: a join undoes its steps by removing the new member, but this target was already a member and must
  // stay.
  return { ...part, applies: undefined, undo: undefined, run };
}

const becomesVoter: NoReturn = {
  because: 'it is becoming a voter',
  instead: 'Wait until the operation ends, then make it a learner again',
  reverse: 'demote',
};

export const promote: Workflow<ParametersOf<'promote'>> = {
  name: 'promote',
  summary: 'Makes a learner a voter once it has caught up.',
  example: { workflow: 'promote', node: 'ID' },
  title: ({ node }) => `make ${node} a voter`,
  outcome: ({ node }) => `${node} is a voter`,
  controller: ({ node }) => node,
  impact: ({ node }, facts) => impactWith(facts, { comes: node }),
  checks: [
    cluster.leaderCommittedInTerm,
    member.targetIsLearner,
    cluster.quorumHealthy,
    ...cluster.nothingInProgress,
    cluster.oneTimeline,
    member.targetHealthy,
    member.quorumAfter,
    cluster.votersOddAfter,
  ],
  steps: [as('voter', catchUp), { ...as('voter', promoteStep), noReturn: becomesVoter }],
  verifications: [as('voter', configurationHoldsIt), as('voter', appliesAtLeader), as('voter', saysMember)],
};

const demoteMember: Step = {
  name: 'demote-member',
  title: (target) => `Make ${target} a learner`,
  noReturn: {
    because: 'it is becoming a learner',
    instead: 'Wait until the operation ends, then make it a voter again',
    reverse: 'promote',
  },
  run: async (work) => {
    const { actions, target } = work;
    const isThere = () => {
      const { learners, votersOutgoing } = actions.configuration();
      return learners.includes(target) && votersOutgoing.length === 0;
    };
    if (isThere()) return `${target} is a learner`;
    if (!actions.configuration().voters.includes(target)) throw failed(`${target} is no longer a member`);
    // Transfer leadership again if necessary, because the member may have been re-elected since the previous step.
    await handOverFirst(work);
    await work.recheck('demote-member');
    await changeMembership(work, [{ type: 'addLearner', id: target }], { isThere, what: `demoting ${target}` });
    return `${target} is a learner`;
  },
};

export const demote: Workflow<ParametersOf<'demote'>> = {
  name: 'demote',
  summary: 'Makes a voter a learner; if it is the leader, leadership is transferred first.',
  example: { workflow: 'demote', node: 'ID' },
  title: ({ node }) => `make ${node} a learner`,
  outcome: ({ node }) => `${node} is a learner`,
  controller: ({ node }) => node,
  impact: ({ node }, facts) => impactWith(facts, { goes: node }),
  checks: [
    cluster.leaderCommittedInTerm,
    member.targetDecides,
    ...cluster.nothingInProgress,
    cluster.oneTimeline,
    cluster.quorumHealthy,
    ...member.voterMayLeave,
    cluster.votersOddAfter,
  ],
  steps: [transferLeadership, demoteMember],
  verifications: [as('learner', configurationHoldsIt), as('learner', saysMember)],
};
