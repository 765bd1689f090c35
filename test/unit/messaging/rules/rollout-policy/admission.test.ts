/** Which rollouts a policy admits. */

import test from 'ava';
import * as fc from 'fast-check';
import { planStages } from '../../../../../console/change/rollout/plan/stage-plan.js';
import { readReport } from '../../../../../messaging/rules/rollout/programs.js';
import { countOf, parseStages } from '../../../../../messaging/rules/rollout/stage-sizes.js';
import { admitRollout, type ProposedRollout } from '../../../../../messaging/rules/rollout-policy/admission.js';
import { checkPolicy } from '../../../../../messaging/rules/rollout-policy/settings.js';
import type { CurrentPolicy } from '../../../../../messaging/wire/schemas/rollout-policy.js';
import type { PlannedWrite } from '../../../../../messaging/wire/schemas/stages.js';
import { quickCount } from '../../../../support/sample.js';
import { able, changeOf, config, entity, reporting, router } from '../../../../system/rollouts/plan-fixtures.js';

const policy: CurrentPolicy = { stages: '1,50%,100%', bakeMs: 1_000, allowance: { limit: 1, used: [] } };
const model = [
  config('eu', 80),
  config('us', 80),
  ...[...'abcdef'].map((id) => router(id, ['eu'], id < 'e' ? id : 'pair')),
  ...[...'gh'].map((id) => router(id, ['us'], id)),
];
const allOnline = { isOnline: () => true, isInService: () => true };
const shared = (id: string, stage: number): PlannedWrite => ({
  stage,
  type: 'updated',
  kind: 'config',
  id,
  shared: true,
  patch: { spec: { data: { port: 81 } } },
});

/** @param text the stages, with one letter for each router */
function admit(text: string, given: Partial<ProposedRollout> & { writes?: PlannedWrite[]; spread?: string } = {}) {
  const stages = text.split(' ').map((stage) => [...stage]);
  const plan = { stages, writes: given.writes ?? [shared('eu', stages.length)] };
  return admitRollout({ ...policy, spread: given.spread }, { plan, bakeMs: 1_000, ...given }, { model, ...allOnline });
}

test('a rollout that is laxer than the policy is refused with the reason', (t) => {
  const table: readonly [...Parameters<typeof admit>, RegExp][] = [
    ['a bc def', { bakeMs: 999 }, /bake time is shorter than 1 ?s/],
    ['a bc def', { tolerate: '20%' }, /tolerates more/],
    ['ab c def', {}, /by stage 1 it reaches 2 online routers instead of at most 1/],
    ['a bcdef', {}, /by stage 2 it reaches 6/],
    ['g h abcdef', {}, /by stage 3 it reaches 6 online routers instead of at most 1/],
    ['a bc d', {}, /stage 3 changes routers that are not part of it \(e, f\)/],
    ['a bc def', { writes: [{ ...shared('eu', 1), shared: false }] }, /stage 1 changes routers/],
    ['a bc defgh', { writes: [shared('eu', 3), shared('us', 3)] }, /us reaches 2 online routers before any stage/],
    ['a bc def', { spread: 'site' }, /site=pair are all in one stage/],
  ];
  for (const [stages, given, message] of table)
    t.throws(() => admit(stages, given), { code: 'policy-violation', message });
});

test('an admitted rollout reserves its first routers, and those that it stops', (t) => {
  t.deepEqual(admit('a b c def', { bakeMs: 2_000 }), { limit: 1, canaries: ['a'], stopped: [] });
  const deletion: PlannedWrite = { stage: 3, type: 'deleted', kind: 'router', id: 'g', patch: {} };
  t.deepEqual(admit('a bc defg', { writes: [shared('eu', 3), deletion] }).stopped, ['g']);
  const tagging = { ...shared('eu', 1), patch: { tags: { a: 'b' } } };
  t.deepEqual(admit('abcdef', { writes: [tagging], bakeMs: 0 }).canaries, []);
});

/** Gives the routers a to f these configs. Those in `upgraded` also handle the type of `new`. */
function migration(configs: string[], upgraded: string) {
  const ids = [...'abcdef'];
  const before = [...model, entity('config', 'new', { type: 'web.v2' })];
  const appliedOf = (id: string) => ({
    ...reporting,
    configTypes: upgraded.includes(id) ? ['web.v1', 'web.v2'] : ['web.v1'],
  });
  const change = changeOf(
    before,
    ids.map((id) => router(id, configs)),
  );
  const routers = ids.map((id) => able(id, { applied: appliedOf(id) }));
  const input = { ...change, routers, sizes: parseStages(policy.stages) ?? [] };
  // A planner that sees no difference between the routers takes them in the order of their ids.
  const alike = ids.map((id) => able(id, { applied: { ...reporting, configTypes: ['web.v1', 'web.v2'] } }));
  const plan = planStages({ ...input, routers: alike })?.plan ?? { stages: [], writes: [] };
  return {
    admitInOrder: () =>
      admitRollout(
        policy,
        { plan, bakeMs: 1_000 },
        { model: before, ...allOnline, appliedOf: (id) => readReport(appliedOf(id)) },
      ),
    plan: () => planStages({ ...input, policy })?.plan,
  };
}

