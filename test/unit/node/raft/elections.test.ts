/**
 * Tests the election extensions beyond figure 2: pre-vote, leader lease, CheckQuorum, leadership transfer and
 * priorities (dissertation, sections 3.10, 4.2.3, 6.2 and 9.6).
 */
import test from 'ava';
import { Cluster } from '../../../core/raft/harness/cluster.js';
import { advance } from '../../../core/raft/harness/driver.js';
import { Lone } from './lone.js';

const hint = { commit: 0, commitTerm: 0 };

test('9.6 pre-vote: a partitioned member does not raise its term, and does not disrupt the leader when it returns', (t) => {
  const cluster = new Cluster(['a', 'b', 'c']).elect('a').cut('c');
  cluster.tick(100);
  t.is(cluster.raft('c').term, 2);
  t.is(cluster.raft('c').role, 'preCandidate');
  cluster.heal().tick(30);
  t.is(cluster.leader, 'a');
  t.is(cluster.raft('a').term, 2);
  t.is(cluster.raft('c').leader, 'a');
});

test('9.6 pre-vote: granting one neither raises the term nor spends the vote', (t) => {
  const lone = new Lone({ log: [1] });
  const [first] = lone.hear({ type: 'preVote', term: 5, lastIndex: 1, lastTerm: 1, ...hint });
  t.like(first, { type: 'preVoteReply', granted: true, term: 5 });
  t.is(lone.raft.term, 1);
  const [second] = lone.hear({ type: 'preVote', from: 'c', term: 5, lastIndex: 1, lastTerm: 1, ...hint });
  t.like(second, { granted: true });
});

test('9.6 pre-vote: a candidate whose log is behind is refused', (t) => {
  const lone = new Lone({ log: [1, 2] });
  const [reply] = lone.hear({ type: 'preVote', term: 5, lastIndex: 1, lastTerm: 1, ...hint });
  t.like(reply, { type: 'preVoteReply', granted: false, term: 2 });
});

test('9.6 pre-vote: a pre-candidate that is rejected with a later term becomes a follower in that term', (t) => {
  const lone = new Lone({ log: [1] });
  lone.loseLeader();
  lone.hear({ type: 'preVoteReply', term: 7, granted: false, ...hint });
  t.is(lone.raft.role, 'follower');
  t.is(lone.raft.term, 7);
});

test('9.6 pre-vote: an answer to an earlier campaign does not count', (t) => {
  const lone = new Lone({ log: [1] });
  lone.loseLeader();
  lone.hear({ type: 'preVoteReply', term: 9, granted: true, ...hint });
  t.is(lone.raft.role, 'preCandidate');
});

test('4.2.3 lease: a follower with a live leader ignores vote requests and their later terms', (t) => {
  const lone = new Lone({ log: [1] });
  lone.hear({ type: 'heartbeat', term: 1, commit: 0 });
  t.deepEqual(lone.hear({ type: 'vote', from: 'c', term: 9, lastIndex: 9, lastTerm: 8, transfer: false, ...hint }), []);
  t.deepEqual(lone.hear({ type: 'preVote', from: 'c', term: 9, lastIndex: 9, lastTerm: 8, ...hint }), []);
  t.is(lone.raft.term, 1);
  for (let i = 0; i < 10; i++) lone.raft.tick();
  t.like(lone.hear({ type: 'vote', from: 'c', term: 9, lastIndex: 9, lastTerm: 8, transfer: false, ...hint })[0], {
    granted: true,
  });
});

test('4.2.3 lease: a pre-vote during the lease is answered when the lease expires, unless a heartbeat renews it', (t) => {
  const lone = new Lone({ log: [1] });
  lone.hear({ type: 'heartbeat', term: 1, commit: 0 });
  const ask = () => lone.hear({ type: 'preVote', from: 'c', term: 2, lastIndex: 1, lastTerm: 1, ...hint });
  const answers = (ticks: number) => {
    const before = lone.sent.length;
    for (let i = 0; i < ticks; i++) lone.raft.tick();
    lone.member.work();
    return lone.sent.slice(before).filter((message) => message.type === 'preVoteReply');
  };
  answers(8);
  t.deepEqual(ask(), []);
  lone.hear({ type: 'heartbeat', term: 1, commit: 0 });
  t.deepEqual(answers(9), [], 'the leader lives');
  t.deepEqual(ask(), []);
  t.like(answers(1)[0], { to: 'c', granted: true, term: 2 });
});

