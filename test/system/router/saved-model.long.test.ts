/** A router starts from its disk, never trusts a bad file, and never overwrites what may be the last copy. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { parseFile, readExport } from '../../../console/model-files/export-file.js';
import { readModelFile } from '../../../messaging/clients/router/disk/model-file.js';
import { ModelSaver } from '../../../messaging/clients/router/disk/model-saver.js';
import { realClock } from '../../../messaging/clients/router/index.js';
import { RouterModel } from '../../../messaging/clients/router/model-view.js';
import type { RouterOptions } from '../../../messaging/index.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import type { FakeCluster } from './support/fake-cluster.js';
import { ManualClock } from './support/manual-clock.js';
import { ModelSource } from './support/source.js';
import { clusterFor, inSync, liveRouter, router } from './support/watched.js';

const dayMs = 86_400_000;
const later = (ms: number) => ({ ...realClock, wallMs: () => Date.now() + ms });

const idsIn = (file: string): readonly string[] =>
  readExport(parseFile(readFileSync(file, 'utf8'), file), file).entities.map(({ id }) => id);

/** The directory of a router that has held the model, and was closed. */
async function savedBy(t: ExecutionContext, cluster: FakeCluster, options?: Partial<RouterOptions>): Promise<string> {
  const { client, directory } = await liveRouter(t, cluster, options);
  await client.close();
  return directory;
}

test('a router serves its saved model at once, marked stale, and then fetches only what it missed', async (t) => {
  const cluster = await clusterFor(t, { controllers: ['n1'] });
  cluster.put('service', 'web');
  const dataDirectory = await savedBy(t, cluster);
  cluster.put('service', 'missed');
  cluster.controller('n1').isServing = false;
  cluster.controller('n1').service?.refresh();
  await cluster.flush();

  const { client, changes } = await router(t, cluster, { dataDirectory, clock: later(dayMs) });
  const applied: string[] = [];
  client.onApply(({ entity }) => applied.push(entity.id));
  t.is(client.model.get('service', 'web')?.name, 'web');
  t.is(Math.round((client.stale?.ageMs ?? 0) / dayMs), 1);
  await t.throwsAsync(client.whenLive(200), { code: 'timeout' });

  cluster.controller('n1').isServing = true;
  await inSync(t, cluster, client);
  t.is(client.stale, null);
  t.like(client.counters, { resyncs: 0, changesFetched: 1 });
  t.deepEqual(
    changes.map(({ type, entity, source }) => `${type} ${entity.id} ${source}`),
    ['created web model', 'created missed sync'],
  );
  t.deepEqual(applied, ['web', 'missed']);
  await eventually(() => idsIn(join(dataDirectory, 'model.json')).length === 2, { what: 'a save without a close' });
});

test('a router that holds its own part continues to filter after a start from disk', async (t) => {
  const cluster = await clusterFor(t, { controllers: ['n1'] });
  cluster.put('router', 'r1');
  cluster.put('policy', 'p', 'p', { routerRoles: ['@r1'], serviceRoles: ['#mine'] });
  const dataDirectory = await savedBy(t, cluster, { scope: 'own' });
  cluster.put('service', 'mine', 'mine', { roleAttributes: ['mine'] });
  cluster.put('service', 'other');
  const { client } = await liveRouter(t, cluster, { dataDirectory, scope: 'own' });
  t.deepEqual([client.model.list('service').map(({ id }) => id), client.counters.resyncs], [['mine'], 0]);
});

test('a damaged, foreign or old file is ignored with an alarm, and is moved aside', async (t) => {
  const cluster = await clusterFor(t, { controllers: ['n1'] });
  cluster.put('service', 'web');
  const saved = await savedBy(t, cluster);
  const good = readFileSync(join(saved, 'model.json'), 'utf8');
  const cases: readonly (readonly [found: string, text: string, options?: Partial<RouterOptions>])[] = [
    ['damaged', ''],
    ['damaged', good.slice(0, -40)],
    ['damaged', good.replace('"name":"web"', '"name":"wed"')],
    ['damaged', good.replace('"index": 1', '"index": 7')],
    ['foreign', good.replace('"cluster": "test"', '"cluster": "other"')],
    ['foreign', good.replace('"cluster-id"', '"another-id"')],
    ['foreign', good.replace('"router": "r', '"router": "x')],
    ['foreign', good.replace('"whole"', '"own"')],
    ['too-old', good, { clock: later(2 * dayMs), modelAgeMaxMs: dayMs }],
  ];
  await Promise.all(
    cases.map(async ([found, given, options], at) => {
      const [id, dataDirectory] = [`r1-${at}`, temporaryDirectory()];
      const text = given.replace('"r1"', `"${id}"`);
      writeFileSync(join(dataDirectory, 'endpoints.json'), readFileSync(join(saved, 'endpoints.json')));
      writeFileSync(join(dataDirectory, 'model.json'), text);
      const { client, alarms } = await router(t, cluster, { id, dataDirectory, ...options });
      t.deepEqual([client.model.size, client.stale], [0, null]);
      await inSync(t, cluster, client);
      t.like(alarms, [{ code: 'router.model.ignored', details: [found] }]);
      await client.close();
      t.is(readFileSync(join(dataDirectory, 'model.ignored.json'), 'utf8'), text);
      t.deepEqual(idsIn(join(dataDirectory, 'model.json')), ['web']);
    }),
  );
  await eventually(() => cluster.alerts('router.model.ignored').length === cases.length, { what: 'the alerts' });
});

