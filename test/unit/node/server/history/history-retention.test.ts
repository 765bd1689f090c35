/** Tests that past events expire by elapsed time, whatever the wall clock does. */
import { join } from 'node:path';
import test from 'ava';
import { History } from '../../../../../node/server/history/index.js';
import { HistoryStore, historyFileName } from '../../../../../node/storage/index.js';
import { fakeContext } from '../../../../support/context.js';
import { temporaryDirectory } from '../../../../support/temporary-directory.js';

const dayMs = 24 * 3_600_000;
const ignore = (): void => undefined;

/** A controller's history with a retention of 30 days, and events that are 29 days and 1 day old. */
function running() {
  const dataDirectory = temporaryDirectory('retention');
  let [wallMs, monotonicMs] = [Date.UTC(2030, 0, 1), 0];
  let timers: (() => void)[] = [];
  const store = new HistoryStore(join(dataDirectory, historyFileName), 'test');
  const add = (id: string, ageDays = 0) =>
    store.add([{ key: id, id, at: wallMs - ageDays * dayMs, kind: 'election', body: '{}' }]);
  add('old', 29);
  add('recent', 1);
  const every = (_intervalMs: number, call: () => void) => {
    timers.push(call);
    return ignore;
  };
  const context = fakeContext({
    dataDirectory,
    clock: { now: () => wallMs, monotonicMs: () => monotonicMs, after: () => ignore, every },
    connection: { subscribe: () => ({ unsubscribe: ignore }) as never },
    state: { clusterId: () => null },
  });
  const start = (): History => {
    timers = [];
    const started = new History(context, { board: { othersOf: () => [] } });
    started.start();
    return started;
  };
  let history = start();
  const advance = (wallDays: number, elapsedDays: number): void => {
    wallMs += wallDays * dayMs;
    monotonicMs += elapsedDays * dayMs;
    for (const call of timers) call();
  };
  return {
    add,
    pass: (days: number) => advance(days, days),
    step: (days: number) => advance(days, 0),
    restart: (stepDays: number) => {
      history.stop();
      wallMs += stepDays * dayMs;
      history = start();
    },
    kept: () => store.page({ since: 0, until: 1e15, kinds: ['election'], limit: 9 }).map(({ id }) => id),
  };
}

test('events expire when their time has passed', (t) => {
  const { pass, kept } = running();
  pass(0.9);
  t.deepEqual(kept(), ['recent', 'old']);
  pass(0.2);
  t.deepEqual(kept(), ['recent']);
});

test('a clock that is years ahead expires no event, even across restarts', (t) => {
  const { pass, step, restart, kept } = running();
  step(3_650);
  pass(0.5);
  restart(0);
  restart(3_650);
  t.deepEqual(kept(), ['recent', 'old']);
  step(-7_300);
  pass(1);
  t.deepEqual(kept(), ['recent']);
});

test('events still expire after a long downtime, and after a clock that was years behind', (t) => {
  const { add, pass, step, restart, kept } = running();
  step(-3_650);
  step(3_650);
  restart(365);
  add('new');
  for (let day = 0; day < 29; day += 1) pass(1);
  t.true(kept().includes('new'));
  for (let day = 0; day < 60; day += 1) pass(1);
  t.deepEqual(kept(), []);
});