test('a router counts as stopped if it has no handler for the type that replaces its own', (t) => {
  t.deepEqual(migration(['new'], 'abc').admitInOrder().stopped, [...'def']);
  t.throws(migration(['new'], 'abc').plan, { message: /takes a config from them \(d, e, f\)/ });
  t.deepEqual(migration(['new'], 'abcdef').admitInOrder().stopped, []);
});

test('a router without a handler is no canary for those that have one', (t) => {
  t.throws(migration(['eu', 'new'], 'def').admitInOrder, { message: /new reaches 3 online routers before any stage/ });
  t.deepEqual(migration(['eu', 'new'], 'def').plan()?.stages[0], ['d']);
  t.notThrows(migration(['eu', 'new'], '').admitInOrder);
});

test('a policy that limits nothing is refused', (t) => {
  for (const given of [{ stages: 'none' }, { stages: '100%' }, { bakeMs: 0 }])
    t.throws(() => checkPolicy({ ...policy, ...given }), { message: /limits nothing/ });
});

test("the plan for a policy's own stages is always admitted", async (t) => {
  const routers = fc.record({
    uses: fc.constantFrom('eu', 'us', 'other'),
    site: fc.nat(9),
    away: fc.nat(4),
    retagged: fc.boolean(),
  });
  const lists = fc.constantFrom('1', '1,25%,100%', '10%,50%', '2,5,50%', '25%,5', '1,10%,25%,50%', '@r0,30%');
  const property = fc.property(
    fc.array(routers, { maxLength: 40, size: 'max' }),
    lists,
    fc.boolean(),
    (others, stages, isSpread) => {
      const all = [...['eu', 'us'].map((uses) => ({ uses, site: 0, away: 1, retagged: false })), ...others];
      const entities = all.map(({ uses, site }, at) => router(`r${at}`, [uses], `s${site}`));
      const online = entities.filter((_, at) => all[at]?.away !== 0);
      const isOnline = (id: string) => online.some((each) => each.id === id);
      const retagged = entities
        .filter((_, at) => all[at]?.retagged)
        .map((each) => ({ ...each, tags: { ...each.tags, rack: '1' } }));
      const change = changeOf(
        [...['eu', 'us', 'other'].map((id) => config(id, 80)), ...entities],
        [config('eu', 81), config('us', 81), ...retagged],
      );
      const [sizes, spread] = [parseStages(stages) ?? [], isSpread ? 'site' : undefined];
      const own = { stages, bakeMs: 1, spread, allowance: { limit: countOf(sizes[0], online), used: [] } };
      const views = entities.map(({ id }) => able(id, { online: isOnline(id) }));
      const plan = planStages({ ...change, routers: views, sizes, spread, policy: own })?.plan;
      return (
        plan !== undefined &&
        admitRollout(own, { plan, bakeMs: 1 }, { model: change.before, isOnline, isInService: () => true }).canaries
          .length > 0
      );
    },
  );
  await t.notThrowsAsync(async () => fc.assert(property, { numRuns: quickCount(500), seed: 1 }));
});

test('a plan cannot give routers other data than its canaries have tried', (t) => {
  const edit = (id: string, stage: number): PlannedWrite => ({ ...shared(id, stage), shared: false });
  const move = (ids: string, to: string, stage: number) =>
    [...ids].map(
      (id): PlannedWrite => ({ stage, type: 'updated', kind: 'router', id, patch: { spec: { configs: [to] } } }),
    );
  const spare = config('spare', 79);
  const admitting = (writes: PlannedWrite[]) => () =>
    admitRollout(
      policy,
      { plan: { stages: [['a'], [...'bc'], [...'def']], writes }, bakeMs: 1_000 },
      { model: [...model, spare], ...allOnline },
    );
  const table: readonly [PlannedWrite[], RegExp][] = [
    [
      [{ ...edit('eu', 1), patch: { spec: { data: {}, next: { data: { port: 80 }, routers: [...'abcdef'] } } } }],
      /sets spec.next/,
    ],
    [[shared('eu', 3), { ...edit('eu', 3), patch: { spec: { data: { port: 82 } } } }], /config eu more than once/],
    [[edit('eu', 1), { ...edit('eu', 1), patch: { spec: { data: { port: 80 } } } }], /config eu more than once/],
    [[{ ...edit('new', 1), type: 'created' }, edit('new', 3)], /config new more than once/],
    [
      [
        { ...edit('spare', 1), type: 'deleted', patch: {} },
        { ...edit('spare', 1), type: 'created' },
      ],
      /config spare more than once/,
    ],
    [[...move('abc', 'spare', 1), ...move('abc', 'eu', 1)], /router a more than once/],
    [[...move('a', 'spare', 1), edit('spare', 2), ...move('bc', 'spare', 2)], /spare reaches 3 online routers before/],
    [[edit('eu', 1), ...move('abcdef', 'us', 1)], /briefly run untried data of the config eu/],
    [[...move('def', 'spare', 3), shared('spare', 3)], /briefly run untried data of the config spare/],
  ];
  for (const [writes, message] of table) t.throws(admitting(writes), { code: 'policy-violation', message });
  t.notThrows(admitting([{ ...edit('eu', 1), patch: { name: 'old' } }, shared('eu', 3), ...move('f', 'us', 3)]));
});
