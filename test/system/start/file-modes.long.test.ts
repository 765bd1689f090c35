/** No other user can read the data of a controller, also if its directory existed before, or its files did. */
import { chmodSync, mkdirSync, readdirSync, statSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { callWorkflow } from '../../support/cli.js';
import { startNatsServer } from '../../support/nats.js';
import { startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

test('the databases and the folders with copies of them are private', async (t) => {
  t.timeout(180_000);
  process.umask(0o022);
  const folder = temporaryDirectory('modes');
  const data = path.join(folder, 'data');
  mkdirSync(data, 0o755);
  const target = ['--cluster', 'test', '--nats', (await startNatsServer()).url];
  const quorate = (...words: string[]) => callWorkflow([...words, ...target]);
  const snapshot = path.join(folder, 'saved.snapshot');
  // The lock is an empty file.
  const entries = () => readdirSync(data).filter((name) => name !== 'lock.db');
  const open = () => entries().filter((name) => (statSync(path.join(data, name)).mode & 0o077) !== 0);

  for (const run of ['first', 'second']) {
    const node = await startQuorate(['node', '--id', 'n1', '--data-dir', data, '--bootstrap', ...target]);
    let said = '';
    const write = async (): Promise<boolean> => {
      const { code, stderr } = await quorate(
        'model',
        'create',
        'service',
        '--name',
        run,
        '--request-id',
        `${run}-write`,
      );
      said = stderr + node.logs();
      return code === 0;
    };
    await eventually(write, { what: 'a write', show: () => said });
    t.deepEqual(
      open().filter((name) => name.includes('.db')),
      [],
      `the ${run} start`,
    );
    if (run === 'first') t.is((await quorate('snapshot', 'save', snapshot)).code, 0);
    t.is((await quorate('restore', snapshot, '--yes', '--i-understand', 'test')).code, 0);
    t.deepEqual(open(), [], `the ${run} restore`);
    await node.kill();
    // As an earlier release has left them.
    const earlier = entries().filter((name) => /\.db|^restore$/.test(name));
    t.true(earlier.includes('raft.db-wal') && earlier.includes('restore'));
    for (const name of earlier) chmodSync(path.join(data, name), name.includes('.db') ? 0o644 : 0o755);
  }
});
