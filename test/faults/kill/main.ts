/**
 * `npm run faults kill -- --rounds N --seed S`: runs kill rounds until all are done or one fails. The seed determines
 * the random choices, but not the timing. `--jobs` runs several clusters in parallel. `--report` appends each round's
 * result to a file, and summarises the whole file at the end.
 */
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { median } from '../../bench/measure.js';
import { startNatsServer } from '../../support/nats.js';
import { readOptions } from '../../support/options.js';
import { startProcess } from '../../support/process.js';
import { seededRandom } from '../../support/random.js';
import { ownMounts } from '../../support/small-disk.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { setClusterBack } from './copies.js';
import { describeRound, describeRounds, type RoundReport, roundReportSchema } from './report.js';
import { startKillRun } from './rounds.js';
import { startTogether } from './starts.js';

const values = readOptions(
  {
    command: 'npm run faults kill',
    purpose:
      'Kills the processes of a cluster at random moments, again and again; nothing that was acknowledged may be lost.',
    examples: [
      ['--rounds 25', '25 rounds'],
      ['--rounds 100 --small-disks', 'on disks that fill up'],
      [
        '--rounds 250 --jobs 2 --report kill.jsonl',
        'two clusters side by side; what each round came to goes into a file',
      ],
      ['--rounds 0 --report kill.jsonl', 'the sum of all rounds in that file'],
      ['--rounds 100 --pasts', 'members come back from older copies, or with nothing'],
      ['--starts 100', 'three controllers started at once by one command, a hundred times: one cluster each'],
      ['--starts 100 --alone', 'the same with --bootstrap on each, which only one may follow'],
      ['--copies 100', 'a whole cluster comes back from older copies while its router runs, a hundred times'],
      ['--seed 4711 --rounds 3', 'the same rounds again'],
    ],
  },
  {
    rounds: {
      type: 'string',
      number: 'whole',
      default: '500',
      describe: 'how many; 0 only adds up what --report holds',
    },
    seed: {
      type: 'string',
      number: 'whole',
      describe: 'otherwise made from the time; further jobs take the seeds after it',
    },
    jobs: { type: 'string', number: 'whole', default: '1', describe: 'clusters side by side, which share the rounds' },
    report: {
      type: 'string',
      describe: 'file that each round is added to, as one line of JSON; several runs may share it',
    },
    pasts: {
      type: 'boolean',
      default: false,
      describe: 'one is killed at a time, and its disk is an older copy or empty when it starts again',
    },
    'small-disks': { type: 'boolean', default: false, describe: 'on small file systems, which fill up now and then' },
    starts: {
      type: 'string',
      number: 'whole',
      describe:
        'instead: so many clusters, each begun by three controllers that start at once; in every third one is killed, in every third one hangs',
    },
    copies: { type: 'string', number: 'whole', describe: 'instead: so many clusters that come back from older copies' },
    alone: {
      type: 'boolean',
      default: false,
      describe: 'with --starts: each with --bootstrap; one begins, and the others are joined as their refusal says',
    },
    quiet: { type: 'boolean', default: false, describe: 'says only how it ended' },
  },
);

/** Time limit for a run: one day. */
const longestMs = 86_400_000;
const showEveryMs = 500;
/** Environment variable that marks a child process of another run, started as a job or for a mount namespace. */
const pieceVariable = 'QUORATE_KILL_PIECE';

const seed = values.seed === undefined ? Date.now() % 1_000_000_000 : Number(values.seed);
const rounds = Number(values.rounds);
const jobs = Number(values.jobs);
const isPiece = process.env[pieceVariable] !== undefined;
const report = path.resolve(values.report ?? path.join(temporaryDirectory('report'), 'rounds.jsonl'));
const pieceOptions = ['--report', report, ...(values.quiet ? ['--quiet'] : []), ...(values.pasts ? ['--pasts'] : [])];

/** Runs the rounds in this process. Returns whether all of them passed. */
async function runRounds(): Promise<boolean> {
  const say = values.quiet ? () => undefined : (line: string) => console.log(line);
  say(`seed ${seed}, ${rounds} rounds`);
  const run = await startKillRun({ seed, smallDisks: values['small-disks'], pasts: values.pasts, say });
  try {
    for (let round = 1; round <= rounds; round += 1) {
      const done = await run.round();
      appendFileSync(report, `${JSON.stringify(done)}\n`);
      say(`${describeRound(done)} (${rounds - round} to go)`);
      if (done.problems.length === 0) continue;
      for (const problem of done.problems) console.log(`WRONG: ${problem}`);
      const disks = `${values['small-disks'] ? ' --small-disks' : ''}${values.pasts ? ' --pasts' : ''}`;
      console.log(`again: npm run faults kill -- --seed ${seed} --rounds ${round}${disks}`);
      return false;
    }
    return true;
  } finally {
    await run.end();
  }
}

