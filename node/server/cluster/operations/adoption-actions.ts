/** Actions of an adoption of routers on a running leader: see `node/workflows/actions.ts`. */

import { propose, refusalOf } from '../../../member/callers/requests.js';
import { createTimelineUnasked } from '../../../member/start/timeline.js';
import { openDivergences } from '../../../model/index.js';
import type { Actions } from '../../../workflows/actions.js';
import type { AdoptionFacts } from '../../../workflows/facts.js';
import { divergencesInWords } from './divergence-actions.js';
import type { WorkflowSources } from './sources.js';

type Sources = Pick<WorkflowSources, 'storage' | 'replica'>;

export function gatherAdoption({ storage, routers }: WorkflowSources): AdoptionFacts {
  return {
    entities: Object.values(storage.model.countsByKind()).reduce((sum, each) => sum + each, 0),
    diverged: divergencesInWords(openDivergences(storage.model)),
    routers: (routers()?.objections() ?? []).map(({ id, reason, clusterId, position, entities, succeeds }) => ({
      id,
      otherClusterId: reason === 'other-cluster' ? clusterId : null,
      predecessors: succeeds,
      epoch: position.timeline.epoch,
      index: position.index,
      entities,
    })),
  };
}

export async function adoptRouters(sources: Sources, given: Parameters<Actions['adoptRouters']>[0]): Promise<void> {
  const { storage, replica } = sources;
  await succeed(sources, given.clusterIds);
  const epoch = Math.max(given.epoch, storage.model.meta()?.position.timeline.epoch ?? 0);
  // Jump to a much higher epoch, because routers that are away may be on a later timeline than any that was reported.
  const timeline = createTimelineUnasked([{ id: '', epoch }], () => given.timelineId);
  if (storage.model.meta()?.position.timeline.id === timeline.id) return;
  const { outcome } = await propose(replica, { type: 'timeline.continue', timeline, lostHistory: null });
  if (outcome.type !== 'timeline') throw refusalOf(outcome);
}

/**
 * Records this cluster as the successor of the given clusters. Their routers then follow it as soon as its epoch is
 * higher than theirs.
 */
export async function succeed(sources: Sources, clusterIds: readonly string[]): Promise<void> {
  const others = [...new Set(clusterIds)].filter((id) => id !== sources.storage.model.meta()?.clusterId);
  if (others.length > 0) await propose(sources.replica, { type: 'cluster.succeed', clusterIds: others });
}