test('9.6 pre-vote: of two simultaneous pre-candidates, the longer log wins, and then the lower id', (t) => {
  // The tie between a and z goes to a.
  const lone = new Lone({ log: [1, 1], limits: { heartbeatTicks: 3 } });
  while (lone.raft.role !== 'preCandidate') lone.raft.tick();
  const ask = (from: string, lastIndex: number) =>
    lone.hear({ type: 'preVote', from, term: 2, lastIndex, lastTerm: 1, ...hint }).at(-1);
  t.like(ask('z', 2), { type: 'preVoteReply', granted: false });
  t.like(ask('z', 3), { granted: true }, 'its log holds more');
  t.like(ask('A', 2), { granted: true }, 'its id is lower');
  for (let i = 0; i < 3; i++) lone.raft.tick();
  t.like(ask('z', 2), { granted: true }, 'nobody answered meanwhile: who asks now may be better connected');
});

test('4.2.3 lease: a vote for a leadership transfer is granted during the lease', (t) => {
  const lone = new Lone({ log: [1] });
  lone.hear({ type: 'heartbeat', term: 1, commit: 0 });
  const [reply] = lone.hear({ type: 'vote', from: 'c', term: 2, lastIndex: 1, lastTerm: 1, transfer: true, ...hint });
  t.like(reply, { granted: true });
});

test('6.2 CheckQuorum: a leader that hears from no majority steps down', (t) => {
  const cluster = new Cluster(['a', 'b', 'c']).elect('a').cut('a');
  cluster.tick(21, ['a']);
  t.not(cluster.raft('a').role, 'leader');
  t.is(cluster.raft('a').leader, undefined);
});

test('6.2 CheckQuorum: learners do not count', (t) => {
  const cluster = new Cluster(['a', 'b']).elect('a');
  cluster.change('a', [
    { type: 'addLearner', id: 'd' },
    { type: 'addLearner', id: 'e' },
  ]);
  cluster.add('d');
  cluster.add('e');
  cluster.tick(3).cut('b').tick(25);
  t.is(cluster.leader, undefined);
});

test('a member with a later term makes a stale leader step down, and then follows a leader again', (t) => {
  // `c` enters a later term through an election that fails. Unless it replies with that term, the old leader keeps
  // sending it messages forever.
  const cluster = new Cluster(['a', 'b', 'c']).elect('a');
  cluster.deliver({ type: 'vote', from: 'b', to: 'c', term: 8, lastIndex: 9, lastTerm: 7, transfer: true, ...hint });
  cluster.settle();
  t.is(cluster.raft('c').term, 8);
  cluster.tickUntil(() => cluster.leader !== undefined && cluster.raft('c').leader === cluster.leader);
  t.true(cluster.raft('c').term >= 8);
});

test('a learner answers vote requests, but never campaigns', (t) => {
  const cluster = new Cluster(['a', 'b']).elect('a');
  cluster.change('a', [{ type: 'addLearner', id: 'd' }]);
  cluster.add('d');
  cluster.tick(2).crash('a').crash('b');
  cluster.tick(60);
  t.is(cluster.raft('d').role, 'follower');
  t.is(cluster.raft('d').leader, undefined, 'it knows that its leader is gone');
  const last = cluster.status('d').lastIndex;
  const from = cluster.sent.length;
  cluster.deliver({
    type: 'vote',
    from: 'b',
    to: 'd',
    term: 9,
    lastIndex: last,
    lastTerm: 8,
    transfer: false,
    ...hint,
  });
  cluster.settle();
  t.true(cluster.conversation(from).includes('d>b voteReply yes'));
});

test('a blank member never campaigns', (t) => {
  const cluster = new Cluster(['a']);
  cluster.add('x');
  cluster.tick(100, ['x']);
  cluster.raft('x').campaign();
  t.is(cluster.raft('x').role, 'follower');
  t.is(cluster.raft('x').term, 0);
});

