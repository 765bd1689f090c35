/**
 * Tables of routers and services, as spreadsheets save them. They are parsed, or refused with the line and a
 * correction.
 */
import test from 'ava';
import * as fc from 'fast-check';
import { isSame } from '../../../../console/change/reconcile/import-plan.js';
import { makeExport, writeExport } from '../../../../console/model-files/export-file.js';
import { readTable } from '../../../../console/model-files/table.js';
import { isTable } from '../../../../console/model-files/table-header.js';
import type { Entity } from '../../../../messaging/index.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { drawn } from '../../../support/texts.js';

const rows = [
  ['Name', 'Role Attributes', 'cost', 'disabled', 'tags.site', 'Bemerkung'],
  ['0815', 'north, public', '5', 'no', 'Zürich', 'alt'],
  ['edge-2', '', '', 'TRUE', '01067', ''],
];
const saved = (separator: string, quoted = /[\s,;]/): string =>
  rows.map((row) => row.map((cell) => (quoted.test(cell) ? `"${cell}"` : cell)).join(separator)).join('\n');
const read = (text: string, kind?: string) => readTable(text, 'routers.csv', kind);

test('a table may use commas, semicolons or tabs, a title and empty rows, and its column mapping is reported', (t) => {
  const plain = read(saved(','), 'router');
  t.deepEqual(
    plain.wanted.map(({ kind, id, name, tags, spec }) => ({ kind, id, name, tags, spec })),
    [
      {
        kind: 'router',
        id: '0815',
        name: '0815',
        tags: { site: 'Zürich' },
        spec: { roleAttributes: ['north', 'public'], cost: 5, disabled: false },
      },
      { kind: 'router', id: 'edge-2', name: 'edge-2', tags: { site: '01067' }, spec: { disabled: true } },
    ],
  );
  t.true(plain.notes.includes('column "Role Attributes" is imported as roleAttributes'));
  t.true(plain.notes.includes('column "Bemerkung" is ignored; to import it as a tag, rename it to tags.Bemerkung'));
  for (const text of [
    saved(';'),
    saved('\t'),
    saved(',', /./),
    `Unsere Router, Stand 2026;;;\n\n${saved(';')}\n;;;;;\n\n`,
    saved(',').replace('0815', '="0815"').replace('01067', "'01067"),
  ])
    t.like(
      read(text, 'router').wanted,
      plain.wanted.map(({ line: _line, ...entity }) => entity),
      text,
    );
  t.true(isTable(saved(';')));
  t.false(isTable('kind: router\nname: a, id\n'));
});

test('quoted column titles may contain separators and line breaks, and cells may contain quotes', (t) => {
  const specs = (text: string) => read(text, 'router').wanted.map(({ name, spec }) => [name, spec]);
  const expected = [['edge-1', { disabled: false, noTraversal: true }]];
  t.deepEqual(specs('name,"Street, city",disabled,noTraversal\nedge-1,"Main St, Bonn",no,yes'), expected);
  t.deepEqual(specs('name;"Street;\ncity";disabled;noTraversal\nedge-1;19" rack;no;yes'), expected);
  t.deepEqual(specs('name, "Street, city", disabled, noTraversal\nedge-1, "Main St, Bonn", no, yes'), expected);
  t.deepEqual(specs('name\tnote\tcost\tdisabled\tnoTraversal\nedge-1\t\t\tno\tyes'), expected);
  t.is(read('name\n"""a"" b"', 'service').wanted[0]?.name, '"a" b');
});

test('a repeated header is skipped and reported, and unambiguous numbers are parsed', (t) => {
  const { wanted, notes } = read('name;cost\na;12 000\nName;Cost\nb;5,0\nc;7.00', 'router');
  t.deepEqual(
    wanted.map(({ spec }) => spec['cost']),
    [12_000, 5, 7],
  );
  t.true(notes.includes('line 3: the header is repeated, and skipped'));
  t.regex(
    `${read('name,street,disabled\na,x,no\nb,yes', 'router').notes}`,
    /line 3: there are fewer cells than columns/,
  );
  t.is(read('kind,id,name\nservice,id,name\nservice,total,total').wanted.length, 2, 'rows with a kind are entities');
});

