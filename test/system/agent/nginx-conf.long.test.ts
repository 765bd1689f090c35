/** Follows the beginning of docs/guides/agent.md with two real nginx. Only paths and the way to signal nginx differ. */
import { execSync } from 'node:child_process';
import { cpSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { blocksOf } from '../../project/hosts/manual.js';
import { checkoutRoot } from '../../support/checkout.js';
import { callQuorate, productDefaults } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { hasNginx, localConf, startShop } from './support/nginx-shop.js';

const withNginx = hasNginx ? test : test.skip;
const example = path.join(checkoutRoot, 'deploy', 'nginx-conf');
const timeoutMs = 120_000;
const conf = localConf('nginx-conf');

withNginx('an nginx.conf reaches the shops unchanged, and a typing error stops at the canary', async (t) => {
  t.timeout(3 * timeoutMs);
  const cluster = await startCluster({ controllers: 1 });
  t.teardown(() => cluster.end());
  const target = ['--nats', cluster.natsUrl, '--cluster', cluster.name];
  const cwd = temporaryDirectory('guide');
  cpSync(example, cwd, { recursive: true });
  writeFileSync(path.join(cwd, 'fleet/nginx.conf'), conf);
  writeFileSync(path.join(cwd, 'fleet/more.yaml'), '{ kind: router, name: shop-2, spec: { configs: [nginx] } }');
  const quorate = (line = '') =>
    callQuorate([...line.split(' ').slice(1), ...target], { cwd, timeoutMs, env: productDefaults });
  const [setUp, mistake, correction] = blocksOf('agent.md').map(({ lines }) => lines.map(({ command }) => command));
  const follow = ([edit = '', apply]: readonly string[] = []) => {
    execSync(edit, { cwd });
    return quorate(`${apply} --bake 2s`);
  };
  t.like(await quorate(setUp?.[0]), { code: 0 });
  const start = (id: string) => startShop(t, 'nginx-conf', 'router:\n', ['--id', id, '--data-dir', 'data', ...target]);
  const shops = [await start('shop-1'), await start('shop-2')];
  for (const shop of shops) await shop.serves('Open from 9');
  t.like(await quorate('quorate apply -f fleet/'), { code: 0 });

  const failed = await follow(mistake);
  t.is(failed.code, 1);
  t.regex(failed.stdout, /^ +- +return 200 "Open from 9.*\n +\+ +retrun 200 "Open from 8/m);
  t.regex(failed.stdout + failed.stderr, /unknown directive "retrun"/);
  t.is(shops.filter((shop) => shop.read('checked').includes('retrun')).length, 1);
  for (const shop of shops) t.is(shop.read('nginx.conf'), conf);

  t.like(await follow(correction), { code: 0 });
  for (const shop of shops) {
    await shop.serves('Open from 8');
    t.is(shop.read('nginx.conf'), conf.replace('from 9', 'from 8'));
  }
});
