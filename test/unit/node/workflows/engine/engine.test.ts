/** Tests in virtual time how operations end, and what they report. */
import test from 'ava';
import type { Operation, WorkflowParameters } from '../../../../../messaging/wire/schemas/operations.js';
import { membersOf } from '../../../../../node/raft/index.js';
import type { Work } from '../../../../../node/workflows/definition.js';
import { handOver, transferAttemptMs } from '../../../../../node/workflows/steps/leadership.js';
import { World } from '../../../../core/workflows/world.js';

const olga = { requestedBy: 'olga', origin: null };
const joinVoter: WorkflowParameters = { workflow: 'join', node: 'x', role: 'voter' };
const joinLearner: WorkflowParameters = { workflow: 'join', node: 'x', role: 'learner' };
const removeFollower: WorkflowParameters = { workflow: 'remove', node: 'c' };
const removeLeader: WorkflowParameters = { workflow: 'remove', node: 'a' };
const transferTo: WorkflowParameters = { workflow: 'transfer', to: 'c' };
const transferAny: WorkflowParameters = { workflow: 'transfer', to: null };

const states = (operation: Operation) =>
  [...operation.steps, ...operation.verifications].map(({ step, state }) => `${step} ${state}`);

test('join: a blank controller becomes a learner, catches up, becomes a voter, and passes all verifications', async (t) => {
  const world = new World();
  const ended = await world.run(joinVoter);
  t.is(ended.state, 'done');
  t.deepEqual(states(ended), [
    'prepare-candidate done',
    'add-learner done',
    'catch-up done',
    'promote done',
    'configuration-holds-it done',
    'applies-at-leader done',
    'says-member done',
  ]);
  t.deepEqual(world.configuration.voters, ['a', 'b', 'c', 'x']);
  t.is(world.store.record('member', 'x')?.name, 'name-of-x');
  t.deepEqual([ended.before.voters, ended.after.voters, ended.after.failuresSurvived], [3, 4, 1]);
  t.true(ended.findings.every(({ outcome }) => outcome !== 'fail'));
});

test('join as a learner ends without a promotion', async (t) => {
  const world = new World();
  const ended = await world.run(joinLearner);
  t.is(ended.state, 'done');
  t.false(ended.steps.some(({ step }) => step === 'promote'));
  t.deepEqual(world.configuration.learners, ['x']);
});

test('join: a learner is promoted only after it has caught up and at least a second has passed', async (t) => {
  const world = new World();
  const ended = await world.run(joinVoter);
  const times = (name: string) => ended.steps.find(({ step }) => step === name);
  t.true((times('promote')?.startedAt ?? 0) - (times('catch-up')?.startedAt ?? 0) >= 1_000);
  t.regex(times('catch-up')?.detail ?? '', /^caught up to \d+ of \d+ entries$/);
});

test('join: a learner that does not catch up is removed again, and the record says why', async (t) => {
  const world = new World();
  world.controller('x').rate = 0;
  const ended = await world.run(joinVoter);
  t.is(ended.state, 'failed');
  t.regex(
    ended.error?.message ?? '',
    /x did not catch up: caught up to 0 of \d+ entries, and there was no progress for 30 s/,
  );
  t.deepEqual(world.configuration.voters, ['a', 'b', 'c']);
  t.deepEqual(world.configuration.learners, []);
  t.deepEqual(world.configuration.removed, ['x']);
  t.deepEqual(states(ended).slice(0, 4), [
    'prepare-candidate skipped',
    'add-learner skipped',
    'catch-up failed',
    'promote pending',
  ]);
});

/** Restarts a candidate that has stored nothing yet. */
function forget(world: World): void {
  const candidate = world.controller('x');
  candidate.state = 'blank';
  candidate.prepared = false;
}

test('join: a candidate that restarts before it has stored anything is prepared again, and joins', async (t) => {
  const world = new World();
  world.controller('x').rate = 0;
  const ending = world.run(joinVoter);
  await world.clock.until(() => world.configuration.learners.includes('x'), 'x is a learner');
  forget(world);
  world.controller('x').rate = 1_000;
  t.is((await ending).state, 'done');
  t.deepEqual(world.configuration.voters, ['a', 'b', 'c', 'x']);
});

