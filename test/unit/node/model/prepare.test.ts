import { encode } from '@msgpack/msgpack';
import test from 'ava';
import { entityDraftSchema } from '../../../../messaging/wire/schemas/model.js';
import {
  decodeCommand,
  encodeCommand,
  kinds,
  prepareCreate,
  prepareDelete,
  prepareUpdate,
} from '../../../../node/model/index.js';
import { refusal, stamp } from '../../../core/model/support.js';

const create = (draft: Record<string, unknown>) =>
  prepareCreate(entityDraftSchema.parse({ name: 'x', ...draft }), stamp());
const patch = (kind: string, given: Parameters<typeof prepareUpdate>[0]['patch']) =>
  prepareUpdate({ kind, id: 'x', patch: given }, stamp());

test('an entity without an id gets the request id, so that a retry cannot create a duplicate', (t) => {
  const command = prepareCreate(
    entityDraftSchema.parse({ kind: 'service', name: 'x' }),
    stamp({ requestId: 'request-of-mine' }),
  );
  t.is(command.id, 'request-of-mine');
});

for (const [title, draft, field] of [
  ['a field that is not there', { kind: 'service', spec: { roleAttribute: [] } }, 'roleAttribute'],
  ['a field of the wrong type', { kind: 'router', spec: { cost: '7' } }, 'cost'],
  ['a number out of range', { kind: 'router', spec: { cost: 70_000 } }, 'cost'],
  ['a missing field that has no default', { kind: 'policy', spec: {} }, 'type'],
  ['a malformed attribute', { kind: 'service', spec: { roleAttributes: ['two words'] } }, 'roleAttributes.0'],
  ['an attribute named twice', { kind: 'service', spec: { roleAttributes: ['eu', 'eu'] } }, 'roleAttributes'],
  [
    'too many attributes',
    { kind: 'service', spec: { roleAttributes: Array.from({ length: 65 }, (_, at) => `a${at}`) } },
    'roleAttributes',
  ],
  ['a role without its mark', { kind: 'policy', spec: { type: 'Dial', identityRoles: ['eu'] } }, 'identityRoles.0'],
  ['a broken character in a text', { kind: 'identity', spec: { externalId: 'a\ud800b' } }, 'externalId'],
  ['a control character in a text', { kind: 'identity', spec: { externalId: 'a\u0007b' } }, 'externalId'],
  ['a control character in a name', { kind: 'service', name: 'a\nb' }, 'name'],
  ['a name that begins with a space', { kind: 'service', name: ' a' }, 'name'],
  ['a malformed key of a tag', { kind: 'service', tags: { 'two words': 'x' } }, 'tags.two words'],
  ['a long value of a tag', { kind: 'service', tags: { a: 'x'.repeat(1_025) } }, 'tags.a'],
] as const) {
  test(`validation names the offending field: ${title}`, (t) => {
    const { code, message } = refusal(() => create(draft));
    t.is(code, 'invalid-entity');
    t.true(message.includes(`${field}`), message);
  });
}

test('a tag named __proto__ is refused before it reaches the log', (t) => {
  const tags: Record<string, string> = JSON.parse('{"__proto__":"x"}');
  t.regex(
    refusal(() => prepareCreate({ kind: 'service', name: 'x', tags, spec: {} }, stamp())).message,
    /tags.__proto__/,
  );
  t.is(refusal(() => patch('service', { tags })).code, 'invalid-entity');
});

test('a patch is validated field by field', (t) => {
  t.deepEqual(patch('router', { spec: { cost: 7, disabled: null } }).patch.spec, { cost: 7, disabled: false });
  t.deepEqual(patch('identity', { spec: { externalId: null } }).patch.spec, { externalId: null });
  t.regex(refusal(() => patch('router', { spec: { cost: -1 } })).message, /router: cost/);
  t.regex(refusal(() => patch('router', { spec: { price: 1 } })).message, /router: price: is not a known field/);
  t.regex(refusal(() => patch('router', { spec: { constructor: 1 } })).message, /constructor: is not a known field/);
  t.regex(refusal(() => patch('policy', { spec: { type: null } })).message, /policy: type: is required/);
});

test('create, update and delete refuse an unknown kind, and list the known kinds', (t) => {
  for (const work of [
    () => create({ kind: 'gateway' }),
    () => patch('gateway', {}),
    () => prepareDelete({ kind: 'gateway', id: 'x' }, stamp()),
  ]) {
    t.like(t.throws(work), {
      code: 'unknown-kind',
      remedy: `The kinds are ${kinds.map(({ kind }) => kind).join(', ')}.`,
    });
  }
});

test('a prepared command survives encoding and decoding unchanged', (t) => {
  for (const command of [
    create({ kind: 'identity', name: 'Zoë 🦊', tags: { 'a/b:c': 'ü', constructor: 'x', hasOwnProperty: 'y' } }),
    patch('identity', { name: 'n', tags: { a: null }, spec: { externalId: null, type: 'user' } }),
    prepareDelete({ kind: 'identity', id: 'x' }, stamp()),
  ]) {
    t.deepEqual(decodeCommand(encodeCommand(command)), JSON.parse(JSON.stringify(command)));
    t.throws(() => decodeCommand(encodeCommand(command), 13), { code: 'newer-command' });
    t.throws(() => decodeCommand(encodeCommand(command).subarray(0, -1)), { code: 'undecodable-command' });
  }
});

test('an entity command is read in each form that a log may have stored', (t) => {
  const fields = ['delete', 'request-1', 5, 'olga', 'service', 'web', 2];
  const command = { type: 'delete', requestId: 'request-1', at: 5, by: 'olga', kind: 'service', id: 'web', version: 2 };
  const json = (array: unknown[]) => Buffer.from(JSON.stringify(array));
  t.deepEqual(decodeCommand(encode([1, ...fields])), command);
  t.deepEqual(decodeCommand(json([4, ...fields])), command);
  t.deepEqual(decodeCommand(json([5, ...fields, { partOf: 'request' }])), { ...command, partOf: 'request' });
});

test('every kind has a unique plural, and routers, services and identities default to no role attributes', (t) => {
  t.is(new Set(kinds.map(({ plural }) => plural)).size, kinds.length);
  for (const kind of kinds.filter(({ kind: name }) => ['router', 'service', 'identity'].includes(name)))
    t.deepEqual(kind.parseSpec({})['roleAttributes'], []);
});
