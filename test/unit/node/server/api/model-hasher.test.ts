/** A comparison that needs several rounds starts one hashing thread on each member. */
import test from 'ava';
import { ModelHasher } from '../../../../../node/server/api/model-hashes.js';
import type { ModelHash } from '../../../../../node/storage/model/hash-model.js';
import { HashQueue } from '../../../../../node/storage/model/hash-queue.js';
import { metaAt } from '../../../../core/storage/model-store-contract.js';
import { ManualClock } from '../../../../system/router/support/manual-clock.js';

const turn = () => new Promise(setImmediate);

/** One entry is applied while a thread starts. */
function busyMember() {
  const clock = new ManualClock();
  const replica = { appliedIndex: 1, whenApplied: () => () => {} };
  const threads: string[] = [];
  const queue = new HashQueue(async () => {
    const at = threads.push('ready') - 1;
    const { promise, resolve, reject } = Promise.withResolvers<ModelHash>();
    replica.appliedIndex += 1;
    return {
      result: promise,
      begin() {
        threads[at] = 'hashed';
        resolve({ sha256: 'hash' } as ModelHash);
        return true;
      },
      abandon() {
        threads[at] = 'ended';
        reject(new Error('abandoned'));
      },
    };
  });
  const storage = { prepareHash: () => queue.prepare(), model: { meta: () => metaAt(replica.appliedIndex) } };
  const hasher = new ModelHasher(storage, clock, () => replica);
  const ask = async (index?: number) => {
    const answer = hasher.hash({ index, waitMs: 250 });
    await turn();
    clock.advance(0);
    return (await answer).sha256;
  };
  return { ask, threads, clock, queue };
}

test('the thread that has missed an index serves the next round', async (t) => {
  const { ask, threads } = busyMember();
  t.deepEqual([await ask(1), await ask(2), threads], [null, 'hash', ['hashed']]);
});

test('without a next round, the thread ends', async (t) => {
  const { ask, threads, clock } = busyMember();
  await ask(1);
  clock.advance(2_000);
  t.deepEqual(threads, ['ended']);
});

test('the thread delays neither another request nor a replacement of the model', async (t) => {
  const { ask, threads, queue } = busyMember();
  t.deepEqual(await Promise.all([ask(1), ask()]), [null, 'hash']);
  await ask(3);
  (await queue.pause())();
  t.is(await ask(), 'hash');
  t.deepEqual(threads, ['ended', 'hashed', 'ended', 'hashed']);
});
