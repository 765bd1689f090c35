/** Text fields keep the typed text, however YAML would read it. Fields for numbers and booleans still get those. */
import { execFileSync } from 'node:child_process';
import test from 'ava';
import { parse } from 'yaml';
import * as z from 'zod';
import { parseSets } from '../../../../../console/change/flows/input.js';
import { toJson, toYaml } from '../../../../../console/formats/yaml/serialize.js';
import { parseYaml } from '../../../../../console/formats/yaml/typed-yaml.js';
import { parseDocuments } from '../../../../../console/model-files/entity-document.js';
import { hasLogField, logLine } from '../../../../../messaging/util/log-line.js';
import { shellWord } from '../../../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../../../messaging/wire/errors.js';
import { kinds } from '../../../../../messaging/wire/kinds/index.js';
import { documentFields, specFields } from '../../../../../messaging/wire/schemas/model.js';

test('text fields of an entity in YAML or JSON keep the typed text, even if it looks like a number', (t) => {
  const [document] = parseDocuments(
    `id: 01\nname: 1.10\ntags: { iccid: 8949020000012345678, zip: 01067, on: True, none: null }
spec: { externalId: 0815, cost: 5, disabled: True, roleAttributes: [007, a] }`,
    'f',
  );
  t.like(document, {
    id: '01',
    name: '1.10',
    tags: { iccid: '8949020000012345678', zip: '01067', on: 'True', none: null },
    spec: { externalId: '0815', cost: 5, disabled: true, roleAttributes: ['007', 'a'] },
  });
  t.is(
    parseDocuments('{"name":"a","tags":{"iccid":8949020000012345678}}', 'f')[0]?.tags?.['iccid'],
    '8949020000012345678',
  );
});

test('--set keeps text fields as typed, and parses numbers, booleans and role lists', (t) => {
  const given = [
    'externalId=0815',
    'cost=5',
    'disabled=true',
    'serviceRoles=[#public, @s1]',
    'identityRoles=#all',
    'type=null',
  ];
  t.deepEqual(parseSets(given), {
    externalId: '0815',
    cost: 5,
    disabled: true,
    serviceRoles: ['#public', '@s1'],
    identityRoles: ['#all'],
    type: null,
  });
  t.deepEqual(parseSets(['roleAttributes=["a", "b"]', 'roleAttributes=[]']), { roleAttributes: [] });
  const refused = t.throws(() => parseSets(['labels=[#a]']), { instanceOf: QuorateError });
  t.regex(refused?.remedy ?? '', /key=\["one", "two"\]/);
});

test('a no-break space in the place of an ordinary one is named as the cause', (t) => {
  t.throws(() => parseDocuments('name: a\ntags:\n\u00a0\u00a0site: b\n', 'web.yaml'), {
    message: /web.yaml:3: this is a no-break space/,
  });
  t.is(parseDocuments('name: a\ntags: { note: "x:\u00a0y" }\n', 'web.yaml')[0]?.tags?.['note'], 'x:\u00a0y');
});

test('null, other forms of numbers and merge keys are read as YAML defines them', (t) => {
  const [document] = parseDocuments(
    'version: 0x2\ntags: { <<: { site: a, zone: b }, zone: c, x: NULL, y: Null, z: ~, hex: 0x10 }\nspec: { cost: 0x10 }',
    'f',
  );
  t.deepEqual(document?.tags, { site: 'a', zone: 'c', x: null, y: null, z: null, hex: '0x10' });
  t.like(document, { version: 2, spec: { cost: 16 } });
  t.deepEqual(parseSets(['externalId=NULL', 'type=~', 'serviceRoles=Null', 'cost=0o17']), {
    externalId: null,
    type: null,
    serviceRoles: null,
    cost: 15,
  });
});

