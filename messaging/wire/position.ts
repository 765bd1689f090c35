/**
 * Positions in the model's history. Indexes are comparable only within one timeline and one index type, so all comparisons of
 * positions go through this module.
 */
import * as z from 'zod';

/**
 * One continuous history of the model. A restore, a recovery and a migration each begin a new timeline, with a higher
 * epoch.
 */
export const timelineSchema = z.object({
  id: z.string().min(1).max(64),
  epoch: z.int().min(1),
});
export type Timeline = z.infer<typeof timelineSchema>;

export const indexTypeSchema = z.enum(['legacy', 'raft']);
export type IndexType = z.infer<typeof indexTypeSchema>;

export const positionSchema = z.object({
  timeline: timelineSchema,
  indexType: indexTypeSchema,
  index: z.int().min(0),
});
export type Position = z.infer<typeof positionSchema>;

/**
 * How an incoming position relates to the receiver's current position.
 * - `next`, `old`, `gap`: the timeline and index type are the same. The change is the next one, is already applied, or
 *   follows missed changes.
 * - `resync`: the timeline is newer or the index type differs, so the receiver must fetch the model.
 * - `stale`: the timeline has a lower epoch and was abandoned, so the change is ignored.
 * - `conflict`: two different timelines have the same epoch, which calls for an alarm.
 */
export type PositionRelation = 'next' | 'old' | 'gap' | 'resync' | 'stale' | 'conflict';

/**
 * Compares the position of an incoming event with the current position `held`. `previousIndex` is the index of the
 * change before that event.
 */
export function relate(held: Position | null, incoming: Position, previousIndex: number): PositionRelation {
  if (held === null) return 'resync';
  const timelines = relateTimelines(held.timeline, incoming.timeline);
  if (timelines === 'older') return 'stale';
  if (timelines === 'conflict') return 'conflict';
  if (timelines === 'newer' || held.indexType !== incoming.indexType) return 'resync';
  if (incoming.index <= held.index) return 'old';
  return previousIndex <= held.index ? 'next' : 'gap';
}

export function relateTimelines(held: Timeline, incoming: Timeline): 'same' | 'newer' | 'older' | 'conflict' {
  if (incoming.epoch > held.epoch) return 'newer';
  if (incoming.epoch < held.epoch) return 'older';
  return incoming.id === held.id ? 'same' : 'conflict';
}

/** Whether the indexes of two positions may be compared. */
export function comparable(one: Position, other: Position): boolean {
  return one.indexType === other.indexType && relateTimelines(one.timeline, other.timeline) === 'same';
}

export function isSamePosition(one: Position, other: Position): boolean {
  return comparable(one, other) && one.index === other.index;
}

/** Parses the output of {@link formatPosition}. Returns null for any other text. */
export function parsePosition(text: string): { indexType: IndexType; index: number; epoch: number } | null {
  const [, type, index, epoch] = /^([rl])(\d{1,15})@(\d{1,9})$/.exec(text) ?? [];
  return type === undefined
    ? null
    : { indexType: type === 'r' ? 'raft' : 'legacy', index: Number(index), epoch: Number(epoch) };
}

/** A position for operators, such as `r42@3`: index type, index, epoch. */
export function formatPosition(position: Position | null): string {
  if (position === null) return '-';
  return `${position.indexType === 'raft' ? 'r' : 'l'}${position.index}@${position.timeline.epoch}`;
}
