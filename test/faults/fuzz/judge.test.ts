/** Tests with made-up figures that the checks of `npm run faults fuzz` report each kind of problem. */
import test from 'ava';
import { creepMaxBytes, growthMaxBytes, judgeLog, judgeMemory } from './judge.js';
import { anySubjectOf, reaches } from './listeners.js';

const mebibyte = 1024 * 1024;
const begin = 100 * mebibyte;
const line = (message: string, level = 'warn'): string => `${JSON.stringify({ level, message, node: 'n1' })}\n`;

test('the memory check accepts a single rise, and reports continuous growth', (t) => {
  const once = Array.from({ length: 1_000 }, (_, at) => begin + Math.min(at, 100) * mebibyte);
  t.deepEqual(judgeMemory('n1', [], once), []);
  const on = Array.from({ length: 1_000 }, (_, at) => begin + at * ((2 * creepMaxBytes) / 1_000));
  t.regex(judgeMemory('n1', [], on).join(), /^n1 goes on growing/);
});

test('the memory check reports a single sample over the limit, even in a short run', (t) => {
  t.deepEqual(judgeMemory('n1', [begin, begin + growthMaxBytes, begin], []), []);
  t.regex(judgeMemory('n1', [begin, begin + growthMaxBytes + 1, begin], []).join(), /^n1 grew/);
});

test('the log check allows a line to repeat once per second, and reports more frequent repeats', (t) => {
  t.deepEqual(judgeLog('n1', line('again').repeat(30), 30), []);
  t.regex(judgeLog('n1', line('again').repeat(36), 30).join(), /^n1 logged 36 times in 30 s: warn again/);
});

test('the log check reports too many distinct lines, and too many bytes', (t) => {
  const different = (count: number): string => Array.from({ length: count }, (_, at) => line(`message ${at}`)).join('');
  t.deepEqual(judgeLog('n1', different(120), 30), []);
  t.regex(judgeLog('n1', different(121), 30).join(), /^n1 logged 121 lines/);
  t.regex(judgeLog('n1', line('x'.repeat(70_000)), 30).join(), /^n1 logged 700\d\d bytes/);
});

test('the log check reports output that is not a log line, such as a Node warning', (t) => {
  t.regex(judgeLog('n1', '(node:1) MaxListenersExceededWarning: a leak\n', 30).join(), /no line of its log.*leak/);
});

test('subjects match subscription patterns by the wildcard rules of NATS', (t) => {
  t.true(reaches('a.b.c', 'a.*.c'));
  t.true(reaches('a.b.c', 'a.>'));
  t.false(reaches('a', 'a.>'));
  t.false(reaches('a.b', 'a.*.c'));
  t.false(reaches('a.b.c.d', 'a.*.c'));
  for (const pattern of ['a', 'a.*.c', 'a.*.>', '>']) t.true(reaches(anySubjectOf(pattern), pattern), pattern);
});
