/**
 * A member that has lost data must receive the missing entries before it votes or acknowledges again
 * (`node/raft/data-loss.ts`).
 */
import test from 'ava';
import { type Message, unknownLogEnd } from '../../../../node/raft/index.js';
import { Cluster } from '../../../core/raft/harness/cluster.js';
import { bytes } from '../../../core/raft/harness/machine.js';
import { Lone } from './lone.js';

const hint = { commit: 0, commitTerm: 0 };
/** Another member's record of `a`, with this incarnation and term. */
const remembers = (life: number, term = 0) => [{ id: 'a', life, before: 0, term, index: 0 }];

/** Builds a cluster in which `a` is the leader, and the disk of `b` is rolled back to before the last write. */
function withOlderCopy(): Cluster {
  const cluster = new Cluster(['a', 'b', 'c'], {}, 1, true);
  cluster.elect('a');
  const b = cluster.member('b');
  cluster.propose('a', 'before');
  const copy = b.disk.copy();
  cluster.propose('a', 'after');
  cluster.crash('b');
  b.disk = copy;
  return cluster;
}

test("a member on an older disk copy is detected by its peers' records, catches up, and counts as a voter again", (t) => {
  const cluster = withOlderCopy();
  const from = cluster.sent.length;
  cluster.restart('b').tick();
  t.true(cluster.raft('b').isRecovering);
  const acknowledged = () =>
    cluster.sent.slice(from).some((each) => each.from === 'b' && each.type === 'appendReply' && !each.rejected);
  t.false(acknowledged());
  cluster.tickUntil(() => cluster.raft('b').requiredLogEnd === undefined);
  cluster.tick(3);
  t.true(acknowledged());
  t.deepEqual(cluster.values('b'), ['before', 'after']);
  // With `c` down, nothing can be committed unless `b` counts as a full voter again.
  cluster.crash('c');
  t.true(cluster.propose('a', 'more').ok);
  cluster.tick(3);
  t.deepEqual(cluster.values('b'), ['before', 'after', 'more']);
});

test('a recovering member blocks elections until the only holder of its lost entries returns, and names that member', (t) => {
  const cluster = withOlderCopy();
  cluster.crash('a');
  cluster.member('b').disk.requiredLogEnd = unknownLogEnd; // its directory is a copy
  cluster.restart('b').tick(80);
  t.is(cluster.leader, undefined);
  t.deepEqual(cluster.raft('b').waitsFor(), ['a']);
  cluster.restart('a');
  cluster.tickUntil(() => cluster.leader !== undefined);
  cluster.tickUntil(() => cluster.values('b').length === 2);
  t.deepEqual(cluster.values('b'), ['before', 'after']);
});

test('members that all start from disk copies elect a leader and keep the newest entries', (t) => {
  const cluster = withOlderCopy();
  for (const id of ['a', 'c']) cluster.crash(id);
  for (const id of ['a', 'b', 'c']) cluster.member(id).disk.requiredLogEnd = unknownLogEnd;
  for (const id of ['a', 'b', 'c']) cluster.restart(id);
  cluster.tickUntil(() => cluster.leader !== undefined);
  cluster.tickUntil(() => ['a', 'b', 'c'].every((id) => cluster.values(id).length === 2));
  t.deepEqual(cluster.values('b'), ['before', 'after']);
});

test('a member that has forgotten a vote starts to recover, although no entry is missing', (t) => {
  const lone = new Lone({ log: [1], hasIncarnations: true });
  const answer = { type: 'preVoteReply', term: 1, granted: false, ...hint } as const;
  lone.hear({ ...answer, pasts: [{ id: 'a', life: 1, before: 0, term: 1, index: 1 }] });
  t.false(lone.raft.isRecovering);
  lone.hear({ ...answer, pasts: [{ id: 'a', life: 1, before: 0, term: 2, index: 0 }] });
  t.true(lone.raft.isRecovering);
});

