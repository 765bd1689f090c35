import test from 'ava';
import * as fc from 'fast-check';
import { SchemaChecker, type SchemaProblem } from '../../../../../messaging/rules/model/json-schema.js';
import { document, type JsonMap, schemaDocument } from '../../../../../messaging/wire/kinds/document.js';
import { canonicalJson } from '../../../../../messaging/wire/model/entity-hash.js';

const checker = new SchemaChecker(30_000);
const inWords = (problem: SchemaProblem | null): string =>
  problem === null ? 'ok' : `${problem.field}: ${problem.message} [${problem.rule ?? ''}]`;
const value = (schema: JsonMap, v: unknown): string => inWords(checker.checkData({ properties: { v: schema } }, { v }));

test('a validation error names the path and the violated rule', (t) => {
  t.is(value({ items: { required: ['to'] } }, [{ to: 1 }, {}]), 'data.v.1.to: is missing [required]');
  t.is(value({ required: ['constructor'] }, {}), 'data.v.constructor: is missing [required]');
  t.is(value({ additionalProperties: false }, { a: 1 }), 'data.v.a: is not a known field [additionalProperties]');
  t.is(value({ enum: ['tcp', 'udp'] }, 'x'), 'data.v: must be one of ["tcp","udp"] [enum]');
  t.is(value({ type: 'integer' }, '80'), 'data.v: must be integer [type]');
  t.regex(value({ anyOf: [{ type: 'integer' }, { type: 'null' }] }, 'x'), /\[anyOf\]$/);
  t.is(value({ oneOf: [{ format: 'ipv4' }, { format: 'ipv6' }] }, '10.0.0.1'), 'ok');
  t.is(value({ format: 'unheard-of', multipleOf: 0.01 }, 0.07), 'ok');
  t.regex(value({ allOf: [{ pattern: '^a' }, { pattern: 'b$' }] }, 'ac'), /"b\$" \[pattern\]/);
});

test('schemas of five JSON Schema drafts are accepted, and an invalid schema is refused with the cause', (t) => {
  const check = (schema: JsonMap): string => inWords(checker.checkSchema(schema));
  const tree = { definitions: { node: { items: { $ref: '#/definitions/node' } } }, $ref: '#/definitions/node' };
  t.is(check(tree), 'ok');
  t.is(check({ $schema: 'http://json-schema.org/draft-07/schema#', $id: 'urn:a:b', 'x-owner': 'net' }), 'ok');
  t.is(check({ $schema: 'https://json-schema.org/draft/2019-09/schema', unevaluatedProperties: false }), 'ok');
  t.is(check({ $schema: 'https://json-schema.org/draft/2020-12/schema', prefixItems: [{}] }), 'ok');
  t.is(check({ $schema: 'http://json-schema.org/draft-04/schema#', id: 'urn:a:b', examples: [] }), 'ok');
  t.is(check({ $schema: 'http://json-schema.org/draft-06/schema#', markdownDescription: 'a' }), 'ok');
  t.regex(check({ $schema: 'http://json-schema.org/draft-03/schema#' }), /must name JSON Schema.*; remove it/);
  t.regex(check({ id: 'urn:a:b' }), /rename it to \$id/);
  t.regex(check({ properties: { a: { maximun: 1 } } }), /maximun is not a keyword/);
  t.regex(check({ required: 'a' }), /^schema\.required: must be array/);
  t.regex(check({ $ref: 'urn:a:b' }), /not within the schema, and other documents are never fetched/);
  t.regex(check({ $ref: '#' }), /go round in a circle/);
  t.regex(check({ pattern: '(?=a)b' }), /syntax of RE2/);
  t.regex(check({ pattern: 'a'.repeat(1_025) }), /more than 1024 characters/);
  t.regex(check({ $async: true }), /not a keyword/);
});

