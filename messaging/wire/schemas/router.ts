/** Messages between routers and controllers. Each is JSON and carries the protocol version `v`. */

import * as z from 'zod';
import { historyMarkSchema, keptModelSchema, keptReportedMax } from '../history-mark.js';
import { identifierSchema } from '../identifiers.js';
import { indexTypeSchema, positionSchema } from '../position.js';
import { messageVersionSchema, versionRangeSchema } from '../protocol.js';
import { blockHashSchema, transferLimits } from './contents.js';
import { wireErrorSchema } from './error.js';
import { inspectionSchema } from './inspection.js';
import { entityIdSchema, entitySchema, modelChangeSchema } from './model.js';
import { appliedSchema, configTypesReportedMax } from './rollout.js';
import { configVerdictSchema } from './running-configs.js';

export const controllersMax = 128;
export const addressesMax = 16;
export const endpointNameMax = 256;
export const predecessorsMax = 32;
/** The longest interval of keepalives that a router can ask for. */
export const keepaliveMaxMs = 300_000;
/** A router counts as offline after this many intervals of its heartbeats or keepalives. */
export const heartbeatsMissedMax = 3;

export const endpointSchema = z.object({
  id: identifierSchema,
  name: z.string().max(endpointNameMax),
  /** NATS addresses where this controller can be reached. */
  addresses: z.array(z.string().min(1).max(512)).min(1).max(addressesMax),
  role: z.enum(['voter', 'learner']),
  protocol: versionRangeSchema,
});
export type Endpoint = z.infer<typeof endpointSchema>;

/** The list of controllers. Both the schema and the type require at least one entry. */
export const endpointListSchema = z.object({
  v: messageVersionSchema,
  cluster: z.string(),
  clusterId: z.string(),
  /** Ids of earlier clusters whose routers this cluster has adopted. A saved list may lack the field, which means none. */
  succeeds: z.array(z.string()).optional(),
  position: positionSchema,
  controllers: z
    .array(endpointSchema)
    .min(1, 'is empty')
    .max(controllersMax)
    .refine((list) => new Set(list.map((each) => each.id)).size === list.length, { error: 'names a controller twice' }),
});
export type EndpointList = z.infer<typeof endpointListSchema> & {
  readonly controllers: readonly [Endpoint, ...Endpoint[]];
};

/** The cluster id in the router's list of controllers. Absent if the router has no list. */
const followedCluster = { clusterId: z.string().max(64).optional() };
/** The mark of the last change in the router's model. Absent if the router keeps no marks. */
const heldHistory = { history: historyMarkSchema.optional() };
/** The kept models that no operator has dealt with yet. Absent if the router cannot keep a model. */
const keptModels = { kept: z.array(keptModelSchema).max(keptReportedMax).optional() };
/** The mark of the last change up to `position`. */
const historyOfPosition = { history: historyMarkSchema.optional() };
/** Number of entities that the router holds. */
const heldEntities = { entities: z.int().min(0).optional() };
/**
 * How far the router's program has applied changes, and which ones it rejected. Absent if the program does not report
 * this.
 */
const appliedByProgram = { applied: appliedSchema.optional() };

const delivery = {
  /**
   * In a hello, true if the router asks for directed delivery. In a heartbeat, true if it uses directed delivery, and
   * false if it has asked for it in vain.
   */
  directed: z.boolean().optional(),
  /** `untested` in the first hello after subscribing to `to-router.$all`; `heard` once a message has arrived there. */
  broadcasts: z.enum(['untested', 'heard']).optional(),
};

export const helloRequestSchema = z.object({
  router: identifierSchema,
  /** Software version of the router, for display. */
  version: z.string().max(64),
  protocol: versionRangeSchema,
  indexTypes: z.array(indexTypeSchema).min(1),
  /** Position of the router's model, or null if the router has no model. */
  position: positionSchema.nullable(),
  /** Position of the router's list of controllers, or null if it has none. If absent, the answer always contains the list. */
  endpoints: positionSchema.nullable().optional(),
  ...followedCluster,
  ...heldHistory,
  /** `succeeds` of the router's list of controllers. Absent if the router has no list, or if it has over 32 ids. */
  succeeds: z.array(z.string().max(64)).max(predecessorsMax).optional(),
  ...heldEntities,
  ...keptModels,
  ...appliedByProgram,
  ...delivery,
  /** Present if the router can send keepalives: the interval that it asks for, or 0 for the usual one. */
  keepaliveMs: z.number().min(0).optional(),
  /** Increases at each start of the router. */
  incarnation: z.int(),
});
export type HelloRequest = z.infer<typeof helloRequestSchema>;

