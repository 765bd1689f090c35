/**
 * The promises of a release hold: names, flags, fields, and the data that it left on disk. `surface.json` and
 * `stored.tar.gz` are those of the first release. Where a promise has to go, it is deprecated first, and still works.
 */
import path from 'node:path';
import test from 'ava';
import { checkoutRoot } from '../support/checkout.js';
import { startCluster } from '../support/cluster.js';
import { runProcess } from '../support/process.js';
import { temporaryDirectory } from '../support/temporary-directory.js';
import { eventually } from '../support/wait.js';

const file = (name: string): string => path.join(checkoutRoot, 'test', 'released', name);

test('every command, export, message field, JSON key, setting, error code and metric is still there', async (t) => {
  t.timeout(120_000);
  const { code, stdout, stderr } = await runProcess(process.execPath, [file('surface.mjs'), checkoutRoot], {
    timeoutMs: 100_000,
  });
  t.is(code, 0, stdout + stderr);
});

test('a program written for it compiles, and does what it did', async (t) => {
  t.timeout(120_000);
  const cluster = await startCluster({ controllers: 1 });
  // The build compiles it like any other file of the tests.
  const program = path.join(checkoutRoot, 'dist', 'test', 'released', 'program.js');
  const { code, stdout, stderr } = await runProcess(
    process.execPath,
    [program, cluster.natsUrl, cluster.name, temporaryDirectory('released')],
    { timeoutMs: 100_000 },
  );
  t.deepEqual({ code, stdout }, { code: 0, stdout: 'as released\n' }, stderr);
  await cluster.end();
});

test('data of the first release opens whole: voters, half a join, a standalone controller, a router, keys, exports', async (t) => {
  t.timeout(600_000);
  // The stored files name a port. Where something else has it (another run of this test, say), this one waits.
  const { code, stdout, stderr } = await eventually(
    async () => {
      const finished = await runProcess('bash', [file('open.sh'), checkoutRoot], { timeoutMs: 500_000 });
      return finished.code !== 2 && finished;
    },
    { what: 'port 24222 to be free', timeoutMs: 550_000, intervalMs: 2_000 },
  );
  t.is(code, 0, stdout + stderr);
  t.log(stdout.trimEnd().split('\n').length, 'checks');
});
