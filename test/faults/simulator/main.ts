/** `npm run faults simulate`: runs the schedules of many seeds, or the schedule of one seed in detail. */
import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { readArguments, refuse, type Usage } from '../../support/options.js';
import { isUnplanned, simulateCore, type UnplannedWorld, unplannedWorlds, type World } from './core.js';
import { type Coverage, describeCoverage, neverReached } from './coverage.js';
import { agentScripts } from './fleet/agents/scripts.js';
import { simulateFleet } from './fleet/index.js';
import { scripts } from './fleet/scripts.js';
import { keptSchedules } from './kept.js';
import { makePlan, type Plan, type Profile, profiles } from './plan.js';
import { minimise, type Reduction, reduce } from './reduction.js';
import { type Failure, runSchedules, type Summary, sumOf } from './runner.js';
import { type Outcome, simulate } from './simulation.js';

const progressEveryMs = 10_000;
const usage: Usage = {
  command: 'npm run faults simulate',
  purpose:
    'Simulates one schedule for each seed, and checks the invariants at every step. With --seed, runs one schedule in detail.',
  examples: [
    ['--seeds 10000', 'run new seeds, on all cores'],
    ['--seeds 10000 --from 1', 'run the seeds 1 to 10000'],
    ['--minutes 10 --seeds 1000000', 'stop after ten minutes'],
    ['--profile fleet --seeds 100', 'simulate whole controllers with their routers and clients'],
    ['--profile agents --seeds 100', 'simulate a pipeline that applies changes to agents in trouble'],
    ['--seeds 50000 --json > 1.json', 'save the summary of one part of a long run'],
    ['--sum 1.json 2.json', 'add up the saved summaries'],
    ['--seed 42 --trace', 'run one schedule, and print every event'],
    ['--seed 42 --minimise', 'reduce a failing schedule while it still fails'],
  ],
};

const { values, positionals } = readArguments(usage, {
  seeds: { type: 'string', number: 'whole', default: '1000', describe: 'number of schedules' },
  from: { type: 'string', number: 'whole', describe: 'first seed; by default, derived from the time' },
  jobs: {
    type: 'string',
    number: 'whole',
    describe: 'number of schedules to run in parallel; by default, one for each core',
  },
  profile: {
    type: 'string',
    describe: `one of ${[...profiles, ...unplannedWorlds].join(', ')}; by default, chosen by the seed`,
  },
  failures: { type: 'string', number: 'whole', default: '5', describe: 'stop after this many failures' },
  minutes: { type: 'string', number: 'any', describe: 'stop after this many minutes' },
  json: { type: 'boolean', default: false, describe: 'print the summary as JSON' },
  sum: { type: 'boolean', default: false, describe: 'add up the summaries in files that were written with --json' },
  seed: { type: 'string', number: 'whole', describe: 'run only this seed' },
  trace: { type: 'boolean', default: false, describe: 'with --seed: print every event' },
  minimise: { type: 'boolean', default: false, describe: 'with --seed: reduce a failing schedule' },
  kept: { type: 'string', number: 'whole', describe: 'run only this line of failed-schedules.jsonl' },
  script: { type: 'string', describe: 'with --seed: run this script of the profile fleet or agents' },
  reduce: { type: 'string', describe: 'with --seed: apply a reduction that --minimise printed' },
});

function profileNamed(name: string | undefined): World | undefined {
  if (isUnplanned(name)) return name;
  const profile = profiles.find((each) => each === name);
  if (name !== undefined && profile === undefined) refuse(usage, `there is no profile ${name}`);
  return profile;
}

function chosenScript<Script>(find: (name: string) => Script | undefined): Script | undefined {
  const { script: name } = values;
  return name === undefined ? undefined : (find(name) ?? refuse(usage, `there is no script ${name}`));
}

async function runOne(whole: Plan, profile: Profile | undefined): Promise<boolean> {
  const reduction: Reduction = values.reduce === undefined ? {} : reductionOf(values.reduce);
  const plan = reduce(whole, reduction);
  describePlan(plan);
  const outcome = await simulate(plan, values.trace ? { onTrace: (line) => console.log(line) } : {});
  console.log(
    `${outcome.events} events, ${outcome.operations} operations, ${Math.round(outcome.virtualMs)} ms of virtual time`,
  );
  const { violation } = outcome;
  if (violation === undefined) {
    console.log('nothing is wrong');
    return true;
  }
  console.log(`${violation.check}, at ${violation.atMs.toFixed(2)} ms: ${violation.text}`);
  if (values.minimise) await showMinimal(whole, profile, violation.check);
  return false;
}

function reductionOf(text: string): Reduction {
  try {
    return JSON.parse(text);
  } catch {
    return refuse(usage, '--reduce needs the JSON that --minimise printed');
  }
}

function keptPlan(line: number): Plan {
  const kept = keptSchedules()[line - 1];
  if (kept === undefined) return refuse(usage, `failed-schedules.jsonl has no line ${line}`);
  console.log(kept.what);
  return kept.plan;
}

function describePlan({ actions, ...rest }: Plan): void {
  console.log(JSON.stringify(rest));
  for (const [place, action] of actions.entries()) console.log(`  ${place}: ${JSON.stringify(action)}`);
}

async function showMinimal(plan: Plan, profile: Profile | undefined, check: string): Promise<void> {
  const reduction = await minimise(plan, check);
  const smaller = reduce(plan, reduction);
  console.log(
    `  made smaller: ${smaller.actions.length} of ${plan.actions.length} actions, ${smaller.operationsMax} of ${plan.operationsMax} operations`,
  );
  for (const action of smaller.actions) console.log(`    ${JSON.stringify(action)}`);
  console.log(`  ${commandFor(plan.seed, profile)} --reduce '${JSON.stringify(reduction)}' --trace`);
  console.log(
    `  to keep it in test/faults/simulator/failed-schedules.jsonl:\n${JSON.stringify({ check, what: '', plan: smaller })}`,
  );
}