const leaderless = {
  /** True if the controller knows no leader. Absent otherwise. */
  leaderless: z.boolean().optional(),
};

export const helloReplySchema = z.discriminatedUnion('ok', [
  z.object({
    v: messageVersionSchema,
    ok: z.literal(true),
    controller: z.string(),
    protocolVersion: z.int(),
    heartbeatMs: z.number(),
    /** Present if the router may send keepalives, at this interval, while its heartbeat does not change. */
    keepaliveMs: z.number().optional(),
    /** Present in a large fleet. While NATS is down, a router tries to reconnect once in this time, at a random offset. */
    reconnectSpreadMs: z.number().optional(),
    /** The controller's time, in milliseconds since 1970. */
    at: z.number().optional(),
    ...leaderless,
    /**
     * The list of controllers. It is validated separately, so that an invalid list does not invalidate the whole
     * answer. Absent if the router has a newer list.
     */
    endpoints: z.unknown().optional(),
    /** Position of the answering controller's model. A directed router that has missed nothing may get its own. */
    position: positionSchema,
    /** True if the router has asked for directed delivery, and all controllers support it. */
    directed: z.boolean().optional(),
    /** For a directed router: no change after `position`, up to this index, concerns its part. */
    reachIndex: z.int().nonnegative().optional(),
  }),
  z.object({ v: messageVersionSchema, ok: z.literal(false), error: wireErrorSchema, ...leaderless }),
]);
export type HelloReply = z.infer<typeof helloReplySchema>;

/** Position and hash of a router's model, for comparing it with the controllers' model. */
export const modelReportSchema = z.object({
  position: positionSchema,
  /** SHA-256 of all entities that the router holds, computed as for an export. */
  entitiesSha256: z.string().regex(/^[0-9a-f]{64}$/),
});
export type ModelReport = z.infer<typeof modelReportSchema>;

/** Like a {@link ModelReport}, with a checksum that a router can keep up to date with each change. */
export const modelSumSchema = z.object({
  position: positionSchema,
  /** Sum of the SHA-256 hashes of all entities that the router holds, modulo 2^256, in hexadecimal. */
  entitiesSum: z.string().regex(/^[0-9a-f]{64}$/),
});
export type ModelSum = z.infer<typeof modelSumSchema>;

/**
 * A router's heartbeat. It contains everything that controllers show about the router, because all controllers track
 * the router, but only one of them received its hello.
 */
export const heartbeatSchema = z.object({
  v: messageVersionSchema,
  router: identifierSchema,
  incarnation: z.int(),
  /** Position of the router's model, or null if the router has no model yet. */
  position: positionSchema.nullable(),
  /** Position of the router's list of controllers. */
  endpoints: positionSchema.nullable(),
  ...followedCluster,
  ...heldHistory,
  ...heldEntities,
  ...keptModels,
  ...appliedByProgram,
  /** As in the hello, which a new cluster has not heard. Absent if the list is empty. */
  succeeds: helloRequestSchema.shape.succeeds,
  /** The controller that answered the router's hello. */
  controller: z.string(),
  protocolVersion: z.int(),
  /** The router's own highest version, if it is above the agreed one. */
  protocolMax: z.int().optional(),
  version: z.string().max(64),
  /** Whether the router holds the whole model, which is the default, or only its own part. */
  scope: z.enum(['whole', 'own']).optional(),
  ...delivery,
  /** The index types that the router understands. */
  indexTypes: z.array(indexTypeSchema).min(1).optional(),
  /** Position and hash of the router's model. Present if the heartbeat answers a `report` message. */
  report: modelReportSchema.optional(),
  /** A checksum that the router may send instead of `report`, if the `report` message has `sum` set to true. */
  sum: modelSumSchema.optional(),
  /** True if the router has heard no controller for a while. The leader may answer with the message `current`. */
  quiet: z.boolean().optional(),
  /** For a directed router: no change after `position`, up to this index, concerns its part. */
  reachIndex: z.int().nonnegative().optional(),
  /** While the router fetches its model, changes or files: the bytes that it has received since it last had to begin. */
  loadedBytes: z.int().min(0).optional(),
  /** Present if the router's next messages may be late, because round trips are slow or data is queued on its link. */
  link: z.enum(['slow', 'congested']).optional(),
  /** The number by which keepalives refer to this heartbeat. */
  serial: z.int().optional(),
  /** The interval of keepalives from the answer to the hello. */
  keepaliveMs: z.number().min(0).optional(),
  /** Set in the last heartbeat before the router stops. */
  leaving: z.boolean().optional(),
  /** Counters since the router started, such as `events`, `gaps`, `duplicates`, `resyncs`. */
  counters: z.record(z.string(), z.number()),
});
export type Heartbeat = z.infer<typeof heartbeatSchema>;

