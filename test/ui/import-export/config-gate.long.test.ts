/** While any controller does not support configs, they are refused, and everything else works. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { quorateWith } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

test('configs are refused until their feature gate is raised, and applying a file with one writes nothing', async (t) => {
  const cluster = await startCluster({ controllers: 1, launch: { env: { QUORATE_PROTOCOL_MAX: '5' } } });
  const cwd = temporaryDirectory('gate');
  const env = { QUORATE_NATS: cluster.natsUrl, QUORATE_CLUSTER: cluster.name };
  const run = quorateWith([], { env, cwd });
  const type = { kind: 'configType', name: 't', spec: { schema: {} } };
  const ziti = { services: [{ name: 'z', configs: ['@c'] }], configs: [{ name: 'c', configType: '@host.v1' }] };
  writeFileSync(path.join(cwd, 'a.yaml'), `kind: service\nname: s\n---\n${JSON.stringify(type)}`);
  writeFileSync(path.join(cwd, 'ziti.json'), JSON.stringify(ziti));
  for (const draft of [type, { kind: 'router', name: 'r', spec: { configs: [] } }])
    await t.throwsAsync(cluster.api.request('model.create', draft), { code: 'gate-closed' });
  for (const line of ['apply -f a.yaml', 'model create -f a.yaml'])
    t.regex((await run(line)).stderr, /typed-config is not enabled: n1 .* does not understand it/);
  t.deepEqual(await cluster.modelOf('n1'), []);
  t.regex((await run('import ziti.json --yes')).stdout, /✔ 1 imported.*, 2 left out/);
  await cluster.restart('n1', { env: {} });
  await cluster.waitUntil((all) => [...all.values()].some(({ gates }) => gates.includes('typed-config')), 'the gate');
  t.regex((await run('apply -f a.yaml')).stdout, /✔ 2 created/);
});
