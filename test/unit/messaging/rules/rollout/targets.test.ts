import test from 'ava';
import * as fc from 'fast-check';
import { targetsOf } from '../../../../../messaging/rules/rollout/targets.js';
import { configOf, dataOfConfig } from '../../../../../messaging/wire/kinds/config.js';
import { canonicalJson } from '../../../../../messaging/wire/model/entity-hash.js';
import type { Entity } from '../../../../../messaging/wire/schemas/model.js';
import { drawnChange, drawnRouters, drawnTypes } from '../../../../support/drawn-models.js';
import { drawn } from '../../../../support/texts.js';
import { changeOf, config, entity, router } from '../../../../system/rollouts/plan-fixtures.js';

const before = [
  config('web', 80),
  config('copy', 80),
  config('new', 81),
  entity('config', 'dns', { type: 'dns.v1' }),
  entity('config', 'web2', { type: 'web.v2' }),
  router('a', ['web']),
];
const staged = (id: string) =>
  entity('config', 'web', { ...config('web', 80).spec, next: { data: {}, routers: [id] } });
const lost = 'web.v1 web {"port":80} null';

const table: readonly [title: string, changed: Entity, rows: readonly string[], stops: boolean][] = [
  ['a tag of the router', router('a', ['web'], 'lab'), [], false],
  ['another config with the same data', router('a', ['copy']), [], false],
  ['a tag of its config', { ...config('web', 80), tags: { a: 'b' } }, [], false],
  ['data of another config', config('new', 82), [], false],
  ['data that is staged for others', staged('b'), [], false],
  ['data that is staged for it', staged('a'), ['web.v1 web {"port":80} {}'], false],
  ['new data', config('web', 81), ['web.v1 web {"port":80} {"port":81}'], false],
  ['another config', router('a', ['new']), ['web.v1 new {"port":80} {"port":81}'], false],
  ['a further type', router('a', ['web', 'dns']), ['dns.v1 dns null {}'], false],
  ['no config', router('a', []), [lost], true],
  ['being disabled', entity('router', 'a', { configs: ['new'], disabled: true }), [lost], true],
  ['another type', router('a', ['dns']), ['dns.v1 dns null {}', lost], true],
  ['another version of its type', router('a', ['web2']), ['web.v2 web2 null {}', lost], false],
];

for (const [title, changed, rows, stops] of table)
  test(`the targets of a router that gets ${title}`, (t) => {
    const targets = targetsOf(changeOf(before, [changed]));
    t.deepEqual(
      targets.of('a').map(({ type, config, from, to }) => `${type} ${config} ${from} ${to}`),
      rows,
    );
    t.deepEqual([targets.stops('a'), targets.routers], [stops, rows.length > 0 ? ['a'] : []]);
  });

test('a router stops if it ignores the successor of its type, or is deleted although it has no config', (t) => {
  t.true(targetsOf(changeOf(before, [router('a', ['web2'])])).stops('a', (_, type) => type === 'web.v2'));
  const targets = targetsOf({ before: [router('a', [])], after: [] });
  t.deepEqual([targets.routers, targets.of('a'), targets.stops('a')], [['a'], [], true]);
});

test('the rows are the differences in the data that a router reads from the two models', (t) => {
  function read(model: readonly Entity[], id: string, type: string): string | null {
    const get = (kind: string, wanted: string) => model.find((each) => each.kind === kind && each.id === wanted);
    const own = get('router', id);
    const found = own?.spec['disabled'] ? undefined : configOf({ get }, own, type);
    return found ? canonicalJson(dataOfConfig(found, id)) : null;
  }
  const property = fc.property(drawnChange, (change) => {
    for (const id of drawnRouters)
      for (const type of drawnTypes) {
        const [from, to] = [read(change.before, id, type), read(change.after, id, type)];
        const rows = targetsOf(change).of(id);
        t.deepEqual(
          rows.flatMap((row) => (row.type === type ? [row.from, row.to] : [])),
          from === to ? [] : [from, to],
        );
      }
  });
  t.notThrows(() => fc.assert(property, drawn(200)));
});
