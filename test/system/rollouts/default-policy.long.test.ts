/** The leader holds a program to the default stages. Real controllers and router clients. */

import test from 'ava';
import type { RequestOptions } from '../../../messaging/clients/api/client.js';
import { createApiClient } from '../../../messaging/clients/api/client.js';
import type { QuorateError } from '../../../messaging/wire/errors.js';
import { newRequestId, nthRequestId } from '../../../messaging/wire/identifiers.js';
import { formatPosition } from '../../../messaging/wire/position.js';
import type { PlannedWrite } from '../../../messaging/wire/schemas/stages.js';
import { productDefaults, quorateOn } from '../../support/cli.js';
import { eventually } from '../../support/wait.js';
import { fileOf, fleet, ids, startPolicyFleet } from './policy-fleet.js';

const world = await startPolicyFleet(3, { health: () => true });
const { cluster, quorate, lastChange } = world;
const program = createApiClient({ connection: cluster.connection, cluster: cluster.name, from: 'program' });
const plain = quorateOn(cluster, { env: productDefaults });
const refused = { code: 'policy-violation' };
const idOf = async (name: string) => (await program.request('model.get', { kind: 'config', name })).entity.id;
const setPort = async (config: string, port: number, options?: RequestOptions) =>
  program.request(
    'model.update',
    { kind: 'config', id: await idOf(config), patch: { spec: { data: { port } } } },
    options,
  );
const siteConfigs = () =>
  quorate(
    `apply --wait -f ${fileOf(
      ...ids.map((id) => `{kind: config, name: ${id}, spec: {type: web.v1, data: {port: 1}}}`),
      ...ids.map((id) => `{kind: router, name: ${id}, spec: {configs: [${id}]}}`),
    )}`,
  );

test.beforeEach(async (t) => t.like(await quorate(`apply -f ${fleet(80)} --wait`), { code: 0 }));
test.after.always(world.end);

test.serial('one request cannot change several routers, unless it has the field that the error names', async (t) => {
  const before = await lastChange();
  const error = await t.throwsAsync<QuorateError>(setPort('web', 81), refused);
  t.regex(error.remedy, /`stages`.*"none".*0\.14\.0.*--i-understand/);
  t.is(await lastChange(), before);
  const { position } = await setPort('web', 81, { stages: 'none' });
  await t.throwsAsync(program.request('model.undo', { change: formatPosition(position) }), refused);
  await t.notThrowsAsync(setPort('web', 82, { overridePolicy: cluster.name }));
  await t.notThrowsAsync(setPort('web', 82), 'the same data changes no router');
});

test.serial('each change counts by itself, and its writes count together, also for a new leader', async (t) => {
  await siteConfigs();
  for (const id of ids) await t.notThrowsAsync(setPort(id, 2));
  for (const isTransferred of [false, true]) {
    const command = newRequestId();
    const port = isTransferred ? 4 : 3;
    await setPort('edge-1', port, { requestId: command });
    if (isTransferred) await cluster.transfer();
    await eventually(async () => (await program.request('routers.rollout', { prompt: true })).counts.applied === 3, {
      what: 'the reports',
    });
    await t.throwsAsync(setPort('edge-2', port, { requestId: nthRequestId(command, 2) }), refused);
    await t.notThrowsAsync(setPort('edge-1', 9, { requestId: nthRequestId(command, 3) }));
  }
});

test.serial(
  "a program's rollout has its own stages, but cannot reach or stop more routers than its first",
  async (t) => {
    const withVersion = async (write: PlannedWrite) => {
      const { entity } = await program.request('model.get', { kind: write.kind, id: write.id });
      return { ...write, version: entity.version };
    };
    const start = async (stages: string[][], given: PlannedWrite[]) => {
      const plan = { stages, writes: await Promise.all(given.map(withVersion)) };
      return program.request('rollout.start', { id: newRequestId(), title: 'own', input: '', bakeMs: 0, plan });
    };
    const stages = [ids.slice(0, 1), ids.slice(1)];
    const data = {
      type: 'updated',
      kind: 'config',
      id: await idOf('web'),
      patch: { spec: { data: { port: 83 } } },
    } as const;
    const stops = ids.map(
      (id, at) =>
        ({ stage: at ? 2 : 1, type: 'updated', kind: 'router', id, patch: { spec: { disabled: true } } }) as const,
    );
    await t.throwsAsync(start(stages, [{ ...data, stage: 1 }]), refused);
    await t.throwsAsync(start(stages, stops), refused);
    for (const started of [
      () => start(stages, [{ ...data, stage: 2, shared: true }]),
      () => start([ids], [{ ...data, stage: 1 }]),
    ])
      t.like(await program.request('rollout.end', { id: (await started()).id, as: 'undone' }), { state: 'undone' });
  },
);

test.serial('`policy set --stages none` turns the default off for every writer, until it is cleared', async (t) => {
  t.regex((await plain('rollout policy show')).stdout, /the default one applies/);
  t.regex((await plain('rollout policy set --stages none --bake 1m')).stderr, /takes no other settings/);
  t.regex((await plain('rollout policy set --stages none')).stdout, /The rollout policy is off/);
  await t.notThrowsAsync(setPort('web', 84));
  t.notRegex((await plain(`apply -f ${fleet(85)} --dry-run`)).stdout, /stages/);
  t.regex((await plain(`apply -f ${fleet(85)} --dry-run --stages 1`)).stdout, /2 stages/);
  await eventually(async () => (await plain('status')).stdout.includes('The rollout policy is off'), {
    what: 'the note',
  });
  t.like(await plain('rollout policy clear'), { code: 0 });
  await t.throwsAsync(setPort('web', 85), refused);
  t.regex((await plain('rollout policy show')).stdout, /cleared it.*turned it off/s);
});

test.serial('the field does not waive a policy that is set', async (t) => {
  await quorate('rollout policy set --stages 1');
  await t.throwsAsync(setPort('web', 86, { stages: 'none' }), refused);
});
