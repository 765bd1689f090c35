import { heartbeatsMissedMax } from '../../../../messaging/wire/schemas/router.js';

/** Limits and intervals of the router service. */
export const serviceLimits = {
  heartbeatMs: 5_000,
  heartbeatsMissedMax,
  /** Grace period in which thousands of routers can reconnect after a NATS server has come back. */
  reconnectGraceMs: 10_000,
  /** After the loss of a route between NATS servers, that time begins this much later, so that routers can move. */
  moveGraceMs: 45_000,
  /** The routers of a large fleet spread their attempts to reconnect over this time for each of them. */
  reconnectMsPerRouter: 1,
  routersMax: 100_000,
  /** Maximum size of a page or of an answer with changes. It is well below NATS's default message limit of 1 MiB. */
  replyBytesMax: 256 * 1024,
  /** A page of the model consists of as many pieces of this size as the router asks for. */
  pagePieceBytes: 8 * 1024,
  /** A built model is reused for requests that arrive within this time. Routers fetch later changes separately. */
  modelReuseMs: 3_000,
  /** A cursor stays usable for this long after its load last made progress. */
  loadKeepMs: 900_000,
  /** After this time without progress, a load gives way to new ones if memory is short, and a complete one is dropped. */
  loadIdleMs: 120_000,
  /** Memory for the entities of loads, in addition to that for the largest load. Shared entities count once. */
  loadsBytesMax: 128 * 1024 * 1024,
  /** Sizes of the caches of encoded pieces, of layers, and of the digests of entities. */
  piecesCacheBytes: 32 * 1024 * 1024,
  layersCacheBytes: 64 * 1024 * 1024,
  digestsCacheBytes: 64 * 1024 * 1024,
  /** Parts share a selection of at least this many entities, and a policy for at least this many routers. */
  sharedSelectionMin: 64,
  sharedPolicyRoutersMin: 8,
  /** Waiting reads of the graph give way to changes after this time. */
  graphReadsMs: 10,
  /** Number of entities to read or encode before yielding to the event loop. */
  sliceEntities: 500,
  /** Number of routers to check before yielding to the event loop. */
  sliceRouters: 500,
  /** Number of entities that a search may skip before yielding to the event loop. */
  sliceSkipped: 10_000,
  /** Maximum attempts to build a model. An attempt fails if the timeline changes or the journal is pruned meanwhile. */
  buildAttemptsMax: 3,
  /** Maximum number of changes in one answer. */
  changesMax: 1_000,
  /** Size of each cache of encoded changes. They are cached because many routers miss the same changes. */
  changesCacheBytes: 16 * 1024 * 1024,
  /** Number of changes whose effects on the routers' parts are worked out before they are sent. */
  trackedSliceChanges: 200,
  /** Memory for the recent changes of the routers' parts. A router that is further behind fetches its part. */
  partLogBytesMax: 64 * 1024 * 1024,
  /**
   * Number of past changes whose effects a controller works out when it first hears of a directed router: so many for
   * each router of the model, and at least the minimum.
   */
  rewoundChangesPerRouter: 4,
  rewoundChangesMin: 4_096,
  /**
   * The routers fetch their parts if one change may move more entities than this into a part or out of it, or if that
   * number, multiplied by the number of routers, exceeds the second limit.
   */
  deltaEntitiesMax: 1_000,
  deltaChecksMax: 1_000_000,
  /** A change up to this size is sent again to a router that greets without it. */
  reminderBytesMax: 2_048,
  /** What is pushed to a directed router on a slow or metered link. Further changes are announced at this interval. */
  slowPushBytesPerSecond: 1024,
  slowPushBurstBytes: 8 * 1024,
  announceEveryMs: 1_000,
  /** Number of messages to directed routers in one turn of the event loop. */
  directedSliceMessages: 250,
  /** After this many bytes to directed routers, the leader waits until the NATS server has read them. */
  directedWindowBytes: 1024 * 1024,
  /** A change is published once if at least this many routers receive it that way, and few must ignore it. */
  broadcastRoutersMin: 4,
  broadcastExceptionsMax: 32,
  /** A message to this many routers, or their answers to it, can delay other messages in the NATS server. */
  largeFleetMin: 200,
  /** The routers of a large fleet spread their reports of a shared change, so that these arrive at this rate. */
  reportsPerSecond: 10_000,
  /** Maximum number of requests that may wait for the model to be built. */
  syncWaitingMax: 20_000,
  /** Bytes of models and changes to send per second, so that they do not delay the controllers' other messages. */
  syncBytesPerSecondMax: 64 * 1024 * 1024,
  /** Bytes of answers to compress per second. Further answers are sent uncompressed, which bounds the CPU time. */
  compressedBytesPerSecondMax: 2 * 1024 * 1024,
  /** Syncs wait while this many bytes of their answers have not reached the NATS server. */
  syncUnsentBytesMax: 4 * 1024 * 1024,
  /** A sync that has waited this long is refused, well before its router gives up. */
  syncWaitMsMax: 4_000,
  retryAfterWaitMs: 500,
  /** Rate limit on the hellos and syncs of one router. A router requests the pages of the model as fast as it can. */
  asksPerSecondMax: 500,
  /** Rate limit on the hellos, heartbeats and alerts of one router. */
  tellsPerSecondMax: 100,
  /** Maximum size of a message from a router. Valid messages are small, so larger ones are not parsed. */
  messageBytesMax: 64 * 1024,
  /** Time budget for messages from routers in one turn of the event loop. */
  perTurnMsMax: 3,
  /** A heartbeat that has waited this long in the queue does not show that its router has missed a change. */
  heartbeatStaleMs: 1_000,
  /**
   * Limits on the number and the total size of queued messages from routers. Further messages are dropped, and the
   * routers send them again.
   */
  messagesWaitingMax: 100_000,
  messageBytesWaitingMax: 64 * 1024 * 1024,
  retryAfterMaxMs: 5_000,
  /** At most one event about a refused router is published in this interval. */
  refusedWindowMs: 60_000,
  /**
   * The known routers are written to disk after the short interval if their number has changed, and otherwise after the
   * long one.
   */
  knownWriteSoonMs: 5_000,
  knownWriteEveryMs: 600_000,
  /** Maximum number of routers written to disk. Those with the most recent contact are written. */
  knownWrittenMax: 10_000,
  /** A router that has been silent for longer than this is forgotten when the controller next starts. */
  knownForgottenMs: 30 * 86_400_000,
  /** Number of alert ids that are remembered to detect duplicates. */
  alertsRememberedMax: 4_096,
} as const;

export type ServiceLimits = { readonly [Name in keyof typeof serviceLimits]: number };
