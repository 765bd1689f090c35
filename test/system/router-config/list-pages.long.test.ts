import test from 'ava';
import * as fc from 'fast-check';
import { allRouters, routersWithPrefix } from '../../../console/client/read-routers.js';
import { jsonBytes } from '../../../messaging/util/json-size.js';
import type { ApiResult } from '../../../messaging/wire/schemas/api.js';
import { pageBytesMax } from '../../../node/server/limits/answers.js';
import { outputOf, quorateWith } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { createFleet, type Fleet, fleetRouterId } from '../../support/fleet.js';
import { testSeed } from '../../support/seed.js';
import { once } from '../../support/shared-setup.js';
import { drawn } from '../../support/texts.js';
import { eventually } from '../../support/wait.js';

const types = Array.from({ length: 24 }, (_, at) => `program-${at}.v1`);
const longestId = 'z'.repeat(64);

/** The reports of `large` and `small` grow with their programs. `mute` reports nothing, so only its verdicts are large. */
const [small = 1, large = 12] = await fc.sample(fc.integer({ min: 1, max: 12 }), { seed: testSeed(), numRuns: 2 });
const groups = [
  { prefix: 'large', routers: 90, given: 12 + large, reports: true },
  { prefix: 'mute', routers: 150, given: types.length, reports: false },
  { prefix: 'small', routers: 150, given: small, reports: true },
];
const known = groups.flatMap(({ prefix, routers }) =>
  Array.from({ length: routers }, (_, at) => fleetRouterId(at, prefix)),
);
const missing = ['a', 'large-00040-spare', 'mute', longestId];

const fleets: Fleet[] = [];
const started = once(async () => {
  const cluster = await startCluster({ standalone: true });
  const create = (kind: 'configType' | 'config' | 'router', name: string, spec: Record<string, unknown>) =>
    cluster.api.request('model.create', { kind, id: name, name, spec });
  for (const [at, type] of types.entries()) {
    await create('configType', type, { schema: {} });
    await create('config', `config-${at}`, { type, data: {} });
  }
  for (const id of missing) await create('router', id, {});
  for (const { prefix, routers, given, reports } of groups) {
    const configType = types.slice(0, given);
    for (let at = 0; at < routers; at += 1)
      await create('router', fleetRouterId(at, prefix), { configs: configType.map((_, index) => `config-${index}`) });
    const target = { cluster: cluster.name, servers: [cluster.natsUrl] };
    const fleet = createFleet({ ...target, prefix, routers, scope: 'own', ...(reports && { configType }) });
    fleets.push(fleet);
    await fleet.start(120_000);
  }
  const reporting = async () =>
    (await allRouters(cluster.api)).filter(({ id, applied }) => id < 'm' && applied?.programs).length;
  await eventually(async () => (await reporting()) === 90, { what: 'the large reports', timeoutMs: 120_000 });
  return cluster;
});

test.after.always(async () => {
  await Promise.all(fleets.map((fleet) => fleet.end()));
  await (await started()).end();
});

test.serial('a page ends at its limit, or with the router that reaches the size of a page', async (t) => {
  t.timeout(300_000);
  const { api } = await started();
  const request = fc.record({
    after: fc.oneof(fc.constantFrom('', 'm', 'n'), fc.constantFrom(...known)),
    limit: fc.oneof(fc.integer({ min: 1, max: 100 }), fc.constantFrom(500, 1_000)),
    missing: fc.boolean(),
    verdicts: fc.boolean(),
  });
  let endedBySize = 0;
  const property = fc.asyncProperty(request, async (params) => {
    const { routers, more } = await api.request('routers.list', params);
    const rest = [...known, ...(params.missing ? missing : [])].filter((id) => id > params.after).sort();
    t.deepEqual(
      routers.map(({ id }) => id),
      rest.slice(0, Math.min(routers.length, params.limit)),
    );
    t.is(more, routers.length < rest.length);
    const bytesOf = (views: readonly object[]) => views.reduce((sum, view) => sum + jsonBytes(view), 0);
    t.true(bytesOf(routers.slice(0, -1)) < pageBytesMax);
    if (bytesOf(routers) >= pageBytesMax) endedBySize += 1;
    // A page with verdicts also ends when its time is over.
    else if (!params.verdicts) t.is(routers.length, Math.min(rest.length, params.limit));
  });
  const whole = [false, true].map((verdicts) => [{ after: '', limit: 1_000, missing: true, verdicts }] as const);
  await fc.assert(property, { ...drawn(60), examples: whole.map((each) => [...each]) });
  t.true(endedBySize > 0);
});

test.serial('the pages of what routers run cover each router once', async (t) => {
  t.timeout(300_000);
  const { api } = await started();
  const property = fc.asyncProperty(fc.integer({ min: 20, max: 1_000 }), async (limit) => {
    const covered: string[] = [];
    for (let after: string | undefined = '', more = true; more;) {
      const page: ApiResult<'routers.list'> = await api.request('routers.list', { configs: {}, after, limit });
      covered.push(...new Set(page.configs?.rows.flatMap(({ routers }) => routers)));
      [after, more] = [page.configs?.last, page.more];
    }
    t.deepEqual(covered.sort(), known);
  });
  await fc.assert(property, drawn(5));
});

test.serial('routers are found by the start of their ids, on any page', async (t) => {
  t.timeout(300_000);
  const cluster = await started();
  const prefix = fc
    .tuple(fc.constantFrom(...known, ...missing), fc.nat(12))
    .map(([id, cut]) => id.slice(0, Math.max(0, id.length - cut)));
  const property = fc.asyncProperty(prefix, fc.integer({ min: 1, max: 200 }), async (start, limit) => {
    t.deepEqual(
      (await routersWithPrefix(cluster.api, start, limit)).map(({ id }) => id),
      known.filter((id) => id.startsWith(start)).slice(0, limit),
    );
  });
  await fc.assert(property, { ...drawn(40), examples: [[longestId, 1]] });
  // Completion has a time limit, so a slow machine may need a second attempt.
  const line = `__complete events --nats ${cluster.natsUrl} --cluster ${cluster.name} --router mute-00001,small-0014`;
  const offered = await eventually(async () => (await outputOf(quorateWith([])(line))).trim(), { what: 'completion' });
  t.deepEqual(
    offered.split('\n'),
    known.slice(-10).map((id) => `mute-00001,${id}`),
  );
});
