/**
 * `npm run bench console`: measures the console's time to the first useful screen, its key latency, its frame rate and
 * its memory use. The console runs in a real pseudo-terminal, with ten thousand routers and a thousand events a second.
 * Before that, it is measured while idle, beside the leader of a small real cluster.
 */

import { readFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { formatCount } from '../../console/presentation/format.js';
import { checkoutRoot } from '../support/checkout.js';
import { isAlive } from '../support/children.js';
import { startNatsServer } from '../support/nats.js';
import { readOptions } from '../support/options.js';
import { startProcess } from '../support/process.js';
import { eventually } from '../support/wait.js';
import { measureIdle } from './console-idle.js';
import { openPseudoTerminal, type PseudoTerminal } from './pseudo-terminal.js';

const given = readOptions(
  {
    command: 'npm run bench console',
    purpose: 'How fast the console starts and answers, in a pseudo-terminal.',
    examples: [['--routers 100 --starts 3', 'a small one']],
  },
  {
    routers: { type: 'string', number: 'whole', default: '10000', describe: 'how many routers' },
    events: { type: 'string', number: 'whole', default: '1000', describe: 'events a second' },
    starts: { type: 'string', number: 'whole', default: '20', describe: 'times the console is started' },
    keys: { type: 'string', number: 'whole', default: '300', describe: 'keys that are pressed' },
    seconds: { type: 'string', number: 'any', default: '60', describe: 'that memory and frames are watched for' },
    size: { type: 'string', default: '120x40', describe: 'of the terminal' },
    idle: { type: 'boolean', default: false, describe: 'measure only the idle console' },
    json: { type: 'boolean', default: false, describe: 'for machines' },
  },
);
const [columns = 120, rows = 40] = given.size.split('x').map(Number);
const clusterName = 'bench';
/** Time limit for starting the simulated cluster. It is generous because the machine may be shared. */
const worldStartMs = 60_000;
const say = (line: string): void => void process.stderr.write(`${line}\n`);

interface Spread {
  readonly p50: number;
  readonly p99: number;
  readonly most: number;
  /** Percentage of the values that are at most `noticedAfterMs`. */
  readonly unnoticed: number;
}

/** Target latency from a key press to the screen. */
const noticedAfterMs = 50;

function spreadOf(values: readonly number[]): Spread {
  const sorted = [...values].sort((a, b) => a - b);
  const at = (part: number): number =>
    sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * part))] ?? Number.NaN;
  return {
    p50: round(at(0.5)),
    p99: round(at(0.99)),
    most: round(sorted.at(-1) ?? Number.NaN),
    unnoticed: round((100 * sorted.filter((value) => value <= noticedAfterMs).length) / Math.max(1, sorted.length)),
  };
}

const spreadText = ({ p50, p99, most, unnoticed }: Spread): string =>
  `p50 ${p50} ms, p99 ${p99} ms, most ${most} ms; ${unnoticed} % within ${noticedAfterMs} ms`;

const round = (value: number): number => Math.round(value * 10) / 10;

