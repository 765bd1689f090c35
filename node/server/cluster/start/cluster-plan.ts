/** The plan of a new cluster. Every founder writes the same plan to its storage. */
import * as z from 'zod';
import { timelineSchema } from '../../../../messaging/wire/position.js';
import { memberSchema } from '../../../../messaging/wire/schemas/status.js';
import type { ModelMeta } from '../../../model/store.js';
import type { Storage } from '../../../storage/index.js';

export const clusterPlanSchema = z.object({
  clusterId: z.string().min(1).max(64),
  timeline: timelineSchema,
  members: z.array(memberSchema).min(1).max(16),
});
export type ClusterPlan = z.infer<typeof clusterPlanSchema>;

/**
 * Reconstructs the plan from which this directory's cluster was founded. Returns undefined once an entry has been
 * added.
 */
export function unusedPlan({ model, raft }: Storage): ClusterPlan | undefined {
  const meta = model.meta();
  if (meta === undefined || !isUnused(meta, raft.lastIndex())) return undefined;
  const { clusterId, position } = meta;
  return { clusterId, timeline: position.timeline, members: model.records('member').map(({ value }) => value) };
}

/** Whether no entry has been added since the cluster was founded or its timeline began. */
export function isUnused({ position, journalStart }: ModelMeta, lastIndex: number): boolean {
  return position.index === journalStart && lastIndex <= position.index;
}
