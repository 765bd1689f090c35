/**
 * Operations that begin a timeline without a leader: a recovery on a surviving member, and a new cluster from a file.
 * Unlike other operations, they are not requested from a leader. The controller concerned, or the command line on a
 * data directory, performs the checks. Storage then does the work in one commit, which includes the record of the
 * operation, so all steps are already done when the record can be read. The new leader only has to verify that it is
 * the leader and the only voter.
 */
import type { Beginning, Finding, Operation } from '../../messaging/wire/schemas/operations.js';
import type { ParametersOf, Step, Verification, Workflow } from './definition.js';
import type { Requester } from './engine/control.js';
import { newOperation } from './engine/record.js';
import { impactOf } from './impact.js';
import { backUp } from './steps/backup.js';
import { failed, waitUntil } from './steps/waits.js';

export const leadsAloneMaxMs = 60_000;

const noWayBack = {
  because: 'the new timeline has already begun',
  instead: 'The previous state is in the snapshot that the record names.',
} as const;

/** A step that storage performs as part of its single commit. */
function committed(name: string, title: Step['title']): Step {
  return { name, title, noReturn: noWayBack, run: async () => 'it was committed together with this record' };
}

const leadsAlone: Verification = {
  name: 'leads-alone',
  title: (target) => `${target} leads, as the only voter, and commits on the new timeline`,
  run: async (work) => {
    const { actions, target } = work;
    await waitUntil(work, {
      forMs: leadsAloneMaxMs,
      until: () => {
        const { voters } = actions.configuration();
        return (voters.length === 1 && voters[0] === target) || `the voters are ${voters.join(', ')}`;
      },
      otherwise: (last) => failed(`${target} is not the only voter and leader: ${last}`),
    });
    return `it leads in term ${actions.leadership().term}, on epoch ${actions.position().timeline.epoch}`;
  },
};

const beginTimeline = committed('begin-timeline', (target) => `Begin a new timeline, with ${target} as the only voter`);

/** These operations have no checks, because checks need a leader. Each operation leaves a single voter. */
const alone = {
  checks: [],
  verifications: [leadsAlone],
  impact: () => impactOf(1, 1),
} as const;

const recover: Workflow<ParametersOf<'recover'>> = {
  ...alone,
  name: 'recover',
  example: { workflow: 'recover', node: 'ID', leaveBehind: [] },
  title: ({ node }) => `continue with ${node} alone`,
  outcome: ({ node }) => `${node} leads alone`,
  controller: ({ node }) => node,
  summary:
    'Continues with one survivor on a new timeline after the quorum was permanently lost: `quorate recover`. There is no leader, so the survivor runs it, and its record begins with the new timeline.',
  steps: [
    { ...backUp, noReturn: noWayBack },
    committed('apply-log', (target) => `Apply the whole log of ${target}`),
    beginTimeline,
  ],
};

const newCluster: Workflow<ParametersOf<'new-cluster'>> = {
  ...alone,
  name: 'new-cluster',
  example: { workflow: 'new-cluster', node: 'ID', sha256: '', sizeBytes: 1, name: 'FILE' },
  title: ({ name }) => `create a new cluster from ${name}`,
  outcome: ({ name }) => `The cluster has the model of ${name}`,
  controller: ({ node }) => node,
  summary:
    'Creates a new cluster from a snapshot after the old cluster was lost: `quorate bootstrap --recover-from FILE`, `quorate restore --from FILE`, or `quorate node --restore-from FILE`. Its record begins with the new cluster.',
  steps: [committed('take-entities', () => 'Copy the entities of the file, and verify them again'), beginTimeline],
};

export const leaderlessWorkflows: { readonly [Name in Beginning['workflow']]: Workflow } = {
  recover,
  'new-cluster': newCluster,
};

/**
 * Builds the record that storage writes into the new timeline. Its steps are marked as done, because they are finished
 * by the time that the record can be read.
 */
export function beginningRecord(given: {
  readonly id: string;
  readonly parameters: Beginning;
  readonly by: Requester;
  readonly findings: readonly Finding[];
  /** Number of voters in the earlier cluster, and how many of them are reachable. Null if there was no cluster. */
  readonly before: { readonly voters: number; readonly healthyVoters: number } | null;
  /** The detail text of each step, by step name. */
  readonly details?: Readonly<Record<string, string>>;
  readonly startedAt: number;
  readonly now: number;
}): Operation {
  const { id, parameters, by, findings, before, details = {}, startedAt, now } = given;
  const target = parameters.node;
  const operation = newOperation({
    id,
    parameters,
    target,
    findings,
    ...by,
    runner: target,
    at: startedAt,
    workflow: leaderlessWorkflows[parameters.workflow],
    before: before === null ? impactOf(0, 0) : impactOf(before.voters, before.healthyVoters),
    after: impactOf(1, 1),
  });
  return {
    ...operation,
    updatedAt: now,
    steps: operation.steps.map((step) => ({
      ...step,
      state: 'done',
      detail: details[step.step] ?? '',
      startedAt,
      finishedAt: now,
    })),
  };
}