test('a single voter leads only once its vote is durable, and commits only durable entries', (t) => {
  const cluster = new Cluster(['a']);
  const { raft } = cluster.member('a');
  raft.campaign();
  t.is(raft.role, 'candidate', 'its own vote is not on disk yet');
  const vote = raft.ready();
  t.is(raft.role, 'candidate');
  if (vote) {
    cluster.member('a').disk.store(vote);
    advance(raft, vote);
  }
  t.is(raft.role, 'leader');
  const before = raft.commit;
  const entry = raft.ready();
  t.is(raft.commit, before);
  if (entry) {
    cluster.member('a').disk.store(entry);
    advance(raft, entry);
  }
  t.is(raft.commit, before + 1);
});

test('a candidate counts its own vote only once that vote is durable', (t) => {
  const lone = new Lone({ voters: ['a', 'b'], log: [1] });
  lone.loseLeader();
  const { raft } = lone;
  raft.step({ type: 'preVoteReply', from: 'b', to: 'a', term: 2, granted: true, ...hint });
  const ready = raft.ready();
  raft.step({ type: 'voteReply', from: 'b', to: 'a', term: 2, granted: true, ...hint });
  t.is(raft.role, 'candidate');
  if (ready) {
    lone.member.disk.store(ready);
    raft.persisted(ready);
  }
  t.is(raft.role, 'leader');
});

test('a member adopts the commit index in a vote request only if its log has that entry with the same term', (t) => {
  const lone = new Lone({ log: [1, 1, 2] });
  const ask = { type: 'preVote', term: 9, lastIndex: 9, lastTerm: 8 } as const;
  lone.hear({ ...ask, commit: 3, commitTerm: 5 });
  t.is(lone.raft.commit, 0);
  lone.hear({ ...ask, commit: 9, commitTerm: 2 });
  t.is(lone.raft.commit, 0);
  lone.hear({ ...ask, commit: 2, commitTerm: 1 });
  t.is(lone.raft.commit, 2);
});

// --------------------------------------------------------------------------------------------------------------- transfer

test('3.10 transfer: the target is brought up to date, campaigns at once and leads', (t) => {
  const cluster = new Cluster(['a', 'b', 'c']).elect('a').cut('b');
  cluster.propose('a', 'x');
  cluster.heal();
  t.deepEqual(cluster.raft('a').transferLeadership('b'), { ok: true, forwarded: false });
  cluster.settle().tick(2);
  t.is(cluster.leader, 'b');
  t.deepEqual(cluster.values('b'), ['x']);
});

test('3.10 transfer: proposals are refused during a transfer', (t) => {
  const cluster = new Cluster(['a', 'b', 'c']).elect('a').cut('b');
  cluster.raft('a').transferLeadership('b');
  t.like(cluster.propose('a', 'x'), { ok: false, code: 'transferring' });
  t.like(cluster.change('a', [{ type: 'addLearner', id: 'd' }]), { ok: false, code: 'transferring' });
  cluster.propose('c', 'y');
  t.like(cluster.member('c').proposals.at(-1), { proposalId: 'y', result: { ok: false, code: 'transferring' } });
});

test('3.10 transfer: an unfinished transfer is aborted after an election timeout', (t) => {
  const cluster = new Cluster(['a', 'b', 'c']).elect('a').cut('b');
  cluster.raft('a').transferLeadership('b');
  cluster.tick(9);
  t.is(cluster.status('a').transferTarget, 'b');
  cluster.tick(1);
  t.is(cluster.status('a').transferTarget, undefined);
  t.like(cluster.propose('a', 'x'), { ok: true });
  t.is(cluster.leader, 'a');
});

test('3.10 transfer: a target that lags is not told to campaign', (t) => {
  const cluster = new Cluster(['a', 'b', 'c']).elect('a').cut('b');
  cluster.propose('a', 'x');
  cluster.raft('a').transferLeadership('b');
  cluster.tick(5);
  t.false(cluster.sent.some(({ type }) => type === 'timeoutNow'));
});

