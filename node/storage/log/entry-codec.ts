/**
 * Converts log entries to and from database rows. A row's checksum covers the index, term, type and data, so that no
 * row can be mistaken for another.
 */
import { crc32 } from 'node:zlib';
import { decode, encode } from '@msgpack/msgpack';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { ConfChange, Entry, Index } from '../../raft/types.js';

/** A row of the table `entries`, with its columns in order: index, term, type, data, checksum. */
export type EntryRow = [idx: number, term: number, type: number, data: Uint8Array, crc: number];

const typeCodes = { normal: 0, configuration: 1, empty: 2 } as const;
const noData = Buffer.alloc(0);
const header = Buffer.alloc(17);

export function checksumOf(index: Index, term: number, type: number, data: Uint8Array): number {
  header.writeDoubleLE(index, 0);
  header.writeDoubleLE(term, 8);
  header.writeUInt8(type, 16);
  return crc32(data, crc32(header));
}

export function toRow(entry: Entry): EntryRow {
  const type = typeCodes[entry.type];
  const data = dataOf(entry);
  return [entry.index, entry.term, type, data, checksumOf(entry.index, entry.term, type, data)];
}

function dataOf(entry: Entry): Uint8Array {
  switch (entry.type) {
    case 'normal':
      return entry.data;
    case 'configuration':
      return encode(entry.change, { ignoreUndefined: true });
    case 'empty':
      return noData;
  }
}

export const isEmptyRow = ([, , type, data]: EntryRow): boolean => type === typeCodes.empty && data.length === 0;

/** Decodes a row. Throws `damaged`, with the index in its details, if the checksum does not match. */
export function fromRow(row: EntryRow): Entry {
  const [index, term, type, bytes, crc] = row;
  if (checksumOf(index, term, type, bytes) !== crc) throw damagedEntry(index, 'it does not match its checksum');
  // SQLite returns a Buffer, but the data of an entry is always a plain Uint8Array.
  const data = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
  switch (type) {
    case typeCodes.normal:
      return { type: 'normal', term, index, data };
    case typeCodes.configuration:
      // The cast is safe, because the checksum proves that `toRow` wrote these bytes.
      return { type: 'configuration', term, index, change: decode(data) as ConfChange };
    case typeCodes.empty:
      return { type: 'empty', term, index };
    default:
      throw damagedEntry(index, `it has the unknown type ${type}`);
  }
}

export function damagedEntry(index: Index, why: string): QuorateError {
  return new QuorateError('damaged', `Entry ${index} of the log is damaged: ${why}.`, { details: { index } });
}
