/** Reads a file that is named on the command line; `-` means standard input. */
import { constants, createReadStream, openSync, statSync } from 'node:fs';
import { Socket } from 'node:net';
import { isatty, ReadStream } from 'node:tty';
import { collectStream, decodeText, readTextFile, type TextFileOptions } from '../../messaging/files/text-file.js';

export function nameOfGiven(file: string): string {
  return file === '-' ? 'standard input' : file;
}

/** @throws QuorateError if the file cannot be read, or its encoding is not supported. */
export async function readGiven(file: string, options: TextFileOptions = {}): Promise<string> {
  const piped = await readIfStream(file, options);
  return piped === undefined ? readTextFile(file, options) : decodeText(piped, nameOfGiven(file), options);
}

/** The bytes of standard input, a pipe or a device. Undefined for any other file. */
export async function readIfStream(file: string, options: TextFileOptions): Promise<Buffer | undefined> {
  const stream = file === '-' ? process.stdin : streamOf(file);
  return stream && collectStream(stream, nameOfGiven(file), options);
}

/**
 * A pipe or a device has no size, and may never deliver. It is read by the event loop, because a blocked call would keep
 * signals from ending the process. Undefined for other files, and if the file cannot be opened.
 */
function streamOf(file: string): AsyncIterable<Buffer> | undefined {
  try {
    const stat = statSync(file);
    if (!stat.isFIFO() && !stat.isCharacterDevice()) return undefined;
    const fd = openSync(file, constants.O_RDONLY | constants.O_NONBLOCK);
    if (stat.isFIFO()) return new Socket({ fd, readable: true, writable: false });
    return isatty(fd) ? new ReadStream(fd) : createReadStream(file, { fd });
  } catch {
    return undefined;
  }
}
