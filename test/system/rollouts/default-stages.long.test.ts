/** What the commands do if nobody has set a policy or an option. Real controllers and router clients. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import * as fc from 'fast-check';
import { connectRouter, type RouterClient } from '../../../messaging/index.js';
import { eventually } from '../../../messaging/testing/wait.js';
import { productDefaults, quorateOn } from '../../support/cli.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { drawn } from '../../support/texts.js';
import { fileOf, fleet, ids, routersWith, startPolicyFleet } from './policy-fleet.js';

const harmful = 666;
let world: Awaited<ReturnType<typeof startPolicyFleet>>;
const withEnv = (env: Readonly<Record<string, string>>) =>
  quorateOn(world.cluster, { timeoutMs: 90_000, env: { ...productDefaults, ...env } });
const plain = (line: string) => withEnv({})(line);
/** The stages of a dry run, or null if the change would be written at once. */
const stagesOf = async (running: ReturnType<typeof plain>) => {
  const { code, stdout, stderr } = await running;
  if (code !== 0) throw new Error(stderr);
  const stages: { routers: string[] }[] | undefined = JSON.parse(stdout).stages;
  return stages?.map(({ routers }) => routers) ?? null;
};
const reset = () => world.quorate(`apply -f ${fleet(80)} --wait`);
const viewOf = async (router: string) =>
  (await world.api.request('routers.list', {})).routers.find(({ id }) => id === router);
function tableOf(rows: readonly string[]): string {
  const file = join(temporaryDirectory('table'), 'routers.csv');
  writeFileSync(file, `${rows.join('\n')}\n`);
  return file;
}
const lastRollout = async () => (await world.api.request('rollout.get', {})).rollout?.id;

test.before(async () => {
  world = await startPolicyFleet(1, { health: (port) => port !== harmful });
});
test.beforeEach(async (t) => t.like(await reset(), { code: 0 }));
test.after.always(() => world.end());

test.serial('a harmful change reaches one router, by `apply` and by `model update`', async (t) => {
  for (const line of [`apply -f ${fleet(harmful)}`, `model update config web --set data.port=${harmful}`]) {
    world.loaded.length = 0;
    const { code, stdout, stderr } = await plain(line);
    t.is(code, 1);
    t.regex(stdout, /bake time 30 s/);
    t.regex(stderr, /rollout-failed/);
    t.is(new Set(world.loaded.flatMap(([id, port]) => (port === harmful ? id : []))).size, 1);
  }
});

test.serial('a harmless change completes, and its undo has stages unless they are turned off', async (t) => {
  const file = fileOf('rollout: {bake: 50ms}');
  t.regex((await plain(`apply -f ${fleet(81)} --config ${file} --no-wait`)).stdout, /2 stages.*is complete/s);
  t.deepEqual([...world.ports.values()], [81, 81, 81]);
  const rollout = await lastRollout();
  const undo = `model undo ${await world.lastChange()}`;
  t.regex((await plain(`${undo} --dry-run`)).stdout, /2 stages.*In an emergency, `--stages none`.*`--now`/s);
  t.like(await plain(`${undo} --yes --stages none`), { code: 0 });
  t.deepEqual([...world.ports.values()], [80, 80, 80], 'the undo has waited for the routers');
  t.is(await lastRollout(), rollout);
});

test.serial('the flag wins over the policy and the variable, and those over the config file', async (t) => {
  const line = `apply -f ${fleet(82)} --dry-run --json --config ${fileOf('rollout: {stages: 2}')}`;
  const first = async (env: Record<string, string>, flags = '') => (await stagesOf(withEnv(env)(line + flags)))?.[0];
  t.deepEqual(await first({}), ids.slice(0, 2));
  t.deepEqual(await first({ QUORATE_STAGES: '@edge-3' }), ['edge-3']);
  t.is(await first({ QUORATE_STAGES: 'none' }), undefined);
  t.is(await first({}, ' --stages none'), undefined);
  t.deepEqual(await first({ QUORATE_STAGES: 'none' }, ' --stages @edge-2'), ['edge-2']);
  t.like(await withEnv({ QUORATE_STAGES: '2' })('rollout policy set --stages 1'), { code: 0 });
  t.teardown(() => world.quorate('rollout policy clear').then(() => undefined));
  t.deepEqual(await first({ QUORATE_STAGES: 'none' }), ['edge-1']);
});

test.serial('a stage that excludes routers is refused if it misses them by a slip', async (t) => {
  await world.quorate('model update router edge-2 --tag region=south');
  await world.quorate('model update router edge-3 --tag region=south');
  const web = fileOf('{kind: config, name: web, spec: {type: web.v1, data: {port: 85}}}');
  const run = (stages: string) => plain(`apply -f ${web} --dry-run --json --stages ${stages}`);
  for (const slip of ['regoin!=south', 'region!=South', 'region!="south"', '!Region'])
    t.regex((await run(slip)).stderr, /check-failed.*but the router edge-2 has/, slip);
  t.deepEqual(await stagesOf(run('region!=south')), [['edge-1'], ['edge-2', 'edge-3']]);
  t.deepEqual(await stagesOf(run('region!=west')), [ids]);
});

