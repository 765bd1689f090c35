/**
 * A short chaos run: one round with every kind of fault on real processes. For a long run, use
 * `npm run faults chaos -- --minutes N`.
 */
import test from 'ava';
import { testSeed } from '../../support/seed.js';
import { describeRound } from './report.js';
import { startChaos } from './rounds.js';

const faultsMs = 20_000;
/** Clients pause longer between requests than in the long run, because other tests share the CPUs. */
const thinkMsMax = 200;

test('five controllers on three nats-servers keep one consistent history through kills, pauses and cut routes', async (t) => {
  // The timeout is generous, because the round's own limits exclude the time spent waiting for a CPU.
  t.timeout(1_200_000);
  const seed = testSeed();
  t.log(`seed ${seed}`);
  const happened: string[] = [];
  const beganAt = performance.now();
  const chaos = await startChaos(seed, (line) =>
    happened.push(`${((performance.now() - beganAt) / 1_000).toFixed(2)} s  ${line}`),
  );
  const report = await chaos.round(faultsMs, thinkMsMax);
  t.log(describeRound(report));
  if (report.problems.length > 0) t.log(happened.join('\n'));
  t.deepEqual(report.problems, []);
  for (const kind of [
    'kill',
    'stop',
    'kill-all',
    'pause',
    'kill-nats',
    'pause-nats',
    'cut-route',
    'stall-route',
  ] as const)
    t.true((report.faults[kind]?.fired ?? 0) > 0, `no ${kind} was carried out`);
  t.true(report.acknowledgedWrites > 0);
  await chaos.end();
});
