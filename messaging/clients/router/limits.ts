/** Limits and waits of the router client. */
export const routerLimits = {
  /**
   * Maximum number of changes that are buffered while a gap is filled or the model is fetched. After an overflow, they
   * are requested again.
   */
  bufferedChangesMax: 2_048,
  bufferedBytesMax: 16 * 1024 * 1024,
  /** Maximum number of entities in a model. A larger answer is treated as an error of the controller. */
  modelEntitiesMax: 2_000_000,
  /** Number of failed attempts at one page after which the router asks any controller to continue the load. */
  pageAttemptsMax: 3,
  /**
   * Number of answers from an older timeline after which the router assumes that the event that named a newer one was
   * wrong.
   */
  olderRepliesMax: 8,
  /**
   * Number of consecutive answers short of the target position after which the router assumes that the event that named
   * it was wrong.
   */
  unreachedRepliesMax: 8,
  /**
   * Longest wait before missing changes are requested. Events of two leaders may arrive out of order, so the missing
   * ones may still come.
   */
  gapWaitMs: 50,
  /** Failed requests are repeated after a random wait that doubles from the minimum to the maximum. */
  retryWaitMinMs: 100,
  retryWaitMaxMs: 15_000,
  /** After a reconnect, hellos are spread over this time, so that a thousand routers do not send theirs at once. */
  helloSpreadMs: 500,
  /**
   * After an event that makes every router ask for the model, each waits a random part of this time, so that the requests
   * spread out.
   */
  modelSpreadMs: 250,
  /** After it fetched the whole model, a router reports its position within this time. */
  resyncedHeartbeatMs: 250,
  /** When all routers are asked for a report, they spread their answers over this time. */
  reportSpreadMs: 100,
  /** Longest wait of a refused router before it asks again, because the controllers may have been upgraded. */
  refusedRetryMs: 30_000,
  /**
   * Longest wait between hellos while no controller of the router's cluster answers. It equals the usual heartbeat
   * interval, so that blank controllers and other clusters of the same name notice this router as quickly as one that
   * sends heartbeats.
   */
  unservedRetryMs: 5_000,
  /** A router that has heard no controller for this long sends a hello. `modelAgeMaxMs` can lower it to the minimum. */
  quietMs: 20_000,
  quietMinMs: 1_000,
  /** A router with rare keepalives waits for this many of their intervals instead. */
  quietKeepalives: 4,
  /** After this share of that time, heartbeats ask for an answer, so that a regular one precedes the earliest hello. */
  quietHeartbeatShare: 0.45,
  /** If no controller answers for this much longer, the router is no longer live. */
  unansweredMs: 10_000,
  /** An alert of the same kind is raised at most once in this time. */
  alertWindowMs: 60_000,
  /** Maximum number of alerts that wait for a leader. Beyond this, the oldest is dropped. */
  alertsPendingMax: 32,
  helloTimeoutMs: 3_000,
  syncTimeoutMs: 10_000,
  alertTimeoutMs: 3_000,
  /**
   * Extra time for which a request stays open, so that a busy router can still read an answer that arrived in time. The
   * client library keeps at most a few dozen such requests, because only one of each kind is sent at a time, and the
   * retry delays double.
   */
  lateAnswerMaxMs: 120_000,
  /** Number of changes by which an iteration may fall behind before it ends with `overloaded`. */
  iterationBehindMax: 65_536,
  /** The same limit in bytes of the changed entities. */
  iterationBehindBytesMax: 32 * 1024 * 1024,
  /** Waits between attempts to connect to NATS before the first success. */
  connectWaitMinMs: 250,
  connectWaitMaxMs: 5_000,
  /** Limit on the time over which controllers may have a large fleet spread its attempts to reconnect. */
  reconnectSpreadMaxMs: 10_000,
  /** Time limit of a connection attempt. After one has timed out, the longer limit applies, because the link may be slow. */
  connectTimeoutMs: 5_000,
  slowConnectTimeoutMs: 15_000,
  /**
   * Interval between the round trips that check the connection to NATS, and the timeout of each. It is long for two
   * reasons. A round trip costs the server as much as an event. Also, a server that sends a burst of events to
   * thousands of routers answers seconds late, and if they all reconnected then, its load would only grow.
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
  /** The pauses after a reload that has run out of time begin with its time limit, and grow up to this. */
  slowReloadPauseMaxMs: 30 * 60_000,
  /** A health check that is this late is reported as held up. */
  heldUpAfterMs: 1_000,
  /** The check of a healthy program is also reported as held up if it is still running this long after it was due. */
  slowCheckMs: 5_000,
  /** After going back, an agent gives its program this long to recover before it tries the same data again. */
  recoveryWaitMs: 60_000,
  /** An agent remembers this many contents that have failed on a healthy program. */
  triedKeptMax: 64,
  /** Waits before further attempts at data that the `apply` of `onConfig` has refused. After the last, it is final. */
  refusedWaitsMs: [1_000, 5_000, 25_000],
  /** Time for an `apply` that has exceeded its limit to end, before the router goes back. */
  abortGraceMs: 2_000,
  /** A failed health check is repeated this many times, with this pause, before it counts. */
  healthRepeatsMax: 4,
  healthPauseMs: 500,
  /** While the last good data is unhealthy too, newer data is tried again after at most this many health intervals. */
  healthIntervalsMax: 8,
  /** Longest pause between health checks during a probation. */
  probationCheckMs: 1_000,
  /** Time limit for opening a trial connection, and for the answer over it; and the pause before the next trial. */
  probeTimeoutMs: 3_000,
  probePauseMs: 1_000,
  /** For this long, a trial connection that fails while the link is congested does not count. */
  congestedProbeMaxMs: 300_000,
  /** The link counts as congested for this long after the last sign of it. */
  congestedForMs: 20_000,
  /** Data after which the router lost contact this many times is given up, even if going back never helped. */
  cutOffsMax: 5,
  /** Data with which the process died this many times is given up. */
  deathsMax: 3,
  deathsKeptMax: 16,
  /** If the process keeps dying with the data on its disk, it waits this long for newer data before it runs that again. */
  fixWaitMs: 5_000,
  /** Maximum number of configs on probation to which a router can go back, besides the last good one. */
  probationsMax: 3,
  /** A router that waits for its window looks at the clock at least this often. */
  windowPollMs: 10_000,
  /**
   * A program that has been unhealthy for this long, or for its probation time if that is shorter, does not wait for its window.
   */
  windowUnhealthyMaxMs: 60_000,
  /** The pause before a router asks again whether a change has `--now`, if no controller has answered. */
  urgencyRetryMs: 5_000,
  /** Maximum number of versions of a config that wait for a verdict. Older ones are reported as skipped. */
  openVersionsMax: 16,
  /** Longest wait for the file of the last good configs to be written. */
  configSaveWaitMs: 5_000,
  /** Number of entities that are applied or saved before the client yields to the event loop. */
  sliceEntities: 500,
  /** The model is saved this long after a change, together with all changes made meanwhile. */
  saveDelayMs: 2_000,
  /**
   * If saving is slow, the next save is delayed by this many times the duration of the last one, up to `saveConfirmMs`.
   */
  saveDelayFactor: 20,
  /** Interval at which a live router records on disk that its saved model is still current. */
  saveConfirmMs: 60_000,
  /** Maximum number of files `model.previous-N.json` beside the saved model. */
  earlierCopiesMax: 5,
  /** Heartbeat delays below this are not rounded to a time slot, because rounding would change them too much. */
  slottedHeartbeatMinMs: 2_000,
  /** An idle router sends its whole heartbeat at this interval, and keepalives in between. */
  fullHeartbeatEveryMs: 300_000,
  /** Reports of the same trouble, and short-lived connections, back off after this many. */
  repeatsMax: 3,
  /** A metered router earns one more such report in this many intervals, and repeats a trial connection as rarely. */
  repeatKeepalives: 6,
  shortLivedMs: 120_000,
  heartbeatMinMs: 50,
  heartbeatMaxMs: 60_000,
} as const;
