/**
 * Scripted episodes for bugs that random episodes find only rarely. A seed that once found such a bug stops finding it
 * when the code changes, so each script creates the situation step by step, and comes with a mutation that brings the
 * bug back. `scripts.test.ts` checks that the script still finds it. The fleet need not settle after a script.
 */
import type { Mutation } from '../mutations.js';
import { reportFalsely } from './episodes.js';
import type { Episode } from './fleet.js';
import { loseWritesUnnoticed } from './member-episodes.js';

export interface Script {
  readonly title: string;
  readonly play: Episode;
  readonly bug: Mutation;
  /** The check that the bug violates. */
  readonly check: string;
}

/** The member with the lost writes returns when the leader's log has grown past them, but only by uncommitted entries. */
const divergedBehindUncommitted: Episode = async (fleet) => {
  const { clients, site } = fleet;
  const [holder, rolledBack, behind] = fleet.shuffled();
  await loseWritesUnnoticed(fleet, rolledBack, behind);
  await clients.write();
  // The rolled-back member may have voted twice in one term. After another election, the terms of the logs differ.
  await fleet.killAll();
  fleet.startAll([rolledBack, behind]);
  holder.setConnected(false);
  holder.start();
  await clients.write();
  await fleet.wait(2, 2);
  const isLeader = rolledBack.facts?.status.raft?.role === 'leader';
  await (isLeader ? behind : rolledBack).kill();
  for (let count = 0; count < 20; count += 1) clients.write().catch(() => undefined);
  await site.time.sleep(50);
  holder.setConnected(true);
  await fleet.wait(10, 10);
  if (!fleet.isAlarmed('model-differs'))
    site.violate('status silent', `no alarm says that ${holder.id} holds other data`);
};

/** A faulty router appears after another router has reloaded, and before the leader has compared that router again. */
const faultyDuringReload: Episode = async (fleet) => {
  const [router] = fleet.routers;
  if (router === undefined) throw new Error('the fleet has no router');
  router.setFaulty(true);
  await fleet.clients.write();
  await fleet.wait(2, 2);
  router.setFaulty(false);
  const wrongHash = router.hash;
  await fleet.killAll();
  fleet.startAll();
  await fleet.wait(5, 5);
  await fleet.until(() => ([wrongHash, undefined].includes(router.hash) ? 'the router is not reloaded' : undefined), 1);
  router.setConnected(false);
  await reportFalsely(fleet, 1_000);
};

export const scripts: readonly Script[] = [
  {
    title: 'a follower with lost writes is reported even if the leader cannot commit without it',
    play: divergedBehindUncommitted,
    check: 'status silent',
    bug: {
      name: 'only committed entries are compared',
      file: 'node/server/leader/diverged-log.js',
      find: 'raft.commit > leader.stable',
      replace: 'raft.commit > leader.commit',
      why: 'Writes stall, and no alarm says that one member holds other data.',
    },
  },
  {
    title: 'a router that was just reloaded does not count as a second report of lost changes',
    play: faultyDuringReload,
    check: 'timeline begun on a guess',
    bug: {
      name: 'a reloaded router is a witness',
      file: 'node/server/leader/lost-history.js',
      find: '!this.#diverged.isReloading(id, now)',
      replace: 'true',
      why: 'A single faulty router makes all others reload.',
    },
  },
];
