/**
 * Tests the order of the steps in a member's turn. The test drives the scheduler, the clock and the network, and the
 * disks are simulated.
 */
import test from 'ava';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { Compaction, heldBytesMin, keptBytes } from '../../../../node/member/disk/compaction.js';
import { Member } from '../../../../node/member/member.js';
import { SnapshotFetcher, SnapshotServer } from '../../../../node/member/snapshot-transfer.js';
import { defaultTiming } from '../../../../node/member/timing.js';
import type { PeerVerb, Transport } from '../../../../node/member/transport/index.js';
import { encodeCommand } from '../../../../node/model/index.js';
import { initialConfiguration, type Message, type NodeId } from '../../../../node/raft/index.js';
import type { BackgroundSync, Storage } from '../../../../node/storage/index.js';
import { create } from '../../../core/member/members.js';
import { openQuietDisk } from '../../../faults/simulator/quiet-disk.js';

const compaction = { everyEntries: 10, keepEntries: 5 };
/** With these limits, resent entries are read from the disk, and each Ready applies one entry. */
const limits = { tailBytesMax: 1, committedBytesMax: 1 };

class Cluster {
  /** The members' actions, in order. */
  readonly done: string[] = [];
  readonly members = new Map<
    NodeId,
    { readonly member: Member; readonly storage: Storage; readonly tick: () => void }
  >();
  readonly away = new Set<NodeId>();
  /** Members whose syncs take 50 ms, and so move to the background. */
  readonly slow = new Set<NodeId>();
  /** Members whose background writes fail with an I/O error. */
  readonly broken = new Set<NodeId>();
  /** Background syncs that have not returned. Calling a function completes its sync. */
  readonly syncs: (() => void)[] = [];
  /** Requests for snapshot chunks wait until this promise resolves. */
  link: Promise<void> = Promise.resolve();
  readonly #receivers = new Map<NodeId, (message: Message) => void>();
  readonly #servers = new Map<NodeId, SnapshotServer>();
  readonly #turns: (() => void)[] = [];
  #network: Message[] = [];

  static async start(ids: readonly NodeId[]): Promise<Cluster> {
    const cluster = new Cluster();
    for (const id of ids) await cluster.#add(id, ids);
    // Members vote only after the others have sent their records of earlier promises.
    await cluster.settle();
    cluster.get('a').member.campaign();
    await cluster.settle();
    return cluster;
  }

  get(id: NodeId) {
    const found = this.members.get(id);
    if (found === undefined) throw new Error(`no member ${id}`);
    return found;
  }

  async #add(id: NodeId, voters: readonly NodeId[]): Promise<void> {
    const identity = { clusterName: 'c', clusterId: 'id', nodeId: id };
    let nowMs = 0;
    const { storage } = openQuietDisk(id, {
      persisted: () => {
        this.done.push(`${id} writes`);
        if (this.slow.has(id)) nowMs += 100;
      },
    });
    const background: BackgroundSync = {
      persist: (batch) => {
        if (this.broken.has(id)) throw new Error('EIO');
        storage.raft.persist(batch);
        return batch.entries?.length === 0 ? undefined : new Promise((resolve) => this.syncs.push(resolve));
      },
      probe: () => Promise.resolve(),
    };
    Object.assign(storage.raft, { background });
    await storage.initialise({
      identity,
      timeline: { id: 'timeline', epoch: 1 },
      hardState: { term: 1, vote: '', commit: 1 },
      snapshot: { index: 1, term: 1, configuration: initialConfiguration(voters) },
    });
    const ticks: (() => void)[] = [];
    const clock = {
      now: () => 0,
      monotonicMs: () => nowMs,
      after: (_: number, call: () => void) => {
        const immediate = setImmediate(call);
        return () => clearImmediate(immediate);
      },
      every: (_: number, call: () => void) => {
        ticks.push(call);
        return () => void ticks.splice(ticks.indexOf(call), 1);
      },
    };
    const transport = this.#transportOf(id);
    this.#servers.set(id, new SnapshotServer(storage));
    const member = new Member({
      nodeId: id,
      identity: () => identity,
      storage,
      transport,
      clock,
      compaction,
      limits,
      timing: { ...defaultTiming, sleepTicksMax: 1 },
      random: () => 0.5,
      snapshots: new SnapshotFetcher({ storage, transport, clock, onAbandoned: () => undefined }),
      scheduler: { turn: (call) => void this.#turns.push(call), afterSend: (call) => void this.#turns.unshift(call) },
      listener: {
        applied: () => undefined,
        leadership: () => undefined,
        removed: () => undefined,
        snapshotInstalled: () => undefined,
        compacted: () => undefined,
        failed: (error) => {
          if (!this.broken.has(id)) throw error;
          this.done.push(`${id} fails`);
        },
      },
    });
    member.start();
    this.members.set(id, { member, storage, tick: () => void ticks.map((call) => call()) });
  }

