import { setImmediate as turn } from 'node:timers/promises';
import test from 'ava';
import { LeaderSearch } from '../../../messaging/clients/router/connection/leader-search.js';

const rows: readonly (readonly [string, (search: LeaderSearch) => void, number])[] = [
  ['a reconnect during an outage does not repeat the warning', (search) => search.end(), 1],
  ['an outage after the leader was heard has its own warning', (search) => search.leaderHeard(), 2],
];

for (const [title, between, expected] of rows)
  test(title, async (t) => {
    let warnings = 0;
    const atOnce = (_: number, call: () => void) => {
      queueMicrotask(call);
      return () => {};
    };
    const search = new LeaderSearch({
      clock: { now: () => 0, after: atOnce },
      spread: { untilTurnMs: () => 0 },
      routes: () => [],
      here: async () => 'none',
      there: async () => 'none',
      onLeaderless: () => {
        warnings += 1;
      },
      move: () => t.fail('there is no other server'),
    });
    search.afterHello(true);
    await turn();
    between(search);
    search.afterHello(true);
    await turn();
    t.is(warnings, expected);
  });
