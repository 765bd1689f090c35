/**
 * History marks. A cluster that restarts from older copies uses its indexes again, so a position does not identify a
 * change. Each leadership therefore writes under a random history id, and a mark is that id together with an index.
 */
import * as z from 'zod';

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

export function isSameMark(one: HistoryMark | undefined, other: HistoryMark | undefined): boolean {
  return one?.id === other?.id && one?.index === other?.index;
}

/** Whether a change belongs to the same history as a model whose last change is `held`. */
export function continues(held: HistoryMark | undefined, { history, previousHistory }: HistoryLink): boolean {
  return held === undefined || history?.id === held.id || isSameMark(held, previousHistory);
}
