/** How a change is divided into stages. */

import test from 'ava';
import { needsStages, stagingOfEdits } from '../../../../../console/change/flows/edits.js';
import type { Step } from '../../../../../console/change/reconcile/step.js';
import { planStages } from '../../../../../console/change/rollout/plan/stage-plan.js';
import { builtInStages, parseStages } from '../../../../../messaging/rules/rollout/stage-sizes.js';
import type { Entity } from '../../../../../messaging/wire/schemas/model.js';
import type { RouterView } from '../../../../../messaging/wire/schemas/router.js';
import { able, changeOf, config, entity, reporting, router } from '../../../../system/rollouts/plan-fixtures.js';

function planOf(before: readonly Entity[], changed: readonly Entity[], routers: readonly RouterView[], stages: string) {
  return planStages({ ...changeOf(before, changed), routers, sizes: parseStages(stages) ?? [] });
}

const ids = Array.from({ length: 12 }, (_, at) => `edge-${at + 1}`);
const fleet = [config('web', 80), ...ids.map((id, at) => router(id, ['web'], at >= 10 ? 'lab' : 'prod'))];
const stagesOf = (routers: readonly RouterView[], stages: string) =>
  planOf(fleet, [config('web', 81)], routers, stages)?.plan.stages;
const everyone = ids.map((id) => able(id));

test('counts and percentages include the earlier stages, and the last stage has the rest', (t) => {
  t.deepEqual(stagesOf(everyone, '1,25%,100%'), [['edge-1'], ['edge-2', 'edge-3'], ids.slice(3)]);
  t.deepEqual(stagesOf(everyone, ' 3, 10% '), [ids.slice(0, 3), ids.slice(3)], 'an empty stage is dropped');
  t.deepEqual(stagesOf(everyone, '50'), [ids]);
  t.deepEqual(stagesOf(everyone, 'site in (lab,test),3'), [ids.slice(10), ['edge-1'], ids.slice(1, 10)]);
});

test('the first stage avoids routers that are offline, unhealthy, silent or without `onConfig`', (t) => {
  const routers = [
    able('edge-1', { online: false }),
    able('edge-2', { applied: { ...reporting, configTypes: ['web.v1'], health: { healthy: false } } }),
    able('edge-3', { applied: undefined }),
    able('edge-4', { applied: reporting }),
    able('edge-5'),
  ];
  const planned = planOf(fleet, [config('web', 81)], routers, '1,50%');
  t.deepEqual(planned?.plan.stages.slice(0, 2), [['edge-5'], ['edge-2']]);
  t.like(planned, { unable: ['edge-3', 'edge-4'], unhealthy: ['edge-2'] });
  t.throws(
    () =>
      stagesOf(
        [routers[0], routers[3]].flatMap((each) => each ?? []),
        '1',
      ),
    { code: 'check-failed' },
  );
  t.throws(() => stagesOf(routers, 'site=lab'), { code: 'check-failed', message: /selects no online router/ });
  t.throws(() => stagesOf(everyone, '1,site=typo'), { code: 'check-failed', message: /selects no router/ });
  t.is(stagesOf([], '1'), undefined, 'a fleet that has never connected needs no stages');
});

test('an early stage tries each shared config, and the plan names one that it cannot try', (t) => {
  const before = [config('eu', 80), config('us', 80), ...ids.map((id, at) => router(id, [at < 6 ? 'eu' : 'us']))];
  const changed = [config('eu', 81), config('us', 81)];
  t.deepEqual(planOf(before, changed, everyone, '2')?.plan.stages[0], ['edge-1', 'edge-7']);
  t.deepEqual(
    planOf(before, changed, everyone, '1')?.unstaged.map((step) => step.entity.id),
    ['us'],
  );
});

test("a router's own changes are written in its stage, new configs first, and policies last", (t) => {
  const before = [
    config('a', 80),
    config('b', 80),
    router('edge-1', ['a']),
    router('edge-2', ['b']),
    router('edge-3', []),
  ];
  const policy = entity('policy', 'all', { type: 'Dial', routerRoles: ['#all'] });
  const changed = [config('a', 81), config('b', 81), config('c', 81), router('edge-3', ['c']), policy];
  const planned = planOf(before, changed, everyone, '1,2');
  t.deepEqual(
    planned?.plan.writes.map(({ id, stage, shared }) => [id, stage, shared]),
    [
      ['a', 1, undefined],
      ['b', 2, undefined],
      ['c', 1, undefined],
      ['edge-3', 3, undefined],
      ['all', 3, undefined],
    ],
  );
  t.deepEqual(
    planned?.unstaged.map((step) => step.entity.id),
    ['all'],
  );
});

