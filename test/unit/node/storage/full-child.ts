/** Fills the given disk, and prints the responses of storage as JSON. See full-disk.test.ts. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { openStorage } from '../../../../node/storage/index.js';
import { entity } from '../../../core/storage/model-store-contract.js';
import { entry } from '../../../core/storage/raft-store-contract.js';
import { begin } from '../../../core/storage/storage-contract.js';

const [disk = ''] = process.argv.slice(2);
const ballast = join(disk, 'ballast');
writeFileSync(ballast, Buffer.alloc(4 << 20));
const directory = join(disk, 'data');
const open = () => openStorage({ clusterName: 'c', nodeId: 'n1', softwareVersion: 'test', now: Date.now, directory });
const storage = open();
await begin(storage);

/** Writes until a write is refused, and returns the refusal. */
function fill(write: (count: number) => void): { readonly written: number; readonly code: string } {
  for (let written = 0; ; written++) {
    try {
      write(written);
    } catch (error) {
      return { written, code: error instanceof QuorateError ? error.code : String(error) };
    }
  }
}

const append = () => {
  const index = storage.raft.lastIndex() + 1;
  storage.raft.persist({
    entries: [entry(index, 1, 'x'.repeat(20_000))],
    hardState: { term: 1, vote: 'n1', commit: index - 1 },
  });
};
const insert = (count: number) => {
  storage.model.transaction(() => storage.model.insert(entity('service', `s${count}`, 'x'.repeat(20_000) + count), []));
  storage.model.commit();
};

const log = fill(append);
const model = fill(insert);
const lastIndex = storage.raft.lastIndex();
const readable = storage.raft.entries(2, lastIndex + 1, 1 << 30)?.length === lastIndex - 1;
const entities = storage.model.countsByKind()['service'] ?? 0;
const snapshot = await storage.createSnapshot().then(
  () => 'written',
  (error: unknown) => (error instanceof QuorateError ? error.code : String(error)),
);
rmSync(ballast);
append();
insert(1_000);
const after = storage.raft.lastIndex();
storage.close();
const again = open();
const found = {
  lastIndex: again.raft.lastIndex(),
  damaged: again.raft.damagedEntries(),
  entities: again.model.countsByKind()['service'],
};
again.close();
console.log(JSON.stringify({ log, model, lastIndex, readable, entities, snapshot, after, found }));
