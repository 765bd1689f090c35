/** Temporary directories that are removed when the test file's process exits. */
import { existsSync, mkdtempSync } from 'node:fs';
import path from 'node:path';
import { temporaryDirectory } from '../../messaging/testing/temporary-directory.js';
import { removeWithUs } from './children.js';

export { temporaryDirectory };

const memory = '/dev/shm';

/**
 * Creates a directory in memory if the system has /dev/shm. Syncing files there is fast, and does not slow down other
 * tests.
 */
export function memoryDirectory(label: string): string {
  if (!existsSync(memory)) return temporaryDirectory(label);
  const directory = mkdtempSync(path.join(memory, `quorate-test-${label}-`));
  removeWithUs(directory);
  return directory;
}
