/** Which changes take services from routers, and which of them are refused. */

import test from 'ava';
import { planWithinPolicy } from '../../../../../console/change/rollout/plan/policy.js';
import { lostServices } from '../../../../../messaging/rules/rollout/lost-services.js';
import { parseStages } from '../../../../../messaging/rules/rollout/stage-sizes.js';
import type { Entity } from '../../../../../messaging/wire/schemas/model.js';
import { able, changeOf, config, entity } from '../../../../system/rollouts/plan-fixtures.js';

const edge = (id: string, roleAttributes: string[], more = {}) =>
  entity('router', id, { roleAttributes, configs: ['ab'.includes(id) ? 'web' : 'other'], ...more });
const service = (id: string, role: string) => entity('service', id, { roleAttributes: [role] });
const access = (id: string, router: string, served: string) =>
  entity('policy', id, { type: 'Dial', identityRoles: ['#all'], routerRoles: [router], serviceRoles: [served] });
const model = [
  ...[config('web', 80), config('other', 80), service('shop', 'public'), service('mail', 'inner')],
  ...[access('all', '#edge', '#public'), access('office', '@a', '@mail')],
  ...[...'abcd'].map((id) => edge(id, ['edge'])),
  edge('idle', []),
];
const changing = (...changed: Entity[]) => changeOf(model, changed).after;
const deleting = (id: string) => model.filter((each) => each.id !== id);

const table: readonly (readonly [change: string, after: readonly Entity[], loss: string | undefined])[] = [
  ['a typo in a router', changing(edge('b', ['egde'])), 'b lose shop; b all'],
  ['a typo in a router with another policy', changing(edge('a', ['egde'])), 'a lose shop;  all'],
  ['a typo in a service', changing(service('shop', 'pubilc')), 'a,b,c,d lose shop; b,c,d all'],
  ["a typo in a policy's routers", changing(access('all', '#egde', '#public')), 'a,b,c,d lose shop; b,c,d all'],
  ["a typo in a policy's services", changing(access('all', '#edge', '#pubilc')), 'a,b,c,d lose shop; b,c,d all'],
  ['an exchange of services', changing(access('all', '#edge', '#inner')), 'a,b,c,d lose shop;  all'],
  ['a deleted policy', deleting('office'), 'a lose mail;  all'],
  ['a deleted service', deleting('shop'), 'a,b,c,d lose shop; b,c,d all'],
  ['a further attribute', changing(edge('b', ['edge', 'eu'])), undefined],
  ['a role that is renamed on both sides', changing(service('shop', 'x'), access('all', '#edge', '#x')), undefined],
  ['a policy that another replaces', [...deleting('all'), access('new', '#all', '@shop')], undefined],
  ['a change of a router without services', changing(edge('idle', ['spare'])), undefined],
  ['a disabled router', changing(edge('b', [], { disabled: true })), undefined],
  ['a deleted router', deleting('b'), undefined],
];
for (const [change, after, loss] of table)
  test(`${change} takes ${loss === undefined ? 'no service' : 'services'} away`, (t) => {
    const lost = lostServices({ before: model, after });
    t.is(lost && `${lost.routers} lose ${lost.services}; ${lost.cutOff} all`, loss);
  });

test('a router that loses all services counts as stopped', (t) => {
  const policy = { stages: '1,100%', bakeMs: 1, allowance: { limit: 1, used: [] } };
  const fleet = { routers: [...'abcd'].map((id) => able(id)), sizes: parseStages(policy.stages) ?? [], bakeMs: 1 };
  const planOf = (...changed: Entity[]) => planWithinPolicy({ ...changeOf(model, changed), ...fleet, policy });
  t.deepEqual(planOf(edge('c', []))?.stopped, ['c']);
  t.deepEqual(planOf(edge('a', []), edge('c', []))?.stopped, ['c']);
  t.throws(() => planOf(edge('c', []), edge('d', [])), { message: /leaves 2 online routers without any service/ });
});
