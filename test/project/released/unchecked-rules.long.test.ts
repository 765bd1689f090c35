/** The reports of 0.12.0 do not say that an agent's only rule has no `health`, and its leader drops the field that does. */
import path from 'node:path';
import ava, { type ExecutionContext } from 'ava';
import { startCluster } from '../../support/cluster.js';
import { startSites } from '../../system/agent/support/signalled-sites.js';
import { checkUncheckedRules } from '../../system/agent/support/unchecked-rules.js';
import { releaseRefused } from '../hosts/packages.js';
import { olderBuildOf } from './older-build.js';
import { commits } from './sources.js';

const commit = commits['0.12.0'];
const test = releaseRefused(commit) === null ? ava.serial : ava.serial.skip;

async function startWithOlder(t: ExecutionContext, older: 'agents' | 'leader') {
  // Includes the first build of the release.
  t.timeout(900_000);
  const main = path.join(olderBuildOf(commit), 'packed', 'quorate.js');
  const cluster = await startCluster({ controllers: 1, ...(older === 'leader' && { launch: { main } }) });
  t.teardown(() => cluster.end());
  const sites = await startSites(cluster, older === 'agents' ? main : undefined);
  t.teardown(sites.stop);
  return sites;
}

for (const older of ['agents', 'leader'] as const)
  test(`rules without health are recognised with the ${older} of 0.12.0`, async (t) => {
    await checkUncheckedRules(t, await startWithOlder(t, older));
  });

test('the first config of such agents of 0.12.0 stops at its canary', async (t) => {
  const { apply, loading } = await startWithOlder(t, 'agents');
  t.is((await apply('none', {}, '--stages', 'none')).code, 0);
  const { code, stdout, stderr } = await apply('harm', {}, '--bake', '1s');
  t.is(code, 1);
  t.regex((stdout + stderr).replaceAll(/\s+/g, ' '), /rule for app\.v1 \(on shop-1\) has no `health`/);
  t.deepEqual(loading('harm'), ['shop-1']);
  t.log(stdout + stderr);
});
