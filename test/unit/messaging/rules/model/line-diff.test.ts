/** A plan shows every changed line of a text, or counts it. */
import assert from 'node:assert/strict';
import test from 'ava';
import { applyPatch } from 'diff';
import * as fc from 'fast-check';
import { restoredEntities } from '../../../../../console/presentation/restored-entities.js';
import { clean } from '../../../../../console/presentation/text.js';
import { isTextChange, lineDiff, splitAtTexts } from '../../../../../messaging/rules/model/line-diff.js';
import { visibleLine } from '../../../../../messaging/util/escapes.js';
import { drawn, fileLine } from '../../../../support/texts.js';

const diffOf = (before: string, after: string, max?: number) => lineDiff({ field: 'conf', before, after }, max).lines;
const shortText = fc
  .array(fc.constantFrom('a\n', 'b\n', 'c\n', '}\n', '\n', 'd'), { maxLength: 40, size: 'max' })
  .map((lines) => lines.join(''));

test('the diff turns the old text into the new one, and a shortened diff counts the rest', async (t) => {
  const changedIn = (lines: readonly string[]) => lines.filter((line) => /^[+-]/.test(line)).length;
  const property = fc.property(shortText, shortText, fc.nat(10), (before, after, max) => {
    const whole = diffOf(before, after);
    assert.equal(applyPatch(before, whole.join('\n')), after);
    const part = diffOf(before, after, max);
    assert.equal(changedIn(part) + Number(/^… and (\d+)/.exec(part.at(-1) ?? '')?.[1] ?? 0), changedIn(whole));
  });
  await t.notThrowsAsync(async () => fc.assert(property, drawn(500)));
});

test('lines that differ look different on a terminal', async (t) => {
  const lines = [...new Set(await fc.sample(fileLine, drawn(20_000)))];
  const shown = lines.map(visibleLine);
  t.deepEqual(
    shown.filter((line) => clean(line).trimEnd() !== line),
    [],
  );
  t.is(new Set(shown).size, lines.length);
});

test('changes of whitespace and of line ends are visible', (t) => {
  t.deepEqual(diffOf('\ta\nb\nc\n', '  a \nb\r\nc'), [
    '@@ -1,3 +1,3 @@',
    '-\\ta',
    '-b',
    '-c',
    '+  a·',
    '+b\\r',
    '+c',
    '\\ No newline at end of text',
  ]);
});

test('a text is found within a new map, a longer list, and a value of another type', (t) => {
  const changes = splitAtTexts({
    field: 'data',
    before: { list: ['a\n'], port: 1 },
    after: { list: ['a\n', 'b\n'], port: 'c\n', tls: { key: 'd\n' } },
  });
  t.deepEqual(
    changes.filter(isTextChange).map(({ field }) => field),
    ['data.list.1', 'data.port', 'data.tls.key'],
  );
  t.deepEqual(
    changes.filter((each) => !isTextChange(each)),
    [{ field: 'data.port', before: 1, after: undefined }],
  );
});

test('a large block that has moved does not mark the whole text as changed', async (t) => {
  const blocks = Array.from({ length: 1_500 }, (_, at) => `server ${at} {\n}\n`);
  const after = [...blocks.slice(250), ...blocks.slice(0, 250)].join('');
  t.regex(lineDiff({ field: 'conf', before: blocks.join(''), after }).summary, /^\+50[01] -50[01] lines$/);
  const shuffled = fc.shuffledSubarray(blocks.slice(0, 150)).map((some) => some.join(''));
  await fc.assert(
    fc.property(shuffled, shuffled, (was, is) => applyPatch(was, diffOf(was, is).join('\n')) === is),
    drawn(30),
  );
});

test('a restore says that its list is cut', (t) => {
  const entities = Array.from({ length: 100 }, (_, at) => ({
    type: 'updated' as const,
    kind: 'config',
    name: `c${at}`,
  }));
  t.regex(restoredEntities({ entities }).at(-1)?.text ?? '', /only 100/);
  t.regex(restoredEntities({ entities: entities.slice(1) })[99]?.text ?? '', /^`quorate diff -f SNAPSHOT` shows/);
});
