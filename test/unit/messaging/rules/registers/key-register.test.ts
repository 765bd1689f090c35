/** The rules of the register of keys, one condition at a time. */
import test from 'ava';
import {
  asRestored,
  changedEntries,
  isValidKey,
  keyStateOf,
  mergeEntries,
  nextOrder,
} from '../../../../../messaging/rules/registers/key-register.js';
import type { KeyEntry } from '../../../../../messaging/wire/schemas/keys.js';
import { keyEntryOf } from '../../../../ui/console/scenes.js';

type Fields = Partial<KeyEntry>;
const entry = (publicKey: string, fields: Fields): KeyEntry =>
  keyEntryOf('router', 'edge', { publicKey, kind: 'key', generation: 1, serial: 1, account: 'A', ...fields });
const ended = { identityRevokedAt: 5 };
const enrolled = { enrolled: true } as const;
const token = { kind: 'token' } as const;

const rows: readonly (readonly [name: string, first: Fields, second: Fields, state: string])[] = [
  ['a revocation of its generation', {}, ended, 'revoked'],
  ['a revocation of a later generation', {}, { ...ended, generation: 3 }, 'revoked'],
  ['a revocation of an earlier generation', {}, { ...ended, generation: 0 }, 'valid'],
  ['a revocation in another account', {}, { ...ended, account: 'B' }, 'valid'],
  ['a revocation without an account', {}, { ...ended, account: undefined }, 'revoked'],
  ['a revocation, if it has no account itself', { account: undefined }, ended, 'revoked'],
  ['a revocation of another name', {}, { ...ended, name: 'other' }, 'valid'],
  ['a revocation of another role', {}, { ...ended, role: 'controller' }, 'valid'],
  ['a revocation of one other key', {}, { revokedAt: 5 }, 'valid'],
  ['a revocation, if it is a token', token, ended, 'revoked'],
  ['a later key, if it was enrolled', enrolled, {}, 'replaced'],
  ['a later key, if it was issued by hand', {}, {}, 'valid'],
  ['a later key of an earlier generation', enrolled, { generation: 0 }, 'valid'],
  ['a later key of another account', enrolled, { account: 'B' }, 'valid'],
  ['a key with the same serial', enrolled, { serial: 1 }, 'valid'],
  ['a later token, if it is a key', enrolled, token, 'valid'],
  ['a later token, if it is a token', token, token, 'replaced'],
  ['a copy of itself from before its revocation', { revokedAt: 5 }, { publicKey: 'first', serial: 1 }, 'revoked'],
  [
    'a copy of itself from before its use',
    { ...token, spentAt: 5 },
    { ...token, publicKey: 'first', serial: 1 },
    'spent',
  ],
  ['its expiry', { expiresAt: 10 }, {}, 'expired'],
  ['its refusal', { refusedAt: 5 }, {}, 'revoked'],
];

for (const [name, first, second, state] of rows)
  test(`an entry is ${state} after ${name}`, (t) => {
    const [one, other] = [[entry('first', first)], [entry('second', { serial: 2, ...second })]];
    for (const merged of [mergeEntries(one, other), mergeEntries(other, one)]) {
      t.deepEqual(
        merged.filter(({ publicKey }) => publicKey === 'first').map((each) => keyStateOf(each, 10)),
        [state],
      );
      t.deepEqual(changedEntries(merged, [...one, ...other]), []);
    }
  });

test('the key after a revocation has a later generation, and every key has a later serial', (t) => {
  t.deepEqual(nextOrder([entry('a', { serial: 4 }), entry('b', {})]), { generation: 1, serial: 5 });
  t.deepEqual(nextOrder([entry('a', ended), entry('b', {})]), { generation: 2, serial: 2 });
});

test('a restored copy keeps its keys, and withdraws its unused tokens', (t) => {
  const restored = [{}, token, { revokedAt: 5 }].map((fields) => asRestored(entry('a', fields)));
  t.deepEqual(
    restored.map((each) => keyStateOf(each, 10)),
    ['valid', 'replaced', 'revoked'],
  );
  t.deepEqual(restored.map(isValidKey), [true, false, false]);
});
