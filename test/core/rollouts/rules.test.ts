/** The smaller rules of a rollout. */
import test from 'ava';
import { skipRefusal } from '../../../messaging/rollout/report-verdict.js';
import { unintendedStop } from '../../../messaging/rollout/router-effects.js';
import type { Rejection } from '../../../messaging/schemas/rollout.js';
import { hasStalled } from '../../../node/server/rollouts/next-step.js';
import { conditionsIn, stateOf } from '../../../node/server/rollouts/router-state.js';
import { firstStage, written } from '../../support/reports.js';

test('a router that was already rejecting is harmed only by a rejection with another cause', (t) => {
  const rejection = (id: string, reason: string, more = {}): Rejection => ({
    kind: 'config',
    id,
    version: 2,
    reason,
    ...more,
  });
  for (const [own, others, expected] of [
    [rejection('web', 'bad site'), [rejection('site', 'bad site')], 'as before'],
    [rejection('web', 'bad port'), [rejection('site', 'bad site')], 'harmed'],
    [rejection('web', 'bad port', { sinceVersion: 1 }), [rejection('site', 'bad site')], 'as before'],
    [rejection('web', 'bad port'), [], 'as before'],
  ] as const) {
    const state = stateOf(conditionsIn({ ...firstStage, rejecting: ['a'] })('a'), {
      ...{ presence: 'online', isSettled: true, ended: undefined, hasRelapsed: false, hasTime: true },
      applied: { position: written, rejected: [own, ...others], rejectedCount: 1 + others.length },
      verdict: { state: 'rejected', rejection: own, final: true },
    });
    t.is(state.type, expected);
  }
});

test('a rollout of 0.6.0 keeps what it has recorded of its unhealthy routers', (t) => {
  t.like(conditionsIn({ ...firstStage, unhealthy: ['a'] })('a'), { wasUnhealthy: true, unhealthyAtStage: true });
});

test('a rollout has stalled if it stands still, or has had no driver for a minute', (t) => {
  const drive = { timeoutMs: 1 };
  for (const [given, undrivenMs, expected] of [
    [{ drive }, 59_999, false],
    [{ drive }, 60_000, true],
    [{}, 60_000, true],
    [{ drive, halted: 'failed' }, 0, true],
    [{ drive: { ...drive, detach: true } }, 60_000, false],
    [{ drive: { ...drive, untilStage: 1 }, passed: 1 }, 60_000, false],
    [{ state: 'undoing' }, 60_000, false],
  ] as const)
    t.is(hasStalled({ ...firstStage, ...given }, undrivenMs), expected, JSON.stringify(given));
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
