/**
 * Adoption: routers that hold a model which this cluster does not have discard that model and follow this cluster. The
 * cluster records their cluster ids as its predecessors, and begins a timeline with a higher epoch than theirs. The
 * cluster's own model does not change.
 */
import { byCodeUnit } from '../../messaging/wire/model/entity-hash.js';
import { formatPosition } from '../../messaging/wire/position.js';
import { adoption, cluster } from './checks/index.js';
import type { ParametersOf, Step, Workflow } from './definition.js';
import { impactNow } from './impact.js';
import { routersArrived } from './steps/mode.js';
import { beginTimeline } from './steps/timeline.js';

/**
 * Maximum number of cluster ids that the parameter schema allows. Routers of further clusters need another adoption.
 */
const clusterIdsMax = 128;

const adoptRouters: Step = {
  name: 'adopt-routers',
  title: () => 'Begin a timeline with a higher epoch than the routers have',
  noReturn: {
    because: 'routers may already have discarded their model',
    instead: 'Wait until the operation ends. To bring back the earlier entities, restore a backup of them.',
  },
  run: async (work) => {
    const { actions, parameters } = work;
    if (parameters.workflow !== 'adopt') throw new Error(`${parameters.workflow} adopts no routers`);
    const clusterIds = parameters.clusterIds;
    const epoch = parameters.epoch ?? 0;
    await beginTimeline(work, async (timelineId) => {
      await actions.adoptRouters({ clusterIds, epoch, timelineId });
      return true;
    });
    return `the model continues at ${formatPosition(actions.position())}, timeline ${actions.position().timeline.id}`;
  },
};

export const adopt: Workflow<ParametersOf<'adopt'>> = {
  name: 'adopt',
  summary: 'Makes routers that hold the model of another cluster or timeline discard it, and follow this cluster.',
  example: { workflow: 'adopt', clusterIds: [], epoch: null },
  title: () => 'adopt the routers that do not follow',
  outcome: () => 'The routers are adopted',
  controller: () => null,
  chooseTarget: ({ cluster: name }) => name,
  worksAlone: true,
  needs: 'adoption',
  settle: (given, facts) => {
    const routers = facts.adoption?.routers ?? [];
    const clusterIds = new Set([
      ...routers.flatMap(({ otherClusterId }) => otherClusterId ?? []),
      ...routers.flatMap(({ predecessors }) => predecessors ?? []),
    ]);
    const epoch = routers.reduce((highest, each) => Math.max(highest, each.epoch), 0);
    return { ...given, clusterIds: [...clusterIds].slice(0, clusterIdsMax).sort(byCodeUnit), epoch };
  },
  setByLeader: ['clusterIds', 'epoch'],
  impact: (_parameters, facts) => impactNow(facts),
  checks: [
    cluster.leaderCommittedInTerm,
    cluster.quorumHealthy,
    cluster.noOperationRunning,
    cluster.oneCluster,
    cluster.oneTimeline,
    adoption.adoptionUnderstood,
    adoption.whatRoutersLose,
  ],
  steps: [adoptRouters],
  verifications: [routersArrived],
};