test.serial('files can stop one router, but not several', async (t) => {
  const disabled = fileOf(...routersWith('configs: [web], disabled: true'));
  const stripped = fileOf(...routersWith('configs: []'));
  for (const line of [`apply -f ${disabled}`, `apply -f ${stripped}`, `model update -f ${stripped}`]) {
    const before = await world.lastChange();
    t.regex((await plain(line)).stderr, /3 online routers.*check-failed.*--stages none/s, line);
    t.is(await world.lastChange(), before);
  }
  t.like(await plain(`apply -f ${stripped} --stages none`), { code: 0 });
  await reset();
  t.like(await plain(`apply -f ${fileOf(routersWith('configs: []')[0] ?? '')}`), { code: 0 });
});

test.serial('an import cannot stop several routers without `--stages none`', async (t) => {
  for (const id of ids) t.like(await plain(`model delete router ${id} --yes`), { code: 0 });
  const table = (isDisabled: boolean) =>
    fileOf(`name,id,disabled\n${ids.map((id) => `${id},${id},${isDisabled}`).join('\n')}\n`);
  const line = `import ${table(true)} --kind router --dry-run`;
  t.regex((await plain(line)).stderr, /check-failed.*--stages none/s);
  t.like(await plain(`${line} --stages none`), { code: 0 });
  t.like(await withEnv({ QUORATE_STAGES: 'none' })(line), { code: 0 });
  t.regex((await plain(`${line} --stages 1`)).stderr, /must be none/);
  t.like(await plain(`import ${table(false)} --kind router --dry-run`), { code: 0 });
});

test.serial('`create` and `import` do not give running routers their first config together', async (t) => {
  const { cluster } = world;
  for (const [name, command] of [
    ['created', 'model create router -f'],
    ['imported', 'import --yes --kind router'],
  ]) {
    const [running, unknown] = [
      [`${name}-1`, `${name}-2`],
      [`${name}-3`, `${name}-4`],
    ];
    const line = (routers: readonly string[]) =>
      `${command} ${tableOf(['name,id,configs', ...routers.map((id) => `${id},${id},web`)])}`;
    const copy = `${fileOf()}.json`;
    await world.quorate(line(running));
    await world.quorate(`export --file ${copy}`);
    for (const id of running) await world.api.request('model.delete', { kind: 'router', id });
    const clients: RouterClient[] = [];
    for (const id of running) {
      const router = await connectRouter({
        cluster: cluster.name,
        servers: [cluster.natsUrl],
        id,
        dataDirectory: temporaryDirectory(id),
      });
      clients.push(router);
      router.onConfig('web.v1', { apply: () => undefined });
      await eventually(async () => (await viewOf(id))?.applied?.configTypes !== undefined, {
        what: `the report of ${id}`,
      });
    }
    t.regex((await plain(line(running))).stderr, /2 running routers.*check-failed.*apply -f.*--stages none/s);
    t.like(await plain(line(unknown)), { code: 0 }, 'a first set-up');
    const wayOut = name === 'created' ? `${line(running)} --stages none` : `import ${copy} --yes`;
    t.like(await plain(wayOut), { code: 0 });
    await Promise.all(clients.map((router) => router.close()));
    for (const id of [...running, ...unknown]) await world.api.request('model.delete', { kind: 'router', id });
  }
});

