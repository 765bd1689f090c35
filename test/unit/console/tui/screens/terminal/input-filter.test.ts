/** Bytes from the terminal that are no key never act as one. */
import assert from 'node:assert/strict';
import test from 'ava';
import * as fc from 'fast-check';
import { InputFilter } from '../../../../../../console/tui/screens/terminal/input-filter.js';
import { waitMsFor } from '../../../../../../console/tui/screens/terminal/keyboard.js';
import { drawn } from '../../../../../support/texts.js';

const escaped = (texts: readonly string[]) => texts.map((text) => `\u001b${text}`);
const reports = escaped([
  ']11;rgb:1010/2020/3030\u0007',
  ']11;rgb:ff/ff/ff\u001b\\',
  '[?62;4c',
  '[M q>',
  '[M#\ufffd:',
  '[I',
  '[O',
  '[24;80R',
  '[32;81;30M',
  'P>|XTerm(390)\u001b\\',
  '[?2026;2$y',
]);
const keys = [
  'q',
  ':',
  '[',
  ']',
  'é',
  '\r',
  '\u0003',
  ...escaped(['[A', '[1;5C', '[6~', '[Z', 'OB', 'q', '[<0;81;30M', '[200~a\u001b[Ib\u001b[201~']),
];

test('only the keys remain, wherever the input is split', async (t) => {
  const property = fc.property(fc.array(fc.constantFrom(...reports, ...keys)), fc.array(fc.nat(60)), (parts, cuts) => {
    const filter = new InputFilter();
    const starts = [0, ...cuts].sort((a, b) => a - b);
    const passed = starts.map((from, at) => filter.take(parts.join('').slice(from, starts[at + 1])));
    assert.equal(passed.join(''), parts.filter((part) => keys.includes(part)).join(''));
  });
  await t.notThrowsAsync(fc.assert(property, drawn(2_000)));
});

test('after a lone Esc, the rest of a report is dropped, and typed keys are not', (t) => {
  for (const rest of [...reports.map((report) => report.slice(1)), 'q', '[', ']q', 'P']) {
    const filter = new InputFilter();
    t.is(filter.take('\u001b') + filter.expire(), '\u001b');
    t.is(filter.take(rest) + filter.expire(), reports.includes(`\u001b${rest}`) ? '' : rest);
  }
});

test('a report that breaks off swallows neither Ctrl-C nor later keys', (t) => {
  const filter = new InputFilter();
  t.is(filter.take('\u001b]11;rgb:10\u0003'), '\u0003');
  t.is(filter.take('\u001b]11;rgb:10') + filter.take(':add'), ':add');
  t.is(filter.take('\u001b]11;rgb:10') + filter.expire() + filter.take('q'), 'q');
});

test('the end of a report is awaited through a stall of several seconds', (t) => {
  for (const report of reports)
    for (let at = 3; at < report.length; at += 1) {
      const filter = new InputFilter();
      filter.take(report.slice(0, at));
      t.true(waitMsFor(filter.awaits ?? 'escape', false) > 5_000);
    }
});