function commandFor(seed: number, profile: World | undefined): string {
  return `npm run faults simulate -- --seed ${seed}${profile === undefined ? '' : ` --profile ${profile}`}`;
}

async function runMany(profile: World | undefined): Promise<boolean> {
  const from = values.from === undefined ? Math.floor(Date.now() / 1000) * 1_000 : Number(values.from);
  const seeds = Number(values.seeds);
  const jobs = values.jobs === undefined ? availableParallelism() : Number(values.jobs);
  let saidAt = performance.now();
  const summary = await runSchedules({
    from,
    seeds,
    jobs,
    profile,
    failuresMax: Number(values.failures),
    timeMaxMs: values.minutes === undefined ? undefined : Number(values.minutes) * 60_000,
    onProgress: (sum) => {
      if (values.json || performance.now() - saidAt < progressEveryMs) return;
      saidAt = performance.now();
      console.log(`${sum.schedules} of ${seeds} schedules, ${perSecond(sum)} a second, ${sum.failures.length} failed`);
    },
  });
  if (values.json) {
    console.log(JSON.stringify(summary));
    return summary.failures.length === 0;
  }
  showSummary(summary, `seeds ${from} to ${from + summary.schedules - 1}, on ${jobs} cores`);
  await showFailures(summary.failures, profile);
  return summary.failures.length === 0;
}

/** Adds up the summaries in the files. Returns false if a schedule failed, or if none ran. */
function sumUp(paths: readonly string[]): boolean {
  const summaries = paths.map(summaryIn);
  const summary = sumOf(summaries);
  showSummary(summary, `${paths.length} runs`);
  for (const { seed, check, text } of summary.failures) console.log(`seed ${seed}: ${check}: ${text}`);
  return summary.failures.length === 0 && summary.schedules > 0;
}

function summaryIn(path: string): Summary {
  try {
    return JSON.parse(readFileSync(path, 'utf8'));
  } catch {
    return refuse(usage, `${path} does not contain a summary from --json`);
  }
}

function showSummary(summary: Summary, what: string): void {
  const { schedules, events, operations, virtualMs, elapsedMs, cpuMs, coverage, failures } = summary;
  showCoverage(coverage);
  const perCore = ((schedules / Math.max(1, cpuMs)) * 1_000).toFixed(0);
  console.log(
    `${what}: ${schedules} schedules in ${Math.round(elapsedMs / 1_000)} s, ${perSecond(summary)} a second, ${perCore} a second of CPU time`,
  );
  console.log(
    `${events} events, ${operations} operations of clients, ${Math.round(virtualMs / 60_000)} minutes of virtual time; ${failures.length} failed`,
  );
}

function perSecond({ schedules, elapsedMs }: Summary): string {
  return ((schedules / Math.max(1, elapsedMs)) * 1_000).toFixed(0);
}

async function simulateUnplanned(world: UnplannedWorld, seed: number): Promise<Outcome> {
  const onTrace = values.trace ? console.log : undefined;
  if (world === 'core') return simulateCore(seed);
  if (world === 'fleet')
    return simulateFleet(seed, onTrace, chosenScript((name) => scripts.find(({ bug }) => bug.name === name))?.play);
  const script = chosenScript((name) => agentScripts[name]);
  // Imported lazily, because only this profile needs the command line.
  return (await import('./fleet/agents/index.js')).simulateAgents(seed, onTrace, script);
}

async function runUnplanned(world: UnplannedWorld, seed: number): Promise<boolean> {
  const { violation } = await simulateUnplanned(world, seed);
  console.log(violation === undefined ? 'nothing is wrong' : `${violation.check}: ${violation.text}`);
  return violation === undefined;
}

function showCoverage(coverage: Coverage): void {
  const prefix = /^(core|fleet|agents): /;
  const own = Object.entries(coverage).filter(([what]) => prefix.test(what));
  if (own.length > 0) return console.log(own.map(([what, times]) => `${what.replace(prefix, '')} ${times}`).join(', '));
  for (const line of describeCoverage(coverage)) console.log(line);
  const missed = neverReached(coverage);
  console.log(missed.length === 0 ? '\nall of this was reached' : `\nnever reached: ${missed.join('; ')}`);
}

async function showFailures(failures: readonly Failure[], profile: World | undefined): Promise<void> {
  for (const { seed, check, text } of failures) {
    console.log(`\nseed ${seed}: ${check}: ${text}\n  ${commandFor(seed, profile)} --trace`);
    if (check !== 'no answer' && !isUnplanned(profile)) await showMinimal(makePlan(seed, profile), profile, check);
  }
  console.log(failures.length === 0 ? 'nothing is wrong' : `${failures.length} failed`);
}

if (positionals.length > 0 && !values.sum) refuse(usage, `unexpected: ${positionals.join(' ')}`);
if (values.sum) process.exitCode = sumUp(positionals) ? 0 : 1;
else {
  Error.stackTraceLimit = values.trace ? 10 : 0;
  const profile = profileNamed(values.profile);
  const one = values.kept === undefined ? undefined : keptPlan(Number(values.kept));
  const seed = values.seed === undefined ? undefined : Number(values.seed);
  let isWell: boolean;
  if (isUnplanned(profile)) isWell = seed === undefined ? await runMany(profile) : await runUnplanned(profile, seed);
  else {
    const plan = seed === undefined ? one : makePlan(seed, profile);
    isWell = plan === undefined ? await runMany(profile) : await runOne(plan, profile);
  }
  process.exitCode = isWell ? 0 : 1;
}
