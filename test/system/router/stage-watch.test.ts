/** The conditions under which the leader lets a stage pass, on injected time. */
import test from 'ava';
import { failureText, skipRefusal } from '../../../messaging/rollout/report-verdict.js';
import { unintendedStop } from '../../../messaging/rollout/router-effects.js';
import type { PlannedWrite } from '../../../messaging/schemas/stages.js';
import { isLeftEmpty, reportsOfStage } from '../../../node/server/rollouts/stage-reports.js';
import { nextStep, stageVerdict } from '../../../node/server/rollouts/stage-verdict.js';
import { StageWatch } from '../../../node/server/rollouts/stage-watch.js';
import type { Progress } from '../../../node/server/routers/index.js';
import { firstStage, rejecting, summaryOf, unhealthy, written } from '../../support/reports.js';

const applied = { position: written, rejected: [], rejectedCount: 0, configTypes: ['web.v1'] };
const sick = { ...applied, health: { healthy: false, reason: 'down' } };
const restart = { cause: 'restarted' } as Progress['ended'][number];
const router = (given: Partial<Progress> = {}): Progress => ({
  id: 'a',
  position: written,
  applied,
  ended: [],
  heardAt: 0,
  presence: 'online',
  ...given,
});
const watchOf = (routers = [router()]) => new StageWatch('key', routers, { atMs: 0, position: written });

function judging(rollout = firstStage) {
  const watch = watchOf();
  return (nowMs: number, given: Partial<Progress> = {}, summary = summaryOf({ applied: 1 })) => {
    const { progress, unheard } = watch.judge(rollout, summary, [router({ heardAt: nowMs, ...given })], nowMs);
    return { ...progress, unheard };
  };
}

test('a stage passes only once its routers are heard after the bake time', (t) => {
  const at = judging();
  t.like(at(0), { state: 'baking', bakeLeftMs: 1_000 });
  t.like(at(999), { state: 'baking', bakeLeftMs: 1 });
  t.like(at(1_000), { state: 'baking', unheard: ['a'] });
  t.like(at(5_000, { heardAt: 1_000 }), { state: 'baking', unheard: ['a'] });
  t.is(at(5_001).state, 'passed');
});

test('a stage without a bake time passes as soon as it is confirmed', (t) => {
  const at = judging({ ...firstStage, bakeMs: 0 });
  t.is(at(0, {}, summaryOf({ offline: 1 })).state, 'waiting');
  t.is(at(1).state, 'passed');
});

test('a router that is pending again restarts the bake time, and must be heard again', (t) => {
  const at = judging();
  at(0);
  at(1_000);
  t.is(at(1_100, {}, summaryOf({ pending: 1 })).state, 'waiting');
  t.like(at(1_200), { state: 'baking', bakeLeftMs: 1_000 });
  t.like(at(2_200), { state: 'baking', unheard: ['a'] });
});

test('an unhealthy router fails its stage, but only while it is online with the change', (t) => {
  t.like(judging()(0, { applied: sick }), { state: 'failed', routers: { unhealthy } });
  t.is(judging()(0, { applied: { ...sick, position: null } }, summaryOf({ pending: 1 })).state, 'waiting');
  t.is(judging()(0, { applied: sick, presence: 'offline' }).state, 'baking');
});

test('a rejection holds its stage, and fails it once it has lasted', (t) => {
  const at = judging();
  t.deepEqual(
    [0, 2_999, 3_000].map((nowMs) => at(nowMs, {}, rejecting({})).state),
    ['waiting', 'waiting', 'failed'],
  );
});

test('a watch ends with its stage or leadership, or when no command has asked for ten seconds', (t) => {
  const watch = watchOf();
  watch.asked(5_000);
  t.deepEqual(
    [watch.covers('key', 14_999), watch.covers('key', 15_000), watch.covers('other', 5_000)],
    [true, false, false],
  );
  t.deepEqual([watch.shouldPrompt(999), watch.shouldPrompt(1_000)], [false, true]);
});

