/**
 * The import of an OpenZiti export: which entities are imported, which are left out and why, and that no policy grants
 * more than it did in OpenZiti.
 */
import test from 'ava';
import { parse, stringify } from 'yaml';
import { isOpenZiti, readOpenZiti } from '../../../../../../console/change/input/import/openziti.js';
import { phasesOf, planImport } from '../../../../../../console/change/reconcile/import-plan.js';
import { entityRules } from '../../../../../../console/model-files/entity-rules.js';
import { parseFile } from '../../../../../../console/model-files/export-file.js';
import type { Source } from '../../../../../../console/model-files/source.js';
import { SchemaChecker } from '../../../../../../messaging/rules/model/json-schema.js';
import { softwareVersion } from '../../../../../../messaging/version.js';
import { QuorateError } from '../../../../../../messaging/wire/errors.js';
import { entityDraftSchema } from '../../../../../../messaging/wire/schemas/model.js';
import { prepareCreate } from '../../../../../../node/model/index.js';
import { SchemaChecks } from '../../../../../../node/server/changes/schema-checks.js';
import { Model, stamp } from '../../../../../core/model/support.js';
import { openZitiFile } from '../../../../../ui/import-export/openziti-fixture.js';

const checker = new SchemaChecker();
const read = (file: unknown): Source => readOpenZiti([file], 'the file', checker);
const whole = read(openZitiFile);
const taken = (source: Source, name: string) => source.wanted.find((each) => each.name === name);
const why = (remarks: readonly { readonly name: string; readonly why: string }[], name: string) =>
  remarks
    .filter((each) => each.name === name)
    .map((each) => each.why)
    .join('; ');

test('identities, edge routers, services and service policies are imported with their supported fields', (t) => {
  t.deepEqual(
    Object.fromEntries([...Map.groupBy(whole.wanted, ({ kind }) => kind)].map(([kind, all]) => [kind, all.length])),
    { configType: 2, config: 1, router: 3, service: 3, identity: 4, policy: 3 },
  );
  t.deepEqual(taken(whole, 'edge-south')?.spec, { roleAttributes: ['south', 'public'], noTraversal: true });
  t.deepEqual(taken(whole, 'edge-south')?.tags, { rack: 'r1' });
  t.deepEqual(taken(whole, 'edge west')?.spec, { roleAttributes: ['west'], disabled: true, cost: 65_535 });
  t.deepEqual(taken(whole, 'scada')?.spec, {
    roleAttributes: ['control'],
    encryptionRequired: true,
    terminatorStrategy: 'weighted',
    configs: ['scada-host'],
  });
  t.like(taken(whole, 'olga')?.spec, { type: 'user', externalId: 'olga@plant.example' });
  t.deepEqual(taken(whole, 'pump 7')?.tags, { site: 'hall 3', floor: '2' });
  t.like(taken(whole, 'meter/9')?.spec, { disabled: true });
});

test('an id is the name if that is a valid id, and otherwise a stable, unique id derived from the name', (t) => {
  t.is(taken(whole, 'edge-north')?.id, 'edge-north');
  t.regex(taken(whole, 'pump 7')?.id ?? '', /^pump-7-[0-9a-f]{8}$/);
  t.is(taken(read(openZitiFile), 'pump 7')?.id, taken(whole, 'pump 7')?.id);
  const similar = read({ identities: ['a b', 'a-b', 'a/b', 'ä', '!'].map((name) => ({ name })) });
  t.is(new Set(similar.wanted.map(({ id }) => id)).size, 5);
  t.regex(why(whole.changed, 'edge west'), /its id here is edge-west-[0-9a-f]{8}: start the router with that id/);
});

test('an entity without a counterpart is left out, with the reason', (t) => {
  t.deepEqual(
    whole.leftOut.map(({ kind, name }) => [kind, name]),
    [
      ['identity', 'root'],
      ['policy', 'only patched'],
      ['certificate authority', 'plant CA'],
      ['external JWT signer', 'login'],
      ['auth policy', 'with a second factor'],
      ['posture check', 'patched'],
    ],
  );
  t.true(whole.leftOut.every((each) => each.why !== ''));
  t.regex(why(whole.changed, 'camera'), /sticky-2 is not supported/);
  t.regex(why(whole.changed, 'olga'), /administrator/);
  t.regex(why(whole.changed, 'edge-north'), /tunneler/);
  t.true(whole.notes.some((note) => /"night shift" is called night-shift-[0-9a-f]{8}/.test(note)));
  t.true(whole.notes.some((note) => /posture checks.*may grant more access/.test(note)));
  t.deepEqual(read({ identities: [], terminators: [{}, {}] }).notes, ['terminators (2) is not known, and left out']);
});

test('a policy that requires posture checks is left out, because it would grant more access than before', (t) => {
  t.is(taken(whole, 'only patched'), undefined);
  t.regex(why(whole.leftOut, 'only patched'), /posture checks/);
});

test('unresolvable roles are dropped and reported, and a renamed attribute has the same name everywhere', (t) => {
  const policy = taken(whole, 'offer metrics');
  const [, night] = (taken(whole, 'olga')?.spec['roleAttributes'] ?? []) as string[];
  t.deepEqual(policy?.spec['identityRoles'], [`@${taken(whole, 'pump 7')?.id}`, `#${night}`]);
  t.deepEqual(policy?.spec['serviceRoles'], ['@metrics']);
  t.regex(why(whole.changed, 'offer metrics'), /@edge-north: it names the identity of an edge router/);
  t.regex(why(whole.changed, 'offer metrics'), /@long gone: it names no service of this file/);
});

