/** Follows the advice for controllers whose directory cannot be reused, until the cluster has three voters again. */
import { rmSync } from 'node:fs';
import test from 'ava';
import { callQuorate, quorateOn } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { copyOf } from './directories.js';

test('following the advice for a lost directory, a removed id or a copied directory ends in a successful join', async (t) => {
  t.timeout(240_000);
  const directories = new Map<string, string>();
  const directoryOf = (id: string): string => {
    const directory = directories.get(id) ?? temporaryDirectory(id);
    directories.set(id, directory);
    return directory;
  };
  const cluster = await startCluster({ timing: 'shipped', directoryOf });
  if ((await cluster.leader()) === 'n3') await cluster.transfer('n1');
  const run = quorateOn(cluster, { timeoutMs: 90_000 });

  // n3 loses its directory, so it is still a voter but has no data.
  await cluster.stop('n3');
  rmSync(directoryOf('n3'), { recursive: true });
  await cluster.restart('n3');
  await cluster.waitUntil((all) => all.has('n3'), 'n3 to be heard', 60_000);
  const removed = await run('members', 'remove', 'n3', '--yes', '--i-understand', 'n3');
  t.is(removed.code, 0, removed.stderr);
  await cluster.stop('n3');
  rmSync(directoryOf('n3'), { recursive: true, force: true });
  await cluster.startBlank('n3');
  const joined = await run('members', 'join', 'n3', '--yes');
  t.is(joined.code, 0, joined.stderr);
  t.regex(`${joined.stdout}${joined.stderr}`, /a member with the id n3 was removed earlier/);

  // A copy of n2's directory is refused under the id n2 and under any other id, until it is reset.
  const copy = copyOf(directoryOf('n2'));
  const start = (id: string) => run('node', '--id', id, '--data-dir', copy);
  const twin = await start('n2');
  t.is(twin.code, 1);
  t.regex(`${twin.stdout}${twin.stderr}`, /copy of that controller's directory, make it blank/);
  const other = await start('n5');
  t.regex(`${other.stdout}${other.stderr}`, /If it is a copy of that directory, make it blank/);
  const reset = await callQuorate(['reset', '--data-dir', copy, '--yes', '--i-understand', 'n2']);
  t.is(reset.code, 0, reset.stderr);
  directories.set('n5', copy);
  await cluster.startBlank('n5');
  t.is((await run('members', 'join', 'n5', '--yes')).code, 0);
  await cluster.agrees(60_000);
  await cluster.end();
});
