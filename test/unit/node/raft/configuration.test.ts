import test from 'ava';
import {
  applyConfChange,
  type ConfChange,
  type Configuration,
  emptyConfiguration,
  initialConfiguration,
  isNodeId,
  membersOf,
  votersOf,
} from '../../../../node/raft/index.js';
import { bootstrapLog } from '../../../core/raft/harness/driver.js';
import { apply, blankMachine } from '../../../core/raft/harness/machine.js';
import { Random } from '../../../core/raft/harness/random.js';

const abc = initialConfiguration(['c', 'a', 'b']);

function after(configuration: Configuration, ...changes: ConfChange[]): Configuration {
  return changes.reduce((before, change) => {
    const outcome = applyConfChange(before, change);
    if (!outcome.ok) throw new Error(outcome.reason);
    return outcome.configuration;
  }, configuration);
}

const auto = (...changes: ConfChange['changes']): ConfChange => ({ changes, transition: 'auto' });

test('voters and learners are sorted, regardless of the order in which they were added', (t) => {
  t.deepEqual(abc.voters, ['a', 'b', 'c']);
  t.deepEqual(after(abc, auto({ type: 'addLearner', id: 'z' }, { type: 'addLearner', id: 'd' })).learners, ['d', 'z']);
});

test('an auto transition uses joint consensus only if more than one voter changes', (t) => {
  t.deepEqual(after(abc, auto({ type: 'addVoter', id: 'd' })).votersOutgoing, []);
  const joint = after(abc, auto({ type: 'addVoter', id: 'd' }, { type: 'remove', id: 'a' }));
  t.deepEqual([joint.voters, joint.votersOutgoing, joint.autoLeave], [['b', 'c', 'd'], ['a', 'b', 'c'], true]);
});

test('a demoted voter becomes a learner only when the joint configuration is left', (t) => {
  const joint = after(abc, { changes: [{ type: 'addLearner', id: 'c' }], transition: 'joint-explicit' });
  t.deepEqual([joint.learners, joint.learnersNext, joint.autoLeave], [[], ['c'], false]);
  const left = after(joint, { changes: [], transition: 'leave-joint' });
  t.deepEqual([left.voters, left.learners, left.learnersNext, left.removed], [['a', 'b'], ['c'], [], []]);
});

test('a voter that leaves is removed when the joint configuration is left, and not before', (t) => {
  const joint = after(abc, { changes: [{ type: 'remove', id: 'c' }], transition: 'joint-implicit' });
  t.deepEqual(joint.removed, []);
  t.deepEqual(membersOf(joint), ['a', 'b', 'c']);
  t.deepEqual(votersOf(joint), ['a', 'b', 'c']);
  t.deepEqual(after(joint, { changes: [], transition: 'leave-joint' }).removed, ['c']);
});

test('a removed id cannot be added again as a voter or learner without readmission', (t) => {
  const without = after(abc, auto({ type: 'remove', id: 'c' }));
  for (const type of ['addVoter', 'addLearner'] as const) {
    t.deepEqual(applyConfChange(without, auto({ type, id: 'c' })), { ok: false, reason: 'id-was-removed', id: 'c' });
  }
});

test('removing an id that was never a member leaves the configuration unchanged', (t) => {
  t.deepEqual(after(abc, auto({ type: 'remove', id: 'x' })), abc);
});

test('a refused change does not modify the given configuration', (t) => {
  const before = structuredClone(abc);
  t.false(applyConfChange(abc, auto({ type: 'addVoter', id: 'd' }, { type: 'addVoter', id: 'not an id' })).ok);
  t.deepEqual(abc, before);
});

test('a node id has 1 to 64 ASCII letters, digits, hyphens or underscores', (t) => {
  for (const id of ['a', 'node-1', 'A_b', 'x'.repeat(64)]) t.true(isNodeId(id), id);
  for (const id of ['', 'a b', 'a.b', 'x'.repeat(65), 'ä', 'a\n']) t.false(isNodeId(id), id);
});

test('applying the bootstrap log to a blank state machine yields the initial configuration', (t) => {
  const context = new Uint8Array([1]);
  const { entries, hardState } = bootstrapLog(['b', 'a', 'c'], context);
  t.is(hardState.commit, entries.length);
  t.like(entries[0], { change: { context } });
  t.deepEqual(entries.reduce(apply, blankMachine).configuration, abc);
});

test('random membership changes always leave a voter, disjoint roles and overlapping quorums', (t) => {
  const random = new Random(1);
  const types = ['addVoter', 'addLearner', 'remove', 'update'] as const;
  const transitions = ['auto', 'joint-implicit', 'joint-explicit', 'leave-joint'] as const;
  let configuration = abc;
  let accepted = 0;
  for (let i = 0; i < 20_000; i++) {
    const changes = Array.from({ length: random.below(4) }, () => ({
      type: random.pick(types) ?? 'update',
      id: `n${random.below(8) + 8 * Math.floor(i / 2000)}`,
    }));
    const outcome = applyConfChange(configuration, { changes, transition: random.pick(transitions) ?? 'auto' });
    if (!outcome.ok) continue;
    accepted++;
    const { voters, votersOutgoing, learners, learnersNext, removed } = outcome.configuration;
    const gone = new Set(configuration.removed);
    const deciding = new Set([...voters, ...votersOutgoing]);
    const sound =
      voters.length > 0 &&
      learners.every((id) => !deciding.has(id)) &&
      learnersNext.every((id) => votersOutgoing.includes(id) && !voters.includes(id)) &&
      [...deciding, ...learners].every((id) => !removed.includes(id)) &&
      [...gone].every((id) => removed.includes(id)) &&
      // After a single step, every majority of the old voters must overlap every majority of the new voters.
      (votersOutgoing.length > 0 || configuration.votersOutgoing.length > 0 || overlap(configuration.voters, voters));
    if (!sound) return t.fail(`${JSON.stringify(configuration)} → ${JSON.stringify(outcome.configuration)}`);
    configuration = outcome.configuration;
  }
  t.true(accepted > 1000, `${accepted}`);
});

function overlap(before: readonly string[], now: readonly string[]): boolean {
  const kept = before.filter((id) => now.includes(id)).length;
  const all = before.length + now.length - kept;
  return Math.floor(before.length / 2) + 1 + Math.floor(now.length / 2) + 1 > all;
}

test('the empty configuration accepts a first voter, but not a learner', (t) => {
  t.deepEqual(applyConfChange(emptyConfiguration, auto({ type: 'addLearner', id: 'a' })), {
    ok: false,
    reason: 'no-voters-left',
  });
  t.true(applyConfChange(emptyConfiguration, auto({ type: 'addVoter', id: 'a' })).ok);
});
