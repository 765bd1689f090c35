/** What the commands plan under a policy if routers are silent or unhealthy, or if a change has failed before. */
import test from 'ava';
import { impactOf, planWithinPolicy, usesStages } from '../../../../../console/change/rollout/plan/policy.js';
import { parseStages } from '../../../../../messaging/rules/rollout/stage-sizes.js';
import {
  failuresAfter,
  failuresWith,
  repeatedChange,
} from '../../../../../messaging/rules/rollout-policy/failed-changes.js';
import type { Entity } from '../../../../../messaging/wire/schemas/model.js';
import type { CurrentPolicy } from '../../../../../messaging/wire/schemas/rollout-policy.js';
import { firstStage } from '../../../../support/reports.js';
import { able, changeOf, config, entity, reporting, router } from '../../../../system/rollouts/plan-fixtures.js';

const ids = [...'abcdef'];
const policy: CurrentPolicy = { stages: '1,25%,100%', bakeMs: 1, allowance: { limit: 1, used: [] } };
const site = (id: string, port = 81) => entity('config', `site-${id}`, { type: 'site.v1', data: { id, port } });
const sites = (letters: string) => [...letters].map((id) => site(id));
const model = [config('web', 80), ...ids.flatMap((id) => [site(id, 80), router(id, ['web', `site-${id}`])])];
const web = config('web', 81);
const hourMs = 3_600_000;

type Given = Partial<Parameters<typeof planWithinPolicy>[0]> & { offline?: string; sick?: string; silentMs?: number };

function inputOf(changed: readonly Entity[], { offline = '', sick = '', silentMs = hourMs, ...more }: Given = {}) {
  const routers = ids.map((id) =>
    able(id, {
      online: !offline.includes(id),
      lastContactMs: silentMs,
      applied: { ...reporting, configTypes: ['web.v1', 'site.v1'], health: { healthy: !sick.includes(id) } },
    }),
  );
  const sizes = parseStages(policy.stages) ?? [];
  return { ...changeOf(more.before ?? model, changed), routers, policy, sizes, bakeMs: 1, isOptional: true, ...more };
}
const stagesOf = (...given: Parameters<typeof inputOf>) =>
  planWithinPolicy(inputOf(...given))
    ?.plan.stages.map((stage) => stage.join(''))
    .join(' ');

test('a silent router counts for a day, and one that has never connected does not', (t) => {
  const counted = (given: Given) => impactOf(inputOf([web], { offline: 'abcdef', ...given })).changed.length;
  t.deepEqual([{ silentMs: 23 * hourMs }, { silentMs: 25 * hourMs }, { routers: [] }].map(counted), [6, 0, 0]);
});

test('offline routers block only what no other router can try', (t) => {
  t.is(stagesOf([web], { offline: 'abcde' }), 'f abcde');
  t.is(stagesOf([web, ...sites('f')], { offline: 'ef' }), 'a b cdef');
  t.is(stagesOf([web, ...sites('def')], { offline: 'ef' }), 'a b d cef');
  for (const [changed, offline] of [
    [[web], 'abcdef'],
    [[web, ...sites('ef')], 'ef'],
  ] as const) {
    const error = t.throws(() => stagesOf(changed, { offline }), { message: /^no router can/ });
    t.regex(String(Reflect.get(error, 'remedy')), /--i-understand/);
  }
});

test('site configs get a canary of their own, with or without a policy, also if pairs share them', (t) => {
  t.is(stagesOf([web, ...sites('cdef')]), 'a b c def');
  t.is(stagesOf([web, ...sites('cdef')], { policy: null }), 'a b c def');
  t.is(stagesOf([web, ...sites('acdef')]), 'a b cdef');
  const before = changeOf(model, [router('d', ['web', 'site-c']), router('f', ['web', 'site-e'])]).after;
  t.is(
    stagesOf([web, ...sites('ce')], { before, sizes: parseStages('1') ?? [], policy: { ...policy, stages: '1' } }),
    'a c e bdf',
  );
});

