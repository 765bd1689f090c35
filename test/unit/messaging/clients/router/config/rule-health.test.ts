/** Whose health counts on a router with rules for two programs. */

import test from 'ava';
import {
  healthOfRules,
  namingRule,
  type RuleHealth,
} from '../../../../../../messaging/clients/router/config/rule-health.js';
import { readReport } from '../../../../../../messaging/rules/rollout/programs.js';
import { inChange, reportFor } from '../../../../../../messaging/rules/rollout/rule-health.js';
import { appliedSchema } from '../../../../../../messaging/wire/schemas/rollout.js';
import { config, router } from '../../../../../system/rollouts/plan-fixtures.js';

const rule = (type: string, state: string): RuleHealth => ({
  types: [type],
  isIdle: state.includes('idle'),
  health: state.includes('unchecked')
    ? undefined
    : state.includes('down')
      ? { healthy: false, reason: 'down' }
      : { healthy: true },
});
const reportOf = (...rules: RuleHealth[]) =>
  appliedSchema.parse({
    position: null,
    rejected: [],
    rejectedCount: 0,
    configTypes: rules.flatMap(({ types }) => types),
    ...healthOfRules(rules),
  });

for (const [web, vpn, changed, expected] of [
  ['up', 'idle, down', 'web', true],
  ['up', 'idle, down', 'vpn', 'vpn: down'],
  ['up', 'down', 'web', 'vpn: down'],
  ['down', 'idle, up', 'vpn', 'web: down'],
  ['unchecked', 'idle, down', 'web', undefined],
  ['idle, up', 'idle, down', 'web', true],
  ['idle, unchecked', 'idle, down', 'web', undefined],
  ['idle, up', 'idle, down', 'vpn', 'vpn: down'],
] as const)
  test(`web (${web}) and vpn (${vpn}), in a change of ${changed}: ${expected}`, (t) => {
    const { health } = reportFor(readReport(reportOf(rule('web', web), rule('vpn', vpn))), [changed]);
    t.is(health?.reason ?? health?.healthy, expected);
  });

test('an idle rule counts only on the routers that gain or lose its config', (t) => {
  const site = config('site', 80);
  const applied = reportOf(rule('other', 'up'), rule(String(site.spec['type']), 'idle, down'));
  const judged = inChange(() => ({
    before: [site, router('gains', []), router('loses', ['site']), router('neither', [])],
    after: [site, router('gains', ['site']), router('loses', []), router('neither', [])],
  }));
  t.deepEqual(
    ['gains', 'loses', 'neither'].map((id) => judged(id, readReport(applied))?.health?.healthy),
    [false, false, true],
  );
});

test('a config that was taken back names its rule', (t) => {
  const refused = { kind: 'config', id: 'a', version: 1, reason: 'bad' };
  const { rejected } = namingRule({ ...reportOf(), rejected: [refused, { ...refused, reverted: true }] }, ['web']);
  t.deepEqual(
    rejected.map(({ reason }) => reason),
    ['bad', 'web: bad'],
  );
});
