import test from 'ava';
import * as fc from 'fast-check';
import { messageBytesMax, storedMessage } from '../../../../messaging/wire/change-message.js';
import { drawn } from '../../../support/texts.js';

test('a message is one whole line within its limit, and a short line stays as it is', async (t) => {
  const property = fc.property(
    fc.string({ unit: fc.constantFrom('a', ' ', 'é', '😀', '€', '\n', '\r'), size: 'large' }),
    fc.nat(250),
    (end, length) => {
      const given = `${'x'.repeat(length)}${end}`;
      const stored = storedMessage(given) ?? '';
      t.true(Buffer.byteLength(stored) <= messageBytesMax && stored.isWellFormed() && given.includes(stored));
      t.notRegex(stored, /[\r\n]/);
      if (/^[^\r\n]*x[^\r\n]*$/.test(given) && Buffer.byteLength(given) <= messageBytesMax) t.is(stored, given);
    },
  );
  await fc.assert(property, drawn(300));
});
