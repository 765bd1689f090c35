/**
 * Writes the model at the given path quickly, and kills itself as soon as the checkpoint thread writes to that file. It prints
 * the last index that was reported as durable.
 */
import { statSync, writeSync } from 'node:fs';
import { SqliteModelStore } from '../../../node/storage/model/model-store.js';
import { writeBurst } from './model-store-contract.js';

const [path = ''] = process.argv.slice(2);
const store = new SqliteModelStore(path);
writeBurst(store);
writeSync(1, `${(await store.makeDurable())?.position.index}`);
for (;;) {
  writeBurst(store);
  // This thread writes nothing meanwhile, so only the other one can extend the file.
  const [{ size }, untilMs] = [statSync(path), performance.now() + 100];
  while (performance.now() < untilMs) if (statSync(path).size > size) process.kill(process.pid, 'SIGKILL');
}