  #transportOf(id: NodeId): Transport {
    return {
      send: (message) => {
        const size = message.type === 'append' ? ` of ${message.entries.length}` : '';
        this.done.push(`${id} sends ${message.type}${size} to ${message.to}`);
        if (!this.away.has(id)) this.#network.push(message);
      },
      receive: (handler) => void this.#receivers.set(id, handler),
      answer: () => undefined,
      request: async (to: NodeId, verb: PeerVerb, body) => {
        const server = this.#servers.get(to);
        if (server === undefined || this.away.has(id) || this.away.has(to)) throw new Error('nobody answers');
        if (verb === 'snapshot.chunk') await this.link;
        return verb === 'snapshot.describe' ? server.describe(body) : server.chunk(id, body);
      },
    };
  }

  deliver(message: Message): void {
    this.#receivers.get(message.to)?.(message);
  }

  /** Runs turns until no member has work left. Delivers no messages. */
  runTurns(): void {
    for (let call = this.#turns.shift(); call !== undefined; call = this.#turns.shift()) call();
  }

  /** Delivers messages until no more are sent. */
  async settle(): Promise<void> {
    for (let quiet = 0; quiet < 3; quiet += 1) {
      this.runTurns();
      const messages = this.#network;
      this.#network = [];
      if (messages.length > 0) quiet = 0;
      for (const message of messages) if (!this.away.has(message.to)) this.deliver(message);
      await new Promise((resolve) => setImmediate(resolve));
    }
  }

  async tick(times: number): Promise<void> {
    for (let time = 0; time < times; time += 1) {
      for (const { tick } of this.members.values()) tick();
      await this.settle();
    }
  }

  async write(count: number): Promise<void> {
    for (let written = 0; written < count; written += 1) {
      this.get('a').member.propose(encodeCommand(create(`w${this.done.length}-${written}`)), () => undefined);
      await this.settle();
    }
  }
}

test('10.2.2 the proposals of one turn share one append per follower and one disk write, and each is answered once', async (t) => {
  const cluster = await Cluster.start(['a', 'b', 'c']);
  const { member } = cluster.get('a');
  t.is(member.core.role, 'leader');
  const { syncs } = member.counters;
  const answers: string[] = [];
  cluster.done.length = 0;
  for (let made = 0; made < 50; made += 1)
    member.propose(encodeCommand(create(`all-${made}`)), (outcome) =>
      answers.push(outcome.ok ? `${outcome.entry.index}` : outcome.error.code),
    );
  cluster.runTurns();
  t.deepEqual(cluster.done, ['a sends append of 50 to b', 'a sends append of 50 to c', 'a writes']);
  t.is(member.counters.syncs, syncs + 1);
  t.deepEqual(answers, []);
  await cluster.settle();
  const first = member.appliedIndex - 49;
  t.deepEqual(
    answers,
    Array.from({ length: 50 }, (_, place) => `${first + place}`),
  );
});

test('10.2.1 the leader writes while its followers write; a follower writes before it acknowledges', async (t) => {
  const cluster = await Cluster.start(['a', 'b']);
  cluster.done.length = 0;
  await cluster.write(1);
  const { done } = cluster;
  const sent = done.indexOf('a sends append of 1 to b');
  t.true(sent >= 0 && sent < done.indexOf('a writes'), done.join('\n'));
  t.true(done.indexOf('b writes') >= 0 && done.indexOf('b writes') < done.indexOf('b sends appendReply to a'));
});

test('during a slow sync, a follower answers heartbeats, acknowledges no entries, and batches the next write', async (t) => {
  const cluster = await Cluster.start(['a', 'b']);
  const leader = cluster.get('a').member;
  cluster.slow.add('b');
  await cluster.write(1);
  await cluster.tick(1);
  const before = leader.appliedIndex;
  cluster.done.length = 0;
  await cluster.write(3);
  await cluster.tick(25);
  t.true(cluster.done.includes('b sends heartbeatReply to a'));
  t.false(cluster.done.includes('b sends appendReply to a'));
  t.is(leader.core.role, 'leader');
  for (const applied of [before + 1, before + 3]) {
    t.is(cluster.syncs.length, 1);
    cluster.syncs.pop()?.();
    await cluster.settle();
    t.is(leader.appliedIndex, applied);
  }
});

test('a leader does not count its own entry before its slow sync has returned', async (t) => {
  const cluster = await Cluster.start(['a', 'b']);
  const { core } = cluster.get('a').member;
  cluster.slow.add('a');
  await cluster.write(1);
  const before = core.commit;
  await cluster.write(1);
  t.is(core.commit, before);
  cluster.syncs.pop()?.();
  await cluster.settle();
  t.is(core.commit, before + 1);
});

