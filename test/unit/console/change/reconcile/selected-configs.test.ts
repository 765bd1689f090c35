import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import * as fc from 'fast-check';
import { makeAuthority } from '../../../../../console/auth/certificates/certificate.js';
import { readFiles } from '../../../../../console/change/flows/input.js';
import { manifestOf } from '../../../../../console/change/input/apply/manifests.js';
import { planApply } from '../../../../../console/change/reconcile/apply-plan.js';
import { entityYaml, parseEdited, patchOf, tagsOfNew } from '../../../../../console/model-files/entity-document.js';
import { storedSelector, withSelector } from '../../../../../console/model-files/key-tags.js';
import { certificateLines } from '../../../../../console/presentation/certificates.js';
import { configIdsOf } from '../../../../../messaging/wire/kinds/config.js';
import { checkoutRoot } from '../../../../support/checkout.js';
import { quickCount } from '../../../../support/sample.js';
import { temporaryDirectory } from '../../../../support/temporary-directory.js';
import { drawn } from '../../../../support/texts.js';
import {
  asPrinted,
  config,
  north,
  options,
  planOf,
  refusalOf,
  router,
  rules,
  south,
  withoutSelectors,
} from './selector-fleet.js';

test('each router has its own config, or else the only one that selects it, in any order of the files', async (t) => {
  const selectors = {
    all: () => true,
    'region=north': (region?: string) => region === 'north',
    '!region': (region?: string) => !region,
    'all,region!=north': (region?: string) => region !== 'north',
  };
  const shop = fc.record({ region: fc.constantFrom('north', 'south', undefined), hasOwn: fc.boolean() });
  const property = fc.property(
    fc.subarray(Object.entries(selectors)),
    fc.array(shop, { minLength: 1, maxLength: 3 }),
    (chosen, shops) => {
      const entities = [
        config('own'),
        ...chosen.map(([text], at) => config(`c${at}`, text)),
        ...shops.map(({ region, hasOwn }, at) => router(`r${at}`, { region }, hasOwn ? ['own'] : undefined)),
      ];
      const expected = shops.map(({ region, hasOwn }) =>
        hasOwn ? ['own'] : chosen.flatMap(([, selects], at) => (selects(region) ? `c${at}` : [])),
      );
      if (expected.some(({ length }) => length > 1))
        return void t.throws(() => planOf(entities), { message: /both select the router r\d/ });
      const { configs, after } = planOf(entities);
      t.deepEqual(configs, Object.fromEntries(expected.map((each, at) => [`r${at}`, each.join()])));
      t.deepEqual(planOf(entities.toReversed(), after).steps, []);
    },
  );
  await fc.assert(property, drawn(quickCount(100)));
});

