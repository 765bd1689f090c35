import { setImmediate as turn } from 'node:timers/promises';
import test from 'ava';
import { LeaderSearch } from '../../../../../../messaging/clients/router/connection/leader-search.js';
import type { Trial } from '../../../../../../messaging/nats/search/trials.js';

const elsewhere = {} as Trial;

const rows: readonly (readonly [
  title: string,
  withLeader: readonly Trial[],
  'end' | 'leaderHeard',
  warnings: number,
])[] = [
  ['a reconnect during an outage does not repeat the warning', [], 'end', 1],
  ['an outage after the leader was heard has its own warning', [], 'leaderHeard', 2],
  ['so has an outage after a move to the leader', [elsewhere], 'end', 2],
];

for (const [title, withLeader, between, expected] of rows)
  test(title, async (t) => {
    let warnings = 0;
    const atOnce = (_: number, call: () => void) => {
      queueMicrotask(call);
      return () => {};
    };
    const search = new LeaderSearch({
      clock: { now: () => 0, after: atOnce },
      spread: { untilTurnMs: () => 0 },
      search: async (isDone) => {
        for (const trial of withLeader) await isDone(trial, false);
      },
      here: async () => 'none',
      there: async () => ({ leader: 'n1' }),
      onLeaderless: () => {
        warnings += 1;
      },
      move: (route) => t.is(route, elsewhere),
    });
    search.afterHello(true);
    await turn();
    search[between]();
    search.afterHello(true);
    await turn();
    t.is(warnings, expected);
  });
