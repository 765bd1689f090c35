/** A member that has lost entries which it may have acknowledged does not vote until it has them again (`RequiredLogEnd`). */
import test from 'ava';
import { Cluster } from '../../../core/raft/harness/cluster.js';
import { Lone } from './lone.js';

const hint = { commit: 0, commitTerm: 0 };

/** The member had stored four entries, and has lost entries 3 and 4. */
function withLostEntries(): Lone {
  const lone = new Lone({ log: [1, 1, 1, 1], term: 1, commit: 2 });
  lone.member.crash();
  lone.member.disk.lose(3);
  lone.member.restart();
  return lone;
}

test('a member that lost entries does not campaign, and refuses votes that its shortened log would allow', (t) => {
  const lone = withLostEntries();
  t.truthy(lone.raft.requiredLogEnd);
  t.deepEqual(lone.loseLeader(), [], 'no campaign');
  const [pre] = lone.hear({ type: 'preVote', term: 2, lastIndex: 3, lastTerm: 1, ...hint });
  t.true(pre?.type === 'preVoteReply' && !pre.granted);
  const [vote] = lone.hear({ type: 'vote', term: 2, lastIndex: 3, lastTerm: 1, transfer: false, ...hint });
  t.true(vote?.type === 'voteReply' && !vote.granted, 'its own log, as it is now, would say yes');
});

test('a member that lost entries reports its log end to the leader, and votes again once it has them back', (t) => {
  const lone = withLostEntries();
  const answers = lone.hear({ type: 'heartbeat', term: 1, commit: 4 });
  t.deepEqual(
    answers.map((answer) =>
      answer.type === 'appendReply' ? [answer.rejected, answer.index, answer.hintIndex] : answer.type,
    ),
    ['heartbeatReply', [true, 0, 2]],
  );
  lone.hear({
    type: 'append',
    term: 1,
    prevIndex: 2,
    prevTerm: 1,
    entries: [{ type: 'empty', term: 1, index: 3 }],
    commit: 2,
  });
  t.truthy(lone.raft.requiredLogEnd, 'one is still missing');
  lone.hear({
    type: 'append',
    term: 1,
    prevIndex: 3,
    prevTerm: 1,
    entries: [{ type: 'empty', term: 1, index: 4 }],
    commit: 2,
  });
  t.is(lone.raft.requiredLogEnd, undefined);
  const [vote] = lone.hear({ type: 'vote', term: 3, lastIndex: 4, lastTerm: 1, transfer: true, ...hint });
  t.true(vote?.type === 'voteReply' && vote.granted);
});

test('an entry of a later term clears the required log end, because its leader has all committed entries', (t) => {
  const lone = withLostEntries();
  lone.hear({
    type: 'append',
    term: 2,
    prevIndex: 2,
    prevTerm: 1,
    entries: [{ type: 'empty', term: 2, index: 3 }],
    commit: 2,
  });
  t.is(lone.raft.requiredLogEnd, undefined);
});

test('the required log end survives a restart, and the leader resends the lost entries', (t) => {
  const cluster = new Cluster(['a', 'b', 'c']);
  cluster.elect('a');
  cluster.propose('a', 'x');
  cluster.propose('a', 'y');
  cluster.settle();
  const b = cluster.members.get('b');
  if (b === undefined) return t.fail();
  const last = b.disk.lastIndex();
  b.crash();
  b.disk.hard = { ...b.disk.hard, commit: last - 2 };
  b.machine = b.durableMachine;
  b.disk.lose(last - 1);
  b.restart();
  t.truthy(b.raft.requiredLogEnd);
  b.crash();
  b.restart();
  t.truthy(b.raft.requiredLogEnd, 'also after a restart');
  for (let tick = 0; tick < 5; tick += 1) cluster.tick();
  cluster.settle();
  t.is(b.raft.requiredLogEnd, undefined);
  t.is(cluster.members.get('a')?.disk.lastIndex(), b.disk.lastIndex());
});