test('a policy keeps equivalent router roles, or else lists the currently allowed routers, and never allows more', (t) => {
  // The operators have their own edge-router policy, and services may use all routers.
  t.deepEqual(taken(whole, 'operators dial control')?.spec['routerRoles'], ['#public']);
  // Each of the two pumps has its own policy, and only one router may serve both.
  t.deepEqual(taken(whole, 'pumps dial metrics')?.spec['routerRoles'], ['@edge-south']);
  t.regex(why(whole.changed, 'pumps dial metrics'), /2 may serve at least some of them/);
  // The operators may not use the router of the pump.
  t.deepEqual(taken(whole, 'offer metrics')?.spec['routerRoles'], ['@edge-south']);

  const everywhere = [
    { name: 'all', semantic: 'AnyOf', identityRoles: ['#all'], serviceRoles: ['#all'], edgeRouterRoles: ['#all'] },
  ];
  const open = { ...openZitiFile, edgeRouterPolicies: [...openZitiFile.edgeRouterPolicies, ...everywhere] };
  t.deepEqual(taken(read(open), 'pumps dial metrics')?.spec['routerRoles'], ['#all']);
  const closed = read({ ...openZitiFile, serviceEdgeRouterPolicies: null });
  t.deepEqual(taken(closed, 'pumps dial metrics')?.spec['routerRoles'], []);
  t.regex(why(closed.changed, 'pumps dial metrics'), /selects no router, and so allows nothing/);
});

test('imported entities satisfy the rules of the model, in the order of the plan, and a second import changes nothing', async (t) => {
  const [model, checks] = [new Model(), new SchemaChecks()];
  const rules = await entityRules({ version: softwareVersion }, ['config']);
  const plan = () => planImport(whole, (kind) => [model.store.list(kind, { limit: 100 })], rules, 'the file');
  const first = await plan();
  for (const wanted of phasesOf(first).flatMap((phase) => [...phase])) {
    const command = prepareCreate(entityDraftSchema.parse(wanted), stamp());
    t.is(model.apply(await checks.checked(model.store, command)).type, 'changed', wanted.name);
  }
  t.deepEqual(model.store.countsByKind(), first.create);
  t.like(await plan(), { there: first.create, leftOut: whole.leftOut });
});

test('configs are imported with their types, and only an invalid config is left out', (t) => {
  t.deepEqual(taken(whole, 'scada-host')?.spec, { type: 'host.v1', data: { address: 'localhost', port: 502 } });
  t.regex(why(whole.changed, 'host.v1'), /accepts any data, because the file does not contain its schema/);
  const source = read({
    configTypes: [
      { name: 'strict', schema: { required: ['port'] } },
      { name: 'odd', schema: { pattern: '(?!x)' } },
    ],
    configs: [
      { name: 'fits', configType: '@strict', data: { port: 1 } },
      { name: 'misfit', configType: '@strict', data: {} },
      { name: 'my odd one', configType: '@odd', data: {} },
    ],
    services: [{ name: 'web', configs: ['@fits', '@misfit', '@my odd one'] }],
  });
  t.deepEqual(taken(source, 'web')?.spec['configs'], ['fits', taken(source, 'my odd one')?.id]);
  t.is(why(source.leftOut, 'misfit'), 'data.port: is missing');
  t.regex(why(source.changed, 'web'), /without the config misfit/);
  t.regex(why(source.changed, 'odd'), /accepts any data, because of schema: the pattern/);
});

test('JSON and YAML exports give the same entities, and a malformed list is refused with its location', (t) => {
  t.deepEqual(parseFile(JSON.stringify(openZitiFile), 'f'), [openZitiFile]);
  const yaml = parseFile(stringify(openZitiFile), 'f');
  t.deepEqual(read(yaml[0]).wanted, whole.wanted);
  t.true(isOpenZiti(yaml));
  t.false(isOpenZiti([{ hello: 1 }]));
  t.false(isOpenZiti([parse('- a')]));
  t.throws(() => read({ identities: [{ roleAttributes: [] }] }), { message: /the file: identities: 0\.name/ });
  t.throws(() => read({ servicePolicies: [{ name: 'p', type: 'Both' }] }), { message: /servicePolicies: 0\.type/ });
  t.throws(() => read({ services: {} }), { message: /services/ });
});

test('a part of an export is refused, with the command that exports all of it', (t) => {
  const { servicePolicies, identities } = openZitiFile;
  const error = t.throws(() => read({ servicePolicies, identities }), { instanceOf: QuorateError });
  t.is(error?.code, 'import-invalid');
  t.regex(error?.message ?? '', /is a partial export: .*\(edgeRouters, services,/);
  t.regex(error?.remedy ?? '', /ziti ops export all/);
  // A partial export without policies is accepted, because nothing depends on the missing lists.
  t.true(read({ identities }).wanted.length > 0);
});

test('shortened values are reported: an id made from a long name, and too many role attributes', (t) => {
  const name = `${'pump '.repeat(40)}7`;
  const roleAttributes = Array.from({ length: 70 }, (_, number) => `group-${number}`);
  const source = read({ services: [{ name, roleAttributes }] });
  const [{ id = '', name: kept = '' } = {}] = source.wanted;
  t.is(kept, name);
  t.is(id.length, 128);
  t.deepEqual(
    source.changed.map((each) => each.why),
    [`its id is shortened: ${id}`, 'with only 64 of its 70 role attributes'],
  );
  const [left] = read({ services: [{ name: 'x'.repeat(257) }] }).leftOut;
  t.regex(left?.why ?? '', /longer than 256 characters/);
});
