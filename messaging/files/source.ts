/** Asks what a path is before it is read. `given-file.ts` builds on this for the input of a command. */
import {
  accessSync,
  constants,
  existsSync,
  fstatSync,
  readFileSync,
  readlinkSync,
  readSync,
  type Stats,
  statSync,
} from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { looksSecret, withoutKeys } from '../util/secret-shapes.js';
import { systemFailureOf } from '../util/system-errors.js';
import { tryOr } from '../util/try-or.js';

/** Several parts of a program read its key and its certificates. */
const piped = new Map<string, Buffer>();

/** Node gives a child process sockets in place of pipes. */
export const isPipe = (found: Stats): boolean => found.isFIFO() || found.isSocket();

const linksMax = 40;
const chunkBytes = 64 * 1024;
const retryMs = 5;

/** The descriptor of this process that the path names, directly or through links, if any. */
export function descriptorOf(path: string, links = 0): number | undefined {
  const match = /^\/(?:dev\/stdin|(?:dev|proc\/self)\/fd\/(\d+))$/.exec(resolve(path));
  if (match !== null) return Number(match[1] ?? 0);
  const target = links < linksMax ? tryOr(() => readlinkSync(path), undefined) : undefined;
  return target === undefined ? undefined : descriptorOf(resolve(dirname(path), target), links + 1);
}

/**
 * The descriptor to read in place of the path. Linux opens such a path anew, which fails for a socket and for what another
 * user has opened, and waits for a new writer of a named pipe.
 */
export function inheritedDescriptor(path: string): number | undefined {
  const descriptor = descriptorOf(path);
  const found = descriptor === undefined ? undefined : tryOr(() => fstatSync(descriptor), undefined);
  if (found === undefined) return undefined;
  const mayOpen = tryOr(() => accessSync(path, constants.R_OK) === undefined, false);
  return isPipe(found) || !mayOpen ? descriptor : undefined;
}

/** Reads a file anew each time, and a pipe only once. */
export function readBytes(path: string): Buffer {
  const found = statSync(path);
  const descriptor = inheritedDescriptor(path);
  const read = () => (descriptor === undefined ? readFileSync(path) : readDescriptor(descriptor, found.isFile()));
  return isPipe(found)
    ? piped.getOrInsertComputed(`${found.dev} ${found.ino} ${descriptor ?? resolve(path)}`, read)
    : read();
}

function readDescriptor(descriptor: number, isFile: boolean): Buffer {
  const chunks: Buffer[] = [];
  const chunk = Buffer.allocUnsafe(chunkBytes);
  for (let size = 0; ;) {
    try {
      const length = readSync(descriptor, chunk, 0, chunkBytes, isFile ? size : null);
      if (length === 0) return Buffer.concat(chunks);
      chunks.push(Buffer.from(chunk.subarray(0, length)));
      size += length;
    } catch (error) {
      // Any process that shares the pipe may have made it non-blocking.
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, retryMs);
    }
  }
}

/** Why the path is no regular file; null if it is one. */
export function whyNoFile(path: string): string | null {
  try {
    const found = statSync(path);
    if (found.isFile()) return null;
    return `it is not a file, but ${found.isDirectory() ? 'a folder' : isPipe(found) ? 'a pipe' : 'a device'}`;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ENOENT'
      ? 'there is no such file'
      : (systemFailureOf(error)?.cause ?? 'its path is not valid');
  }
}

/** Like `whyNoFile`, and also says why the file cannot be opened. */
export function whyUnreadable(path: string): string | null {
  const noFile = whyNoFile(path);
  if (noFile !== null) return noFile;
  try {
    accessSync(path, constants.R_OK);
    return null;
  } catch (error) {
    return systemFailureOf(error)?.cause ?? 'it cannot be opened';
  }
}

/**
 * Whether a path that leads nowhere may be the secret that its file was to hold.
 * @param isForPassword any text may be a password, unless it clearly is a path
 */
export function mayBeSecret(path: string, isForPassword = false): boolean {
  if (existsSync(path)) return false;
  if (withoutKeys(path, '') !== path) return true;
  const [firstFolder] = /^\/?[^/]+\//.exec(path) ?? [];
  const ending = isForPassword ? /\.(?:txt|token|pass|password|secret)$/ : /\.[a-z]{2,8}$/;
  // A context has resolved the secret like a relative path.
  if (isForPassword && !ending.test(path) && looksSecret(basename(path))) return true;
  const isPath =
    ending.test(path) || (firstFolder !== undefined && existsSync(firstFolder)) || /^(?:\/[a-z._-]+){2,}$/.test(path);
  return !isPath && (isForPassword || looksSecret(path));
}
