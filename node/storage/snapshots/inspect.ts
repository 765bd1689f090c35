/**
 * Inspects a snapshot file without a cluster. `quorate snapshot inspect` loads this module and no other part of the
 * controller.
 *
 * A snapshot is one SQLite file: a copy of the model, with a description in the table `manifest`. Two checksums protect
 * it. The SHA-256 of the file verifies transfers, and cannot be stored inside the file. The checksum in the manifest
 * covers the model's contents in canonical form (`content-hash.ts`), so it stays the same when the file is copied or
 * compacted. Together with SQLite's integrity check and the checksums of the manifest and of the messages
 * (`backup-messages.ts`), it protects all data in the file.
 */

import { hash } from 'node:crypto';
import { copyFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import type { PackedBlocks } from '../../../messaging/contents/read.js';
import { whyUnreadable } from '../../../messaging/files/source.js';
import { isSqliteFile, snapshotHeaderProblem } from '../../../messaging/files/sqlite-header.js';
import { makeTemporaryFolder } from '../../../messaging/files/work-folder.js';
import { QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import { indexTypeSchema, positionSchema, timelineSchema } from '../../../messaging/wire/position.js';
import type { ModelMeta } from '../../model/store.js';
import {
  applicationIdOf,
  type Connection,
  openReadOnly,
  schemaVersionOf,
  tableNames,
  toStorageError,
  withDatabase,
} from '../database.js';
import { sha256OfFile, sideFiles, sizeOf } from '../directory/files.js';
import { hashContents, hashUndoMarks } from '../model/content-hash.js';
import { ContentTables, countDamagedBlocks, hashContentTables } from '../model/content-tables.js';
import { modelSchema } from '../schema.js';
import { type SnapshotFile, type SnapshotManifest, snapshotOrigins } from '../types.js';
import { areMessagesWhole } from './backup-messages.js';

/** Version 2 has the contents of files. A snapshot without any is written as version 1. */
export const snapshotFormatVersion = 2;

const membersSchema = z.array(z.string());

const journalSpanSchema = z.object({
  timeline: timelineSchema,
  indexType: indexTypeSchema,
  after: z.int(),
  through: z.int(),
  offset: z.int(),
});

/** Not strict, so that fields of a later version are kept. */
const storedMetaSchema = z.looseObject({
  clusterId: z.string().min(1),
  /** Absent in files from versions without recovery. In those versions, a log had only one timeline. */
  logTimeline: timelineSchema.optional(),
  position: positionSchema,
  term: z.int().min(0),
  configuration: z.object({
    voters: membersSchema,
    votersOutgoing: membersSchema,
    learners: membersSchema,
    learnersNext: membersSchema,
    autoLeave: z.boolean(),
    removed: membersSchema,
    generations: z.array(z.object({ id: z.string(), generation: z.int().min(1) })).optional(),
  }),
  membersIndex: z.int().min(0),
  lastChangeIndex: z.int().min(0),
  journalStart: z.int().min(0),
  legacyIndexMax: z.int().min(0).optional(),
  writesPausedBy: z.string().optional(),
  earlier: z.object({ journalStart: z.int(), spans: z.array(journalSpanSchema) }).optional(),
  lostHistory: z.object({ at: z.number(), message: z.string() }).optional(),
});

export const modelMetaSchema = storedMetaSchema.transform((meta) => ({
  ...meta,
  logTimeline: meta.logTimeline ?? meta.position.timeline,
}));

const manifestSchema = z.looseObject({
  formatVersion: z.int().min(1),
  schemaVersion: z.int().min(1),
  softwareVersion: z.string(),
  clusterName: z.string(),
  createdAt: z.number(),
  createdBy: z.string(),
  /** Absent in snapshots from the earliest versions. */
  origin: z.enum(snapshotOrigins).default('manual'),
  sequence: z.int().min(1).optional(),
  meta: modelMetaSchema,
  countByKind: z.record(z.string(), z.int()),
  contentSha256: z.string(),
  messagesSha256: z.string().optional(),
  undoesSha256: z.string().optional(),
  blocksSha256: z.string().optional(),
});

export function writeManifest(database: Connection, manifest: SnapshotManifest): void {
  database.exec('DROP TABLE IF EXISTS manifest; CREATE TABLE manifest (body TEXT NOT NULL, sha256 TEXT NOT NULL)');
  const body = JSON.stringify(manifest);
  database.prepare('INSERT INTO manifest (body, sha256) VALUES (?, ?)').run(body, sha256OfText(body));
}

export function metaOf(database: Connection): ModelMeta | undefined {
  const body = database.prepare<[], string>('SELECT body FROM meta').pluck().get();
  return body === undefined ? undefined : modelMetaSchema.parse(JSON.parse(body));
}

function predecessorsOf(database: Connection): readonly string[] {
  return database.prepare<[], string>("SELECT key FROM records WHERE bucket = 'predecessor'").pluck().all();
}

function lastChangeOf(database: Connection): Pick<SnapshotFile, 'changedAt'> {
  const newest = 'SELECT asked_at FROM journal WHERE entity IS NOT NULL ORDER BY idx DESC LIMIT 1';
  const changedAt = database.prepare<[], number | null>(newest).pluck().get();
  return changedAt == null ? {} : { changedAt };
}

export function countByKindOf(database: Connection): Readonly<Record<string, number>> {
  return Object.fromEntries(
    database.prepare<[], [string, number]>('SELECT kind, count(*) FROM entities GROUP BY kind').raw().all(),
  );
}

/**
 * Reads the whole file and verifies it. Throws `snapshot-invalid` with the fault, `snapshot-unreadable` or
 * `newer-schema`. Error messages refer to the file as `name`. This takes seconds for a million entities, so a controller
 * runs it in the worker thread.
 */
export function inspectSnapshot(path: string, name = path): SnapshotFile {
  const noFile = whyUnreadable(path);
  if (noFile !== null) throw unreadable(name, noFile);
  try {
    const problem = sizeOf(path) === 0 ? 'it is empty' : snapshotHeaderProblem(path);
    if (problem !== null) throw invalid(name, problem);
    // Hash the file before SQLite opens it.
    const sha256 = sha256OfFile(path);
    return withSnapshot(path, (database) => {
      const manifest = verify(database, name);
      const predecessors = predecessorsOf(database);
      return {
        path,
        sizeBytes: sizeOf(path),
        sha256,
        manifest,
        ...lastChangeOf(database),
        ...(predecessors.length > 0 && { predecessors }),
      };
    });
  } catch (error) {
    if (isVerdictOnFile(error)) throw error;
    // These errors are caused by the host, so they must not be reported as damage to the file.
    const failure = toQuorateError(toStorageError(error, path));
    if (['too-many-files', 'out-of-memory', 'read-only-disk', 'storage-full'].includes(failure.code)) throw failure;
    if (failure.code === 'permission-denied') throw unreadable(name, 'permission is denied');
    if (failure.code === 'disk-failed') throw unreadable(name, 'its disk reports an error', failure.remedy);
    throw invalid(name, error instanceof Error ? error.message : String(error), error);
  }
}

/**
 * Opens a snapshot for reading. It has no side files, so a neighbour with such a name, as `old-journal` beside `old`, is
 * somebody's file. SQLite would apply that file, and therefore gets a copy of the snapshot elsewhere.
 */
export function withSnapshot<Result>(path: string, read: (database: Connection) => Result): Result {
  if (!sideFiles.some((suffix) => isSqliteFile(path + suffix))) return withDatabase(openReadOnly(path), read);
  const folder = makeTemporaryFolder();
  try {
    copyFileSync(path, join(folder, 'snapshot'));
    return withDatabase(openReadOnly(join(folder, 'snapshot')), read);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Reads the entities of a verified snapshot. `read` validates each. */
export function entitiesOfSnapshot<Entity>(path: string, read: (body: unknown, at: number) => Entity): Entity[] {
  return withSnapshot(path, (database) => {
    const bodies = database.prepare<[], string>('SELECT body FROM entities').pluck().iterate();
    return Array.from(bodies, (body, at) => read(JSON.parse(body), at));
  });
}

export function withBlocksOfSnapshot(path: string, read: (packed: PackedBlocks) => void): void {
  withSnapshot(path, (database) => {
    const contents = new ContentTables(database);
    read((hash) => contents.packed(hash));
  });
}

/** Whether an inspection failed because of the file itself, and not because the inspection could not run. */
export function isVerdictOnFile(error: unknown): boolean {
  return (
    error instanceof QuorateError && ['snapshot-invalid', 'snapshot-unreadable', 'newer-schema'].includes(error.code)
  );
}

function verify(database: Connection, name: string): SnapshotManifest {
  const version = schemaVersionOf(database);
  if (version === 0 || applicationIdOf(database) !== modelSchema.applicationId)
    throw invalid(name, 'it is not a snapshot of a controller');
  if (version > modelSchema.version) {
    throw new QuorateError(
      'newer-schema',
      `${name} has schema version ${version}; this version supports up to ${modelSchema.version}.`,
    );
  }
  verifyStructure(database, name);
  const manifest = readManifest(database, name);
  const { whole, withoutMessages } = hashContents(database);
  const accepted = manifest.messagesSha256 === undefined ? [whole, withoutMessages] : [whole];
  if (!accepted.includes(manifest.contentSha256)) throw invalid(name, 'its contents do not match their checksum');
  if (!areMessagesWhole(database, manifest)) throw invalid(name, 'its messages do not match their checksum');
  // An earlier release saves the marks from a disk without their checksum.
  if (manifest.undoesSha256 !== undefined && hashUndoMarks(database) !== manifest.undoesSha256)
    throw invalid(name, 'the marks of its undos do not match their checksum');
  if (hashContentTables(database) !== manifest.blocksSha256 || countDamagedBlocks(database) > 0)
    throw invalid(name, 'the files of its configs do not match their checksums');
  if (JSON.stringify(metaOf(database)) !== JSON.stringify(manifest.meta))
    throw invalid(name, 'its position does not match its manifest');
  return manifest;
}

function verifyStructure(database: Connection, name: string): void {
  const integrity = database.pragma('integrity_check(1)', { simple: true });
  if (integrity !== 'ok') throw invalid(name, `its structure is damaged (${String(integrity)})`);
}

/** Completes the verification of a new snapshot, whose checksums were just computed by reading the file. */
export function verifyNewSnapshot(path: string): void {
  withDatabase(openReadOnly(path), (database) => {
    verifyStructure(database, path);
    readManifest(database, path);
  });
}

/** Reads only the manifest, which has its own checksum. */
export function readManifest(database: Connection, name: string): SnapshotManifest {
  if (!tableNames(database).has('manifest')) throw invalid(name, 'it has no manifest');
  const row = database.prepare<[], { body: string; sha256: string }>('SELECT body, sha256 FROM manifest').get();
  if (row === undefined || sha256OfText(row.body) !== row.sha256) throw invalid(name, 'its manifest is damaged');
  const format = z.looseObject({ formatVersion: z.int() }).safeParse(JSON.parse(row.body));
  if (format.success && format.data.formatVersion > snapshotFormatVersion) {
    throw new QuorateError(
      'newer-schema',
      `${name} has format version ${format.data.formatVersion}; this version supports up to ${snapshotFormatVersion}.`,
    );
  }
  const manifest = manifestSchema.safeParse(JSON.parse(row.body));
  if (!manifest.success) throw invalid(name, 'its manifest is not valid');
  return manifest.data;
}

function unreadable(name: string, why: string, remedy?: string): QuorateError {
  return new QuorateError('snapshot-unreadable', `${name} cannot be read: ${why}.`, { remedy });
}

function invalid(name: string, why: string, cause?: unknown): QuorateError {
  return new QuorateError(
    'snapshot-invalid',
    `${name} is not a whole, undamaged snapshot: ${why}.`,
    cause === undefined ? {} : { cause },
  );
}

function sha256OfText(text: string): string {
  return hash('sha256', text);
}
