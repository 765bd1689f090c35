/** Temporary directories that are removed with the test file's process. */
import { existsSync, mkdtempSync } from 'node:fs';
import path from 'node:path';
import { temporaryDirectory } from '../../messaging/testing/temporary-directory.js';
import { removeWithUs } from './children.js';

export { temporaryDirectory };

const memory = '/dev/shm';

/** A directory in memory, if the system has a place for it. Syncing files there is fast, and does not slow down other tests. */
export function memoryDirectory(label: string): string {
  if (!existsSync(memory)) return temporaryDirectory(label);
  const directory = mkdtempSync(path.join(memory, `quorate-test-${label}-`));
  removeWithUs(directory);
  return directory;
}
