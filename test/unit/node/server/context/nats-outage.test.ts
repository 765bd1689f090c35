/** The silence of other members that a controller's own loss of NATS excuses. */
import test from 'ava';
import { NatsOutage } from '../../../../../node/server/context/nats-outage.js';

type Name = Parameters<NatsOutage['restored']>[0];
const all: readonly Name[] = ['control', 'bulk', 'service'];

interface Row {
  readonly lost: readonly Name[];
  readonly downMs?: number;
  readonly restored?: readonly Name[];
  readonly laterMs?: number;
  readonly routers?: number;
}

const rows: readonly (readonly [what: string, row: Row, graceMs: number])[] = [
  ['no loss', { lost: [], routers: 5_000 }, 0],
  ['heartbeats still pass', { lost: ['bulk', 'service'], routers: 5_000 }, 0],
  ['heartbeats always passed', { lost: ['service'], restored: ['service'], routers: 5_000 }, 0],
  ['all connections are down', { lost: all }, 5_000],
  ['clients still reach the controller', { lost: ['control', 'bulk'] }, 1_000],
  ['the connections return one by one', { lost: all, restored: ['service'], laterMs: 200 }, 5_000],
  ['only entries pass again', { lost: ['control', 'bulk'], restored: ['bulk'], laterMs: 200 }, 1_000],
  ['only the clients have returned', { lost: all, restored: ['service'], laterMs: 1_000 }, 1_000],
  ['the other members are reconnecting', { lost: all, restored: all, laterMs: 900 }, 5_000],
  ['the other members have had their time', { lost: all, restored: all, laterMs: 1_000 }, 0],
  ['a quick move to another server', { lost: all, downMs: 20, restored: all, laterMs: 100 }, 0],
  ['a fleet is returning', { lost: all, restored: all, laterMs: 14_000, routers: 5_000 }, 1_000],
  ['the fleet has returned', { lost: all, restored: all, laterMs: 15_000, routers: 5_000 }, 0],
];

for (const [what, { lost, downMs = 2_000, restored = [], laterMs = 0, routers = 3 }, graceMs] of rows)
  test(`the grace for a loss of NATS is ${graceMs} ms: ${what}`, (t) => {
    let nowMs = 0;
    const outage = new NatsOutage({ monotonicMs: () => nowMs });
    for (const name of lost) outage.lost(name, routers);
    nowMs += downMs;
    for (const name of restored) outage.restored(name);
    nowMs += laterMs;
    t.is(outage.graceMs, graceMs);
  });

test('an outage of NATS lasts from the first lost connection until the last is back', (t) => {
  let nowMs = 0;
  const outage = new NatsOutage({ monotonicMs: () => nowMs });
  for (const name of all) {
    outage.lost(name, 0);
    nowMs += 100;
  }
  t.deepEqual(
    [...all, ...all].map((name) => outage.restored(name) ?? 0),
    [0, 0, 300, 0, 0, 0],
  );
});
