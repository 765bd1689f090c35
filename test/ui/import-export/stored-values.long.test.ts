/** A value that an earlier release stored stays usable, although it would be refused as a new value. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { formatPosition } from '../../../messaging/wire/position.js';
import { entity } from '../../core/storage/model-store-contract.js';
import { outputOf, quorateOn } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

test('stored values that are invalid as new ones survive an update, an apply, an undo, an import and a restore', async (t) => {
  const cluster = await startCluster({ controllers: 1 });
  await cluster.waitUntil((all) => all.get('n1')?.gates.includes('typed-config') === true, 'typed configs');
  const { api } = cluster;
  const succeeds = (...words: string[]) => outputOf(quorateOn(cluster)(...words));
  const url = 'https://example.org/a "b"\n';
  const specWith = (port: number) => ({ type: 'app', data: { url, mail: 'a@b-.org', port } });
  const schema = { properties: { url: { format: 'uri' }, mail: { format: 'email' } } };
  await api.request('model.create', { kind: 'configType', name: 'app', spec: { schema } });
  for (const data of [{ url }, { mail: 'a@b-.org' }])
    await t.throwsAsync(api.request('model.create', { kind: 'config', name: 'new', spec: { type: 'app', data } }), {
      code: 'invalid-entity',
    });
  await api.request('model.import', { entity: { ...entity('config', 'web'), name: 'web', spec: specWith(1) } });

  await succeeds('model', 'update', 'config', 'web', '--set', 'data.port=2');
  t.regex(await succeeds('model', 'update', 'config', 'web', '--set', 'data.line=abc\n', '--json'), /"abc\\n"/);
  const file = path.join(temporaryDirectory('files'), 'model.json');
  writeFileSync(file, JSON.stringify([{ kind: 'config', name: 'web', spec: specWith(3) }]));
  await succeeds('apply', '-f', file, '--yes');
  const { position } = await api.request('model.update', { kind: 'config', id: 'web', patch: { spec: { data: {} } } });
  await succeeds('model', 'undo', formatPosition(position), '--yes');
  for (const exported of ['json', 'yaml', 'csv'].map((syntax) => `${file}.${syntax}`)) {
    await succeeds('export', '--file', exported);
    await api.request('model.delete', { kind: 'config', id: 'web' });
    await succeeds('import', exported, '--yes');
    t.deepEqual((await api.request('model.get', { kind: 'config', id: 'web' })).entity.spec, specWith(3));
  }
  await succeeds('snapshot', 'save', `${file}.snapshot`);
  await api.request('model.delete', { kind: 'config', id: 'web' });
  await succeeds('restore', `${file}.snapshot`, '--yes', '--i-understand', cluster.name);
  await succeeds('model', 'update', 'config', 'web', '--set', 'data.port=4');
  t.deepEqual((await api.request('model.get', { kind: 'config', id: 'web' })).entity.spec, specWith(4));
});
