/**
 * An older leader inherits an operation that a newer version began. It must neither break the operation nor leave it running
 * forever.
 */
import test from 'ava';
import type { Operation, WorkflowName, WorkflowParameters } from '../../../../../messaging/wire/schemas/operations.js';
import { likeliestToKnow } from '../../../../../node/workflows/engine/hand-on.js';
import { newOperation } from '../../../../../node/workflows/engine/record.js';
import { inWords, type Step, type Workflow, workflows } from '../../../../../node/workflows/index.js';
import { World } from '../../../../core/workflows/world.js';

const newer = { min: 1, max: 2 };
const olga = { requestedBy: 'olga', origin: null };
const impact = { voters: 3, healthyVoters: 3, quorum: 2, failuresSurvived: 1 };
/** A workflow of a newer version. The type excludes it, but the log may still contain it. */
const parameters = { workflow: 'polish', node: 'c' } as unknown as WorkflowParameters;

/** A step that records which controller ran it. */
function step(name: string, taken: string[]): Step {
  return {
    name,
    title: () => name,
    run: async ({ actions, pause }) => {
      taken.push(`${name} by ${actions.leadership().leader}`);
      await pause(2_000);
      return 'done';
    },
  };
}

function polishOf(taken: string[]): Workflow {
  return {
    name: 'polish' as WorkflowName,
    summary: 'A workflow of the version after this one.',
    checks: [],
    steps: [step('rub', taken), step('wipe', taken)],
    verifications: [],
    example: parameters,
    title: () => 'polish',
    outcome: () => 'it shines',
    controller: () => 'c',
    impact: () => impact,
  };
}

function begun(workflow: Workflow, given: Partial<Operation> = {}): Operation {
  const at = { at: 0, findings: [], before: impact, after: impact };
  return {
    ...newOperation({ id: 'operation-1', ...olga, workflow, parameters, target: 'c', runner: 'b', ...at }),
    ...given,
  };
}

test('a leader that does not know a workflow transfers leadership to the member that ran it, which finishes it', async (t) => {
  const world = new World();
  const taken: string[] = [];
  const polish = polishOf(taken);
  world.becomes('b', newer, { ...workflows, polish });
  world.begin(begun(polish));
  await world.clock.until(() => world.operation('operation-1').finishedAt !== null, 'the operation ends');
  t.is(world.operation('operation-1').state, 'done');
  t.is(world.leader, 'b');
  t.deepEqual(taken, ['rub by b', 'wipe by b'], 'nobody else took any of it');
  t.deepEqual(world.actionsTaken.slice(0, 1), ['a transfer b']);
  t.is(world.unknownToldBy.size, 0);
});

test('a known workflow with unknown steps is also handed to a newer member, so that no step is skipped', async (t) => {
  const world = new World();
  const taken: string[] = [];
  const polish = { ...polishOf(taken), name: 'transfer' as const };
  world.becomes('b', newer, { ...workflows, transfer: polish });
  world.begin(begun(polish, { parameters: { workflow: 'transfer', to: 'c' } }));
  await world.clock.until(() => world.operation('operation-1').finishedAt !== null, 'the operation ends');
  t.deepEqual(taken, ['rub by b', 'wipe by b']);
});

test('an operation of an unknown workflow waits with an alarm until a member that knows it can lead', async (t) => {
  const world = new World();
  const taken: string[] = [];
  const polish = polishOf(taken);
  world.controller('b').alive = false;
  world.begin(begun(polish));
  await world.clock.pass(60_000);
  t.is(world.unknownToldBy.get('a'), 'operation-1');
  t.is(world.operation('operation-1').state, 'running');
  t.is(world.store.record('operation', 'operation-1')?.revision, 1, 'nothing was written to it');
  t.is(world.leader, 'a');
  t.deepEqual(world.actionsTaken, [], 'it stays where it is');
  const other = await t.throwsAsync(world.run({ workflow: 'transfer', to: 'c' }, 'operation-2'));
  t.regex(other?.message ?? '', /operation-1/);
  await t.throwsAsync(
    world.ask((engine) => engine.cancel('operation-1', olga)),
    { message: /does not know the workflow polish/ },
  );

  world.becomes('c', newer, { ...workflows, polish });
  await world.clock.until(() => world.operation('operation-1').finishedAt !== null, 'the operation ends');
  t.is(world.operation('operation-1').state, 'done');
  t.deepEqual(taken, ['rub by c', 'wipe by c']);
  t.is(world.unknownToldBy.size, 0, 'the alarm ends with it');
});

test('a failed transfer to the member that knows the workflow is reported and retried', async (t) => {
  const world = new World();
  const taken: string[] = [];
  const polish = polishOf(taken);
  world.becomes('b', newer, { ...workflows, polish });
  world.controller('b').takesOver = false;
  world.begin(begun(polish));
  await world.clock.until(() => world.unknownToldBy.has('a'), 'the operator is told');
  t.true(world.actionsTaken.length >= 1);
  world.controller('b').takesOver = true;
  await world.clock.until(() => world.operation('operation-1').finishedAt !== null, 'the operation ends');
  t.deepEqual(taken, ['rub by b', 'wipe by b']);
});

test('for an unknown workflow, leadership goes to its runner or the newest member, and never bounces back', (t) => {
  const voter = (id: string, max: number, min = 1) => ({ id, protocol: { min, max } });
  const who = (runner: string, self: ReturnType<typeof voter>, ...others: ReturnType<typeof voter>[]) =>
    likeliestToKnow({ runner }, self, others);
  t.is(who('b', voter('a', 1), voter('b', 2), voter('c', 3)), 'b', 'it knew it');
  t.is(who('b', voter('a', 1), voter('c', 2), voter('d', 3)), 'd');
  t.is(who('b', voter('a', 1), voter('c', 1)), null);
  t.is(who('b', voter('a', 2), voter('b', 1), voter('c', 2)), null, 'the one that ran it was downgraded');
  t.is(who('a', voter('a', 2), voter('b', 1)), null);
  t.is(who('b', voter('a', 1), voter('b', 3, 2)), null, 'neither would hear the other');
  // Leadership never bounces: the chosen leader would not transfer it back to the previous one.
  const all = [1, 2, 3].flatMap((max) => ['a', 'b'].map((id) => voter(`${id}${max}`, max)));
  for (const runner of all)
    for (const self of all) {
      const to = all.find(({ id }) => id === who(runner.id, self, ...all.filter((each) => each !== self)));
      if (to === undefined) continue;
      t.not(who(runner.id, to, ...all.filter((each) => each !== to)), self.id, `${runner.id}: ${self.id} to ${to.id}`);
    }
});

test('an operation is published with a title and an outcome, or unchanged if its workflow is unknown', (t) => {
  for (const workflow of Object.values(workflows)) {
    const { title, outcome } = inWords(begun(polishOf([]), { parameters: workflow.example }));
    t.regex(title ?? '', /^[a-z]+ /, workflow.name);
    t.truthy(outcome, workflow.name);
  }
  const newer = begun(polishOf([]), { parameters: { workflow: 'polish' as 'remove', node: 'c' } });
  t.is(inWords(newer), newer);
});
