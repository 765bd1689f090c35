/**
 * Controllers that are started with the same command form exactly one cluster. In many small simulations, messages are
 * lost, links are cut, and processes restart with their disks. A cluster counts as serving if a majority of one plan's
 * controllers reach each other.
 */

import test from 'ava';
import type { NatsConnection } from '../../../../../../messaging/nats/connection.js';
import type { NodeStatus } from '../../../../../../messaging/wire/schemas/status.js';
import type { Clock } from '../../../../../../node/member/clock.js';
import type { ModelMeta } from '../../../../../../node/model/index.js';
import { answerPeer, type PeerDeps } from '../../../../../../node/server/api/peers.js';
import { isLate } from '../../../../../../node/server/cluster/leader/late-joins.js';
import { Bootstrapper, foundersAmong } from '../../../../../../node/server/cluster/start/bootstrap-expect.js';
import type { ClusterPlan } from '../../../../../../node/server/cluster/start/cluster-plan.js';
import { EarlierCluster } from '../../../../../../node/server/cluster/start/earlier-cluster.js';
import type { HeardStatus } from '../../../../../../node/server/cluster/watch/status-board.js';
import type { Notes, Storage } from '../../../../../../node/storage/index.js';
import { metaAt } from '../../../../../core/storage/model-store-contract.js';
import { nodeStatus } from '../../../../../core/workflows/world.js';
import { fakeContext, type Given } from '../../../../../support/context.js';
import { type Random, seededRandom } from '../../../../../support/random.js';
import { quickCount } from '../../../../../support/sample.js';

const worlds = quickCount(300);
const troubleMs = 20_000;
const calmMs = 40_000;

class Machine {
  plan: ClusterPlan | undefined;
  lastIndex = 1;
  leader: string | null = null;
  startedAt = 0;
  notes: Notes = {};
  heard = new Map<string, HeardStatus>();
  bootstrapper: Bootstrapper | undefined;
  onStatus: ((status: NodeStatus) => void) | undefined;
  readonly id: string;

  constructor(id: string) {
    this.id = id;
  }

  storage(): Given<Storage> {
    const meta = (): ModelMeta | undefined => {
      if (this.plan === undefined) return undefined;
      const { clusterId, timeline } = this.plan;
      return { ...metaAt(1), clusterId, position: { timeline, indexType: 'raft', index: 1 }, journalStart: 1 };
    };
    const records = () => (this.plan?.members ?? []).map((value) => ({ key: value.id, value }));
    return {
      raft: {
        notes: () => this.notes,
        note: (changes) => void Object.assign(this.notes, changes),
        lastIndex: () => this.lastIndex,
      },
      model: { meta, records: records as Storage['model']['records'] },
    };
  }

  status(): NodeStatus {
    const { plan, lastIndex, leader } = this;
    const bare = nodeStatus(this.id, plan === undefined ? 'blank' : 'member', null);
    if (plan === undefined) return { ...bare, startedAt: this.startedAt, bootstrapExpect: 3 };
    const configuration = {
      voters: plan.members.map(({ id }) => id),
      votersOutgoing: [],
      learners: [],
      learnersNext: [],
    };
    const raft = {
      role: 'follower' as const,
      term: 1,
      leader,
      firstIndex: 2,
      lastIndex,
      lastTerm: 1,
      commit: 1,
      applied: lastIndex,
      configuration,
      progress: [],
      transferringTo: null,
      hasQuorum: leader !== null,
    };
    const position = { timeline: plan.timeline, indexType: 'raft' as const, index: lastIndex };
    return { ...bare, startedAt: this.startedAt, bootstrapExpect: 3, clusterId: plan.clusterId, raft, position };
  }
}

class World {
  now = 0;
  readonly served = new Set<string>();
  readonly machines: readonly Machine[];
  #events: { readonly at: number; readonly call: () => void }[] = [];
  readonly #cut = new Set<string>();
  #lossy = true;
  readonly random: Random;

  constructor(random: Random, count: number) {
    this.random = random;
    this.machines = Array.from({ length: count }, (_, index) => new Machine(`n${index + 1}`));
    for (const machine of this.machines) this.at(random.between(0, 3_000), () => this.start(machine));
  }

  at(afterMs: number, call: () => void): { cancelled: boolean } {
    const handle = { cancelled: false };
    this.#events.push({ at: this.now + afterMs, call: () => handle.cancelled || call() });
    return handle;
  }

  clock(): Clock {
    const every = (intervalMs: number, call: () => void): (() => void) => {
      const handle = { cancelled: false };
      const next = (): void => {
        this.at(intervalMs, () => {
          if (handle.cancelled) return;
          call();
          next();
        });
      };
      next();
      return () => {
        handle.cancelled = true;
      };
    };
    const after = (delayMs: number, call: () => void): (() => void) => {
      const handle = this.at(delayMs, call);
      return () => {
        handle.cancelled = true;
      };
    };
    return { now: () => this.now, monotonicMs: () => this.now, after, every };
  }

