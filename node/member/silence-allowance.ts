/**
 * Decides how long another member may be silent before this one acts: a follower campaigns, and a leader steps down.
 * Pure. The result affects only availability. No read or write relies on it, so members need not agree on it.
 */

/** This controller's own loss of NATS. While it is disconnected, the silence of others says nothing about them. */
export interface OutageFacts {
  /** Whether the connections for heartbeats and for clients are down. */
  readonly isControlLost: boolean;
  readonly isServiceLost: boolean;
  /** The duration of the last loss of `control`, until it or `service` came back, and the time since then. */
  readonly lastedMs: number;
  readonly sinceMs: number;
  /** Number of routers that were online before that loss. */
  readonly routers: number;
}

export interface SilenceFacts {
  readonly isLeader: boolean;
  readonly electionTimeoutMs: number;
  /** Duration of a sync if a member that this one listens for has a slow disk, and otherwise 0. */
  readonly slowSyncMs: number;
  /** The longest recent silence of a voter that was alive all along. 0 if the timeout does not adapt. */
  readonly survivedMs: number;
  readonly outage?: OutageFacts | undefined;
}

/** A leader that has been without NATS for longer than this steps down. */
const outageMsMax = 5_000;
/** Time within which the other members reconnect, and within which a busy NATS server passes on a heartbeat. */
const briefOutageMs = 1_000;
/** A NATS server is busy for up to this time with each router that returns. */
const busyMsPerRouter = 3;
/** A checkpoint blocks a member for this many syncs. */
const syncsPerCheckpoint = 3;

/** Bounds the allowances for disks and pauses, so that a dead member is still detected soon. By default, 2 s. */
export const allowanceMsMaxOf = (electionTimeoutMs: number): number => 10 * electionTimeoutMs;

/**
 * A follower adds the allowance to its random election timeout. For a leader, it is the whole silence that is excused.
 *
 * Example: with the default of 200 ms, a voter was silent for 700 ms. Followers then campaign after 900 to 1,100 ms, and
 * the leader excuses 900 ms. In both cases, the margin is one configured timeout.
 */
export function silenceAllowanceMs(facts: SilenceFacts): number {
  const { isLeader, electionTimeoutMs, slowSyncMs, survivedMs, outage } = facts;
  const boundMs = allowanceMsMaxOf(electionTimeoutMs);
  const forDisk = Math.min(syncsPerCheckpoint * slowSyncMs, boundMs);
  const marginMs = isLeader && survivedMs > 0 ? electionTimeoutMs : 0;
  const forPauses = Math.min(survivedMs, boundMs) + marginMs;
  return Math.max(forDisk, forPauses, outageAllowanceMs(outage));
}

/** The silence that an outage excuses. It is 0 for a controller that has kept its connection for heartbeats. */
export function outageAllowanceMs(outage: OutageFacts | undefined): number {
  if (outage === undefined) return 0;
  const { isControlLost, isServiceLost, lastedMs, sinceMs, routers } = outage;
  if (isControlLost && isServiceLost) return outageMsMax;
  // A quick move to another server excuses little, because the leader may have failed together with the first one.
  if (sinceMs < Math.min(briefOutageMs, 4 * lastedMs)) return outageMsMax;
  // A leader that clients can reach must not keep them from its successor for long.
  return isControlLost || sinceMs < routers * busyMsPerRouter ? briefOutageMs : 0;
}