test('a write that takes a name waits for the write that frees it', (t) => {
  const before = [router('edge-1', []), router('edge-2', [])];
  const changed = [
    { ...router('edge-2', []), name: 'spare' },
    { ...router('edge-1', []), name: 'edge-2' },
  ];
  t.deepEqual(
    planOf(before, changed, everyone, '1')?.plan.writes.map(({ stage }) => stage),
    [2, 2],
  );
});

test('stages that make no sense are refused, and a large plan is one plan', (t) => {
  for (const text of ['0', '0%', '101%', '1.5', '-1', '1,,2', '50%,10%', '100%,100%', '5,5', 'a b'])
    t.throws(() => parseStages(text), { code: 'usage' }, text);
  t.is(parseStages('None'), null);
  const large = ids.map((id) => entity('config', id, { type: 'web.v1', data: { text: 'x'.repeat(60_000) } }));
  t.is(planOf(fleet, [...large, config('web', 81)], everyone, '1')?.plan.writes.length, large.length + 1);
});

test('a change may stop only as many routers as the first stage has, because a stopped router reports no harm', (t) => {
  const disabled = (id: string): Entity => entity('router', id, { configs: ['web'], disabled: true });
  for (const stop of [(id: string) => router(id, []), disabled]) {
    t.throws(() => planOf(fleet, ids.map(stop), everyone, '1,100%'), {
      code: 'check-failed',
      message: /12 online routers.*\(edge-1, edge-2, edge-3 and 9 more\)/,
    });
    t.deepEqual(planOf(fleet, [stop('edge-7')], everyone, '1,100%')?.stopped, ['edge-7']);
  }
  const moved = [config('next', 81), ...ids.map((id) => router(id, ['next']))];
  t.deepEqual(planOf(fleet, moved, everyone, '1,100%')?.stopped, []);
});

test('deleted routers count against the size that was given for the first stage', (t) => {
  const pruning = (count: number, stages: string) => {
    const steps = fleet
      .slice(-count)
      .map((each): Step => ({ type: 'deleted', kind: 'router', entity: each, before: each, fields: [], version: 1 }));
    return planStages({
      steps,
      before: fleet,
      after: fleet.slice(0, -count),
      routers: everyone,
      sizes: parseStages(stages) ?? [],
    });
  };
  for (const stages of ['1,100%', '11', '50%', 'site=lab'])
    t.throws(() => pruning(12, stages), { message: /deletes 12 online routers/ }, stages);
  for (const stages of ['2', 'site=lab', '100%']) t.is(pruning(2, stages)?.stopped.length, 2);
});

test('a router that gets no new data is no canary for those that do', (t) => {
  const moved = [config('new', 81), config('copy', 80), ...ids.slice(8).map((id) => router(id, ['new']))];
  for (const first of [router('edge-1', ['web'], 'x'), router('edge-1', []), router('edge-1', ['copy'])])
    t.deepEqual(planOf(fleet, [...moved, first], everyone, '1')?.plan.stages[0], ['edge-9']);
  const tagged = ids.slice(0, 8).map((id) => router(id, ['web'], 'x'));
  const both = [...moved, ...tagged];
  t.deepEqual(planOf(fleet, both, everyone, '25%,50%')?.plan.stages.slice(0, 2), [
    ['edge-9'],
    ['edge-10', ...ids.slice(0, 4)],
  ]);
  t.throws(() => planOf(fleet, both, everyone, 'site=x'), { message: /selects no online router/ });
  const away = ids.map((id, at) => able(id, { online: at < 8 }));
  t.throws(() => planOf(fleet, both, away, '1'), { message: /none of the routers that could test it is online/ });
  const costly = entity('router', 'edge-9', { configs: ['web'], cost: 5 });
  t.deepEqual(planOf(fleet, [...tagged, costly], everyone, '1')?.plan.stages[0], ['edge-9']);
  t.deepEqual(planOf(fleet, tagged, everyone, '1')?.plan.stages[0], ['edge-1'], 'tags alone are still staged');
});