  reaches(from: string, to: string): boolean {
    return !this.#cut.has(`${from}>${to}`) && !(this.#lossy && this.random.chance(0.2));
  }

  start(machine: Machine): void {
    machine.bootstrapper?.stop();
    machine.heard = new Map();
    machine.startedAt = this.now;
    const others = (): readonly Machine[] =>
      this.machines.filter(({ id, bootstrapper }) => id !== machine.id && bootstrapper);
    const context = fakeContext({
      nodeId: machine.id,
      config: { bootstrapExpect: 3 },
      routerHeartbeatMs: 1_000,
      clock: this.clock(),
      connection: { subscribe: () => ({ unsubscribe: () => undefined }) } as unknown as NatsConnection,
      storage: machine.storage(),
      client: {
        collectStatus: async () =>
          others().flatMap((other) =>
            this.reaches(machine.id, other.id) && this.reaches(other.id, machine.id) ? [other.status()] : [],
          ),
      },
      transport: {
        request: (to, verb, body) =>
          new Promise((resolve, reject) => {
            const target = this.machines.find(({ id }) => id === to);
            const life = target?.bootstrapper;
            const isLost = life === undefined || !this.reaches(machine.id, to);
            if (isLost) return void this.at(2_000, () => reject(new Error('timeout')));
            this.at(this.random.between(1, 300), () => {
              if (target?.bootstrapper !== life) return void this.at(2_000, () => reject(new Error('timeout')));
              const sources = { bootstrapper: life, candidate: { membership: () => ({}) } } as PeerDeps;
              const isAnswerLost = !this.reaches(to, machine.id);
              answerPeer(sources, machine.id, verb, body).then(
                (answer) =>
                  this.at(isAnswerLost ? 2_000 : 1, () =>
                    isAnswerLost ? reject(new Error('timeout')) : resolve(answer),
                  ),
                reject,
              );
            });
          }),
      },
    });
    const board = {
      all: () => [...machine.heard.values()],
      onStatus: (listener: (status: NodeStatus) => void) => {
        machine.onStatus = listener;
        return () => {
          machine.onStatus = undefined;
        };
      },
    };
    const bootstrapper: Bootstrapper = new Bootstrapper(context, {
      board,
      earlier: new EarlierCluster(context, { board }),
      // The majority already prevents a second cluster. The lock is needed only by a controller that bootstraps alone.
      bootstrapLock: { take: () => undefined, hold: async () => undefined, release: () => undefined },
      report: machine,
      replica: { member: undefined },
      adopt: async (plan) => {
        if (machine.bootstrapper !== bootstrapper) throw new Error('this process has ended');
        if (machine.plan !== undefined) throw new Error('it has a plan');
        if ('clusterId' in plan) machine.plan = plan;
      },
    });
    machine.bootstrapper = bootstrapper;
    bootstrapper.start();
  }

  /** Simulates elections: each controller that reaches a majority of its plan starts to serve. */
  elect(): void {
    for (const machine of this.machines) {
      const { plan } = machine;
      if (plan === undefined) continue;
      const peers = this.machines.filter(
        (other) =>
          other.plan?.clusterId === plan.clusterId &&
          !this.#cut.has(`${machine.id}>${other.id}`) &&
          !this.#cut.has(`${other.id}>${machine.id}`),
      );
      const isServed = peers.length > plan.members.length / 2;
      machine.leader = isServed ? (peers[0]?.id ?? null) : null;
      if (!isServed) continue;
      machine.lastIndex = 2;
      this.served.add(plan.clusterId);
    }
  }

  speak(): void {
    for (const machine of this.machines) {
      if (machine.bootstrapper === undefined) continue;
      const heard = { status: machine.status(), heardAtMs: this.now, strays: 0, strayAtMs: 0 };
      for (const other of this.machines) {
        if (other === machine || !this.reaches(machine.id, other.id)) continue;
        other.heard.set(machine.id, heard);
        other.onStatus?.(heard.status);
      }
    }
  }

  trouble(): void {
    const { random } = this;
    const [one, other] = [random.pick(this.machines).id, random.pick(this.machines).id];
    if (random.chance(0.5)) this.#cut.add(`${one}>${other}`);
    else this.#cut.delete(`${one}>${other}`);
    const machine = random.pick(this.machines);
    if (random.chance(0.3) && machine.bootstrapper !== undefined) this.start(machine);
  }

  isolate({ id }: Machine): void {
    for (const other of this.machines) this.#cut.add(`${id}>${other.id}`).add(`${other.id}>${id}`);
  }

