/** Tests how a leader escalates while its entries are not acknowledged, using a fake clock. */
import test from 'ava';
import type { Clock } from '../../../../node/member/clock.js';
import { StalledWrites } from '../../../../node/member/stalled-writes.js';
import { defaultTiming } from '../../../../node/member/timing.js';
import { initialConfiguration, type RaftStatus } from '../../../../node/raft/index.js';

interface Stall {
  readonly quorumHasRoom?: boolean;
  /** Followers that answer heartbeats. */
  readonly heard?: readonly string[];
  readonly syncTicks?: number;
  readonly graceMs?: number;
  readonly stopsAtEnd?: boolean;
}

/** Stalls the writes of the leader n1 for three seconds, and returns the time at which it first took each step. */
function stepsDuring(stall: Stall): Record<string, number> {
  const { quorumHasRoom = true, heard = ['n2', 'n3'], syncTicks = 0, stopsAtEnd = false } = stall;
  const steps: Record<string, number> = {};
  let nowMs = 0;
  let look = (): void => undefined;
  const take = (step: string): void => {
    steps[step] ??= nowMs;
  };
  const clock: Clock = {
    now: () => nowMs,
    monotonicMs: () => nowMs,
    after: () => () => undefined,
    every: (_intervalMs, call) => {
      look = call;
      return () => undefined;
    },
  };
  const voters = ['n1', 'n2', 'n3'];
  const progress = voters.map((id) => ({ id, full: false, match: 1, silentTicks: heard.includes(id) ? 0 : 1_000 }));
  const leader = {
    id: 'n1',
    configuration: initialConfiguration(voters),
    progress,
    quorumHasRoom,
    timing: { syncTicks },
  };
  const watch = new StalledWrites({
    ...defaultTiming,
    clock,
    status: () => ({ ...leader, stalledTicks: nowMs / defaultTiming.tickMs }) as unknown as RaftStatus,
    graceMs: () => stall.graceMs ?? 0,
    renew: () => take('renew'),
    changed: (stalled) => take(stalled ? 'report' : 'report the end'),
    yieldTo: (id) => take(`yield to ${id}`),
    refuseWaiting: () => take('refuse'),
  });
  watch.setLeading(true);
  for (; nowMs <= 3_000; nowMs += 100) look();
  if (stopsAtEnd) watch.stop();
  return steps;
}

test('a stalled leader reconnects, reports the stall, and then yields to each follower in turn', (t) => {
  t.deepEqual(stepsDuring({}), { renew: 700, report: 1_000, 'yield to n2': 1_500, 'yield to n3': 2_500 });
});

test('on slow disks, a stalled leader delays each escalation step by two sync times', (t) => {
  t.deepEqual(stepsDuring({ syncTicks: 50 }), { renew: 1_700, report: 2_000, 'yield to n2': 2_500 });
});

test('a stalled leader does not yield if the reachable followers are not a quorum without it', (t) => {
  t.deepEqual(stepsDuring({ heard: ['n2'] }), { renew: 700, report: 1_000 });
});

test('a stall that a loss of NATS explains is reported, but the leader neither reconnects nor yields for it', (t) => {
  t.deepEqual(stepsDuring({ graceMs: 2_500 }), { report: 1_000, renew: 2_500, 'yield to n2': 2_500 });
});

test('a stall ends when the member stops, for example because its data is damaged', (t) => {
  t.like(stepsDuring({ stopsAtEnd: true }), { report: 1_000, 'report the end': 3_100 });
});

test('a leader refuses pending writes while the disks of a majority are full', (t) => {
  t.deepEqual(stepsDuring({ quorumHasRoom: false }), { refuse: 300, report: 1_000 });
});
