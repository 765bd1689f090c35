import test from 'ava';
import { nextScope } from '../../../../console/auth/operator/router-scope.js';

const entry = (kind: 'key' | 'token', generation: number, scope?: 'own') => ({ kind, generation, serial: 0, scope });

for (const [title, held, wanted, expected] of [
  ['a first key', [], undefined, 'own'],
  ['a first key after an unused token for the whole model', [entry('token', 1)], undefined, 'own'],
  ['a first key for the whole model', [], 'whole', undefined],
  ['a later key of a router with its own part', [entry('key', 1, 'own')], undefined, 'own'],
  ['a later key of a router with the whole model', [entry('key', 1)], undefined, undefined],
  ['a key after a change of the scope', [entry('token', 2, 'own'), entry('key', 1)], undefined, 'own'],
  ['a narrowed key', [entry('key', 1)], 'own', 'own'],
] as const)
  test(`the scope of ${title}`, (t) => t.is(nextScope(held, wanted), expected));
