/**
 * Enrolment: a router sends the public key that it made. JSON, on `enrolment.<router>`. With static keys the registrar answers.
 * In operator mode the leader does, and a router replaces its key in the same way.
 */
import * as z from 'zod';
import { wireErrorSchema } from '../errors.js';
import { messageVersionSchema } from '../protocol.js';

export const enrolmentRequestSchema = z.object({
  v: messageVersionSchema,
  /** Public half of the key pair that the router made. The seed never leaves the router. */
  publicKey: z.string().max(64),
  /** Needed in operator mode. Both signatures are of the text `quorate-key CLUSTER ROUTER PUBLICKEY`, in base64url. */
  proof: z
    .object({
      /** Public key of the token, or the router's present key. */
      by: z.string().max(64),
      /** Made with the key `by`. */
      signature: z.string().max(128),
      /** Made with the new key. */
      possession: z.string().max(128),
    })
    .optional(),
});
export type EnrolmentRequest = z.infer<typeof enrolmentRequestSchema>;

export function provenText(cluster: string, router: string, publicKey: string): string {
  return `quorate-key ${cluster} ${router} ${publicKey}`;
}

export const enrolmentReplySchema = z.discriminatedUnion('ok', [
  z.object({
    v: messageVersionSchema,
    ok: z.literal(true),
    /** In operator mode: the router's JWT for the new key. */
    jwt: z.string().optional(),
    /** With static keys: true if somebody has to copy the accounts to the NATS servers before they accept the key. */
    byHand: z.boolean().optional(),
  }),
  z.object({ v: messageVersionSchema, ok: z.literal(false), error: wireErrorSchema }),
]);
export type EnrolmentReply = z.infer<typeof enrolmentReplySchema>;
