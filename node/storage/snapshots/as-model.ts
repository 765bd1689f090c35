import { chmodSync, copyFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { makeTemporaryFolder } from '../../../messaging/files/work-folder.js';
import { SqliteModelStore } from '../model/model-store.js';
import { inspectSnapshot } from './inspect.js';

/** Verifies a snapshot, and opens a private copy of it, because a store writes to its file. */
export async function withModelOfSnapshot(
  path: string,
  use: (model: SqliteModelStore) => Promise<void>,
): Promise<void> {
  inspectSnapshot(path);
  const folder = makeTemporaryFolder();
  try {
    const copy = join(folder, 'model.db');
    copyFileSync(path, copy);
    chmodSync(copy, 0o600);
    const model = new SqliteModelStore(copy);
    await use(model).finally(() => model.close());
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
