/** Follows the beginning of docs/guides/agent.md with two real nginx. Only paths and the way to signal nginx differ. */
import { execSync, spawnSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { blocksOf } from '../../project/hosts/manual.js';
import { checkoutRoot, findTool, toolPath } from '../../support/checkout.js';
import { callQuorate } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { startProcess, startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { guideFile } from '../rollouts/nginx-edge.js';

const withNginx = findTool('nginx') !== undefined && spawnSync('curl', ['--version']).status === 0 ? test : test.skip;
const example = path.join(checkoutRoot, 'deploy', 'nginx-conf');
const timeoutMs = 120_000;

/** All paths are relative, so that both shops can run the same file. */
const conf = guideFile(
  'fleet/nginx.conf',
  {
    '/run/nginx.pid;': 'nginx.pid;\nerror_log stderr notice;',
    8080: 'unix:web.sock',
    'access_log off;': `access_log off; ${['client_body', 'proxy', 'fastcgi', 'scgi', 'uwsgi'].map((name) => `${name}_temp_path temp;`).join(' ')}`,
  },
  example,
);

async function startShop(t: ExecutionContext, id: string, target: readonly string[]) {
  const cwd = temporaryDirectory('shop');
  const file = path.join(cwd, 'nginx.conf');
  writeFileSync(file, conf.replace('Open from', 'Hand-written'));
  const nginx = await startProcess(toolPath('nginx'), ['-p', cwd, '-c', file, '-g', 'daemon off;'], {
    name: 'nginx',
    cwd,
  });
  t.teardown(async () => void (await nginx.stop()));
  await nginx.waitForLog('start worker process', timeoutMs);
  const curl = "curl --noproxy '*' --unix-socket web.sock";
  const rules = guideFile(
    'agent.yaml',
    {
      '/etc/nginx/nginx.conf': file,
      'nginx -t': `cat "$QUORATE_FILE" >>checked; ${toolPath('nginx')} -p ${cwd} -t`,
      'systemctl reload nginx': `kill -HUP ${nginx.pid}`,
      curl,
    },
    example,
  );
  writeFileSync(path.join(cwd, 'agent.yaml'), rules);
  const agent = await startQuorate(['router', '--id', id, '--config', 'agent.yaml', '--data-dir', 'data', ...target], {
    cwd,
  });
  t.teardown(async () => void (await agent.stop()));
  const answer = () => execSync(`${curl} -s http://shop/`, { cwd, encoding: 'utf8' });
  return {
    read: (name: string) => readFileSync(path.join(cwd, name), 'utf8'),
    serves: (text: string) =>
      eventually(() => answer().includes(text), { what: text, timeoutMs, show: () => agent.logs() }),
  };
}

withNginx('an nginx.conf reaches the shops unchanged, and a typing error stops at the canary', async (t) => {
  t.timeout(3 * timeoutMs);
  const cluster = await startCluster({ controllers: 1 });
  t.teardown(() => cluster.end());
  const target = ['--nats', cluster.natsUrl, '--cluster', cluster.name];
  const cwd = temporaryDirectory('guide');
  cpSync(example, cwd, { recursive: true });
  writeFileSync(path.join(cwd, 'fleet/nginx.conf'), conf);
  writeFileSync(path.join(cwd, 'fleet/more.yaml'), '{ kind: router, name: shop-2, spec: { configs: [nginx] } }');
  const quorate = (line = '') => callQuorate([...line.split(' ').slice(1), ...target], { cwd, timeoutMs });
  const [setUp, mistake, correction] = blocksOf('agent.md').map(({ lines }) => lines.map(({ command }) => command));
  const follow = ([edit = '', apply]: readonly string[] = []) => {
    execSync(edit, { cwd });
    return quorate(apply);
  };
  t.like(await quorate(setUp?.[0]), { code: 0 });
  const shops = [await startShop(t, 'shop-1', target), await startShop(t, 'shop-2', target)];
  for (const shop of shops) await shop.serves('Open from 9');
  t.like(await quorate('quorate apply -f fleet/ --wait'), { code: 0 });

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
