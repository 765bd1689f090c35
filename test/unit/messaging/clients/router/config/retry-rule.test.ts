/** Which programs skip their window at a retry. */
import test from 'ava';
import * as fc from 'fast-check';
import { hurriedByRetry, type RetriedProgram } from '../../../../../../messaging/clients/router/config/retry-rule.js';
import { testSeed } from '../../../../../support/seed.js';

const calm = { isRejecting: false, isUnhealthy: false, hasDrifted: false, isWaiting: false };
const program = (type: string, facts: Partial<RetriedProgram> = {}) => ({ ...calm, types: [type], ...facts });
const rules = (...changes: string[]) => program('rules', { isWaiting: true, changes });
const waitingDns = program('dns', { isWaiting: true });

const table: readonly (readonly [string, readonly RetriedProgram[], string])[] = [
  ['nothing waits', [program('web')], ''],
  ['no program is troubled', [program('web'), waitingDns, rules('web')], 'dns rules'],
  ['a program rejects', [program('web', { isRejecting: true }), waitingDns], 'web'],
  ['a program has drifted', [program('web', { hasDrifted: true }), waitingDns, rules('web')], 'web'],
  ['the rules change the unhealthy program', [program('web', { isUnhealthy: true }), rules('dns', 'web')], 'web rules'],
  ['the rules change the rejecting program', [program('web', { isRejecting: true }), rules('web')], 'web rules'],
  ['the rules change another program', [program('web', { isUnhealthy: true }), waitingDns, rules('dns')], 'web'],
  ['the rules are invalid', [program('web', { isUnhealthy: true }), program('rules', { isWaiting: true })], 'web'],
];

for (const [name, programs, expected] of table)
  test(`a retry when ${name}`, (t) => {
    const hurried = hurriedByRetry(programs).flatMap(({ types }) => types);
    t.is(hurried.join(' '), expected);
  });

test('the trouble of one program never hurries a change that concerns only the others', (t) => {
  const facts = fc.record({ isRejecting: fc.boolean(), isUnhealthy: fc.boolean(), hasDrifted: fc.boolean() });
  const property = fc.property(facts, fc.subarray(['dns', 'vpn', 'new']), fc.boolean(), (web, changes, isWaiting) => {
    fc.pre(Object.values(web).includes(true));
    const troubled = program('web', { ...web, isWaiting });
    t.deepEqual(hurriedByRetry([troubled, waitingDns, program('vpn'), rules(...changes)]), [troubled]);
  });
  void fc.assert(property, { seed: testSeed() });
});
