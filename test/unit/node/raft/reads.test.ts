/** Linearizable reads (dissertation, section 6.4). */
import test from 'ava';
import { Cluster } from '../../../core/raft/harness/cluster.js';
import { Lone } from './lone.js';

const three = () => new Cluster(['a', 'b', 'c']).elect('a');

test('6.4 a read is answered with the commit index once a quorum has confirmed the leader', (t) => {
  const cluster = three();
  cluster.propose('a', 'x');
  cluster.cut('b', 'c');
  cluster.read('a', 'r');
  t.deepEqual(cluster.member('a').reads, []);
  cluster.heal().tick();
  t.deepEqual(cluster.member('a').reads, [{ requestId: 'r', result: { ok: true, index: cluster.raft('a').commit } }]);
});

test('6.4 step 1: no read is answered before the leader has committed an entry of its term', (t) => {
  const lone = new Lone({ log: [1, 1] }).lead();
  const heartbeatReply = { type: 'heartbeatReply', term: 2 } as const;
  t.deepEqual(lone.raft.readIndex('r'), { ok: true });
  lone.member.work();
  for (let round = 1; round < 4; round++)
    lone.hear({ ...heartbeatReply, readContext: { leader: 'a', term: 2, round } });
  t.deepEqual(lone.member.reads, []);
  lone.hear({ type: 'appendReply', term: 2, rejected: false, index: 3, hintIndex: 0, hintTerm: 0 });
  lone.hear({ ...heartbeatReply, readContext: { leader: 'a', term: 2, round: 1 } });
  t.deepEqual(lone.member.reads, [{ requestId: 'r', result: { ok: true, index: 3 } }]);
});

test('6.4 a partitioned leader that is deposed fails its pending read instead of serving stale data', (t) => {
  const cluster = new Cluster(['a', 'b', 'c', 'd', 'e']).elect('a');
  cluster.propose('a', 'x');
  cluster.cut('a', 'b');
  cluster.read('a', 'stale');
  cluster.tickUntil(() => cluster.leader !== 'a' && cluster.leader !== undefined);
  cluster.propose(cluster.leader ?? '', 'y');
  cluster.heal().tick(30);
  t.like(cluster.member('a').reads, [{ requestId: 'stale', result: { ok: false, code: 'not-leader' } }]);
});

test('6.4 confirmations for another leader, another term or an earlier round do not count', (t) => {
  const lone = new Lone({ log: [1] }).lead();
  lone.hear({ type: 'appendReply', term: 2, rejected: false, index: 2, hintIndex: 0, hintTerm: 0 });
  lone.raft.readIndex('one');
  lone.member.work();
  const confirm = (leader: string, term: number, round: number) =>
    lone.hear({ type: 'heartbeatReply', term: 2, readContext: { leader, term, round } });
  confirm('b', 2, 1);
  confirm('a', 1, 1);
  t.deepEqual(lone.member.reads, []);
  lone.raft.readIndex('two');
  lone.member.work();
  confirm('a', 2, 1);
  t.deepEqual(
    lone.member.reads.map(({ requestId }) => requestId),
    ['one'],
  );
  confirm('a', 2, 2);
  t.deepEqual(
    lone.member.reads.map(({ requestId }) => requestId),
    ['one', 'two'],
  );
});

/** A leader whose first read went to both followers, and was confirmed by `c` first. */
function afterFirstRead() {
  const lone = new Lone({ log: [1], limits: { heartbeatTicks: 5 } }).lead();
  for (const from of ['b', 'c'])
    lone.hear({ from, type: 'appendReply', term: 2, rejected: false, index: 2, hintIndex: 0, hintTerm: 0 });
  const askedAfter = (happening: () => void): readonly string[] => {
    const before = lone.sent.length;
    happening();
    lone.member.work();
    return lone.sent.slice(before).flatMap(({ type, to }) => (type === 'heartbeat' ? [to] : []));
  };
  const read = (id: string) => askedAfter(() => lone.raft.readIndex(id));
  const tick = () => askedAfter(() => lone.raft.tick());
  const confirm = (from: string, round: number) =>
    lone.hear({ from, type: 'heartbeatReply', term: 2, readContext: { leader: 'a', term: 2, round } });
  read('one');
  confirm('c', 1);
  confirm('b', 1);
  return { read, tick, confirm, answered: () => lone.member.reads.map(({ requestId }) => requestId) };
}

test('reads within one tick contact only the fastest quorum, which is chosen again after each tick', (t) => {
  const { read, tick, confirm, answered } = afterFirstRead();
  t.deepEqual(read('two'), ['c']);
  t.deepEqual(answered(), ['one']);
  confirm('c', 2);
  t.deepEqual(answered(), ['one', 'two']);
  tick();
  t.deepEqual(read('three'), ['b', 'c']);
  confirm('b', 3);
  t.deepEqual(read('four'), ['b']);
});

