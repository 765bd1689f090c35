/** The bounds of an agent's answer to an inspection: its size, and how often it is given. */
import test from 'ava';
import * as fc from 'fast-check';
import { CommandLog } from '../../../../../console/agent/commands/command-log.js';
import type { ShellResult } from '../../../../../console/agent/commands/shell.js';
import { bounded, RecentLog } from '../../../../../console/agent/inspection/inspection.js';
import { Inspector } from '../../../../../messaging/clients/router/session/inspector.js';
import { jsonBytes } from '../../../../../messaging/util/json-size.js';
import {
  commandNames,
  type Inspection,
  inspectionBytesMax,
  inspectionTimes,
} from '../../../../../messaging/wire/schemas/inspection.js';
import { configTypesReportedMax } from '../../../../../messaging/wire/schemas/rollout.js';
import { drawn } from '../../../../support/texts.js';

function inspectionOf(programs: number, items: number, text: string): Inspection {
  const some = <Item>(item: Item) => Array.from({ length: items }, () => item);
  return {
    programs: Array.from({ length: programs }, (_, at) => ({
      rule: String(at).padEnd(64, 'r'),
      types: [String(at).padEnd(64, 't')],
      commands: commandNames.map((command) => ({ command, beganAgoMs: 1e9, tookMs: 1e6, exitCode: 1, output: text })),
      edits: some({ path: text, summary: text, lines: some(text) }),
      editCount: items,
      foreign: some({ path: text, bytes: 1, changedAgoMs: 1 }),
      foreignCount: items,
    })),
    log: some({ agoMs: 1, level: 'info', text }),
  };
}

test('any answer fits into one message, and keeps each program with its counts', async (t) => {
  const texts = fc
    .tuple(fc.constantFrom('a', '\u0001', '😀', '"'), fc.nat(2_000))
    .map(([each, count]) => each.repeat(count));
  const property = fc.property(
    fc.integer({ min: 1, max: configTypesReportedMax }),
    fc.nat(10),
    texts,
    (programs, items, text) => {
      const answer = bounded(inspectionOf(programs, items, text));
      t.true(jsonBytes(answer) <= inspectionBytesMax);
      t.deepEqual(
        answer.programs.map(({ editCount, commands }) => [editCount, commands.length]),
        Array(programs).fill([items, 4]),
      );
      t.true(answer.programs.every(({ commands }) => commands.every(({ output }) => output.isWellFormed())));
    },
  );
  await fc.assert(property, drawn(40));
});

test('a small answer is not shortened', (t) => {
  t.deepEqual(bounded(inspectionOf(3, 3, 'text')), inspectionOf(3, 3, 'text'));
});

test('requests within the pause get one answer after it, and a failed inspection ends nothing', (t) => {
  let [nowMs, inspections] = [0, 0];
  const timers: { atMs: number; call: () => void }[] = [];
  const sent: string[] = [];
  const clock = {
    now: () => nowMs,
    after: (delayMs: number, call: () => void) => {
      timers.push({ atMs: nowMs + delayMs, call });
      return () => undefined;
    },
  };
  const inspect = () => {
    if (++inspections === 3) throw new Error('broken');
    return inspectionOf(0, 0, '');
  };
  const inspector = new Inspector(clock, inspect, (request) => sent.push(`${request} at ${nowMs}`));
  for (const requests of [[1], [2, 3, 4], [5], [6]]) {
    for (const request of requests) inspector.ask(request);
    for (const { atMs, call } of timers.splice(0)) {
      nowMs = atMs;
      call();
    }
  }
  t.deepEqual(sent, ['1 at 0', `4 at ${inspectionTimes.pauseMs}`, `6 at ${3 * inspectionTimes.pauseMs}`]);
});

test('an idle site spends at most 1% of its time on filtering the output of health checks that pass', async (t) => {
  let [nowMs, filteredMs] = [0, 0];
  const filter = (said: string) => {
    [nowMs, filteredMs] = [nowMs + 500, filteredMs + 500];
    return said.toUpperCase();
  };
  const log = new CommandLog(filter, () => nowMs);
  const outputAfter = async (result: ShellResult) => {
    nowMs += 10_000;
    await log.record('health', async () => result);
    return log.runs()[0]?.output;
  };
  const passed = (said: string) => outputAfter({ isOk: true, output: Buffer.alloc(0), said });
  for (let run = 0; run < 20; run++) t.is(await passed('ok'), 'OK');
  t.is(filteredMs, 500);
  const outputs: unknown[] = [];
  for (let run = 0; run < 100; run++) outputs.push(await passed(`run ${run}`));
  t.deepEqual(outputs.slice(0, 2), ['RUN 0', '[output not kept]']);
  t.true(filteredMs <= 0.01 * nowMs && filteredMs > 5_000, `${filteredMs} of ${nowMs} ms`);
  t.is(await outputAfter({ isOk: false, ending: { type: 'exit', code: 1 }, said: 'down' }), 'DOWN');
});

test('a line that is repeated displaces no other line of the log', (t) => {
  const recent = new RecentLog();
  const log = recent.tee(() => undefined);
  for (const type of ['web', 'app']) log('warn', 'reload failed', { type });
  for (let times = 0; times < 100; times++) log('info', 'ann inspects the site');
  t.deepEqual(
    recent.lines((lines) => lines).map(({ text }) => text),
    ['reload failed type=web', 'reload failed type=app', 'ann inspects the site'],
  );
});
