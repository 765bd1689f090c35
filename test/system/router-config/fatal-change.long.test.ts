/** A program with an apply handler dies of a change, and is restarted as a service manager would restart it. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { startCluster } from '../../../messaging/testing/index.js';
import { formatPosition } from '../../../messaging/wire/position.js';

/** Prints the versions that its handler receives. It dies of the tag `fatal`, and stops cleanly at the tag `last`. */
const program = `
  import { connectRouter } from ${JSON.stringify(new URL('../../../messaging/index.js', import.meta.url).href)};
  const router = await connectRouter(JSON.parse(process.argv[1]));
  router.onApply(({ entity: { kind, version, tags } }) => {
    if (kind !== 'service') return;
    process.stdout.write(version + ' ');
    if (tags.fatal) process.kill(process.pid, 'SIGKILL');
    if (tags.last === process.argv[2]) router.close();
  });`;

test('an undo rescues a router that dies of the change, and other restarts skip no version', async (t) => {
  const cluster = await startCluster({ controllers: 1 });
  t.teardown(() => cluster.close());
  const { api } = cluster;
  const options = cluster.routerOptions('a');
  const run = async (last: string): Promise<string> => {
    const child = spawn(process.execPath, ['--input-type=module', '-e', program, JSON.stringify(options), last]);
    t.teardown(() => child.kill('SIGKILL'));
    const [printed, [, signal]] = await Promise.all([child.stdout.toArray(), once(child, 'close')]);
    return `${printed.join('')}${signal ?? 'stopped'}`;
  };
  const tag = async (tags: Record<string, string>) =>
    (await api.request('model.update', { kind: 'service', id: 'web', patch: { tags } })).position;

  await api.request('model.create', { kind: 'service', id: 'web', name: 'web', tags: { last: 'a' } });
  t.is(await run('a'), '1 stopped');
  const fatal = await tag({ fatal: 'yes' });
  t.is(await run('b'), '1 2 SIGKILL');
  t.is(await run('b'), '2 SIGKILL');

  await api.request('model.undo', { change: formatPosition(fatal) });
  await tag({ last: 'b' });
  t.is(await run('b'), '4 stopped');
  t.false(existsSync(join(options.dataDirectory, 'quorate-starting')));

  await tag({ site: 'lab' });
  await tag({ last: 'c' });
  t.is(await run('c'), '4 5 6 stopped');
});
