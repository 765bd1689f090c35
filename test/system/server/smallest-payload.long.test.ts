/** Every transfer, with the largest entities, at the smallest `max_payload` that Quorate accepts. */

import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { connectRouter } from '../../../messaging/index.js';
import { maxPayloadNeededBytes } from '../../../messaging/nats/needs.js';
import { dataBytesMax, smallDocumentBytesMax } from '../../../messaging/wire/kinds/document.js';
import { callWorkflow, quorateOn } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

function largeConfigs(count: number): string {
  const tags = Object.fromEntries(Array.from({ length: 64 }, (_, at) => [`tag-${at}`, '長'.repeat(1_024)]));
  const config = (at: number) => {
    const data = {
      text: randomBytes(smallDocumentBytesMax)
        .toString('base64')
        .slice(0, smallDocumentBytesMax - 11),
    };
    return {
      kind: 'config',
      id: `c${at}`,
      name: `c${at}`,
      tags: at === 23 ? tags : {},
      spec: { type: 'large', data },
    };
  };
  return [
    { kind: 'configType', name: 'large', spec: { schema: { type: 'object' } } },
    ...Array.from({ length: count }, (_, at) => config(at)),
  ]
    .map((each) => JSON.stringify(each))
    .join('\n---\n');
}

test('writes, lists, history, undo, joins, snapshots, restores and routers work at the smallest limit', async (t) => {
  t.timeout(400_000);
  const cluster = await startCluster({ controllers: 2, natsConfig: `max_payload: ${maxPayloadNeededBytes}` });
  t.teardown(() => cluster.end());
  const cwd = temporaryDirectory('payload');
  const call = quorateOn(cluster, { call: callWorkflow, cwd });
  const quorate = async (line: string): Promise<string> => {
    const { code, stdout, stderr } = await call(line);
    t.is(code, 0, `${line}: ${stderr}`);
    return stdout;
  };
  const apply = (count: number, flags = '') => {
    writeFileSync(join(cwd, 'configs.yaml'), largeConfigs(count));
    return quorate(`apply -f configs.yaml --yes${flags}`);
  };
  await apply(24);
  await quorate('model create router --id r1 --name r1 --set configs=["c0"]');
  const router = await connectRouter({
    id: 'r1',
    cluster: cluster.name,
    servers: [cluster.natsUrl],
    dataDirectory: temporaryDirectory('r1'),
  });
  t.teardown(() => router.close());
  router.onConfig('large', { apply: () => {} });
  await apply(24);
  for (const line of [
    'model history',
    'model history config c23',
    'model list config',
    'export --file all.json',
    'snapshot save saved',
  ])
    await quorate(line);
  const undo = async () => quorate(`model undo ${/r\d+@\d+/.exec(await quorate('model history'))} --yes`);
  await undo();
  await apply(7, ' --stages 100% --bake 1s');
  await undo();
  await quorate('model update config c23 --set data={}');
  await undo();
  await cluster.startBlank('n3');
  await cluster.join('n3');
  await quorate(`restore ./saved --yes --i-understand ${cluster.name}`);
  await quorate('diff -f all.json');
  await cluster.startRouter('r2');
  await eventually(async () => (await quorate('routers')).match(/online\s+in sync/g)?.length === 2, {
    what: 'both routers',
    timeoutMs: 60_000,
  });
  await cluster.agrees();
  for (const id of ['n1', 'n2', 'n3'])
    t.notRegex(cluster.node(id).process?.logs() ?? '', /max_payload|not-sent|too-large/);

  await apply(24);
  const { change, fields } = JSON.parse(await quorate('model diff config c23 --json'));
  const { changes } = await cluster.api.request('model.history', { kind: 'config', ref: 'c23', limit: 1 });
  t.like(changes, [{ position: change.position, tooLarge: true }]);
  t.not(fields.length, 0);
});

