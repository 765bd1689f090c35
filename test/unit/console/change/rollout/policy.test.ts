/** The stages that a command takes from the policy satisfy that policy, whichever routers have a rule. */
import test from 'ava';
import * as fc from 'fast-check';
import { planWithinPolicy } from '../../../../../console/change/rollout/plan/policy.js';
import { fleetOf } from '../../../../../console/change/rollout/plan/split-stages.js';
import { countOf, parseStages } from '../../../../../messaging/rules/rollout/stage-sizes.js';
import { admitRollout } from '../../../../../messaging/rules/rollout-policy/admission.js';
import { toQuorateError } from '../../../../../messaging/wire/errors.js';
import { testSeed } from '../../../../support/seed.js';
import { able, changeOf, config, entity, reporting, router } from '../../../../system/rollouts/plan-fixtures.js';

test('the leader admits the derived stages, or the refusal names the routers without a rule', (t) => {
  const seen = new Set<string>();
  const policies = fc.constantFrom('1,50%,100%', '1,25%,100%', '2,100%', '1,2,3', '10%,50%');
  const fleets = fc.array(fc.boolean(), { minLength: 2, maxLength: 12 });
  const holds = fc.property(policies, fleets, fc.boolean(), (stages, hasRule, isNewType) => {
    fc.pre(hasRule.includes(true));
    const ids = hasRule.map((_, at) => `shop-${String(at).padStart(2, '0')}`);
    const pos = (port: number) => entity('config', 'pos', { type: 'pos.v1', data: { port } });
    const withPos = ids.map((id) => router(id, ['web', 'pos']));
    const before = [config('web', 80), pos(1), ...(isNewType ? ids.map((id) => router(id, ['web'])) : withPos)];
    const routers = ids.map((id, at) => {
      const configTypes = hasRule[at] ? ['web.v1', 'pos.v1'] : ['web.v1'];
      return able(id, { applied: { ...reporting, configTypes, ignoresOtherTypes: true } });
    });
    const sizes = parseStages(stages) ?? [];
    const policy = { stages, bakeMs: 1, allowance: { limit: countOf(sizes[0], [], ids.length), used: [] } };
    try {
      const change = changeOf(before, isNewType ? withPos : [pos(2)]);
      const plan = planWithinPolicy({ ...change, routers, policy, sizes, bakeMs: 1 })?.plan ?? {
        stages: [],
        writes: [],
      };
      admitRollout(policy, { plan, bakeMs: 1 }, { model: before, ...fleetOf(routers) });
      seen.add('admitted');
    } catch (error) {
      const { message, remedy } = toQuorateError(error);
      t.regex(message, new RegExp(`because ${ids[hasRule.indexOf(false)]}.* without a rule`));
      t.notRegex(remedy, /policy's settings/);
      seen.add('refused');
    }
  });
  t.notThrows(() => fc.assert(holds, { seed: testSeed(), numRuns: 300 }));
  t.is(seen.size, 2);
});