test('join: the operation fails if the candidate acknowledged entries and then restarts blank', async (t) => {
  const world = new World();
  const ending = world.run(joinVoter);
  await world.clock.until(() => world.configuration.learners.includes('x'), 'x is a learner');
  forget(world);
  // The leader remembers the learner's earlier acknowledgement.
  world.acknowledged = 1;
  const ended = await ending;
  t.is(ended.state, 'failed');
  t.deepEqual(world.configuration.voters, ['a', 'b', 'c']);
  t.is(world.actionsTaken.filter((action) => action.includes('prepare x')).length, 2, 'it was not told again');
});

test('join: a candidate that becomes unreachable before it is added does not join, and its id stays usable', async (t) => {
  const world = new World();
  const ending = world.run(joinVoter);
  await world.clock.until(() => world.actionsTaken.length > 0, 'the operation has begun');
  world.controller('x').alive = false;
  const ended = await ending;
  t.is(ended.state, 'failed');
  t.deepEqual(membersOf(world.configuration), ['a', 'b', 'c']);
  t.deepEqual(world.configuration.removed, []);
});

test('replace: the old member stays if the new one becomes unreachable after catching up', async (t) => {
  const world = new World();
  const ending = world.run({ workflow: 'replace', node: 'a', with: 'x', role: 'voter' });
  const hasCaughtUp = () => world.store.records('operation')[0]?.value.operation.steps[2]?.state === 'done';
  await world.clock.until(hasCaughtUp, 'x has caught up');
  world.controller('x').alive = false;
  const ended = await ending;
  t.is(ended.state, 'failed');
  t.regex(ended.error?.message ?? '', /^x did not catch up/);
  t.deepEqual(membersOf(world.configuration), ['a', 'b', 'c']);
  t.deepEqual(world.configuration.removed, ['x']);
});

test('a failed check stops the operation before anything is touched', async (t) => {
  const world = new World();
  world.controller('x').state = 'removed';
  const error = await t.throwsAsync(world.run(joinVoter), { message: /candidate-blank/ });
  t.like(error, { code: 'check-failed' });
  t.deepEqual(world.actionsTaken, []);
  t.is(world.store.records('operation').length, 0);
});

test('a plan lists the steps and their impact, and changes nothing', async (t) => {
  const world = new World();
  const plan = await world.controller('a').engine.plan(removeLeader);
  t.true(plan.mayRun);
  t.deepEqual([plan.before.failuresSurvived, plan.after.failuresSurvived], [1, 0]);
  t.is(plan.confirmation, 'a');
  t.deepEqual(
    plan.steps.map(({ step }) => step),
    ['transfer-leadership', 'remove-member'],
  );
  t.deepEqual(world.actionsTaken, []);
});

test('remove: a follower leaves the configuration, and learns of its removal', async (t) => {
  const world = new World();
  const ended = await world.run(removeFollower);
  t.is(ended.state, 'done');
  t.deepEqual(world.configuration.voters, ['a', 'b']);
  t.deepEqual(world.configuration.removed, ['c']);
  t.true(world.controller('c').knowsRemoved);
  t.is(world.leader, 'a');
});

test('remove: a leader hands leadership over first, and the next leader finishes the operation', async (t) => {
  const world = new World();
  const ended = await world.run(removeLeader);
  t.is(ended.state, 'done');
  t.not(world.leader, 'a');
  t.is(ended.runner, world.leader ?? '');
  t.true(world.actionsTaken.indexOf('a transfer b') < world.actionsTaken.indexOf('b change remove a'));
  t.deepEqual(world.configuration.voters, ['b', 'c']);
});

test('remove: a leader stays a member if no other voter takes over', async (t) => {
  const world = new World();
  for (const id of ['b', 'c']) world.controller(id).takesOver = false;
  const ended = await world.run(removeLeader);
  t.is(ended.state, 'failed');
  t.regex(ended.error?.message ?? '', /leadership stayed with a/);
  t.deepEqual(world.configuration.voters, ['a', 'b', 'c']);
});

test('remove: the operation fails if a reachable member does not learn of its removal', async (t) => {
  const world = new World();
  world.removedLearn = false;
  const ended = await world.run(removeFollower);
  t.is(ended.state, 'failed');
  t.regex(ended.error?.message ?? '', /c is reachable but does not know/);
});

