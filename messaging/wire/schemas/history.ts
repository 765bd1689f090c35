/** The request and the answer for reading past events in pages. */
import * as z from 'zod';
import { historyKinds } from '../history-kinds.js';
import { eventSchema } from './events.js';

/** Milliseconds since 1970. */
const timeSchema = z.number().min(0);

export const historyParamsSchema = z.object({
  /** Returns only events at or after this time, in milliseconds since 1970. */
  since: timeSchema.optional(),
  /** Returns only events before this time, in milliseconds since 1970. */
  until: timeSchema.optional(),
  /** Returns only events of these kinds. Defaults to all kinds. */
  kinds: z.array(z.enum(historyKinds)).min(1).max(historyKinds.length).optional(),
  /** The point at which the previous page ended. Omit it to get the newest events. */
  before: z
    .object({
      /** The oldest event read so far that is not a change of the model. */
      event: z
        .object({
          /** The event's `timestamp`, in milliseconds since 1970. */
          at: timeSchema,
          /** The event's `event_id`. */
          id: z.string().max(256),
        })
        .optional(),
      /** The lowest index among the changes of the model read so far. */
      change: z.int().min(1).optional(),
    })
    .optional(),
  limit: z.int().min(1).max(1000).default(200),
});

/** Why earlier changes of the model are missing from a list. */
export const journalCutSchema = z.object({
  /**
   * `restore`; `limit` if the journal is full; `unknown` if it begins with a timeline whose operation is no longer recorded;
   * `timeline` if only `model.history` lists the changes before a migration or a recovery.
   */
  cause: z.string(),
  /** No change before this time is listed. In milliseconds since 1970; null if it is not known. */
  at: z.number().nullable(),
  /** The name of the safety backup, which has the journal up to the restore. */
  backup: z.string().optional(),
  /** The name of the restored file. */
  file: z.string().optional(),
});
export type JournalCut = z.infer<typeof journalCutSchema>;

export const historyPageSchema = z.object({
  /** The events of this page, newest first. */
  events: z.array(eventSchema),
  more: z.boolean(),
  /** Time of the oldest event that the controller keeps, in milliseconds since 1970. Null if it keeps none. */
  keptSince: z.number().nullable(),
  /** Large changes of the model up to this time may be left out, because their values are no longer kept. */
  trimmedUntil: z.number().optional(),
  cuts: z.array(journalCutSchema).optional(),
});
export type HistoryPage = z.infer<typeof historyPageSchema>;