/** Stands for a heartbeat that would be the same as the router's last one. */
export const keepaliveSchema = z.object({
  v: messageVersionSchema,
  incarnation: z.int(),
  /** The `serial` of that heartbeat. */
  serial: z.int(),
  /** As in a heartbeat. The leader may answer with the message `heard`. */
  quiet: z.boolean().optional(),
});
export type Keepalive = z.infer<typeof keepaliveSchema>;

/** The number and the checksum of the entities in the pages that a router has received. */
const receivedPagesSchema = z.object({ entities: z.int().min(1), entitiesSum: z.string().regex(/^[0-9a-f]{64}$/) });
export type ReceivedPages = z.infer<typeof receivedPagesSchema>;

/** Asks whether an undo gave the router the configs of these types that it had at `position`. */
const undoQuestionSchema = z.object({
  types: z.array(entityIdSchema).max(configTypesReportedMax),
  position: positionSchema,
});
export type UndoQuestion = z.infer<typeof undoQuestionSchema>;
/** A refusal lacks the fields. So does `isUndo` if the history does not show it. */
export const undoAnswerSchema = z.object({
  automatic: z.boolean().optional(),
  isUndo: z.boolean().optional(),
  /** True if that change does not wait for windows. */
  now: z.boolean().optional(),
});
export type UndoAnswer = z.infer<typeof undoAnswerSchema>;

/** Asks for blocks of a file or folder that one of the router's configs refers to. */
const blocksQuestionSchema = z.object({
  config: entityIdSchema,
  root: blockHashSchema,
  /** Each block is named by the way to it from the root: the number of a child at each level, counted from 0. */
  places: z
    .array(z.array(z.int().min(0)).max(3))
    .min(1)
    .max(transferLimits.blocks),
});
export type BlocksQuestion = z.infer<typeof blocksQuestionSchema>;

export const leadershipAnswerSchema = z.object({
  controller: identifierSchema,
  /** The leader that this controller knows. A standalone controller names itself. */
  leader: identifierSchema.nullable(),
  /** The cluster and the timeline of the controller, as in a refused hello. */
  by: z.unknown(),
});

/**
 * Requests missing data: either the changes after a position, or the model in pages. Any controller may answer the
 * request for the first page. Later pages are requested from the same controller
 * (`routerRequest(router, 'sync', controller)`), because all pages must have the same position.
 */
export const syncRequestSchema = z.object({
  v: messageVersionSchema,
  router: identifierSchema,
  ...followedCluster,
  ...heldHistory,
  /** For a slow link: the preferred size of the answer. It still has at least one change, or about 8 KiB of the model. */
  bytesMax: z.int().min(1).optional(),
  /** Present if the router takes a larger answer in pieces. For a further piece: the answer's id, and the bytes that it has. */
  piece: z.object({ of: z.string().max(64).optional(), offset: z.int().min(0).optional() }).optional(),
  /** With `piece`: `br` if the router takes an answer that is compressed with Brotli. Other values are ignored. */
  encoding: z.string().max(16).optional(),
  /** If present, the answer is `{ v, automatic, isUndo, now }`. */
  undo: undoQuestionSchema.optional(),
  /** If present, the answer is a line `{ v, sizes }`, followed by the first of these blocks, packed. */
  blocks: blocksQuestionSchema.optional(),
  /** If true, the answer is `{ v, controller, leader, by }`. */
  leadership: z.boolean().optional(),
  want: z.discriminatedUnion('what', [
    z.object({ what: z.literal('changes'), after: positionSchema }),
    z.object({
      what: z.literal('model'),
      /** Cursor from the previous page; null for the first page. */
      cursor: z.string().max(512).nullable(),
      /**
       * With `own`, the controller sends only the part of the model that this router needs. Default: the whole model.
       */
      scope: z.enum(['whole', 'own']).optional(),
      /**
       * With the scope `own`, whether the part includes configs and their types. A router that does not keep them up to
       * date leaves it out.
       */
      configs: z.boolean().optional(),
      /** For the first page, the lowest position of the model that the router can use. */
      atLeast: positionSchema.optional(),
      /**
       * For the first page, the router's position on an earlier timeline. If a migration or restore began the current
       * timeline exactly at this position, the answer may be a `difference`.
       */
      from: positionSchema.optional(),
      /** For the first page, what the router has from a load that broke off. See `resumed` in the answer. */
      resume: receivedPagesSchema.optional(),
    }),
  ]),
});
export type SyncRequest = z.infer<typeof syncRequestSchema>;