test("a recovering member trusts its peers' log ends only if they were reported after it restarted and asked again", (t) => {
  const lone = new Lone({ log: [1, 1], hasIncarnations: true, requiredLogEnd: unknownLogEnd });
  const end = { type: 'preVote', incarnation: 1, lastTerm: 1, ...hint } as const;
  for (const from of ['b', 'c']) lone.hear({ ...end, from, term: 2, lastIndex: 2, pasts: remembers(0) });
  t.deepEqual(lone.raft.waitsFor(), ['b', 'c'], 'these were under way when it still had what it lost');
  for (const from of ['b', 'c']) lone.hear({ ...end, from, term: 2, lastIndex: 3, pasts: remembers(1) });
  t.true(lone.raft.isRecovering, 'what one of them has stored since, the other may have counted');
  for (const from of ['b', 'c']) lone.hear({ ...end, from, term: 2, lastIndex: 4, pasts: remembers(1, 1) });
  t.true(lone.raft.isRecovering, 'these were under way when it asked again');
  for (const from of ['b', 'c'])
    lone.hear({ ...end, from, term: 3, lastIndex: 4, pasts: remembers(1, lone.raft.term) });
  t.deepEqual(lone.raft.requiredLogEnd, { term: 1, index: 4 });
});

test('a record of a forgotten campaign does not make a report of the first round count in the second', (t) => {
  const lone = new Lone({ log: [1], hasIncarnations: true, requiredLogEnd: unknownLogEnd });
  // The peers recorded a vote request for term 2, but the leader's lease kept them in term 1.
  const report = { type: 'preVote', incarnation: 1, lastTerm: 1, ...hint, pasts: remembers(1, 2) } as const;
  for (const from of ['b', 'c', 'b', 'c']) lone.hear({ ...report, from, term: 2, lastIndex: 1 });
  t.is(lone.raft.term, 2);
  t.true(lone.raft.isRecovering);
  for (const from of ['b', 'c']) lone.hear({ ...report, from, term: 3, lastIndex: 2 });
  t.deepEqual(lone.raft.requiredLogEnd, { term: 1, index: 2 });
});

test('an entry survives if it commits with a forgotten acknowledgement after a peer has reported its log end', (t) => {
  const cluster = new Cluster(['a', 'b', 'c'], {}, 1, true).elect('a');
  const { network } = cluster;
  const [a, b, c] = [cluster.member('a'), cluster.member('b'), cluster.member('c')];
  const copy = b.disk.copy();
  copy.requiredLogEnd = unknownLogEnd;
  // The leader's disk hangs. The follower `b` stores the entry, and is rolled back while its acknowledgement is in
  // flight.
  a.diskHangs = true;
  a.raft.propose([bytes('x')], 'x');
  a.take();
  const appends = network.splice(0);
  for (const message of appends) if (message.to === 'b') b.raft.step(message);
  b.work();
  const answers = network.splice(0);
  cluster.cut('a').crash('b');
  b.disk = copy;
  cluster.restart('b').tick(40, ['b', 'c']);
  t.deepEqual(b.raft.waitsFor(), ['a'], '`c` has said where its log ends');
  // Only now does `c` store the entry, and the leader counts both acknowledgements.
  for (const message of appends) if (message.to === 'c') c.raft.step(message);
  c.work();
  for (const message of [...answers, ...network.splice(0)]) if (message.to === 'a') a.raft.step(message);
  a.take();
  for (const message of network.splice(0)) if (message.to === 'c') c.raft.step(message);
  c.work();
  t.deepEqual(cluster.values('c'), ['x']);
  // The leader loses power before it has stored the entry.
  cluster.crash('a').crash('c').heal();
  a.diskHangs = false;
  cluster.restart('a').tick(80);
  t.is(cluster.leader, undefined);
  cluster.restart('c').tickUntil(() => cluster.values('b').length > 0);
  t.deepEqual(cluster.values('b'), ['x']);
});

test("a restarted member reports its peers' promises even before it has applied its configuration", (t) => {
  const cluster = new Cluster(['a', 'b', 'c'], {}, 1, true).elect('a');
  const [a, c] = [cluster.member('a'), cluster.member('c')];
  const copy = a.disk.copy();
  // `c` receives the record of the promises of `a`, but not the entry.
  cluster.deliverOnly(({ to, type }) => to !== 'c' || type !== 'append').propose('a', 'x');
  cluster.tick(20);
  t.deepEqual(cluster.values('b'), ['x']);
  for (const id of ['a', 'b', 'c']) cluster.crash(id);
  a.disk = copy;
  cluster.heal().restart('a');
  a.raft.campaign();
  a.work();
  // The pre-vote request of `a` arrives before `c` has handled its first Ready.
  c.restart();
  for (const message of cluster.network.splice(0)) cluster.deliver(message);
  cluster.tick(80);
  t.true(a.raft.isRecovering);
  t.is(cluster.leader, undefined);
  cluster.restart('b').tickUntil(() => cluster.values('a').length > 0);
  t.deepEqual(cluster.values('a'), ['x']);
});

