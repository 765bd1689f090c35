/** Reads a file that is named on the command line; `-` means standard input. */
import { constants, createReadStream, openSync, statSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { Socket } from 'node:net';
import { basename, dirname, join, resolve } from 'node:path';
import { isatty, ReadStream } from 'node:tty';
import { tryOr } from '../util/try-or.js';
import { QuorateError } from '../wire/errors.js';
import { freeBytesAt } from './free-space.js';
import { descriptorOf, inheritedDescriptor, isPipe, whyNoFile } from './source.js';
import { collectStream, decodeText, readTextFile, type TextFileOptions } from './text-file.js';
import { deletingAfter, failureIn, makeTemporaryFolder, placeRemedies } from './work-folder.js';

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
  const stream = streamOf(file);
  return stream && collectStream(stream, nameOfGiven(file), options);
}

/**
 * A pipe or a device has no size, and may never deliver. It is read by the event loop, because a blocked call would keep
 * signals from ending the process. Undefined for other files that can be opened by their path, and if the file cannot be opened.
 */
function streamOf(file: string): AsyncIterable<Buffer> | undefined {
  if (file === '-') return process.stdin;
  try {
    const stat = statSync(file);
    const own = inheritedDescriptor(file);
    if (own !== undefined && stat.isFile()) return createReadStream(file, { fd: own, start: 0, autoClose: false });
    if (own === undefined && !stat.isFIFO() && !stat.isCharacterDevice()) return undefined;
    if (own === 0) return process.stdin;
    const fd = own ?? openSync(file, constants.O_RDONLY | constants.O_NONBLOCK);
    if (isPipe(stat)) return new Socket({ fd, readable: true, writable: false });
    return isatty(fd) ? new ReadStream(fd) : createReadStream(file, { fd });
  } catch {
    return undefined;
  }
}

/** A copy leaves this much of the temporary folder to other programs. */
const roomLeftBytes = 4 * 1024 * 1024;

export const absoluteOrDash = (file: string): string => (file === '-' ? file : resolve(file));

/**
 * Calls `use` with a path that can be read more than once. Standard input, a pipe or a descriptor is first copied to a
 * private file. Any other path is passed on unchecked.
 */
export async function withRegularFile<Result>(
  file: string,
  use: (path: string) => Result | Promise<Result>,
): Promise<Result> {
  const name = nameOfGiven(file);
  const descriptor = file === '-' ? 0 : descriptorOf(file);
  if (descriptor !== undefined && isatty(descriptor))
    throw new QuorateError('usage', `${name} is a terminal`, 'Give a file, or a pipe.');
  if (file === '-' || tryOr(() => isPipe(statSync(file)), false)) {
    const stream = streamOf(file);
    if (stream !== undefined) return withPrivateCopy(stream, name, use);
  }
  // The file behind a descriptor may have no name, which SQLite needs.
  return descriptor !== undefined && whyNoFile(file) === null
    ? withPrivateCopy(streamOf(file) ?? createReadStream(file), name, use)
    : use(file);
}

/** Errors of `use` name the input instead of its copy. */
export function withPrivateCopy<Result>(
  chunks: AsyncIterable<Buffer> | Iterable<Buffer>,
  name: string,
  use: (path: string) => Result | Promise<Result>,
): Promise<Result> {
  const folder = makeTemporaryFolder();
  const path = join(folder, descriptorOf(name) === undefined ? basename(name) : 'piped input');
  async function* whileRoomIsLeft(): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      if (freeBytesAt(folder) < chunk.length + roomLeftBytes)
        throw new QuorateError(
          'storage-full',
          `${dirname(folder)} has no room for a copy of ${name}`,
          placeRemedies.temporary,
        );
      yield chunk;
    }
  }
  return deletingAfter(folder, async () => {
    await writeFile(path, whileRoomIsLeft(), { flag: 'wx', mode: 0o600 }).catch((error: unknown) =>
      Promise.reject(failureIn('temporary', error)),
    );
    if (statSync(path).size === 0)
      throw new QuorateError(
        'invalid-path',
        `${name} has delivered no data`,
        'Check the program that writes to the pipe.',
      );
    try {
      return await use(path);
    } catch (error) {
      if (error instanceof QuorateError) error.message = error.message.replaceAll(path, () => name);
      throw error;
    }
  });
}
