/** Reads a file that is named on the command line; `-` means standard input. */
import { readTextFile, readTextStream, type TextFileOptions } from '../../../messaging/util/text-file.js';

export function nameOfGiven(file: string): string {
  return file === '-' ? 'standard input' : file;
}

/** @throws QuorateError if the file cannot be read, or its encoding is not supported. */
export async function readGiven(file: string, options: TextFileOptions = {}): Promise<string> {
  if (file !== '-') return readTextFile(file, options);
  return readTextStream(process.stdin, nameOfGiven(file), options);
}
