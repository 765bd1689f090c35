/**
 * The verbs of the API as a table: parameters, result, and which controller to ask. The controller's dispatcher, the
 * client and docs/reference/protocol.md are derived from it.
 */

import * as z from 'zod';
import { logLevels } from '../../util/log-line.js';
import type { WireError } from '../errors.js';
import { identifierSchema, nodeIdSchema, requestIdSchema } from '../identifiers.js';
import { positionSchema } from '../position.js';
import { messageVersionSchema } from '../protocol.js';
import { changeCountSchema, changeNameSchema, pastChangeSchema, undoPlanSchema } from './changes.js';
import { contentVerbs } from './contents.js';
import { wireErrorSchema } from './error.js';
import { historyPageSchema, historyParamsSchema, journalCutSchema } from './history.js';
import { hostRegisterSchema } from './hosts.js';
import { inspectionSchema, inspectionVersion, unansweredSchema } from './inspection.js';
import { keyEntrySchema, keyHolderSchema, keyPageMax } from './keys.js';
import {
  entityDraftSchema,
  entityIdSchema,
  entityKindSchema,
  entityNameSchema,
  entityPatchSchema,
  entitySchema,
  modelChangeSchema,
} from './model.js';
import {
  confirmedPlanSchema,
  keyParametersSchema,
  keyReportSchema,
  operationPlanSchema,
  operationViewSchema,
  originSchema,
  sha256Schema,
  startParametersSchema,
  workflowParametersSchema,
} from './operations.js';
import {
  rejectionsSchema,
  retryParamsSchema,
  retryResultSchema,
  rolloutParamsSchema,
  rolloutSchema,
} from './rollout.js';
import { policyViewSchema, rolloutPolicySchema } from './rollout-policy.js';
import { routerViewSchema } from './router.js';
import { runningConfigSchema, runningParamsSchema } from './running-configs.js';
import {
  driveSchema,
  plannedWriteSchema,
  rolloutPlanSchema,
  rolloutStartSchema,
  rolloutViewSchema,
  stagedRolloutSchema,
  storedPlanSchema,
} from './stages.js';
import { memberSchema, nodeStatusSchema } from './status.js';

interface Verb {
  /** A short description for the reference. */
  readonly summary: string;
  /**
   * The receiver of the request: the leader, any member, or one specific controller (`node`), which is addressed by its
   * id.
   */
  readonly to: 'leader' | 'any' | 'node';
  /** Whether the verb changes something. Its request id then makes a retry harmless. */
  readonly changes: boolean;
  /**
   * The verb on whose subject this one is sent, with its own name in the field `verb`. A key lists the subjects that it
   * may use, so a subject of its own would lock out the keys of earlier releases.
   */
  readonly via?: string;
  /** The protocol version that introduced the verb. Default: 1. */
  readonly since?: number;
  /**
   * Set if the work may take long. The client then waits for the answer instead of retrying, because a retry would
   * start the work again.
   */
  readonly takesLong?: true;
  /** Set if several requests may be sent in one message (see `apiBatchSchema`). */
  readonly batched?: true;
  readonly params: z.ZodType;
  readonly result: z.ZodType;
}

/** One snapshot file and its manifest; the manifest's fields are null if it cannot be read. */
export const snapshotViewSchema = z.object({
  name: z.string(),
  path: z.string(),
  sizeBytes: z.number(),
  position: positionSchema.nullable(),
  createdAt: z.number().nullable(),
  /** The controller that wrote the snapshot. */
  createdBy: z.string().nullable(),
  /**
   * Why the snapshot was written: `manual` if an operator requested it, `scheduled` for a scheduled backup, `automatic`
   * if the model was about to be replaced.
   */
  origin: z.enum(['manual', 'scheduled', 'automatic', 'transfer']).nullable(),
  /** Description of the damage, if any was found. */
  problem: z.string().nullable(),
});
export type SnapshotView = z.infer<typeof snapshotViewSchema>;

const written = z.object({
  entity: entitySchema,
  position: positionSchema,
  /** True if this repeats the result of an old request, and large values that are no longer kept may be missing from `entity`. */
  trimmed: z.boolean().optional(),
});
const none = z.object({});

/** Name of a file in a controller's backup folder. */
export const backupNameSchema = z
  .string()
  .regex(/^[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}$/, 'must be a file name of A-Z a-z 0-9 _ . -');

/** If true, the file is only checked. It then gives way to other files first, and takes the place of none that waits. */
const forDryRunSchema = z.boolean().optional();

