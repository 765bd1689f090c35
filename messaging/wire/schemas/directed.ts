/** Directed delivery: the messages with which a router receives only the changes of its own part of the model. */
import { hash } from 'node:crypto';
import * as z from 'zod';
import { historyMarkSchema } from '../history-mark.js';
import { identifierSchema } from '../identifiers.js';
import { positionSchema } from '../position.js';
import { messageVersionSchema, type VersionRange } from '../protocol.js';
import { entitySchema } from './model.js';
import { syncReplySchema, syncRequestSchema } from './router.js';

/** The protocol version that introduced directed delivery. */
const directedSince = 9;

export function supportsDirected({ protocol }: { readonly protocol: VersionRange }): boolean {
  return protocol.max >= directedSince;
}

export const partDeltaSchema = z.object({
  /** The entities that have entered the part, or have changed within it. */
  put: z.array(entitySchema),
  /** The entities that have left the part, or were deleted. */
  removed: z.array(entitySchema.pick({ kind: true, id: true })),
});
export type PartDelta = z.infer<typeof partDeltaSchema>;

/** The effect of one change of the model on the part of one router. */
export const partChangeSchema = z.object({
  position: positionSchema,
  /** The router's part did not change after this index and before this change. */
  previousIndex: z.int().min(0),
  /** The mark of this change. */
  history: historyMarkSchema.optional(),
  /** The mark of the last change that has another history id, if the controller knows it. */
  previousHistory: historyMarkSchema.optional(),
  ...partDeltaSchema.shape,
  /** If true, the lists are empty because too much has changed. Fetch the part, with `position` as `atLeast`. */
  fetch: z.boolean().optional(),
  /** Present if many routers receive this change. Send its report after a random delay of one to two times this value. */
  reportAfterMs: z.number().min(0).optional(),
});
export type PartChange = z.infer<typeof partChangeSchema>;

/** Changes for one router, on `to-router.<id>`. */
export const partMessageSchema = z.object({
  v: messageVersionSchema,
  what: z.literal('part'),
  /** Oldest first. */
  changes: z.array(partChangeSchema),
});

/** A change for all routers that have an entity in the model, on `to-router.$all`. */
export const broadcastSchema = z.object({
  v: messageVersionSchema,
  /** Position of the leader's model. */
  position: positionSchema,
  /** Absent if the leader only tests which routers receive this subject. */
  change: partChangeSchema.optional(),
  /** The routers that must ignore `change`, each as the first 16 hexadecimal digits of the SHA-256 of its id. */
  except: z.array(z.string()),
});
export type Broadcast = z.infer<typeof broadcastSchema>;

/** The name of a router in `Broadcast.except`. */
export function digestOfRouter(id: string): string {
  return hash('sha256', id).slice(0, 16);
}

/**
 * A sync request for a router's own part. It is sent on the subject of hellos, because the permissions and leaf-node links
 * of every router carry that subject.
 */
export const partRequestSchema = z.object({
  ...syncRequestSchema.shape,
  /** The controller that has to answer. It is not in the subject, because a leaf node of NATS 2.9 would not pass that. */
  controller: identifierSchema.optional(),
});

const [changesReply, modelReply, differenceReply, refusedReply] = syncReplySchema.options;

/** The answer to a sync request for a router's own part. */
export const partReplySchema = z.discriminatedUnion('what', [
  z.object({
    ...changesReply.shape,
    /** The changes of the part after the requested position, oldest first and without gaps. */
    changes: z.array(partChangeSchema),
  }),
  modelReply,
  z.object({ ...differenceReply.omit({ changes: true }).shape, ...partDeltaSchema.shape }),
  refusedReply,
]);
export type PartReply = z.infer<typeof partReplySchema>;
