/** Enrolment: a router with a one-time token sends its own public key. JSON, on `enrolment.<router>`. */
import * as z from 'zod';
import { wireErrorSchema } from '../errors.js';
import { messageVersionSchema } from '../protocol.js';

export const enrolmentRequestSchema = z.object({
  v: messageVersionSchema,
  /** Public half of the key pair that the router made. The seed never leaves the router. */
  publicKey: z.string().max(64),
});

export const enrolmentReplySchema = z.discriminatedUnion('ok', [
  z.object({ v: messageVersionSchema, ok: z.literal(true) }),
  z.object({ v: messageVersionSchema, ok: z.literal(false), error: wireErrorSchema }),
]);
export type EnrolmentReply = z.infer<typeof enrolmentReplySchema>;
