import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import * as fc from 'fast-check';
import { makeAuthority } from '../../../../console/auth/certificate.js';
import { entityRules } from '../../../../console/entity-rules.js';
import { readFiles } from '../../../../console/model/input.js';
import { readEntityFile } from '../../../../console/model-files/apply/entity-files.js';
import { manifestOf } from '../../../../console/model-files/apply/manifests.js';
import { parseEdited } from '../../../../console/model-files/formats/entity-document.js';
import { certificateLines } from '../../../../console/presentation/certificates.js';
import { planApply } from '../../../../console/reconcile/apply-plan.js';
import { withSelectedConfigs } from '../../../../console/reconcile/selected-configs.js';
import { softwareVersion } from '../../../../messaging/version.js';
import { configIdsOf } from '../../../../messaging/wire/kinds/config.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import { checkoutRoot } from '../../../support/checkout.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';
import { drawn } from '../../../support/texts.js';

const rules = await entityRules({ version: softwareVersion }, ['config']);
const options = { set: undefined, prune: false, overwrite: false };
const config = (name: string, routers?: string) => ({ kind: 'config', name, routers, spec: { type: 'dns.v1' } });
const router = (name: string, tags: object, configs?: string[]) => ({ kind: 'router', name, tags, spec: { configs } });
const [north, south] = [router('a', { region: 'north' }), router('b', { region: 'south' })];

function planOf(entities: readonly object[], held: readonly Entity[] = []) {
  const text = JSON.stringify([{ kind: 'configType', name: 'dns.v1', spec: { schema: {} } }, ...entities]);
  const given = readEntityFile(text, 'f.json', undefined).documents.map((each) => manifestOf(each));
  const { manifests, notes } = withSelectedConfigs(given, held);
  const { after, steps } = planApply(manifests, held, rules, options);
  const routers = after.filter(({ kind }) => kind === 'router');
  return {
    after,
    steps,
    notes,
    configs: Object.fromEntries(routers.map((each) => [each.name, configIdsOf(each).join()])),
  };
}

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
    fc.array(shop, { maxLength: 3 }),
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
  await fc.assert(property, drawn(100));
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
