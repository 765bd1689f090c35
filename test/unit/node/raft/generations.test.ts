/** When an id is readmitted after a removal, its old and its new directory count as two different members. */
import test from 'ava';
import { decodeRaftMessage, encodeRaftMessage, type RaftWireMessage } from '../../../../messaging/wire/raft-codec.js';
import {
  applyConfChange,
  type Configuration,
  emptyConfiguration,
  generationOf,
  initialConfiguration,
  isRemoved,
  type MembershipChange,
  type Message,
  Raft,
  type Ready,
} from '../../../../node/raft/index.js';
import { Disk } from '../../../core/raft/harness/disk.js';
import { advance } from '../../../core/raft/harness/driver.js';

function after(configuration: Configuration, ...changes: readonly MembershipChange[]): Configuration {
  return changes.reduce((before, change) => {
    const outcome = applyConfChange(before, { changes: [change], transition: 'auto' });
    if (!outcome.ok) throw new Error(outcome.reason);
    return outcome.configuration;
  }, configuration);
}

const first = initialConfiguration(['a', 'b', 'c']);
const without = after(first, { type: 'remove', id: 'c' });
const again = after(without, { type: 'addLearner', id: 'c', readmit: true }, { type: 'addVoter', id: 'c' });
const hint = { commit: 0, commitTerm: 0 };
const heartbeat = { type: 'heartbeat', term: 1, commit: 0, incarnation: 1 } as const;

function start(id: string, configuration: Configuration, generation = 0): Raft {
  const incarnation = { number: 10, continues: 0 };
  const raft = new Raft({ id, generation, configuration, incarnation, log: new Disk(), applied: 0, random: () => 0 });
  work(raft);
  return raft;
}

function work(raft: Raft): Ready | undefined {
  const ready = raft.ready();
  if (ready !== undefined) advance(raft, ready);
  return ready;
}

function hear(raft: Raft, message: Message): Ready | undefined {
  raft.step(message);
  return work(raft);
}

test('a readmitted id is a learner of the next generation, and all earlier generations stay removed', (t) => {
  t.false('generations' in without, 'earlier versions store the same configuration');
  const twice = after(again, { type: 'remove', id: 'c' }, { type: 'addLearner', id: 'c', readmit: true });
  t.like(twice, { voters: ['a', 'b'], learners: ['c'], removed: [] });
  t.is(generationOf(twice, 'c'), 2);
  t.deepEqual(
    [0, 1, 2].map((generation) => isRemoved(twice, 'c', generation)),
    [true, true, false],
  );
});

test('only a removed id can be readmitted', (t) => {
  for (const id of ['c', 'unknown']) {
    const outcome = applyConfChange(first, {
      changes: [{ type: 'addLearner', id, readmit: true }],
      transition: 'auto',
    });
    t.deepEqual(outcome, { ok: false, reason: 'id-was-not-removed', id });
  }
});

test('the old directory learns of its removal from a message for the new one, and does not answer it', (t) => {
  const ready = hear(start('c', first), { ...heartbeat, from: 'a', to: 'c', toGeneration: 1 });
  t.like(ready, { removed: { by: 'a' }, messages: [] });
});

test('a blank member does not treat a message for a later generation as its removal', (t) => {
  t.is(hear(start('c', emptyConfiguration), { ...heartbeat, from: 'a', to: 'c', toGeneration: 1 }), undefined);
});

test('the removal notice for the old directory of a readmitted id is ignored by the new directory', (t) => {
  const a = start('a', again);
  const [told, ...more] = hear(a, { ...heartbeat, term: 7, from: 'c', to: 'a' })?.messages ?? [];
  t.like(told, { type: 'removed', to: 'c' });
  t.deepEqual([more, a.term], [[], 0]);
  if (told === undefined) return;
  t.truthy(hear(start('c', first), told)?.removed);
  t.is(hear(start('c', again, 1), told), undefined);
});

test('a member that missed the readmission follows the new directory, whatever incarnation the old one had', (t) => {
  for (const configuration of [first, without]) {
    const a = start('a', configuration);
    hear(a, { type: 'heartbeatReply', term: 0, from: 'c', to: 'a', incarnation: 99 });
    const ready = hear(a, { ...heartbeat, from: 'c', to: 'a', generation: 1 });
    t.is(a.leader, 'c');
    t.like(ready?.messages[0], { type: 'heartbeatReply', toGeneration: 1 });
  }
});

test('a vote from a new generation does not count while the configuration names the old generation', (t) => {
  const a = start('a', first);
  a.campaign();
  const granted = { type: 'preVoteReply', to: 'a', term: 1, granted: true, incarnation: 1, ...hint } as const;
  hear(a, { ...granted, from: 'c', generation: 1 });
  t.is(a.role, 'preCandidate');
  hear(a, { ...granted, from: 'b' });
  t.is(a.role, 'candidate');
});

test('a new generation ignores the recorded promises and incarnations of the old generation', (t) => {
  const c = start('c', again, 1);
  const past = { id: 'c', life: 99, before: 0, term: 1, index: 50 };
  const message = { ...heartbeat, from: 'a', to: 'c', toGeneration: 1 };
  t.is(hear(c, { ...message, pasts: [past] })?.supersededBy, undefined);
  t.false(c.isRecovering);
  t.is(hear(c, { ...message, pasts: [{ ...past, generation: 1 }] })?.supersededBy, 99);
});

test('a new generation does not campaign while its configuration names the old generation', (t) => {
  const c = start('c', first, 1);
  c.campaign();
  t.is(c.role, 'follower');
});

test('the generations of a message survive encoding and decoding', (t) => {
  const pasts = [{ id: 'b', generation: 2, life: 3, before: 0, term: 1, index: 4 }];
  const carry = (generations: Pick<RaftWireMessage, 'generation' | 'toGeneration'>) => {
    const message = {
      type: 'heartbeat',
      from: 'a',
      to: 'c',
      term: 1,
      commit: 0,
      readContext: undefined,
      pasts,
      ...generations,
    } as const;
    const envelope = { protocol: { min: 1, max: 5 }, clusterId: 'one', incarnation: 1, logTimeline: null, message };
    return decodeRaftMessage(encodeRaftMessage(envelope), 'a', 'c', envelope.protocol);
  };
  t.like(carry({ toGeneration: 1 }), { message: { generation: 0, toGeneration: 1, pasts } });
  t.like(carry({ generation: 1 }), { message: { generation: 1, toGeneration: 0 } });
});
