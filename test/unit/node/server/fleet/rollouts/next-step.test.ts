/** The smaller rules of a rollout. */

import test from 'ava';
import { readReport } from '../../../../../../messaging/rules/rollout/programs.js';
import { skipRefusal } from '../../../../../../messaging/rules/rollout/report-verdict.js';
import { unintendedStop } from '../../../../../../messaging/rules/rollout/reports.js';
import type { Rejection } from '../../../../../../messaging/wire/schemas/rollout.js';
import { type JudgedStage, judgedAgainInMs, nextStep } from '../../../../../../node/server/fleet/rollouts/next-step.js';
import { summaryOf } from '../../../../../../node/server/fleet/rollouts/report-counter.js';
import {
  conditionsIn,
  conditionsWith,
  type RouterState,
  stateOf,
} from '../../../../../../node/server/fleet/rollouts/router-state.js';
import { watchGapMaxMs } from '../../../../../../node/server/fleet/rollouts/stage-watch.js';
import { firstStage, written } from '../../../../../support/reports.js';

test('a troubled router is harmed only by a rejection that its earlier fault does not explain', (t) => {
  const of = (id: string, reason: string, more = {}): Rejection => ({
    kind: 'config',
    id,
    version: 2,
    reason,
    ...more,
  });
  const reportOf = (rejected: Rejection[], healthy: boolean) => ({
    id: 'a',
    presence: 'online' as const,
    applied: readReport({
      position: written,
      rejected,
      rejectedCount: rejected.length,
      health: { healthy },
      ignoresOtherTypes: true,
    }),
  });
  const site = of('site', 'line 7: bad site');
  const table: [
    before: Rejection[],
    isHealthy: boolean,
    now: [Rejection, ...Rejection[]],
    expected: RouterState['type'],
  ][] = [
    [[site], true, [of('web', 'line 9: bad site')], 'as before'],
    [[site], true, [of('web', 'in /tmp/x: bad'), of('site', 'in /tmp/x: bad')], 'as before'],
    [[site], true, [of('web', 'bad port'), site], 'harmed'],
    [[site], true, [of('web', 'down', { reverted: true }), of('site', 'down')], 'harmed'],
    [[], true, [of('web', 'bad'), of('site', 'bad')], 'harmed'],
    [[], true, [of('web', 'no such process', { step: 'reload' })], 'harmed'],
    [[], false, [of('web', 'no such process', { step: 'reload' })], 'as before'],
    [[], false, [of('web', 'reload is no directive', { step: 'check' })], 'harmed'],
    [[], false, [of('web', 'check failed (exit code 1)')], 'harmed'],
  ];
  for (const [before, isHealthy, now, expected] of table) {
    const begun = { ...firstStage, stage: 0, drivers: ['ann'] };
    const recorded = conditionsWith(begun, { planned: ['a'], joining: ['a'] }, [reportOf(before, isHealthy)], []);
    const verdict = { state: 'rejected', rejection: now[0], final: true } as const;
    const report = { ...reportOf(now, isHealthy), verdict, isSettled: true, hasTime: true };
    t.is(stateOf(conditionsIn({ ...begun, ...recorded })('a'), report).type, expected, now[0].reason);
  }

  const rejection = of('web', 'reload is not possible');
  const verdict = { state: 'rejected', rejection, final: true } as const;
  const applied = { ...reportOf([rejection], false).applied, isAgent: false };
  const sick = conditionsIn({ ...firstStage, unhealthy: ['a'] })('a');
  const state = stateOf(sick, { presence: 'online', applied, verdict, isSettled: true, hasTime: true });
  t.is(state.type, 'harmed', 'only the wording of an agent is read');
});

test('a rollout of 0.6.0 keeps what it has recorded of its unhealthy routers', (t) => {
  t.like(conditionsIn({ ...firstStage, unhealthy: ['a'] })('a'), { wasUnhealthy: true, unhealthyAtStage: true });
});

const drive = { timeoutMs: 1, detach: true };

test('a paused rollout reaches no further router, and is still judged and undone', (t) => {
  const routers = summaryOf({ get: () => undefined }, written, []);
  const judged = (state: JudgedStage['progress']['state'], more = {}): JudgedStage => ({
    progress: { state, bakeLeftMs: 0, routers },
    failedOn: [],
    ...more,
  });
  for (const [given, stage, ifMoving, ifPaused] of [
    [{ stage: 0, written: 0 }, null, 'write', 'wait'],
    [{}, judged('baking'), 'wait', 'wait'],
    [{}, judged('baking', { canaries: [] }), 'add-canaries', 'wait'],
    [{}, judged('passed'), 'pass', 'pass'],
    [{ passed: 1 }, judged('passed'), 'write', 'wait'],
    [{ stage: 2, passed: 2 }, judged('passed'), 'complete', 'wait'],
    [{ passed: 1 }, judged('failed', { failure: { reason: '', spared: [] } }), 'undo', 'undo'],
    [{ state: 'undoing' }, null, 'undo', 'undo'],
    [{ halted: 'failed', passed: 1 }, judged('passed'), 'wait', 'wait'],
  ] as const) {
    const ways = [{ drive }, { drive, pausedBy: 'ann' }, { drive: { ...drive, detach: false } }, {}];
    const steps = ways.map((way) => nextStep({ ...firstStage, stages: [1, 1], ...way, ...given }, stage).type);
    t.deepEqual(steps, [ifMoving, ifPaused, ifPaused, ifPaused], JSON.stringify(given));
  }
});

test('a stage is judged less often if it is large or nothing is due, and always within the gap of its watch', (t) => {
  const night = [{ until: 3_600_000, count: 1, routers: ['a'] }];
  for (const [given, bakeLeftMs, sinceStepMs, expected] of [
    [{}, 0, 0, 50],
    [{}, 0, 2_000, 200],
    [{}, 0, 60_000, 500],
    [{}, 30_000, 0, 500],
    [{}, 70, 0, 70],
    [{ passed: 1, pausedBy: 'ann' }, 0, 0, 500],
    [{ stages: [1, 249, 750] }, 0, 0, 1_000],
    [{ stages: [1, 99_999] }, 30_000, 0, 2_000],
    [{ waiting: night }, 0, 0, 4_000],
  ] as const satisfies readonly [object, number, number, number][]) {
    const rollout = { ...firstStage, drive, ...(given as object) };
    const dueInMs = judgedAgainInMs(rollout, { state: 'baking', bakeLeftMs }, { sinceStepMs, at: 0 });
    t.deepEqual([dueInMs, dueInMs < watchGapMaxMs / 2], [expected, true], JSON.stringify(given));
  }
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
    const report = readReport({
      position: null,
      rejected: [],
      rejectedCount: 0,
      notServing: ['p.v1'],
      configTypes: ['p.v1', ...handled],
    });
    t.is(unintendedStop({ before, after }, report, isUnderPolicy) !== undefined, fails, `${before} to ${after}`);
  }
});
