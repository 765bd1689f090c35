/** A short run of random kills. For a long run, use `npm run faults kill`. */
import test from 'ava';
import { runsAll } from '../../support/sample.js';
import { testSeed } from '../../support/seed.js';
import { describeRound, describeRounds, type RoundReport } from './report.js';
import { startKillRun } from './rounds.js';

const rounds = runsAll ? 12 : 3;
/** Compare the models in every third round. This divides `rounds`, so that the last round compares them. */
const hashEvery = 3;

test(`${rounds} rounds of SIGKILL at random moments lose no acknowledged write, and apply no write twice`, async (t) => {
  t.timeout(600_000);
  const seed = testSeed();
  t.log(`seed ${seed}`);
  const said: string[] = [];
  const run = await startKillRun({ seed, hashEvery, say: (line) => said.push(line) });
  t.teardown(() => run.end());
  const reports: RoundReport[] = [];
  while (reports.length < rounds) {
    const report = await run.round();
    reports.push(report);
    said.push(describeRound(report));
    t.deepEqual(report.problems, [], said.join('\n'));
  }
  for (const line of describeRounds(reports)) t.log(line);
  t.true(reports.reduce((sum, each) => sum + each.acknowledgedWrites, 0) > 10 * rounds);
});