test('remove: a member that has long been silent counts as removed at once', async (t) => {
  const world = new World();
  world.controller('c').alive = false;
  const ended = await world.run(removeFollower);
  t.is(ended.state, 'done');
  const verified = ended.verifications.at(-1);
  t.regex(verified?.detail ?? '', /it is unreachable/);
  t.true((verified?.finishedAt ?? 0) - (verified?.startedAt ?? 0) < 1_000);
});

test('transfer: the named voter becomes leader, or another voter if none is named', async (t) => {
  const named = new World();
  t.is((await named.run(transferTo)).state, 'done');
  t.is(named.leader, 'c');
  const any = new World();
  const ended = await any.run(transferAny);
  t.is(ended.state, 'done');
  t.not(any.leader, 'a');
  t.deepEqual(ended.parameters, { workflow: 'transfer', to: any.leader });
});

test('transfer: the operation fails after three attempts if the target does not take over', async (t) => {
  const world = new World();
  world.controller('c').takesOver = false;
  const ended = await world.run(transferTo);
  t.is(ended.state, 'failed');
  t.is(world.actionsTaken.filter((action) => action === 'a transfer c').length, 3);
  t.is(world.leader, 'a');
});

test('transfer: the next attempt follows even if the clock ticks just as an attempt times out', async (t) => {
  let nowMs = 0;
  const actions: Partial<Work['actions']> = {
    // The clock reaches the time limit between two readings in the same poll.
    now: () => (nowMs === transferAttemptMs - 1 ? nowMs++ : nowMs),
    leadership: () => ({ leading: true, leader: 'a', term: 1 }),
    transferLeadership: async () => undefined,
  };
  const work: Partial<Work> = {
    actions: actions as Work['actions'],
    checkpoint: () => undefined,
    say: async () => undefined,
    pause: async () => {
      nowMs += 1;
    },
  };
  await t.throwsAsync(
    handOver(work as Work, 'a', () => 'c'),
    { message: 'leadership stayed with a: c did not take over in 3 attempts' },
  );
});

test('a membership change whose commit is delayed is committed only once', async (t) => {
  const world = new World();
  const ending = world.run(removeFollower);
  await world.clock.until(() => world.actionsTaken.includes('a change remove c'), 'the change is proposed');
  world.committing = false;
  await world.clock.pass(8_000);
  world.committing = true;
  world.commit();
  t.is((await ending).state, 'done');
  t.deepEqual(world.configuration.removed, ['c']);
  t.is(world.changesCommitted, 1);
});

test('a change that is not committed in time is given up, and the record says that it may still happen', async (t) => {
  const world = new World();
  // `run` would advance the clock too, and might commit the change before this test sees it.
  await world.ask((engine) => engine.start(removeFollower, { id: 'operation-1', requestedBy: 'olga', origin: null }));
  await world.clock.until(() => world.actionsTaken.includes('a change remove c'), 'the change is proposed');
  world.committing = false;
  await world.clock.pass(60_000);
  world.committing = true;
  world.commit();
  const ended = await world.run(removeFollower);
  t.is(ended.state, 'failed');
  t.regex(
    ended.error?.message ?? '',
    /removing c was not committed within 30 s.*it may still be committed when a quorum is back/,
  );
});

test('a second operation is refused while one runs, and a retried start returns the existing operation', async (t) => {
  const world = new World();
  const ending = world.run(joinVoter);
  await world.clock.until(() => world.store.records('operation').length === 1, 'the first is recorded');
  const { engine } = world.controller('a');
  const by = { id: 'operation-2', requestedBy: 'olga', origin: null };
  await t.throwsAsync(engine.start(removeFollower, by), { message: /no-operation-running/ });
  t.is((await engine.start(joinVoter, { ...by, id: 'operation-1' })).id, 'operation-1');
  t.is((await ending).state, 'done');
  t.is((await engine.start(joinVoter, { ...by, id: 'operation-1' })).state, 'done');
});

