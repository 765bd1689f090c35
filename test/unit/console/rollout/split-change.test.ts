import assert from 'node:assert/strict';
import test from 'ava';
import * as fc from 'fast-check';
import { splitChange } from '../../../../console/rollout/plan/split-change.js';
import { jsonBytes } from '../../../../messaging/util/json-size.js';
import { planBytesMax } from '../../../../messaging/wire/schemas/stages.js';
import { drawn } from '../../../support/texts.js';
import { changeOf, config, entity, router } from '../../../system/rollouts/plan-fixtures.js';

const large = (id: string, kilobytes: number) =>
  entity('config', id, { type: 'web.v1', data: { text: 'x'.repeat(1_000 * kilobytes) } });
const site = fc.record({ kilobytes: fc.integer({ min: 5, max: 50 }), isNew: fc.boolean(), joins: fc.boolean() });

test('each part fits, has a canary, and holds all that changes its routers', async (t) => {
  const property = fc.property(fc.array(site, { minLength: 30, maxLength: 60 }), (drawnSites) => {
    const sites = drawnSites.map((each, at) => ({ ...each, id: `s${at}` }));
    const before = sites.flatMap(({ id, isNew }) => (isNew ? [] : [config(id, 1), router(id, [id])]));
    const change = changeOf(before, [
      config('common', 1),
      ...sites.map(({ id, kilobytes }) => large(id, kilobytes)),
      entity('service', 'web', {}),
      ...sites.map(({ id, joins }) => router(id, joins ? [id, 'common'] : [id], 'new')),
    ]);
    const mayBeCanary = (id: string) => Number(id.slice(1)) < 25;
    const parts = splitChange({ change: { ...change, input: '' }, sizes: [], mayBeCanary }) ?? [];
    const partOf = (kind: string, id: string) =>
      parts.findIndex(({ steps }) => steps.some((step) => step.kind === kind && step.entity.id === id));
    assert.deepEqual(new Set(parts.at(-1)?.after), new Set(change.after));
    assert.equal(parts.flatMap(({ steps }) => steps).length, change.steps.length);
    assert.equal(partOf('service', 'web'), parts.length - 1);
    for (const { id, joins } of sites) {
      assert.equal(partOf('config', id), partOf('router', id));
      assert.ok(!joins || partOf('config', 'common') <= partOf('router', id));
    }
    for (const { steps } of parts) {
      assert.ok(jsonBytes(steps.map((step) => step.entity.spec)) < planBytesMax);
      assert.ok(steps.some((step) => mayBeCanary(step.entity.id)));
    }
  });
  await t.notThrowsAsync(fc.assert(property, drawn(25)));
});

test('a changed shared config holds its routers together', (t) => {
  const ids = Array.from({ length: 20 }, (_, at) => `s${at}`);
  const before = [config('web', 1), ...ids.flatMap((id) => [config(id, 1), router(id, [id, 'web'])])];
  const partsWith = (...more: typeof before) =>
    splitChange({
      change: { ...changeOf(before, [...more, ...ids.map((id) => large(id, 40))]), input: '' },
      sizes: [],
      mayBeCanary: () => true,
    })?.length;
  t.deepEqual([partsWith(), partsWith(config('web', 2))], [2, undefined]);
});
