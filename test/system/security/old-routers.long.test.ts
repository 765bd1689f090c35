/** Enrolment and rotation on a router whose servers and authority have changed since it was set up. */
import { mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import ava from 'ava';
import { makeAuthority } from '../../../console/auth/certificates/certificate.js';
import { decodeToken, encodeToken } from '../../../console/auth/enrolment/token.js';
import { laterAuthority } from '../../../messaging/nats/credentials/authority-renewal.js';
import { replacedKeysIn } from '../../../messaging/rules/registers/key-register.js';
import type { KeyEntry } from '../../../messaging/wire/schemas/keys.js';
import { callQuorate } from '../../support/cli.js';
import { hasLoopbackHosts } from '../../support/operator-mode.js';
import { reservePort } from '../../support/ports.js';
import { startQuorate } from '../../support/process.js';
import { accepted, copyOf, enrol, refused, tokenFor, trials, world } from './operator-world.js';

const test = hasLoopbackHosts ? ava.serial : ava.serial.skip;
const rotate = (config: string) => callQuorate(['router', 'rotate', '--config', config]);

ava('only the predecessor of an unconfirmed key is kept', (t) => {
  const key = (serial: number, more: Partial<KeyEntry>): KeyEntry => ({
    role: 'router',
    name: 'r',
    kind: 'key',
    enrolled: true,
    publicKey: `U${serial}`,
    generation: 0,
    issuedAt: 0,
    serial,
    ...more,
  });
  const rows: readonly (readonly [Partial<KeyEntry>, readonly number[]])[] = [
    [{}, [1, 2]],
    [{ needsConfirmation: true }, [1]],
    [{ needsConfirmation: true, confirmedAt: 1 }, [1, 2]],
    [{ needsConfirmation: true, name: 'other' }, [1, 2]],
  ];
  for (const [newest, expected] of rows) {
    const { revocable } = replacedKeysIn([key(1, { replacedAt: 1 }), key(2, { replacedAt: 1 }), key(3, newest)]);
    t.deepEqual(
      revocable.map(({ serial }) => serial),
      expected,
    );
  }
});

test('a push keeps the only key of a router whose rotation was interrupted', async (t) => {
  t.timeout(240_000);
  const { auth } = await world();
  const { config, creds } = await enrol(await tokenFor('halfway'));
  const first = copyOf(creds);
  // The router cannot write the key that the leader has recorded.
  mkdirSync(`${creds}.next`);
  t.not((await rotate(config)).code, 0);
  t.regex((await auth('push')).stdout, /the old key of halfway stays valid/);
  t.deepEqual(await trials(creds), accepted);
  rmdirSync(`${creds}.next`);
  t.like(await rotate(config), { code: 0 });
  t.like(JSON.parse((await auth('push', '--json')).stdout), { replacedKeys: 1 });
  t.deepEqual([await trials(first), await trials(creds)], [refused, accepted]);
});

test('the first token and a rotation use the learned servers, and keep a renewed authority', async (t) => {
  t.timeout(240_000);
  const { auth } = await world();
  const token = decodeToken(await tokenFor('aged'));
  const { config, directory } = await enrol(encodeToken(token));
  const router = await startQuorate(['router', '--config', config]);
  await router.waitForLog('live');
  await router.stop();
  await auth('certificate', '--authority');
  const renewed = decodeToken(await tokenFor('young')).authority;
  t.not(renewed, token.authority);
  const file = path.join(directory, 'ca.pem');
  writeFileSync(file, renewed);
  const servers = [`tls://127.0.0.1:${await reservePort()}`];
  t.like(await enrol(encodeToken({ ...token, servers }), directory), { code: 0 });
  t.is(readFileSync(file, 'utf8'), renewed);
  t.like(await rotate(config), { code: 0 });
  const other = makeAuthority('other', 0).certificate;
  t.deepEqual([laterAuthority(token.authority, renewed), laterAuthority(renewed, other)], [renewed, other]);
});
