/** Recognises SQLite databases and snapshots by their first bytes, so that a wrong file is never read whole. */
import { openSync, readSync, statSync } from 'node:fs';
import { tryOr } from '../util/try-or.js';
import { withDescriptor } from './atomic-file.js';

/** SQLite's `application_id` of a model, and therefore of a snapshot. */
export const modelApplicationId = 0x51_4d_6f_31;

// See https://www.sqlite.org/fileformat.html#the_database_header.
const magic = Buffer.from('SQLite format 3\0');
const headerBytes = 100;
const applicationIdOffset = 68;

/** The header of a shorter file is padded with zeros. */
function readHeader(path: string): Buffer {
  const header = Buffer.alloc(headerBytes);
  withDescriptor(openSync(path, 'r'), (file) => readSync(file, header));
  return header;
}

export function hasSqliteHeader(bytes: Buffer): boolean {
  return bytes.subarray(0, magic.length).equals(magic);
}

/** Whether the path is a readable, regular file that begins like a SQLite database. */
export function isSqliteFile(path: string): boolean {
  return tryOr(() => statSync(path).isFile() && hasSqliteHeader(readHeader(path)), false);
}

/**
 * Says why a regular file cannot be a snapshot; null if its header is that of one.
 * @throws if the file cannot be read
 */
export function snapshotHeaderProblem(path: string): string | null {
  const header = readHeader(path);
  if (!hasSqliteHeader(header)) return 'it is not a database; if it is compressed or encrypted, unpack it first';
  return header.readUInt32BE(applicationIdOffset) === modelApplicationId
    ? null
    : 'it is not a snapshot of a controller';
}

/** The first bytes of gzip, zstd, xz and bzip2, and of both forms of age. */
const packedMagics = ['\x1f\x8b', '\x28\xb5\x2f\xfd', '\xfd7zXZ', 'BZh', 'age-encryption.org/', '-----BEGIN AGE'];

/**
 * Whether a regular file is a snapshot, or is compressed or encrypted and so may hold one.
 * @throws if the file cannot be read
 */
export function mayHoldSnapshot(path: string): boolean {
  const header = readHeader(path).toString('latin1');
  return packedMagics.some((each) => header.startsWith(each)) || snapshotHeaderProblem(path) === null;
}