/** The start of a synchronized update, as tmux escapes it. Each such update is one frame. */
const frameMark = /\\033\[\?2026h/gu;

function framesIn(terminal: PseudoTerminal): { readonly frames: number; readonly kilobytes: number } {
  const text = terminal
    .takeOutputs()
    .map((output) => output.text)
    .join('');
  return { frames: text.match(frameMark)?.length ?? 0, kilobytes: text.length / 1_024 };
}

function residentMegabytes(pid: number): number {
  const line = /VmRSS:\s+(\d+) kB/u.exec(readFileSync(`/proc/${pid}/status`, 'utf8'));
  return Number(line?.[1] ?? Number.NaN) / 1_024;
}

/** CPU time of the process in all its threads, which is steadier than elapsed time on a shared machine. */
function processorMs(pid: number): number {
  const [, fields = ''] = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ');
  const [user = 0, system = 0] = fields.split(' ').slice(11, 13).map(Number);
  const ticksPerSecond = 100;
  return ((user + system) * 1_000) / ticksPerSecond;
}

/** Starts a program in a new terminal, and resolves as soon as the screen shows `text`. */
async function start(command: readonly string[], text: string) {
  const terminal = await openPseudoTerminal({ columns, rows });
  const began = terminal.start(command);
  const shown = await terminal.whenShown((screen) => screen.includes(text));
  const pid = await terminal.pid();
  return { terminal, pid, tookMs: shown - began };
}

/** Waits for the console to exit, so that it takes no CPU time from the next one. */
async function end({ terminal, pid }: Awaited<ReturnType<typeof start>>): Promise<void> {
  await terminal.end();
  await eventually(() => !isAlive(pid), { what: `the end of process ${pid}` });
}

const startConsole = (command: readonly string[]) => start(command, 'Healthy: 3 of 3 voters');
const bareNode = [process.execPath, '-e', 'console.log("Node"); setInterval(() => {}, 1000)'];

/**
 * Measures the console's start-up time. Each start is paired with that of a Node process that prints one line, as a
 * baseline, because the time depends more on the machine than on the console.
 */
async function measureStarts(command: readonly string[], count: number) {
  // The first start fills the compile cache, and is not counted.
  const first = await startConsole(command);
  first.terminal.press('q');
  await eventually(() => !isAlive(first.pid), { what: 'the console to be left' });
  await end(first);
  const times: number[] = [];
  const worked: number[] = [];
  const ofNode: number[] = [];
  for (let each = 0; each < count; each += 1) {
    const started = await startConsole(command);
    times.push(started.tookMs);
    worked.push(processorMs(started.pid));
    await end(started);
    const bare = await start(bareNode, 'Node');
    ofNode.push(bare.tookMs);
    await end(bare);
  }
  return { ...spreadOf(times), processorMs: spreadOf(worked), bareNodeMs: spreadOf(ofNode) };
}

/** Measures key latency. Each key moves the cursor down one row, and the footer shows the new row number. */
async function measureKeys(terminal: PseudoTerminal, count: number): Promise<Spread> {
  const total = formatCount(Number(given.routers));
  terminal.press('3');
  await terminal.whenShown((screen) => screen.includes(`1 of ${total}`));
  const times: number[] = [];
  for (let key = 0; key < count; key += 1) {
    const place = (key % 500) + 2;
    // Wait a random time, so that key presses are not synchronised with the console's frames.
    await sleep(20 + Math.random() * 60);
    const pressed = terminal.press('j');
    times.push((await terminal.whenShown((screen) => screen.includes(` ${place} of ${total}`))) - pressed);
    if (place === 501) {
      terminal.press('g');
      await terminal.whenShown((screen) => screen.includes(` 1 of ${total}`));
    }
  }
  return spreadOf(times);
}

/** Measures the latency of typing one character of a filter, which searches all routers again. */
async function measureFilter(terminal: PseudoTerminal, count: number): Promise<Spread> {
  const times: number[] = [];
  for (let key = 0; key < count; key += 1) {
    const text = String(key % 10);
    terminal.press('/');
    await terminal.whenShown((screen) => screen.includes('/▏'));
    await sleep(20 + Math.random() * 60);
    const pressed = terminal.press(text);
    times.push((await terminal.whenShown((screen) => screen.includes(`/${text}▏`))) - pressed);
    terminal.press('Escape');
    await terminal.whenShown((screen) => !screen.includes('▏'));
  }
  return spreadOf(times);
}

async function watchQuietly(terminal: PseudoTerminal, seconds: number) {
  const pid = await terminal.pid();
  const memory: number[] = [];
  const workedBefore = processorMs(pid);
  const perSecond: number[] = [];
  let kilobytes = 0;
  framesIn(terminal);
  for (let second = 0; second < seconds; second += 1) {
    await sleep(1_000);
    const drawn = framesIn(terminal);
    perSecond.push(drawn.frames);
    kilobytes += drawn.kilobytes;
    memory.push(residentMegabytes(pid));
  }
  return {
    framesPerSecond: spreadOf(perSecond),
    kilobytesPerSecond: round(kilobytes / seconds),
    processorMsPerSecond: round((processorMs(pid) - workedBefore) / seconds),
    memoryMegabytes: {
      first: round(memory[0] ?? 0),
      last: round(memory.at(-1) ?? 0),
      most: round(Math.max(...memory)),
    },
  };
}

const idle = await measureIdle({ columns, rows }, Number(given.seconds));
for (const [name, { percentOfCore, residentMebibytes }] of Object.entries(idle))
  say(`idle ${name.padEnd(18)}${percentOfCore} % of a core, ${residentMebibytes} MiB`);
if (given.idle) {
  if (given.json) process.stdout.write(`${JSON.stringify({ given, idle }, null, 2)}\n`);
  process.exit(0);
}

const nats = await startNatsServer();
const world = await startProcess(process.execPath, [
  path.join(checkoutRoot, 'dist/test/bench/console-world.js'),
  nats.url,
  clusterName,
  given.routers,
  given.events,
]);
await world.waitForLog('ready', worldStartMs);
const main = path.join(checkoutRoot, 'dist/packed/quorate.js');
const command = [process.execPath, main, 'console', '--nats', nats.url, '--cluster', clusterName];

const load = [os.loadavg().map(round)];
say(`load ${load[0]?.join(' ')}, ${os.availableParallelism()} cores`);
const starts = await measureStarts(command, Number(given.starts));
say(
  `first useful screen    p50 ${starts.p50} ms, p99 ${starts.p99} ms; processor p50 ${starts.processorMs.p50} ms; a Node that prints a line p50 ${starts.bareNodeMs.p50} ms`,
);
const { terminal } = await startConsole(command);
const keys = await measureKeys(terminal, Number(given.keys));
say(`a key to its effect    ${spreadText(keys)}`);
const filter = await measureFilter(terminal, Math.ceil(Number(given.keys) / 3));
say(`a letter of a filter   ${spreadText(filter)}`);
terminal.press('1');
const quiet = await watchQuietly(terminal, Number(given.seconds));
say(
  `frames a second        p50 ${quiet.framesPerSecond.p50}, most ${quiet.framesPerSecond.most}, ${quiet.kilobytesPerSecond} kB/s`,
);
say(
  `memory                 ${quiet.memoryMegabytes.first} MB, after ${given.seconds} s ${quiet.memoryMegabytes.last} MB, most ${quiet.memoryMegabytes.most} MB`,
);
load.push(os.loadavg().map(round));
say(`load at the end        ${load[1]?.join(' ')}`);
if (given.json)
  process.stdout.write(`${JSON.stringify({ given, load, idle, starts, keys, filter, ...quiet }, null, 2)}\n`);
await terminal.end();
process.exit(0);
