import type { RaftStatus } from '../raft/index.js';

/** Intervals of a member, counted in ticks of its clock. */
export interface MemberTiming {
  readonly tickMs: number;
  readonly heartbeatTicks: number;
  /** An election starts after this many ticks without a leader, up to twice as many. */
  readonly electionTimeoutTicks: number;
  /** The longest sleep between two ticks at which the core acts: see `ticker.ts`. Default 1. */
  readonly sleepTicksMax?: number;
}

const defaultTickMs = 10;
export const defaultTiming: MemberTiming = timingOf(200, 50);

/** Syncs of up to 2 s are supported. A longer one must not extend timeouts further, because the disk may hang for good. */
const syncMsMax = 2_500;
/** Long enough for an election on the slowest supported disks. */
export const electionBackoffMsMax = 3 * syncMsMax;
/** Idle followers acknowledge an append this often, whatever the election timeout is. */
export const proofEveryMs = 1_000;

export const syncTicksOf = (syncMs: number, tickMs: number): number => Math.ceil(Math.min(syncMs, syncMsMax) / tickMs);

const silenceMinMs = 1_000;

/** Time without a message after which a member, or a leader, no longer counts as heard. */
export function silenceMsMaxOf({ timing }: Pick<RaftStatus, 'timing'>, tickMs: number): number {
  return Math.max(silenceMinMs, 3 * timing.heartbeatTicks * tickMs, (timing.electionTimeoutTicks * tickMs) / 2);
}

/** Time that slow disks may add to a commit: the entry waits for the sync under way, and then for its own. */
export function syncAllowanceMsOf({ timing }: Pick<RaftStatus, 'timing'>, tickMs: number): number {
  return 2 * timing.syncTicks * tickMs;
}

/** Times in milliseconds as ticks, rounded up. */
export function timingOf(electionTimeoutMs: number, heartbeatIntervalMs: number): MemberTiming {
  const heartbeatTicks = Math.max(1, Math.ceil(heartbeatIntervalMs / defaultTickMs));
  const electionTimeoutTicks = Math.max(2, Math.ceil(electionTimeoutMs / defaultTickMs));
  // Long enough for the next heartbeat to come first, and so short that one stall of the process begins no election.
  const sleepTicksMax = Math.min(Math.ceil(1.4 * heartbeatTicks), Math.floor(electionTimeoutTicks / 2));
  return { tickMs: defaultTickMs, heartbeatTicks, electionTimeoutTicks, sleepTicksMax };
}
