import type { RaftStatus } from '../raft/index.js';

/** Intervals of a member, counted in ticks of its clock. */
export interface MemberTiming {
  readonly tickMs: number;
  readonly heartbeatTicks: number;
  /** The minimum election timeout. The actual timeout is random, up to twice this value. */
  readonly electionTimeoutTicks: number;
  /** Whether recent silences extend the election timeout; see `silence-allowance.ts`. Default false. */
  readonly adapts?: boolean;
  /** Maximum number of ticks that the ticker sleeps at a time; see `ticker.ts`. Default 1. */
  readonly sleepTicksMax?: number;
}

const defaultTickMs = 10;
export const defaultTiming: MemberTiming = { ...timingOf(200, 50), adapts: true };

/**
 * Cap on the sync time that extends timeouts. Syncs of up to 2 s are supported. A longer sync must not extend timeouts
 * further, because the disk may hang forever.
 */
const syncMsMax = 2_500;
/** Maximum election backoff: long enough for an election on the slowest supported disks. */
export const electionBackoffMsMax = 3 * syncMsMax;
/** Idle followers acknowledge an append at least this often, whatever the election timeout is. */
export const proofEveryMs = 1_000;

export const syncTicksOf = (syncMs: number, tickMs: number): number => Math.ceil(Math.min(syncMs, syncMsMax) / tickMs);

const silenceMinMs = 1_000;

/** Time without a message after which a member or a leader counts as unresponsive. */
export function silenceMsMaxOf({ timing }: Pick<RaftStatus, 'timing'>, tickMs: number): number {
  return Math.max(silenceMinMs, 3 * timing.heartbeatTicks * tickMs, (timing.electionTimeoutTicks * tickMs) / 2);
}

/** Time that slow disks may add to a commit: the entry waits for the sync in progress, and then for its own. */
export function syncAllowanceMsOf({ timing }: Pick<RaftStatus, 'timing'>, tickMs: number): number {
  return 2 * timing.syncTicks * tickMs;
}

/** Converts intervals in milliseconds to ticks, rounding up. */
export function timingOf(electionTimeoutMs: number, heartbeatIntervalMs: number): MemberTiming {
  const heartbeatTicks = Math.max(1, Math.ceil(heartbeatIntervalMs / defaultTickMs));
  const electionTimeoutTicks = Math.max(2, Math.ceil(electionTimeoutMs / defaultTickMs));
  // Long enough that the next heartbeat arrives first, and short enough that one pause of the process causes no
  // election.
  const sleepTicksMax = Math.min(Math.ceil(1.4 * heartbeatTicks), Math.floor(electionTimeoutTicks / 2));
  return { tickMs: defaultTickMs, heartbeatTicks, electionTimeoutTicks, sleepTicksMax };
}