test('a start that is retried before it is answered creates only one operation', async (t) => {
  const world = new World();
  const { engine } = world.controller('a');
  const by = { id: 'operation-1', requestedBy: 'olga', origin: null };
  const first = engine.start(joinVoter, by);
  const retried = engine.start(joinVoter, by);
  await world.clock.pass(1_000);
  t.deepEqual(
    (await Promise.all([first, retried])).map(({ id }) => id),
    ['operation-1', 'operation-1'],
  );
  await world.clock.until(() => world.operation('operation-1').state === 'done', 'it ends');
  t.is(world.store.records('operation').length, 1);
});

test('a leader that is deposed while it runs the checks records no operation', async (t) => {
  const world = new World();
  const started = world.controller('a').engine.start(joinVoter, { ...olga, id: 'operation-1' });
  const refused = t.throwsAsync(started, { code: 'not-leader' });
  world.leader = 'b';
  await world.clock.pass(1_000);
  await refused;
  t.deepEqual(world.store.records('operation'), []);
});

test('a leader that is deposed while it runs the checks gives no plan, even if it is elected again', async (t) => {
  for (const leader of ['b', 'a']) {
    const world = new World();
    const refused = t.throwsAsync(world.controller('a').engine.plan(joinVoter), { code: 'not-leader' });
    world.leader = leader;
    world.term += 2;
    await refused;
  }
});

test('of two operations that start at once, one is refused', async (t) => {
  const world = new World();
  const { engine } = world.controller('a');
  const both = Promise.allSettled([
    engine.start(joinVoter, { id: 'operation-1', requestedBy: 'olga', origin: null }),
    engine.start(removeFollower, { id: 'operation-2', requestedBy: 'otto', origin: null }),
  ]);
  await world.clock.pass(1_000);
  const [first, second] = await both;
  t.is(first.status, 'fulfilled');
  t.like(second.status === 'rejected' ? second.reason : undefined, { code: 'operation-running' });
  await world.clock.until(() => world.operation('operation-1').state === 'done', 'the first ends');
});

test('a cancelled join is rolled back completely', async (t) => {
  const world = new World();
  world.controller('x').rate = 0;
  const ending = world.run(joinVoter);
  await world.clock.until(() => world.configuration.learners.includes('x'), 'it is a learner');
  const cancelled = world.controller('a').engine.cancel('operation-1', olga);
  t.is((await ending).state, 'cancelled');
  t.like((await cancelled).cancellation, { by: 'olga' });
  t.deepEqual(membersOf(world.configuration), ['a', 'b', 'c']);
});

test('the engine continues from an operation record that another writer changed, instead of overwriting it', async (t) => {
  const world = new World();
  world.controller('x').rate = 0;
  const ending = world.run(joinVoter);
  await world.clock.until(() => world.configuration.learners.includes('x'), 'it is a learner');
  await world.write('operation-1', (operation) => ({
    ...operation,
    runner: 'b',
    state: 'rolling-back',
    error: { code: 'operation-failed', message: 'said by b', remedy: '' },
  }));
  const ended = await ending;
  t.is(ended.state, 'failed');
  t.is(ended.error?.message, 'said by b');
  t.deepEqual(membersOf(world.configuration), ['a', 'b', 'c']);
});

test('a removal cannot be cancelled once its irreversible step has begun', async (t) => {
  const world = new World();
  const ending = world.run(removeFollower);
  await world.clock.until(() => world.actionsTaken.includes('a change remove c'), 'the change is proposed');
  await t.throwsAsync(world.controller('a').engine.cancel('operation-1', olga), {
    message: /cannot be cancelled: the step remove-member has begun/,
  });
  t.is((await ending).state, 'done');
});

test('progress records are replicated at a limited rate while a learner catches up', async (t) => {
  const world = new World();
  world.controller('x').rate = 0;
  const ending = world.run(joinVoter);
  await world.clock.until(() => world.configuration.learners.includes('x'), 'it is a learner');
  let match = 0;
  // A learner that is far behind, and catches up a little at each poll.
  world.matchOverride = () => {
    match += 1;
    return -10_000 + match;
  };
  await world.clock.pass(20_000);
  world.matchOverride = undefined;
  world.controller('x').rate = 2_000;
  t.is((await ending).state, 'done');
  const records = world.actionsTaken.filter((action) => action === 'a record running').length;
  // Expect 20 records in the first two seconds, and 20 more each time the elapsed time grows by a factor of e.
  t.true(records > 50 && records < 100, `${records} records`);
});
