/**
 * The record of the sets of files that the agent may restore. Large contents are stored in files named by their hash. Small
 * contents are in the record itself, where they need no sync of their own. Contents that the router already stores are only
 * referenced.
 */

import { promises } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { type Blocks, noBlocks, readFile } from '../../../messaging/contents/read.js';
import { hasReferences } from '../../../messaging/contents/references.js';
import { isNotFound, replaceFile } from '../../../messaging/files/atomic-file.js';
import { makeDirectory } from '../../../messaging/files/make-directory.js';
import { parseOrUndefined, tryOr } from '../../../messaging/util/try-or.js';
import {
  type FileSet,
  type FileVersion,
  fileVersionSchema,
  readNamed,
  readSet,
  sha256Of,
} from '../files/file-version.js';
import { joinParts, splitParts } from './record-parts.js';
import { legacyRecordName, upgradeRecord } from './upgrade-record.js';

export const inlineBytesMax = 64 * 1024;

const fileSetSchema = z.record(z.string(), fileVersionSchema.nullable());
const savedSetSchema = z.object({
  revision: z.string(),
  /** Absent for files that the agent has not rendered, and before release 0.6.0. */
  data: z.unknown().optional(),
  /** For each type, its data before its newest change; null if there was none. */
  earlier: z.record(z.string(), z.unknown()).optional(),
  /** The types whose earlier data renders to the same files. */
  unchanged: z.array(z.string()).optional(),
  /** Null stands for a file that was taken over, and is deleted. */
  files: fileSetSchema,
  /** The deleted files that the last good data never had. They stay held, because going back to that data restores them. */
  deletedEarly: z.array(z.string()).optional(),
  /** Relative to the rule's folder. */
  emptyFolders: z.array(z.string()).optional(),
});
export type SavedSet = Readonly<z.infer<typeof savedSetSchema>>;

const scopeSchema = z.object({ files: z.array(z.string()).readonly(), folder: z.string().optional() });
export type Scope = Readonly<z.infer<typeof scopeSchema>>;

const recordSchema = z.object({
  /** Each file as it was before the agent first changed it. It is restored when the router has no config for the rule. */
  originals: fileSetSchema,
  /** The real path of each file and of the folder that the rule names. Absent before 0.13.0. */
  places: z.record(z.string(), z.string()).optional(),
  /** The link target of each file that the rule names; empty if the file was not a link. */
  links: z.record(z.string(), z.string()).optional(),
  /** The saved sets, by the key of their data. */
  sets: z.record(z.string(), savedSetSchema),
  /** The key of the set that the program has loaded last; null while the agent manages no file. */
  loaded: z.string().nullable(),
  /** Set before the first file is replaced, because after a kill the files alone would look as if they were loaded. */
  isReloadDue: z.boolean(),
  /**
   * The keys of configs that a running program was given, and that have not passed. If the program is down, these configs may be
   * the cause, so they are not left in place as a fix.
   */
  suspects: z.array(z.string()).optional(),
  folder: z
    .object({
      held: z.array(z.string()),
      /** The paths whose originals are not restored. It is now written empty, because the sets record that. */
      settled: z.array(z.string()),
      made: z.array(z.string()),
    })
    .optional(),
  /** For each file of the folder that was taken over, a hash of what the data had put into the folder until then. */
  takenFrom: z.record(z.string(), z.string()).optional(),
  /** The files and the folder that the rule named at the last start. Absent before 0.13.0. */
  scope: scopeSchema.optional(),
  /**
   * The files of saved sets that the rule no longer names. The value is the file's former rule folder, or empty if it had none.
   */
  dropped: z.record(z.string(), z.string()).optional(),
});
type StoredRecord = z.infer<typeof recordSchema>;

export interface RuleRecord extends Readonly<Omit<StoredRecord, 'folder'>> {
  /** The files that may have contents from the agent, besides those that the rule names. */
  readonly held: readonly string[];
  /** The subfolders that the agent has created. */
  readonly made: readonly string[];
}

export const emptyRecord: RuleRecord = {
  originals: {},
  sets: {},
  loaded: null,
  isReloadDue: false,
  held: [],
  made: [],
};

function fromStored({
  folder: { held, settled, made } = { held: [], settled: [], made: [] },
  ...record
}: StoredRecord): RuleRecord {
  const deleted = Object.fromEntries(settled.filter((path) => !held.includes(path)).map((path) => [path, null]));
  const sets = mapValues(record.sets, (set) => (set.revision ? { ...set, files: { ...deleted, ...set.files } } : set));
  return { ...record, sets, held, made };
}