test('first configs are staged, unless the routers are long gone or say that they serve nothing', (t) => {
  const isStaged = (given: Given) =>
    usesStages(
      inputOf(
        ids.map((id) => router(id, ['web'])),
        { before: [web], ...given },
      ),
      {},
    );
  const idle = ids.map((id) =>
    able(id, { applied: { ...reporting, configTypes: ['web.v1'], notServing: ['web.v1'] } }),
  );
  t.deepEqual(
    [{}, { offline: 'abcdef' }, { offline: 'abcdef', silentMs: 25 * hourMs }, { routers: idle }].map(isStaged),
    [true, true, false, false],
  );
});

function failuresOf(changed: readonly Entity[], stage: number, failedOn: string) {
  const rollout = { ...firstStage, stage, failedOn: [...failedOn], reason: failedOn || undefined };
  return failuresWith(rollout, { stages: [['a'], ['b'], [...'cdef']], writes: [] }, changeOf(model, changed));
}

test('a failed change begins where it failed, whatever comes with it', (t) => {
  const failures = failuresOf([web], 2, 'b');
  t.is(stagesOf([web], { failures, sick: 'b' }), 'b a cdef');
  t.is(stagesOf([web, ...sites('f')], { failures, sick: 'b' }), 'b a cdef');
  t.is(stagesOf([web], { failures, sick: 'b', sizes: parseStages('@f,25%') ?? [] }), 'b f acde');
  t.is(stagesOf([web], { failures, offline: 'b' }), 'a c bdef', 'a router that has passed with the same data');
  t.throws(() => stagesOf([web], { failures, offline: 'ab' }), { message: /tried before.*must first pass on b/ });
  t.is(stagesOf([config('web', 82)], { failures, sick: 'ab' }), 'c d abef', 'other data is a new change');
  t.is(stagesOf([web], { failures: failuresOf([web], 1, ''), sick: 'a' }), 'a b cdef', 'after an abort');
});

test('with manual retries, a failed or aborted change needs an operator, and a corrected one does not', (t) => {
  const changed = [web, site('a')];
  for (const [failedOn, message] of [
    ['a', /failed in stage 1/],
    ['', /was aborted/],
  ] as const) {
    const given = { failures: failuresOf(changed, 1, failedOn), policy: { ...policy, retry: 'manual' as const } };
    t.throws(() => stagesOf([...changed, site('b')], given), { code: 'policy-violation', message });
    t.is(stagesOf(changed, { ...given, retry: true }), 'a b cdef');
    t.is(stagesOf([web, site('a', 82)], given), 'a b cdef');
  }
});

test('a failure is forgotten only when its own data has been rolled out', (t) => {
  const failures = failuresOf([web], 1, 'a');
  const leftAfter = (changed: Entity) =>
    failuresAfter({ ...firstStage, failures, repeats: repeatedChange(failures, changeOf(model, [changed])) })?.length;
  t.deepEqual([web, config('web', 82)].map(leftAfter), [0, 1]);
});

test('a config that is in use is suspect only on the router that failed with it', (t) => {
  const move = (id: string) => [router(id, ['web', 'site-f'])];
  const failures = failuresOf(move('a'), 1, 'a');
  t.deepEqual(
    [...'ab'].map((id) => repeatedChange(failures, changeOf(model, move(id)))?.failedOn),
    [['a'], undefined],
  );
});

test('without a policy, only online routers limit how many a rollout stops', (t) => {
  const disabled = [...'def'].map((id) => entity('router', id, { configs: ['web'], disabled: true }));
  t.truthy(stagesOf([web, ...disabled], { offline: 'def', policy: null }));
  t.is(stagesOf(disabled, { offline: 'def', policy: null }), undefined);
  t.throws(() => stagesOf([web, ...disabled], { policy: null }), { code: 'check-failed' });
  t.throws(() => stagesOf([web, ...disabled], { offline: 'def' }), { code: 'check-failed' });
});

test('a router that the change creates counts towards a percentage, for the planner and the policy alike', (t) => {
  const halves = { sizes: parseStages('1,50%') ?? [], policy: { ...policy, stages: '1,50%' } };
  t.is(stagesOf([web, router('g', ['web'])], halves), 'a bcd efg');
});
