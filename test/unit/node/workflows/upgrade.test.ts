/** The upgrade of a member waits for the installation, and relies only on the version that the member then reports. */

import test from 'ava';
import { reservationPrefixes } from '../../../../messaging/wire/identifiers.js';
import { reservationLeaseMs } from '../../../../messaging/wire/schemas/reservation.js';
import { upgrade } from '../../../../node/workflows/upgrade.js';
import { World } from '../../../core/workflows/world.js';

const of = (node: string) => ({ workflow: 'upgrade', node, from: null }) as const;

const run = (world: World, node: string) => world.run(of(node));

const olga = { requestedBy: 'olga', origin: null };

test('the upgrade of a follower succeeds when it restarts with a new version', async (t) => {
  const world = new World();
  world.installLater('c', '0.2.0');
  const operation = await run(world, 'c');
  t.is(operation.state, 'done');
  t.deepEqual(operation.parameters, { ...of('c'), from: { incarnation: 1, version: '0.1.0', protocolMax: 1 } });
  t.regex(operation.verifications[0]?.detail ?? '', /it runs version 0.2.0, .*; before: version 0.1.0/);
  t.is(world.leader, 'a');
});

test('the upgrade of the leader moves leadership to another member', async (t) => {
  const world = new World();
  world.installLater('a', '0.2.0');
  const operation = await run(world, 'a');
  t.is(operation.state, 'done');
  t.not(world.leader, 'a');
});

test('an upgrade fails if the member restarts with its old version', async (t) => {
  const world = new World();
  world.installLater('c', '0.1.0');
  const operation = await run(world, 'c');
  t.is(operation.state, 'failed');
  t.regex(operation.error?.message ?? '', /c still has the old version: version 0.1.0/);
});

test('an upgrade that waits for the installation tells the operator what to do, and can be cancelled', async (t) => {
  const world = new World();
  const ending = run(world, 'c');
  const detail = () => world.store.record('operation', 'operation-1')?.operation.steps[1]?.detail ?? '';
  await world.clock.until(() => detail() !== '', 'it says what it waits for');
  t.is(detail(), 'stop c, install the new version, and start it with the same command; it still runs 0.1.0');
  const other = world.controller('a').engine.start({ workflow: 'transfer', to: 'b' }, { ...olga, id: 'operation-2' });
  await t.throwsAsync(other, { message: /is waiting for olga to restart c/ });
  const cancelled = world.controller('a').engine.cancel('operation-1', olga);
  t.is((await ending).state, 'cancelled');
  t.like((await cancelled).cancellation, { by: 'olga' });
  t.true(upgrade.steps.every(({ noReturn }) => noReturn === undefined));
});

test('a reservation lasts while it is renewed, and is cancelled one lease after its holder has died', async (t) => {
  const world = new World();
  const id = `${reservationPrefixes.host}1`;
  const diesAt = world.clock.now() + 2 * reservationLeaseMs;
  world.keyReport = () => ({
    report: { state: 'working', sentence: '' },
    ageMs: Math.max(0, world.clock.now() - diesAt),
  });
  const starting = world.controller('a').engine.start(of('c'), { ...olga, id });
  await world.clock.until(() => world.store.record('operation', id)?.operation.state === 'cancelled', 'the lease ends');
  await starting;
  t.is(Math.round((world.clock.now() - diesAt) / reservationLeaseMs), 1);
});
