/** Which routers a rollout watches for silence. Each letter is a router. */

import test from 'ava';
import type { StagedRollout } from '../../../../../../messaging/wire/schemas/stages.js';
import {
  pauseStartOf,
  watchedAfterPause,
  watchedAtStart,
  watchedByReplacement,
} from '../../../../../../node/server/fleet/rollouts/cut-off.js';
import { RollCall } from '../../../../../../node/server/fleet/rollouts/roll-call.js';
import { firstStage, steppingClock } from '../../../../../support/reports.js';

const activeAtMs = 5_000;
const soonMs = activeAtMs + firstStage.bakeMs - 1;
const laterMs = soonMs + 1;
const onlineAtStart = { count: 5, routers: [...'abcde'] };
const plan = { stages: [['a'], [...'bcd'], ['e']], writes: [] };
const running = { ...firstStage, stages: [1, 3, 1], onlineAtStart };
const paused = { passed: 1, drive: { timeoutMs: 1, untilStage: 1 } };

const reportsWith = (silent: string, lostAtMs: number) =>
  onlineAtStart.routers.map((id) =>
    silent.includes(id)
      ? ({ id, presence: 'offline', isSilent: true, heardAt: lostAtMs } as const)
      : ({ id, presence: 'online', heardAt: laterMs } as const),
  );

test('a large fleet is watched through an even sample', (t) => {
  const fleet = Array.from({ length: 5_000 }, (_, at) => ({ id: `r${at}`, presence: 'online' }) as const);
  const watched = watchedAtStart(fleet);
  t.deepEqual([watched?.count, watched?.routers[1], watched?.routers.at(-1)], [1_000, 'r5', 'r4995']);
});

const resumptions: readonly [title: string, Partial<StagedRollout>, lostAtMs: number, watched: string][] = [
  ['forgets the routers that were lost in a pause', paused, soonMs, 'ae'],
  ['forgets those that were lost long after it was last judged', {}, laterMs, 'ae'],
  ['watches those that were lost within a bake time of its last judgement', {}, soonMs, 'abcde'],
];

for (const [title, given, lostAtMs, watched] of resumptions)
  test(`a resumed rollout ${title}`, (t) => {
    const sinceMs = pauseStartOf({ ...running, ...given }, activeAtMs);
    t.deepEqual(watchedAfterPause(onlineAtStart, reportsWith('bcd', lostAtMs), sinceMs), {
      count: 5,
      routers: [...watched],
    });
  });

test('a resumed rollout watches a metered router only if it was certainly lost before the pause', (t) => {
  const watchedWith = (lostAtMs: number) => {
    const reports = reportsWith('bcd', lostAtMs).map((each) => ({ ...each, keepaliveMs: 60_000 }));
    return watchedAfterPause(onlineAtStart, reports, laterMs)?.routers.join('');
  };
  t.deepEqual([watchedWith(soonMs), watchedWith(soonMs - 60_000)], ['', 'bcd']);
});

const replacements: readonly [
  title: string,
  Partial<StagedRollout>,
  silent: string,
  lostAtMs: number,
  awaits: boolean,
][] = [
  ['that the abandoned rollout has cut off', {}, 'bcd', soonMs, true],
  ['that it had cut off before their stage', { stage: 2, offline: [...'bcd'] }, 'bcd', soonMs, true],
  ['that have closed since', {}, 'bcd', laterMs, false],
  ['that are a minority', {}, 'bc', soonMs, false],
  ['that had the abandoned data', { stage: 2 }, 'bcd', soonMs, false],
  ['if the rollout stands still', { halted: 'failed' }, 'bcd', soonMs, false],
  ['if an earlier release began the rollout', { onlineAtStart: undefined }, 'bcd', soonMs, false],
];

for (const [title, given, silent, lostAtMs, awaits] of replacements)
  test(`a replacement ${awaits ? 'awaits' : 'does not await'} silent routers ${title}`, (t) => {
    const rollout = { ...running, ...given };
    const watched = watchedByReplacement(
      { rollout, plan },
      reportsWith(silent, lostAtMs),
      pauseStartOf(rollout, activeAtMs),
    );
    t.deepEqual(watched, awaits ? onlineAtStart : undefined);
  });

const never = Infinity;
for (const [title, answersAtMs, absent, waitedMs] of [
  ['a fleet that answers is not kept waiting', { a: 5, b: 20 }, [], 20],
  ['a dead router is absent', { a: 10, b: never }, ['b'], 2_010],
  ['a router that cannot be asked is neither absent nor awaited', { old: never }, [], 0],
  ['slow answers extend the wait, up to a limit', { a: 1_900, b: 3_800, c: 5_700 }, ['c'], 5_000],
] as const)
  test(`roll call: ${title}`, async (t) => {
    const time = { nowMs: 0 };
    const asked = new Set<string>();
    const progress = (among?: ReadonlySet<string>) =>
      Object.entries(answersAtMs)
        .filter(([id]) => among?.has(id) ?? true)
        .map(([id, atMs]) => ({
          id,
          presence: 'online' as const,
          position: null,
          ended: [],
          heardAt: asked.has(id) && atMs <= time.nowMs ? atMs : -1,
        }));
    const prompt = (ids: readonly string[]) => {
      for (const id of ids) asked.add(id);
    };
    const presence = { requests: { ask: () => {} } };
    const reports = { progress, prompt, presence, answersPrompts: (id: string) => id !== 'old' };
    const routers = Object.keys(answersAtMs);
    const all = { count: routers.length, routers };
    const rollCall = new RollCall();
    t.deepEqual(await rollCall.call(all, reports, steppingClock(time), 0), all, 'lost before the pause began');
    const watched = await rollCall.call(all, reports, steppingClock(time));
    t.deepEqual([routers.filter((id) => !watched?.routers.includes(id)), time.nowMs], [absent, waitedMs]);
    t.is(rollCall.withReturned(watched, reports), watched);
    t.is(rollCall.isComplete('stage 1', routers, reports), absent.length === 0);
    time.nowMs = never;
    t.deepEqual(rollCall.withReturned(watched, reports), all, 'a late answer');
  });

test('roll call: a metered router answers once for the first stage, and again for a later one', async (t) => {
  const time = { nowMs: 0 };
  const router = { id: 'a', presence: 'online' as const, position: null, ended: [], keepaliveMs: 300_000 };
  const reports = {
    progress: () => [{ ...router, heardAt: time.nowMs }],
    prompt: () => {},
    presence: { requests: { ask: () => {} } },
    answersPrompts: () => true,
  };
  const rollCall = new RollCall();
  await rollCall.call({ count: 1, routers: ['a'] }, reports, steppingClock(time));
  rollCall.countAnswersFor('stage 1');
  t.true(rollCall.isComplete('stage 1', ['a'], reports));
  t.false(rollCall.isComplete('stage 2', ['a'], reports));
});
