/**
 * Runs chaos rounds on one cluster. In each round, clients send requests while faults are injected, one controller
 * joins, and one is removed. Then the faults stop, the cluster must recover within a time limit, and `judge` checks the
 * clients' history and the journals.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { type ApiClient, createApiClient } from '../../../messaging/clients/api/client.js';
import type { Position } from '../../../messaging/index.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import type { ModelChange } from '../../../messaging/wire/schemas/model.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { tailOf } from '../../support/process.js';
import { type Random, seededRandom } from '../../support/random.js';
import { slowDisks } from '../../support/slow-disk.js';
import { type Clients, type History, startClients } from './clients.js';
import { carryOut, type FaultReport, type Targets } from './faults.js';
import { judge } from './judge.js';
import { type MachineTime, machineTimeOf, wallMaxMs } from './machine-time.js';
import { type NatsCluster, startNatsCluster } from './nats-cluster.js';
import { planFaults } from './plan.js';
import { createFolderConfig, startUploader } from './uploader.js';

export interface Chaos {
  readonly seed: number;
  round(faultsMs: number, thinkMsMax?: number): Promise<RoundReport>;
  end(): Promise<void>;
}

export interface RoundReport {
  readonly problems: readonly string[];
  readonly faults: FaultReport['counts'];
  /** Number of client operations, by outcome. */
  readonly operations: Readonly<Record<'done' | 'refused' | 'unknown', number>>;
  readonly acknowledgedWrites: number;
  readonly longestGapMs: number;
  readonly elections: number;
  readonly snapshotsInstalled: number;
  readonly changes: number;
  readonly joined: string;
  readonly removed: string;
}

const controllerCount = 5;
const natsServerCount = 3;
const clientCount = 6;
const clientConnections = 3;
/** Compact the log often, so that members that were down need snapshots, and compactions coincide with faults. */
const compaction = ['--compact-every', '30', '--compact-keep', '10'];
/** Time limits after the faults have stopped, in machine time (`machine-time.ts`). */
const membershipTimeoutMs = 40_000;
const progressTimeoutMs = 20_000;
const agreeTimeoutMs = 40_000;
const knowsTimeoutMs = 15_000;
const writesAfterwards = 40;
const askAgainMs = 200;
const pageSize = 1_000;

export async function startChaos(seed: number, say: (line: string) => void): Promise<Chaos> {
  const random = seededRandom(seed);
  const nats = await startNatsCluster(natsServerCount);
  const disks = slowDisks();
  const cluster = await startCluster({
    timing: 'shipped',
    env: disks?.env,
    controllers: controllerCount,
    natsUrl: nats.urls.join(','),
    name: 'chaos',
    nodeArguments: compaction,
  });
  const connections = await Promise.all(
    Array.from({ length: clientConnections }, (_, place) =>
      openConnection({ servers: nats.urls, name: `chaos-client-${place + 1}` }),
    ),
  );
  const apis = Array.from({ length: clientCount }, (_, place) => {
    const connection = connections[place % connections.length];
    if (connection === undefined) throw new Error('there are fewer connections than were made');
    return createApiClient({ connection, cluster: cluster.name, from: `client${place + 1}` });
  });
  await createFolderConfig(cluster.api);
  const members = new Set(Array.from({ length: controllerCount }, (_, place) => `n${place + 1}`));
  const world: World = {
    cluster,
    nats,
    disks,
    apis,
    random,
    say,
    controllers: members,
    rounds: 0,
    joiners: counter(),
    last: null,
  };
  return {
    seed,
    round: (faultsMs, thinkMsMax) => playRound(world, faultsMs, thinkMsMax),
    async end() {
      await Promise.all(connections.map((connection) => connection.close()));
      await cluster.end();
      await nats.stop();
    },
  };
}

interface World extends Targets {
  readonly cluster: TestCluster;
  readonly nats: NatsCluster;
  readonly apis: readonly ApiClient[];
  readonly random: Random;
  readonly say: (line: string) => void;
  rounds: number;
  /** Counts the controllers that were started to join. */
  readonly joiners: { next(): number };
  /** Position of the last change in earlier rounds. */
  last: Position | null;
}

