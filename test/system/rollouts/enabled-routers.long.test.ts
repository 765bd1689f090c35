/** Several routers do not load untried data together when they are enabled. Real controllers and router clients. */

import test, { type ExecutionContext } from 'ava';
import * as fc from 'fast-check';
import { connectRouter } from '../../../messaging/index.js';
import { outputOf, productDefaults, quorateOn } from '../../support/cli.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { drawn } from '../../support/texts.js';
import { eventually } from '../../support/wait.js';
import { fileOf } from './policy-fleet.js';

const sleepers = ['sleeper-1', 'sleeper-2', 'sleeper-3'];
/** Only the first shows that the data is harmless. `plain` has no handler. */
const witnesses = ['healthy', 'ill', 'plain', 'away'];
interface Draw {
  readonly command: string;
  /** What `model update` sets. */
  readonly spec: string;
  readonly enabled: readonly string[];
  /** The witnesses that have the config. */
  readonly users: readonly string[];
  /** The routers were disabled with the port 1. */
  readonly port: number;
}

const routerOf = (id: string, spec: string) => `{kind: router, id: ${id}, name: ${id}, spec: {${spec}}}`;

/** @param health null for a router without a handler */
async function startRouter(t: ExecutionContext, cluster: TestCluster, id: string, health: (() => boolean) | null) {
  const dataDirectory = temporaryDirectory(id);
  const router = await connectRouter({ cluster: cluster.name, servers: [cluster.natsUrl], id, dataDirectory });
  t.teardown(() => router.close());
  if (health) router.onConfig('web.v1', { apply: () => undefined, health, healthIntervalMs: 20, probationMs: 0 });
  await router.whenLive();
  const hasReported = async () =>
    (await cluster.api.request('routers.list', {})).routers.find((view) => view.id === id)?.applied?.configTypes;
  if (health) await eventually(hasReported, { what: `the report of ${id}` });
  return router;
}

test('for drawn writes, routers are enabled together only with data that they had, or that a healthy router runs', async (t) => {
  t.timeout(180_000);
  const cluster = await startCluster({ controllers: 1 });
  t.teardown(() => cluster.end());
  const [atOnce, byDefault] = [quorateOn(cluster), quorateOn(cluster, { env: productDefaults })];
  const views = async () => (await cluster.api.request('routers.list', { verdicts: true })).routers;
  let isIll = false;
  for (const id of [...sleepers, ...witnesses]) {
    const router = await startRouter(t, cluster, id, id === 'plain' ? null : () => id !== 'ill' || !isIll);
    if (id === 'away' || sleepers.includes(id)) await router.close();
  }

  const arrange = async (users: readonly string[], port: number, isDisabled: boolean) => {
    const file = fileOf(
      '{kind: configType, name: web.v1, spec: {schema: {}}}',
      `{kind: config, name: web, spec: {type: web.v1, data: {port: ${port}}}}`,
      ...sleepers.map((id) => routerOf(id, `configs: [web], disabled: ${isDisabled}`)),
      ...witnesses.map((id) => routerOf(id, `configs: [${users.includes(id) ? 'web' : ''}]`)),
    );
    t.like(await atOnce(`apply -f ${file} --overwrite --wait`), { code: 0 });
  };
  const setIll = (wanted: boolean) => {
    isIll = wanted;
    const isReported = async () => (await views()).some(({ applied }) => applied?.health?.healthy === false) === wanted;
    return eventually(isReported, { what: 'the report of the health' });
  };
  const draws = fc.record<Draw>({
    command: fc.constantFrom('apply', 'model update'),
    spec: fc.constantFrom('disabled: false', 'configs: [web], disabled: false'),
    enabled: fc.shuffledSubarray(sleepers, { minLength: 1 }),
    users: fc.subarray(witnesses, { maxLength: 2 }),
    port: fc.constantFrom(1, 2, 3),
  });
  const property = fc.asyncProperty(draws, async ({ command, spec, enabled, users, port }) => {
    await setIll(false);
    await arrange(users, 1, false);
    await arrange(users, 1, true);
    await arrange(users, port, true);
    await setIll(users.includes('ill'));
    const given = command === 'apply' ? 'configs: [web], disabled: false' : spec;
    const line = `${command} -f ${fileOf(...enabled.map((id) => routerOf(id, given)))} --no-wait`;
    const { code, stderr } = await byDefault(line);
    if (enabled.length < 2 || port === 1 || users.includes('healthy')) return void t.is(code, 0, stderr);
    t.regex(
      stderr,
      /would load the config web together.*check-failed.*--stages none/s,
      JSON.stringify({ command, users }),
    );
    t.like(await byDefault(`${line} --stages none`), { code: 0 });
  });
  const examples = witnesses.map((id): [Draw] => [
    { command: 'model update', spec: 'disabled: false', enabled: sleepers, users: [id], port: 2 },
  ]);
  await fc.assert(property, { ...drawn(16), examples });
});

test('a copy of a model does not disable several running routers', async (t) => {
  const [source, cluster] = [await startCluster({ controllers: 1 }), await startCluster({ controllers: 1 })];
  t.teardown(() => Promise.all([source.end(), cluster.end()]));
  const quorate = quorateOn(cluster, { env: productDefaults });
  const copy = `${fileOf()}.json`;
  await quorateOn(source)(`apply -f ${fileOf(...sleepers.map((id) => routerOf(id, 'disabled: true')))}`);
  await quorateOn(source)(`export --file ${copy}`);
  t.like(await quorate(`import ${copy} --dry-run`), { code: 0 }, 'none of them runs');
  for (const id of sleepers) await startRouter(t, cluster, id, () => true);
  t.regex((await quorate(`import ${copy} --yes`)).stderr, /3 online routers.*check-failed.*--stages none/s);
  t.like(await quorate(`import ${copy} --yes --stages none`), { code: 0 });
});

test('sites with their own configs need one canary, also under a new leader', async (t) => {
  t.timeout(180_000);
  const cluster = await startCluster({ controllers: 1 });
  t.teardown(() => cluster.end());
  const quorate = quorateOn(cluster, { env: productDefaults });
  const apply = (port: number, disabled: readonly string[], flags = '') => {
    const file = fileOf(
      '{kind: configType, name: web.v1, spec: {schema: {}}}',
      ...sleepers.map((id) => `{kind: config, name: ${id}, spec: {type: web.v1, data: {site: ${id}, port: ${port}}}}`),
      ...sleepers.map((id) => routerOf(id, `configs: [${id}], disabled: ${disabled.includes(id)}`)),
    );
    return quorate(`apply -f ${file}${flags}`);
  };
  const [canary = '', ...others] = sleepers;
  await apply(1, []);
  for (const id of others) await (await startRouter(t, cluster, id, () => true)).close();
  await startRouter(t, cluster, canary, () => true);
  t.like(await apply(1, sleepers, ' --stages none'), { code: 0 });
  t.like(await apply(1, [], ' --dry-run'), { code: 0 }, 'they had this data');
  const refusal = /would load their configs of the type web\.v1 together/;
  t.regex((await apply(2, [])).stderr, refusal, 'new data in the same change');
  t.like(await apply(2, sleepers), { code: 0 });
  t.regex((await apply(2, [])).stderr, refusal, 'data of an earlier change');

  await cluster.restart(await cluster.leader());
  await cluster.leader();
  await outputOf(apply(2, others));
  await eventually(async () => (await apply(2, [], ' --dry-run')).code === 0, {
    what: 'the canary',
    timeoutMs: 90_000,
  });
  t.like(await apply(2, []), { code: 0 });
});
