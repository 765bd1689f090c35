/** Rule 7: when the routers of a stalled rollout return to the stable data, and which of them fail with it. */

import test from 'ava';
import { shouldReturn } from '../../../../../../console/change/rollout/plan/replace.js';
import { readReport } from '../../../../../../messaging/rules/rollout/programs.js';
import { returnStateOf } from '../../../../../../node/server/fleet/rollouts/replacement.js';

const reporting = (healthy: boolean) => ({ position: null, rejected: [], rejectedCount: 0, health: { healthy } });
const router = (id: string) => ({ id, protocolVersion: 12, applied: reporting(true) });
const stalled = { allowsReturn: true, holders: ['a', 'b'], untried: ['a', 'b'], wereUnhealthy: [] };

for (const [title, replacement, second, expected] of [
  ['holders return if the data has healed nobody', {}, {}, true],
  ['also if one is as ill as before', { wereUnhealthy: ['b'] }, { applied: reporting(false) }, true],
  ['not if one has recovered', { wereUnhealthy: ['b'] }, {}, false],
  ['not if one is too old for rule 6', {}, { protocolVersion: 11 }, false],
  ['not if one is unknown', {}, { id: 'other' }, false],
  ['not if the leader does not offer it', { allowsReturn: false }, {}, false],
  ['not if the untried data fits into the first stage', { untried: ['b'] }, {}, false],
] as const)
  test(title, (t) => {
    t.is(shouldReturn({ ...stalled, ...replacement }, [router('a'), { ...router('b'), ...second }], 1), expected);
  });

for (const [presence, isHealthy, state, expected] of [
  ['online', true, 'applied', 'returned'],
  ['online', true, 'rejected', 'failed'],
  ['online', false, 'applied', 'failed'],
  ['online', false, 'pending', 'pending'],
  ['offline', false, 'applied', 'offline'],
] as const)
  test(`${presence}, ${isHealthy ? 'healthy' : 'unhealthy'} and ${state} counts as ${expected}`, (t) => {
    t.is(returnStateOf({ presence, applied: readReport(reporting(isHealthy)) }, { state }), expected);
  });
