/** Quorate replaces only what it has made. Anything else that has the name of one of its files first gets another name. */
import { EventEmitter } from 'node:events';
import { lstatSync } from 'node:fs';
import { renameDurably } from './atomic-file.js';

/** The command line turns each sentence into a warning. */
export const keptFiles = new EventEmitter<{ kept: [sentence: string] }>().setMaxListeners(0);

/** Does nothing if the path is free, or a folder. A link is renamed itself, so its target stays as it is. */
export function keepAside(path: string): void {
  if (lstatSync(path, { throwIfNoEntry: false })?.isDirectory() !== false) return;
  let number = 1;
  while (lstatSync(`${path}.kept-${number}`, { throwIfNoEntry: false }) !== undefined) number += 1;
  renameDurably(path, `${path}.kept-${number}`);
  keptFiles.emit('kept', `${path} existed already, and is now ${path}.kept-${number}`);
}
