/**
 * Generates a plan of faults from a seed: their kinds, start times and durations. The target of a fault is chosen only
 * when the fault is injected.
 */
import type { Random } from '../../support/random.js';

/** The kinds of fault, each with the range of its duration in milliseconds and its weight in the random choice. */
export const faultKinds = {
  /** SIGKILL of a controller, then a restart on the same directory. */
  kill: { lastsMs: [50, 3_000], weight: 10 },
  /** SIGTERM of a controller, which transfers leadership if it leads, then a restart. */
  stop: { lastsMs: [50, 1_000], weight: 5 },
  /** SIGKILL of all controllers at once. */
  'kill-all': { lastsMs: [50, 500], weight: 1 },
  /** SIGSTOP and SIGCONT of a controller. Most pauses are longer than an election timeout (200 to 400 ms). */
  pause: { lastsMs: [150, 2_500], weight: 10 },
  /** SIGKILL of a nats-server, then a restart on the same port. */
  'kill-nats': { lastsMs: [50, 2_000], weight: 4 },
  /** SIGSTOP of a nats-server. Its clients detect this through unanswered pings, after 4 to 6 s. */
  'pause-nats': { lastsMs: [200, 6_500], weight: 2 },
  'cut-route': { lastsMs: [100, 3_000], weight: 5 },
  /** A route holds back its traffic in one or both directions, and delivers it when the fault ends. */
  'stall-route': { lastsMs: [100, 3_000], weight: 5 },
  /** Each sync of a controller takes a fifth of this time. The fault ends early for a process that another fault kills. */
  'slow-disk': { lastsMs: [500, 3_000], weight: 4 },
  transfer: { lastsMs: [0, 0], weight: 8 },
  snapshot: { lastsMs: [0, 0], weight: 3 },
} as const satisfies Record<string, { readonly lastsMs: readonly [number, number]; readonly weight: number }>;

export type FaultKind = keyof typeof faultKinds;

export interface Fault {
  readonly kind: FaultKind;
  /** Start time, relative to the beginning of the round. */
  readonly atMs: number;
  readonly lastsMs: number;
  /** A random number in [0, 1) that selects the target among the available ones. */
  readonly draw: number;
  /** Whether a controller fault targets the current leader. */
  readonly onLeader: boolean;
}

const betweenFaultsMs = [200, 1_200] as const;
/**
 * Maximum number of concurrent faults, so that the cluster is not broken all the time. `kill-all` covers a total
 * outage.
 */
const faultsAtOnceMax = 3;
const onLeaderShare = 0.5;

/**
 * Plans each kind of fault once, in random order, and then draws kinds by weight until the time is up. All faults end
 * within `durationMs`.
 */
export function planFaults(random: Random, durationMs: number): readonly Fault[] {
  const kinds = Object.keys(faultKinds) as FaultKind[];
  const byWeight = kinds.flatMap((kind) => Array.from({ length: faultKinds[kind].weight }, () => kind));
  const first = random.shuffle(kinds);
  const faults: Fault[] = [];
  for (let atMs = random.between(...betweenFaultsMs); atMs < durationMs; atMs += random.between(...betweenFaultsMs)) {
    const kind = first.shift() ?? random.pick(byWeight);
    const [shortestMs, longestMs] = faultKinds[kind].lastsMs;
    const beginsMs = Math.max(atMs, freeFrom(faults));
    const leftMs = durationMs - beginsMs;
    const drawn = {
      lastsMs: random.between(shortestMs, longestMs),
      draw: random.next(),
      onLeader: random.chance(onLeaderShare),
    };
    if (leftMs >= shortestMs) faults.push({ ...drawn, kind, atMs: beginsMs, lastsMs: Math.min(drawn.lastsMs, leftMs) });
  }
  return faults.sort((a, b) => a.atMs - b.atMs);
}

/** The time from which fewer than {@link faultsAtOnceMax} of these faults are still active. */
function freeFrom(faults: readonly Fault[]): number {
  const ends = faults.map(({ atMs, lastsMs }) => atMs + lastsMs).sort((a, b) => b - a);
  return ends[faultsAtOnceMax - 1] ?? 0;
}