async function playRound(world: World, faultsMs: number, thinkMsMax?: number): Promise<RoundReport> {
  const { cluster, controllers, random, say } = world;
  world.rounds += 1;
  const termBefore = highestTerm(cluster);
  const leaving = random.pick([...controllers]);
  const joining = await startCandidate(world);

  const clients = startClients(world.apis, `k${world.rounds}`, random.fork(), thinkMsMax);
  const uploader = startUploader(cluster.api, random.fork());
  const stopping = new AbortController();
  const membership = sleep(faultsMs / 3).then(() => changeMembers(world, joining, leaving, stopping.signal));
  const { counts, problems: ended } = await carryOut(planFaults(random.fork(), faultsMs), world, say);
  say('all faults are mended');
  const restless = await comesToRest(world, clients, membership, leaving);
  stopping.abort();
  const [history] = await Promise.all([clients.stop(), uploader.stop()]);
  const disagreed = await attempt('all members agree', () =>
    machineOf(world).within(cluster.agrees(wallMaxMs), 'all members to agree', agreeTimeoutMs),
  );
  if (disagreed.length > 0)
    for (const id of controllers)
      say(`${id}: ${JSON.stringify(cluster.statuses().get(id))}\n${lastLinesOf(world, id)}`);
  const journals = await journalsOf(world);
  const judged = judge({ history, beforeIndex: world.last?.index ?? 0, journals });
  const [changes = []] = journals.values();
  world.last = changes.at(-1)?.position ?? world.last;
  const counters = [...cluster.statuses().values()].map((status) => status.counters);
  return {
    problems: [...ended, ...restless, ...disagreed, ...judged, ...(await uploader.problemsOn(controllers))],
    faults: counts,
    operations: countOf(history),
    acknowledgedWrites: history.acknowledged.length,
    longestGapMs: history.longestGapMs,
    elections: highestTerm(cluster) - termBefore,
    snapshotsInstalled: counters.reduce((sum, each) => sum + (each['snapshotsInstalled'] ?? 0), 0),
    changes: changes.length,
    joined: [...controllers].at(-1) ?? '',
    removed: leaving,
  };
}

function countOf({ operations }: History): RoundReport['operations'] {
  const refused = operations.filter(({ output }) => output?.type === 'refused').length;
  const unknown = operations.filter(({ output }) => output === undefined).length;
  return { done: operations.length - refused - unknown, refused, unknown };
}

/** Starts a candidate under a new id. */
async function startCandidate({ cluster, controllers, joiners }: World): Promise<string> {
  const id = `n${controllerCount + joiners.next()}`;
  await cluster.startBlank(id);
  controllers.add(id);
  return id;
}

/**
 * Joins one controller and removes another during the faults. Each is retried whenever it is rejected or interrupted.
 */
async function changeMembers(world: World, first: string, leaving: string, stopping: AbortSignal): Promise<void> {
  const { cluster, controllers, say } = world;
  let joining = first;
  await untilDone(
    async () => {
      const { members, removed } = await cluster.api.request('members.list', {});
      if (members.some(({ id, role }) => id === joining && role === 'voter')) return true;
      if (removed.includes(joining)) {
        say(`the join of ${joining} was rolled back`);
        controllers.delete(joining);
        await cluster.stop(joining);
        joining = await startCandidate(world);
      }
      await cluster.join(joining);
      return false;
    },
    stopping,
    say,
  );
  say(`${joining} has joined`);
  await untilDone(
    async () => {
      const { members } = await cluster.api.request('members.list', {});
      if (!members.some(({ id }) => id === leaving)) return true;
      await cluster.remove(leaving);
      return false;
    },
    stopping,
    say,
  );
  controllers.delete(leaving);
  say(`${leaving} was removed`);
}

