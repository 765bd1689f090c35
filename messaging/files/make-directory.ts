/** A recursive `mkdir` that reports the real cause of a failure. Node's own reports a read-only disk as ENOENT. */
import { mkdirSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { syncEntry } from './atomic-file.js';

/** Creates the directory and its missing parents durably. Returns those that were created, outermost first. */
export function makeDirectory(given: string, mode?: number): readonly string[] {
  const path = resolve(given);
  if (statSync(path, { throwIfNoEntry: false })?.isDirectory() === true) return [];
  const parents = makeDirectory(dirname(path), mode);
  try {
    mkdirSync(path, { mode });
  } catch (error) {
    // Another process may have created it meanwhile.
    if (statSync(path, { throwIfNoEntry: false })?.isDirectory() !== true) throw error;
    return parents;
  }
  syncEntry(path);
  return [...parents, path];
}
