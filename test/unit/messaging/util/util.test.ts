import { readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { replaceFile, replaceFileSync } from '../../../../messaging/files/atomic-file.js';
import { boundedCache, sizedCache } from '../../../../messaging/util/caches.js';
import { cached } from '../../../../messaging/util/memoize.js';
import { type PollClock, pollUntil, retryWhile } from '../../../../messaging/util/poll.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';

/** A clock on which each pause ends at once, and advances the time by its length. */
function skippingClock(): PollClock {
  let nowMs = 0;
  return {
    monotonicMs: () => nowMs,
    after(delayMs, call) {
      nowMs += delayMs;
      call();
    },
  };
}

for (const replace of [replaceFile, replaceFileSync]) {
  test(`${replace.name} keeps the old file, and leaves no other, if the new contents fail`, async (t) => {
    const folder = temporaryDirectory();
    const path = join(folder, 'file');
    await replace(path, 'old', { mode: 0o640 });
    function* failing() {
      yield 'new';
      throw new Error('no more');
    }
    await t.throwsAsync(async () => replace(path, failing()), { message: 'no more' });
    t.is(readFileSync(path, 'utf8'), 'old');
    t.is(statSync(path).mode & 0o777, 0o640);
    t.deepEqual(readdirSync(folder), ['file']);
  });

  test(`${replace.name} does not write through a link in the place of its temporary file`, async (t) => {
    const folder = temporaryDirectory();
    writeFileSync(join(folder, 'other'), 'untouched');
    symlinkSync('other', join(folder, '.file.new'));
    await replace(join(folder, 'file'), 'new');
    t.is(readFileSync(join(folder, 'other'), 'utf8'), 'untouched');
    t.is(readFileSync(join(folder, 'file'), 'utf8'), 'new');
  });
}

test('a poll makes its last attempt at the deadline', async (t) => {
  const clock = skippingClock();
  const attempts: number[] = [];
  const look = (): undefined => void attempts.push(clock.monotonicMs());
  t.is(await pollUntil(look, { timeoutMs: 100, everyMs: 50, clock }), undefined);
  t.deepEqual(attempts, [0, 50, 100]);
  t.is(await pollUntil(() => 0, { timeoutMs: 0, everyMs: 50, clock }), 0);
});

test('a retry throws a lasting error at once, and the last transient one at the deadline', async (t) => {
  let attempts = 0;
  const work = () => Promise.reject(new Error(`attempt ${++attempts}`));
  const options = { timeoutMs: 100, everyMs: 50, clock: skippingClock() };
  await t.throwsAsync(
    retryWhile(work, () => false, options),
    { message: 'attempt 1' },
  );
  await t.throwsAsync(
    retryWhile(work, () => true, options),
    { message: 'attempt 4' },
  );
});

test('a bounded cache evicts the entry that was used longest ago, and reports only that', (t) => {
  const evicted: string[] = [];
  const map = boundedCache<string, number>(2, (key) => evicted.push(key));
  map.set('a', 1).set('b', 2).set('a', 3).set('c', 4);
  t.deepEqual(
    [...map.rentries()],
    [
      ['a', 3],
      ['c', 4],
    ],
  );
  t.deepEqual(evicted, ['b']);
});

test('a cache that is limited in bytes evicts its oldest entries, except those that were read', (t) => {
  const cache = sizedCache<number, number>(40_000, (value) => (value === 6 ? 50_000 : 10_000));
  for (const key of [1, 2, 1, 3, 1, 4, 1, 5, 6]) t.is(cached(cache, key, Number), key);
  t.deepEqual([...cache.rkeys()], [4, 1, 5]);
});
