import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { checkoutRoot } from '../../../support/checkout.js';
import { guidePolicy as policy, rateOf } from './error-rates.js';

test('the measured policy is that of the guide', (t) => {
  const guide = readFileSync(join(checkoutRoot, 'docs/guides/rollouts.md'), 'utf8');
  t.true(guide.includes(`policy set --stages ${policy.stages} --bake 1m --tolerate ${policy.tolerate}\n`));
});

for (const sites of [1, 200])
  test(`in a noisy fleet of 200, harmless changes of ${sites} complete, and harmful ones stop`, async (t) => {
    const scenario = { routers: 200, sites, policy };
    t.true((await rateOf(scenario, 'harmless', 40)).right >= 38);
    for (const effect of ['direct', 'indirect'] as const) {
      const { right, of } = await rateOf(scenario, effect, 40);
      t.true(of > 10 && right === of, `${effect}: ${right} of ${of}`);
    }
  });

test('beside a second rollout, harmless changes complete, and harmful ones stop', async (t) => {
  const scenario = { routers: 200, sites: 200, policy, beside: 'harmless' } as const;
  t.true((await rateOf(scenario, 'harmless', 20)).right >= 19);
  const { right, of } = await rateOf(scenario, 'direct', 20);
  t.true(of > 10 && right === of, `${right} of ${of}`);
});
