/** A router's program and its client share objects and a directory, and neither damages the data of the other. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { copyOf, handleCopy } from '../../../messaging/clients/router/program/program-copies.js';
import type { Entity, RouterChange } from '../../../messaging/index.js';
import { configOf } from '../../../messaging/wire/kinds/config.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { clusterFor, liveRouter, router } from './support/watched.js';

test('a program may change the entities that it receives, and the client saves the originals', async (t) => {
  const cluster = await clusterFor(t, { controllers: ['n1'] });
  cluster.put('service', 'old');
  const { client, directory } = await liveRouter(t, cluster);
  const seen: string[] = [];
  const mark = (entity: Entity) => seen.push(Object.assign(entity.tags, { marked: entity.id }).marked);
  client.model.list('service').forEach(mark);
  client.on('change', ({ entity }) => mark(entity));
  client.onApply(({ entity }) => mark(entity));
  cluster.put('service', 'new');
  await eventually(() => seen.length === 4, { what: 'the changes' });
  t.is(client.model.get('service', 'old'), client.model.get('service', 'old'));
  await client.close();
  t.notRegex(readFileSync(join(directory, 'model.json'), 'utf8'), /marked/);
});

for (const [text, when] of [
  ['{"services":["web"]}', 'before'],
  ['services: [web]\n', 'before'],
  ['{\n  "format": "quorate-export",\n  "entities": []\n}', 'before'],
  ['[]', 'after'],
] as const)
  test(`a program keeps the model.json that it wrote ${when} the start: ${JSON.stringify(text)}`, async (t) => {
    const cluster = await clusterFor(t, { controllers: ['n1'] });
    const dataDirectory = temporaryDirectory();
    const path = join(dataDirectory, 'model.json');
    cluster.put('service', 'web');
    if (when === 'before') writeFileSync(path, text);
    const { client } = await liveRouter(t, cluster, { dataDirectory });
    if (when === 'after') writeFileSync(path, text);
    await client.close();
    t.is(readFileSync(path, 'utf8'), text);
    t.is((await router(t, cluster, { dataDirectory })).client.model.size, 1);
  });

test('a copy shares no object with its original, and a key named __proto__ stays data', (t) => {
  const text = '{"list":[[{"a":null}],1],"__proto__":{"admin":true}}';
  const original = JSON.parse(text);
  const copy = copyOf(original);
  t.deepEqual([JSON.stringify(copy), copy.admin], [text, undefined]);
  t.not(copy.list[0][0], original.list[0][0]);
  t.not(Object.values(copy)[1], Object.values(original)[1]);
});

test('every kind of edit is discarded, and an unedited copy is kept', (t) => {
  const text = '{"list":[1,{}],"map":{},"last":null}';
  const edits = [
    { list: [1] },
    { list: [1, {}, 2] },
    { list: [1, { a: 1 }] },
    { map: [] },
    { map: new Date() },
    { map: null },
    { last: undefined },
    { added: undefined },
  ].map(
    (fields) =>
      (copy: object): unknown =>
        Object.assign(copy, fields),
  );
  const isKept = (edit: (copy: object) => unknown): boolean => {
    const change: RouterChange = JSON.parse(`{"entity":${text},"position":{}}`);
    const copy = copyOf(change.entity);
    handleCopy(change, ({ entity }) => edit(entity));
    t.deepEqual(copyOf(change.entity), JSON.parse(text));
    return copyOf(change.entity) === copy;
  };
  t.false([...edits, (copy: object) => Reflect.deleteProperty(copy, 'last')].some(isKept));
  t.true(isKept(() => {}));
});

for (const way of ['onApply', 'on', 'changes'] as const)
  test(`${way} passes the objects of the model, and edits leave the model when the handler ends`, async (t) => {
    const cluster = await clusterFor(t, { controllers: ['n1'] });
    cluster.put('configType', 'site');
    cluster.put('router', 'r1', 'r1', { configs: ['web'] });
    const { client } = await liveRouter(t, cluster);
    const { model } = client;
    const same: boolean[] = [];
    const handle = ({ entity, position }: RouterChange): void => {
      if (entity.kind !== 'config') return;
      same.push(
        entity === configOf(model, model.get('router', 'r1'), 'site'),
        model.list('config').includes(entity),
        entity.spec['data'] === client.config('site'),
        position === model.position,
      );
      Object.assign(entity.spec['data'] ?? {}, { port: 0 });
      same.push(client.config<{ port: number }>('site')?.port === 80);
    };
    const iterate = async (): Promise<void> => {
      for await (const change of client.changes()) handle(change);
    };
    if (way === 'onApply') client.onApply((change) => Promise.resolve(change).then(handle));
    else if (way === 'on') client.on('change', handle);
    else void iterate();
    const { entity } = cluster.put('config', 'web', 'web', { type: 'site', data: { port: 80 } });
    await eventually(() => same.length > 0, { what: 'the change' });
    t.deepEqual(same, [true, true, true, true, true]);
    t.deepEqual(model.get('config', 'web'), entity);
  });