test('a restarted member that has not applied its configuration does not vote before it hears from its peers', (t) => {
  const cluster = new Cluster(['a', 'b', 'c'], {}, 1, true).elect('a');
  const [b, c] = [cluster.member('b'), cluster.member('c')];
  const copy = b.disk.copy();
  cluster.cut('c').propose('a', 'x');
  t.deepEqual(cluster.values('a'), ['x']);
  cluster.crash('b');
  b.disk = copy;
  for (let i = 0; i < 10; i++) c.raft.tick();
  c.raft.campaign();
  c.work();
  // `c` has missed the entry. Its pre-vote and its vote request each reach `b` right after a restart, before any other
  // message.
  for (const _ of ['preVote', 'vote']) {
    b.restart();
    for (const message of cluster.network.splice(0)) if (message.to === 'b') b.raft.step(message);
    b.work();
    for (const message of cluster.network.splice(0)) if (message.to === 'c') c.raft.step(message);
    c.work();
    b.crash();
  }
  t.not(c.raft.role, 'leader');
  cluster.heal().restart('b');
  cluster.tickUntil(() => cluster.values('c').length > 0);
  t.deepEqual(cluster.values('c'), ['x']);
});

test('a recovering member adopts the highest term of its peers, and does not vote in an earlier one', (t) => {
  const lone = new Lone({ log: [1, 1], hasIncarnations: true, requiredLogEnd: unknownLogEnd });
  const end = { type: 'preVote', incarnation: 1, lastTerm: 1, lastIndex: 2, ...hint, pasts: remembers(1) } as const;
  lone.hear({ ...end, from: 'b', term: 5 });
  lone.hear({ ...end, from: 'c', term: 4 });
  const { term } = lone.raft;
  t.is(term, 5);
  for (const from of ['b', 'c']) lone.hear({ ...end, from, term: term + 1, pasts: remembers(1, term) });
  t.is(lone.raft.requiredLogEnd, undefined);
  const vote = { type: 'vote', lastTerm: 1, lastIndex: 2, transfer: false, ...hint } as const;
  t.like(lone.hear({ ...vote, from: 'c', term: term - 1 }).at(-1), { type: 'voteReply', granted: false });
  t.like(lone.hear({ ...vote, from: 'c', term }).at(-1), { type: 'voteReply', granted: true });
});

test('a restarted member ignores TimeoutNow until its peers have reported its earlier promises', (t) => {
  const lone = new Lone({ log: [1], hasIncarnations: true });
  lone.hear({ type: 'timeoutNow', term: 1 });
  t.is(lone.raft.term, 1);
  for (const from of ['b', 'c']) lone.hear({ type: 'preVoteReply', from, term: 1, granted: false, ...hint });
  lone.hear({ type: 'timeoutNow', term: 1 });
  t.is(lone.raft.term, 2);
});

test('the leader ignores acknowledgements from an older incarnation of a follower', (t) => {
  const lone = new Lone({ hasIncarnations: true }).lead();
  const index = lone.log.length;
  const term = lone.raft.term;
  lone.hear({ type: 'heartbeatReply', incarnation: 2, term });
  const acknowledgement = { type: 'appendReply', term, rejected: false, index, hintIndex: 0, hintTerm: 0 } as const;
  lone.hear({ ...acknowledgement, incarnation: 1 });
  t.is(lone.raft.commit, 0);
  lone.hear({ ...acknowledgement, incarnation: 2 });
  t.is(lone.raft.commit, index);
});

test('a member that forgot its vote does not help the old leader commit while that vote may still elect another', (t) => {
  const cluster = new Cluster(['a', 'b', 'c'], {}, 1, true);
  cluster.elect('a');
  const b = cluster.member('b');
  const copy = b.disk.copy();
  // `c` asks for votes, and `b` votes for it.
  cluster.forgetLeader();
  const late: Message[] = [];
  cluster.deliverOnly((message) => {
    if (message.from === 'b' && message.type === 'voteReply') late.push(message);
    return message.from !== 'a' && message.to !== 'a' && message.type !== 'voteReply';
  });
  cluster.raft('c').campaign();
  cluster.settle();
  t.is(late.length, 1);
  // `b` forgets its vote, and hears only from `a`, which still considers itself the leader.
  cluster.crash('b');
  b.disk = copy;
  b.disk.requiredLogEnd = unknownLogEnd;
  cluster.deliverOnly(({ from, to }) => from !== 'c' && to !== 'c').restart('b');
  cluster.tick(5);
  cluster.propose('a', 'x');
  cluster.tick(2);
  t.deepEqual(cluster.values('a'), [], '`c` has not stored an entry of this term, so `b` does not count');
  for (const message of late) cluster.raft('c').step(message);
  cluster.settle();
  t.is(cluster.raft('c').role, 'leader');
});