function toStored({ held, made, ...record }: RuleRecord): StoredRecord {
  return { ...record, folder: { held: [...held], settled: [], made: [...made] } };
}

export async function readRecord(folder: string, paths: readonly string[]): Promise<RuleRecord> {
  const read = (name: string) =>
    promises.readFile(join(folder, name), 'utf8').catch((error: unknown) => {
      if (!isNotFound(error)) throw error;
    });
  const text = (await read('files.json')) ?? (await read(legacyRecordName));
  if (text === undefined) return emptyRecord;
  const value = tryOr(() => joinParts(parseOrUndefined(text), join(folder, 'contents')), undefined);
  const stored = recordSchema.safeParse(value).data ?? upgradeRecord(value, paths);
  // The damaged record may have had a reload due, so assume that it had. Only the present files are left as originals.
  return stored ? fromStored(stored) : { ...emptyRecord, originals: readSet(paths), isReloadDue: true };
}

/** Writes the contents, then the record that names them, and then removes unused contents. Returns the record as stored. */
export async function writeRecord(folder: string, record: RuleRecord): Promise<RuleRecord> {
  const contents = join(folder, 'contents');
  const large = new Map<string, Buffer | undefined>();
  const withoutLarge = (files: FileSet): FileSet =>
    mapValues(files, (version) => {
      if (version?.root !== undefined) return version.bytes ? { ...version, bytes: undefined } : version;
      if (version === null || (version.bytes && version.bytes.length <= inlineBytesMax)) return version;
      large.set(version.sha256, version.bytes ?? large.get(version.sha256));
      return { ...version, bytes: undefined };
    });
  const encoded = (files: FileSet) =>
    mapValues(
      files,
      (version) => version && { ...version, bytes: undefined, base64: version.bytes?.toString('base64') },
    );
  const withFiles = <Files>(
    { sets, originals }: Pick<RuleRecord, 'sets' | 'originals'>,
    map: (files: FileSet) => Files,
  ) => ({
    sets: mapValues(sets, (set) => ({ ...set, files: map(set.files) })),
    originals: map(originals),
  });
  const stored = { ...record, ...withFiles(record, withoutLarge) };
  makeDirectory(contents, 0o700);
  for (const [name, bytes] of large) if (bytes !== undefined) await writeIfOther(join(contents, name), bytes);
  const whole = { ...toStored(stored), ...withFiles(stored, encoded) };
  // Without references, the record keeps the form that 0.12.0 reads.
  const isSplit = Object.values(record.sets).some(({ data }) => hasReferences(data));
  const { main, parts } = isSplit ? await splitParts(whole, contents) : { main: whole, parts: new Set<string>() };
  await writeIfOther(join(folder, 'files.json'), Buffer.from(JSON.stringify(main)));
  for (const name of await promises.readdir(contents))
    if (!large.has(name) && !parts.has(name)) await promises.rm(join(contents, name), { recursive: true });
  return stored;
}

/** Fills in the bytes of each file from its saved copy, or else from the file itself. Bytes with the wrong hash are left out. */
export function withContents(
  { folder, blocks = noBlocks }: { readonly folder: string; readonly blocks?: Blocks },
  files: FileSet,
): FileSet {
  return mapValues(files, (version, path) => {
    if (version === null || (version.bytes && sha256Of(version.bytes) === version.sha256)) return version;
    const { root, sha256 } = version;
    const sources = [
      () => (root === undefined ? readNamed(join(folder, 'contents', sha256))?.bytes : readFile(blocks, root)),
      () => readNamed(path)?.bytes,
    ];
    const found = sources.values().map((read) => tryOr(read, undefined));
    return { ...version, bytes: found.find((bytes) => bytes && sha256Of(bytes) === sha256) };
  });
}

/**
 * Whether the agent has rendered these contents for the path. A set without a revision was read from the disk, and does not
 * count.
 */
export function hasRendered({ sets }: RuleRecord, path: string, version: FileVersion | null = null): boolean {
  return (
    version !== null && Object.values(sets).some((set) => set.revision && set.files[path]?.sha256 === version.sha256)
  );
}

export function lostPath(files: FileSet): string | undefined {
  return Object.keys(files).find((path) => files[path] && files[path].bytes === undefined);
}

async function writeIfOther(path: string, bytes: Buffer): Promise<void> {
  if (!(await promises.readFile(path).catch(() => undefined))?.equals(bytes)) await replaceFile(path, [bytes]);
}

export function mapValues<From, To>(all: Readonly<Record<string, From>>, map: (value: From, key: string) => To) {
  return Object.fromEntries(Object.entries(all).map(([key, value]) => [key, map(value, key)]));
}
