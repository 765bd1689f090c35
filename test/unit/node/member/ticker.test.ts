/** Tests when a member wakes up to tick, using a fake clock. */
import test from 'ava';
import { slottedDelay } from '../../../../messaging/util/time-slots.js';
import { type Clock, systemClock } from '../../../../node/member/clock.js';
import { Ticker } from '../../../../node/member/ticker.js';
import { defaultTiming } from '../../../../node/member/timing.js';

function setting(quietTicks: number) {
  const seen = { nowMs: 0, ticks: 0, wakeUps: 0, quietTicks };
  let timer: { readonly atMs: number; readonly call: () => void } | undefined;
  const clock: Clock = {
    ...systemClock,
    monotonicMs: () => seen.nowMs,
    after: (delayMs, call) => {
      timer = { atMs: seen.nowMs + delayMs, call };
      return () => {
        timer = undefined;
      };
    },
  };
  const tick = (): void => {
    seen.ticks += 1;
  };
  const ticker = new Ticker({ clock, timing: defaultTiming, tick, quietTicks: () => seen.quietTicks });
  /** Advances the clock in steps of `inStepsOfMs`. A large step simulates a process that runs only that often. */
  const pass = (durationMs: number, inStepsOfMs = 1): void => {
    for (let passedMs = 0; passedMs < durationMs; passedMs += inStepsOfMs) {
      seen.nowMs += inStepsOfMs;
      if (timer === undefined || timer.atMs > seen.nowMs) continue;
      seen.wakeUps += 1;
      timer.call();
    }
  };
  return { seen, ticker, pass };
}

test('an idle leader wakes up once per heartbeat, and misses no tick', (t) => {
  const { seen, pass } = setting(5);
  pass(1_000);
  t.like(seen, { ticks: 100, wakeUps: 20 });
});

test('a follower that receives heartbeats misses no tick, although its timer never fires', (t) => {
  const { seen, ticker, pass } = setting(15);
  for (let heartbeat = 0; heartbeat < 20; heartbeat += 1) {
    pass(heartbeat % 2 === 0 ? 47 : 53);
    ticker.catchUp(() => undefined);
  }
  t.like(seen, { ticks: 100, wakeUps: 0 });
});

test('a stall of the process counts for less than half an election timeout, whether a timer or a message ends it', (t) => {
  const [timed, told] = [setting(20), setting(20)];
  timed.pass(5_000, 5_000);
  told.seen.nowMs += 5_000;
  for (let message = 0; message < 100; message += 1) told.ticker.catchUp(() => undefined);
  t.deepEqual([timed.seen.ticks, told.seen.ticks], [7, 7]);
});

test('input that brings a deadline forward shortens the sleep, and a stopped ticker does not tick', (t) => {
  const { seen, ticker, pass } = setting(5);
  pass(3);
  seen.quietTicks = 1;
  ticker.review();
  pass(7);
  t.is(seen.ticks, 1);
  ticker.stop();
  pass(100);
  ticker.catchUp(() => undefined);
  t.is(seen.ticks, 1);
});

test('timers that start at different times are aligned to shared time slots, even after an early wake-up', (t) => {
  const endOf = (delayMs: number, nowMs: number): number => nowMs + slottedDelay(delayMs, nowMs);
  t.deepEqual(
    [endOf(250, 1_003), endOf(250, 999), endOf(1_000, 1_120), endOf(100, 1_049)],
    [1_250, 1_250, 2_000, 1_100],
  );
});