test('an invalid or ambiguous row is refused with its line', (t) => {
  const refused = (text: string, kind?: string): string => {
    const error = t.throws(() => read(text, kind), { instanceOf: QuorateError });
    return `${error?.message} | ${error?.remedy}`;
  };
  t.regex(refused(saved(',')), /line 1: no column gives the kind of the rows \| .*--kind router/);
  t.regex(refused('kind,name,cost\nrouter,a,5\nservice,b,5'), /line 3: a service has no cost/);
  t.regex(refused('kind,name,cost\nrouter,a,"1,5 km"'), /line 2: cost is "1,5 km" \| Write a whole number/);
  t.regex(refused('kind,name\nrouter,a\n\nrouter,a'), /line 4: line 2 already has a router with the id a/);
  t.regex(refused('kind,name\nrouter,"a\nrouter,b'), /line 2: a quote is not closed/);
  t.regex(refused('kind,name\nrouter,a,b'), /"b" has no column/);
  t.regex(refused('kind,id,name\nrouter,a b,c'), /"a b" cannot be the id of a router/);
  t.regex(refused('a,b\n1,2'), /has no header/);
  for (const cost of ['01.000', '001,000', '+01.000'])
    t.regex(refused(`name;cost\na;${cost}`, 'router'), /line 2: cost .* ambiguous.* 1000 or 1\./);
  t.regex(refused('name;cost\na;1.000', 'router'), /line 2: cost is "1.000", which is ambiguous.* 1000 or 1\./);
  t.regex(refused('name,cost\na,"12,000"', 'router'), /line 2: cost is "12,000", which is ambiguous/);
  t.regex(refused('name,cost\na,1\n\ncost,name,disabled\n2,b,no', 'router'), /line 4: .* a second header/);
  t.regex(refused('name\na\nname\nb', 'router'), /line 3: .* a second header/);
  t.regex(refused('id,cost\nedge-1,5\nTotal,5', 'router'), /line 3: "Total" looks like a total/);
  t.regex(refused('name,cost\na,1\nb;2', 'router'), /line 3: this row is separated by semicolons/);
  t.regex(refused('name,cost\n# spare routers\na,1', 'router'), /line 2: .* a comment/);
  t.regex(refused('name,tags.sim\na,8.94902E+18', 'router'), /line 2: .* a spreadsheet has rounded/);
  t.regex(refused('name,note\na,"two\nlines"\n"b"c,', 'router'), /line 4: a quote is not closed, or text follows it/);
});

test('a column that nearly names a field, the name or a tag is refused, with the title that is read', (t) => {
  for (const [kind, written, meant, cell] of [
    ['router', 'config', 'configs', 'web'],
    ['router', 'Role Attribute', 'roleAttributes', 'edge'],
    ['router', 'disbaled', 'disabled', 'yes'],
    ['router', 'cots', 'cost', '5'],
    ['router', 'nmae', 'name', 'Berlin'],
    ['router', 'tgas.site', 'tags.site', 'berlin'],
    ['router', 'tag_site', 'tags.site', 'berlin'],
    ['config', 'data', 'data (JSON)', '{}'],
    ['config', 'data JSON', 'data (JSON)', '{}'],
  ]) {
    const error = t.throws(() => read(`id,${written}\na,\nb,${cell}`, kind), { instanceOf: QuorateError }, written);
    t.true(error.message.includes(`line 1: the column "${written}" resembles "${meant}"`), error.message);
    t.deepEqual(read(`id,${meant}\nb,${cell}`, kind).warnings, []);
    t.is(read(`id,x-${written}\nb,${cell}`, kind).wanted.length, 1);
  }
});

test('any one slip after the first letter of a field is refused', async (t) => {
  const field = fc.constantFrom('roleAttributes', 'disabled', 'cost', 'noTraversal', 'configs');
  await fc.assert(
    fc.property(field, fc.nat(), fc.constantFrom('', 'x', 'xy'), (title, place, slip) => {
      const at = 1 + (place % (title.length - 1));
      const written = title.slice(0, at) + slip.replace('y', title.charAt(at)) + title.slice(at + 1);
      t.throws(() => read(`name,${written}\na,1`, 'router'), { message: /resembles/ }, written);
    }),
    { seed: 1 },
  );
});

test('further columns pass if they are unrelated, empty, beside the field, or near a field of another kind', (t) => {
  const usual =
    'Host,Post,IP,Date,Data,Typ,Types,Game,External IP,Contact,Country,Comment,Tags,Tax.rate,Tag der Abnahme';
  for (const title of usual.split(',')) t.is(read(`id,${title}\na,1`, 'router').wanted.length, 1, title);
  t.is(read('name,Date\na,2026-01-05', 'config').wanted.length, 1);
  t.is(read('name,config\na,', 'router').wanted.length, 1);
  t.is(read('name,configs,config,cost,Costs\na,web,old,5,90 EUR', 'router').wanted.length, 1);
});

