/** With --json, every warning appears once, and both streams stay parseable. */
import test from 'ava';
import * as fc from 'fast-check';
import { parse } from 'yaml';
import { findingLines } from '../../../../console/terminal/operation-lines.js';
import { Output, pending } from '../../../../console/terminal/output.js';
import { warn } from '../../../../messaging/rules/operations/finding.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';

function run(command: (out: Output) => void, format: 'json' | 'yaml' = 'json') {
  const [stdout, stderr]: [string[], string[]] = [[], []];
  const stream = (written: string[]) => ({ write: (text: string) => written.push(text) });
  const io = { stdin: process.stdin, stdout: stream(stdout), stderr: stream(stderr), env: {} };
  const out = new Output(io, { format, json: false, quiet: false, noColor: true });
  command(out);
  out.end();
  return { stdout: stdout.map((text) => parse(text)), stderr: stderr.map((text) => JSON.parse(text)) };
}

for (const format of ['json', 'yaml'] as const)
  test(`a ${format} result has its own warnings, and those before it, within its text and after it`, (t) => {
    const printed = run((out) => {
      out.warn('before');
      out.result({ a: 1, warnings: ['own'] }, () => [
        pending(out, 'own'),
        pending(out, 'marked'),
        ...findingLines(out, [warn('quorum', 'found', '')]),
      ]);
      out.warn('after');
    }, format);
    t.deepEqual(printed, { stdout: [{ a: 1, warnings: ['own', 'before', 'marked', 'found', 'after'] }], stderr: [] });
  });

test('a result without warnings has no such field', (t) => {
  t.deepEqual(
    run((out) => out.printJson({ a: 1 })),
    { stdout: [{ a: 1 }], stderr: [] },
  );
});

test('a warning hides a key', (t) => {
  const seed = 'SUAIBDPBAUTWCWBKIO6XHQNINK5FWJW4OHLXC3HQ2KFE4PEJUA44CNHTC4';
  t.deepEqual(run((out) => out.warn(`${seed} is not a file`)).stderr, [{ warnings: ['[hidden] is not a file'] }]);
});

test('in any order of results and warnings, each warning appears once, and stderr has at most one object', (t) => {
  const steps = {
    warn: (out: Output, text: string) => out.warn(text),
    step: (out: Output, text: string) => out.ofStep().result({ isHidden: true }, () => pending(out.ofStep(), text)),
    document: (out: Output) => out.printJson({}),
    list: (out: Output) => out.printJson([]),
    line: (out: Output) => out.printJsonLine({}),
    aside: (out: Output) => out.printAside({ notes: [] }),
  };
  const names = fc.array(fc.constantFrom('warn', 'step', 'document', 'list', 'line', 'aside'));
  const property = fc.property(names, fc.boolean(), (drawn, fails) => {
    const { stdout, stderr } = run((out) => {
      for (const [at, name] of drawn.entries()) steps[name](out, `w${at}`);
      if (fails) out.error(new QuorateError('timeout'));
    });
    t.deepEqual(
      [...stdout, ...stderr].flatMap(({ warnings = [] }) => warnings),
      drawn.flatMap((name, at) => (name === 'warn' || name === 'step' ? `w${at}` : [])),
    );
    t.is(stdout.length, drawn.filter((name) => ['document', 'list', 'line'].includes(name)).length);
    t.true(stderr.length <= 1);
    t.is(stderr[0]?.error !== undefined, fails);
  });
  void fc.assert(property, { seed: 1 });
});
