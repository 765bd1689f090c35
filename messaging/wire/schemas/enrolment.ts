/**
 * Enrolment: a router sends the public key that it has created, as JSON on `enrolment.<router>`. With static keys, the
 * registrar answers. In NATS operator mode the leader answers, and a router also uses this request to replace its key.
 */
import * as z from 'zod';
import { messageVersionSchema } from '../protocol.js';
import { wireErrorSchema } from './error.js';

export const enrolmentRequestSchema = z.object({
  v: messageVersionSchema,
  /** Public key of the key pair that the router has created. The seed never leaves the router. */
  publicKey: z.string().max(64),
  /**
   * Proves that the sender may enrol the key. Required in operator mode. Both signatures cover the text
   * `quorate-key CLUSTER ROUTER PUBLICKEY`, and are encoded in base64url.
   */
  proof: z
    .object({
      /** Public key of the enrolment token, or the router's current public key. */
      by: z.string().max(64),
      /** Signature made with the key that `by` names. */
      signature: z.string().max(128),
      /** Signature made with the new key, which proves that the router has its seed. */
      possession: z.string().max(128),
    })
    .optional(),
  /** The JWT that the router has so far. A cluster that was restored from a backup may not know its key. */
  jwt: z.string().max(2_048).optional(),
  /** True if the router follows `needsConfirmation` in the answer. */
  confirms: z.boolean().optional(),
});
export type EnrolmentRequest = z.infer<typeof enrolmentRequestSchema>;

export function provenText(cluster: string, router: string, publicKey: string): string {
  return `quorate-key ${cluster} ${router} ${publicKey}`;
}

export const enrolmentReplySchema = z.discriminatedUnion('ok', [
  z.object({
    v: messageVersionSchema,
    ok: z.literal(true),
    /** In operator mode, the router's JWT for the new key. */
    jwt: z.string().optional(),
    /** If true, the router saves the key, and then repeats the request with this `jwt`. Its old key stays valid until then. */
    needsConfirmation: z.boolean().optional(),
    /** With static keys, true if an operator must copy the accounts to the NATS servers before they accept the key. */
    byHand: z.boolean().optional(),
  }),
  z.object({ v: messageVersionSchema, ok: z.literal(false), error: wireErrorSchema }),
]);
export type EnrolmentReply = z.infer<typeof enrolmentReplySchema>;
