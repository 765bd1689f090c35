/** What keeps the controllers responsive among thousands of routers. One connection plays all the routers. */
import test, { type ExecutionContext } from 'ava';
import { openConnection } from '../../../messaging/nats/connection.js';
import { supportedVersions } from '../../../messaging/wire/protocol.js';
import type { Heartbeat } from '../../../messaging/wire/schemas/router.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { serviceLimits } from '../../../node/server/fleet/routers/limits.js';
import { filterRouters } from '../../../node/server/fleet/routers/sync/slices.js';
import { eventually } from '../../support/wait.js';
import { clusterName, type FakeClusterOptions } from '../router/support/fake-cluster.js';
import { clusterFor } from '../router/support/watched.js';

const subjects = subjectsOf(clusterName);
const ids = Array.from({ length: serviceLimits.largeFleetMin }, (_, number) => `site${number}`);

async function fleetOf(t: ExecutionContext, options?: FakeClusterOptions) {
  const cluster = await clusterFor(t, { heartbeatMs: 3_600_000, ...options });
  const connection = await openConnection({ servers: [cluster.url], name: 'routers' });
  t.teardown(() => connection.close());
  let sent = 0;

  function beat(router: string, given: Partial<Heartbeat> = {}): void {
    const heartbeat: Heartbeat = {
      v: 1,
      router,
      incarnation: 1,
      position: cluster.source.position,
      endpoints: cluster.endpoints?.position ?? null,
      controller: 'n1',
      protocolVersion: supportedVersions.max,
      version: '',
      counters: {},
      ...given,
    };
    connection.publish(subjects.routerRequest(router, 'heartbeat'), JSON.stringify(heartbeat));
    sent += 1;
  }

  /** Waits until the controllers have read every heartbeat, and their answers have arrived. */
  async function settle(): Promise<void> {
    const areRead = () =>
      [...cluster.controllers.values()].every(({ service }) => service?.counters().heartbeats === sent);
    await eventually(areRead, { what: 'the heartbeats to be read' });
    await cluster.flush();
    await connection.flush();
  }

  function messagesOn(subject: string): Record<string, unknown>[] {
    const messages: Record<string, unknown>[] = [];
    connection.subscribe(subject, { callback: (_error, message) => void messages.push(message.json()) });
    return messages;
  }

  return { cluster, connection, beat, settle, messagesOn };
}

/** A controller on whose clock every message takes long, so that a burst of them waits in the queue. */
function overloaded(): FakeClusterOptions {
  let nowMs = 0;
  const now = (): number => {
    nowMs += 50;
    return nowMs;
  };
  return { controllers: ['n1'], now };
}

test('a heartbeat that has waited in the queue causes no hello, and a fresh one does', async (t) => {
  const { cluster, beat, settle, messagesOn } = await fleetOf(t, overloaded());
  const told = messagesOn(subjects.routerDirect('late'));
  const { position } = cluster.source;
  cluster.put('service', 'web');
  beat('late', { position });
  for (const id of ids) beat(id);
  beat('late', { position });
  for (const id of ids) beat(id);
  await settle();
  t.is(told.length, 0);
  beat('late', { position });
  await settle();
  t.like(told, [{ what: 'hello-again' }]);
});

test('a request does not wait for the heartbeats that arrived before it', async (t) => {
  const { cluster, connection, beat, settle } = await fleetOf(t, overloaded());
  const counters = () => cluster.controller('n1').service?.counters();
  for (const id of ids) beat(id);
  const hello = {
    router: 'new',
    version: '',
    protocol: supportedVersions,
    indexTypes: ['raft', 'legacy'],
    position: null,
    incarnation: 1,
  };
  connection.publish(subjects.routerRequest('new', 'hello'), JSON.stringify(hello));
  while (counters()?.hellos === 0) await new Promise(setImmediate);
  t.true((counters()?.heartbeats ?? Infinity) < ids.length);
  await settle();
});

test('a quiet router is told that it is current only if it has missed nothing', async (t) => {
  const { cluster, beat, settle, messagesOn } = await fleetOf(t);
  const old = cluster.source.position;
  cluster.put('service', 'web');
  cluster.put('router', 'disabled', 'disabled', { disabled: true });
  const { position } = cluster.source;
  const heartbeats: Record<string, Partial<Heartbeat>> = {
    current: {},
    unasked: { quiet: undefined },
    behind: { position: old },
    ahead: { position: { ...position, index: position.index + 1 } },
    stranger: { position: { ...position, timeline: { ...position.timeline, id: 'other' } } },
    disabled: {},
  };
  const told = Object.keys(heartbeats).map((id) => messagesOn(subjects.routerDirect(id)));
  for (const [id, heartbeat] of Object.entries(heartbeats)) beat(id, { quiet: true, ...heartbeat });
  await settle();
  t.deepEqual(told[0], [{ v: 1, what: 'current', position }]);
  t.is(told.flat().filter(({ what }) => what === 'current').length, 1);
});

test('a new leader repeats the list of controllers to a large fleet only if a router lacks it', async (t) => {
  const { cluster, beat, settle, messagesOn } = await fleetOf(t);
  const lists = messagesOn(subjects.endpoints());
  for (const id of ids) beat(id);
  await settle();
  cluster.elect('n2');
  await settle();
  t.is(lists.length, 0);
  beat('site0', { endpoints: { ...cluster.source.position, index: 0 } });
  await settle();
  cluster.elect('n3');
  await settle();
  t.is(lists.length, 1);
});

test('only a change for many routers asks them to delay their reports', async (t) => {
  const { cluster, beat, settle, messagesOn } = await fleetOf(t);
  const write = (id: string) => cluster.put('config', id, id, { type: 'site' });
  for (const id of ['shared', ...ids]) write(id);
  for (const id of ids) cluster.put('router', id, id, { configs: [id, 'shared'] });
  const told = messagesOn(subjects.routerDirect('site0'));
  beat('site0', { scope: 'own', directed: true });
  await settle();
  for (const [number, id] of ['site0', 'shared'].entries()) {
    write(id);
    await eventually(() => told.length > number, { what: `the change of ${id}` });
  }
  t.like(told, [{ changes: [{ reportAfterMs: undefined }] }, { changes: [{ reportAfterMs: 20 }] }]);
});

test('a check of all routers lets other work run in between', async (t) => {
  let hasYielded = false;
  setImmediate(() => {
    hasYielded = true;
  });
  const routers = Array.from({ length: 3 * serviceLimits.sliceRouters });
  t.is((await filterRouters(routers, () => !hasYielded)).length, serviceLimits.sliceRouters);
});
