/** An entry of the register of keys. It contains no secrets. All times are in milliseconds since 1970. */
import * as z from 'zod';
import { identifierSchema } from '../identifiers.js';

export const publicKeySchema = z.string().regex(/^U[A-Z2-7]{55}$/);

export const keyHolderSchema = z.object({
  /** `system` is a user of NATS's system account. `unknown` is the holder of a key that was revoked by its public key. */
  role: z.enum(['controller', 'router', 'operator', 'leaf', 'registrar', 'system', 'unknown']),
  name: identifierSchema,
});
export type KeyHolder = z.infer<typeof keyHolderSchema>;

const time = z.int().min(0).max(8.64e15);

export const keyEntrySchema = z.object({
  ...keyHolderSchema.shape,
  publicKey: publicKeySchema,
  kind: z.enum(['key', 'token']),
  /** The NATS account of the deployment. It changes when all keys are replaced. */
  account: z.string().max(64).optional(),
  /** The name of a router's entity, if it differs from the router's id. */
  alias: z.string().max(1_024).optional(),
  access: z.enum(['admin', 'read-only']).optional(),
  /** Set, beside the access `read-only`, for the access `deploy`. A release without that access can thus read the entry. */
  deploy: z.literal(true).optional(),
  /** Set if the router may read only its own part of the model. A key inherits it from its token or its predecessor. */
  scope: z.literal('own').optional(),
  /** Set if the controllers signed the key. */
  enrolled: z.literal(true).optional(),
  /** Set if the router confirms that it has saved the key. Until `confirmedAt`, its previous key is not revoked. */
  needsConfirmation: z.literal(true).optional(),
  confirmedAt: time.optional(),
  /** Increases when an identity is added again after its revocation. A rotation keeps the generation. */
  generation: z.int().min(0),
  /** Orders the keys and tokens of an identity without relying on clocks. */
  serial: z.int().min(0),
  issuedAt: time,
  expiresAt: time.optional(),
  spentAt: time.optional(),
  /** A replaced key works until it is revoked. A replaced token does not work. */
  replacedAt: time.optional(),
  revokedAt: time.optional(),
  /** When the whole generation was revoked, including keys that are recorded later. */
  identityRevokedAt: time.optional(),
  /** When the key was found among the revocations of the NATS servers, without a record of the reason. */
  refusedAt: time.optional(),
  /** Set if the entry comes from a backup or a recovery, so that a later key of the identity may be missing. */
  restored: z.literal(true).optional(),
});
export type KeyEntry = z.infer<typeof keyEntrySchema>;

/** Maximum number of entries in one message. */
export const keyPageMax = 500;
