import test from 'ava';
import { connectRouter } from '../../../messaging/index.js';
import { quorateOn } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

test('a program that was switched off before its config was removed does not hold up the other', async (t) => {
  const cluster = await startCluster({ controllers: 1 });
  t.teardown(() => cluster.end());
  const { api, name, natsUrl } = cluster;
  const quorate = quorateOn({ natsUrl, name }, { timeoutMs: 90_000 });
  const router = await connectRouter({
    cluster: name,
    servers: [natsUrl],
    id: 'e1',
    dataDirectory: temporaryDirectory('e1'),
  });
  t.teardown(() => router.close());
  const off = new Set<string>();
  for (const id of ['web', 'dns']) {
    await api.request('model.create', { kind: 'configType', id, name: id, spec: { schema: { type: 'object' } } });
    await api.request('model.create', { kind: 'config', id, name: id, spec: { type: id, data: { mode: 'a' } } });
    let mode: unknown;
    router.onConfig(id, {
      apply(data) {
        if (off.has(id)) throw new Error('not running');
        mode = data?.['mode'];
      },
      health: () => !off.has(id) && mode !== 'bad',
      healthIntervalMs: 200,
      probationMs: 1_000,
    });
  }
  await router.whenLive();
  t.like(await quorate('model create router --id e1 --name e1 --set configs=["web","dns"] --wait'), { code: 0 });
  off.add('dns');
  await api.request('model.update', { kind: 'router', id: 'e1', patch: { spec: { configs: ['web'] } } });
  const change = (mode: string) =>
    quorate(`model update config web --set data.mode=${mode} --stages 1 --bake 2s --wait-timeout 20s -y`);
  const harmless = await change('b');
  t.is(harmless.code, 0, harmless.stdout + harmless.stderr);
  const harmful = await change('bad');
  t.not(harmful.code, 0);
  t.regex(harmful.stdout, /e1 .*: web: /);
});
