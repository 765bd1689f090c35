/**
 * The scenarios that a fleet goes through. Each episode begins on a settled fleet, which must settle again afterwards.
 */

import { randomUUID } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { subjectsOf } from '../../../../messaging/wire/subjects.js';
import { addressOfStranger, changingAddresses, clonedRouter } from './address-episodes.js';
import { draftOf } from './clients.js';
import {
  chainOfRestores,
  damagedEndpoints,
  leafWithoutLink,
  movedDuringJoin,
  oldSiteReturns,
} from './disaster-episodes.js';
import type { Episode, Fleet } from './fleet.js';
import { clusterFromCopies, lossHiddenBy, sameCopiesTwice, scopeChanges, slowLeader } from './history-episodes.js';
import {
  diskRolledBack,
  emptiedMember,
  memberFromCopy,
  nextBackup,
  recovery,
  rejoin,
  wrongClock,
} from './member-episodes.js';
import { writesUnderPolicy } from './policy-episode.js';
import { sameRequestId, undo } from './request-episodes.js';
import { rolloutDuring, rolloutUnderFaults } from './rollout-episodes.js';
import { clusterName } from './site.js';

/** The first start of all machines, in any order. */
export const founding: Episode = async (fleet) => {
  fleet.allow('cluster', 'timeline');
  for (const machine of fleet.shuffled()) {
    machine.start();
    await fleet.wait(0, 2);
  }
  if (fleet.site.random.chance(0.2)) await founderReturnsLate(fleet);
};

/**
 * A founder is cut off as soon as it has stored the founding plan. When it returns, only an emptied member is running.
 */
const founderReturnsLate: Episode = async (fleet) => {
  const [first, emptied, late] = fleet.members;
  await fleet.until(() => (late.model?.meta() === undefined ? 'no plan' : undefined), 1);
  late.setConnected(false);
  await fleet.clients.write();
  await fleet.killAll([first, emptied]);
  emptied.erase();
  emptied.start();
  late.setConnected(true);
  await fleet.clients.checkOne(10_000);
};

const faults: Episode = async (fleet) => {
  const { random } = fleet.site;
  fleet.clients.start();
  for (let count = random.between(1, 5); count > 0; count -= 1) {
    const [machine, router] = [random.pick(fleet.members), random.pick(fleet.routers)];
    await random.pick<() => unknown>([
      () => machine.kill(),
      () => fleet.killAll().then(() => fleet.startAll()),
      () => machine.pause(random.between(100, 8_000)),
      () => machine.setConnected(false),
      () => router.setConnected(false),
      () => router.stop(),
      () => fleet.startAll(),
    ])();
    await fleet.wait(0, 4);
  }
};

const volumesNotMounted: Episode = async (fleet) => {
  await fleet.killAll();
  for (const machine of fleet.members) machine.unmount();
  fleet.startAll();
  await fleet.wait(8, 20);
  await fleet.killAll();
  for (const machine of fleet.members) machine.mount();
};

/**
 * Blank machines started with `--bootstrap-expect` hear the cluster, which is then down for a while. They must not
 * found another cluster.
 */
const sparesWait: Episode = async (fleet) => {
  // Stop the routers, because they would be separate evidence that a cluster exists.
  await fleet.stopRouters();
  fleet.startAll(fleet.spares);
  await fleet.wait(2, 3);
  await fleet.killAll();
  await fleet.wait(8, 15);
  await fleet.killAll(fleet.spares);
};

/**
 * An operator bootstraps another cluster on one machine, and that cluster reaches a higher epoch. Then the first
 * cluster returns.
 */
const impostor: Episode = async (fleet) => {
  const [machine] = fleet.shuffled();
  await fleet.until(() => (machine.facts?.status.backup?.last ? undefined : 'no backup was written'));
  await fleet.killAll();
  const backups = readdirSync(machine.backupDirectory).filter((name) => !name.startsWith('.'));
  machine.unmount();
  fleet.allow('cluster', 'timeline', 'timeline');
  machine.start({ bootstrap: true });
  await fleet.wait(1, 8);
  await fleet.run({ workflow: 'rollback' });
  await fleet.clients.api.request('model.create', draftOf('foreign'));
  await fleet.wait(20, 30);
  if (!fleet.isAlarmed('routers-not-following')) fleet.site.violate('status silent', 'no alarm names the routers');
  const left = readdirSync(machine.backupDirectory);
  const gone = backups.find((name) => !left.includes(name));
  if (gone !== undefined) fleet.site.violate('backup deleted', `${gone} of the first cluster is gone`);
  await machine.kill();
  machine.mount();
};

/**
 * All data is lost. An operator bootstraps a new cluster and adopts the routers, which may have been stopped meanwhile.
 */
const beginAnew: Episode = async (fleet) => {
  const { clients, site } = fleet;
  if (site.random.chance(0.5)) {
    // Without routers, only a backup shows that there was a cluster.
    await nextBackup(fleet, fleet.members[0]);
    await fleet.stopRouters();
  }
  await fleet.killAll();
  for (const machine of fleet.members) machine.erase();
  fleet.startAll();
  await fleet.wait(7, 10);
  fleet.allow('cluster', 'timeline');
  await Promise.all(fleet.members.map(({ id }) => clients.api.request('cluster.bootstrap', {}, { node: id })));
  await Promise.all(fleet.routers.map((router) => router.start()));
  await fleet.wait(15, 20);
  if (!fleet.isAlarmed('routers-not-following')) site.violate('status silent', 'no alarm names the routers');
  clients.acknowledged.clear();
  fleet.allow('timeline');
  await fleet.run({ workflow: 'adopt' });
};