test('a read round goes to all followers if the fastest one does not answer within a tick', (t) => {
  const { read, tick, confirm, answered } = afterFirstRead();
  read('two');
  t.deepEqual([tick(), tick()], [[], ['b', 'c']]);
  confirm('b', 2);
  t.deepEqual(answered(), ['one', 'two']);
});

test('6.4 a learner does not count toward the confirmation of a read', (t) => {
  const cluster = three();
  cluster.change('a', [{ type: 'addLearner', id: 'd' }]);
  cluster.add('d');
  cluster.tick(2).cut('b', 'c');
  cluster.read('a', 'r');
  cluster.tick(2);
  t.deepEqual(cluster.member('a').reads, []);
});

test('6.4 reads of one turn share one round', (t) => {
  const cluster = three();
  for (let i = 0; i < 100; i++) cluster.raft('a').readIndex(`r${i}`);
  const from = cluster.sent.length;
  cluster.settle();
  t.is(cluster.member('a').reads.length, 100);
  t.is(cluster.sent.slice(from).filter(({ type, to }) => type === 'heartbeat' && to === 'b').length, 1);
});

test('a lost read round is repeated with the next heartbeat', (t) => {
  const cluster = three();
  cluster.deliverOnly(({ type }) => type !== 'heartbeat');
  cluster.read('a', 'r');
  t.deepEqual(cluster.member('a').reads, []);
  cluster.heal().tick();
  t.is(cluster.member('a').reads.length, 1);
});

test('a leader that becomes the only voter answers its pending reads', (t) => {
  // After the removal, no member is left whose reply could confirm the read.
  const cluster = new Cluster(['a', 'b']).elect('a');
  cluster.deliverOnly((message) => message.type !== 'heartbeatReply');
  cluster.read('a', 'r');
  t.deepEqual(cluster.member('a').reads, []);
  cluster.change('a', [{ type: 'remove', id: 'b' }]);
  t.like(cluster.member('a').reads, [{ requestId: 'r', result: { ok: true } }]);
});

test('the number of pending reads is bounded', (t) => {
  const cluster = new Cluster(['a', 'b', 'c'], { pendingReadsMax: 3 }).elect('a').cut('b', 'c');
  for (let i = 0; i < 3; i++) t.deepEqual(cluster.read('a', `r${i}`), { ok: true });
  t.like(cluster.read('a', 'r'), { ok: false, code: 'overloaded' });
  cluster.heal().tick();
  t.is(cluster.member('a').reads.length, 3);
  t.deepEqual(cluster.read('a', 'later'), { ok: true });
});

test('6.4 a follower sends one ReadIndex request for all reads of a turn, and gets the commit index', (t) => {
  const cluster = three();
  cluster.propose('a', 'x');
  const from = cluster.sent.length;
  for (let i = 0; i < 10; i++) cluster.raft('b').readIndex(`r${i}`);
  cluster.settle();
  t.is(cluster.sent.slice(from).filter(({ type }) => type === 'readIndex').length, 1);
  const { reads } = cluster.member('b');
  t.is(reads.length, 10);
  for (const { result } of reads) t.deepEqual(result, { ok: true, index: cluster.raft('a').commit });
});

test('a restarted follower ignores a ReadIndex reply for its earlier incarnation', (t) => {
  const cluster = three();
  cluster.deliverOnly(({ type }) => type !== 'readIndexReply');
  cluster.read('b', 'old');
  const late = cluster.sent.find(({ type }) => type === 'readIndexReply');
  t.truthy(late);
  cluster.heal().crash('b').restart('b').tick();
  cluster.propose('a', 'x');
  cluster.deliverOnly(({ type }) => type !== 'readIndexReply');
  cluster.read('b', 'new');
  if (late) cluster.raft('b').step(late);
  cluster.settle();
  t.deepEqual(cluster.member('b').reads, []);
});

test('a follower refuses a read if it knows no leader, and ends it as unknown if it loses the leader', (t) => {
  const cluster = new Cluster(['a', 'b', 'c']);
  t.like(cluster.read('b', 'r'), { ok: false, code: 'not-leader' });
  cluster.elect('a').cut('a');
  t.deepEqual(cluster.read('b', 'r2'), { ok: true });
  cluster.tick(60);
  t.like(cluster.member('b').reads, [{ requestId: 'r2', result: { ok: false, code: 'unknown' } }]);
});

test('a single voter answers a read without contacting other members', (t) => {
  const cluster = new Cluster(['a']).elect('a');
  cluster.read('a', 'r');
  t.deepEqual(cluster.member('a').reads, [{ requestId: 'r', result: { ok: true, index: 2 } }]);
});
