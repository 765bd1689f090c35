/** The pure parts of the output: tables, suggestions and typed confirmations. */
import test from 'ava';
import { parseSets, parseTags, unquotedInSets } from '../../../../console/change/flows/input.js';
import { editDistance, nearest } from '../../../../console/formats/suggest.js';
import { parseDocuments } from '../../../../console/model-files/entity-document.js';
import { cells } from '../../../../console/presentation/text.js';
import { type Column, renderTable } from '../../../../console/terminal/table.js';

interface Row {
  readonly name: string;
  readonly count: number;
  readonly note: string;
}

const columns: readonly Column<Row>[] = [
  { title: 'NAME', value: (row) => row.name, widthMin: 4 },
  { title: 'COUNT', value: (row) => String(row.count), align: 'right' },
  { title: 'NOTE', value: (row) => row.note, widthMin: 5, dropOrder: 1 },
];
const rows: readonly Row[] = [
  { name: 'ctrl1', count: 7, note: 'leads' },
  { name: '東京のコントローラ', count: 12345, note: 'a note that is rather long' },
];

test('a table written to a pipe is not truncated, and wide characters keep the columns aligned', (t) => {
  t.deepEqual(renderTable(rows, columns, null), [
    'NAME                COUNT  NOTE',
    'ctrl1                   7  leads',
    '東京のコントローラ  12345  a note that is rather long',
  ]);
});

test('a table is never wider than the terminal: columns are cut, then left out', (t) => {
  for (let width = 12; width <= 60; width += 1) {
    const lines = renderTable(rows, columns, width);
    for (const line of lines) t.true(cells(line) <= width, `${width}: ${line}`);
  }
  t.false(renderTable(rows, columns, 14)[0]?.includes('NOTE'));
  t.true(renderTable(rows, columns, 30)[0]?.includes('NOTE'));
});

test('each cell of a long table is computed once, even in a narrow terminal', (t) => {
  let made = 0;
  const counting = columns.map((column) => ({
    ...column,
    value: (row: Row) => {
      made += 1;
      return column.value(row);
    },
  }));
  const long = Array.from({ length: 1_000 }, (_, count) => ({ name: `router-${count}`, count, note: 'a'.repeat(80) }));
  renderTable(long, counting, 14);
  t.is(made, long.length * columns.length);
});

test('text from controllers cannot move the cursor', (t) => {
  const [, line = ''] = renderTable([{ name: 'a\u001b[2Jb\nc', count: 1, note: '' }], columns, null);
  // biome-ignore lint/suspicious/noControlCharactersInRegex: that is what is looked for
  t.notRegex(line, /[\u0000-\u001f]/);
});

test('the nearest word is suggested for a typo, and none if no word is similar', (t) => {
  t.is(nearest('statsu', ['status', 'snapshot']), 'status');
  t.is(nearest('xyzzy', ['status', 'snapshot']), undefined);
  t.is(nearest('lsit', ['init', 'list']), 'list');
  t.is(nearest('x'.repeat(1_000_000), ['status']), undefined);
  t.is(editDistance('ab', 'ba'), 1);
  t.is(editDistance('kitten', 'sitting'), 3);
});

test('--set parses keys as paths within the spec and values as YAML', (t) => {
  t.deepEqual(parseSets(['spec.port=8080', 'a.b=x', 'a.c=[1, two]', 'text="8080"', 'gone=null', 'empty=']), {
    port: 8080,
    a: { b: 'x', c: [1, 'two'] },
    text: '8080',
    gone: null,
    empty: '',
  });
  t.throws(() => parseSets(['port']), { message: '--set: "port" has no value' });
  t.throws(() => parseSets(['a=[1']), { message: /not valid YAML/ });
  for (const given of ['serviceRoles=["#web"] #db', 'cost=5 #000', 'data.colour=red #1'])
    t.throws(() => parseSets([given]), { message: /YAML reads #\w+ as a comment/ });
  for (const text of [
    '%h %l',
    '&co Ltd',
    '|',
    '>5',
    '---',
    '--- x',
    '...',
    'one line\n',
    '\none line\r\n\n',
    '%h %l\n',
    '>5\n',
    '-----BEGIN X-----\nMII\n-----END X-----\n',
  ])
    t.deepEqual([parseSets([`data.a=${text}`]), unquotedInSets([`data.a=${text}`])], [{ data: { a: text } }, []]);
  t.deepEqual(parseSets(['data.a="red #1"', 'data.b=red#1', 'data.c=x: 1 # note\ny: 2']), {
    data: { a: 'red #1', b: 'red#1', c: { x: 1, y: 2 } },
  });
  t.deepEqual(parseSets(['cost=05\n', 'data.a=5\n', 'data.b="x"\n']), { cost: 5, data: { a: 5, b: 'x' } });
  t.throws(() => parseSets(['__proto__.x=1']), { message: /not a path/ });
});

test('--tag sets a tag, sets it to an empty value, or removes it', (t) => {
  t.deepEqual(parseTags(['a=1', 'b=', 'c-', 'd=x-']), { a: '1', b: '', c: null, d: 'x-' });
});

test('an entity file is parsed into documents with tags as text, and an error names the invalid field', (t) => {
  const documents = parseDocuments(
    'kind: service\nname: a\ntags: {n: 1}\n---\n{"kind":"service","name":"b"}\n---\n',
    'x.yaml',
  );
  t.deepEqual(documents, [
    { kind: 'service', name: 'a', spec: undefined, tags: { n: '1' }, line: 1 },
    { kind: 'service', name: 'b', tags: undefined, spec: undefined, line: 5 },
  ]);
  t.throws(() => parseDocuments('kind: 5', 'x.yaml'), { message: /^x\.yaml:1: kind: / });
  t.throws(() => parseDocuments('nmae: a', 'x.yaml'), { message: /nmae/ });
  t.throws(() => parseDocuments('', 'x.yaml'), { message: 'x.yaml is empty' });
});