/** Judges the first stage, which has the router `a`. The counter takes every router that it is asked about as applied. */
async function stageWith(
  routers: readonly Progress[],
  {
    watch = watchOf(),
    offline = [] as string[],
    unhealthy = [] as string[],
    configs = ['web'],
    disabled = false,
    spec = {},
  } = {},
) {
  const counter = {
    summarize: async (_: unknown, asked: { routers: string[] }) => summaryOf({ applied: asked.routers.length }),
  };
  const reports = { progress: (wants: (id: string) => boolean) => routers.filter(({ id }) => wants(id)) };
  const config = { type: 'web.v1', next: { data: {}, routers: ['a'] } };
  const model = {
    outcomeOf: () => undefined,
    referrers: () => [],
    get: (kind: string, id: string) =>
      ({ id, tags: {}, spec: kind === 'config' ? config : { configs, ...spec } }) as never,
  };
  const writes: PlannedWrite[] = [
    { stage: 1, type: 'updated', kind: 'router', id: 'a', patch: { spec: { disabled } } },
    { stage: 2, type: 'updated', kind: 'config', id: 'web', patch: {}, shared: true },
  ];
  const stage = {
    rollout: { ...firstStage, offline, unhealthy, drive: { timeoutMs: 1_000 } },
    plan: { stages: [['a'], ['b']], writes },
    watch,
    model,
  };
  const counted = await reportsOfStage({ counter, reports } as never, stage, false);
  return watch.judge(stage.rollout, counted.summary, counted.routers, 0).progress;
}

test('a router that restarts during its stage fails it', async (t) => {
  const restarted = [router({ ended: [restart] })];
  t.like(await stageWith(restarted), { state: 'failed', routers: { lost: [{ router: 'a', cause: 'restarted' }] } });
  t.is((await stageWith(restarted, { watch: watchOf(restarted) })).state, 'baking', 'before the stage');
  t.is((await stageWith([router(), router({ id: 'b', ended: [restart] })])).state, 'baking', 'in a later stage');
});

test('an offline router fails its stage, unless it was offline before or the rollout disables it', async (t) => {
  const gone = [router({ presence: 'offline' })];
  t.like(await stageWith(gone), { state: 'failed', routers: { lost: [{ router: 'a', cause: 'offline' }] } });
  t.deepEqual((await stageWith(gone, { offline: ['a'] })).routers.lost, []);
  t.deepEqual((await stageWith(gone, { disabled: true })).routers.lost, []);
});

test('a router that an operator has disabled is reported as such', async (t) => {
  t.is(
    failureText(await stageWith([router({ presence: 'offline' })], { spec: { disabled: true } })),
    'a: was disabled',
  );
});

test('a stage whose routers have all gone early needs no bake time, unless it changes something else', (t) => {
  const rollout = { ...firstStage, stage: 2, passed: 1, early: [{ stage: 1, routers: ['b'], writes: [], latest: 1 }] };
  const isEmpty = ({ left = [] as string[], shared = true, user = 'b' }) => {
    const writes = [{ stage: 2, kind: 'config', id: 'web', patch: { spec: { data: {} } }, shared }];
    const model = { referrers: () => [{ kind: 'router', id: user }] };
    return isLeftEmpty({ rollout, plan: { stages: [['a', 'b'], left], writes }, model } as never);
  };
  t.deepEqual([{}, { left: ['c'] }, { shared: false }, { user: 'new' }].map(isEmpty), [true, false, false, false]);
});

test('a stage waits for a router that the leader has not heard of, or that does not use the staged data', async (t) => {
  const waiting = { state: 'waiting', routers: { pending: ['a'], counts: { applied: 0 } } };
  t.like(await stageWith([]), waiting);
  t.like(await stageWith([router({ applied: { ...applied, configTypes: [] } })]), waiting);
});

test('failed routers are excused within the tolerance, but never the last router', (t) => {
  const lost = [{ router: 'b', cause: 'restarted' as const }];
  for (const [tolerate, applied, excused, expected] of [
    [undefined, 9, [], false],
    ['1', 9, [], true],
    ['1', 9, [{ router: 'c' }], false],
    ['10%', 9, [], true],
    ['10%', 8, [], false],
    ['5', 0, [], false],
  ] as const)
    t.is(
      watchOf().excuse(
        { ...firstStage, tolerate, excused: [...excused] },
        summaryOf({ applied, lost: 1 }, { lost }),
        [],
        0,
      ),
      expected,
      `${tolerate} with ${applied} others`,
    );
});

test('at the timeout, a pending router is excused or undoes the rollout', (t) => {
  const [watch, rollout] = [watchOf(), { ...firstStage, tolerate: '1', drive: { timeoutMs: 5_000 } }];
  const summary = summaryOf({ applied: 1, pending: 1 }, { pending: ['b'] });
  const { progress } = watch.judge(rollout, summary, [], 0);
  const stepAt = (nowMs: number) =>
    nextStep(rollout, { progress, healed: [], isOverdue: watch.isOverdue(rollout, nowMs) });
  t.deepEqual([stepAt(4_999).type, stepAt(5_000).type], ['wait', 'undo']);
  t.deepEqual(
    [4_999, 5_000].map((nowMs) => watch.excuse(rollout, summary, [], nowMs)),
    [false, true],
  );
});

