/** Which changes the default stages guard. */

import test from 'ava';
import {
  hasRouterToTestOn,
  impliedPolicy,
  stopRefusal,
} from '../../../../../console/change/rollout/plan/default-stages.js';
import { defaultStagesOf, type StageFlags, stagingOf } from '../../../../../console/change/rollout/plan/stage-flags.js';
import { builtInStages, parseStages } from '../../../../../messaging/rules/rollout/stage-sizes.js';
import type { Entity } from '../../../../../messaging/wire/schemas/model.js';
import type { RouterView } from '../../../../../messaging/wire/schemas/router.js';
import { able, changeOf, config, entity, reporting, router } from '../../../../system/rollouts/plan-fixtures.js';

const day = 86_400_000;
const kinds = {
  agent: {},
  offline: { online: false },
  longOffline: { online: false, lastContactMs: 2 * day },
  unheard: { online: false, applied: undefined, protocolVersion: null },
  withoutReports: { applied: undefined },
  offlineWithoutReports: { online: false, applied: undefined },
  withoutHandler: { applied: reporting },
  withOtherRule: { applied: { ...reporting, configTypes: ['dns.v1'], ignoresOtherTypes: true } },
  revoked: { online: false, refused: { code: 'access-denied', message: 'revoked', remedy: '' } },
  neverConnected: null,
} satisfies Record<string, Partial<RouterView> | null>;
type Kind = keyof typeof kinds;

function changeIn(fleet: readonly Kind[], change: (routers: readonly Entity[]) => readonly Entity[]) {
  const entities = fleet.map((_, at) => router(`edge-${at}`, ['web']));
  const routers = fleet.flatMap((kind, at) => (kinds[kind] === null ? [] : able(`edge-${at}`, kinds[kind])));
  return { ...changeOf([config('web', 80), ...entities], change(entities)), routers, sizes: builtInStages };
}

const fleets: readonly (readonly [fleet: readonly Kind[], isStaged: boolean, mayAllStop: boolean])[] = [
  [['agent'], false, true],
  [['offline'], false, true],
  [['agent', 'agent'], true, false],
  [['agent', 'neverConnected'], true, true],
  [['agent', 'withoutReports'], true, true],
  [['offline', 'offline'], true, false],
  [['offline', 'withoutHandler'], true, true],
  [['longOffline', 'longOffline'], true, true],
  [['unheard', 'unheard'], true, false],
  [['unheard', 'unheard', 'withoutReports'], false, true],
  [['neverConnected', 'neverConnected'], false, true],
  [['withoutReports', 'offlineWithoutReports', 'withoutHandler'], false, true],
  [['withOtherRule', 'withOtherRule'], false, true],
  [['revoked', 'revoked'], false, true],
];
for (const [fleet, isStaged, mayAllStop] of fleets)
  test(`${fleet.join(', ')}: new data is ${isStaged ? 'staged' : 'written at once'}, and a stop is ${mayAllStop ? 'allowed' : 'refused'}`, (t) => {
    t.is(hasRouterToTestOn(changeIn(fleet, () => [config('web', 81)])), isStaged);
    const retagged = changeIn(fleet, (routers) => routers.map(({ id }) => router(id, ['web'], 'lab')));
    t.deepEqual([hasRouterToTestOn(retagged), stopRefusal(retagged)], [false, null]);
    for (const spec of [{ configs: [] }, { configs: ['web'], disabled: true }]) {
      const stop = changeIn(fleet, (routers) => routers.map(({ id }) => entity('router', id, spec)));
      t.is(stopRefusal(stop)?.code, mayAllStop ? undefined : 'check-failed');
    }
  });

test('the first default stage is measured among the online routers, and has at least one', (t) => {
  const change = changeIn(['agent', 'agent', 'agent', 'agent', 'offline', 'offline'], () => []);
  const limitOf = (stages: string) => impliedPolicy({ ...change, sizes: parseStages(stages) ?? [] }).allowance.limit;
  t.deepEqual(['1', '3', '50%', 'site=prod', 'site=lab', '100%'].map(limitOf), [1, 3, 2, 4, 1, 4]);
});

test('a flag wins over a policy, and a policy over the default stages', (t) => {
  const policy = { stages: '2,100%', bakeMs: 7, allowance: { limit: 2, used: [] } };
  const chosen = (flags: Partial<StageFlags>, current: typeof policy | null = null, defaultPolicyOff = false) => {
    const defaultStages = defaultStagesOf(flags, { rolloutPolicy: current, defaultPolicyOff });
    const staging = stagingOf({ retry: false, ...flags }, { policy: current, defaultStages });
    return staging && [staging.sizes.map(({ text }) => text).join(), staging.bakeMs, staging.isImplied];
  };
  const defaults = { defaultStages: parseStages('3'), defaultBakeMs: 5 };
  t.deepEqual(chosen({}), ['1,25%', 30_000, true]);
  t.deepEqual(chosen({ bakeMs: 1 }), ['1,25%', 1, true]);
  t.deepEqual(chosen(defaults), ['3', 5, true]);
  t.deepEqual(chosen(defaults, policy), ['2', 7, false]);
  t.deepEqual(chosen({ defaultStages: null }, policy), ['2', 7, false]);
  t.deepEqual(chosen({ defaultStages: null, stages: parseStages('4') }), ['4', 30_000, false]);
  for (const off of [
    { stages: null },
    { defaultStages: null },
    { overridePolicy: 'x' },
    { stages: null, tolerate: '1' },
  ])
    t.is(chosen(off), null);
  t.is(chosen({}, null, true), null);
  t.deepEqual(chosen(defaults, null, true), ['3', 5, true]);
  t.throws(() => chosen({ defaultStages: null, untilStage: 1 }), { code: 'usage' });
});
