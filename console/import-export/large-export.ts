/** Loaded before anything else at every start, so it imports nothing of ours. */
import { closeSync, openSync, readSync, statSync } from 'node:fs';

const largeBytes = 8 * 1024 * 1024;
/** The beginning of the layouts that `export-stream.ts` reads in pieces. */
const streamed = /^format: quorate-export\r?\n|^ {2}"entities": \[\r?\n {4}\{"/m;

/**
 * Whether these words import a large export. That needs little memory, but makes so much garbage that Node would let its heap
 * grow. Other files are held whole, and need the heap that Node gives them.
 */
export function importsLargeExport([command, ...words]: readonly string[]): boolean {
  return command === 'import' && words.some(isLargeExport);
}

function isLargeExport(path: string): boolean {
  try {
    if (statSync(path).size < largeBytes) return false;
    const [file, head] = [openSync(path, 'r'), Buffer.alloc(4_096)];
    readSync(file, head);
    closeSync(file);
    return streamed.test(head.toString());
  } catch {
    return false;
  }
}
