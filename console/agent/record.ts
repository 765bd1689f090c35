/**
 * The sets of files that the agent may return to. Large contents are files, named by their hash. Small ones are in the
 * record itself, where they need no sync of their own.
 */
import { promises } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { isNotFound, replaceFile } from '../../messaging/files/atomic-file.js';
import { makeDirectory } from '../../messaging/files/make-directory.js';
import { parseOrUndefined } from '../../messaging/util/try-or.js';
import { type FileSet, type FileVersion, fileVersionSchema, readSet, sha256Of } from './file-version.js';
import { legacyRecordName, upgradeRecord } from './upgrade-record.js';

export const inlineBytesMax = 64 * 1024;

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
  /** Where each of those paths pointed at that time; empty if it was no link. */
  links: z.record(z.string(), z.string()).optional(),
  /** By the key of their content. */
  sets: z.record(z.string(), savedSetSchema),
  /** The key of the set that the program has loaded last; null while the agent manages no file. */
  loaded: z.string().nullable(),
  /** Set before the first file is replaced, because after a kill the files alone would look as if they were loaded. */
  isReloadDue: z.boolean(),
  /** The keys of configs that a running program was given, and that have not passed. If it is down, they are no fix. */
  suspects: z.array(z.string()).optional(),
  /** For a rule with a folder. */
  folder: z
    .object({
      /** The files that may have contents from the agent. */
      held: z.array(z.string()),
      /** The files that good data has had. They are deleted when they leave it, and their originals do not return. */
      settled: z.array(z.string()),
      /** The subfolders that the agent has created. */
      made: z.array(z.string()),
    })
    .optional(),
});
export type RuleRecord = Readonly<z.infer<typeof recordSchema>>;

export const emptyRecord: RuleRecord = { originals: {}, sets: {}, loaded: null, isReloadDue: false };

export async function readRecord(folder: string, paths: readonly string[]): Promise<RuleRecord> {
  const read = (name: string) =>
    promises.readFile(join(folder, name), 'utf8').catch((error: unknown) => {
      if (!isNotFound(error)) throw error;
    });
  const text = (await read('files.json')) ?? (await read(legacyRecordName));
  if (text === undefined) return emptyRecord;
  const value = parseOrUndefined(text);
  const stored = recordSchema.safeParse(value).data ?? (await upgradeRecord(value, paths));
  // A damaged record may have said that a reload is due. The present files are then the only ones to return to.
  return stored ?? { ...emptyRecord, originals: await readSet(paths), isReloadDue: true };
}

/** Writes the contents before the record that names them, and then removes all others. Returns the record as stored. */
export async function writeRecord(folder: string, record: RuleRecord): Promise<RuleRecord> {
  const contents = join(folder, 'contents');
  const named = new Set<string>();
  makeDirectory(contents, 0o700);
  const store = async ({ bytes, ...version }: FileVersion) => {
    if (bytes !== undefined && bytes.length <= inlineBytesMax) return { ...version, base64: bytes.toString('base64') };
    named.add(version.sha256);
    if (bytes !== undefined) await writeIfOther(join(contents, version.sha256), bytes);
    return version;
  };
  const sets = await mapValues(record.sets, async (set) => ({ ...set, files: await mapValues(set.files, store) }));
  const stored = { ...record, sets, originals: await mapValues(record.originals, store) };
  await writeIfOther(join(folder, 'files.json'), Buffer.from(JSON.stringify(stored)));
  for (const name of await promises.readdir(contents))
    if (!named.has(name)) await promises.rm(join(contents, name), { recursive: true });
  return recordSchema.parse(stored);
}

/** Takes the bytes of each file from its copy, or else from the file itself. They are absent unless their hash is right. */
export function withContents(folder: string, files: FileSet): Promise<FileSet> {
  return mapValues(files, async (version, path) => {
    for (const source of [version.bytes, join(folder, 'contents', version.sha256), path]) {
      const bytes = typeof source === 'string' ? await promises.readFile(source).catch(() => undefined) : source;
      if (bytes !== undefined && sha256Of(bytes) === version.sha256) return { ...version, bytes };
    }
    return { ...version, bytes: undefined };
  });
}

export function lostPath(files: FileSet): string | undefined {
  return Object.keys(files).find((path) => files[path] && files[path].bytes === undefined);
}

async function writeIfOther(path: string, bytes: Buffer): Promise<void> {
  if (!(await promises.readFile(path).catch(() => undefined))?.equals(bytes)) await replaceFile(path, [bytes]);
}

async function mapValues<From, To>(all: Record<string, From | null>, map: (value: From, key: string) => Promise<To>) {
  const mapped: Record<string, To | null> = {};
  for (const [key, value] of Object.entries(all)) mapped[key] = value === null ? null : await map(value, key);
  return mapped;
}
