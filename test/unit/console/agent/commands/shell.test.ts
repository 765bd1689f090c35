/** What a failed command of the agent has said, and what it leaves behind. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import * as fc from 'fast-check';
import { endsWithin, runShell } from '../../../../../console/agent/commands/shell.js';
import { tryOr } from '../../../../../messaging/util/try-or.js';
import { testSeed } from '../../../../support/seed.js';
import { temporaryDirectory } from '../../../../support/temporary-directory.js';
import { eventually } from '../../../../support/wait.js';

test('both streams are reported, unless the output is the rendered file', async (t) => {
  const run = (input?: string) =>
    runShell('echo finding; echo warning >&2; exit 1', { env: process.env, timeoutMs: 60_000, input });
  t.like(await run(), { said: 'warning\nfinding' });
  t.like(await run('{}'), { said: 'warning' });
});

test('neither stream crowds out the other, and no room is wasted', async (t) => {
  const shares = fc.property(fc.nat(400), fc.nat(400), (errors, output) => {
    const said = endsWithin(['e'.repeat(errors), 'o'.repeat(output)], 170)
      .join('')
      .replaceAll('…', '');
    return (
      said.length === Math.min(170, errors + output) &&
      said.includes('e'.repeat(Math.min(errors, 85)) + 'o'.repeat(Math.min(output, 85)))
    );
  });
  await t.notThrowsAsync(fc.assert(shares, { seed: testSeed() }));
});

test('a command ends if it is interrupted while it starts', async (t) => {
  const stop = new AbortController();
  const running = runShell('sleep 300', { env: process.env, timeoutMs: 10_000, signal: stop.signal });
  stop.abort();
  t.like(await running, { ending: { type: 'interrupted' } });
});

const lasting = `sh -c 'trap "" TERM; echo $$ >"$PID_FILE"; exec sleep 300'`;

for (const [title, line, isStopped] of [
  ['`timeout`', `timeout 300 ${lasting}; true`, true],
  ['job control', `bash -c 'set -m; "$@" & wait' bash ${lasting}`, true],
  ['`timeout` in the background', `timeout 300 ${lasting} & until [ -s "$PID_FILE" ]; do sleep 0.01; done`, false],
] as const)
  (existsSync('/proc/self') ? test : test.skip)(`a child in another process group ends too: ${title}`, async (t) => {
    const file = join(temporaryDirectory('shell'), 'pid');
    const stop = new AbortController();
    const running = runShell(line, { env: { ...process.env, PID_FILE: file }, timeoutMs: 60_000, signal: stop.signal });
    const pid = await eventually(() => tryOr(() => readFileSync(file, 'utf8').trim(), '') || false, {
      what: 'the child',
    });
    if (isStopped) stop.abort();
    t.like(await running, { isOk: !isStopped });
    const hasEnded = () => tryOr(() => /\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8')), true);
    await eventually(hasEnded, { what: 'the end of the child' });
  });