test('the advised exclusion ends a conflict', (t) => {
  const error = t.throws(() => planOf([config('any', 'all'), config('cold', 'region=north'), north, south]));
  const [, advised] = /routers: "(.*)"` for any/.exec(Object(error).remedy) ?? [];
  t.deepEqual(planOf([config('any', advised), config('cold', 'region=north'), north, south]).configs, {
    a: 'cold',
    b: 'any',
  });
});

test('a router that is not in the files is left alone, and a tag `all` means nothing', (t) => {
  const { after } = planOf([north]);
  t.deepEqual(planOf([config('dns', 'all'), router('b', { all: 'x' }), router('c', {})], after).configs, {
    a: '',
    b: 'dns',
    c: 'dns',
  });
});

test('losing a match removes the config; no match warns, and is refused if a router would lose the config', (t) => {
  const { after } = planOf([config('dns', 'all'), north, south]);
  t.deepEqual(planOf([config('dns', 'region=north'), north, south], after).configs, { a: 'dns', b: '' });
  t.regex(planOf([config('dns', 'region=nroth'), north]).notes.join(), /matches no router/);
  t.throws(() => planOf([config('dns', 'region=nroth'), north, south], after), { message: /a, b would lose it/ });
  t.deepEqual(planOf([config('dns'), north, south], after).configs, { a: '', b: '' });
});

test('a wrong selector, another kind and the editor are refused', (t) => {
  for (const text of ['a b', '!all'])
    t.throws(() => planOf([config('dns', text)]), { message: /^f.json:1: routers: / });
  t.throws(() => planOf([{ ...north, routers: 'all' }]), { message: /only a config/ });
  t.regex(Object(t.throws(() => parseEdited(JSON.stringify(config('dns', 'all')), 'x'))).remedy, /quorate apply/);
});

const tagsOfShop = fc.record({
  region: fc.constantFrom('north', 'south', 'west', undefined),
  lab: fc.constantFrom('1', undefined),
});
const drawnShop = fc.record({ tags: tagsOfShop, hasOwn: fc.boolean() });
/** The selectors of one type exclude each other. */
const drawnConfigs = fc
  .tuple(
    fc.constantFrom<string[][]>(
      ['all'],
      ['region=north', 'region!=north'],
      ['region in (north,west)'],
      ['lab', '!lab,region'],
    ),
    fc.constantFrom<string[][]>([], ['all'], ['region notin (south)', 'region=south,lab']),
  )
  .map(([dns, web]) => [
    config('own'),
    ...dns.map((text, at) => config(`dns${at}`, text)),
    ...web.map((text, at) => config(`web${at}`, text, 'web.v1')),
  ]);
const shopsOf = (shops: readonly { tags: object; hasOwn: boolean }[]) =>
  shops.map(({ tags, hasOwn }, at) => router(`r${at}`, tags, hasOwn ? ['own'] : undefined));

test('after all files, any part of them changes nothing, and neither does what the model prints', async (t) => {
  const fleets = fc
    .tuple(drawnConfigs, fc.array(drawnShop, { minLength: 1, maxLength: 4 }))
    .chain(([configs, shops]) => {
      const all = [...configs, ...shopsOf(shops)];
      return fc.tuple(fc.constant(all), fc.shuffledSubarray(all));
    });
  const property = fc.property(fleets, ([all, part]) => {
    const { after } = planOf(all);
    t.deepEqual(planOf(part, after).steps, []);
    const printed = after.filter(({ name }) => part.some((each) => each.name === name)).map(asPrinted);
    t.deepEqual(planOf(printed, after).steps, []);
  });
  await fc.assert(property, drawn(quickCount(150)));
});

test('the files of changed and new routers alone give the same model as all files', async (t) => {
  const shops = fc.array(drawnShop, { minLength: 1, maxLength: 4 });
  // These keep a match for each selector.
  const steady = [router('n', { region: 'north' }), router('s', { region: 'south', lab: '1' })];
  const property = fc.property(drawnConfigs, shops, shops, (configs, first, second) => {
    const { after } = planOf([...configs, ...steady, ...shopsOf(first)]);
    t.deepEqual(planOf(shopsOf(second), after).after, planOf([...configs, ...steady, ...shopsOf(second)], after).after);
  });
  await fc.assert(property, drawn(quickCount(150)));
});

test('a router alone loses a config that it no longer matches, that is pruned, or that it replaces', (t) => {
  const set = { set: 'fleet' };
  const { after } = planOf([config('dns', 'region=north'), config('own'), north], [], set);
  t.deepEqual(planOf([north], after).configs, { a: 'dns' });
  t.deepEqual(planOf([router('a', { region: 'south' })], after).configs, { a: '' });
  t.deepEqual(planOf([north], after, { ...set, prune: true }).configs, { a: '' });
  t.deepEqual(planOf([{ ...north, spec: { configs: ['own'] } }], after).configs, { a: 'own' });
});

test('a config of the files does not silently displace one whose file is missing', (t) => {
  const { after } = planOf([config('old', 'all'), north], [], { set: 'fleet' });
  const files = [config('new', 'all'), north];
  t.regex(refusalOf(files, after), /both select the router a.*update config old --tag quorate.routers-$/);
  t.deepEqual(planOf(files, after, { set: 'fleet', prune: true }).configs, { a: 'new' });
  t.deepEqual(planOf(files, withoutSelectors(after)).configs, { a: 'new' });
});

test('a selector assigns the config that carries it, also if that takes the name of another', (t) => {
  const { after } = planOf([{ ...config('dns', 'all'), id: 'c1' }, north]);
  const files = [{ ...config('retired'), id: 'c1' }, config('dns', 'all'), north];
  const renamed = planOf(files, after);
  t.deepEqual(renamed.configs, { a: 'dns' });
  t.deepEqual(planOf(files, renamed.after).steps, []);
});

test('a model without stored selectors gets them, and nothing else', async (t) => {
  const property = fc.property(drawnConfigs, fc.array(drawnShop, { minLength: 1, maxLength: 4 }), (configs, shops) => {
    const earlier = withoutSelectors(planOf([...configs, ...shopsOf(shops)]).after);
    const used = configs.filter(({ name }) => earlier.some((each) => configIdsOf(each).includes(name)));
    for (const files of [[...configs, ...shopsOf(shops)], used]) {
      const { steps } = planOf(
        files.map((each) => ({ ...each, version: 9 })),
        earlier,
      );
      t.deepEqual(
        steps.map(({ entity, fields }) => [entity.name, fields]).sort(),
        files
          .flatMap((each) =>
            'routers' in each && each.routers
              ? [[each.name, [{ field: 'routers', before: undefined, after: each.routers }]]]
              : [],
          )
          .sort(),
      );
    }
  });
  await fc.assert(property, drawn(quickCount(100)));
});

test('a stored selector does not reach into the folder of another team', (t) => {
  for (const [ours, theirs] of [
    [{ set: 'ours' }, { set: 'theirs' }],
    [{}, {}],
  ]) {
    const { after } = planOf([config('dns', 'all'), north], planOf([south], [], theirs).after, ours);
    const again = planOf([south], after, theirs);
    t.deepEqual(again.steps, []);
    t.is(again.notes.length, theirs?.set ? 0 : 1);
    const own = [config('own', 'all'), south, router('c', {})];
    t.deepEqual(planOf(own, after, theirs).configs, { a: 'dns', b: 'own', c: 'own' });
    const added = planOf([router('c', {})], after, theirs);
    t.is(added.configs['c'], theirs?.set ? '' : 'dns');
    t.is(/dns is not given to c/.test(added.notes.join()), theirs?.set !== undefined);
  }
});

test('stored selectors follow the routers of another set that uses them', (t) => {
  const configs = [config('cold', 'region=north'), config('warm', 'region=south')];
  const apps = planOf(configs, planOf([...configs, north]).after, { set: 'apps' }).after;
  const { after } = planOf([north], apps, { set: 'sites', prune: true });
  const moved = [router('a', { region: 'south' }), router('c', { region: 'north' })];
  t.deepEqual(planOf(moved, after, { set: 'sites', prune: true }).configs, { a: 'warm', c: 'cold' });
});

test('an export says all about its routers, and brings the selectors along', (t) => {
  const { after } = planOf([config('dns', 'all'), north], planOf([south]).after);
  const exported = after.filter(({ kind }) => kind !== 'configType').map(asPrinted);
  t.like(planOf(exported, after, { isExported: true }), { steps: [], notes: [] });
  const copy = planOf(exported, [], { isExported: true });
  t.deepEqual(copy.configs, { a: 'dns', b: '' });
  t.deepEqual(planOf([north], copy.after).steps, []);
  t.is(planOf([north], after, { isExported: true }).configs['a'], '');
});

test('a selector of any length is stored in valid tags that survive a table', async (t) => {
  const names = fc.array(fc.constantFrom('shop-1', ' shop 2 ', '🏠🏠🏠'), {
    minLength: 1,
    maxLength: 900,
    size: 'max',
  });
  const property = fc.property(names, (values) => {
    const text = `shop in (${values.join()})`;
    const tags = planOf([config('dns', text), north]).after.find(({ name }) => name === 'dns')?.tags ?? {};
    t.is(storedSelector(Object.fromEntries(Object.entries(tags).map(([key, part]) => [key, part.trim()]))), text);
    t.deepEqual(withSelector(tags, 'all'), { 'quorate.routers': 'all' });
  });
  await fc.assert(property, drawn(30));
  t.is(planOf([config('dns', 'region=north,\n!lab\n'), north]).configs['a'], 'dns');
});

test('commands that assign nothing neither copy nor edit a stored selector', (t) => {
  const [dns] = planOf([config('dns', 'all'), north]).after.filter(({ kind }) => kind === 'config');
  if (dns === undefined) return t.fail();
  t.deepEqual(tagsOfNew(dns.tags).tags, {});
  t.regex(tagsOfNew(dns.tags).warnings.join(), /quorate.routers is dropped/);
  t.notThrows(() => patchOf(dns, parseEdited(entityYaml(dns), 'x')));
  t.throws(() => patchOf(dns, { tags: { 'quorate.routers': 'lab' } }), { code: 'invalid-config' });
});

test('the first YAML of the README works as printed', async (t) => {
  const fleet = temporaryDirectory('readme');
  const [, yaml = ''] = /```yaml\n(.*?)```/s.exec(readFileSync(path.join(checkoutRoot, 'README.md'), 'utf8')) ?? [];
  writeFileSync(path.join(fleet, 'fleet.yaml'), yaml);
  writeFileSync(path.join(fleet, 'nginx.conf'), 'events {}');
  const { documents } = await readFiles([fleet], { kind: undefined });
  t.is(
    planApply(
      documents.map((each) => manifestOf(each)),
      [],
      rules,
      options,
    ).steps.length,
    3,
  );
});

test('a plan describes only the certificates that change', (t) => {
  const [one, other] = ['one', 'other'].map((name) => makeAuthority(name, Date.UTC(2030, 0, 2)).certificate);
  const damaged = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----';
  t.regex(
    certificateLines({ before: one, after: `${one}${other}${damaged}` }).join('\n'),
    /^\+ certificate .*other.*, valid from 2030-01-0\d to 20\d\d-\d\d-\d\d$/,
  );
});