test('a background write that fails ends the turn: its entries are not applied, although they are committed', async (t) => {
  const cluster = await Cluster.start(['a', 'b']);
  const { member, storage } = cluster.get('b');
  cluster.slow.add('b');
  await cluster.write(1);
  cluster.away.add('b');
  const { term } = member.core;
  const last = storage.raft.lastIndex();
  const append = async (index: number, commit: number): Promise<void> => {
    const entries = [{ type: 'empty', term, index }] as const;
    cluster.deliver({
      type: 'append',
      from: 'a',
      to: 'b',
      term,
      prevIndex: index - 1,
      prevTerm: term,
      entries,
      commit,
    });
    await cluster.settle();
    cluster.syncs.pop()?.();
    await cluster.settle();
  };
  await append(last + 1, last);
  await append(last + 2, last);
  cluster.broken.add('b');
  await append(last + 3, last + 3);
  t.true(cluster.done.includes('b fails'));
  t.deepEqual([storage.raft.lastIndex(), member.appliedIndex], [last + 2, last]);
});

test('a member that stops while it installs a snapshot does not try again when the disk turns out to be full', async (t) => {
  const cluster = await Cluster.start(['a', 'b', 'c']);
  const { member, storage } = cluster.get('c');
  cluster.away.add('c');
  await cluster.write(40);
  const installed = Promise.withResolvers<never>();
  let attempts = 0;
  storage.install = () => {
    attempts += 1;
    return installed.promise;
  };
  cluster.away.delete('c');
  await cluster.tick(30);
  t.is(attempts, 1);
  member.stop();
  installed.reject(new QuorateError('storage-full'));
  await cluster.settle();
  t.is(attempts, 1);
});

test('a transfer that outlasts many compactions needs one snapshot, and compaction goes on after it', async (t) => {
  const cluster = await Cluster.start(['a', 'b', 'c']);
  const [leader, slow] = [cluster.get('a'), cluster.get('c')];
  cluster.away.add('c');
  await cluster.write(40);
  const link = Promise.withResolvers<void>();
  cluster.link = link.promise;
  cluster.away.delete('c');
  await cluster.tick(30);
  await cluster.write(60);
  link.resolve();
  await cluster.tick(60);
  t.is(slow.member.appliedIndex, leader.member.appliedIndex);
  t.is(slow.member.counters.snapshotsInstalled, 1);
  await cluster.write(2);
  t.true(leader.member.appliedIndex - leader.storage.raft.firstIndex() < 15);
});

test('compaction waits for a lagging follower only until the retained log reaches a size limit', (t) => {
  const compactsWith = (entryBytes: number): boolean => {
    let isCompacted = false;
    const compactLog = () => {
      isCompacted = true;
      return Promise.resolve(1);
    };
    new Compaction({
      storage: { raft: { firstIndex: () => 1 }, model: { sizeBytes: () => 0 }, compactLog } as unknown as Storage,
      policy: compaction,
      applied: () => 1_006,
      followers: () => [{ isCatchingUp: true, match: 0, full: false, silentTicks: 0 }],
      compacted: () => undefined,
      modelFellBack: () => undefined,
      failed: () => undefined,
    }).compactWhenDue([{ type: 'normal', term: 1, index: 1_006, data: new Uint8Array(entryBytes) }]);
    return isCompacted;
  };
  t.deepEqual([compactsWith(heldBytesMin >> 11), compactsWith(heldBytesMin >> 9)], [false, true]);
});

test('a log of few but large entries is compacted by its size', async (t) => {
  const compactedThrough: number[] = [];
  const compactLog = async (through: number) => {
    compactedThrough.push(through);
    return through + 1;
  };
  let index = 0;
  const bySize = new Compaction({
    storage: { raft: { firstIndex: () => 1 }, compactLog } as unknown as Storage,
    applied: () => index,
    followers: () => [],
    compacted: () => undefined,
    modelFellBack: () => undefined,
    failed: () => undefined,
  });
  const data = new Uint8Array(keptBytes / 128);
  for (index = 1; index <= 400; index += 1) {
    bySize.compactWhenDue([{ type: 'normal', term: 1, index, data }]);
    await Promise.resolve();
  }
  t.deepEqual(compactedThrough, [128, 256]);
});

test('after compaction, a slightly lagging follower catches up from the log, and one far behind from a snapshot', async (t) => {
  const cluster = await Cluster.start(['a', 'b', 'c']);
  const [leader, slow] = [cluster.get('a'), cluster.get('c')];
  const compactedTo = () => leader.storage.raft.firstIndex() - 1;
  const due = compaction.everyEntries + compaction.keepEntries;
  await cluster.write(40);
  while (leader.member.appliedIndex - compactedTo() !== due - 4) await cluster.write(1);
  await cluster.tick(1);
  const before = compactedTo();
  cluster.away.add('c');
  await cluster.write(4);
  t.true(compactedTo() > before, 'the log was compacted while c was away');
  t.is(leader.member.appliedIndex - compactedTo(), compaction.keepEntries);
  cluster.away.delete('c');
  await cluster.tick(12);
  t.is(slow.member.appliedIndex, leader.member.appliedIndex);
  t.is(slow.member.counters.snapshotsInstalled, 0);

  cluster.away.add('c');
  await cluster.write(40);
  cluster.away.delete('c');
  await cluster.tick(60);
  t.is(slow.member.appliedIndex, leader.member.appliedIndex);
  t.is(slow.member.counters.snapshotsInstalled, 1);
});