/** Calls `work` repeatedly until it returns true. Throws if the round ends first. */
async function untilDone(work: () => Promise<boolean>, stopping: AbortSignal, say: World['say']): Promise<void> {
  while (!stopping.aborted) {
    try {
      if (await work()) return;
    } catch (error) {
      say(firstLine(error));
    }
    await sleep(askAgainMs);
  }
  throw new Error('it was not done when the round ended');
}

async function comesToRest(
  world: World,
  clients: Clients,
  membership: Promise<void>,
  leaving: string,
): Promise<readonly string[]> {
  const { cluster } = world;
  const machine = machineOf(world);
  const ended = machine.within(membership, 'the join and the removal', membershipTimeoutMs);
  const writesGoOn = () =>
    machine.within(clients.progress(writesAfterwards, wallMaxMs), `${writesAfterwards} writes`, progressTimeoutMs);
  const problems = [
    ...(await attempt('writes go on', writesGoOn)),
    ...(await attempt('one joins and one is removed', () => ended)),
    ...(await attempt('writes go on with the new members', writesGoOn)),
    ...(await attempt('who was removed knows it', () => untilItKnows(world, leaving))),
  ];
  // If the removal failed, the controller is still a member. Keep it running, so that it is checked like the others.
  if (!world.controllers.has(leaving)) await cluster.stop(leaving);
  return problems;
}

/** Waits until the removed controller reports its removal. A failure includes its state, status and log. */
async function untilItKnows(world: World, id: string): Promise<void> {
  const { cluster } = world;
  const what = `${id} to know that it was removed`;
  const known = cluster.waitUntil((all) => all.get(id)?.state === 'removed', what, wallMaxMs);
  try {
    await machineOf(world).within(known, what, knowsTimeoutMs);
  } catch (error) {
    const state = cluster.node(id).isRunning() ? 'is running' : 'has exited';
    const status = JSON.stringify(cluster.statuses().get(id));
    throw new Error(`${firstLine(error)}\n${id} ${state} at ${Date.now()}: ${status}\n${lastLinesOf(world, id)}`);
  }
}

const lastLinesOf = ({ cluster }: World, id: string): string =>
  tailOf(cluster.node(id).process?.logs() ?? 'not started');

/** The machine time of the controllers and the NATS servers. */
function machineOf({ cluster, nats, controllers }: World): MachineTime {
  return machineTimeOf(() => [
    ...[...controllers].flatMap((id) => cluster.node(id).process?.pid ?? []),
    ...nats.servers.map(({ pid }) => pid),
  ]);
}

async function journalsOf({ cluster, controllers, last }: World): Promise<ReadonlyMap<string, readonly ModelChange[]>> {
  const journals = new Map<string, readonly ModelChange[]>();
  for (const id of controllers) {
    // A controller that does not answer gets an empty journal, which the check then reports as different.
    journals.set(id, await changesAfter(cluster, id, last).catch(() => []));
  }
  return journals;
}

/** Runs a check, and returns its failure as a sentence, or nothing if it passed. */
async function attempt(what: string, work: () => Promise<unknown>): Promise<readonly string[]> {
  try {
    await work();
    return [];
  } catch (error) {
    return [`it does not hold that ${what}: ${error instanceof Error ? error.message : String(error)}`];
  }
}

function counter(): World['joiners'] {
  let count = 0;
  return {
    next() {
      count += 1;
      return count;
    },
  };
}

const firstLine = (error: unknown): string =>
  (error instanceof Error ? error.message : String(error)).split('\n', 1)[0] ?? '';

async function changesAfter(cluster: TestCluster, id: string, from: Position | null): Promise<readonly ModelChange[]> {
  const changes: ModelChange[] = [];
  for (let more = true; more;) {
    const after = changes.at(-1)?.position ?? from;
    const page = await cluster.api.request('model.changes', { after, limit: pageSize }, { node: id });
    changes.push(...page.changes);
    more = page.more;
  }
  return changes;
}

const highestTerm = (cluster: TestCluster): number =>
  Math.max(0, ...[...cluster.statuses().values()].map(({ raft }) => raft?.term ?? 0));
