/** A member with a full disk promises nothing that it cannot store, and continues the work that needs no disk write. */
import test from 'ava';
import { bytes } from '../../../core/raft/harness/machine.js';
import { Lone } from './lone.js';

const room = { log: true, model: true };
const logFull = { log: false, model: true };
const modelFull = { log: true, model: false };

const hint = { commit: 0, commitTerm: 0 };

for (const [what, writable] of Object.entries({ log: logFull, model: modelFull }))
  test(`a leader whose ${what} cannot be written refuses proposals and membership changes, but allows reads and transfers`, (t) => {
    const lone = new Lone({ log: [1, 1] }).lead();
    const { raft } = lone;
    lone.hear({ type: 'appendReply', term: raft.term, rejected: false, index: 3, hintIndex: 0, hintTerm: 0 });
    t.is(raft.commit, 3);
    raft.setWritable(writable);
    const refused = raft.propose([bytes('x')], 'p1');
    t.is(refused.ok ? '' : refused.code, 'storage-full');
    const unchanged = raft.proposeConfChange({ changes: [{ type: 'addLearner', id: 'd' }], transition: 'auto' });
    t.is(unchanged.ok ? '' : unchanged.code, 'storage-full');
    t.true(raft.readIndex('r1').ok);
    t.true(raft.transferLeadership('b').ok);
    lone.member.work();
    t.true(lone.sent.some(({ type }) => type === 'timeoutNow'));
    raft.setWritable(room);
    for (let tick = 0; tick < 10; tick += 1) raft.tick();
    t.true(raft.propose([bytes('x')], 'p2').ok, 'with room it takes proposals again');
  });

test('a follower with a full disk answers heartbeats, but does not store entries, campaign or grant pre-votes', (t) => {
  const lone = new Lone({ log: [1, 1], commit: 2 });
  const { raft } = lone;
  raft.setWritable(logFull);
  const append = { type: 'append', term: 1, prevIndex: 2, prevTerm: 1, commit: 2 } as const;
  t.deepEqual(lone.hear({ ...append, entries: [{ type: 'empty', term: 1, index: 3 }] }), [], 'nothing is acknowledged');
  t.is(lone.log.length, 2);
  t.deepEqual(
    lone.hear({ ...append, entries: [] }).map(({ type }) => type),
    ['appendReply'],
    'what it holds it acknowledges',
  );
  t.deepEqual(
    lone.hear({ type: 'heartbeat', term: 1, commit: 2 }).map(({ type }) => type),
    ['heartbeatReply'],
  );
  t.deepEqual(lone.hear({ type: 'timeoutNow', term: 1 }), [], 'it does not take over');
  t.deepEqual(lone.loseLeader(), [], 'it does not campaign');
  const [answer] = lone.hear({ type: 'preVote', term: 9, lastIndex: 9, lastTerm: 8, ...hint });
  t.true(answer?.type === 'preVoteReply' && !answer.granted);
  raft.setWritable(room);
  t.true(
    lone.loseLeader().some(({ type }) => type === 'preVote'),
    'with room it campaigns again',
  );
});

test('a follower that cannot write its model accepts entries only up to the start of a term, but votes and campaigns', (t) => {
  const lone = new Lone({ log: [1, 1], commit: 2 });
  const { raft } = lone;
  raft.setWritable(modelFull);
  const command = (term: number, index: number) => ({ type: 'normal', term, index, data: bytes('x') }) as const;
  const append = { type: 'append', term: 2, commit: 2 } as const;
  const [accepted] = lone.hear({
    ...append,
    prevIndex: 2,
    prevTerm: 1,
    entries: [command(1, 3), { type: 'empty', term: 2, index: 4 }, command(2, 5)],
  });
  t.like(accepted, { type: 'appendReply', rejected: false, index: 4 }, 'a new leader can answer reads');
  t.deepEqual(lone.hear({ ...append, prevIndex: 4, prevTerm: 2, entries: [command(2, 5)] }), []);
  t.like(lone.hear({ type: 'heartbeat', term: 2, commit: 2 })[0], { type: 'heartbeatReply', full: true });
  t.deepEqual(lone.hear({ type: 'timeoutNow', term: 2 }), [], 'it takes no leadership that is offered');
  t.true(
    lone.loseLeader().some(({ type }) => type === 'preVote'),
    'it campaigns where nobody leads',
  );
  const [encouraged] = lone.hear({ type: 'preVote', term: 9, lastIndex: 9, lastTerm: 8, ...hint });
  t.true(encouraged?.type === 'preVoteReply' && encouraged.granted);
  const [vote] = lone.hear({ type: 'vote', term: 9, lastIndex: 9, lastTerm: 8, transfer: true, ...hint });
  t.true(vote?.type === 'voteReply' && vote.granted);
});

test('a leader refuses proposals while a majority has full disks, and accepts them again when there is space', (t) => {
  const lone = new Lone({ log: [1, 1] }).lead();
  const { raft } = lone;
  const beat = (from: string, full?: true) =>
    lone.hear({ type: 'heartbeatReply', from, term: raft.term, ...(full && { full }) });
  const code = () => {
    const result = raft.propose([bytes('x')], 'p');
    return result.ok ? 'taken' : result.code;
  };
  beat('b', true);
  beat('c');
  t.is(code(), 'taken', 'two of three have room');
  t.false(raft.status().progress.find(({ id }) => id === 'c')?.full);
  beat('c', true);
  t.false(raft.status().quorumHasRoom);
  t.is(code(), 'storage-full');
  beat('b');
  t.is(code(), 'taken');
});

test('a leader whose followers answer heartbeats but not appends reports the stall, and can yield leadership', (t) => {
  const lone = new Lone({ log: [1, 1] }).lead();
  const { raft } = lone;
  const later = (): void => {
    for (let tick = 0; tick < 10; tick += 1) raft.tick();
    for (const from of ['b', 'c']) lone.hear({ type: 'heartbeatReply', from, term: raft.term });
  };
  for (let period = 0; period < 20; period += 1) later();
  t.is(raft.role, 'leader');
  t.is(raft.status().stalledTicks, 200);
  t.true(raft.status().progress.every(({ id, stalledTicks }) => id === 'a' || stalledTicks >= 200));
  lone.hear({ type: 'appendReply', term: raft.term, rejected: false, index: 3, hintIndex: 0, hintTerm: 0 });
  t.is(raft.status().stalledTicks, 0);
  raft.yieldTo('b');
  lone.member.work();
  t.true(lone.sent.some(({ type, to }) => type === 'timeoutNow' && to === 'b'));
});
