import test from 'ava';
import { nearMissesAmong } from '../../../../../console/change/reconcile/near-misses.js';
import { parseTerm, termsOf } from '../../../../../messaging/rules/model/selector.js';

/** A selector, the tags of a router beside one with `region: north`, and the spelling that it nearly matches. */
const rows: readonly (readonly [string, Record<string, string>, string?])[] = [
  ['region!=south', { region: 'South' }, 'South'],
  ['region=south', { region: 'south ' }, 'south '],
  ['region==south', { region: '"south"' }, '"south"'],
  ['region!="south"', { region: 'south' }, 'south'],
  ['region!=“south”', { region: 'south' }, 'south'],
  ["region in (west, 'south')", { region: 'south' }, 'south'],
  ['region notin (new york)', { region: 'NewYork' }, 'NewYork'],
  ['region!=south', { region: 'south\u200b' }, 'south\u200b'],
  ['regoin!=south', {}, 'region'],
  ['regions in (south)', {}, 'region'],
  ['Region', {}, 'region'],
  ['!regon', {}, 'region'],
  ['tags.region!=south', {}, 'region'],
  ['region!=south', { Region: 'south' }, 'Region'],
  ['!#Edge', {}, 'edge'],
  ['!#egde', {}, 'edge'],
  ['spec.cots!=1', {}, 'spec.cost'],
  ['spec.disabled!=True', {}, 'true'],
  ['region!=south', { region: 'south' }],
  ['region=nroth', {}],
  ['region!="south"', {}],
  ['region in (south,South)', { region: 'South' }],
  ['region=south,region!=South', { region: 'South' }],
  ['region!=south', { region: 'south', Region: 'x' }],
  ['regions=2', { regions: '1' }],
  ['shop=shop-1', { shop: 'shop-11' }],
  ['!canary', {}],
  ['!ipv6', { ipv4: 'yes' }],
  ['!a', { b: 'yes' }],
  ['#edge,!#core,!#edge2', {}],
  ['constructor', {}],
];

for (const [selector, tags, found] of rows)
  test(`${selector} beside ${JSON.stringify(tags)} ${found ? 'is a near miss' : 'passes'}`, (t) => {
    const misses = nearMissesAmong([
      { tags: { region: 'north' }, spec: { roleAttributes: ['edge'], cost: 1, disabled: true } },
      { tags, spec: {} },
    ])(termsOf(selector).map(parseTerm));
    t.deepEqual(
      misses.map((each) => each.found),
      found ? [found] : [],
    );
  });
