import test from 'ava';
import { areAllCurrent, compareRouters, comparisonLines } from '../../../../../console/change/flows/compare-routers.js';
import { describedConfigs } from '../../../../../console/change/reconcile/described-configs.js';
import type { Position } from '../../../../../messaging/wire/position.js';
import type { Entity } from '../../../../../messaging/wire/schemas/model.js';
import type { RunningConfig } from '../../../../../messaging/wire/schemas/running-configs.js';

const at = (index: number): Position => ({ timeline: { id: 't', epoch: 1 }, indexType: 'raft', index });
const change = (index: number) => ({ id: `change-${index}`, position: at(index), at: index, by: 'ann' });
const entity = (kind: string, id: string, spec: Entity['spec']): Entity =>
  ({ kind, id, name: id, tags: {}, spec, version: 1, createdAt: 0, updatedAt: 0 }) as Entity;
const web = entity('config', 'web', { type: 'web.v1', data: { text: 'one' } });
const shop = entity('router', 'shop', { configs: ['web'] });
const row = (more: Partial<RunningConfig> = {}): RunningConfig => ({
  type: 'web.v1',
  config: 'web',
  change: change(5),
  state: 'current',
  routers: ['shop'],
  ...more,
});

const comparisons: Record<string, [RunningConfig[], Entity[], 'current' | 'differing' | 'unknown' | 'nobody']> = {
  'runs the files': [[row()], [web, shop], 'current'],
  'runs them without a history': [[row({ change: 'unknown' })], [web, shop], 'current'],
  'ran them at its last report': [[row({ offline: true, reportedMsAgo: [9] })], [web, shop], 'current'],
  'is unhealthy': [[row({ unhealthy: true })], [web, shop], 'differing'],
  'has gone back': [[row({ state: 'gone-back' })], [web, shop], 'differing'],
  'runs a model that differs from the files': [
    [row()],
    [{ ...web, spec: { ...web.spec, data: {} } }, shop],
    'differing',
  ],
  'has an edited file': [[row({ state: 'unknown' })], [web, shop], 'unknown'],
  'has no report': [[], [web, shop], 'unknown'],
  'runs a change that came during the comparison': [[row({ change: change(6) })], [web, shop], 'unknown'],
  'is disabled': [[row()], [web, { ...shop, spec: { ...shop.spec, disabled: true } }], 'nobody'],
};
for (const [title, [rows, after, expected]] of Object.entries(comparisons))
  test(`a router that ${title}: ${expected}`, (t) => {
    const described = describedConfigs(after, ({ kind }) => kind === 'config');
    const found = compareRouters({ held: [web, shop], position: at(5), after, described, rows });
    t.is(areAllCurrent(found), expected === 'current');
    t.deepEqual(
      [found.differing.length, found.unknown.length],
      [Number(expected === 'differing'), Number(expected === 'unknown')],
    );
  });

test('a router without configs counts only while it runs one that was removed', (t) => {
  const after = [web, { ...shop, spec: { configs: [] } }];
  const compare = (rows: RunningConfig[]) =>
    compareRouters({ held: after, position: at(5), after, described: describedConfigs(after, () => true), rows });
  t.like(compare([row({ state: 'gone-back' })]), { count: 1, differing: [{ id: 'shop' }] });
  t.is(compare([]).count, 0);
});

test('more than five routers with the same cause share one line', (t) => {
  const routers = (count: number, reason: string, configOf: (id: string) => string) =>
    Array.from({ length: count }, (_, at) => {
      const id = `${reason}-${at}`;
      const configs = [{ type: 'web.v1', state: 'unknown' as const, config: configOf(id), reason }];
      return { id, reportedMsAgo: 60_000 * (1 + (at % 5)), configs };
    });
  const lines = comparisonLines({
    count: 9_002,
    current: 3_000,
    differing: [...routers(2, 'few', () => 'web'), ...routers(3_000, 'shared', () => 'web')],
    unknown: routers(3_000, 'own', (id) => id),
    offline: routers(3_000, 'silent', () => 'web'),
  });
  t.is(lines.length, 9);
  t.regex(lines[2] ?? '', /^ {2}few-1 \(offline, reported 2 min ago\) {2}web: few$/);
  t.regex(lines[3] ?? '', /^ {2}shared-0, .* more \(3,000 offline, reported up to 5 min ago\) {2}web: shared$/);
  t.regex(lines[5] ?? '', /^ {2}own-0, .* {2}web\.v1: own$/);
});
