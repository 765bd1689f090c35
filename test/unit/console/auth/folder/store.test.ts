import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { AuthStore } from '../../../../../console/auth/folder/store.js';
import { temporaryDirectory } from '../../../../support/temporary-directory.js';

for (const name of ['ca.key', 'nats/ca.pem'])
  test(`${name} is read like any text file: also in UTF-16, but not with zero bytes`, (t) => {
    const store = new AuthStore(temporaryDirectory('authority'));
    store.createAuthority('demo', Date.now());
    const authority = store.authority('demo');
    const file = path.join(store.directory, name);
    writeFileSync(file, `\ufeff${readFileSync(file, 'utf8')}`, 'utf16le');
    t.deepEqual(store.authority('demo'), authority);
    appendFileSync(file, Buffer.alloc(512));
    t.throws(() => store.authority('demo'), { message: new RegExp(`${name} contains zero bytes`) });
  });
