/**
 * Tests the end of a migration in virtual time. Routers reach the new timeline quickly, slowly or never, and the record shows
 * their progress.
 */
import test from 'ava';
import type { Operation, WorkflowParameters } from '../../../../../messaging/wire/schemas/operations.js';
import { newOperation } from '../../../../../node/workflows/engine/record.js';
import { workflows } from '../../../../../node/workflows/index.js';
import { arrivedPollMs, arrivedStillMaxMs } from '../../../../../node/workflows/steps/mode.js';
import { World } from '../../../../core/workflows/world.js';

const parameters: WorkflowParameters = { workflow: 'migrate', node: null, leaveBehind: [] };

const names = Array.from({ length: 10_000 }, (_, index) => `router-${index}`);

interface Come {
  readonly connected: number;
  readonly arrived?: number;
  readonly verified: number;
  readonly different?: readonly string[];
  readonly loadedBytes?: Record<string, number>;
  readonly heardAll?: boolean;
}

/** Runs the last part of the workflow, which waits for the routers. `seen` gives their state after a given time. */
async function arrivalOf(workflow: 'migrate' | 'rollback', seen: (elapsedMs: number) => Come) {
  const world = new World();
  const { verifications } = workflows[workflow];
  const arrival = { ...workflows[workflow], checks: [], steps: [], verifications: verifications.slice(-1) };
  for (const id of ['a', 'b', 'c']) world.becomes(id, { min: 1, max: 1 }, { ...workflows, [workflow]: arrival });
  const beganAt = world.clock.now();
  const details: string[] = [];
  let looks = 0;
  world.routers = () => {
    looks += 1;
    const said = world.store.record('operation', 'operation-1')?.operation.verifications[0]?.detail ?? '';
    if (said !== '' && said !== details.at(-1)) details.push(said);
    const {
      connected,
      verified,
      arrived = verified,
      different = [],
      heardAll = true,
      loadedBytes,
    } = seen(world.clock.now() - beganAt);
    return {
      connected,
      arrived,
      verified,
      waitingFor: names.slice(0, connected - verified),
      different,
      heardAll,
      loadedBytes,
    };
  };
  const impact = { voters: 1, healthyVoters: 1, quorum: 1, failuresSurvived: 0 };
  const begun = {
    workflow: arrival,
    target: 'a',
    runner: 'a',
    at: beganAt,
    findings: [],
    before: impact,
    after: impact,
  };
  const asked = {
    requestedBy: 'olga',
    origin: null,
    parameters: { ...parameters, workflow } as WorkflowParameters,
  };
  world.begin(newOperation({ id: 'operation-1', ...asked, ...begun }));
  await world.clock.until(() => world.operation('operation-1').finishedAt !== null, 'the operation ends');
  const ended = world.operation('operation-1');
  return { ended, details, looks, tookMs: (ended.finishedAt ?? 0) - ended.startedAt };
}

const verification = ({ verifications }: Operation) => verifications[0];

for (const workflow of ['migrate', 'rollback'] as const) {
  test(`${workflow}: the operation waits for 10,000 routers that reach the new timeline in slow bursts`, async (t) => {
    // The routers arrive in six groups, each after 40 % of the time that may pass without progress.
    const stepMs = arrivedStillMaxMs * 0.4;
    const come = (elapsedMs: number): number =>
      Math.min(10_000, Math.ceil(10_000 / 6) * Math.floor(elapsedMs / stepMs));
    const { ended, details, tookMs } = await arrivalOf(workflow, (elapsedMs) => ({
      connected: 10_000,
      verified: come(elapsedMs),
    }));
    t.is(ended.state, 'done', JSON.stringify(ended.error));
    t.true(tookMs > 2 * arrivedStillMaxMs);
    t.is(verification(ended)?.detail, '10,000 of 10,000 connected routers have the same model');
    t.true(
      details.some((detail) => detail.startsWith('8,335 of 10,000 connected routers have the same model')),
      details.join('\n'),
    );
  });
}

test('a migration fails when routers make no progress for too long, and reports how many were verified', async (t) => {
  const { ended, tookMs } = await arrivalOf('migrate', (elapsedMs) => ({
    connected: 10_000,
    verified: Math.min(5_000, elapsedMs),
    arrived: Math.min(5_867, elapsedMs),
  }));
  t.is(ended.state, 'failed');
  t.regex(
    ended.error?.message ?? '',
    /^not all routers are on the new timeline, and there was no progress for 1[0-9]{2} s: 5,000 of 10,000 connected routers have the same model/,
  );
  t.true(tookMs >= arrivedStillMaxMs && tookMs < arrivedStillMaxMs + 30_000, `${tookMs} ms`);
});

test('routers that repeatedly disconnect and reconnect do not count as progress in a migration', async (t) => {
  const { ended, tookMs } = await arrivalOf('migrate', (elapsedMs) => ({
    connected: elapsedMs % 20_000 < 10_000 ? 10 : 9,
    verified: 8,
  }));
  t.is(ended.state, 'failed');
  t.true(tookMs < 2 * arrivedStillMaxMs, `${tookMs} ms`);
});

test('a migration waits for a router as long as bytes reach it', async (t) => {
  const loadMs = 3 * arrivedStillMaxMs;
  const loadingUntil = (stopMs: number) =>
    arrivalOf('migrate', (elapsedMs) => ({
      connected: 10_000,
      verified: elapsedMs > loadMs ? 10_000 : 9_999,
      loadedBytes: { edge: 4 * Math.min(stopMs, elapsedMs) },
    }));
  t.is((await loadingUntil(loadMs)).ended.state, 'done');
  t.is((await loadingUntil(arrivedStillMaxMs)).ended.state, 'failed');
});

test('time spent waiting for previously connected routers to report does not count toward the stall limit', async (t) => {
  const listensMs = 2 * arrivedStillMaxMs;
  const { ended } = await arrivalOf('migrate', (elapsedMs) => ({
    connected: 3,
    verified: elapsedMs > listensMs + 1_000 ? 3 : 0,
    heardAll: elapsedMs > listensMs,
  }));
  t.is(ended.state, 'done', JSON.stringify(ended.error));
});

test('a migration polls a large fleet of routers less often than a small one', async (t) => {
  t.true(arrivedPollMs(10_000) > 3 * arrivedPollMs(10));
  const looksAt = async (connected: number) =>
    (await arrivalOf('migrate', (elapsedMs) => ({ connected, verified: elapsedMs > 20_000 ? connected : 0 }))).looks;
  t.true((await looksAt(10)) > 3 * (await looksAt(10_000)));
});
