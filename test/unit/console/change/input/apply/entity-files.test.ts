/** A file is read as it was written, or refused with its line. What only looks suspicious gets a warning. */
import test from 'ava';
import { parseSets } from '../../../../../../console/change/flows/input.js';
import { readEntityFile } from '../../../../../../console/change/input/apply/entity-files.js';

const read = (text: string, where = 'f.yaml', kind?: string) => readEntityFile(text, where, kind);
const json = (data: string): string => `{"kind":"config","name":"c",\n"spec":{"data":${data}}}`;
const yaml = (data: string): string => `kind: config\nname: c\nspec: { data: ${data} }`;

test('a value that would be changed or dropped is refused with its line', (t) => {
  const exported = (entity: string, more = ''): string =>
    `{\n  "format": "quorate-export",\n  "entities": [\n    ${entity}\n  ]${more}\n}\n`;
  for (const [text, message] of [
    [json('{"max":18446744073709551615}'), /:2: 18446744073709551615 is too large/],
    [json('{"maximum":[-9007199254740993]}'), /:2: -9007199254740993 is too large/],
    [json('{"a":1e400}'), /:2: 1e400 is too large/],
    [json('{"a":NaN}'), /:2: NaN is not a value in JSON/],
    [json('{"a":[-Infinity]}'), /:2: -Infinity is not a value in JSON/],
    ['{"kind":"router","name":"a","tags":{"a":undefined}}', /:1: undefined is not a value/],
    [exported(json('{"a":9007199254740993}').replace('\n', '')), /:4: 9007199254740993 is too large/],
    [yaml('{ tls: !!bool False }'), /:3: !!bool False would become a text/],
    [yaml('{ a: [!!float 1.0] }'), /:3: !!float 1\.0 would become a text/],
    [yaml('{ [a, b]: c }'), /:3: YAML reads a list or a map as a key/],
    ['entities: []\nrouters:\n- { kind: router, name: b }', /:2: the key "routers" beside `entities`/],
    ['entities: []\nentity: { kind: router, name: b }', /:2: the key "entity" beside `entities`/],
    ['position: {}\nentities: []\nrouters: [{ name: b }]', /:3: the key "routers" beside/],
    ['entities: []\nunused: &a [{ kind: router, name: b }]', /:2: the key "unused" beside/],
    [exported('{"kind":"router","name":"a"}', ',\n  "routers": []'), /:6: the key "routers" beside/],
    ['format: quorate-export\nkind: router\nname: a', /:2: the key "kind" beside `format`/],
    ['kind: router\nname: a\ntags:\n  __proto__: x', /:4: tags: __proto__ cannot be used/],
    ['{"kind":"router","name":"a","spec":{"__proto__":{}}}', /:1: spec: __proto__ cannot be used/],
  ] as const)
    t.throws(() => read(text), { code: 'invalid-config', message }, text);
  t.throws(() => parseSets(['data={"a":18446744073709551615}']), { message: /too large/ });
  t.deepEqual(Object.keys(read('name,tags.__proto__\na,x', 'f.csv', 'router').documents[0]?.tags ?? {}), ['__proto__']);
});

test('the limits of a schema may be large, and typed tags that lose nothing are accepted', (t) => {
  for (const text of [
    '{"spec":{"schema":{"maximum":9223372036854775807}}}',
    'spec:\n  schema:\n    maximum: 9223372036854775807',
  ])
    t.deepEqual(read(text).documents[0]?.spec, { schema: { maximum: 2 ** 63 } });
  t.like(read('spec: { disabled: !!bool False, data: { a: !!bool false, b: !!str 1, c: NaN } }').documents, [
    { spec: { disabled: false, data: { a: false, b: '1', c: 'NaN' } } },
  ]);
});

test('the output of a command, a note and shared values may stand beside the entities', (t) => {
  for (const text of [
    '{"entities":[{"name":"a"}],"position":{"index":1}}',
    '{"entity":{"name":"a"},"position":{"index":1},"routers":{"applied":1}}',
    'x-owner: ops\nentities: [{ name: a }]',
    'defaults: { edge: &edge { name: a } }\nentities: [{ <<: *edge }]',
  ])
    t.like(read(text).documents, [{ name: 'a' }], text);
});

test('a thousand entities may share an anchor that itself uses another', (t) => {
  const first = '- { name: a, tags: &site { site: berlin } }\n- &edge { kind: router, name: b, tags: *site }\n';
  const { documents } = read(
    first + Array.from({ length: 1_000 }, (_, at) => `- { <<: *edge, name: e${at} }\n`).join(''),
  );
  t.like(documents.at(-1), { kind: 'router', name: 'e999', tags: { site: 'berlin' } });
});

test('unquoted texts that resemble booleans or numbers are found, also through aliases', (t) => {
  const text = `x-shared: &shared { a: off }\nentities:\n- spec:\n    data: { <<: *shared, b: [x, 0x1F], c: "no", d: !!str no, e: y, f: 18446744073709551615 }`;
  t.deepEqual(
    read(text).documents[0]?.unquoted?.map(({ path, place }) => `${place} ${path.join('.')}`),
    ['f.yaml:1 a', 'f.yaml:4 b.1', 'f.yaml:4 f'],
  );
});

test('files that version 0.2.0 read are read in the same way, with a warning', (t) => {
  for (const [text, where, expected, warning] of [
    ['tags:\n  motto: “Always on”', 'f.yaml', { tags: { motto: '“Always on”' } }, /:2: the typographic quotes/],
    ['tags:\n  site: &site berlin', 'f.yaml', { tags: { site: 'berlin' } }, /:2: YAML reads &site as an anchor/],
    ['kind,id,name,tags.rack\nrouter,a,a,#N/A', 'f.csv', { tags: { rack: '#N/A' } }, /line 2: .*error of a formula/],
    ['kind,id,name,tags.a,tags.b\nrouter,a,#REF!,“x,y”', 'f.csv', { name: '#REF!', tags: { b: 'y”' } }, /line 2: /],
    ['name,cost\nShell,1\nAral,2\nTotal,7', 'f.csv', { name: 'Total', spec: { cost: 7 } }, /line 4: .*the total/],
  ] as const) {
    const { documents, notes } = read(text, where, 'router');
    t.like(documents.at(-1), expected);
    t.regex(notes.join(), warning);
  }
  t.throws(() => read('name,cost\na,1\nb,2\nTotal,3', 'f.csv', 'router'), { message: /line 4: "Total" looks like/ });
});
