/**
 * At each action of each workflow, the leader dies, is deposed, or briefly loses leadership. The operation must take effect
 * completely or not at all.
 */
import test, { type ExecutionContext } from 'ava';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { Operation, WorkflowParameters } from '../../../messaging/wire/schemas/operations.js';
import { sampled } from '../../support/sample.js';
import { startKeyCommand } from './key-command.js';
import { type Kill, World } from './world.js';

interface Scenario {
  readonly title: string;
  readonly parameters: WorkflowParameters;
  readonly voters?: readonly string[];
  /** Whether the death of the leader may change the outcome. */
  readonly mayEndEarly?: boolean;
  /** Delay until the dead leader restarts. */
  readonly backAfterMs?: number;
  /** Whether to inject faults only at the last actions, because another scenario covers the earlier ones. */
  readonly onlyTheEnd?: boolean;
  readonly spoil?: (world: World) => void;
}

const five = ['a', 'b', 'c', 'd', 'e'];

const restoreParameters: WorkflowParameters = {
  workflow: 'restore',
  sha256: '0'.repeat(64),
  sizeBytes: 1_000,
  name: 'good.snapshot',
};

const scenarios: readonly Scenario[] = [
  { title: 'join', parameters: { workflow: 'join', node: 'x', role: 'voter' } },
  { title: 'join as a learner', onlyTheEnd: true, parameters: { workflow: 'join', node: 'x', role: 'learner' } },
  {
    title: 'join of one that does not catch up',
    onlyTheEnd: true,
    parameters: { workflow: 'join', node: 'x', role: 'voter' },
    spoil: (world) => {
      world.controller('x').rate = 0;
    },
  },
  { title: 'remove of a follower of five', voters: five, parameters: { workflow: 'remove', node: 'c' } },
  { title: 'remove of the leader of five', voters: five, parameters: { workflow: 'remove', node: 'a' } },
  // Here the leader's death may leave too few voters to continue, and the operation must then stop before it makes things
  // worse. If the change is already in the log when the leader dies, two voters remain, and one of them is dead until the
  // leader returns.
  {
    title: 'remove of a follower of three',
    parameters: { workflow: 'remove', node: 'c' },
    mayEndEarly: true,
    backAfterMs: 30_000,
  },
  {
    title: 'remove of the leader of three',
    parameters: { workflow: 'remove', node: 'a' },
    mayEndEarly: true,
    backAfterMs: 30_000,
  },
  {
    title: 'replace of a follower of five',
    voters: five,
    parameters: { workflow: 'replace', node: 'c', with: 'x', role: 'voter' },
  },
  {
    title: 'replace of the leader of five',
    voters: five,
    parameters: { workflow: 'replace', node: 'a', with: 'x', role: 'voter' },
  },
  {
    title: 'replace of one of three that is dead',
    parameters: { workflow: 'replace', node: 'c', with: 'x', role: 'voter' },
    // With the leader dead as well, there is no quorum until it returns.
    mayEndEarly: true,
    backAfterMs: 30_000,
    spoil: (world) => {
      world.controller('c').alive = false;
    },
  },
  {
    title: 'replace by one that does not catch up',
    onlyTheEnd: true,
    voters: five,
    parameters: { workflow: 'replace', node: 'c', with: 'x', role: 'voter' },
    spoil: (world) => {
      world.controller('x').rate = 0;
    },
  },
  { title: 'demote of a follower of five', voters: five, parameters: { workflow: 'demote', node: 'c' } },
  { title: 'demote of the leader of five', voters: five, parameters: { workflow: 'demote', node: 'a' } },
  {
    title: 'promote',
    voters: five,
    parameters: { workflow: 'promote', node: 'x' },
    spoil: (world) => world.addLearner('x'),
  },
  // If the only member with the file dies before another member has received it, nothing is restored.
  {
    title: 'restore',
    parameters: restoreParameters,
    mayEndEarly: true,
    backAfterMs: 30_000,
  },
  {
    title: 'upgrade of a follower of five',
    voters: five,
    parameters: { workflow: 'upgrade', node: 'c', from: null },
    spoil: (world) => world.installLater('c', '0.2.0'),
  },
  {
    title: 'revocation of the key of the leader of five',
    voters: five,
    parameters: { workflow: 'revoke-key', node: 'a' },
    spoil: (world) => void startKeyCommand(world, 'a'),
  },
  {
    title: 'rotation of the key of a follower of five',
    voters: five,
    parameters: { workflow: 'rotate-key', node: 'c', cutsOff: false },
    spoil: (world) => void startKeyCommand(world, null),
  },
  // The target of the transfer may be the member that dies.
  { title: 'transfer', parameters: { workflow: 'transfer', to: 'c' }, mayEndEarly: true },
];