/** The piece of a file that clients send in one request. As base64, it fits the smallest accepted `max_payload`. */
export const uploadChunkBytes = 256 * 1024;
/** The largest piece that controllers accept. */
export const uploadChunkBytesMax = 384 * 1024;

export const logLevelSchema = z.enum(logLevels);

const undoParameters = z.object({
  change: changeNameSchema,
  /** Undoes only the change at this position, and not the other changes of the same command. */
  only: z.boolean().default(false),
  /**
   * Allows the undo to overwrite later changes to the same entities, up to this index. Usually this is the index in the
   * `position` of the undo plan.
   */
  overwrite: z.int().min(0).default(0),
});

/** State of a file that a controller receives for a restore. `ready` means that it is complete and verified. */
export const stagedStateSchema = z.enum(['missing', 'receiving', 'verifying', 'ready', 'failed']);

export const apiVerbs = {
  'status.get': {
    summary: 'Returns the status of a controller.',
    to: 'node',
    changes: false,
    params: none,
    result: nodeStatusSchema,
  },
  'members.list': {
    summary: 'Lists the members of the committed configuration.',
    to: 'leader',
    changes: false,
    params: none,
    result: z.object({
      position: positionSchema,
      members: z.array(memberSchema.extend({ role: z.enum(['voter', 'learner']) })),
      removed: z.array(z.string()),
      leader: z.string(),
    }),
  },
  'routers.list': {
    summary: 'Lists the routers that the controllers know, ordered by id, in pages.',
    to: 'leader',
    changes: false,
    params: z.object({
      /** Returns only ids that sort after this one. */
      after: z.string().max(64).optional(),
      /** A page has fewer routers if they reach its size. */
      limit: z.int().min(1).max(1000).default(500),
      /** Also lists the enabled routers of the model that are missing. */
      missing: z.boolean().optional(),
      /** Also fills in `notCurrent`. A page may then have fewer routers. */
      verdicts: z.boolean().optional(),
      /**
       * Asks for the changes that these routers run, in place of the routers. It can name the id of one router or of one
       * config.
       */
      configs: runningParamsSchema.optional(),
    }),
    result: z.object({
      /** `last` is the `after` of the next page. Rows of several pages may differ only in their routers. */
      configs: z.object({ rows: z.array(runningConfigSchema), last: z.string().optional() }).optional(),
      routers: z.array(routerViewSchema),
      more: z.boolean(),
      /** True while the leader, which has just started or reconnected, is finding out about routers of the model. */
      provisional: z.boolean().optional(),
    }),
  },
  'routers.rollout': {
    summary:
      'Counts the routers that have applied, received or rejected a change. Refused with `not-found` if the position belongs to another timeline.',
    to: 'leader',
    changes: false,
    since: 6,
    params: rolloutParamsSchema,
    result: rolloutSchema,
  },
  'routers.rejections': {
    summary: 'Lists the entities that online routers reject.',
    to: 'leader',
    changes: false,
    since: 6,
    params: none,
    result: rejectionsSchema,
  },
  'routers.inspect': {
    summary:
      'Asks an agent about its programs, their last commands and their files. Only an administrator may send it. Without an answer, the result has the last report and the reason.',
    to: 'leader',
    changes: false,
    since: inspectionVersion,
    params: z.object({ router: identifierSchema }),
    result: z.object({
      router: routerViewSchema,
      configs: z.array(runningConfigSchema),
      inspection: inspectionSchema.optional(),
      unanswered: unansweredSchema.optional(),
    }),
  },
  'routers.retry': {
    summary:
      'Asks routers to try the changes that they reject again, and to render drifted files again. An unhealthy agent reloads its program. The request does not change the model.',
    to: 'leader',
    changes: true,
    since: 8,
    params: retryParamsSchema,
    result: retryResultSchema,
  },
  'rollout.start': {
    summary:
      'Starts a staged rollout, and refuses other writes to its entities until it ends. Refused with `rollout-running` if it shares an entity or a program with an unfinished one that it does not replace, or if eight are unfinished.',
    to: 'leader',
    changes: true,
    since: 8,
    params: rolloutStartSchema,
    result: stagedRolloutSchema,
  },
  'rollout.advance': {
    summary:
      'Continues a rollout with its current stage, whose bake time starts again, or with the next one. Without `drive`, the rollout pauses when that stage has passed.',
    to: 'leader',
    takesLong: true,
    changes: true,
    since: 8,
    params: z.object({
      id: z.string(),
      stage: z.int().min(1),
      drive: driveSchema.optional(),
      /** Needed to end a pause that has `pausedBy`. */
      resume: z.boolean().optional(),
    }),
    result: stagedRolloutSchema,
  },
  'rollout.pause': {
    summary:
      'Keeps a rollout from reaching further routers. Its stages so far are still judged. A rollout that is not running is returned unchanged.',
    to: 'leader',
    via: 'rollout.advance',
    takesLong: true,
    changes: true,
    since: 16,
    params: z.object({
      id: z.string(),
      /** For a command that was interrupted: any `rollout.advance` ends this pause. */
      interrupted: z.boolean().optional(),
    }),
    result: stagedRolloutSchema,
  },
  'rollout.end': {
    summary:
      'Ends a rollout: `completed` makes its remaining writes, and `undone` reverts all of them. A rollout that has ended is returned unchanged.',
    to: 'leader',
    takesLong: true,
    changes: true,
    since: 8,
    params: z.object({
      id: z.string(),
      as: z.enum(['completed', 'undone']),
      reason: z.string().max(2_000).optional(),
      /**
       * Refuses `completed` with `check-failed` if a router of the stages so far rejects the change, is lost or is
       * unhealthy.
       */
      unlessFailing: z.boolean().optional(),
    }),
    result: stagedRolloutSchema,
  },
  'rollout.get': {
    summary: 'Returns a staged rollout, and the progress of its stage. The last eight that have ended are kept.',
    to: 'leader',
    changes: false,
    since: 8,
    params: z.object({
      /** For one that has ended, also its name. */
      id: z.string().optional(),
      /** Moves a rollout that this operator has advanced without `drive.detach` before the gate `leader-rollouts`. */
      drives: z.boolean().default(false),
      details: z.boolean().default(false),
      /** With `details`: returns `stalled` for a moving rollout too. */
      mayReplace: z.boolean().optional(),
      /** Also returns the rollout policy. */
      policy: z.boolean().default(false),
    }),
    result: rolloutViewSchema,
  },
  'rollout.plan': {
    summary: 'Returns the plan of an unfinished rollout as it was given, or null.',
    to: 'leader',
    via: 'rollout.get',
    changes: false,
    since: 15,
    params: z.object({ id: z.string() }),
    result: z.object({ plan: z.union([rolloutPlanSchema, storedPlanSchema]).nullable() }),
  },
  'rollout.set-policy': {
    summary: 'Sets the rollout policy, or clears it with null.',
    to: 'leader',
    changes: true,
    since: 10,
    params: z.object({ policy: rolloutPolicySchema.nullable() }),
    result: policyViewSchema,
  },
  ...contentVerbs,
  'model.create': {
    summary: 'Creates an entity.',
    to: 'leader',
    changes: true,
    batched: true,
    params: entityDraftSchema,
    result: written,
  },
  'model.import': {
    summary:
      'Creates an entity, and keeps its original id, version and timestamps. If an identical entity already exists, nothing changes.',
    to: 'leader',
    changes: true,
    batched: true,
    since: 2,
    params: z.object({ entity: entitySchema }),
    result: written.extend({
      /** Whether the entity existed before the request. False for a retry of the request that created it. */
      existed: z.boolean(),
    }),
  },
  'model.update': {
    summary: 'Updates an entity. If `version` is given, the entity must still have that version.',
    to: 'leader',
    changes: true,
    batched: true,
    params: z.object({
      kind: entityKindSchema,
      id: entityIdSchema,
      version: z.int().min(1).optional(),
      patch: entityPatchSchema,
    }),
    result: written,
  },
  'model.delete': {
    summary: 'Deletes an entity. If `version` is given, the entity must still have that version.',
    to: 'leader',
    changes: true,
    batched: true,
    params: z.object({ kind: entityKindSchema, id: entityIdSchema, version: z.int().min(1).optional() }),
    result: written,
  },
  'model.get': {
    summary: 'Returns an entity by id or by name. With `changedBy`, returns the entity as it was after that request.',
    to: 'leader',
    changes: false,
    params: z.object({
      kind: entityKindSchema,
      id: entityIdSchema.optional(),
      name: z.string().optional(),
      /** Id of a request that created, updated or deleted the entity. The answer repeats the result of that request. */
      changedBy: requestIdSchema.optional(),
      /** Also lists up to this many of the entities that refer to it. */
      referrers: z.int().min(1).max(1000).optional(),
      stale: z.boolean().default(false),
    }),
    result: written.extend({ referrers: z.array(entitySchema.pick({ kind: true, id: true })).optional() }),
  },
  'model.list': {
    summary: 'Lists the entities of one kind, ordered by id, in pages.',
    to: 'leader',
    changes: false,
    params: z.object({
      kind: entityKindSchema,
      /** Returns only entities whose name or id contains this text. */
      filter: z.string().max(256).optional(),
      /** Returns only ids that sort after this one. */
      after: z.string().max(128).optional(),
      limit: z.int().min(1).max(1000).default(200),
      stale: z.boolean().default(false),
    }),
    result: z.object({ entities: z.array(entitySchema), position: positionSchema, more: z.boolean() }),
  },
  'model.changes': {
    summary:
      'Lists the changes of the model after a position, oldest first. Refused with `snapshot-required` if the journal no longer contains all of them.',
    to: 'any',
    changes: false,
    params: z.object({ after: positionSchema.nullable(), limit: z.int().min(1).max(1000).default(200) }),
    result: z.object({ changes: z.array(modelChangeSchema), position: positionSchema, more: z.boolean() }),
  },
  'model.history': {
    summary:
      'Lists past changes with their author and time, newest first. With `kind` and `ref`, lists the changes of one entity. Otherwise, lists all changes, grouped by command.',
    to: 'leader',
    changes: false,
    since: 3,
    params: z
      .object({
        kind: entityKindSchema.optional(),
        /** Name or id of the entity, which may have been deleted. */
        ref: entityNameSchema.optional(),
        /** Returns only changes with a lower index. To read the next page, pass `next` from the previous answer. */
        before: z.int().min(1).optional(),
        /** Returns only changes up to this position, such as `r42@3`. The position may belong to an earlier timeline. */
        through: z.string().max(32).optional(),
        /**
         * Returns only commands whose request id begins with this text. Applies only without `kind`.
         */
        requestIdPrefix: z.string().max(64).optional(),
        /** Also lists changes whose large values are no longer kept. Otherwise, the history begins after the last of them. */
        trimmed: z.boolean().optional(),
        /** Leaves the tags and the spec out of `entity`, which makes room for the `before` of a change with `tooLarge`. */
        onlyBefore: z.boolean().optional(),
        /** For a router: also lists the changes of its configs that have given it other data. */
        withConfigs: z.boolean().optional(),
        /** For a config or a router: also fills in `partOf`. */
        named: z.boolean().optional(),
        limit: z.int().min(1).max(500).default(50),
      })
      .refine(({ kind, ref }) => (kind === undefined) === (ref === undefined), {
        error: 'needs both `kind` and `ref`',
      }),
    result: z.object({
      changes: z.array(pastChangeSchema),
      position: positionSchema,
      /** Changes up to this position are no longer stored. */
      forgotten: positionSchema,
      cut: journalCutSchema.optional(),
      /** The value of `before` for the next page, or null on the last page. */
      next: z.int().nullable(),
    }),
  },
  'model.plan-undo': {
    summary: 'Returns the changes that `model.undo` would make, and the conflicts that would prevent it.',
    to: 'leader',
    takesLong: true,
    changes: false,
    since: 3,
    params: undoParameters.extend({
      /** Also returns all writes of the undo, unless they are too large for a rollout. */
      writes: z.boolean().default(false),
      /** With `writes`: skips this many, and returns only as many as fit. A later page may come from the plan of the first. */
      writesFrom: z.int().min(0).optional(),
    }),
    result: undoPlanSchema.extend({
      /** Set if the rollout policy does not allow these changes at once. */
      exceedsPolicy: z.boolean().optional(),
      /** The number of all writes, if they are too large for one answer. Read them with `writesFrom`. */
      writeCount: z.int().optional(),

      writes: z.array(plannedWriteSchema.omit({ stage: true, shared: true })).optional(),
    }),
  },
  'model.undo': {
    summary:
      'Undoes all changes of one command. Refused if one of the entities was changed again later, or if another entity depends on it.',
    to: 'leader',
    takesLong: true,
    changes: true,
    since: 3,
    params: undoParameters,
    result: z.object({
      /** Counts of the changes that the undo made. Empty if nothing had to change. */
      counts: z.array(changeCountSchema),
      position: positionSchema,
    }),
  },
  'model.hash': {
    summary:
      'Hashes the whole model of a member at exactly `index`. The hash is null if the member has already passed that index, or does not reach it in time.',
    to: 'node',
    changes: false,
    params: z.object({
      /** The index at which to hash the model. Defaults to the current index of the model. */
      index: z.int().min(0).optional(),
      /** How long to wait for the member to apply that index, in milliseconds. */
      waitMs: z.int().min(0).max(5000).default(1000),
    }),
    result: z.object({
      /** Position of the hashed model. If the hash is null, the current position of the model. */
      position: positionSchema,
      sha256: z.string().nullable(),
      /** Hash of the entities alone, as in an export. */
      entitiesSha256: z.string().optional(),
    }),
  },
  'model.compare': {
    summary:
      'Starts a comparison of the models of all members, and returns immediately. The comparison raises or clears the alarm `model-differs`.',
    to: 'leader',
    changes: false,
    since: 2,
    params: z.object({}),
    result: z.object({}),
  },
  'loss.acknowledge': {
    summary:
      'Clears the alarms `voted-after-loss` and `lost-writes` of a controller, after an operator has compared the models.',
    to: 'node',
    changes: true,
    since: 5,
    params: none,
    result: z.object({
      /** False if the member had neither alarm. */
      acknowledged: z.boolean(),
    }),
  },
  'cluster.bootstrap': {
    summary:
      'Allows a blank controller that runs with `--bootstrap-expect` to form a cluster, although a cluster with this name has existed before. Refused with `cluster-exists` while a member of that cluster is reachable.',
    to: 'node',
    changes: true,
    since: 5,
    params: none,
    result: none,
  },
  'cluster.found': {
    summary:
      'Like `cluster.bootstrap`, for a blank controller that runs without `--bootstrap-expect`. For one minute, it tries to form a cluster of the `founders`: itself, and others that expect exactly that many voters.',
    to: 'node',
    changes: true,
    params: z.object({ founders: z.array(nodeIdSchema).min(1).max(9) }),
    result: none,
  },
  'restore.begin': {
    summary:
      'Makes a blank controller begin the successor of a lost cluster, from the file that `restore.stage` has reported as `ready` on it. Refused with `cluster-exists` while a member is reachable.',
    to: 'node',
    changes: true,
    params: z.object({ sha256: sha256Schema, name: z.string().min(1).max(255) }),
    result: none,
  },
  'snapshot.create': {
    summary: 'Writes a snapshot of the model to a file on a controller.',
    to: 'node',
    changes: true,
    params: z.object({
      /** Name of the file in the controller's backup folder. By default, the name is derived from the current time. */
      name: backupNameSchema.optional(),
    }),
    result: z.object({ path: z.string(), sizeBytes: z.number(), sha256: z.string(), position: positionSchema }),
  },
  'snapshot.list': {
    summary: 'Lists the snapshots in the backup folders of a controller.',
    to: 'node',
    changes: false,
    params: none,
    result: z.object({ snapshots: z.array(snapshotViewSchema) }),
  },
  'snapshot.verify': {
    summary:
      'Reads a whole snapshot on a controller, and verifies it. Fails with `snapshot-invalid` if the file is incomplete or damaged.',
    to: 'node',
    changes: true,
    params: z.object({
      /** Name of the snapshot, as returned by `snapshot.list`. */
      name: z.string().min(1).max(255),
    }),
    result: snapshotViewSchema.extend({ sha256: z.string() }),
  },
  'snapshot.open': {
    summary:
      'Writes a snapshot that the client then fetches with `snapshot.read`. The controller deletes the snapshot if it is not read for a minute.',
    to: 'node',
    changes: true,
    since: 6,
    params: z.object({
      /** If true, uses the controller's own model, and needs no quorum. If false, the snapshot contains every acknowledged write. */
      stale: z.boolean().default(false),
      /** Opens this snapshot of `snapshot.list` instead of a new one, and never deletes it. */
      name: z.string().min(1).max(255).optional(),
    }),
    result: z.object({ id: z.string(), sizeBytes: z.int(), sha256: sha256Schema, position: positionSchema }),
  },
  'snapshot.read': {
    summary:
      'Returns a chunk of a snapshot that was created with `snapshot.open`. A read at the end of the file deletes the snapshot.',
    to: 'node',
    changes: true,
    since: 6,
    params: z.object({ id: requestIdSchema, offset: z.int().min(0) }),
    result: z.object({
      /** The chunk in Base64. Empty at the end of the file. */
      data: z.string(),
    }),
  },
  'metrics.recent': {
    summary: 'Returns the metrics that the console charts, for the last 15 minutes, with about one sample per second.',
    to: 'node',
    changes: false,
    since: 6,
    params: none,
    result: z.object({
      /** Age of each sample in milliseconds, oldest first. */
      agesMs: z.array(z.number()),
      /** The samples of each metric, in the order of `agesMs`. */
      values: z.record(z.string(), z.array(z.number().nullable())),
    }),
  },
  'recovery.begin': {
    summary:
      'Makes a controller the only voter of the cluster, on a new timeline, after the quorum was permanently lost. Refused if the controller can reach a leader or a quorum, if it was removed, or if a reachable controller holds newer entries.',
    to: 'node',
    changes: true,
    params: z.object({
      /** Reachable members to leave behind, although they hold newer entries than this controller. */
      leaveBehind: z.array(nodeIdSchema).max(128).default([]),
      /** Allows the recovery on a controller that was removed from the cluster. */
      fromRemoved: z.boolean().default(false),
    }),
    result: z.object({
      /** Position at which the new timeline begins. */
      position: positionSchema,
      /** Index of the last entry in the controller's log. */
      lastIndex: z.int(),
      /** Number of entries that were kept although it is not known whether they were committed. */
      uncommittedKept: z.int(),
      /** The former members, now removed. */
      removed: z.array(z.string()),
      /** Path on the controller of the snapshot that was taken before the recovery. */
      backup: z.string(),
    }),
  },
  'restore.stage': {
    summary:
      'Uploads a snapshot to the leader for a restore, one chunk per request, and returns the progress. If a member already has the file, the leader fetches it from that member. A blank controller that is addressed by its id accepts a file for `restore.begin`.',
    to: 'leader',
    changes: true,
    params: z.object({
      /** SHA-256 of the whole file. */
      sha256: sha256Schema,
      sizeBytes: z.int().min(1),
      /**
       * One chunk of the file. Its `offset` must be the `receivedBytes` of the previous answer. Omit it to ask only for
       * the progress.
       */
      chunk: z
        .object({
          offset: z.int().min(0),
          /** The bytes of the chunk, in Base64. */
          data: z.base64().max(Math.ceil(uploadChunkBytesMax / 3) * 4),
        })
        .optional(),
      dryRun: forDryRunSchema,
    }),
    result: z.object({
      node: nodeIdSchema,
      state: stagedStateSchema,
      /** Number of bytes received so far, which is the offset of the next chunk. */
      receivedBytes: z.int().min(0),
      /** What the file holds. Only a blank controller sends this, once the file is ready. */
      contents: z
        .object({
          cluster: z.string(),
          createdAt: z.number(),
          /** The time of the newest change in the file, if its journal has one. */
          changedAt: z.number().optional(),
          entities: z.record(z.string(), z.int()),
        })
        .optional(),
    }),
  },
  'restore.take': {
    summary:
      'Stages a file from the backup folder of a controller for a restore. The leader then fetches the file from that controller.',
    to: 'node',
    changes: true,
    params: z.object({
      name: backupNameSchema,
      /** Takes the place of `name`, for a snapshot whose name does not fit there. */
      listedName: z.string().min(1).max(255).optional(),
      dryRun: forDryRunSchema,
    }),
    result: z.object({ sha256: sha256Schema, sizeBytes: z.int(), state: stagedStateSchema }),
  },
  'operation.plan': {
    summary: 'Runs the checks of a workflow, and returns what it would change.',
    to: 'leader',
    takesLong: true,
    changes: false,
    params: workflowParametersSchema,
    result: operationPlanSchema,
  },
  'operation.start': {
    summary:
      'Starts a workflow. Refused with `check-failed` if a check fails, and with `plan-changed` if `confirmed` does not cover the present plan.',
    to: 'leader',
    takesLong: true,
    changes: true,
    params: startParametersSchema,
    result: operationViewSchema,
  },
  'operation.cancel': {
    summary:
      'Cancels a running operation, and undoes its steps. Refused with `not-cancellable` once a step that cannot be undone has begun.',
    to: 'leader',
    changes: true,
    since: 2,
    params: z.object({ id: z.string() }),
    result: operationViewSchema,
  },
  'operation.plan-resume': {
    summary: 'Runs the checks for resuming a failed operation, and returns how it would continue.',
    to: 'leader',
    takesLong: true,
    changes: false,
    since: 2,
    params: z.object({ id: z.string() }),
    result: operationPlanSchema.extend({
      /**
       * How the operation would continue: `anew` starts again, `forward` continues at the failed step, and `back`
       * continues the unwinding. `none` means that it is already running.
       */
      how: z.enum(['anew', 'forward', 'back', 'none']),
    }),
  },
  'operation.resume': {
    summary: 'Resumes a failed operation. Refused with `not-resumable` or `check-failed`.',
    to: 'leader',
    takesLong: true,
    changes: true,
    since: 2,
    params: z.object({ id: z.string(), confirmed: confirmedPlanSchema.optional() }),
    result: operationViewSchema,
  },
  'history.list': {
    summary: 'Lists past events, newest first, in pages. Does not need a leader.',
    to: 'any',
    changes: false,
    since: 2,
    params: historyParamsSchema,
    result: historyPageSchema,
  },
  'log.tail': {
    summary:
      'Returns the newest lines of the log of a controller, which keeps 128 KiB of them in memory. Secrets are removed, and a line is cut after 2 KiB.',
    to: 'node',
    changes: false,
    since: 9,
    params: z.object({
      /** Return only the lines after this one. It is ignored if the controller has restarted since. */
      after: z.object({ run: z.number(), sequence: z.int().min(0) }).optional(),
    }),
    result: z.object({
      /** Identifies this run of the controller's process. */
      run: z.number(),
      /** The present log level. */
      level: z.string(),
      /** Oldest first. `sequence` counts the lines of this run from 1, so a gap shows that lines were dropped. */
      lines: z.array(z.object({ sequence: z.int(), at: z.number(), level: z.string(), text: z.string() })),
    }),
  },
  'log.level': {
    summary: 'Sets the log level of a controller. Without `level`, returns the current level.',
    to: 'node',
    changes: true,
    since: 2,
    params: z.object({
      level: logLevelSchema.optional(),
      /** Time in milliseconds after which the controller returns to the level that it was started with. */
      forMs: z.int().min(1_000).max(86_400_000).optional(),
    }),
    result: z.object({
      level: logLevelSchema,
      /** Time at which the configured level is restored, in milliseconds since 1970. Null if the level does not expire. */
      until: z.number().nullable(),
    }),
  },
  'key.get': {
    summary: 'Returns the public key in the seed or creds file of a controller.',
    to: 'node',
    changes: false,
    since: 6,
    params: none,
    result: z.object({
      /** Null if the controller has no seed file or creds file. */
      publicKey: z.string().nullable(),
      /** Whether the controller has a creds file that it can replace. */
      mayReplace: z.boolean(),
      /** Inode and change time of the key file. A client on the same machine uses them to recognise the file. */
      fileId: z.string().optional(),
    }),
  },
  'key.create': {
    summary:
      'Makes a controller create its next key, and returns the public key. The seed never leaves the controller.',
    to: 'node',
    changes: true,
    since: 6,
    params: none,
    result: z.object({ publicKey: z.string() }),
  },
  'key.switch': {
    summary:
      'Makes a controller reconnect with the given key. Without `jwt`, this must be the key in its file. With `jwt`, it must be the key from `key.create`. Refused if NATS does not accept the key.',
    to: 'node',
    changes: true,
    since: 6,
    params: z.object({ publicKey: z.string().max(64), jwt: z.string().max(4_096).optional() }),
    result: none,
  },
  'key.try': {
    summary:
      'Makes a controller test a revocation on each NATS server that it knows, with the creds of a revoked and of a valid key. Servers that accept neither are left out.',
    to: 'any',
    changes: true,
    since: 7,
    params: z.object({ revoked: z.string().max(4_096), valid: z.string().max(4_096) }),
    result: z.object({ servers: z.array(z.object({ name: z.string(), refuses: z.boolean() })) }),
  },
  'key.list': {
    summary:
      'Lists the register of keys and tokens, or the entries of one `holder`. To get the next page, set `after` to `ROLE/NAME/PUBLICKEY` of the last entry.',
    to: 'leader',
    changes: false,
    since: 9,
    params: z.object({
      holder: keyHolderSchema.optional(),
      after: z.string().max(256).optional(),
      limit: z.int().min(1).max(keyPageMax).default(keyPageMax),
    }),
    result: z.object({ entries: z.array(keyEntrySchema), more: z.boolean() }),
  },
  'key.record': {
    summary: 'Merges entries into the register of keys. Only the registrar (`quorate auth`) may send it.',
    to: 'leader',
    changes: true,
    since: 9,
    params: z.object({ entries: z.array(keyEntrySchema).min(1).max(keyPageMax) }),
    result: none,
  },
  'host.list': {
    summary: 'Returns the register of hosts and leaf nodes.',
    to: 'leader',
    changes: false,
    since: 10,
    params: none,
    result: hostRegisterSchema,
  },
  'host.record': {
    summary:
      'Merges entries into the register of hosts, and makes the leader test the NATS servers again. Only the registrar may send it.',
    to: 'leader',
    changes: true,
    since: 10,
    params: hostRegisterSchema,
    result: none,
  },
  'key.start': {
    summary: 'Like `operation.start`, but only for the workflows `revoke-key` and `rotate-key`.',
    to: 'leader',
    takesLong: true,
    changes: true,
    since: 7,
    params: keyParametersSchema,
    result: operationViewSchema,
  },
  'key.report': {
    summary:
      'Reports the progress of a revocation to the operation that waits for it, and returns its record. The client that started the operation repeats this until the operation ends. `quorate deploy` renews its reservation to stop a voter in the same way.',
    to: 'leader',
    changes: true,
    since: 7,
    params: z.object({ id: z.string(), report: keyReportSchema }),
    result: operationViewSchema,
  },
  'operation.get': {
    summary: 'Returns the record of an operation.',
    to: 'leader',
    changes: false,
    params: z.object({ id: z.string() }),
    result: operationViewSchema,
  },
  'operation.list': {
    summary: 'Lists operations, newest first.',
    to: 'leader',
    changes: false,
    params: z.object({ limit: z.int().min(1).max(100).default(20) }),
    result: z.object({ operations: z.array(operationViewSchema) }),
  },
} as const satisfies Record<string, Verb>;