/** One entity that differs between two timelines. */
export const entityDifferenceSchema = modelChangeSchema.pick({ type: true, entity: true });
export type EntityDifference = z.infer<typeof entityDifferenceSchema>;

export const syncReplySchema = z.discriminatedUnion('what', [
  z.object({
    v: messageVersionSchema,
    what: z.literal('changes'),
    controller: identifierSchema,
    /** The changes after the requested position, oldest first and without gaps. */
    changes: z.array(modelChangeSchema),
    /** Position of the controller's model. If `more` is false, `changes` contains every change up to this position. */
    position: positionSchema,
    ...historyOfPosition,
    more: z.boolean(),
  }),
  z.object({
    v: messageVersionSchema,
    what: z.literal('model'),
    controller: identifierSchema,
    /** Position of the model. It is the same on all pages. */
    position: positionSchema,
    ...historyOfPosition,
    entities: z.array(entitySchema),
    /** Cursor for requesting the next page. Null on the last page. */
    cursor: z.string().nullable(),
    /** True if the model at `position` begins with the entities of `want.resume`, and this page follows them. */
    resumed: z.boolean().optional(),
  }),
  z.object({
    v: messageVersionSchema,
    what: z.literal('difference'),
    controller: identifierSchema,
    /** The position that the router gave as `want.from`. */
    from: positionSchema,
    /** Position at which the current timeline begins. */
    position: positionSchema,
    ...historyOfPosition,
    /** The changes that turn the model at `from` into the model at `position`. Empty after a migration. */
    changes: z.array(entityDifferenceSchema),
  }),
  /**
   * The error code is, for example, `snapshot-required`, `behind`, `overloaded` (with `details.retryAfterMs`) or
   * `timeline-conflict`.
   */
  z.object({ v: messageVersionSchema, what: z.literal('refused'), error: wireErrorSchema }),
]);
export type SyncReply = z.infer<typeof syncReplySchema>;

/** An alert from a router for the operator. It is sent as a request, and is retried until it is answered. */
export const routerAlertSchema = z.object({
  v: messageVersionSchema,
  /** Id of the alert. The resulting event has the same id, so that a repeated alert can be recognised. */
  id: z.string().min(8).max(64),
  router: identifierSchema,
  /** Stable name of the problem, such as `router.endpoints.refused` or `router.timeline.conflict`. */
  code: z.string().max(64),
  severity: z.enum(['info', 'warning', 'error']),
  message: z.string().max(1024),
  details: z.array(z.string().max(1024)).max(16),
});
export type RouterAlert = z.infer<typeof routerAlertSchema>;

/** The answer to `inspect`. It is published on the subject of alerts, which the keys of all releases permit. */
export const routerInspectionSchema = z.object({
  v: messageVersionSchema,
  router: identifierSchema,
  /** That of the newest request. */
  request: z.int(),
  inspection: inspectionSchema,
});
export type RouterInspection = z.infer<typeof routerInspectionSchema>;

export const routerAlertReplySchema = z.object({
  v: messageVersionSchema,
  /** False if the alert is invalid. Do not send it again in that case. */
  ok: z.literal([true, false]),
  /** Present if `ok` is false. */
  error: wireErrorSchema.optional(),
});

/**
 * Messages on `to-router.<id>`, from the controllers to one router.
 * - `hello-again` is sent to a router that fell behind without noticing, because it missed the last event before a
 *   quiet period. The answer to its next hello contains the newest position.
 * - `report` asks for a heartbeat that includes the hash of the router's model.
 * - `reload` is sent to a router whose mark or hash does not match the cluster's model. The router keeps its model in
 *   a file, fetches the whole model again, and uses its own until then.
 * - `settled` is sent when an operator has dealt with a kept model. The router stops reporting that file.
 * - `retry` is sent when an operator asks the router to try its rejected changes again, including the `final` ones.
 * - `current` answers a heartbeat with `quiet`: a router at `position` has missed nothing, and need not send a hello.
 * - `heard` answers a keepalive with `quiet` in the same way, for the position in the heartbeat `serial`.
 * - `heartbeat-again` is sent by a controller that lacks the heartbeat for which the router's keepalives stand.
 */
