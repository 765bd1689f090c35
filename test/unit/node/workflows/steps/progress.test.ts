/** Slow is not failed: single steps in virtual time, against members that are slow, silent or broken. */
import test from 'ava';
import { QuorateError } from '../../../../../messaging/wire/errors.js';
import { initialConfiguration } from '../../../../../node/raft/index.js';
import { StallWatch } from '../../../../../node/server/fleet/routers/presence/stall-watch.js';
import type { Work } from '../../../../../node/workflows/definition.js';
import { appliesAtLeader, catchUp } from '../../../../../node/workflows/join.js';
import { backUpTwice } from '../../../../../node/workflows/steps/backup.js';
import { type Progress, workMaxMs } from '../../../../../node/workflows/steps/progress.js';
import { failed, waitMaxMs, waitUntil } from '../../../../../node/workflows/steps/waits.js';

/** Each pause takes a second. Every action in `given` gets the time in seconds, before its own arguments. */
function workWith(given: Record<string, (second: number, id: string) => unknown> = {}): Work {
  let second = 0;
  const actions = {
    now: () => second * 1_000,
    log: () => ({ lastIndex: 500, commit: 500, applied: 500 }),
    leadership: () => ({ leader: 'a' }),
    configuration: () => initialConfiguration(['a', 'b', 'c']),
    position: () => null,
    status: () => undefined,
    progress: () => ({ active: true, match: 0 }),
    snapshotProgress: () => null,
    backUp: async () => 'FILE on a',
    ...Object.fromEntries(Object.entries(given).map(([name, act]) => [name, (id: string) => act(second, id)])),
  };
  const pause = async () => second++;
  return { actions, pause, target: 'b', operation: {}, parameters: {}, checkpoint() {}, say() {} } as unknown as Work;
}

const waits: readonly [string, (now: number) => Progress, number][] = [
  ['nothing happens', () => ({}), 10_000],
  ['a counter stops', (now) => ({ counters: { bytes: Math.min(now, 50_000) } }), 60_000],
  ['a transfer keeps starting again', (now) => ({ counters: { bytes: now % 5_000 } }), 14_000],
  ['work never ends', () => ({ isWorking: true }), workMaxMs + 10_000],
  ['a counter never stops', (now) => ({ counters: { bytes: now } }), waitMaxMs],
];
for (const [what, progressAt, endsAt] of waits)
  test(`a wait of 10 s ends after ${endsAt / 1_000} s if ${what}`, async (t) => {
    const work = workWith();
    const progress = () => progressAt(work.actions.now());
    await t.throwsAsync(waitUntil(work, { forMs: 10_000, progress, until: () => 'not yet', otherwise: failed }));
    t.is(work.actions.now(), endsAt);
  });

test('a join waits for a learner that verifies its snapshot for ten minutes, and installs it in silence', async (t) => {
  const progress = (second: number) => {
    if (second < 600) return { state: 'snapshot', active: true, match: 0 };
    if (second < 660) return { state: 'probe', active: false, match: 0 };
    return { state: 'replicate', active: true, match: 500, lastContactMs: 0 };
  };
  t.is(await catchUp.run(workWith({ progress })), 'caught up to 500 of 500 entries');
});

test('a join waits for a member that applies one entry a second', async (t) => {
  await t.notThrowsAsync(appliesAtLeader.run(workWith({ status: (applied) => ({ status: { raft: { applied } } }) })));
});

test("a router's load counts as progress after it has begun again, unless it keeps doing so", (t) => {
  const arrivedAfter = (loads: number): number => {
    const watch = new StallWatch();
    for (let beat = 0; beat < 2 * loads; beat += 1)
      watch.observe({ position: null, incarnation: 1, loadedBytes: (beat % 2) * 100 }, true, beat * 1_000);
    return watch.arrivedBytes;
  };
  t.is(arrivedAfter(2), 200);
  t.is(arrivedAfter(50), arrivedAfter(10));
});

const members = {
  well: () => ({ state: 'written' }),
  slow: (second: number) => ({ state: second < 100 ? 'writing' : 'written' }),
  silent: () => null,
  full: () => Promise.reject(new QuorateError('storage-full')),
};
for (const [b, c, said] of [
  ['slow', 'well', /^in FILE on a; b has a second copy/],
  ['silent', 'well', /c has a second copy/],
  ['full', 'well', /c has a second copy/],
  ['full', 'silent', /^no second member could back up/],
] as const)
  test(`the second backup before a restore, if one member is ${b} and one is ${c}`, async (t) => {
    const work = workWith({ askBackup: (second, id) => members[id === 'b' ? b : c](second) });
    t.regex(await backUpTwice.run(work).catch((error: Error) => error.message), said);
  });