test.serial('routers are not enabled together with data that none has tried', async (t) => {
  const disableAll = async () => {
    for (const id of ids) t.like(await world.quorate(`model update router ${id} --set disabled=true`), { code: 0 });
  };
  const areBack = () =>
    eventually(async () => (await Promise.all(ids.map(viewOf))).every((view) => view?.online), {
      what: 'the return',
    });
  await disableAll();
  await world.quorate('model update config web --set data.port=87');
  await world.quorate('model create config --name spare --set type=web.v1');
  const switched = (isDisabled: boolean) => fileOf(...routersWith(`configs: [spare], disabled: ${isDisabled}`));
  t.like(await plain(`apply -f ${switched(true)}`), { code: 0 });
  t.regex((await plain(`apply -f ${switched(false)}`)).stderr, /load the config spare together/);
  t.like(await plain(`apply -f ${fleet(80)}`), { code: 0 }, 'the data is what they had');
  await areBack();
  await disableAll();
  const refusal = /enables edge-1, edge-2, edge-3, .* config web.*check-failed.*`quorate (.+?=false).*--stages none/s;
  t.regex((await plain(`apply -f ${fleet(harmful)}`)).stderr, refusal);
  t.like(await plain(`model update config web --set data.port=${harmful}`), { code: 0 });
  for (const id of ids) await world.quorate(`model update router ${id} --tag opens=monday`);
  const [, remedy = ''] = refusal.exec((await plain(`apply -f ${fleet(harmful)}`)).stderr) ?? [];
  t.is((await plain(`${remedy} --no-wait`)).code, 0);
  await eventually(async () => (await viewOf('edge-1'))?.applied?.rejectedCount === 1, { what: 'the rejection' });
  t.regex((await plain(`apply -f ${fleet(harmful)}`)).stderr, /enables edge-2, edge-3, /);
  t.like(await plain(`apply -f ${fleet(86)} --bake 50ms`), { code: 0 });
  await areBack();
});

test.serial('a paused rollout stays paused if its command is run again', async (t) => {
  const line = `apply -f ${fleet(83)} --bake 50ms`;
  const update = 'model update config web --set data.port=83 --bake 50ms';
  for (const command of [line, update]) {
    t.like(await plain(`${command} --until-stage 1`), { code: 0 });
    for (const flags of ['', ' --until-stage 2', ' --detach'])
      t.regex((await plain(command + flags)).stderr, /paused after stage 1.*rollout resume/s);
    t.regex((await plain(`${command} --until-stage 1`)).stdout, /is paused/);
    t.deepEqual([...world.ports.values()].sort(), [80, 80, 83]);
    t.notRegex(
      (await plain('model update config web --set data.port=84')).stderr,
      /--stages none/,
      'that flag would not help',
    );
    t.like(await plain('rollout resume'), { code: 0 });
    await reset();
  }
});

test.serial('a change that needs no stages is awaited, unless it is detached', async (t) => {
  const tag = (floor: number) => `model update router edge-1 --tag floor=${floor} --json`;
  t.like(JSON.parse((await plain(tag(1))).stdout), { routers: { counts: { applied: 1 } } });
  t.false('routers' in JSON.parse((await plain(`${tag(2)} --detach`)).stdout));
});

test.serial('a repeated update under its request id has the same result', async (t) => {
  await world.quorate('model create config --name own --set type=web.v1 --set data.port=1');
  await world.quorate('model update router edge-1 --set configs=[own] --wait');
  const line = 'model update config own --set data.port=2 --if-version 1 --request-id only-once --json';
  const [first, second] = [await plain(line), await plain(line)];
  t.deepEqual([first.code, second.code], [0, 0], second.stderr);
  t.deepEqual(JSON.parse(second.stdout).entity, JSON.parse(first.stdout).entity);
});

test.serial('for drawn fleets, new data is staged or written at once as the manual says', async (t) => {
  const { cluster } = world;
  const pool = ['tester', 'away', 'plain', 'plainAway', 'new'].flatMap((kind) => [`${kind}-1`, `${kind}-2`]);
  const kindOf = (id: string) => id.slice(0, -2);
  for (const id of pool.filter((each) => kindOf(each) !== 'new')) {
    const options = { cluster: cluster.name, servers: [cluster.natsUrl], id, dataDirectory: temporaryDirectory(id) };
    const router = await connectRouter(options);
    t.teardown(() => router.close());
    if (!id.startsWith('plain')) router.onConfig('web.v1', { apply: () => undefined });
    await router.whenLive();
    await eventually(async () => id.startsWith('plain') || (await viewOf(id))?.applied?.configTypes !== undefined, {
      what: `the report of ${id}`,
    });
    if (!/away/i.test(id)) continue;
    await router.close();
    await eventually(async () => (await viewOf(id))?.online === false, { what: `${id} to be offline` });
  }
  const filesOf = (users: readonly string[], port: number) =>
    fileOf(
      `{kind: config, name: drawn, spec: {type: web.v1, data: {port: ${port}}}}`,
      ...pool.map((id) => `{kind: router, name: ${id}, spec: {configs: [${users.includes(id) ? 'drawn' : ''}]}}`),
    );
  const property = fc.asyncProperty(fc.subarray(pool, { maxLength: 4 }), async (users) => {
    t.like(await world.quorate(`apply -f ${filesOf(users, 1)} --wait`), { code: 0 });
    const line = `apply -f ${filesOf(users, 2)} --dry-run --json`;
    const has = (kind: string) => users.length > 1 && users.some((id) => kindOf(id) === kind);
    if (has('tester')) t.deepEqual((await stagesOf(plain(line)))?.[0]?.map(kindOf), ['tester'], users.join());
    else if (has('away')) t.deepEqual((await stagesOf(plain(line)))?.[0], [], users.join());
    else t.is(await stagesOf(plain(line)), null, users.join());
    t.is(await stagesOf(plain(`${line} --stages none`)), null);
  });
  await fc.assert(property, drawn(40));
});

test.serial('a command disables one router at once, and several only with `--stages none`', async (t) => {
  const rollout = await lastRollout();
  const line = `model update -f ${fileOf(...routersWith('configs: [web], disabled: true'))}`;
  const before = await world.lastChange();
  t.regex((await plain(line)).stderr, /check-failed.*--stages none/s);
  t.is(await world.lastChange(), before);
  t.like(await plain('model update router edge-1 --set disabled=true'), { code: 0 });
  t.like(await plain(`${line} --stages none`), { code: 0 });
  t.is(await lastRollout(), rollout);
});
