/** The warnings about private keys that a plan shows. */
import { generateKeyPairSync, randomBytes } from 'node:crypto';
import test from 'ava';
import * as fc from 'fast-check';
import { privateKeyWarnings } from '../../../../console/write/key-warnings.js';
import { testSeed } from '../../../support/seed.js';

const { privateKey, publicKey } = generateKeyPairSync('ed25519');
const pem = String(privateKey.export({ type: 'pkcs8', format: 'pem' }));
const ecKey = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey;
const rsaKey = generateKeyPairSync('rsa', { modulusLength: 1024 }).privateKey;
const jwk = privateKey.export({ format: 'jwk' });
const raw = randomBytes(32).toString('base64');
const encoded = (text: string): string => Buffer.from(text).toString('base64');
const configOf = (data: unknown) => ({ kind: 'config', spec: { data } });
const warningsOf = (data: unknown): string => privateKeyWarnings([configOf(data)]).join('\n');

for (const [form, ...values] of [
  ['PEM', pem.split('\n').slice(0, 2), encodeURIComponent(pem)],
  ['PEM in base64', encoded(pem), encoded(pem).match(/.{1,30}/g)],
  ['a key file in base64', encoded(`[Interface]\nPrivateKey = ${raw}\n`)],
  [
    'WireGuard',
    `[Interface]\nPrivateKey = ${raw}\n`,
    `option private_key '${raw}'`,
    { presharedKey: raw },
    `wg0:\n  mode: wireguard\n  key: ${raw}\n`,
  ],
  ['JWK', jwk, JSON.stringify(jwk, null, 1), `kty: OKP\nd: ${jwk.d}\n`, { kty: 'oct', k: jwk.d }],
  [
    'DER in base64',
    ...[privateKey, ecKey, rsaKey].map((key) => key.export({ type: 'pkcs8', format: 'der' }).toString('base64')),
    ecKey.export({ type: 'sec1', format: 'der' }).toString('base64'),
    rsaKey.export({ type: 'pkcs1', format: 'der' }).toString('base64'),
  ],
  ["OpenSSL's text", `ED25519 Private-Key:\npriv:\n    ${'0a:'.repeat(15)}\n`],
  ['PuTTY', `PuTTY-User-Key-File-3: ssh-ed25519\nPrivate-Lines: 1\n${raw}\n`],
  ['OpenVPN', '-----BEGIN OpenVPN Static key V1-----\n00ff', '-----BEGIN OpenVPN tls-crypt-v2 client key-----\nAA'],
] as const)
  test(`a key that is added or removed gets a warning with its form: ${form}`, (t) => {
    for (const value of values)
      for (const data of [value, { deep: [value] }, JSON.stringify({ value })]) {
        t.regex(
          warningsOf(data),
          new RegExp(`no secret store.*cannot be masked \\(${form}[,)]`, 's'),
          JSON.stringify(data),
        );
        t.regex(privateKeyWarnings([], [configOf(data)]).join(), /^a private key in this change cannot be masked/);
      }
  });

test('PEM in base64 is found at any offset, and with any length of lines', async (t) => {
  const texts = fc.property(fc.string(), fc.integer({ min: 4, max: 200 }), (before, width) =>
    warningsOf(encoded(before + pem).replaceAll(new RegExp(`.{${width}}`, 'g'), '$&\n  ')).includes('PEM in base64'),
  );
  await t.notThrowsAsync(fc.assert(texts, { seed: testSeed() }));
});

test('public keys get no warning, and a masked key only the one about its storage', (t) => {
  const spki = String(publicKey.export({ type: 'spki', format: 'pem' }));
  for (const data of [spki, encoded(spki), publicKey.export({ format: 'jwk' }), `PublicKey = ${raw}`])
    t.is(warningsOf(data), '');
  t.regex(warningsOf({ pem }), /^1 config of this change holds a private key[^\n]*$/);
});

test('a live line in a commented key gets a warning', (t) => {
  t.regex(warningsOf(pem.replaceAll(/^/gm, '# ').replace('\n# -----END', '\ndisabled$&')), /has lines that are not/);
});
