/** Episodes in which a member loses its data or its id, or has a wrong clock. */
import { existsSync } from 'node:fs';
import { keptByRecovery, viewOfRecovery } from '../../../../messaging/rules/operations/recovery.js';
import type { Episode, Fleet } from './fleet.js';
import { Machine } from './machine.js';

const dayMs = 86_400_000;

export const emptiedMember: Episode = async (fleet) => {
  const [machine] = fleet.shuffled();
  fleet.clients.start();
  await machine.kill();
  machine.erase();
  await fleet.wait(0, 3);
};

/** Kills `absent`, writes to the two remaining members, and kills those too after `restMs`. */
async function writeWithout(fleet: Fleet, absent: Machine, restMs = 0): Promise<void> {
  await absent.kill();
  await fleet.wait(1, 2);
  for (let count = 0; count < 5; count += 1) await fleet.clients.write();
  if (restMs > 0) await fleet.site.time.sleep(restMs);
  await fleet.killAll();
}

/** A member is restored from a copy, and so loses writes that only one other member holds. That member is down. */
export const memberFromCopy: Episode = async (fleet) => {
  const [holder, copied, behind] = fleet.shuffled();
  await fleet.killAll([copied, behind]);
  copied.copy();
  // Unless `behind` has seen `copied` start again, only the files themselves can reveal that they are a copy.
  if (fleet.site.random.chance(0.3)) await fleet.settle();
  else copied.start();
  await writeWithout(fleet, behind);
  copied.restoreCopy(fleet.site.random.chance(0.7));
  fleet.startAll([copied, behind]);
  fleet.clients.start();
  await fleet.wait(5, 10);
  holder.start();
};

/** Leaves two members running, both without some acknowledged writes. The third member holds them, and is stopped. */
export async function loseWritesUnnoticed(
  fleet: Fleet,
  rolledBack: Machine,
  behind: Machine,
  restMs = 0,
): Promise<void> {
  const kept = new Map(fleet.clients.acknowledged);
  // Stop the routers, because they would reveal the loss if they held the lost writes.
  await fleet.stopRouters();
  await fleet.killAll([rolledBack, behind]);
  rolledBack.copy();
  rolledBack.start();
  await writeWithout(fleet, behind, restMs);
  rolledBack.rollBack();
  fleet.clients.acknowledged = kept;
  fleet.startAll([rolledBack, behind]);
}

/**
 * Like `memberFromCopy`, but the whole disk is rolled back and no running member can detect it, so the writes are
 * unavoidably lost. When the member that holds them returns, the status must report the loss until an operator has
 * dealt with it.
 */
export const diskRolledBack: Episode = async (fleet) => {
  const { clients, site } = fleet;
  const [holder, rolledBack, behind] = fleet.shuffled();
  await loseWritesUnnoticed(fleet, rolledBack, behind);
  for (let count = site.random.pick([1, 3, 5, 8]); count > 0; count -= 1) await clients.write();
  // A restart makes the member forget that it has voted since the rollback.
  const hasRestarted = site.random.chance(0.5);
  if (hasRestarted) {
    await rolledBack.kill();
    rolledBack.start();
    await clients.write();
  }
  // Wait until the new leader has made its first comparison of the models. The next one is minutes away.
  await fleet.wait(32, 35);
  holder.start();
  await fleet.wait(15, 20);
  // If the clock was once ahead, both starts from that disk get the same incarnation, so no alarm is expected.
  // docs/design/raft.md lists this case.
  if (!hasRestarted && !fleet.wereAhead.has(rolledBack.id) && !rolledBack.hasAlarm('voted-after-loss'))
    site.violate('status silent', `no alarm says that ${rolledBack.id} voted after its disk was rolled back`);
  const differs = Array.from(clients.acknowledged.keys()).some((id) => holder.model?.get('service', id) === undefined);
  if (differs && !fleet.isAlarmed('model-differs'))
    site.violate('status silent', `no alarm says that ${holder.id} holds other data`);
  await holder.kill();
  holder.erase();
  // The others may still elect a leader. A member that has yielded its leadership campaigns only after about 8 s.
  await fleet.wait(12, 15);
  // If the rolled-back member has detected its loss meanwhile, only one member can still vote.
  if (rolledBack.hasAlarm('past-lost')) await recover(fleet, [rolledBack, behind], clients.acknowledged);
  await clients.api.request('loss.acknowledge', {}, { node: rolledBack.id });
};

