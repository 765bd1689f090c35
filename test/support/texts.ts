/** Draws texts as files really are. */
import * as fc from 'fast-check';
import { testSeed } from './seed.js';

const indentation = fc.constantFrom('', '', ' ', '  ', '        ', '\t', '\t\t', ' \t');
const indicators =
  '--- ... - ? : # #web | |+ >- &a *a ! !!str !file %YAML @ ` { } [ ] , << = ~ null yes 0815 1.10 " \' \\ \\t \\n'.split(
    ' ',
  );
const word = fc.oneof(
  fc.constantFrom('listen 80;', 'server {', 'key: value', 'kind: router', 'a,b;c', '=SUM(A1)', '$host'),
  fc.constant('# This remark is longer than eighty characters, as many lines of a real configuration are.'),
  fc.constantFrom(...indicators),
  fc.constantFrom(
    'é',
    'e\u0301',
    '日本',
    '👍🏽',
    '“a”',
    '·',
    '\u00a0',
    '\ufeff',
    '\u2028',
    '\u0085',
    '\u001b[2J',
    '\f',
    '\r',
  ),
);

export const fileLine = fc
  .tuple(indentation, fc.array(word, { maxLength: 3 }), fc.constantFrom('', '', '', ' ', '  ', '\t'))
  .map(([indent, words, trailing]) => indent + words.join(' ') + trailing);

/** Most texts have no control character, because those are always quoted, which hides the faults of other styles. */
export const fileText = fc
  .tuple(fc.array(fileLine, { maxLength: 8 }), fc.constantFrom('\n', '\n', '\n', '\r\n'), fc.nat(2), fc.nat(3))
  .map(([lines, end, finalEnds, rarity]) => {
    const kept = rarity === 0 ? lines : lines.map((line) => line.replaceAll(/(?!\t)[\p{Cc}\u2028]/gu, ''));
    return kept.join(end) + end.repeat(finalEnds);
  });

export const drawn = (numRuns: number) => ({ seed: testSeed(), numRuns });
