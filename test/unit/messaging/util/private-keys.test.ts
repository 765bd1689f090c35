/** What the mask hides, and what it must show. */
import test from 'ava';
import * as fc from 'fast-check';
import { withMaskedKeys } from '../../../../messaging/util/masks.js';
import { hasLiveLines } from '../../../../messaging/util/private-keys.js';
import { withoutKeys } from '../../../../messaging/util/secret-shapes.js';
import { testSeed } from '../../../support/seed.js';

const [begin, end] = ['-----BEGIN PRIVATE KEY-----', '-----END PRIVATE KEY-----'];
const dataLine = fc.uint8Array({ minLength: 48, maxLength: 48 }).map((bytes) => Buffer.from(bytes).toString('base64'));
const data = fc.array(dataLine, { minLength: 1, maxLength: 4 });

test('a commented block shows each line without its prefix, and hides the others', async (t) => {
  const blocks = fc.property(
    fc.constantFrom('# ', '  #', '; ', '\t// '),
    fc.constantFrom('\n', '\r\n'),
    fc.constantFrom(undefined, 'description ', 'bind :80 # '),
    data,
    fc.constantFrom('disabled', '  "deny"', 'allow all', 'x'.repeat(64)),
    fc.nat(),
    (prefix, lineEnd, opening, lines, live, place) => {
      fc.pre(!opening?.includes('#') || prefix.includes('#'));
      const commented = [(opening ?? prefix) + begin, ...[...lines, end].map((line) => prefix + line)];
      const text = commented.toSpliced(1 + (place % (lines.length + 1)), 0, live).join(lineEnd);
      const shown = withMaskedKeys(text);
      t.true(shown.split(lineEnd).includes(live), shown);
      t.false(
        lines.some((line) => shown.includes(line)),
        shown,
      );
      t.deepEqual([text, commented.join(lineEnd)].map(hasLiveLines), [true, false]);
    },
  );
  await t.notThrowsAsync(fc.assert(blocks, { seed: testSeed() }));
});

test('the prefix of another kind of comment does not hide a line', (t) => {
  t.regex(withMaskedKeys(`# ${begin}\n# ${'A'.repeat(64)}\n; disabled\n# ${end}`), /\n; disabled\n/);
});

test('a key stays masked after a comment, on one commented line, and if its base64 begins with slashes', (t) => {
  const line = `//${'A'.repeat(62)}`;
  for (const text of [`# key\n${begin}\n${line}\n${end}`, `# key = "${begin}\\n${line}\\n${end}"`])
    t.notRegex(withMaskedKeys(text), /AAAA/);
});

test('the secret key of age is hidden in plans and in errors', async (t) => {
  const keys = fc.stringMatching(/^AGE-SECRET-KEY-(PQ-)?1[02-9AC-HJ-NP-Z]{58}$/);
  const texts = fc.property(keys, fc.constantFrom('', '# key\n', '"\\n', '%0A'), (key, before) => {
    t.regex(withMaskedKeys(`${before}${key}\nnext`), /\[private key \w{12}\]\nnext$/);
    t.is(withoutKeys(before + key, '?'), `${before}?`);
  });
  await t.notThrowsAsync(fc.assert(texts, { seed: testSeed() }));
});