/**
 * One voter is lost permanently, and another runs on a copy and so may not vote. The recovery must be accepted, and may
 * lose writes only if it warned of that.
 */
export const recovery: Episode = async (fleet) => {
  const { clients, site } = fleet;
  const [intact, copied, lost] = fleet.shuffled();
  const kept = new Map(clients.acknowledged);
  await fleet.killAll([copied, lost]);
  copied.copy();
  if (site.random.chance(0.5)) {
    fleet.startAll();
    await writeWithout(fleet, intact);
  }
  copied.restoreCopy(site.random.chance(0.5) && !intact.isRunning);
  fleet.startAll([intact, copied]);
  await fleet.wait(5, 8);
  await recover(fleet, [intact, copied], kept);
};

/**
 * Lets the recommended survivor continue, and joins the other machines again.
 * @param kept the writes that must survive even if the recovery says that some may be lost
 */
async function recover(fleet: Fleet, survivors: readonly Machine[], kept: Map<string, string>): Promise<void> {
  const { clients, site } = fleet;
  const view = viewOfRecovery(survivors.flatMap(({ facts }) => facts?.status ?? []));
  const chosen = view.survivors.find(({ node }) => node === view.recommended);
  if (chosen === undefined || view.obstacle !== null)
    return site.violate('recovery refused', `there is no leader, and: ${view.obstacle?.message}`);
  if (!keptByRecovery(view, chosen).everything) clients.acknowledged = kept;
  fleet.allow('timeline');
  await clients.api.request('recovery.begin', {}, { node: chosen.node });
  clients.start();
  await fleet.wait(0, 3);
  const others = fleet.members.filter(({ id }) => id !== chosen.node);
  await fleet.killAll(others);
  await fleet.rejoin(others);
}

/**
 * A member is removed while it is cut off, and a blank machine joins under its id. Then the old directory reconnects.
 */
export const rejoin: Episode = async (fleet) => {
  const { site, clients, retired } = fleet;
  const [machine] = fleet.shuffled();
  const old = new Machine(site, machine.id, `retired-${retired.length}`);
  retired.push(old);
  await machine.kill();
  machine.moveVolumeTo(old);
  if (site.random.chance(0.7)) {
    old.start();
    await fleet.wait(3, 5);
    old.setConnected(false);
  }
  clients.start();
  await fleet.run({ workflow: 'remove', node: machine.id });
  await fleet.rejoin([machine]);
  old.isSuperseded = true;
  old.setConnected(true);
  old.start();
  await fleet.wait(5, 8);
  if (old.isRunning) site.violate('old directory', `the removed directory of ${old.id} runs beside the new member`);
};

/** A member runs with a wrong clock for a while. Afterwards its directory may be an older copy, or empty. */
export const wrongClock: Episode = async (fleet) => {
  const { random } = fleet.site;
  const [machine] = fleet.shuffled();
  await machine.kill();
  machine.copy();
  machine.clockOffsetMs = random.pick([-365, 1, 365]) * dayMs;
  if (machine.clockOffsetMs > 0) fleet.wereAhead.add(machine.id);
  await fleet.settle();
  await nextBackup(fleet, machine);
  await machine.kill();
  machine.clockOffsetMs = 0;
  random.pick([() => machine.restoreCopy(false), () => machine.erase(), () => undefined])();
  machine.discardCopy();
  await fleet.settle();
  const previous = await nextBackup(fleet, machine);
  await nextBackup(fleet, machine);
  if (!existsSync(previous)) fleet.site.violate('backup deleted', `${previous} was one of the last two, and is gone`);
};

/** Waits until the machine has written another scheduled backup, and returns its path. */
export async function nextBackup(fleet: Fleet, machine: Machine): Promise<string> {
  const last = (): string => machine.facts?.status.backup?.last?.path ?? '';
  const before = last();
  await fleet.until(() => (last() === before ? `${machine.id} writes no backup` : undefined));
  return last();
}