test('YAML that would be misread is refused with its line', (t) => {
  const bomb = Array.from({ length: 9 }, (_, at) => `a${at + 1}: &a${at + 1} [${`*a${at}, `.repeat(9)}]`).join('\n');
  for (const [text, message] of [
    ['spec:\n  serviceRoles: #db', /^f:2: YAML reads #db as a comment/],
    ['spec:\n  serviceRoles: [\n    #db #cache\n  ]', /^f:3: YAML reads #db as a comment/],
    ['spec:\n  serviceRoles:\n\n    # the tier\n    #db\n  type: Dial', /^f:5: YAML reads #db as a comment/],
    ['spec:\n  serviceRoles: ["#web", #db #cache\n    "#x"]', /^f:2: YAML reads #db as a comment/],
    ['spec:\n  serviceRoles: #db\n    - "#web"', /^f:2: YAML reads #db as a comment/],
    ['spec:\n  routerRoles:\n    - "#web"\n    #münchen\n  type: Dial', /^f:4: YAML reads #münchen as a comment/],
    ['spec:\n  routerRoles:\n  - "#web"\n    #db, "#x"\n  - "#y"', /^f:4: YAML reads #db as a comment/],
    ['spec:\n  serviceRoles:\n    #db\n', /^f:3: YAML reads #db as a comment/],
    ['spec:\n  serviceRoles:\n    - "#a"\n    - #db', /^f:4: YAML reads #db as a comment/],
    ['spec:\n  serviceRoles: [\n    "#a",\n    #db\n  ]', /^f:4: YAML reads #db as a comment/],
    ['spec:\n  serviceRoles:\n    #db, #web\n', /^f:3: YAML reads #db as a comment/],
    ['spec:\n  serviceRoles: #@web', /^f:2: YAML reads #@web as a comment/],
    ['name: Room #12b', /^f:1: YAML reads #12b as a comment/],
    ['name: a\nspec: {disabled:true}', /^f:2: YAML reads "disabled:true" as a key without a value/],
    ['tags: {site: Berlin, Mitte}', /^f:1: YAML reads "Mitte" as a key without a value/],
    ['spec:\n  data:\n    host: {{ host }}', /^f:3: YAML reads a value in double braces as a key/],
    ['tags:\n  firm: &co', /^f:2: YAML reads &co as an anchor/],
    ['{"spec": {"data": {\n"listen": 80 // port\n}}}', /^f:2: JSON cannot have comments/],
    ['spec:\n  data: {a: !!binary aGk=}', /^f:2: the tag !!binary is not supported/],
    ['kind,name\nrouter,a', /^f:1: this is not one entity/],
    ['tags:\n  color: #ff0000', /^f:2: YAML reads #ff0000 as a comment/],
    ['name: Room #12', /^f:1: YAML reads #12 as a comment/],
    ['tags:\n  note: Room #12 east', /^f:2: YAML reads #12 as a comment/],
    ['tags:\n  room: 5 #12', /^f:2: YAML reads #12 as a comment/],
    ['name: a\ntags: &t {}\n---\nname: b\ntags: *t', /^f:5: \*t refers to no anchor/],
    ['spec: &s { a: *s }', /^f:1: \*s refers to a value that contains it/],
    ['name: a\nname: b', /^f:2: the key "name" is given twice/],
    ['name: !secret a', /^f:1: the tag !secret is not supported/],
    [`a0: &a0 x\n${bomb}`, /^f:\d+: the aliases of the document stand for more than 64 MiB/],
    [`spec: ${'['.repeat(20_000)}`, /^f:1: /],
  ] as const)
    t.throws(() => parseDocuments(text, 'f'), { code: 'invalid-config', message }, text.slice(0, 80));
  t.like(parseDocuments('spec:\n  serviceRoles:\n    - >-\n      #db\n', 'f'), [{ spec: { serviceRoles: ['#db'] } }]);
  const commented = 'name: a #b\nspec:\n  cost: # back to the default\n  roleAttributes: #new\n    - x';
  t.like(parseDocuments(commented, 'f'), [{ name: 'a', spec: { cost: null, roleAttributes: ['x'] } }]);
  const older =
    '%YAML 1.1\n---\nname: &unused a\ntags: {c: &n a, b: *n}\nspec:\n  cost: 1_000\n  disabled: y\n  noTraversal: true #12';
  t.like(parseDocuments(older, 'f'), [{ tags: { b: 'a' }, spec: { cost: 1_000, disabled: true } }]);
  t.deepEqual(parseSets(['roleAttributes=- a']), { roleAttributes: ['a'] });
  const noted =
    'spec:\n  routerRoles: ["#a"] #all\n  #old\n  serviceRoles: # tier\n    - "#b" #web\n    #- "#c"\n    #not any more';
  t.like(parseDocuments(noted, 'f'), [{ spec: { routerRoles: ['#a'], serviceRoles: ['#b'] } }]);
  const valid = 'tags: {a: , b: "x"}\nspec:\n  configs:\n    #old:\n  data: {null: //host/share}';
  t.like(parseDocuments(valid, 'f'), [{ tags: { a: null }, spec: { configs: null, data: { null: '//host/share' } } }]);
});

test('written YAML and JSON read back unchanged, also as YAML 1.1, and contain no control characters', (t) => {
  const texts = ['yes', 'NO', 'on', '12:30', '1_000', '2026-01-02', '=', '<<', 'Null', '0o17', 'a\u202eb', '\u009b31m'];
  const written = toYaml(texts);
  for (const version of ['1.1', '1.2'] as const) t.deepEqual(parse(written, { version }), texts);
  t.deepEqual(parseYaml(written), texts);
  t.deepEqual(JSON.parse(toJson(texts)), texts);
  t.regex(written + toJson(texts), /^[\n -~]*$/);
});

test('blank texts, tabs, typographic quotes and small numbers are written so that they read back', (t) => {
  const data = { blank: ' \n', tab: 'a\tb', quotes: '“a”', reserved: '\uffff', small: 1e-7 };
  const written = toYaml({ spec: { data } });
  t.deepEqual(parseDocuments(written, 'f')[0]?.spec, { data });
  t.regex(written, /tab: "a\\tb".*reserved: "\\uffff".*small: 1\.0e-7/s);
});

test('a log entry is one line without control characters, and secrets in various notations are redacted', (t) => {
  const texts = [
    'a\nb\u001b[2J\u009b\u202e',
    'nats://ann:p@hunter2@host',
    'nats://ann:p/hunter2@host',
    'cannot reach ann:hunter2@10.0.0.1:4222',
    'password: hunter2',
    "{ pass: 'hunter2' }",
    'QUORATE_PASSWORD=hunter2',
    'password="a hunter2"',
    '{"pass": "hunter2"}',
    'authorization { password: "hunter2" }',
    'quorate-enrol-2.hunter2',
    '-----BEGIN PRIVATE KEY-----\nhunter2\n-----END PRIVATE KEY-----',
  ];
  for (const text of texts)
    for (const format of ['text', 'json'] as const) {
      const line = logLine({ at: 0, level: 'warn', message: text, by: {}, fields: { text, list: [text] } }, format);
      t.regex(line, /^[ -~]*\n$/);
      t.notRegex(line, /hunter2/);
      if (format === 'json') t.notThrows(() => JSON.parse(line));
    }
});

test('a log field with a name like authToken is hidden, and text that only resembles a secret is kept', (t) => {
  const message =
    'invalid token: it has expired at position:r42@3, see https://host:8443/a/@b and nats://a:4222,nats://b:4222';
  const fields = { authToken: 'hunter2', hasToken: true, tokenFile: '/etc/token' };
  t.like(JSON.parse(logLine({ at: 0, level: 'warn', message, by: {}, fields }, 'json')), {
    ...fields,
    message,
    authToken: '[hidden]',
  });
});

test('hasLogField finds a field in JSON and text log lines, and ignores the message', (t) => {
  for (const format of ['json', 'text'] as const) {
    const lineIn = (phase: string): string =>
      logLine({ at: 0, level: 'info', message: 'not live', by: {}, fields: { index: 3, phase } }, format);
    t.true(hasLogField(lineIn('live'), 'phase', 'live'));
    t.false(hasLogField(lineIn('lively'), 'phase', 'live'));
  }
  t.false(hasLogField('Started quorate-router.service.', 'phase', 'live'));
});

test('a word quoted by shellWord is read back unchanged by bash', (t) => {
  const words = ['a b', "it's", '$(x)`y`', '', '*', '~', '=ls', 'a\nb', "x\u202e\\y'\u001b[m"];
  const quoted = words.map(shellWord).join(' ');
  t.regex(quoted, /^[ -~]*$/);
  t.deepEqual(
    execFileSync('bash', ['-c', `printf '%s\\0' ${quoted}`], { encoding: 'utf8' })
      .split('\0')
      .slice(0, -1),
    words,
  );
});

test('the table of spec field types matches the schemas of the entity kinds', (t) => {
  const wanted = (schema: z.ZodType): string => {
    const { type = 'string' } = z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' });
    return { array: 'texts', integer: 'number', boolean: 'boolean', string: 'text' }[String(type)] ?? String(type);
  };
  for (const { kind, fields } of kinds)
    t.deepEqual(
      specFields[kind],
      Object.fromEntries(
        Object.entries(fields).flatMap(([name, schema]) =>
          name === documentFields[kind] ? [] : [[name, wanted(schema)]],
        ),
      ),
    );
});
