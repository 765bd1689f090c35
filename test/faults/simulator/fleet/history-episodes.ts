/** Episodes in which a cluster loses part of its history, or only seems to. */
import type { Episode, Fleet } from './fleet.js';

/** Leaves all members stopped on older copies. The routers hold writes that the copies lack. */
export async function loseWrites(fleet: Fleet): Promise<void> {
  const { clients, site, members } = fleet;
  await fleet.killAll();
  for (const machine of members) machine.copy();
  const kept = new Map(clients.acknowledged);
  await fleet.converge();
  await fleet.killAll();
  for (const machine of members) machine.restoreCopy(site.random.chance(0.5));
  clients.acknowledged = kept;
}

/** All members are restored from older copies, sometimes several times in a row. */
export const clusterFromCopies: Episode = async (fleet) => {
  await loseWrites(fleet);
  fleet.startAll();
  await fleet.wait(0, 10);
  await fleet.converge();
  if (fleet.site.random.chance(0.3)) await clusterFromCopies(fleet);
};

/** The routers are away while the cluster loses writes, uses their indexes again, and goes through `episode`. */
export function lossHiddenBy(episode?: Episode): Episode {
  return async (fleet) => {
    await loseWrites(fleet);
    await fleet.stopRouters();
    fleet.startAll();
    for (let count = fleet.site.random.between(1, 4); count > 0; count -= 1) await fleet.clients.write();
    // An episode expects every member to have applied these writes.
    await fleet.wait(1, 1);
    return episode?.(fleet);
  };
}

/** After the routers have reloaded, the members start from the same copies again, which have no record of the loss. */
export const sameCopiesTwice: Episode = async (fleet) => {
  const { members, routers } = fleet;
  await loseWrites(fleet);
  const before = [routers[0]?.hash, undefined];
  for (const machine of members) machine.copy();
  fleet.startAll();
  await fleet.until(() =>
    routers.some(({ hash }) => before.includes(hash)) ? 'a router has not reloaded' : undefined,
  );
  await fleet.killAll();
  await fleet.stopRouters();
  for (const machine of members) machine.restoreCopy(false);
};

/**
 * A new leader has a slow disk, so its followers apply its first change before it does. Routers that restart then get
 * that change from a follower, under a history id that the leader does not know yet.
 */
export const slowLeader: Episode = async (fleet) => {
  const { clients, members, routers } = fleet;
  for (let round = 0; round < 3; round += 1) {
    await fleet.killAll();
    for (const machine of members) machine.setSyncMs(120);
    fleet.startAll();
    await clients.api.request('model.list', { kind: 'service' });
    members.find(({ facts }) => facts?.status.raft?.role === 'leader')?.setSyncMs(3_000);
    const written = clients.write();
    for (let restarts = 0; restarts < 4; restarts += 1) {
      await fleet.stopRouters();
      await Promise.all(routers.map((router) => router.start()));
      await fleet.site.time.sleep(800);
    }
    for (const machine of members) machine.setSyncMs(undefined);
    await written;
  }
};

/** The routers restart with another scope, and a new leader then compares them. It has heard their earlier reports. */
export const scopeChanges: Episode = async (fleet) => {
  await fleet.killAll();
  fleet.startAll();
  await fleet.wait(12, 14);
  await fleet.stopRouters();
  await Promise.all(fleet.routers.map((router) => router.start('own')));
  await fleet.wait(1, 2);
  await fleet.killAll(fleet.members.filter(({ facts }) => facts?.status.raft?.role === 'leader'));
  await fleet.wait(12, 14);
  await fleet.stopRouters();
};
