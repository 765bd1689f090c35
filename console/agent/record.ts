/** The file in which the agent keeps the sets of files that it may return to. */
import { createHash } from 'node:crypto';
import { promises } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { isNotFound, parseOrUndefined, replaceFile } from '../../messaging/util/atomic-file.js';
import { makeDirectory } from '../../messaging/util/make-directory.js';
import { fileVersionSchema, readSet } from './file-version.js';

const fileSetSchema = z.record(z.string(), fileVersionSchema.nullable());
const savedSetSchema = z.object({
  revision: z.string(),
  /** Absent for files that the agent has not rendered, and before release 0.6.0. */
  data: z.unknown().optional(),
  /** For each type, its data before its newest change; null if there was none. */
  earlier: z.record(z.string(), z.unknown()).optional(),
  /** The types whose earlier data gives these files too. */
  unchanged: z.array(z.string()).optional(),
  files: fileSetSchema,
});
export type SavedSet = Readonly<z.infer<typeof savedSetSchema>>;

const recordSchema = z.object({
  /** Each file before the agent first changed it. It returns when the router has no config for the rule. */
  originals: fileSetSchema,
  /** By the key of their content. */
  sets: z.record(z.string(), savedSetSchema),
  /** The key of the set that the program has loaded last; null while the agent manages no file. */
  loaded: z.string().nullable(),
  /** Set before the first file is replaced, because after a kill the files alone would look as if they were loaded. */
  isReloadDue: z.boolean(),
  /** The keys of configs that a running program was given, and that have not passed. If it is down, they are no fix. */
  suspects: z.array(z.string()).optional(),
});
export type RuleRecord = Readonly<z.infer<typeof recordSchema>>;

export const emptyRecord: RuleRecord = { originals: {}, sets: {}, loaded: null, isReloadDue: false };

/** The record of release 0.4.0, which has one file. It is read until the first new record is written, and never changed. */
const legacySchema = z.object({
  path: z.string(),
  original: fileVersionSchema.nullable(),
  hash: z.string().nullable(),
  previous: z.object({ hash: z.string().nullable(), file: fileVersionSchema.nullable() }).nullable(),
  isReloadDue: z.boolean(),
});

/** The key under which a set from that record is found. */
export function legacyKeyOf(data: unknown): string {
  return createHash('sha256').update(JSON.stringify(data)).digest('hex');
}

export async function readRecord(folder: string, paths: readonly string[]): Promise<RuleRecord> {
  const read = (name: string) =>
    promises.readFile(join(folder, name), 'utf8').catch((error: unknown) => {
      if (!isNotFound(error)) throw error;
    });
  const text = (await read('files.json')) ?? (await read('record.json'));
  if (text === undefined) return emptyRecord;
  const stored = recordSchema.or(legacySchema).safeParse(parseOrUndefined(text)).data;
  // A damaged record may have said that a reload is due. The present files are then the only ones to return to.
  if (stored === undefined) return { ...emptyRecord, originals: await readSet(paths), isReloadDue: true };
  if ('sets' in stored) return stored;
  const { path, original, hash, previous, isReloadDue } = stored;
  if (!paths.includes(path)) return emptyRecord;
  const sets: Record<string, SavedSet> = {};
  if (previous?.hash != null) sets[previous.hash] = { revision: '', files: { [path]: previous.file } };
  const loaded = isReloadDue ? null : hash;
  if (loaded !== null) sets[loaded] = { revision: '', files: await readSet([path]) };
  return { originals: { [path]: original }, sets, loaded, isReloadDue };
}

export async function writeRecord(folder: string, record: RuleRecord): Promise<void> {
  makeDirectory(folder, 0o700);
  await replaceFile(join(folder, 'files.json'), JSON.stringify(record));
}
