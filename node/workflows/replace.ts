/**
 * Replacement of one member by another, in one change of membership. The new member is a learner first and catches up, so
 * that there are never fewer voters than before. This also works if the old member is dead or damaged.
 */
import type { OperationParameters } from '../../messaging/wire/schemas/operations.js';
import { isVoter, membersOf } from '../raft/index.js';
import { candidate, cluster, member } from './checks/index.js';
import type { ParametersOf, Step, Verification, Work, Workflow } from './definition.js';
import { impactWith } from './impact.js';
import { addLearner, appliesAtLeader, catchUp, configurationHoldsIt, prepareCandidate, saysMember } from './join.js';
import { configurationWithoutIt, handOverFirst, knowsIt, transferLeadership } from './remove.js';
import { changeMembership, failed, resumeRemedy } from './steps/waits.js';

type Replace = Extract<OperationParameters, { workflow: 'replace' }>;

function replaceOf(parameters: OperationParameters): Replace {
  if (parameters.workflow !== 'replace') throw new TypeError(`${parameters.workflow} is not a replacement`);
  return parameters;
}

/** Returns the same work with the parameters of a join, so that the steps of a join can be reused for the new member. */
function joining(work: Work): Work {
  const { with: target, role } = replaceOf(work.parameters);
  return { ...work, target, parameters: { workflow: 'join', node: target, role } };
}

function ofNewMember<Part extends Step | Verification>(part: Part): Part {
  const undo = 'undo' in part ? part.undo : undefined;
  return {
    ...part,
    title: (_target: string, parameters: OperationParameters) =>
      part.title(replaceOf(parameters).with, replaceOf(parameters)),
    run: (work: Work) => part.run(joining(work)),
    ...(undo === undefined ? {} : { undo: (work: Work) => undo(joining(work)) }),
  };
}

function isExchanged({ actions, parameters }: Work): boolean {
  const { node, with: newMember, role } = replaceOf(parameters);
  const { voters, votersOutgoing, learners } = actions.configuration();
  const held = role === 'voter' ? voters.includes(newMember) : learners.includes(newMember);
  return held && !membersOf(actions.configuration()).includes(node) && votersOutgoing.length === 0;
}

const exchange: Step = {
  name: 'exchange',
  title: (target, parameters) => `Replace ${target} with ${replaceOf(parameters).with} in one membership change`,
  noReturn: {
    because: 'the replacement is being committed, and a removed data directory never serves again',
    instead: 'Wait until the operation ends, then replace the new member',
    reverse: 'replace',
  },
  run: async (work) => {
    const { node, with: newMember, role } = replaceOf(work.parameters);
    const now = () => work.actions.configuration();
    const isThere = () => isExchanged(work);
    if (isThere()) return `${newMember} is a ${role}, ${node} is not in the configuration`;
    if (!membersOf(now()).includes(newMember)) throw failed(`${newMember} is not a learner any more`);
    // Transfer leadership again if necessary, because the old member may have been re-elected since the previous step.
    await handOverFirst(work);
    // If the joint configuration is already committed, the rest of the change can no longer be stopped.
    if (now().votersOutgoing.length === 0) {
      // Check again that the new member is caught up. If it has failed meanwhile, it must not replace the old member.
      await catchUp.run(joining(work));
      await work.recheck('exchange');
    }
    const type = role === 'voter' ? 'addVoter' : 'addLearner';
    await changeMembership(
      work,
      [
        { type, id: newMember },
        { type: 'remove', id: node },
      ],
      { isThere, what: `replacing ${node} with ${newMember}` },
    );
    return `${newMember} is a ${role}, ${node} is no longer in the configuration`;
  },
  // A committed replacement cannot be undone: the old member cannot come back, and removing the new member as well
  // would leave too few voters.
  undo: async (work) => {
    const { node, with: newMember } = replaceOf(work.parameters);
    if (isExchanged(work)) throw failed(`${newMember} has replaced ${node}`, resumeRemedy);
    return `${node} is unchanged`;
  },
};

export const replace: Workflow<ParametersOf<'replace'>> = {
  name: 'replace',
  summary:
    'Replaces a member with a blank controller, even if the member is dead or damaged. The new controller catches up first; then the two are swapped in one membership change.',
  example: { workflow: 'replace', node: 'ID', with: 'NEW', role: 'voter' },
  title: ({ node, with: newMember }) => `replace ${node} with ${newMember}`,
  outcome: ({ node, with: newMember }) => `${newMember} has replaced ${node}`,
  controller: ({ node }) => node,
  candidate: ({ with: newMember }) => newMember,
  settle: (given, { configuration }) => ({
    ...given,
    role: configuration.learners.includes(given.node) ? 'learner' : 'voter',
  }),
  setByLeader: ['role'],
  impact: ({ node, with: comes }, facts) =>
    impactWith(facts, isVoter(facts.configuration, node) ? { goes: node, comes } : {}),
  checks: [
    cluster.leaderCommittedInTerm,
    member.targetIsMember,
    cluster.quorumHealthy,
    ...cluster.nothingInProgress,
    cluster.oneCluster,
    cluster.oneTimeline,
    ...candidate.candidateChecks,
    member.spareNotNeeded,
    member.quorumAfter,
    member.leaderTransferable,
    member.newestStateKept,
    member.targetReachable,
    member.routersKeepController,
  ],
  steps: [ofNewMember(prepareCandidate), ofNewMember(addLearner), ofNewMember(catchUp), transferLeadership, exchange],
  verifications: [
    ofNewMember(configurationHoldsIt),
    configurationWithoutIt,
    ofNewMember(appliesAtLeader),
    ofNewMember(saysMember),
    knowsIt,
  ],
};
