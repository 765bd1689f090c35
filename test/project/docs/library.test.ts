import { readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { type Entity, isKnownEntity } from '../../../messaging/index.js';
import { checkoutRoot } from '../../support/checkout.js';

const read = (file: string): string => readFileSync(path.join(checkoutRoot, file), 'utf8');

test('the reference of the library names exactly its exports', (t) => {
  const cells = read('docs/reference/library.md').match(/^\| `[^|]+/gm) ?? [];
  const lists = read('messaging/index.ts').match(/(?<=^export (?:type )?\{)[^}]+/gm) ?? [];
  t.true(cells.length > 0);
  t.notRegex(read('messaging/index.ts'), /^export \*/m);
  t.deepEqual(cells.join().match(/\w+/g)?.sort(), `${lists.join()},`.match(/\w+(?=\s*,)/g)?.sort());
});

test('isKnownEntity accepts the known kinds, or only the given kind', (t) => {
  const rest = { id: 'a', name: 'a', version: 1, createdAt: 0, updatedAt: 0, tags: {}, spec: {} };
  const entities: Entity[] = ['service', 'future', 'router'].map((kind) => ({ kind, ...rest }));
  t.deepEqual(entities.map(isKnownEntity), [true, false, true]);
  t.deepEqual(
    entities.map((each) => isKnownEntity(each, 'router')),
    [false, false, true],
  );
  t.false(isKnownEntity(undefined));
});
