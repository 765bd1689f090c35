/** Limits and times of the router service. */
export const serviceLimits = {
  heartbeatMs: 5_000,
  heartbeatsMissedMax: 3,
  /** Time for thousands of routers to be heard again after a nats-server has come back. */
  reconnectGraceMs: 10_000,
  routersMax: 100_000,
  /** Bytes of one page or one answer with changes: well under NATS's usual limit of a message (1 MiB). */
  replyBytesMax: 256 * 1024,
  /** A built model is also given to routers that ask within this time; they fetch later changes separately. */
  modelReuseMs: 3_000,
  /** A model without requests for this time is released. */
  modelKeepMs: 30_000,
  /** A copy with more entities is released after `modelReuseMs`; a smaller one is kept for routers that follow their own part. */
  copyKeptEntitiesMax: 50_000,
  /** Models kept at a time, so that routers can finish reading an older one. */
  modelsKeptMax: 3,
  /** Entities read or encoded before other work gets its turn. */
  sliceEntities: 500,
  /** Entities that a search passes over before other work gets its turn. */
  sliceSkipped: 10_000,
  /** Attempts to build a model whose history changes meanwhile. */
  buildAttemptsMax: 3,
  /** Changes of one answer. */
  changesMax: 1_000,
  /** Answers with changes kept for reuse, because many routers miss the same changes. */
  changesKeptMax: 64,
  /** Requests for the model that wait for it to be built. */
  syncWaitingMax: 20_000,
  /** Bytes of models and changes sent in a second, so that the controllers' other messages are not kept waiting. */
  syncBytesPerSecondMax: 64 * 1024 * 1024,
  /** Hellos and syncs of one router per second; a router that reads the model page by page asks as fast as it can. */
  asksPerSecondMax: 500,
  /** Hellos, heartbeats and alerts of one router. */
  tellsPerSecondMax: 100,
  /** Messages of routers are small; larger ones are not read. */
  messageBytesMax: 64 * 1024,
  /** Time in a turn of the event loop for messages of routers. */
  perTurnMsMax: 10,
  /** Bound on unread messages of routers, and their bytes. Further ones are dropped, and routers repeat them. */
  messagesWaitingMax: 100_000,
  messageBytesWaitingMax: 64 * 1024 * 1024,
  retryAfterMaxMs: 5_000,
  /** Events about a refused router are published once in this time. */
  refusedWindowMs: 60_000,
  /** Routers are written to disk soon after a new one was heard, and otherwise this often. */
  knownWriteSoonMs: 5_000,
  knownWriteEveryMs: 600_000,
  /** Only the routers heard last are written. */
  knownWrittenMax: 10_000,
  /** A router that was not heard for longer is forgotten at the next start. */
  knownForgottenMs: 30 * 86_400_000,
  /** Alerts remembered, to recognise repeated ones. */
  alertsRememberedMax: 4_096,
} as const;

export type ServiceLimits = { readonly [Name in keyof typeof serviceLimits]: number };
