/** Transfer of leadership to another voter. */
import { cluster, member } from './checks/index.js';
import type { ParametersOf, Step, Verification, Workflow } from './definition.js';
import { bestSuccessor } from './facts.js';
import { impactNow } from './impact.js';
import { handOverToTarget } from './steps/leadership.js';
import { failed, waitUntil } from './steps/waits.js';

export const leadsMaxMs = 10_000;

const handOverStep: Step = {
  name: 'hand-over',
  title: (target) => `Transfer leadership to ${target}`,
  noReturn: {
    because: 'leadership is being transferred, which takes only seconds',
    instead: 'Wait until the operation ends, then transfer it back: `quorate members transfer ID`.',
  },
  run: handOverToTarget,
};

const targetLeads: Verification = {
  name: 'target-leads',
  title: (target) => `${target} leads in a newer term`,
  run: async (work) => {
    const { actions, target } = work;
    await waitUntil(work, {
      forMs: leadsMaxMs,
      // The target was not the leader when the operation began, and each term has one leader, so the target leads a newer term.
      until: () => actions.leadership().leader === target || `${actions.leadership().leader ?? 'no member'} leads`,
      otherwise: (last) => failed(`${target} does not lead: ${last}`),
    });
    return `it leads in term ${actions.leadership().term}`;
  },
};

export const transfer: Workflow<ParametersOf<'transfer'>> = {
  name: 'transfer',
  summary: 'Transfers leadership to another voter.',
  example: { workflow: 'transfer', to: 'ID' },
  title: ({ to }) => (to === null ? 'transfer leadership' : `transfer leadership to ${to}`),
  outcome: ({ to }) => (to === null ? 'Leadership was transferred' : `${to} leads`),
  controller: ({ to }) => to,
  chooseTarget: bestSuccessor,
  settle: (given, _facts, target) => ({ ...given, to: target === '' ? null : target }),
  impact: (_parameters, facts) => impactNow(facts),
  checks: [
    cluster.leaderCommittedInTerm,
    cluster.quorumHealthy,
    ...cluster.nothingInProgress,
    member.targetIsVoter,
    member.targetNotLeader,
    member.targetHealthy,
    member.targetCaughtUp,
    member.targetPreferred,
  ],
  steps: [handOverStep],
  verifications: [targetLeads],
};