/**
 * Runs this script as a child process, and prints its output with `label` as a prefix. Returns whether it succeeded.
 */
async function runPiece(label: string, given: readonly string[], own: readonly string[] = []): Promise<boolean> {
  const [command = process.execPath, ...args] = [...own, process.execPath, fileURLToPath(import.meta.url), ...given];
  const piece = await startProcess(command, args, { env: { [pieceVariable]: '1' } });
  let shown = 0;
  const show = (): void => {
    const text = piece.logs();
    const lines = text.slice(shown, text.lastIndexOf('\n') + 1);
    shown += lines.length;
    process.stdout.write(lines.replace(/^(?=.)/gm, label));
  };
  const timer = setInterval(show, showEveryMs);
  const { code } = await piece.waitForExit(longestMs);
  clearInterval(timer);
  show();
  return code === 0;
}

async function runJobs(): Promise<boolean> {
  const pieces = Array.from({ length: jobs }, (_, job) => {
    const share = Math.floor(rounds / jobs) + (job < rounds % jobs ? 1 : 0);
    const given = ['--seed', String(seed + job), '--rounds', String(share), ...pieceOptions];
    return inOwnMounts(jobs === 1 ? '' : `[${job + 1}] `, given);
  });
  return (await Promise.all(pieces)).every(Boolean);
}

/** Runs a child process, in its own mount namespace if small disks are used, because they need one. */
function inOwnMounts(label: string, given: readonly string[]): Promise<boolean> {
  if (!values['small-disks']) return runPiece(label, given);
  const own = ownMounts();
  if (own === undefined) throw new Error('this system lets nobody mount a file system of their own');
  return runPiece(label, [...given, '--small-disks'], ['unshare', ...own]);
}

function reports(): readonly RoundReport[] {
  const text = existsSync(report) ? readFileSync(report, 'utf8') : '';
  const lines = text.split('\n').filter((line) => line !== '');
  return lines.map((line) => roundReportSchema.parse(JSON.parse(line)));
}

/** Runs the rounds of `--starts`, with up to `jobs` clusters starting in parallel. */
async function runStarts(starts: number): Promise<boolean> {
  const [nats, random] = [await startNatsServer(), seededRandom(seed)];
  console.log(`seed ${seed}, ${starts} clusters begun by three controllers at once`);
  let begun = 0;
  let wrong = 0;
  const took: number[] = [];
  const next = async (): Promise<void> => {
    while (begun < starts) {
      begun += 1;
      const round = begun;
      const disturbed = { killOne: round % 3 === 0, hangOne: round % 3 === 1 };
      const { clusters, tookMs, problems } = await startTogether({
        nats,
        random,
        name: `round-${round}`,
        alone: values.alone,
        ...disturbed,
      });
      took.push(tookMs);
      console.log(`round ${round}: ${clusters.length} cluster${clusters.length === 1 ? '' : 's'} after ${tookMs} ms`);
      for (const problem of problems) console.log(`WRONG: ${problem}`);
      if (problems.length > 0) wrong += 1;
    }
  };
  await Promise.all(Array.from({ length: jobs }, next));
  took.sort((a, b) => a - b);
  console.log(`${starts - wrong} of ${starts} rounds came to one cluster; median ${took[took.length >> 1]} ms`);
  return wrong === 0;
}

async function runCopies(count: number): Promise<boolean> {
  const took: number[] = [];
  for (let round = 0; round < count; round += 1)
    await setClusterBack(seededRandom(seed + round)).then(
      (ms) => took.push(ms),
      (error: unknown) => console.log(`WRONG with seed ${seed + round}: ${String(error)}`),
    );
  const times = `median ${Math.round(median(took))} ms, at most ${Math.round(Math.max(...took))} ms`;
  console.log(`in ${took.length} of ${count} rounds the router held the model again; ${times}`);
  return took.length === count;
}

if (values.copies !== undefined) process.exit((await runCopies(Number(values.copies))) ? 0 : 1);
if (values.starts !== undefined) process.exit((await runStarts(Number(values.starts))) ? 0 : 1);

const isAlone = jobs === 1 && !values['small-disks'];
const wentWell = rounds === 0 || (await (isPiece || isAlone ? runRounds() : runJobs()));
if (!isPiece) for (const line of describeRounds(reports())) console.log(line);
process.exit(wentWell ? 0 : 1);