test('3.10 transfer: a learner, an unknown id or a second target is refused; the leader itself or a repeat is accepted', (t) => {
  const cluster = new Cluster(['a', 'b', 'c']).elect('a');
  cluster.change('a', [{ type: 'addLearner', id: 'd' }]);
  const a = cluster.raft('a');
  t.like(a.transferLeadership('d'), { ok: false, code: 'invalid-target' });
  t.like(a.transferLeadership('zz'), { ok: false, code: 'invalid-target' });
  t.like(a.transferLeadership('a'), { ok: true });
  t.like(a.transferLeadership('b'), { ok: true });
  t.like(a.transferLeadership('b'), { ok: true });
  t.like(a.transferLeadership('c'), { ok: false, code: 'transferring' });
});

test('3.10 transfer: a follower forwards the request to the leader', (t) => {
  const cluster = new Cluster(['a', 'b', 'c']).elect('a');
  t.deepEqual(cluster.raft('b').transferLeadership('b'), { ok: true, forwarded: true });
  cluster.settle();
  t.is(cluster.leader, 'b');
});

test('3.10 transfer: a lost request to campaign is repeated with the next heartbeat', (t) => {
  const cluster = new Cluster(['a', 'b', 'c']).elect('a');
  cluster.deliverOnly(({ type }) => type !== 'timeoutNow');
  cluster.raft('a').transferLeadership('b');
  cluster.settle();
  t.is(cluster.leader, 'a');
  cluster.heal().tick(1);
  t.is(cluster.leader, 'b');
});

test('a transfer without a target picks the most up-to-date voter', (t) => {
  const cluster = new Cluster(['a', 'b', 'c']).elect('a').cut('b');
  cluster.propose('a', 'x');
  t.like(cluster.raft('a').transferLeadership(), { ok: true });
  cluster.settle();
  t.is(cluster.leader, 'c');
});

// ------------------------------------------------------------------------------------------------------------- priorities

function withPreferred(cluster: Cluster, preferred: string): Cluster {
  for (const { raft } of cluster.members.values()) raft.setPriorities(new Map([[preferred, 10]]));
  return cluster;
}

test('3.10 preferred leader: a healthy preferred voter takes over by transfer, and stays leader', (t) => {
  const cluster = withPreferred(new Cluster(['a', 'b', 'c']), 'c').elect('a');
  cluster.propose('a', 'x');
  cluster.tickUntil(() => cluster.leader === 'c', 60);
  const term = cluster.raft('c').term;
  cluster.tick(200);
  t.is(cluster.leader, 'c');
  t.is(cluster.raft('c').term, term);
});

test('3.10 preferred leader: leadership is not transferred to an unreachable preferred voter', (t) => {
  const cluster = withPreferred(new Cluster(['a', 'b', 'c']), 'c')
    .elect('a')
    .cut('c');
  cluster.propose('a', 'x');
  cluster.tick(100);
  t.is(cluster.leader, 'a');
  t.like(cluster.propose('a', 'y'), { ok: true }, 'no transfer stands in the way');
});

test('3.10 preferred leader: no transfer begins to a reachable preferred voter until it has caught up', (t) => {
  const cluster = withPreferred(new Cluster(['a', 'b', 'c']), 'c').elect('a');
  cluster.deliverOnly(({ type, to }) => type !== 'append' || to !== 'c');
  cluster.propose('a', 'x');
  const targets = Array.from({ length: 100 }, () => cluster.tick().status('a').transferTarget);
  t.false(targets.includes('c'));
  t.is(cluster.raft('c').leader, 'a', 'c still gets heartbeats');
  t.deepEqual(cluster.values('c'), []);
  cluster.heal().tick(60);
  t.is(cluster.leader, 'c');
});

test('a failed transfer to the preferred leader is not retried at once', (t) => {
  const cluster = withPreferred(new Cluster(['a', 'b', 'c']), 'c').elect('a');
  cluster.deliverOnly(({ type }) => type !== 'timeoutNow');
  let transferring = 0;
  for (let i = 0; i < 200; i++) {
    cluster.tick();
    if (cluster.status('a').transferTarget) transferring++;
  }
  t.true(transferring > 0 && transferring <= 10, `${transferring} of 200 ticks`);
});
