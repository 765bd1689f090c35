/**
 * Reads the record of release 0.4.0, which has one file, in today's form. The old record is used until the first new one is
 * written, and is never changed.
 *
 * Its sets have no revision, and their keys follow only from data that arrives later. They therefore live on in new
 * records, and the agent finds them by `legacyKeyOf`.
 */
import * as z from 'zod';
import { type FileSet, fileVersionSchema, readSet, sha256Of } from '../files/file-version.js';

export const legacyRecordName = 'record.json';

const legacySchema = z.object({
  path: z.string(),
  original: fileVersionSchema.nullable(),
  hash: z.string().nullable(),
  previous: z.object({ hash: z.string().nullable(), file: fileVersionSchema.nullable() }).nullable(),
  isReloadDue: z.boolean(),
});

/** Undefined if `value` is no such record. */
export function upgradeRecord(value: unknown, paths: readonly string[]) {
  const stored = legacySchema.safeParse(value).data;
  if (stored === undefined) return undefined;
  const { path, original, hash, previous, isReloadDue } = stored;
  if (!paths.includes(path)) return { originals: {}, sets: {}, loaded: null, isReloadDue: false };
  const sets: Record<string, { revision: string; files: FileSet }> = {};
  if (previous?.hash != null) sets[previous.hash] = { revision: '', files: { [path]: previous.file } };
  const loaded = isReloadDue ? null : hash;
  if (loaded !== null) sets[loaded] = { revision: '', files: readSet([path]) };
  return { originals: { [path]: original }, sets, loaded, isReloadDue };
}

/** The key under which a set from that record is found. */
export function legacyKeyOf(data: unknown): string {
  return sha256Of(JSON.stringify(data));
}