test('with the default limit, lists of past changes hold as much as a leaf node accepts', async (t) => {
  const cluster = await startCluster({ controllers: 1 });
  t.teardown(() => cluster.end());
  const { api } = cluster;
  const spec = (letter: string) => ({ type: 'list', data: { text: letter.repeat(60_000) } });
  await api.request('model.create', {
    kind: 'configType',
    id: 'list',
    name: 'list',
    spec: { schema: { type: 'object' } },
  });
  for (const id of 'abcd') await api.request('model.create', { kind: 'config', id, name: id, spec: spec('x') });
  for (const id of 'abcd')
    await api.request(
      'model.update',
      { kind: 'config', id, patch: { spec: spec('y') } },
      id === 'a' ? { requestId: 'four-configs' } : { requestId: `four-configs-${id}`, partOf: 'four-configs' },
    );
  t.is((await api.request('model.plan-undo', { change: 'four-configs' })).steps.length, 4);
  for (const letter of 'pqrs')
    await api.request('model.update', { kind: 'config', id: 'a', patch: { spec: spec(letter) } });
  t.is((await api.request('model.history', { kind: 'config', ref: 'a' })).changes.length, 4);

  const tags = Object.fromEntries(Array.from({ length: 60 }, (_, at) => [`tag${at}`, 'x'.repeat(250)]));
  for (const letter of 'tu') {
    const data = { text: letter.repeat(dataBytesMax - 11) };
    await api.request('model.update', { kind: 'config', id: 'b', patch: { tags, spec: { data } } });
  }
  const search = { kind: 'config', ref: 'b', limit: 1 };
  const [whole] = (await api.request('model.history', search)).changes;
  t.like(whole, { tooLarge: true, before: undefined });
  const [earlier] = (await api.request('model.history', { ...search, onlyBefore: true })).changes;
  t.like(earlier, { position: whole?.position, before: { spec: { data: { text: 't'.repeat(dataBytesMax - 11) } } } });
});

test('the largest data is staged, undone and listed at the smallest limit, unless its routers do not fit beside it', async (t) => {
  t.timeout(200_000);
  const cluster = await startCluster({ controllers: 1, natsConfig: `max_payload: ${maxPayloadNeededBytes}` });
  t.teardown(() => cluster.end());
  const cwd = temporaryDirectory('largest');
  const call = quorateOn(cluster, { call: callWorkflow, cwd });
  const texts = new Map<string, unknown>();
  const apply = (letter: string, flags: string, { bytes = dataBytesMax, tags = {} } = {}) => {
    const data = { text: letter.repeat(bytes - 11) };
    const entities = [
      { kind: 'configType', name: 'large', spec: { schema: {} } },
      { kind: 'config', name: 'c', tags, spec: { type: 'large', data } },
      ...['r1', 'r2'].map((name) => ({ kind: 'router', name, spec: { configs: ['c'] } })),
    ];
    writeFileSync(join(cwd, 'fleet.json'), JSON.stringify(entities));
    return call(`apply -f fleet.json ${flags}`);
  };
  t.like(await apply('a', '--yes'), { code: 0 });
  for (const [id, scope] of [
    ['r1', 'own'],
    ['r2', 'whole'],
  ] as const) {
    const options = { id, scope, cluster: cluster.name, servers: [cluster.natsUrl] };
    const router = await connectRouter({ ...options, dataDirectory: temporaryDirectory(id) });
    t.teardown(() => router.close());
    router.onConfig('large', { apply: (data) => void texts.set(id, String(data?.['text'])[0]), probationMs: 0 });
    await router.whenLive();
  }
  await eventually(async () => (await call('diff -f fleet.json --routers')).code === 0, { what: 'both reports' });
  const stages = '--stages 1,100% --bake 100ms';
  const staged = await apply('b', stages);
  t.is(staged.code, 0, staged.stderr);
  t.deepEqual([...texts.values()], ['b', 'b']);
  t.like(await call(`model undo ${/r\d+@\d+/.exec((await call('model history')).stdout)} --yes --wait`), { code: 0 });
  t.deepEqual([...texts.values()], ['a', 'a']);
  t.regex((await apply('c', '--yes', { bytes: dataBytesMax + 1 })).stderr, /largest parts are text \(245,750\)/);
  const tags = Object.fromEntries(Array.from({ length: 40 }, (_, at) => [`tag-${at}`, 'x'.repeat(1_000)]));
  t.like(await apply('a', '--yes', { tags }), { code: 0 });
  t.regex((await apply('d', `${stages} --dry-run`, { tags })).stderr, /would need messages of/);
});