test('shifted cells, failed formulas, ruled lines and remarks do not become entities', (t) => {
  for (const [text, message] of [
    ['name,cost,tags.site\na,5,x\nb,1,000,', /line 3: the row has more cells than the header and other rows/],
    ['name,roleAttributes,notes,more\na,x,y,,\nb,z,,', /line 2: the row has more cells/],
    ['name,tags.a,tags.b\na,“x, y”', /line 2: typographic quotes/],
    ['name;cost\n#BEZUG!;1', /line 2: "#BEZUG!" is the error of a formula/],
    ['name,tags.region\na,south\nb,#N/A', /line 3: "#N\/A" is the error of a formula/],
    ['name,tags.site\n----,---------\na,x', /line 2: .* a ruled line/],
    ['name,cost\na,5\n(1 row)', /line 3: "\(1 row\)" looks like a total or a note/],
    ['name,cost\na,5\n,\nExported by Ann,\nPage 1,', /line 4: "Exported by Ann" looks like/],
    ['name,cost\na,5\nTotal (1),5', /line 3: "Total \(1\)" looks like/],
    [
      'name,note,disabled\na,"19 inch,yes\nb,ok,no\nc,rack 21",no',
      /line 2: a quote joins the text into one cell up to line 4/,
    ],
    ['Name,Standort\na,Bonn\nname,disabled\nb,no', /line 3: .* a second header, after the one in line 1/],
    ['name,note,disabled\na,"19 inch,yes\nb,ok\nc,rack 21",no', /line 2: a quote joins the text into one cell/],
    ['kind,name,note\nrouter,a,"19 inch\nrouter,b,21"', /line 2: a quote joins the text into one cell/],
    ['Name,Standort,Notiz\na,Bonn\n\nname,disabled\nb,no', /line 4: .* a second header/],
    ['name,tags.site\na,x\nName,Site\nb,y', /line 3: .* a second header/],
    ['name,tags.site\na,x\nSite,Name\ny,b', /line 3: .* a second header/],
  ] as const)
    t.throws(() => read(text, 'router'), { code: 'import-invalid', message }, text);
  for (const text of ['name,cost\na,1,\nb,2,', 'name,cost\nHall A,\nHall B,', 'name\na\n\nHall B', "name\na\n'#N/A"])
    t.is(read(text, 'router').wanted.length, 2, text);
});

test('a multi-line quoted cell is read with a warning, and neither a title nor the value ID is taken for a header', (t) => {
  const { wanted, warnings } = read('name,note,disabled\na,"one, two\nthree",yes\nb,,no', 'router');
  t.like(wanted, [{ spec: { disabled: true } }, { line: 4 }]);
  t.regex(`${warnings}`, /line 2: a quoted cell continues in the next lines/);
  t.like(read('Name,Ann\n\nname,tags.country\na,ID', 'router').wanted, [{ name: 'a', tags: { country: 'ID' } }]);
  for (const text of [
    'name,address\na,"Main St 5\nBerlin, Germany"',
    'name,cost,note\na,5,"Contact:\nAnn, Bob, Eve"',
    'Name,Ann Smith\nDate,2026-01-05\n\nname,cost\na,5',
    'Name,Router list,\n,,\nname,cost,disabled\na,5,no',
  ])
    t.like(read(text, 'router').wanted, [{ name: 'a' }], text);
  t.is(read(`name\n${"'".repeat(20_000)}a`, 'service').wanted.length, 1);
});

test('an invisible character does not hide a column, and a cell without a column title is named', (t) => {
  const { wanted, warnings } = read('name,,disabled\u200b\na,x,yes', 'router');
  t.deepEqual(wanted[0]?.spec, { disabled: true });
  t.deepEqual(warnings, ['line 2: a cell is ignored, because its column has no title']);
});

test('a CSV export contains no formula, keeps leading zeros, and is read back unchanged', (t) => {
  const entity = (kind: string, id: string, name: string, given: Partial<Entity> = {}): Entity => ({
    kind,
    id,
    name,
    version: 3,
    createdAt: 1,
    updatedAt: 2,
    tags: {},
    spec: { roleAttributes: [] },
    ...given,
  });
  const awkward = [
    '0815',
    '1.10',
    '=1+1',
    '+49 30',
    '-x',
    '@home',
    '1e5',
    'mar-1',
    'TRUE',
    '#N/A',
    '2026-01-02',
    "'t Hof",
    "'007",
    'a,"b";c',
  ];
  const entities = [
    ...awkward.map((name, at) => entity('service', `s${at}`, name, { tags: { note: name, empty: '' } })),
    entity('router', '01', 'Türöffner', {
      spec: { roleAttributes: ['a', 'b'], disabled: true, cost: 7, noTraversal: false },
    }),
    entity('policy', 'p', 'p', {
      spec: { type: 'Dial', semantic: 'AnyOf', identityRoles: ['#all'], serviceRoles: ['@s1'], routerRoles: [] },
    }),
  ];
  const head = {
    cluster: 'one',
    clusterId: null,
    exportedAt: '',
    softwareVersion: '',
    position: { timeline: { id: 't', epoch: 1 }, indexType: 'raft' as const, index: 42 },
  };
  const text = [...writeExport(makeExport(head, entities), 'csv')].join('');
  t.true(text.startsWith('\ufeffkind,id,name,'));
  t.notRegex(text, /(?:^|,|")[=+@-]/m);
  const back = read(text.slice(1).replaceAll('\r\n', '\n')).wanted;
  t.is(back.length, entities.length);
  for (const held of entities) {
    const wanted = back.find(({ kind, id }) => kind === held.kind && id === held.id);
    t.true(wanted !== undefined && isSame(wanted, held), `${held.name}: ${JSON.stringify(wanted)}`);
  }
});

test('the name that is advised for an ignored column makes it a tag', async (t) => {
  const property = fc.property(fc.stringMatching(/^Öffnung [a-z ()€#é]{0,150}x$/), (title) => {
    const [advised] = /tags\.\S+$/m.exec(read(`name,${title}\na,b`, 'router').notes.join('\n')) ?? [];
    return advised !== undefined && !read(`name,${advised}\na,b`, 'router').notes.join().includes('ignored');
  });
  await t.notThrowsAsync(fc.assert(property, drawn(50)));
});
