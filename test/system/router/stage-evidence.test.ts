/** Whether the first stage has tested a change, and which routers try it next. */
import test from 'ava';
import { evidenceOf, hasEarlierDataFailed, unhealthyWith } from '../../../node/server/rollouts/canaries.js';
import type { Progress } from '../../../node/server/routers/index.js';
import { firstStage, written } from '../../support/reports.js';

/** Each letter is a router. All get a shared config, and those in `sites` a config of their own too. */
type Given = Partial<
  Record<'stages' | 'sites' | 'same' | 'sick' | 'offline' | 'unhandled' | 'joined' | 'failedOn' | 'silent', string>
>;

function stageOf({
  stages = 'a bc de',
  sites = '',
  same = '',
  sick = '',
  offline = '',
  unhandled = '',
  joined = '',
  failedOn = '',
  silent = '',
}: Given) {
  const planned = stages.split(' ').map((stage) => [...stage]);
  const all = planned.flat().map(
    (id): Progress => ({
      id,
      position: written,
      ended: [],
      heardAt: 0,
      presence: offline.includes(id) ? 'offline' : 'online',
      applied: {
        position: written,
        rejected: [],
        rejectedCount: 0,
        configTypes: unhandled.includes(id) ? [] : ['web', 'site'],
        unchanged: same.includes(id) ? [sites === '' ? 'web' : 'site'] : [],
        health: { healthy: !sick.includes(id) },
      },
    }),
  );
  const writes = ['web', ...sites].map((id) => ({
    stage: planned.length,
    kind: 'config',
    id,
    patch: { spec: { data: {} } },
    shared: id === 'web',
  }));
  const model = {
    get: (_: string, id: string) => ({
      id,
      tags: {},
      spec: { type: id === 'web' ? 'web' : 'site', configs: ['web', id] },
    }),
    referrers: () => [],
  };
  const rollout = {
    ...firstStage,
    drivers: ['alice'],
    reservation: { limit: 1, canaries: [], stopped: [] },
    offline: [...offline],
    early: [{ stage: 1, routers: [...joined], writes: [], latest: 1 }],
    repeats: { hashes: [], message: '', failedOn: [...failedOn], reached: [] },
  };
  const reports = {
    progress: (wants = (_: string) => true) => all.filter(({ id }) => wants(id)),
    isInService: () => true,
    presence: { mayBeOnline: () => false },
  };
  const first = planned[0] ?? [];
  const unrecovered = unhealthyWith(rollout, first, reports as never) ?? [];
  const judged = all.filter(({ id }) => first.includes(id) && !unrecovered.includes(id));
  const stage = { rollout, plan: { stages: planned, writes }, model };
  const isStranded = (unhealthy: string[]) =>
    hasEarlierDataFailed({ ...stage, rollout: { ...rollout, unhealthy } } as never, reports as never);
  return {
    isStranded,
    unrecovered,
    evidence: evidenceOf(stage as never, { judged, excused: [], unrecovered, unknown: [...silent] }, reports as never),
  };
}

const table: readonly [title: string, Given, outcomeOrNextCanary: string][] = [
  ['a healthy canary whose files change is enough', { offline: 'bcde' }, 'tested'],
  ['the next canary is healthy', { same: 'a', sick: 'b' }, 'c'],
  ['a healthy canary may come from any stage', { same: 'a', sick: 'bc' }, 'd'],
  ['an unhealthy canary is the last resort', { same: 'a', sick: 'bcde' }, 'b'],
  ['a canary without a handler is joined by one that has one', { unhandled: 'a' }, 'b'],
  ['no handler is needed if no router has one', { unhandled: 'abcde' }, 'tested'],
  ['a canary that stays unhealthy is joined by another', { sick: 'abcde' }, 'b'],
  [
    'a change that helps nobody stops after three canaries',
    { stages: 'abc de', joined: 'bc', sick: 'abcde' },
    'missing',
  ],
  ['an unhealthy canary that falls silent is joined by no other', { sick: 'abcde', silent: 'a' }, 'missing'],
  ['it is not joined by a healthy router either', { sick: 'a', silent: 'a' }, 'missing'],
  ['a single router that stays unhealthy confirms nothing', { stages: 'a', sick: 'a' }, 'missing'],
  ['untested data does not go to several offline routers', { same: 'a', offline: 'bcde' }, 'missing'],
  ['one offline router blocks nothing', { stages: 'a b', same: 'a', offline: 'b' }, 'tested'],
  ['an offline canary is replaced', { offline: 'a' }, 'b'],
  ['a canary that the same change has taken offline is not replaced', { offline: 'a', failedOn: 'a' }, 'missing'],
  ['a site config without an effect tests nothing for the other sites', { sites: 'ade', same: 'a' }, 'd'],
  ['one site config with an effect is enough', { sites: 'ade' }, 'tested'],
];

for (const [title, given, expected] of table)
  test(title, (t) => {
    const { evidence } = stageOf(given);
    t.is(evidence.type === 'untested' ? evidence.next.routers.join('') : evidence.type, expected);
  });

test('a canary that the same change has made unhealthy is judged like a healthy one', (t) => {
  t.deepEqual([stageOf({ sick: 'a' }).unrecovered, stageOf({ sick: 'a', failedOn: 'a' }).unrecovered], [['a'], []]);
});

test('the earlier data has failed if all online routers that run it have become unhealthy', (t) => {
  for (const [given, before, expected] of [
    [{ sick: 'bcd', offline: 'e' }, '', true],
    [{ sick: 'bcd' }, '', false],
    [{ sick: 'bcde' }, 'bcde', false],
    [{ offline: 'bcde' }, '', false],
  ] as const)
    t.is(stageOf(given).isStranded([...before]), expected);
});