export const routerDirectSchema = z.discriminatedUnion('what', [
  z.object({
    v: messageVersionSchema,
    what: z.literal('hello-again'),
    /** The position of the router's list of controllers, if the cluster's history does not have that list. */
    lostEndpoints: positionSchema.optional(),
    reason: z.string(),
  }),
  z.object({
    v: messageVersionSchema,
    what: z.literal('report'),
    /** If true, the heartbeat may carry `sum` instead of `report`. */
    sum: z.boolean().optional(),
  }),
  z.object({
    v: messageVersionSchema,
    what: z.literal('reload'),
    /** The mark that the cluster lacks. A router that has another mark by now ignores the message. */
    lost: historyMarkSchema.optional(),
  }),
  z.object({ v: messageVersionSchema, what: z.literal('retry') }),
  /** An administrator asks an agent about its programs. The request names no command and no path. */
  z.object({ v: messageVersionSchema, what: z.literal('inspect'), request: z.int(), by: z.string() }),
  /** The change for which the handlers of these types wait has got `--now`. */
  z.object({ v: messageVersionSchema, what: z.literal('now'), types: z.array(entityIdSchema) }),
  z.object({ v: messageVersionSchema, what: z.literal('settled'), file: z.string() }),
  z.object({
    v: messageVersionSchema,
    what: z.literal('current'),
    position: positionSchema,
    /** For a directed router: no change after `position`, up to this index, concerns its part. */
    reachIndex: z.int().nonnegative().optional(),
    /** If true, the router sends a heartbeat at once. */
    prompt: z.boolean().optional(),
  }),
  z.object({
    v: messageVersionSchema,
    what: z.literal('heard'),
    serial: z.int(),
    /** As in `current`. */
    reachIndex: z.int().nonnegative().optional(),
  }),
  z.object({ v: messageVersionSchema, what: z.literal('heartbeat-again') }),
]);
export type RouterDirect = z.infer<typeof routerDirectSchema>;

/** A router as the controllers see it. */
export const routerViewSchema = z.object({
  id: z.string(),
  online: z.boolean(),
  /** True for an enabled router of the model that the controllers know nothing else about. It is listed only on request. */
  missing: z.boolean().optional(),
  /** Present while a second process asks for this id, which is refused: the position of its model. */
  clone: z.object({ position: positionSchema.nullable() }).optional(),
  /** Only on request: the configs of an online router that it is not known to run. Absent if there are none. */
  notCurrent: z.array(configVerdictSchema).optional(),
  version: z.string(),
  protocolVersion: z.int().nullable(),
  /** True if the router cannot fetch stored files, so that its configs must be plain data. */
  plainOnly: z.boolean().optional(),
  position: positionSchema.nullable(),
  /** The index in the `position` of the router's list of controllers. It is 0 until the router has reported it. */
  endpointsIndex: z.int(),
  /**
   * Whether the router is up to date. True if it has the leader's newest change, or if it was up to date at its last
   * heartbeat and the next heartbeat is not overdue. Always false while `contents` or `stuck` is set.
   */
  inSync: z.boolean(),
  /**
   * `checking` while the leader has yet to verify a model that the router brought with it. `differs` if the hashes
   * differ, or if the router has changes that the cluster lacks.
   */
  contents: z.enum(['checking', 'differs']).optional(),
  /** True if the router's program has neither applied nor rejected a change for more than a minute. */
  stuck: z.boolean().optional(),
  /** The likely cause, if the router lacks changes and has made no progress for more than a minute. */
  stalled: z.string().optional(),
  /** The kept models that no operator has dealt with yet, if there are any. */
  kept: z.array(keptModelSchema).optional(),
  ...appliedByProgram,
  /** For how long the health check has been failing, counted at most from the start of the controller that answers. */
  unhealthyForMs: z.number().optional(),
  lastContactMs: z.number(),
  /** Present if the router has asked for a longer interval between its heartbeats. */
  keepaliveMs: z.number().optional(),
  connectedTo: z.string().nullable(),
  /** Whether the router holds the whole model, or only its own part. */
  scope: z.enum(['whole', 'own']).default('whole'),
  /** True if the router receives only the changes of its part. Its positions then include the changes of other parts. */
  directed: z.boolean().optional(),
  /** The index types that the router understands, or null if it has not reported them yet. */
  indexTypes: z.array(indexTypeSchema).nullable().default(null),
  refused: wireErrorSchema.nullable(),
  counters: z.record(z.string(), z.number()),
});
export type RouterView = z.infer<typeof routerViewSchema>;
