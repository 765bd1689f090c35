/** Tests that a stopping controller aborts its hashing thread, and that the thread ends immediately. */
import test from 'ava';
import { openStorage } from '../../../node/storage/index.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { begin } from './storage-contract.js';

test('ending the hashing abandons a prepared thread, and starts none for a waiting request', async (t) => {
  const directory = temporaryDirectory('hashing');
  const storage = openStorage({ clusterName: 'c', nodeId: 'n1', softwareVersion: 'test', now: () => 1, directory });
  await begin(storage);
  const prepared = await storage.prepareHash();
  const waiting = t.throwsAsync(storage.prepareHash(), { message: /stopping/ });
  await storage.endHashing();
  t.false(prepared.begin());
  await t.throwsAsync(prepared.result, { message: /did not start in time/ });
  await waiting;
  storage.close();
});
