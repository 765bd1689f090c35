/** With the default stages and wait, a stored selector survives every way in which the model is read and written. */
import { writeFileSync } from 'node:fs';
import test from 'ava';
import { productDefaults, quorateOn } from '../../support/cli.js';
import { eventually } from '../../support/wait.js';
import { fileOf, ids, startPolicyFleet } from './policy-fleet.js';

const { cluster, api, quorate: atOnce, ports, loaded, lastChange, end } = await startPolicyFleet(1);
test.after.always(end);
const quorate = quorateOn(cluster, { env: productDefaults, timeoutMs: 90_000 });

const type = '{kind: configType, name: web.v1, spec: {schema: {}}}';
const web = (routers: string) =>
  `{kind: config, name: web, routers: "${routers}", spec: {type: web.v1, data: {port: 80}}}`;
const routers = (first: string) =>
  ids.map((id, at) => `{kind: router, name: ${id}, tags: {region: ${at === 0 ? first : 'north'}}}`);
/** Longer than one tag. */
const selector = `region in (north, ${Array.from({ length: 200 }, (_, at) => `zone ${at}`).join(', ')})`;
const changesOf = async (file: string) => JSON.parse((await quorate(`diff -f ${file} --json`)).stdout).changes;

test.serial('storing the selector of an earlier model needs no stages, and reloads no router', async (t) => {
  await atOnce(`apply -f ${fileOf(type, web('all'), ...routers('north'))}`);
  await atOnce('model update config web --tag quorate.routers-');
  await eventually(
    async () => ports.size === 3 && (await api.request('routers.rollout', { prompt: true })).counts.applied === 3,
    { what: 'reports' },
  );
  const compared = await quorate(`diff -f ${fileOf(web(selector), ...routers('north'))} --routers`);
  t.is(compared.code, 0, compared.stdout);
  t.regex(compared.stderr, /the selector of web is in effect, but not stored/);
  t.is((await quorate(`diff -f ${fileOf(web('region=north'), ...routers('south'))}`)).code, 1);
  const loads = loaded.length;
  const { code, stdout, stderr } = await quorate(`apply -f ${fileOf(web(selector))}`);
  t.is(code, 0, stderr);
  t.regex(stdout, /~ config web: routers \(none\) -> region in \(north/);
  t.notRegex(stdout, /stage/i);
  t.is(loaded.length, loads);
});

test.serial('what export and model get print can be applied without a change', async (t) => {
  for (const ending of ['json', 'yaml', 'csv']) {
    const file = `${fileOf()}.${ending}`;
    t.is((await quorate(`export --file ${file}`)).code, 0);
    t.deepEqual(await changesOf(file), [], ending);
  }
  const file = fileOf();
  writeFileSync(file, (await quorate('model get config web')).stdout);
  t.deepEqual(await changesOf(file), []);
  t.deepEqual(await changesOf(fileOf(...routers('north'))), []);
});

test.serial(
  'the file of the routers moves one out of a selector and back, and an undo restores a selector',
  async (t) => {
    for (const [region, port] of [
      ['south', undefined],
      ['north', 80],
    ] as const) {
      const { code, stderr } = await quorate(`apply -f ${fileOf(...routers(region))}`);
      t.is(code, 0, stderr);
      t.deepEqual(
        ids.map((id) => ports.get(id)),
        [port, 80, 80],
      );
    }
    t.is((await quorate(`apply -f ${fileOf(web('all'), ...routers('north'))}`)).code, 0);
    t.is((await quorate(`model undo ${await lastChange()} --yes`)).code, 0);
    t.deepEqual(await changesOf(fileOf(web(selector))), []);
  },
);

test.serial(
  'a selector that changes in stages with its data is stored at the end, and not after an abort',
  async (t) => {
    const earlier = fileOf(web('region=north'), ...routers('south'));
    t.is((await atOnce(`apply -f ${earlier}`)).code, 0);
    const later = fileOf(web('all').replace('80', '81'), ...routers('south'));
    const apply = `apply -f ${later} --stages 1,100% --bake 1ms`;
    t.is((await quorate(`${apply} --until-stage 1`)).code, 0);
    t.is((await quorate('rollout abort --yes')).code, 0);
    t.deepEqual(await changesOf(earlier), []);
    const { code, stderr } = await quorate(apply);
    t.is(code, 0, stderr);
    t.deepEqual([...ports.values()], [81, 81, 81]);
    t.deepEqual(await changesOf(later), []);
  },
);

test.serial('a router of an export has only the configs that it lists, unlike one of another file', async (t) => {
  const file = `${fileOf()}.json`;
  await atOnce('model update router edge-1 --set configs=[]');
  await atOnce(`export --file ${file}`);
  await atOnce('model update router edge-1 --set configs=[web]');
  t.like(await changesOf(`${file} -f ${fileOf('{kind: router, name: edge-4}')}`), [
    { name: 'edge-1', fields: [{ field: 'spec.configs', before: ['web'], after: undefined }] },
    { name: 'edge-4', fields: [{ field: 'spec.configs', after: ['web'] }] },
  ]);
});
