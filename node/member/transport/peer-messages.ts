/** Schemas of the requests and replies that controllers exchange for a join, a removal or a restore. */
import * as z from 'zod';
import { positionSchema } from '../../../messaging/wire/position.js';
import { versionRangeSchema } from '../../../messaging/wire/protocol.js';
import { stagedStateSchema } from '../../../messaging/wire/schemas/api.js';
import { sha256Schema } from '../../../messaging/wire/schemas/operations.js';
import { nodeStateSchema } from '../../../messaging/wire/schemas/status.js';
import type { ModelMeta } from '../../model/index.js';
import { generationToJoin } from '../../raft/index.js';

export const probeSchema = z.object({
  node: z.string(),
  name: z.string(),
  state: nodeStateSchema,
  cluster: z.string(),
  clusterId: z.string().nullable(),
  version: z.string(),
  protocol: versionRangeSchema,
  addresses: z.array(z.string()),
  /** The addresses that the sender was configured to advertise, but that are unusable. */
  notAdvertised: z.array(z.string()).optional(),
  diskFreeBytes: z.number(),
  /** Median duration of a few small synced writes on the probed controller. */
  syncLatencyMs: z.number(),
  maxPayloadBytes: z.number(),
  /** Subjects that the probed controller just tried to use, and has no permission for. */
  deniedSubjects: z.array(z.string()),
});
export type Probe = z.infer<typeof probeSchema>;

export const membershipSchema = z.object({
  state: nodeStateSchema,
  clusterId: z.string().nullable(),
  position: positionSchema.nullable(),
  /** The peer's clock when it answered, in milliseconds since 1970. */
  now: z.number(),
});
export type MembershipAnswer = z.infer<typeof membershipSchema>;

export const restoreAskSchema = z.object({
  sha256: sha256Schema,
  sizeBytes: z.int().min(1),
  /** The member to fetch the file from. If null, the receiver only reports the state of its file. */
  fetchFrom: z.string().nullable(),
});
export type RestoreAsk = z.infer<typeof restoreAskSchema>;

export const restoreAnswerSchema = z.object({
  state: stagedStateSchema,
  receivedBytes: z.int().min(0),
  /** Whether the peer is getting the file by itself, and not from an operator who may have given up. */
  isCopying: z.boolean().optional(),
  /** Reason for a failed transfer. */
  problem: z.string().nullable(),
  diskFreeBytes: z.number(),
  /** Size of the peer's model. */
  modelBytes: z.number(),
});
export type RestoreAnswer = z.infer<typeof restoreAnswerSchema>;

export const restoreDiscardSchema = z.object({ sha256: sha256Schema });

export const backupAskSchema = z.object({
  name: z.string().regex(/^before-[^/\0]{1,200}$/),
  /** The backup must contain everything up to this position. */
  position: positionSchema,
});
export type BackupAsk = z.infer<typeof backupAskSchema>;

export const backupAnswerSchema = z.discriminatedUnion('state', [
  z.object({ state: z.literal('behind'), index: z.int() }),
  z.object({ state: z.enum(['writing', 'written']) }),
]);

export const prepareSchema = z.object({
  clusterId: z.string().min(1).max(64),
  /** The generation in which the receiver uses its id; absent for 0. */
  generation: z.int().min(1).optional(),
});
export type Invitation = z.infer<typeof prepareSchema>;

/** Builds the invitation for a blank controller to use this id, either as a new member or as one that lost its data. */
export function invitationOf({ clusterId, configuration }: ModelMeta, node: string): Invitation {
  const generation = generationToJoin(configuration, node);
  return generation === 0 ? { clusterId } : { clusterId, generation };
}