  /** Starts the machine again, on an empty directory. */
  empty(machine: Machine): void {
    Object.assign(machine, { plan: undefined, notes: {}, lastIndex: 1, leader: null });
    this.start(machine);
  }

  calm(): void {
    this.#cut.clear();
    this.#lossy = false;
  }

  async run(forMs: number, trouble: boolean): Promise<void> {
    const end = this.now + forMs;
    for (let next = this.now; this.now < end; next = this.now) {
      this.at(500, () => {
        this.speak();
        this.elect();
        if (trouble) this.trouble();
      });
      for (const until = next + 500; ;) {
        const event = this.#events.toSorted((a, b) => a.at - b.at)[0];
        if (event === undefined || event.at > until) break;
        this.#events = this.#events.filter((each) => each !== event);
        this.now = event.at;
        event.call();
        // Promises that wait for this event continue before the next event.
        await new Promise((resolve) => setImmediate(resolve));
      }
      this.now = next + 500;
    }
  }
}

for (const count of [3, 4]) {
  test(`${count} controllers that expect 3 voters form one cluster, in ${worlds} simulations of message loss, partitions and restarts`, async (t) => {
    t.timeout(120_000);
    let left = 0;
    for (let seed = 1; seed <= worlds; seed += 1) {
      const world = new World(seededRandom(seed), count);
      await world.run(troubleMs, true);
      world.calm();
      await world.run(calmMs, false);
      const shown = world.machines.map(({ id, plan }) => `${id}: ${plan?.clusterId ?? 'blank'}`).join(', ');
      t.is(world.served.size, 1, `seed ${seed}: ${shown}`);
      left += world.machines.filter(({ plan }) => plan === undefined).length - (count - 3);
    }
    t.log(`${left} founders were left blank`);
  });
}

test('a founder that was down since the founding does not give the cluster plan to a member that lost its data', async (t) => {
  const world = new World(seededRandom(1), 3);
  const [first, emptied, late] = world.machines as [Machine, Machine, Machine];
  world.calm();
  await world.run(calmMs, false);
  // The late founder holds the plan and nothing else, and the only member with the later entries is away.
  late.lastIndex = 1;
  world.isolate(first);
  world.empty(emptied);
  world.start(late);
  await world.run(calmMs, false);
  t.deepEqual([emptied.plan, late.leader], [undefined, null]);
});

test('spare controllers that have seen a cluster found no other while it is unreachable, even after a restart', async (t) => {
  const world = new World(seededRandom(1), 6);
  world.calm();
  await world.run(calmMs, false);
  const spares = world.machines.filter(({ plan }) => plan === undefined);
  t.is(spares.length, 3);
  for (const member of world.machines) if (!spares.includes(member)) world.isolate(member);
  for (const spare of spares) world.start(spare);
  await world.run(calmMs, false);
  t.is(world.served.size, 1);
  for (const spare of spares) spare.bootstrapper?.overruleSigns();
  await world.run(calmMs, false);
  t.is(world.served.size, 2, 'an operator decided');
});

test('the founders are the expected number of blank controllers with the lowest ids, unless a cluster exists', (t) => {
  const blank = (id: string, bootstrapExpect: number | null = 3): NodeStatus => ({
    ...nodeStatus(id, 'blank', null),
    bootstrapExpect,
  });
  const ids = (heard: readonly NodeStatus[]) => foundersAmong(heard, 3).map(({ node }) => node);
  t.deepEqual(ids([blank('n3'), blank('n1')]), []);
  t.deepEqual(ids([blank('n3'), blank('n1'), blank('n2', null)]), []);
  t.deepEqual(ids([blank('n3'), blank('n1'), blank('n2', 5)]), []);
  t.deepEqual(ids([blank('n4'), blank('n3'), blank('n1'), blank('n2')]), ['n1', 'n2', 'n3']);
  t.deepEqual(ids([blank('n3'), blank('n1'), blank('n2'), nodeStatus('n9', 'removed', null)]), []);
});

test('a blank controller is joined automatically only if it expects more voters than exist and its id is new', (t) => {
  const configuration = {
    voters: ['n1', 'n2'],
    votersOutgoing: [],
    learners: ['n5'],
    learnersNext: [],
    autoLeave: false,
  };
  const late = (id: string, bootstrapExpect: number | null): boolean =>
    isLate({ ...nodeStatus(id, 'blank', null), bootstrapExpect }, { ...configuration, removed: ['n4'] });
  t.true(late('n3', 3));
  t.false(late('n3', null), 'it waits for an operator');
  t.false(late('n3', 2), 'there are enough');
  t.false(late('n2', 3), 'it has lost its log');
  t.false(late('n4', 3), 'it was removed');
  t.false(late('n5', 3), 'it is a learner');
});
