/** Asks what a path is before it is read. `given-file.ts` builds on this for the input of a command. */
import { accessSync, constants, existsSync, readFileSync, type Stats, statSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { looksSecret, withoutKeys } from '../util/secret-shapes.js';
import { systemFailureOf } from '../util/system-errors.js';

/** Several parts of a program read its key and its certificates. */
const piped = new Map<string, Buffer>();

/** Node gives a child process sockets in place of pipes. */
export const isPipe = (found: Stats): boolean => found.isFIFO() || found.isSocket();

/** The descriptor of this process that the path names, if any. */
export function descriptorOf(path: string): number | undefined {
  const match = /^\/(?:dev\/stdin|(?:dev|proc\/self)\/fd\/(\d+))$/.exec(resolve(path));
  return match === null ? undefined : Number(match[1] ?? 0);
}

/** Reads a file anew each time, and a pipe only once. */
export function readBytes(path: string): Buffer {
  const found = statSync(path);
  if (!isPipe(found)) return readFileSync(path);
  const key = `${found.dev} ${found.ino} ${resolve(path)}`;
  const bytes = piped.get(key) ?? readFileSync((found.isSocket() ? descriptorOf(path) : undefined) ?? path);
  piped.set(key, bytes);
  return bytes;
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
