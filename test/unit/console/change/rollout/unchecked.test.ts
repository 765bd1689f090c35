/** How the planner treats an agent's rule without `health`. */
import test from 'ava';
import * as fc from 'fast-check';
import { planStages } from '../../../../../console/change/rollout/plan/stage-plan.js';
import { parseStages } from '../../../../../messaging/rules/rollout/stage-sizes.js';
import type { Entity } from '../../../../../messaging/wire/schemas/model.js';
import type { Applied } from '../../../../../messaging/wire/schemas/rollout.js';
import type { RouterView } from '../../../../../messaging/wire/schemas/router.js';
import { written } from '../../../../support/reports.js';
import { testSeed } from '../../../../support/seed.js';
import { able, changeOf, entity, reporting, router } from '../../../../system/rollouts/plan-fixtures.js';

const agent = { ignoresOtherTypes: true, configTypes: ['web.v1', 'motd.v1'] };
const health = { healthy: true };
const programs = [
  { types: ['web.v1'], health },
  { types: ['motd.v1'], unchecked: true },
];
const reports = {
  checked: { ...agent, health, uncheckedTypes: [] },
  unchecked: { ...agent, uncheckedTypes: agent.configTypes },
  webOnly: { ...agent, health, programs, uncheckedTypes: ['motd.v1'] },
  library: { configTypes: agent.configTypes },
  olderChecked: { ...agent, health },
  older: agent,
  olderWebOnly: { ...agent, health, programs },
} satisfies Record<string, Partial<Applied>>;
type Kind = keyof typeof reports;

const view = (id: string, kind: Kind, more: Partial<RouterView> = {}): RouterView =>
  able(id, { position: written, applied: { ...reporting, position: written, ...reports[kind] }, ...more });
const config = (id: string, text: string, tags: Entity['tags'] = {}): Entity =>
  entity('config', id, { type: `${id.split('-')[0]}.v1`, data: { text } }, tags);
const allowed = { 'allow-unchecked': 'true' };
const [web, motd] = [config('web', 'new'), config('motd', 'new')];

/** The routers `0`, `1`, … all have the configs `web` and `motd`. Returns the stages, or the refusal. */
function planOf(fleet: readonly (Kind | RouterView)[], changed: readonly Entity[], stages = '1', held?: Entity[]) {
  const routers = fleet.map((each, at) => (typeof each === 'string' ? view(String(at), each) : each));
  const before = held ?? [
    config('web', 'old'),
    config('motd', 'old'),
    ...routers.map(({ id }) => router(id, ['web', 'motd'])),
  ];
  try {
    const planned = planStages({ ...changeOf(before, changed), routers, sizes: parseStages(stages) ?? [] });
    return planned?.plan.stages.map((stage) => stage.join('')).join(' ') ?? '';
  } catch (error) {
    const { code, message, remedy } = error as Record<string, string>;
    return `${code}: ${message}. ${remedy}`;
  }
}

test('the refusal names the rule, its routers and each way out', (t) => {
  const refusal = planOf(['webOnly', 'webOnly'], [web, motd]);
  t.regex(refusal, /^check-failed: .* the rule for motd\.v1 \(on 0, 1\) has no `health`/);
  t.regex(refusal, /`health: "true"`.*`allow-unchecked: "true"` on the config motd .*`--stages none`/);
});

const refused = /^check-failed: no router .*can confirm this change/;
const away = view('1', 'checked', { online: false });
const loading = view('0', 'older', { notCurrent: [{ type: 'web.v1', state: 'not-received' }] });

for (const [title, planned, expected] of [
  ['a router with health goes first', planOf(['unchecked', 'older', 'checked'], [web]), /^2 01$/],
  [
    'also if it is unhealthy',
    planOf(
      ['unchecked', able('1', { applied: { ...reporting, ...reports.checked, health: { healthy: false } } })],
      [web],
    ),
    /^1 0$/,
  ],
  ['one with health for every changed type is best', planOf(['webOnly', 'checked'], [web, motd]), /^1 0$/],
  ['an offline router with health is named', planOf(['unchecked', away], [web]), /1 could confirm it, but is offline/],
  [
    'the tag counts in the change that adds it',
    planOf(['unchecked', 'older'], [config('web', 'new', allowed)]),
    /^0 1$/,
  ],
  ['the tag covers only its config', planOf(['unchecked', 'older'], [config('web', 'new', allowed), motd]), refused],
  [
    'the tag can say no',
    planOf(['unchecked', 'older'], [config('web', 'new', { 'allow-unchecked': 'false' })]),
    refused,
  ],
  [
    'a change of tags needs no health',
    planOf(['unchecked', 'unchecked'], [router('0', ['web', 'motd'], 'lab')]),
    /^0$/,
  ],
  ['nor does a removal', planOf(['unchecked', 'unchecked'], [router('0', ['web'])]), /^0$/],
  [
    'a first stage that selects no health is refused',
    planOf(['unchecked', 'checked'], [web], '@0'),
    /stage @0 can confirm/,
  ],
  ['a later stage may', planOf(['unchecked', 'checked', 'older'], [web], '1,@0'), /^1 0 2$/],
  ['an agent of 0.12.0 that is loading its config may have health', planOf([loading, 'older'], [web]), /^0 1$/],
] as const)
  test(title, (t) => {
    t.regex(planned, expected);
  });

test('only a newer agent shows before its first config that it has no health', (t) => {
  const plan = (kind: Kind) =>
    planOf([kind, kind], [router('0', ['web']), router('1', ['web'])], '1', [web, router('0', []), router('1', [])]);
  t.regex(plan('unchecked'), refused);
  t.is(plan('older'), '0 1');
});

test('site configs need health on one site, and the config of a single site needs none', (t) => {
  const sites = ['0', '1'].flatMap((id) => [config(`motd-${id}`, 'old'), router(id, ['web', `motd-${id}`])]);
  const plan = (fleet: readonly Kind[], ...ids: string[]) =>
    planOf(fleet, [web, ...ids.map((id) => config(`motd-${id}`, 'new'))], '1', [config('web', 'old'), ...sites]);
  t.regex(plan(['webOnly', 'webOnly'], '0', '1'), refused);
  t.is(plan(['webOnly', 'checked'], '0', '1'), '1 0');
  t.is(plan(['webOnly', 'webOnly'], '0'), '1 0');
});

test('a change is refused exactly if a changed type has no evidence, and otherwise begins on evidence', (t) => {
  const isEvidence = (kind: Kind | undefined, { id }: Entity): boolean =>
    kind !== 'unchecked' && kind !== 'older' && (id === 'web' || !kind?.match(/webOnly/i));
  const fleets = fc.array(fc.constantFrom(...(Object.keys(reports) as Kind[])), { minLength: 2, maxLength: 5 });
  const changes = fc.subarray([web, motd], { minLength: 1 });
  void fc.assert(
    fc.property(fleets, changes, fc.constantFrom('1', '1,25%', '50%'), (fleet, changed, stages) => {
      const planned = planOf(fleet, changed, stages);
      const hasEvidence = (kinds: readonly (Kind | undefined)[]) =>
        changed.every((each) => kinds.some((kind) => isEvidence(kind, each)));
      if (!hasEvidence(fleet)) return refused.test(planned);
      return /^[\d ]+$/.test(planned) && hasEvidence([fleet[Number(planned[0])]]);
    }),
    { seed: testSeed(), numRuns: 1_000 },
  );
  t.pass();
});
