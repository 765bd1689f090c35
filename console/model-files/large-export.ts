/** This module is loaded first at every start, so it imports no other module of this project. */
import { closeSync, openSync, readSync, statSync } from 'node:fs';

const largeBytes = 8 * 1024 * 1024;
/** The beginning of the layouts that `export-stream.ts` reads in pieces. */
const streamed = /^format: quorate-export\r?\n|^ {2}"entities": \[\r?\n {4}\{"/m;

/**
 * Whether these command-line arguments import a large export. Such an import needs little memory, but creates so much
 * garbage that Node would grow its heap. Other files are read into memory whole, and need Node's default heap size.
 */
export function importsLargeExport([command, ...words]: readonly string[]): boolean {
  return command === 'import' && words.some(isLargeExport);
}

function isLargeExport(path: string): boolean {
  try {
    if (statSync(path).size < largeBytes) return false;
    const file = openSync(path, 'r');
    const head = Buffer.alloc(4_096);
    readSync(file, head);
    closeSync(file);
    return streamed.test(head.toString());
  } catch {
    return false;
  }
}