/** One router reports changes that never happened, or a wrong hash of its entities. */
const faultyRouter: Episode = (fleet) => reportFalsely(fleet, fleet.site.random.pick([0, 1, 1_000]));

/** Sends the heartbeats of a router that claims to be `aheadBy` entries ahead of the first router. */
async function reportFalsely(fleet: Fleet, aheadBy: number): Promise<void> {
  const { bus } = fleet.site;
  const held = fleet.routers[0]?.position;
  if (held === null || held === undefined) return;
  const position = { ...held, index: held.index + aheadBy };
  const heartbeat = {
    v: 1,
    router: 'faulty',
    incarnation: 1,
    position,
    endpoints: null,
    controller: 'n1',
    protocolVersion: 1,
    version: '1',
    counters: {},
    report: { position, entitiesSha256: '0'.repeat(64) },
  };
  fleet.hasFaultyRouter = true;
  const connection = bus.connect({ owner: undefined, inbox: 'faulty' });
  const subject = subjectsOf(clusterName).routerRequest('faulty', 'heartbeat');
  for (let count = 0; count < 10; count += 1) {
    connection.publish(subject, JSON.stringify(heartbeat));
    await fleet.wait(1, 2);
  }
  connection.publish(subject, JSON.stringify({ ...heartbeat, leaving: true }));
}

/** One router stores a change wrongly. It must be reloaded alone, without a new timeline. */
const routerDiffers: Episode = async (fleet) => {
  const router = fleet.site.random.pick(fleet.routers);
  fleet.hasFaultyRouter = true;
  router.setFaulty(true);
  await fleet.clients.write();
  await fleet.wait(1, 2);
  router.setFaulty(false);
  // Force a new election, because a leader that has found a router's contents equal waits ten minutes to compare again.
  await fleet.killAll();
};

const restore: Episode = (fleet) => restoreAfter(fleet, () => fleet.clients.write());

/** Takes a backup, and restores it after `meanwhile`. */
export async function restoreAfter(fleet: Fleet, meanwhile: () => Promise<void>): Promise<void> {
  const { clients } = fleet;
  const [{ id: node, model }] = fleet.shuffled();
  // A follower's snapshot contains only the writes that it has applied.
  await fleet.until(() => [...clients.acknowledged.keys()].find((id) => model?.get('service', id) === undefined));
  const name = `${randomUUID()}.snapshot`;
  const { sha256, sizeBytes } = await clients.api.request('snapshot.create', { name }, { node });
  const kept = new Map(clients.acknowledged);
  await meanwhile();
  await fleet.wait(1, 1);
  await clients.api.request('restore.take', { name }, { node });
  await fleet.until(async () => {
    const { state } = await clients.api.request('restore.stage', { sha256, sizeBytes });
    return state === 'ready' ? undefined : `the file is ${state}`;
  });
  // The operator gives up the writes since the backup, but no write that was lost before.
  for (const id of clients.acknowledged.keys()) if (!kept.has(id)) clients.written.delete(id);
  clients.acknowledged = kept;
  clients.forgotten = new Set(kept.keys());
  fleet.allow('timeline');
  await fleet.run({ workflow: 'restore', sha256, sizeBytes, name });
}

/**
 * Migrates to a standalone controller and back while clients write. The other machines rejoin under their removed ids.
 */
export const migration: Episode = async (fleet) => {
  const [stays, ...others] = fleet.shuffled();
  fleet.clients.start();
  fleet.allow('timeline', 'timeline');
  await fleet.run({ workflow: 'rollback', node: stays.id });
  await fleet.killAll(others);
  await fleet.run({ workflow: 'migrate' });
  await fleet.rejoin(others);
  await fleet.clients.checkHistory();
};

export const episodes: Readonly<Record<string, Episode>> = {
  faults,
  'emptied member': emptiedMember,
  'member from a copy': memberFromCopy,
  'disk rolled back': diskRolledBack,
  recovery,
  'removed id joined again': rejoin,
  'wrong clock': wrongClock,
  'cluster from copies': clusterFromCopies,
  'same copies twice': sameCopiesTwice,
  'loss while routers are away': (fleet) =>
    lossHiddenBy(fleet.site.random.pick([undefined, restore, migration]))(fleet),
  'slow leader': slowLeader,
  'routers change their scope': scopeChanges,
  'volumes not mounted': volumesNotMounted,
  'spare machines': sparesWait,
  'another cluster': impostor,
  'new cluster and adoption': beginAnew,
  'faulty router': faultyRouter,
  'router differs': routerDiffers,
  restore,
  migration,
  'same request id': sameRequestId,
  undo,
  'rollout under faults': rolloutUnderFaults,
  'rollout and restore': rolloutDuring(restore, 'restored'),
  'rollout and migration': rolloutDuring(migration),
  'writes under a policy': writesUnderPolicy,
  'old site returns': oldSiteReturns,
  'chain of restores': chainOfRestores,
  'damaged list of controllers': damagedEndpoints,
  'leaf without its link': leafWithoutLink,
  'moved during a join': movedDuringJoin,
  'changing addresses': changingAddresses,
  'address of a stranger': addressOfStranger,
  'cloned router': clonedRouter,
};
