/** Runs each row of `guards.ts` through the engine, in every workflow that must have it. */
import test from 'ava';
import { mayShareRestart } from '../../../../../messaging/rules/health/advise/operator-wait.js';
import { reservationPrefixes } from '../../../../../messaging/wire/identifiers.js';
import type { Operation, OperationParameters } from '../../../../../messaging/wire/schemas/operations.js';
import { initialConfiguration } from '../../../../../node/raft/index.js';
import { type RecheckName, rechecks } from '../../../../../node/workflows/checks/rechecks.js';
import { newOperation, withStep } from '../../../../../node/workflows/engine/record.js';
import { Run } from '../../../../../node/workflows/engine/run.js';
import { impactOf } from '../../../../../node/workflows/impact.js';
import { type Actions, type Facts, workflowOf } from '../../../../../node/workflows/index.js';
import { all, whole } from '../../../../core/workflows/check-cases.js';
import { healthyScene, operation, recheckRows, requests, type Scene, stepRows, verificationRows } from './guards.js';

const passed = 'passed';

function recordOf(parameters: OperationParameters, workflow = workflowOf(parameters)): Operation {
  const [before, after] = [impactOf(3, 3), impactOf(3, 3)];
  const by = { requestedBy: 'olga', origin: null, runner: 'a', target: 'a' };
  return newOperation({
    id: operation.id,
    at: operation.startedAt,
    parameters,
    workflow,
    findings: [],
    before,
    after,
    ...by,
  });
}

/** Returns the error of one step or verification. It has passed if it ends well, or tries to change the cluster. */
async function outcomeOf(
  parameters: OperationParameters,
  name: string,
  scene: Scene = {},
  change: Partial<Facts> = {},
): Promise<string> {
  const { steps, verifications, ...rest } = workflowOf(parameters);
  const workflow = {
    ...rest,
    steps: steps.flatMap((step) => (step.name === name ? { ...step, undo: undefined } : [])),
    verifications: verifications.filter((each) => each.name === name),
  };
  let [record, now, hasActed] = [recordOf(parameters, workflow), 0, false];
  const act = async (): Promise<void> => {
    hasActed = true;
    throw new Error('the cluster was changed');
  };
  const actions: Scene = {
    now: () => now,
    // The pauses grow, so that limits of hours take few turns.
    sleep: async (durationMs) => {
      now += durationMs + now / 4;
    },
    gather: async (asked) => ({ ...whole(asked), ...change }),
    operationRecord: () => undefined,
    putOperation: async (written) => {
      record = written.operation;
      return written.revision + 1;
    },
    proposeConfChange: act,
    proposeRestore: act,
    changeMode: act,
    ...healthyScene,
    ...scene,
  };
  await new Run(
    actions as Actions,
    'a',
    workflow,
    { revision: 1, operation: record },
    new AbortController().signal,
  ).finish();
  return hasActed ? passed : (record.error?.message ?? passed);
}

for (const [name, { of, passes, fails }] of Object.entries({ ...stepRows, ...verificationRows }))
  for (const workflow of of)
    test(`${workflow}: ${name} fails unless its conditions hold`, async (t) => {
      t.is(await outcomeOf(requests[workflow], name, passes), passed);
      for (const [scene, error] of fails)
        t.regex(await outcomeOf(requests[workflow], name, { ...passes, ...scene }), error);
    });

for (const [step, { of, passes, checks }] of Object.entries(recheckRows))
  for (const workflow of of)
    test(`${workflow}: ${step} changes nothing if a check has begun to fail`, async (t) => {
      t.deepEqual(
        rechecks[step as RecheckName].map(({ name }) => name),
        checks,
      );
      t.is(await outcomeOf(requests[workflow], step, passes), passed);
      for (const check of checks) {
        const changes = [...(all[check] ?? []).map(([, , change]) => change), ...moreFailures];
        const errors = await Promise.all(changes.map((change) => outcomeOf(requests[workflow], step, passes, change)));
        t.true(
          errors.some((error) => error.startsWith(`the check ${check} fails now`)),
          `${check}: ${errors.join('; ')}`,
        );
      }
    });

const never = Number.POSITIVE_INFINITY;
/** All members were heard a moment ago. Each row gives the delays of their next answers, and the check that fails. */
const answerRows: readonly (readonly [RecheckName, Record<string, number>, string])[] = [
  ['remove-member', { b: never }, 'quorum-after'],
  ['remove-member', { b: 3_000 }, passed],
  ['remove-member', { c: never }, passed],
  ['demote-member', { b: never }, 'quorum-after'],
  ['exchange', { b: never, c: never }, 'quorum-healthy'],
  ['exchange', { c: never }, passed],
  ['promote', { b: never, c: never }, 'quorum-healthy'],
  ['promote', { b: never }, passed],
  ['remove-others', { b: never, c: never }, 'quorum-healthy'],
  ['check-quorum', { b: never }, 'quorum-remains'],
  ['check-quorum', { c: never }, passed],
  ['switch', { b: never, c: never }, passed],
];
for (const [step, delaysMs, expected] of answerRows)
  for (const workflow of recheckRows[step].of)
    test(`${workflow}: ${step} counts only new answers, with delays of ${Object.entries(delaysMs).join(' ')}`, async (t) => {
      let now = 0;
      const outcome = await outcomeOf(requests[workflow], step, {
        ...recheckRows[step].passes,
        now: () => now,
        sleep: async (durationMs) => {
          now += durationMs;
        },
        progress: (id) => {
          const recent = healthyScene.progress?.(id);
          return recent && now < (delaysMs[id] ?? 0) ? { ...recent, match: 8, active: now < 1_000 } : recent;
        },
      });
      t.regex(outcome, new RegExp(expected));
      if (expected === passed && step !== 'exchange')
        t.is(now, Math.max(0, ...Object.values(delaysMs).filter(Number.isFinite)), 'it waits only for needed voters');
    });

const healthy = whole(requests.join);
/** The cases of `check-cases.ts` name other targets, with which these failures do not occur. */
const moreFailures: readonly Partial<Facts>[] = [
  { configuration: initialConfiguration(['c']) },
  {
    leader: { ...healthy.leader, id: 'c' },
    progress: healthy.progress.map((each) => ({ ...each, id: each.id.replace('c', 'a'), match: 999 })),
  },
  {
    configuration: { ...initialConfiguration([...'abc']), learners: ['x'] },
    progress: healthy.progress.filter(({ id }) => id === 'c'),
  },
];

test('the table names every workflow that has a verification', (t) => {
  for (const parameters of Object.values(requests))
    for (const { name } of workflowOf(parameters).verifications)
      t.true(verificationRows[name].of.includes(parameters.workflow), `${parameters.workflow}: ${name}`);
});

test("a host shares only an operator's operation that waits for the restart of its own controller", (t) => {
  const preparing = recordOf(requests.upgrade);
  const waiting = withStep(preparing, 'steps', 'restart', { state: 'running' });
  t.true(mayShareRestart(waiting, 'c'));
  t.true(mayShareRestart({ ...waiting, id: `${reservationPrefixes.operator}1` }, 'c'));
  t.false(mayShareRestart({ ...waiting, id: `${reservationPrefixes.host}1` }, 'c'));
  t.false(mayShareRestart(waiting, 'b'));
  t.false(mayShareRestart(preparing, 'c'));
});