test('anchors and the limits of draft-04 are enforced', (t) => {
  const $schema = 'https://json-schema.org/draft/2020-12/schema';
  const anchored = { $schema, $defs: { p: { $anchor: 'port', type: 'integer' } }, items: { $ref: '#port' } };
  t.is(checker.checkSchema(anchored), null);
  t.like(checker.checkData(anchored, [80, 'x']), { field: 'data.1', rule: 'type' });
  const below = { $schema: 'http://json-schema.org/draft-04/schema#', maximum: 5, exclusiveMaximum: true };
  t.deepEqual([checker.checkData(below, 4), checker.checkData(below, 5)?.message], [null, 'must be < 5']);
});

test('the limits of a schema may be those of an int64, but data may not be that large', (t) => {
  const int64 = { minimum: -(2 ** 63), maximum: 2 ** 63 };
  t.true(schemaDocument.safeParse({ properties: { v: int64 } }).success);
  t.is(value(int64, Number.MAX_SAFE_INTEGER), 'ok');
  t.false(document.safeParse(int64).success);
  for (const schema of [{ const: 2 ** 63 }, { maximum: 1e21 }, { maximum: Number.NaN }])
    t.regex(schemaDocument.safeParse(schema).error?.message ?? '', /remove it/);
});

test('no checked format accepts white space, and other formats are ignored', (t) => {
  for (const [format, text] of Object.entries({
    uri: 'http://127.0.0.1/a',
    email: 'a@example.org',
    hostname: 'example.org',
    ipv6: '::1',
    'date-time': '2026-01-01T00:00:00Z',
  })) {
    t.is(value({ format }, text), 'ok');
    for (const bad of [`${text}\n`, ` ${text}`, text.replace(/[Ta]|(?<=:):/, '\n')])
      t.regex(value({ format }, bad), /\[format\]$/, bad);
  }
  t.is(value({ format: 'duration' }, '30s'), 'ok');
});

/** Each text is valid by its RFC or for a browser, and is listed by whether it is also valid as a new value. */
const formatted = [
  [
    'uri',
    [
      'https://example.org/?filter[site]=berlin',
      'https://bücher.example/ü',
      'http://a/{id}|b',
      'postgres://h1:5432,h2:5432/db',
    ],
    ['http://a/b c'],
  ],
  ['email', ['a=b@example.org'], ['a@b-.org']],
  ['uuid', ['urn:uuid:2ac91e36-4828-43ad-93d4-3d9914132ba1'], []],
  ['date-time', ['2026-01-01t00:00:00z', '2026-01-01T00:00:00+01:00'], []],
] as const;

test('a new value has one reading of its format, and a stored value stays valid beside any other', (t) => {
  for (const [format, valid, onlyStored] of formatted) {
    const schema = { additionalProperties: { items: { format } } };
    t.is(checker.checkData(schema, { v: valid }), null, format);
    t.is(checker.checkData(schema, { v: [...valid, ...onlyStored] }, { old: onlyStored }), null, format);
    for (const text of onlyStored)
      for (const stored of [undefined, { v: valid }])
        t.like(checker.checkData(schema, { v: [...valid, text] }, stored), { field: `data.v.${valid.length}` }, text);
  }
});

test('with oneOf, a value that passed under any reading stays valid once it is stored', (t) => {
  const schema = { additionalProperties: { oneOf: [{ format: 'uri' }, { pattern: '^http' }] } };
  t.like(checker.checkData(schema, { v: 'http://a/[b]' }), { rule: 'oneOf' });
  for (const v of ['http://a/[b]', 'http://a:99999']) t.is(checker.checkData(schema, { v }, { v }), null, v);
});

test('whatever is accepted as new data is accepted as stored data, also beside more new data', (t) => {
  const texts = fc.constantFrom(
    ...formatted.flatMap(([, valid, onlyStored]) => [...valid, ...onlyStored]),
    'x',
    "a:'b",
  );
  const leaves = fc.constantFrom(...formatted.map(([format]) => ({ format })), { pattern: '^http' });
  const rules = fc.oneof(leaves, fc.record({ not: leaves }), fc.record({ oneOf: fc.tuple(leaves, leaves) }));
  const staysValid = fc.property(rules, rules, texts, texts, (a, b, first, second) => {
    const schema = { properties: { a, b } };
    const isValid = (data: object, stored?: object) => checker.checkData(schema, data, stored) === null;
    const both = { a: first, b: second };
    return !isValid({ a: first }) || !isValid({ b: second }) || (isValid(both, { a: first }) && isValid(both, both));
  });
  t.notThrows(() => fc.assert(staysValid, { seed: 1, numRuns: 300 }));
});

