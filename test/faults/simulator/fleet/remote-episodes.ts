/** Scripted episodes with routers on slow or metered links, and with a second cluster of the same name. */
import { Bus } from './bus.js';
import { clientOf, draftOf } from './clients.js';
import { restoreAfter } from './episodes.js';
import type { Episode, Fleet } from './fleet.js';
import { Machine } from './machine.js';
import { homeServer, otherServer, type RemoteRouter, startRemoteRouter } from './remote-router.js';

const keepaliveMs = 300_000;
const routerDraft = (id: string, spec = {}) => ({ kind: 'router', id, name: id, spec });

function allLive(fleet: Fleet, routers: readonly RemoteRouter[]): Promise<void> {
  return fleet.until(() => {
    const { client } = routers.find((each) => each.client.phase !== 'live') ?? {};
    return client && `${client.id} is ${client.phase}`;
  });
}

/** After a config, new connections reach only the other cluster, so the router must go back. */
async function cutOffByConfig(fleet: Fleet, { client, blocked }: RemoteRouter): Promise<void> {
  client.onConfig('site.v1', {
    apply: (data) => void blocked[data === undefined ? 'delete' : 'add'](homeServer),
    contactTimeoutMs: 2_000,
  });
  await fleet.clients.api.request('model.create', routerDraft(client.id, { configs: ['site-a'] }));
  await fleet.until(() => (blocked.has(homeServer) ? undefined : 'the config is not applied'));
  await fleet.wait(15, 15);
  if (blocked.has(homeServer)) fleet.site.violate('cut-off unnoticed', 'another cluster counts as contact');
}

/**
 * Routers land on the server of an unrelated cluster, in which one of them is disabled, and must find their way back.
 * Then their own cluster is lost, and the other one adopts a router that is not connected to its server.
 */
export const secondSite: Episode = async (fleet) => {
  const { site } = fleet;
  const second = { ...site, bus: new Bus(site.time, site.random.fork()) };
  const [machine, api] = [new Machine(second, 'o1'), clientOf(second, 'operator')];
  fleet.retired.push(machine);
  await fleet.stopRouters();
  machine.start({ bootstrap: true, advertise: [otherServer] });
  await api.request('model.create', routerDraft('unwanted', { disabled: true }));
  const plain = await startRemoteRouter(site, 'plain', { other: second.bus });
  const metered = await startRemoteRouter(site, 'metered', { other: second.bus, keepaliveMs });
  const unwanted = await startRemoteRouter(site, 'unwanted', { other: second.bus });
  const routers = [plain, metered, unwanted];
  await allLive(fleet, routers);
  for (const { blocked, connections } of routers) {
    blocked.add(homeServer).delete(otherServer);
    await connections[0]?.close();
  }
  await fleet.wait(5, 5);
  const { phase } = unwanted.client;
  for (const { blocked } of routers) blocked.clear();
  await allLive(fleet, routers);
  if (phase === 'refused') site.violate('router obeys a stranger', 'another cluster has disabled it');
  await cutOffByConfig(fleet, plain);

  await Promise.all([metered.client.close(), unwanted.client.close(), fleet.killAll()]);
  await fleet.wait(120, 120);
  const { id } = await api.request('operation.start', { workflow: 'adopt' });
  await allLive(fleet, [plain]);
  await fleet.until(async () => {
    const { state } = await api.request('operation.get', { id });
    return state === 'done' ? undefined : `the adoption is ${state}`;
  });
};

/** The controllers start from copies that were made before a metered router first connected. It is then disabled. */
export const unheardRouter: Episode = async (fleet) => {
  const { site, members, clients } = fleet;
  await fleet.stopRouters();
  await clients.api.request('model.create', routerDraft('metered'));
  await fleet.killAll();
  for (const machine of members) machine.copy();
  fleet.startAll();
  const router = await startRemoteRouter(site, 'metered', { keepaliveMs });
  await allLive(fleet, [router]);
  await fleet.wait(15, 15);
  await fleet.killAll();
  for (const machine of members) machine.restoreCopy(false);
  fleet.startAll();
  await fleet.wait(20, 20);
  await clients.api.request('model.update', { kind: 'router', id: 'metered', patch: { spec: { disabled: true } } });
  await fleet.wait(5, 5);
  if (router.client.phase === 'live' && router.client.model.get('router', 'metered')?.spec['disabled'] !== true)
    site.violate('router overlooked', 'a connected router does not know that it is disabled');
};

/** A restore removes an entity while a router on a slow link is loading the model. */
export const restoreDuringLoad: Episode = async (fleet) => {
  const { site, clients } = fleet;
  const routers: RemoteRouter[] = [];
  await fleet.stopRouters();
  for (let count = 0; count < 12; count += 1) {
    const noise = Buffer.from(Array.from({ length: 6_000 }, () => site.random.between(0, 255))).toString('base64');
    const [id, spec] = [`large-${count}`, { type: 'site.v1', data: { noise } }];
    await clients.api.request('model.create', { kind: 'config', id, name: id, spec });
  }
  await restoreAfter(fleet, async () => {
    await clients.api.request('model.create', draftOf('removed'));
    const router = await startRemoteRouter(site, 'slow', { scope: 'whole', kbitPerSecond: 32 });
    routers.push(router);
    router.client.on('change', ({ entity }) => {
      if (entity.id === 'removed') site.violate('load outlives its timeline', 'the program got a removed entity');
    });
    await fleet.wait(2, 2);
  });
  await allLive(fleet, routers);
};