test('a stage passes only with good reports, evidence and its bake time', (t) => {
  const next = { routers: ['b'], writes: [] };
  const untested = (bakesFirst: boolean) => ({ type: 'untested', next, bakesFirst }) as const;
  for (const [reports, evidence, isBaked, state, canaries] of [
    ['confirmed', { type: 'tested' }, true, 'passed', undefined],
    ['confirmed', { type: 'tested' }, false, 'baking', undefined],
    ['confirmed', { type: 'missing' }, true, 'waiting', undefined],
    ['confirmed', { type: 'refuted' }, true, 'failed', undefined],
    ['confirmed', untested(false), false, 'baking', next],
    ['confirmed', untested(true), false, 'baking', undefined],
    ['confirmed', untested(true), true, 'baking', next],
    ['unconfirmed', untested(false), false, 'baking', next],
    ['unconfirmed', { type: 'tested' }, true, 'waiting', undefined],
    ['retrying', untested(false), true, 'waiting', undefined],
    ['lost', untested(false), true, 'failed', undefined],
  ] as const)
    t.like(stageVerdict({ reports, evidence, isBaked }), { state, canaries }, `${reports}, ${evidence.type}`);
});

test('a router that was unhealthy before is awaited and named, and is judged only once it has recovered', async (t) => {
  const given = { unhealthy: ['a'], watch: watchOf() };
  const withReport = (report: Progress['applied']) => stageWith([router({ applied: report, ended: [restart] })], given);
  t.like(await withReport({ ...sick, position: null }), { state: 'waiting' });
  t.like(await withReport(sick), { state: 'baking', routers: { unrecovered: unhealthy, counts: { applied: 0 } } });
  t.like(await withReport({ ...applied, health: { healthy: true } }), {
    state: 'baking',
    routers: { counts: { applied: 1 } },
  });
  t.like(await withReport(sick), { state: 'failed' });
});

test('a failed stage is not undone while routers owe their health to the change', (t) => {
  const rollout = { ...firstStage, drive: { timeoutMs: 5_000 } };
  const stepIf = (hadChange: boolean, now: Partial<Progress> = {}) => {
    const [watch, well] = [watchOf(), router({ id: 'b', applied: { ...applied, health: { healthy: true } } })];
    watch.hasRecovered(well, hadChange);
    return nextStep(rollout, watch.judge(rollout, rejecting({ final: true }), [{ ...well, ...now }], 0)).type;
  };
  t.deepEqual([stepIf(true), stepIf(false), stepIf(true, { applied: sick })], ['halt', 'undo', 'undo']);
});

test('under a policy, a rollout moves only from a stage that has passed to the next one', (t) => {
  const bound = { ...firstStage, stages: [1, 1, 1], reservation: { limit: 1, canaries: [], stopped: [] } };
  for (const [stage, passed, target, isAllowed] of [
    [0, 0, 1, true],
    [0, 0, 3, false],
    [1, 0, 2, false],
    [1, 1, 2, true],
    [1, 1, 3, false],
    [3, 2, 3, false],
    [3, 3, 3, true],
  ] as const)
    t.is(skipRefusal({ ...bound, stage, passed }, target) === null, isAllowed, `${stage} to ${target}`);
});

test('a router may stop serving a type only if it takes up the replacement, or was meant to stop', (t) => {
  for (const [before, after, handled, isUnderPolicy, fails] of [
    [['p.v1'], ['p.v2'], [], true, true],
    [['p.v1'], ['p.v2'], [], false, true],
    [['p.v1'], ['p.v2'], ['p.v2'], true, false],
    [['p.v1'], ['p.v2', 'q'], ['q'], true, true],
    [['p.v1'], ['q'], ['q'], true, false],
    [['p.v1'], ['q'], [], true, true],
    [['p.v1'], ['q'], [], false, false],
    [['p.v1'], [], [], true, false],
    [[], ['p.v2'], [], true, false],
  ] as const) {
    const report = { notServing: ['p.v1'], configTypes: ['p.v1', ...handled] };
    t.is(unintendedStop({ before, after }, report, isUnderPolicy) !== undefined, fails, `${before} to ${after}`);
  }
});

test('a router that may have recovered keeps the change, unless the change has harmed another', (t) => {
  const rollout = { ...firstStage, drive: { timeoutMs: 0 } };
  const steps = [summaryOf({}), rejecting({ final: true })].map(
    (summary) =>
      nextStep(rollout, { ...watchOf().judge(rollout, summary, [], 0, { type: 'missing' }), unknown: ['b'] }).type,
  );
  t.deepEqual(steps, ['halt', 'undo']);
});
