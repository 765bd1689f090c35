/** What root writes for a service, that service can read, and nobody else gains access. */
import test from 'ava';
import * as fc from 'fast-check';
import { keyAccess, mayRead, settingsAccess } from '../../../../messaging/files/service-access.js';
import { drawn } from '../../../support/texts.js';

const id = fc.integer({ min: 0, max: 3 });
const file = fc.record({ uid: id, gid: id, mode: fc.constantFrom(0o600, 0o400, 0o640, 0o660, 0o644, 0o666, 0o604) });
const account = fc.record({ uid: id, gids: fc.array(id, { minLength: 1, maxLength: 2 }) });

test('settings are readable for their service, with no wider mode, and a second installation changes nothing', async (t) => {
  const property = fc.property(file, account, (found, reader) => {
    const next = settingsAccess(found, reader);
    t.true(mayRead(next, reader));
    t.is(next.mode & ~found.mode, 0);
    t.deepEqual(settingsAccess(next, reader), next);
    if (reader.uid !== 0 && mayRead(found, reader)) t.like(next, { uid: found.uid, gid: found.gid });
  });
  await fc.assert(property, drawn(1_000));
});

test('a new key is readable for all who could read the earlier one, and otherwise only for the owner of its folder', async (t) => {
  const property = fc.property(fc.option(file, { nil: undefined }), file, account, (earlier, folder, reader) => {
    const couldRead = reader.uid === 0 || (earlier !== undefined && mayRead(earlier, reader));
    const canRead = mayRead(keyAccess(earlier, folder), reader);
    t.is(keyAccess(earlier, folder).mode & ~(earlier?.mode ?? 0o600), 0);
    if (couldRead || reader.uid !== folder.uid) t.is(canRead, couldRead);
    else if (earlier === undefined) t.true(canRead);
  });
  await fc.assert(property, drawn(1_000));
});
