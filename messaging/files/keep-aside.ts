/** Quorate replaces only what it has made. Anything else that has the name of one of its files first gets another name. */
import { EventEmitter } from 'node:events';
import { linkSync, lstatSync } from 'node:fs';
import { renameDurably } from './atomic-file.js';

/** The command line turns each sentence into a warning. */
export const keptFiles = new EventEmitter<{ kept: [sentence: string] }>().setMaxListeners(0);

/** Does nothing if the path is free, or a folder. A link is renamed itself, so its target stays as it is. */
export function keepAside(path: string): void {
  if (lstatSync(path, { throwIfNoEntry: false })?.isDirectory() !== false) return;
  const kept = freeNameFor(path);
  renameDurably(path, kept);
  keptFiles.emit('kept', `${path} existed already, and is now ${kept}`);
}

/** For a file that must never be missing. It has to be replaced by a rename, because the copy is a hard link. */
export function keepCopy(path: string, reason: string): void {
  const kept = freeNameFor(path);
  linkSync(path, kept);
  keptFiles.emit('kept', `${reason}; the earlier file is ${kept}`);
}

function freeNameFor(path: string): string {
  let number = 1;
  while (lstatSync(`${path}.kept-${number}`, { throwIfNoEntry: false }) !== undefined) number += 1;
  return `${path}.kept-${number}`;
}