test('a leader does not start to recover when a peer echoes its own record of promises', (t) => {
  const lone = new Lone({ log: [1, 1], hasIncarnations: true });
  lone.loseLeader();
  lone.hear({ type: 'preVoteReply', term: 2, granted: true, ...hint });
  // The member is elected, but has not stored an entry of its own term yet.
  lone.raft.step({ type: 'voteReply', from: 'b', to: 'a', term: 2, granted: true, ...hint });
  lone.raft.tick();
  lone.member.take();
  const [pasts] = lone.sent.flatMap((each) => (each.type === 'heartbeat' ? [each.pasts] : []));
  t.truthy(pasts?.find(({ id }) => id === 'a'));
  lone.hear({ type: 'preVoteReply', term: 3, granted: false, ...hint, pasts });
  t.false(lone.raft.isRecovering);
});

test('a sole voter leads again after a restart, regardless of what a learner has recorded about it', (t) => {
  const cluster = new Cluster(['a'], {}, 1, true);
  cluster.add('b');
  cluster.elect('a').change('a', [{ type: 'addLearner', id: 'b' }]);
  cluster.propose('a', 'x');
  cluster.tick(10).crash('a').tick(20).restart('a').tick(40);
  t.is(cluster.leader, 'a');
});

/**
 * Builds a cluster in which `a` was replaced and is permanently gone, and `b` returns with a disk from before the
 * replacement. With `areCopies`, the other members run on up-to-date copies of their disks.
 */
function withReplacedMember(others: readonly string[], areCopies: boolean): Cluster {
  const cluster = new Cluster(['a', 'b'], {}, 1, true);
  cluster.elect('a');
  const b = cluster.member('b');
  const [copy, machine] = [b.disk.copy(), b.machine];
  for (const id of others) {
    cluster.add(id);
    cluster.change('a', [{ type: 'addVoter', id }]);
    cluster.tick(5);
  }
  cluster.elect('c');
  cluster.change('c', [{ type: 'remove', id: 'a' }]);
  cluster.propose('c', 'after');
  cluster.tick(3);
  for (const id of ['a', 'b', ...others]) cluster.crash(id);
  b.disk = copy;
  [b.machine, b.durableMachine] = [machine, machine];
  for (const id of areCopies ? ['b', ...others] : ['b']) cluster.member(id).disk.requiredLogEnd = unknownLogEnd;
  cluster.restart('b').tick(50);
  for (const id of others) cluster.restart(id);
  return cluster;
}

test('a member on a disk copy from before a replacement catches up from members that it does not know', (t) => {
  for (const areCopies of [false, true]) {
    const cluster = withReplacedMember(['c', 'd'], areCopies);
    cluster.tickUntil(() => cluster.values('b').length === 1);
    t.deepEqual(cluster.values('b'), ['after']);
    cluster.tickUntil(() => cluster.raft('b').requiredLogEnd === undefined);
  }
});

test('a recovering member also waits for a removed member if too few others have kept their data', (t) => {
  const cluster = withReplacedMember(['c'], false);
  cluster.tick(200);
  t.is(cluster.leader, undefined);
  t.deepEqual(cluster.raft('b').waitsFor(), ['a']);
});

test('a blank controller is awaited, unless it is a learner that has never acknowledged anything', (t) => {
  const lone = new Lone({ log: [1], hasIncarnations: true, requiredLogEnd: unknownLogEnd });
  const learner = (id: string, term: number) => ({ id, life: 1, before: 0, term, index: term });
  const pasts = [...remembers(1), learner('joining', 0), learner('wiped', 1), learner('down', 0)];
  lone.hear({ type: 'preVote', from: 'b', incarnation: 1, term: 2, lastTerm: 1, lastIndex: 1, ...hint, pasts });
  lone.raft.reportBlank(['c', 'joining', 'wiped']);
  t.deepEqual(lone.raft.waitsFor(), ['c', 'wiped', 'down']);
});
