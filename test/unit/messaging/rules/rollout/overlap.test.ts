/** Which rollouts may run side by side, and what they share under a policy. */
import test from 'ava';
import * as fc from 'fast-check';
import { plannedWriteOf, sharedPart } from '../../../../../console/change/rollout/plan/in-the-way.js';
import { patched } from '../../../../../messaging/rules/model/patch.js';
import { spreadConflict } from '../../../../../messaging/rules/rollout-policy/admission.js';
import { admissionRefusal } from '../../../../../messaging/rules/rollout-policy/allowance.js';
import { configIdsOf } from '../../../../../messaging/wire/kinds/config.js';
import { patchFor } from '../../../../../messaging/wire/model/changed-configs.js';
import type { Entity } from '../../../../../messaging/wire/schemas/model.js';
import { drawn } from '../../../../support/texts.js';
import { able, changeOf, entity, reporting, router, unfinishedOf } from '../../../../system/rollouts/plan-fixtures.js';

/** The type is the name without its digit. */
const config = (id: string, port = 1) => entity('config', id, { type: id.replace(/\d/, ''), data: { port } });
const before = [
  ...'web1 web2 web3 dns1 dns2 cert1'.split(' ').map((id) => config(id)),
  router('a', ['web1', 'dns1', 'cert1']),
  router('b', ['web2', 'dns1']),
];
const programs = [{ types: ['web', 'cert'] }, { types: ['dns'] }];
const routers = ['a', 'b'].map((id) => able(id, { applied: { ...reporting, programs } }));
const b = (...configs: string[]) => router('b', configs);

const table: readonly [title: string, one: Entity[], other: Entity[], shared?: string][] = [
  ['configs of different programs', [config('web1', 2)], [config('dns1', 2)]],
  ['configs of one type on different routers', [config('web1', 2)], [config('web2', 2)]],
  ['one config', [config('dns1', 2)], [config('dns1', 3)], 'the config dns1'],
  ['two types of one rule', [config('web1', 2)], [config('cert1', 2)], 'the program for web and cert on a'],
  ['references of different types', [b('web3', 'dns1')], [b('web2', 'dns2')]],
  ['references of one type', [b('web3', 'dns1')], [b('web1', 'dns1')], 'the program for web and cert on b'],
  ['a reference and the data of another type', [b('web3', 'dns1')], [config('dns1', 2)]],
  ['a reference and the data that it drops', [b('web2')], [config('dns1', 2)], 'the program for dns on b'],
  ['a reference and the data that it adds', [b('web3', 'dns1')], [config('web3', 2)], 'the config web3'],
  ['a new config and a reference to it', [config('dns3')], [b('web2', 'dns3')], 'the config dns3'],
  ['a new router and the data of its config', [router('c', ['dns1'])], [config('dns1', 2)]],
  ['a new router and a new config that it uses', [router('c', ['dns3'])], [config('dns3')], 'the config dns3'],
  ['a reference and a tag of its router', [b('web3', 'dns1')], [router('b', ['web2', 'dns1'], 'lab')], 'the router b'],
  ['a tag and the data of a config', [router('b', ['web2', 'dns1'], 'lab')], [config('dns1', 2)]],
  [
    'a router that is disabled, and the data of its config',
    [entity('router', 'b', { configs: ['web2', 'dns1'], disabled: true }, { site: 'prod' })],
    [config('dns1', 2)],
    'the program for dns on b',
  ],
];
for (const [title, one, other, shared] of table)
  test(`${title}: ${shared ? 'shared' : 'side by side'}`, (t) => {
    t.is(sharedPart(unfinishedOf(before, one), changeOf(before, other), routers), shared);
    t.is(sharedPart(unfinishedOf(before, other), changeOf(before, one), routers), shared);
  });

test('for drawn references, two writes of different types give the same in each order', async (t) => {
  const [web, dns] = ['web', 'dns'].map((type) => fc.subarray([1, 2, 3].map((at) => type + at)));
  const lists = fc.tuple(web ?? fc.constant([]), dns ?? fc.constant([]));
  const property = fc.property(lists, lists, ([web1, dns1], [web2, dns2]) => {
    const held = b(...web1, ...dns1);
    const writes = [b(...web2, ...dns1), b(...web1, ...dns2)].flatMap((each) => changeOf([held], [each]).steps);
    for (const order of [writes, writes.toReversed()]) {
      let end = held;
      for (const step of order) end = { ...end, ...patched(end, patchFor(end, plannedWriteOf(step))) };
      t.deepEqual(configIdsOf(end).toSorted(), [...dns2, ...web2]);
    }
  });
  await fc.assert(property, drawn(200));
});

test('each first stage has its own allowance, but stopped routers share one', (t) => {
  const [single, canary] = [
    { router: 'x', forMs: 1 },
    { router: 'x', rollout: 'other', forMs: null },
  ];
  for (const [used, canaries, stopped, isAdmitted] of [
    [canary, 'a', '', true],
    [canary, '', 'a', true],
    [{ ...canary, isStopped: true }, 'a', '', true],
    [{ ...canary, isStopped: true }, '', 'a', false],
    [canary, 'a', 'b', false],
    [single, 'a', '', false],
    [single, 'x', '', true],
  ] as const) {
    const refusal = admissionRefusal({ limit: 1, used: [used] }, { canaries: [...canaries], stopped: [...stopped] });
    t.is(refusal === null, isAdmitted, JSON.stringify([used, canaries, stopped]));
  }
});

test('a stage waits if it and the stages of other rollouts would have a whole group', (t) => {
  const fleet = [...'abcdef'].map((id) => entity('router', id, {}, id < 'f' ? { pair: id < 'd' ? '1' : '2' } : {}));
  for (const [stage, tested, conflict] of [
    ['d', 'e', 'e'],
    ['a', 'bc', 'b'],
    ['a', 'b', undefined],
    ['d', 'd', undefined],
    ['a', 'de', undefined],
    ['f', 'abcde', undefined],
  ] as const)
    t.is(spreadConflict(new Set(stage), new Set(tested), fleet, 'pair'), conflict, `${stage} beside ${tested}`);
});
