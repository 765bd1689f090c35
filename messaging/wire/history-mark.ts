/**
 * History marks. A cluster that restarts from older copies uses its indexes again, so a position does not identify a
 * change. Each leadership therefore writes under a random history id, and a mark is that id together with an index.
 */
import * as z from 'zod';
import { timelineSchema } from './position.js';

/** Identifies one change of an entity, across timelines and clusters. */
export const historyMarkSchema = z.object({
  /** The history id, which the changes of one leadership share. */
  id: z.string().regex(/^[0-9a-z-]{1,64}$/),
  index: z.int().min(0),
});
export type HistoryMark = z.infer<typeof historyMarkSchema>;

/** The fields that place a change in its history. */
export const historyLinkSchema = z.object({
  /** The mark of this change. Absent before the gate `history-ids` is raised. */
  history: historyMarkSchema.optional(),
  /** The mark of the previous change, if it has another history id. */
  previousHistory: historyMarkSchema.optional(),
});
export type HistoryLink = z.infer<typeof historyLinkSchema>;

/** The `details` with which a controller refuses a sync request whose mark is not in its history. */
export const markRefusalSchema = z.object({
  history: historyMarkSchema,
  /** `settled`: the change is lost, and an operator has given it up. `pruned`: the mark is too old to tell. */
  verdict: z.enum(['lost', 'settled', 'pruned']),
  timeline: timelineSchema,
});
export type MarkRefusal = z.infer<typeof markRefusalSchema>;

/** A file in which a router kept a model that the controllers disputed. */
export const keptModelSchema = z.object({
  /** Name of the file in the router's data directory. */
  file: z.string().regex(/^[\w.-]{1,128}$/),
  /** `lost` if the cluster lacked the model's last change, and `differs` if only the hashes differed. */
  reason: z.enum(['lost', 'differs']),
  history: historyMarkSchema,
});
export type KeptModel = z.infer<typeof keptModelSchema>;

export const keptReportedMax = 8;

export function isSameMark(one: HistoryMark | undefined, other: HistoryMark | undefined): boolean {
  return one?.id === other?.id && one?.index === other?.index;
}

/** Whether a change belongs to the same history as a model whose last change is `held`. */
export function continues(held: HistoryMark | undefined, { history, previousHistory }: HistoryLink): boolean {
  return held === undefined || history?.id === held.id || isSameMark(held, previousHistory);
}
