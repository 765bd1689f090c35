/** Limits and waits of the router client. */
export const routerLimits = {
  /** Changes that are buffered while a gap is filled or the model is fetched. Changes beyond this are requested again. */
  bufferedChangesMax: 2_048,
  /** Entities in one model. A larger answer is treated as an error of the controller. */
  modelEntitiesMax: 2_000_000,
  /** Failed attempts at one page before the router starts the model again, with any controller. */
  pageAttemptsMax: 3,
  /** Answers from an older timeline before the event that named a newer one is treated as an error. */
  olderRepliesMax: 8,
  /** Answers in a row that do not reach the target before the event that named it is treated as an error. */
  unreachedRepliesMax: 8,
  /** Events of two leaders may overlap and arrive out of order, so wait up to this time for a gap to close by itself. */
  gapWaitMs: 50,
  /** Failed requests are repeated after a random wait that doubles from the minimum to the maximum. */
  retryWaitMinMs: 100,
  retryWaitMaxMs: 15_000,
  /** After a reconnect the hellos are spread over this time, so that a thousand routers do not speak at once. */
  helloSpreadMs: 500,
  /**
   * After an event that makes every router ask for the model, each waits a random part of this time, so that the requests
   * spread out.
   */
  modelSpreadMs: 250,
  /** After it fetched the whole model, a router reports its position within this time. */
  resyncedHeartbeatMs: 250,
  /** Routers spread their answers to a question to all routers over this time. */
  reportSpreadMs: 100,
  /** Longest wait of a refused router before it asks again, because the controllers may have been upgraded. */
  refusedRetryMs: 30_000,
  /**
   * Longest wait between hellos while no controller of the router's cluster answers. It is the usual interval of heartbeats,
   * so that blank controllers and other clusters of the same name learn of the router as soon as of any other.
   */
  unservedRetryMs: 5_000,
  /** An alert of one kind is sent once in this time. */
  alertWindowMs: 60_000,
  /** Alerts waiting for a leader; beyond this, the oldest is dropped. */
  alertsPendingMax: 32,
  helloTimeoutMs: 3_000,
  syncTimeoutMs: 10_000,
  alertTimeoutMs: 3_000,
  /**
   * Extra time for an answer that arrived in time at a router too busy to handle it. The client library keeps such requests until
   * then: a few dozen at most, because there is one of each kind at a time and waits double.
   */
  lateAnswerMaxMs: 60_000,
  /** Changes that an iteration may fall behind before it ends with `overloaded`. */
  iterationBehindMax: 65_536,
  /** Waits between attempts to connect to NATS before the first success. */
  connectWaitMinMs: 250,
  connectWaitMaxMs: 5_000,
  /**
   * Interval of the round trips that prove the connection to NATS, and the wait for each answer. A round trip costs the server
   * as much as an event. A server that sends a burst of events to thousands of routers answers seconds late, and if they all
   * reconnected then, it would have more to do than before.
   */
  provenEveryMs: 5_000,
  /** If no NATS server answers for this long and the router has learned other addresses, it makes a new connection with those. */
  reconnectPatienceMs: 1_000,
  /** Routers spread the heartbeats that report an applied change over this time. */
  appliedSpreadMs: 50,
  /** Longest pause between such heartbeats while changes keep coming. */
  appliedPauseMaxMs: 5_000,
  /** After this time without a change, the next one is reported without a pause. */
  appliedQuietMs: 1_000,
  /** A rejected change is offered again after a wait that doubles from the minimum to the maximum. */
  applyRetryMinMs: 1_000,
  applyRetryMaxMs: 30_000,
  /** Entities that are applied or saved before other work gets its turn. */
  sliceEntities: 500,
  /** The model is saved this long after a change, together with all changes made meanwhile. */
  saveDelayMs: 2_000,
  /** A model that takes long to save waits this many times as long, up to `saveConfirmMs`. */
  saveDelayFactor: 20,
  /** Interval at which a live router records on disk that its saved model is still current. */
  saveConfirmMs: 60_000,
  /** Copies of earlier timelines that are kept beside the saved model. */
  earlierCopiesMax: 5,
  /** Shorter waits for a heartbeat are not rounded to a time slot, which would change them too much. */
  slottedHeartbeatMinMs: 2_000,
  heartbeatMinMs: 50,
  heartbeatMaxMs: 60_000,
} as const;
