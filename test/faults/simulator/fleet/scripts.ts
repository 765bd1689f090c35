/**
 * Scripted episodes for bugs that random episodes find only rarely. A seed that once found such a bug stops finding it
 * when the code changes, so each script creates the situation step by step, and comes with a mutation that brings the
 * bug back. `scripts.long.test.ts` checks that the script still finds it. The fleet need not settle after a script.
 */
import type { Mutation } from '../mutations.js';
import { migration } from './episodes.js';
import type { Episode } from './fleet.js';
import { lossHiddenBy, sameCopiesTwice, scopeChanges, slowLeader } from './history-episodes.js';
import { loseWritesUnnoticed } from './member-episodes.js';
import { busyMachines } from './pause-episode.js';
import { restoreDuringLoad, secondSite, unheardRouter } from './remote-episodes.js';
import { advancedByTwo } from './rollout-episodes.js';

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
  // The holder needs time to store that the writes are committed. Otherwise, the next leader just overwrites them.
  await loseWritesUnnoticed(fleet, rolledBack, behind, 1_000);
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

/** All controllers lose NATS for longer than an election timeout, and reconnect one after another. */
const natsRestarts: Episode = async (fleet) => {
  const { clients, site } = fleet;
  const machines = fleet.shuffled();
  const terms = (): string => machines.map(({ facts }) => facts?.status.raft?.term).join();
  await clients.write();
  await fleet.wait(2, 2);
  const before = terms();
  for (const machine of machines) machine.setConnected(false);
  await fleet.wait(3, 3);
  for (const machine of machines) {
    machine.setConnected(true);
    await site.time.sleep(100);
  }
  await clients.write();
  await fleet.wait(5, 5);
  if (terms() !== before) site.violate('needless election', `the terms went from ${before} to ${terms()}`);
};

function settling(episode: Episode): Episode {
  return (fleet) => episode(fleet).then(() => fleet.settle());
}

export const scripts: readonly Script[] = [
  {
    title: 'members that pause keep their leader, also during a join and a restore',
    play: settling(busyMachines),
    check: 'needless election',
    bug: {
      name: 'a silence teaches nothing',
      file: 'node/member/stability-watch.js',
      find: 'this.#silences.add(silentMs, nowMs);',
      replace: ';',
      why: 'Every pause of the leader causes an election.',
    },
  },
  {
    title: 'a brief restart of NATS causes no election',
    play: settling(natsRestarts),
    check: 'needless election',
    bug: {
      name: 'a controller blames the others for its own loss of NATS',
      file: 'node/server/cluster/replica/local-replica.js',
      find: '() => this.#context.outage.facts',
      replace: 'undefined',
      why: 'A new leader compares all members and routers while the fleet is still returning.',
    },
  },
  {
    title: 'a follower with lost writes is reported even if the leader cannot commit without it',
    play: divergedBehindUncommitted,
    check: 'status silent',
    bug: {
      name: 'only committed entries are compared',
      file: 'node/server/cluster/leader/diverged-log.js',
      find: 'raft.commit > leader.stable',
      replace: 'raft.commit > leader.commit',
      why: 'Writes stall, and no alarm says that one member holds other data.',
    },
  },
  {
    title: 'routers that are ahead of a slow leader raise no alarm',
    play: settling(slowLeader),
    check: 'alarm without a loss',
    bug: {
      name: 'marks are judged without a read barrier',
      file: 'node/server/fleet/divergence/lost-history.js',
      find: 'await readBarrier(replica);',
      replace: ';',
      why: 'A slow disk looks like a lost history.',
    },
  },
  {
    title: 'routers that restart with another scope raise no alarm',
    play: settling(scopeChanges),
    check: 'alarm without a loss',
    bug: {
      name: 'a report outlives its incarnation',
      file: 'node/server/fleet/routers/presence/presence.js',
      find: 'if (isRestarted || isSetAside)',
      replace: 'if (isSetAside)',
      why: 'The hash of a whole model is compared with the part of a later process.',
    },
  },
  {
    title: 'a router keeps lost writes in a file, even if their indexes were used again',
    play: settling(lossHiddenBy()),
    check: 'last copy discarded',
    bug: {
      name: 'a lost model is not kept',
      file: 'messaging/clients/router/session/session.js',
      find: 'this.#local.saver?.keep(dispute.doubt) !== true',
      replace: 'false',
      why: 'A reload discards the last copy of acknowledged writes.',
    },
  },
  {
    title: 'a migration does not hide a loss',
    play: settling(lossHiddenBy(migration)),
    check: 'last copy discarded',
    bug: {
      name: 'a sync request is answered whatever its mark',
      file: 'node/server/fleet/routers/verification/mark-check.js',
      find: '|| model.judge(history)',
      replace: '|| true || model.judge(history)',
      why: 'A router follows the new timeline as if nothing was lost.',
    },
  },
  {
    title: 'a second start from the same copies does not end the alarm',
    play: settling(sameCopiesTwice),
    check: 'status silent',
    bug: {
      name: 'a restarted router forgets its kept files',
      file: 'messaging/clients/router/disk/kept-models.js',
      find: '.flatMap(reportOf)',
      replace: '.slice(0, 0)',
      why: 'Nothing tells the operator about the only copy of lost writes.',
    },
  },
  {
    title: 'routers return from the server of another cluster, which can still adopt them',
    play: secondSite,
    check: 'liveness',
    bug: {
      name: 'any answer is contact',
      file: 'messaging/clients/router/connection/trials.js',
      find: "? 'foreign' : 'own'",
      replace: "? 'own' : 'own'",
      why: 'A router stays with a cluster that it refuses to follow.',
    },
  },
  {
    title: 'a load does not outlive its timeline',
    play: restoreDuringLoad,
    check: 'load outlives its timeline',
    bug: {
      name: 'only the first page is checked',
      file: 'messaging/clients/router/sync/follow.js',
      find: '|| isAbandoned(follow, sync.pages.position)',
      replace: '',
      why: 'A program gets a config that a restore has removed.',
    },
  },
  {
    title: 'controllers find a metered router that they have never heard',
    play: unheardRouter,
    check: 'router overlooked',
    bug: {
      name: 'a request for a heartbeat has no effect',
      file: 'messaging/clients/router/session/session.js',
      find: "case 'heartbeat-again':",
      replace: "case 'heartbeat-again': return;",
      why: 'A disabled router serves until its next keepalive.',
    },
  },
  {
    title: 'an election during a stage does not undo a healthy rollout',
    play: advancedByTwo,
    check: 'command fails',
    bug: {
      name: 'a lost race for the record is a refused write',
      file: 'node/server/fleet/rollouts/rollout-store.js',
      find: "plan === null && refusal.code === 'version-mismatch'",
      replace: 'false',
      why: 'The command takes the refusal of a repeated step for a fault of the change.',
    },
  },
];