/** Asserts that the operation took effect completely or not at all. */
function checkWhole(t: ExecutionContext, world: World, ended: Operation, what: string): void {
  const { voters, learners, removed } = world.configuration;
  const { parameters } = ended;
  const done = ended.state === 'done';
  t.true(done || ended.state === 'failed', what);
  t.is(world.store.records('operation').filter(({ value }) => value.operation.finishedAt === null).length, 0, what);
  switch (parameters.workflow) {
    case 'join': {
      const held = parameters.role === 'voter' ? voters.includes('x') : learners.includes('x');
      t.is(held, done, `${what}: a member if and only if it succeeded`);
      if (!done) t.false(learners.includes('x') || voters.includes('x'), `${what}: nothing is left behind`);
      break;
    }
    case 'remove':
      t.false(
        world.actionsTaken.includes(`${parameters.node} change remove ${parameters.node}`),
        `${what}: no leader removes itself`,
      );
      t.is(
        !voters.includes(parameters.node) && removed.includes(parameters.node),
        done,
        `${what}: gone if and only if it succeeded`,
      );
      break;
    case 'replace':
      t.is(voters.includes('x') && !voters.includes(parameters.node) && removed.includes(parameters.node), done, what);
      if (!done) t.true(!voters.includes('x') && !learners.includes('x') && voters.includes(parameters.node), what);
      break;
    case 'promote':
      t.is(voters.includes(parameters.node) && !learners.includes(parameters.node), done, what);
      break;
    case 'demote':
      t.is(learners.includes(parameters.node) && !voters.includes(parameters.node), done, what);
      break;
    case 'restore':
      t.is(world.restoresApplied, Number(done), `${what}: restored once if and only if it succeeded`);
      t.is(world.store.meta()?.writesPausedBy, undefined, `${what}: nothing stays paused`);
      if (done) t.true(world.backups.length > 0, `${what}: not without a backup`);
      break;
    case 'upgrade':
      if (done) t.true(world.controller(parameters.node).incarnation > 1, `${what}: not before it was started again`);
      break;
    case 'revoke-key':
      t.is(world.controller(parameters.node).alive, !done, `${what}: cut off if and only if it succeeded`);
      break;
    case 'transfer':
      if (done) t.true(world.term > 1, `${what}: a newer term`);
      else t.not(world.leader, parameters.to, `${what}: it does not lead if it failed`);
      break;
  }
  if (done)
    t.true(
      [...ended.steps, ...ended.verifications].every(({ state }) => state === 'done'),
      `${what}: nothing unverified`,
    );
}

function* kills(actions: readonly number[]): Generator<Kill> {
  for (const atAction of actions) {
    for (const when of ['before', 'after'] as const) {
      for (const inFlight of ['kept', 'lost'] as const) {
        for (const how of ['dies', 'is-deposed', 'comes-back'] as const) yield { atAction, how, when, inFlight };
      }
    }
  }
}

/**
 * The numbers of the actions at which to inject a fault. Only the first and last ones are needed, because those in
 * between are the repeated progress records of a long wait.
 */
function worthKilling(total: number, onlyTheEnd = false): readonly number[] {
  return Array.from({ length: total }, (_, at) => at + 1).filter((at) => (at <= 20 && !onlyTheEnd) || at > total - 6);
}

for (const [scenario, declare] of sampled(scenarios, 6)) {
  const { title, parameters, voters, mayEndEarly = false, backAfterMs, spoil, onlyTheEnd } = scenario;
  declare(`${title}: the operation takes effect completely or not at all, whenever leadership is lost`, async (t) => {
    t.timeout(180_000);
    const newWorld = () => {
      const world = new World(voters);
      spoil?.(world);
      return world;
    };
    const undisturbed = newWorld();
    const expected = (await undisturbed.run(parameters)).state;
    const counts = { strikes: 0, expected: 0, refused: 0 };
    let wasInFlight = false;
    for (const kill of kills(worthKilling(undisturbed.actionsTaken.length, onlyTheEnd))) {
      // Without a proposal in flight, `lost` would only repeat the run with `kept`.
      if (kill.inFlight === 'lost' && !wasInFlight) continue;
      const world = newWorld();
      world.kill = { ...kill, backAfterMs };
      const before = world.configuration;
      const what = `${JSON.stringify(kill)} (${undisturbed.actionsTaken[kill.atAction - 1]})`;
      try {
        const ended = await world.run(parameters);
        checkWhole(t, world, ended, what);
        if (!mayEndEarly) t.is(ended.state, expected, `${what}: ${ended.error?.message}`);
        counts.expected += Number(ended.state === expected);
      } catch (error) {
        // The leader died before it recorded the operation, and its successor refused the request, so nothing must have
        // changed.
        t.true(
          mayEndEarly && error instanceof QuorateError && error.code === 'check-failed',
          `${what}: ${String(error)}`,
        );
        t.is(world.configuration, before);
        t.is(world.store.records('operation').length, 0);
        counts.refused += 1;
      }
      if (backAfterMs !== undefined) await world.clock.pass(backAfterMs);
      t.true(world.hasQuorum(), `${what}: enough voters are left to decide`);
      t.deepEqual(world.errors, [], what);
      wasInFlight = world.struckInFlight;
      counts.strikes += Number(world.struck);
    }
    t.true(counts.strikes > 20, `${counts.strikes} times`);
    t.true(counts.expected > 0, 'some end as if nobody had died');
    t.log(`${counts.strikes} times; ${counts.expected} ended as without, ${counts.refused} were refused`);
  });
}

test('a removal fails if the death of the leader has made it unsafe since it began', async (t) => {
  const undisturbed = new World();
  await undisturbed.run({ workflow: 'remove', node: 'c' });
  const change = undisturbed.actionsTaken.indexOf('a change remove c');
  const world = new World();
  world.kill = { atAction: change, how: 'dies', when: 'after', inFlight: 'kept' };
  const ended = await world.run({ workflow: 'remove', node: 'c' });
  t.is(ended.state, 'failed');
  t.regex(ended.error?.message ?? '', /the check quorum-after fails now: afterwards 1 of 2 voters is healthy/);
  t.true(world.hasQuorum());
  t.deepEqual(world.configuration.voters, ['a', 'b', 'c']);
});
