/** However `npm test` ends, the processes of its tests end too. */
import { spawn } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import test from 'ava';
import { tryOr } from '../../../messaging/util/try-or.js';
import { checkoutRoot } from '../../support/checkout.js';
import { eventually } from '../../support/wait.js';

const read = (file: string): string => tryOr(() => readFileSync(file, 'utf8'), '');

for (const signal of ['SIGTERM', 'SIGKILL'] as const)
  test.serial(`a run whose npm gets ${signal} leaves no process`, async (t) => {
    t.timeout(180_000);
    const mark = `${process.pid}-${signal}`;
    const marked = () =>
      globSync('/proc/[0-9]*')
        .filter((folder) => read(`${folder}/environ`).includes(`QUORATE_TEST_MARK=${mark}`))
        .map((folder) => read(`${folder}/cmdline`));
    const npm = spawn('npm', ['test', '--', 'test/faults/simulator/simulator.long.test.ts'], {
      cwd: checkoutRoot,
      env: { PATH: process.env['PATH'], HOME: process.env['HOME'], QUORATE_TEST_MARK: mark },
      stdio: 'ignore',
    });
    await eventually(() => marked().some((line) => line.includes('worker')), { what: 'a test', timeoutMs: 120_000 });
    npm.kill(signal);
    const ended = eventually(() => marked().length === 0, {
      what: 'no process',
      timeoutMs: 10_000,
      show: () => marked().join('\n'),
    });
    await t.notThrowsAsync(ended);
  });