test('when a new timeline removes entities, the router keeps a copy of the previous model, including unsaved changes', async (t) => {
  const cluster = await clusterFor(t, { controllers: ['n1'] });
  const { entity } = cluster.put('service', 'old');
  const { client, directory, alarms } = await liveRouter(t, cluster);
  cluster.source.begin({ timeline: { id: 'migrated', epoch: 2 } });
  cluster.put('service', 'new');
  await inSync(t, cluster, client);
  cluster.source.begin({ timeline: { id: 'restored', epoch: 3 }, entities: [entity] });
  cluster.put('service', 'after');
  await inSync(t, cluster, client);
  await eventually(() => alarms.some(({ code }) => code === 'router.model.kept'), { what: 'the alarm' });
  await client.close();
  t.false(existsSync(join(directory, 'model.epoch-1.json')));
  t.deepEqual(idsIn(join(directory, 'model.epoch-2.json')), ['new', 'old']);
  t.deepEqual(idsIn(join(directory, 'model.json')), ['after', 'old']);
});

function saverOf(directory: string) {
  const [clock, model, source] = [new ManualClock(), new RouterModel(), new ModelSource()];
  const options = { cluster: 'test', router: 'r1', scope: 'whole', directory, ageMaxMs: dayMs } as const;
  const alarms: string[] = [];
  const raise = ({ code }: { readonly code: string }) => void alarms.push(code);
  const saver = new ModelSaver({ ...options, model, clock, finding: { found: 'missing' }, raise });
  const hold = (epoch: number, ids: readonly string[]): void => {
    source.begin({ timeline: { id: `t${epoch}`, epoch }, entities: [] });
    for (const id of ids) source.put('service', id);
    saver.reloading(() => model.replace([...source.entities.values()], source.position, null));
    saver.marked({ id: '1-a', index: 7 });
    saver.changed('cluster-id');
  };
  const read = () => readModelFile({ ...options, list: null, now: clock.wallMs() });
  return { saver, clock, alarms, hold, read };
}

test('the age of a saved model counts from the last answer of a controller, not from the last change', async (t) => {
  const { saver, clock, hold, read } = saverOf(temporaryDirectory());
  hold(
    1,
    Array.from({ length: 1_200 }, (_, at) => `s${at}`),
  );
  await saver.close();
  clock.advance(30 * dayMs);
  const liveAt = clock.wallMs();
  saver.confirmed(liveAt);
  clock.advance(dayMs / 2);
  await saver.close();
  t.like(await read(), { found: 'model', copy: { liveAt, entities: { length: 1_200 } } });
  clock.advance(dayMs);
  t.is((await read()).found, 'too-old');
});

test('every reload that removes entities keeps a file, and only the files of ordinary reloads are pruned', async (t) => {
  const directory = temporaryDirectory();
  const { saver, hold } = saverOf(directory);
  for (let epoch = 1; epoch <= 8; epoch += 1) {
    hold(epoch, [`lost-${epoch}`]);
    t.true(saver.keep('lost'));
    hold(epoch, [`previous-${epoch}`]);
    hold(epoch, [`epoch-${epoch}`]);
    await saver.close();
  }
  const held = (kind: string) =>
    readdirSync(directory)
      .flatMap((name) => (name.startsWith(`model.${kind}-`) ? idsIn(join(directory, name)) : []))
      .map((id) => id.replace(`${kind}-`, ''))
      .sort()
      .join('');
  t.deepEqual(['lost', 'epoch', 'previous'].map(held), ['12345678', '1234567', '45678']);
});

test('a router reports a lost model across restarts until it is settled, and keeps the file afterwards', async (t) => {
  const directory = temporaryDirectory();
  const { saver, hold } = saverOf(directory);
  hold(1, ['precious']);
  saver.keep('lost');
  const { kept } = saverOf(directory).saver;
  t.like(kept.report(), [{ reason: 'lost', history: { id: '1-a', index: 7 } }]);
  const file = kept.report()[0]?.file ?? '';
  kept.settle(file);
  t.deepEqual([saverOf(directory).saver.kept.report(), idsIn(join(directory, file))], [[], ['precious']]);
});

test('a damaged mark makes the saved model unusable, so that it cannot look like a loss', async (t) => {
  const path = join(temporaryDirectory(), 'model.json');
  const { saver, hold, read } = saverOf(join(path, '..'));
  hold(1, ['web']);
  await saver.close();
  t.like(await read(), { copy: { history: { id: '1-a', index: 7 } } });
  writeFileSync(path, readFileSync(path, 'utf8').replace('"1-a"', '"1-b"'));
  t.like(await read(), { found: 'damaged', copy: undefined });
});

test('if the previous copy cannot be written, the saved model is not overwritten', async (t) => {
  const directory = temporaryDirectory();
  const { saver, hold, alarms } = saverOf(directory);
  hold(1, ['precious']);
  await saver.close();
  mkdirSync(join(directory, 'model.epoch-1.json'));
  hold(2, []);
  await saver.close();
  t.deepEqual([alarms, idsIn(join(directory, 'model.json'))], [['router.model.unsaved'], ['precious']]);
});
