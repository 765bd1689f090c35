/** Which writes of a private key are refused. */
import { generateKeyPairSync } from 'node:crypto';
import test from 'ava';
import { privateKeyFindings } from '../../../../../console/change/write/private-keys.js';

const newKey = (): string => String(generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }));
const [key, other] = [newKey(), newKey()];
const config = (data: unknown, tags = {}) => ({ kind: 'config', name: 'tls', tags, spec: { data } });
const allowing = (value: string) => ({ 'allow-private-keys': value });

for (const [title, before, after, expected] of [
  ['no key', null, config('text'), ''],
  ['a key in a new config', null, config(key), 'refused'],
  ['a first key', config('text'), config(key), 'refused'],
  ['another key', config(key), config(other), 'refused'],
  ['a second key', config(key), config([key, other]), 'refused'],
  ['a key in a tag', null, config('text', { key }), 'refused'],
  ['the same key beside new text', config(key), config({ moved: `# new\n${key.replaceAll('\n', '\r\n')}` }), 'warned'],
  ['a removed key', config(key), config('text'), ''],
  ['a key with the tag', null, config(key, allowing('true')), ''],
  ['a key with the tag turned off', config('', allowing('true')), config(key, allowing('false')), 'refused'],
  [
    'a commented key with a live line',
    null,
    config(key.replaceAll(/^/gm, '# ').replace('\n# -----END', '\ndisabled$&'), allowing('true')),
    'warned',
  ],
] as const)
  test(`${title}: ${expected || 'accepted'}`, (t) => {
    const outcomes = (isReturn: boolean) =>
      privateKeyFindings([{ before, after }], isReturn).map((each) =>
        typeof each === 'string' ? 'warned' : 'refused',
      );
    t.is(outcomes(false).join(), expected);
    t.false(outcomes(true).includes('refused'), 'what was stored may return');
  });