test('an update keeps its stages if it points routers at another config', (t) => {
  const staged = (changed: Entity) =>
    [false, true].map((isDefault) => needsStages(changeOf([...fleet, config('new', 81)], [changed]), { isDefault }));
  t.deepEqual(staged(router('edge-1', ['new'])), [true, true]);
  t.deepEqual(staged(entity('router', 'edge-1', { configs: ['web'], disabled: true })), [true, false]);
  t.deepEqual(staged(router('edge-1', ['web'], 'x')), [false, false]);
  const given = {
    stages: undefined,
    defaultStages: [],
    bakeMs: 0,
    tolerate: undefined,
    spread: undefined,
    overridePolicy: undefined,
    untilStage: undefined,
    detach: false,
    retry: false,
    defaultBakeMs: 0,
    waitTimeoutMs: 1,
  };
  const update = { kind: 'router', patch: { spec: { configs: ['new'] } } };
  const policies = { policy: null, defaultStages: builtInStages };
  t.is(stagingOfEdits(given, [update], policies), null);
  t.like(stagingOfEdits(given, [update, update], policies), { isDefault: true });
  t.like(stagingOfEdits({ ...given, stages: [] }, [update], policies), { isDefault: false });
});

test('the next version of a type is rolled out in stages, first to an agent that has a rule for it', (t) => {
  const swap = [entity('config', 'web2', { type: 'web.v2' }), ...ids.map((id) => router(id, ['web2']))];
  const agent = (id: string, ...configTypes: string[]) =>
    able(id, { applied: { ...reporting, configTypes, ignoresOtherTypes: true } });
  const ready = ids.map((id) => agent(id, 'web.v1', 'web.v2'));
  t.like(planOf(fleet, swap, ready, '1'), { plan: { stages: [['edge-1'], ids.slice(1)] }, stopped: [] });
  const withoutRule = (count: number) => ready.map((view, at) => (at < count ? agent(view.id, 'web.v1') : view));
  t.like(planOf(fleet, swap, withoutRule(1), '1'), { plan: { stages: [['edge-2']] }, stopped: ['edge-1'] });
  t.throws(() => planOf(fleet, swap, withoutRule(2), '1'), { message: /2 online routers, or takes a config/ });
  t.throws(() => planOf(fleet, swap, withoutRule(12), '1'), { message: /takes a config from them/ });
});

test('a stage can name its routers', (t) => {
  t.deepEqual(stagesOf(everyone, '@edge-7+@edge-9,@edge-2')?.slice(0, 2), [['edge-7', 'edge-9'], ['edge-2']]);
  t.throws(() => stagesOf(everyone, '@edge-7+@egde-9'), { message: 'the stage @egde-9 selects no router' });
});

test('the routers of a site are never all in one stage', (t) => {
  const pairs = [config('web', 80), ...['a1', 'a2', 'b1', 'b2', 'c1', 'c2'].map((id) => router(id, ['web'], id[0]))];
  const views = pairs.slice(1).map(({ id }) => able(id));
  const spreadBy = (spread: string, stages: string, routers = views) =>
    planStages({
      ...changeOf(pairs, [config('web', 81)]),
      routers,
      sizes: parseStages(stages) ?? [],
      spread,
    })?.plan.stages.join(' ');
  t.is(spreadBy('site', '1'), 'a1 b1,c1 a2,b2,c2');
  t.is(spreadBy('site', '50%'), 'a1,b1,c1 a2,b2,c2');
  t.is(spreadBy('site', 'site=c,4'), 'c1 c2 a1,b1 a2,b2');
  t.throws(() => spreadBy('stie', '1'), { message: 'no router has the tag stie' });
  const unable = views.map((view) => (view.id.startsWith('c') ? { ...view, applied: reporting } : view));
  t.throws(() => spreadBy('site', '1', unable), { message: /none of the routers with site=c/ });
});

test('a final `all` means 100%, unless a router has that tag', (t) => {
  for (const stages of ['1,25%,all', '1,25%,ALL', '1,25%,all,100%'])
    t.deepEqual(stagesOf(everyone, stages), stagesOf(everyone, '1,25%,100%'));
  t.deepEqual(stagesOf(everyone, 'all'), [ids]);
  const tagged = fleet.map((each) => (each.id === 'edge-5' ? { ...each, tags: { all: 'yes' } } : each));
  t.deepEqual(planOf(tagged, [config('web', 81)], everyone, '1,all')?.plan.stages[1], ['edge-5']);
});

test('among troubled routers, one whose ill program the change does not concern goes first', (t) => {
  const health = { healthy: false };
  const illIn = (id: string, ill: string) => {
    const programs = ['web.v1', 'dns.v1'].map((type) => ({ types: [type], ...(type === ill && { health }) }));
    return able(id, { applied: { ...reporting, configTypes: ['web.v1', 'dns.v1'], health, programs } });
  };
  t.deepEqual(stagesOf([illIn('edge-1', 'web.v1'), illIn('edge-2', 'dns.v1')], '1,100%')?.[0], ['edge-2']);
});
