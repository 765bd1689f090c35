/** The buffer keeps changes that arrive early in order and without duplicates. Its holders do not affect each other. */
import test from 'ava';
import type { Change } from '../../../../../../messaging/clients/router/sync/change.js';
import { type ChangeBuffer, noChanges } from '../../../../../../messaging/clients/router/sync/change-buffer.js';
import { seededRandom } from '../../../../../support/random.js';

const change = (index: number): Change => ({
  position: { timeline: { id: 'a', epoch: 1 }, indexType: 'raft', index },
  previousIndex: index - 1,
  differences: [],
  removed: [],
});
const filled = (...indexes: readonly number[]): ChangeBuffer =>
  indexes.reduce((buffer, index) => buffer.with(change(index)), noChanges);
const indexesOf = (buffer: ChangeBuffer): readonly number[] => [...buffer].map(({ position }) => position.index);

test('the buffer sorts changes by index and drops duplicates, in whatever order they arrive', (t) => {
  t.deepEqual(indexesOf(filled(3, 5, 4, 5, 1, 3)), [1, 3, 4, 5]);
  const held = filled(3, 5);
  t.is(held.with(change(5)), held);
  t.is(held.with(change(3)), held);
  t.deepEqual(indexesOf(held.without(1)), [5]);
  t.is(held.without(2), noChanges);
});

test('a buffer is immutable: deriving another buffer from it does not change it', (t) => {
  const random = seededRandom(7);
  const made: { readonly buffer: ChangeBuffer; readonly indexes: readonly number[] }[] = [
    { buffer: noChanges, indexes: [] },
  ];
  for (let turn = 0; turn < 3_000; turn += 1) {
    const from = random.pick(made.slice(-40));
    if (random.chance(0.3)) {
      const count = random.between(0, 3);
      made.push({ buffer: from.buffer.without(count), indexes: from.indexes.slice(count) });
      continue;
    }
    const last = from.indexes.at(-1) ?? 0;
    const index = random.chance(0.8) ? last + random.between(1, 3) : random.between(1, last + 1);
    const indexes = [...new Set([...from.indexes, index])].toSorted((one, other) => one - other);
    made.push({ buffer: from.buffer.with(change(index)), indexes });
  }
  for (const { buffer, indexes } of made) {
    t.deepEqual(indexesOf(buffer), indexes);
    t.is(buffer.size, indexes.length);
  }
});
