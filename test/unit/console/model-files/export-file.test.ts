/** An export file can be read back, and a truncated or changed one is noticed. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { parse } from 'yaml';
import { streamSource } from '../../../../console/change/input/import/read-source.js';
import {
  isExport,
  makeExport,
  parseFile,
  readExport,
  writeExport,
} from '../../../../console/model-files/export-file.js';
import { linesOfFile, linesOfText } from '../../../../console/model-files/export-stream.js';
import type { Entity } from '../../../../messaging/index.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';

const entity = (kind: string, id: string, given: Partial<Entity> = {}): Entity => ({
  kind,
  id,
  name: id,
  version: 1,
  createdAt: 1_700_000_000_000,
  updatedAt: 1_700_000_000_001,
  tags: {},
  spec: { roleAttributes: [] },
  ...given,
});
/** Names and values that a careless writer of YAML gets wrong. */
const awkward = [
  'no',
  '1e3',
  '0x1f',
  '---',
  '- a',
  '# c',
  'a: b',
  '"q"',
  "'s'",
  '{',
  '[',
  '%',
  '@',
  '|',
  '>',
  '~',
  'null',
  '2026-11-21',
  'ünïcode 東',
  'a\\nb',
];
const entities = [
  ...awkward.map((name, at) => entity('service', `s${at}`, { name, tags: { note: name }, version: at + 1 })),
  ...Array.from({ length: 1_200 }, (_, at) => entity('identity', `i${at}`)),
  entity('config', 'nested', {
    spec: {
      type: 't',
      data: { numbers: [1e-7, 0.1 + 0.2, 2 ** 53 - 1], texts: ['1.0', '1e5', ...awkward], '<<': { a: null } },
    },
  }),
  entity('identity', 'lines', { tags: { text: 'one\n--- two\n---\nthree: 3' } }),
];
const head = {
  cluster: 'one',
  clusterId: 'c-1',
  position: { timeline: { id: 't', epoch: 1 }, indexType: 'raft' as const, index: 42 },
  exportedAt: '2026-11-21T10:00:00.000Z',
  softwareVersion: '0.1.0',
};
const made = makeExport(head, entities);

for (const syntax of ['json', 'yaml'] as const) {
  const text = [...writeExport(made, syntax)].join('');

  test(`${syntax}: an export is read back unchanged`, (t) => {
    const documents = parseFile(text, 'f');
    t.true(isExport(documents));
    const back = readExport(documents, 'f');
    t.deepEqual(back.head, made.head);
    t.deepEqual(back.entities, made.entities);
    t.is(back.head.counts['service'], awkward.length);
  });

  test(`${syntax}: an export can be streamed entity by entity, and a modified export is refused`, (t) => {
    const streamed = (lines: string) => streamSource(linesOfText(lines), 'f');
    const back = [...(streamed(text.replaceAll('\n', '\r\n'))?.wanted ?? [])].map((each) => each.entity);
    t.deepEqual(back, [...made.entities]);
    t.throws(() => streamed(text.replace('ünïcode', 'unicode')), { message: /do not match its checksum/ });
    t.is(streamed(text.replace(/i77\b/, 'i78')), null, 'entities out of order are left to the other reader');
  });

  test(`${syntax}: the export of an empty model can be read back`, (t) => {
    const empty = [...writeExport(makeExport(head, []), syntax)].join('');
    t.deepEqual(readExport(parseFile(empty, 'f'), 'f').entities, []);
  });

  test(`${syntax}: a truncated or modified export is refused with the cause`, (t) => {
    const refused = (changed: string): string =>
      t.throws(() => readExport(parseFile(changed, 'f'), 'f'), { instanceOf: QuorateError })?.message ?? '';
    t.regex(refused(text.replace('ünïcode', 'unicode')), /do not match its checksum/);
    t.regex(refused(text.replace(/i77\b/, 'i78')), /do not match its checksum/);
    t.regex(refused(text.replace(/formatVersion"?: 1/, (found) => found.replace('1', '9'))), /format version 9/);
    t.regex(
      refused(syntax === 'json' ? text.slice(0, -500) : text.slice(0, text.lastIndexOf('---\n'))),
      /not valid JSON|is incomplete/,
    );
  });
}

test('a duplicate JSON key is refused with its line, also in an export', (t) => {
  const text = [...writeExport(made, 'json')].join('').replace('"id":"i0",', '"id":"i0","name":"other",');
  t.is(streamSource(linesOfText(text), 'f'), null);
  t.throws(() => parseFile(text, 'f'), { message: /^f:\d\d: the key "name" is given twice$/ });
  t.throws(() => parseFile('{"a":{"b":1,\n"\\u0062" :2}}', 'f'), { message: 'f:2: the key "b" is given twice' });
  t.notThrows(() => parseFile('{"a":{"a":"\\"a\\":{"},"b":[{"a":1},{"a":2}],"c":"a"}', 'f'));
});

test('a file is split into lines correctly across chunk boundaries', (t) => {
  const file = path.join(temporaryDirectory('lines'), 'file');
  const lines = Array.from({ length: 9_000 }, (_, at) => '東'.repeat(at % 97));
  writeFileSync(file, lines.join('\n'));
  t.deepEqual([...linesOfFile(file)], lines);
});

test('a JSON export is one standard document, and a YAML export begins with a header document', (t) => {
  const json: unknown = JSON.parse([...writeExport(made, 'json')].join(''));
  t.is((json as { entities: unknown[] }).entities.length, entities.length);
  const [first = ''] = writeExport(made, 'yaml');
  t.like(parse(first), { format: 'quorate-export', counts: made.head.counts });
});