test('control characters, spaces and quotes are refused in a new URL, but not in a stored one', (t) => {
  const schema = { additionalProperties: { format: 'uri' } };
  for (const url of [
    'http://a/\n',
    'http://a/\tb',
    'http://a/\u0000b',
    'http://a/\u0085b',
    ' http://a/',
    'http://a/; allow all',
    'http://a/\u00a0b',
    'http://a/"b',
    'http://a/`id`',
    "http://a/'{b}",
  ]) {
    t.like(checker.checkData(schema, { url }), { rule: 'format' }, url);
    t.is(checker.checkData(schema, { url, port: 2 }, { url, port: 1 }), null, url);
    t.like(checker.checkData(schema, { url, other: `${url}x` }, { url }), { field: 'data.other' }, url);
  }
  t.is(checker.checkData(schema, { url: "http://a/Users('b')" }), null, 'valid by RFC 3986, and in every release');
  t.like(checker.checkData(schema, { url: 'no url' }, { url: 'no url' }), { rule: 'format' });
});

test('no key is special when values are compared or properties are counted', (t) => {
  for (const key of Object.getOwnPropertyNames(Object.prototype)) {
    const map = (inner: number) => ({ [key]: { inner } });
    t.is(checker.checkSchema({ enum: [map(1), map(2)] }), null, key);
    for (const schema of [{ const: map(1) }, { enum: [map(1)] }]) {
      t.is(value(schema, map(1)), 'ok', key);
      t.regex(value(schema, map(2)), /^data\.v: must be/, key);
    }
    t.is(value({ uniqueItems: true }, [map(1), map(2)]), 'ok', key);
    t.regex(value({ uniqueItems: true }, [map(1), map(1)]), /duplicate items/, key);
    t.regex(value({ uniqueItems: true, items: { type: 'string' } }, [key, key]), /duplicate items/, key);
    t.is(value({ dependencies: { [key]: ['other'] } }, {}), 'ok', key);
    const $schema = 'https://json-schema.org/draft/2020-12/schema';
    const closed = { $schema, anyOf: [{ properties: { a: {} } }, { required: ['b'] }], unevaluatedProperties: false };
    t.is(checker.checkData(closed, { a: 1 }), null);
    t.like(checker.checkData(closed, { a: 1, [key]: 1 }), { field: `data.${key}` });
  }
});

test('a key such as toString in a schema or in data causes an ordinary validation error', (t) => {
  t.like(checker.checkSchema({ $schema: { toString: 1 } }), { field: 'schema.$schema' });
  t.like(checker.checkData({ propertyNames: { maxLength: 4 } }, { port: 1, toString: 2 }), {
    field: 'data.toString',
    rule: 'propertyNames',
  });
});

test('questions that are asked together get the answers that each would get alone', (t) => {
  const port = { required: ['port'] };
  const questions = [
    { schema: port, data: { port: 1 } },
    { schema: port, data: {} },
    { schema: { $ref: '#' }, data: {} },
    { schema: { type: 'colour' } },
    { schema: port },
    { schema: port, data: { port: 2 } },
  ];
  t.deepEqual(
    [...checker.checkAll(questions)].flat(),
    questions.map(({ schema, data }) => (data ? checker.checkData(schema, data) : checker.checkSchema(schema))),
  );
});

test('hashed JSON has the canonical form of RFC 8785', (t) => {
  const numbers = JSON.parse('[333333333.33333329,4.50,2e-3,1e-5,0.000000000000000000000000001,-0,1.0]');
  t.is(canonicalJson(numbers), '[333333333.3333333,4.5,0.002,0.00001,1e-27,0,1]');
  t.is(canonicalJson({ '\ufb33': 1, '😀': 2, 10: 3, 9: 4, '\r': 5 }), '{"\\r":5,"10":3,"9":4,"😀":2,"\ufb33":1}');
});