/** The protocol version that introduced a verb. */
export function sinceOf(verb: ApiVerb): number {
  const { since = 1 }: Verb = apiVerbs[verb];
  return since;
}

export function takesLong(verb: ApiVerb): boolean {
  const given: Verb = apiVerbs[verb];
  return given.takesLong === true;
}

export function isBatched(verb: ApiVerb): boolean {
  const given: Verb = apiVerbs[verb];
  return given.batched === true;
}

export type ApiVerb = keyof typeof apiVerbs;
export type ApiParams<V extends ApiVerb> = z.input<(typeof apiVerbs)[V]['params']>;
export type ApiParsedParams<V extends ApiVerb> = z.output<(typeof apiVerbs)[V]['params']>;
export type ApiResult<V extends ApiVerb> = z.output<(typeof apiVerbs)[V]['result']>;

/** The verb that ends the subject of a request. */
export function subjectVerbOf(verb: ApiVerb): string {
  const { via }: Verb = apiVerbs[verb];
  return via ?? verb;
}

export const apiRequestSchema = z.object({
  v: z.int(),
  /** For a verb that is sent on the subject of another. */
  verb: z.string().max(64).optional(),
  requestId: requestIdSchema,
  /**
   * For a command that makes several changes, the id of its first request. History and undo treat these changes as one.
   * Not needed if that id is a UUID and the later ids are numbered `ID-2`, `ID-3` and so on.
   */
  partOf: requestIdSchema.optional(),
  /** The name of the cluster, to make the change in spite of the rollout policy. The history records that. */
  overridePolicy: z.string().max(256).optional(),
  /** Waives the default rollout policy for this change. A policy that was set stays in force. */
  stages: z.literal('none').optional(),
  /** For a change of the model or of a rollout: routers apply it also outside their windows. The history records that. */
  now: z.boolean().optional(),
  /** For a change of the model: a line for its history, cut at 200 bytes. */
  message: z.string().optional(),
  /** User and machine that sent the request. It is stored in the record of an operation. */
  origin: originSchema.optional(),
  /** The highest protocol version of the client. With `origin` and without this, a list with references is refused. */
  protocolMax: z.int().optional(),
  /** Time for which the client waits for the answer to this message. After it, the controller may drop a read. */
  timeoutMs: z.number().optional(),
  params: z.unknown(),
});
export type ApiRequest = z.infer<typeof apiRequestSchema>;

export const apiResponseSchema = z.discriminatedUnion('ok', [
  z.object({ v: messageVersionSchema, ok: z.literal(true), node: nodeIdSchema, result: z.unknown() }),
  z.object({ v: messageVersionSchema, ok: z.literal(false), node: nodeIdSchema, error: wireErrorSchema }),
]);
export type ApiResponse = z.infer<typeof apiResponseSchema>;

export const batchRequestsMax = 64;

/** Several requests with the same verb. Each succeeds or fails independently, as if it had been sent alone. */
export const apiBatchSchema = z.object({
  v: messageVersionSchema,
  requests: z.array(z.unknown()).min(1).max(batchRequestsMax),
});

export type ApiBatchAnswer =
  { readonly ok: true; readonly result: unknown } | { readonly ok: false; readonly error: WireError };

/** The `result` of a batch. */
export interface ApiBatchResult {
  /** In the order of the requests. The last ones are missing if they do not fit into the message. */
  readonly answers: readonly ApiBatchAnswer[];
}
