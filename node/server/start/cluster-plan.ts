/** The plan of a new cluster, which each founder writes to its storage and which is the same on all of them. */
import * as z from 'zod';
import { timelineSchema } from '../../../messaging/position.js';
import { memberSchema } from '../../../messaging/schemas/status.js';
import type { ModelMeta } from '../../model/store.js';
import type { Storage } from '../../storage/index.js';

export const clusterPlanSchema = z.object({
  clusterId: z.string().min(1).max(64),
  timeline: timelineSchema,
  members: z.array(memberSchema).min(1).max(16),
});
export type ClusterPlan = z.infer<typeof clusterPlanSchema>;

/** The plan that began this directory's cluster, as long as nothing was added since. */
export function unusedPlan({ model, raft }: Storage): ClusterPlan | undefined {
  const meta = model.meta();
  if (meta === undefined || !isUnused(meta, raft.lastIndex())) return undefined;
  const { clusterId, position } = meta;
  return { clusterId, timeline: position.timeline, members: model.records('member').map(({ value }) => value) };
}

/** Whether nothing was added to a history since it began. */
export function isUnused({ position, journalStart }: ModelMeta, lastIndex: number): boolean {
  return position.index === journalStart && lastIndex <= position.index;
}
