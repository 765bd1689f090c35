/** Opens the data that each release left on disk. `open.sh` has the checks. */
import path from 'node:path';
import test from 'ava';
import { checkoutRoot } from '../../support/checkout.js';
import { runProcess } from '../../support/process.js';
import { eventually } from '../../support/wait.js';

const script = path.join(checkoutRoot, 'test', 'project', 'released', 'open.sh');

test('data of every release still opens: voters, an unfinished join, a standalone controller, a router, keys, exports', async (t) => {
  t.timeout(900_000);
  // The stored files name a fixed port, so wait while it is in use, for example by another run of this test.
  const { code, stdout, stderr } = await eventually(
    async () => {
      const finished = await runProcess('bash', [script, checkoutRoot], { timeoutMs: 800_000 });
      return finished.code !== 2 && finished;
    },
    { what: 'port 24222 to be free', timeoutMs: 850_000, intervalMs: 2_000 },
  );
  t.is(code, 0, stdout + stderr);
  t.log(stdout.trimEnd().split('\n').length, 'checks');
});
