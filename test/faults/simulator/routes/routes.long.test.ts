/** The simulator replaces Node's timers, so it runs in a process of its own. */
import { join } from 'node:path';
import test from 'ava';
import { releaseRefused } from '../../../project/hosts/packages.js';
import { commits } from '../../../project/released/sources.js';
import { runProcess } from '../../../support/process.js';
import { testSeed } from '../../../support/seed.js';

const timeoutMs = 1_800_000;

async function simulate(...options: readonly string[]): Promise<string> {
  const args = [join(import.meta.dirname, 'main.js'), '--seed', String(testSeed()), ...options];
  const { stdout, stderr } = await runProcess(process.execPath, args, { timeoutMs });
  return stdout + stderr;
}

test.serial('no set of lost routes between three servers cuts a client off while a leader is possible', async (t) => {
  t.timeout(timeoutMs);
  t.is(await simulate('--match', '^3'), '76 situations, 0 failed\n');
});

(releaseRefused(commits['0.8.0']) === null ? test.serial : test.skip)(
  'five servers lose routes during writes, a join, a restore and a rollout, beside released routers',
  async (t) => {
    t.timeout(timeoutMs);
    t.is(await simulate('--match', '^5', '--draws', '8', '--released'), '8 situations, 0 failed\n');
  },
);

test.serial('a lost quorum spreads the logins of the routers', async (t) => {
  t.timeout(timeoutMs);
  const routers = 200;
  const [total = 0, , peak = 0] = (await simulate('--logins', String(routers))).match(/\d+/g)?.map(Number) ?? [];
  t.true(total >= 2 * routers && total <= 8 * routers, `${total} logins`);
  t.true(peak < routers, `${peak} logins in one second`);
});
