/**
 * Migration: a standalone controller becomes the first member of a cluster, while its routers stay connected. Before the
 * step `count-by-raft` nothing has changed, and that step is one transaction. After it, the controller is a cluster of one,
 * and the remaining steps only verify that.
 */
import { cluster, mode } from './checks/index.js';
import type { ParametersOf, Verification, Workflow } from './definition.js';
import { impactOf } from './impact.js';
import { backUp } from './steps/backup.js';
import { lastIndex, pauseWrites, resumeWrites, routersArrived, routersFollow, switchTo } from './steps/mode.js';
import { failed, waitUntil } from './steps/waits.js';

export const leadsMaxMs = 30_000;

const leadsCluster: Verification = {
  name: 'leads-cluster',
  title: (target) => `${target} leads a cluster of one, on a new timeline`,
  run: async (work) => {
    const { actions, target } = work;
    await waitUntil(work, {
      forMs: leadsMaxMs,
      until: () => {
        const { position, state = 'nothing' } = actions.status(target)?.status ?? {};
        if (state !== 'member') return `it reports the state ${state}`;
        return (position?.indexType === 'raft' && actions.configuration().voters.includes(target)) || 'not yet';
      },
      otherwise: (last) => failed(`${target} does not lead a cluster: ${last}`),
    });
    return `it leads in term ${actions.leadership().term}, on epoch ${actions.position().timeline.epoch}`;
  },
};

export const migrate: Workflow<ParametersOf<'migrate'>> = {
  name: 'migrate',
  summary: 'Makes a standalone controller the first member of a cluster. Its routers stay connected.',
  example: { workflow: 'migrate', node: 'ID', leaveBehind: [] },
  title: ({ node }) => `make ${node ?? 'the standalone controller'} the first member of a cluster`,
  outcome: ({ node }) => `${node} is the first member of a cluster`,
  controller: ({ node }) => node,
  worksAlone: true,
  needs: 'mode',
  settle: (given, _facts, target) => ({ ...given, node: target }),
  impact: () => impactOf(1, 1),
  checks: [
    mode.isStandalone,
    cluster.noOperationRunning,
    mode.migrationUnderstood,
    mode.modelIntact,
    mode.diskSpace,
    mode.clockRight,
    mode.clusterIdFree,
    mode.natsAllows,
    mode.routersUnderstandRaft,
    mode.routersOnline,
  ],
  steps: [
    backUp,
    pauseWrites,
    lastIndex('legacy'),
    switchTo('raft', 'Turn the model into the first snapshot of a cluster'),
    resumeWrites,
    routersFollow,
  ],
  verifications: [leadsCluster, routersArrived],
};
