/**
 * Inspects a data directory without changing it. `decideStart` decides from these facts, and `quorate doctor` reports them.
 * Nothing here creates, migrates, repairs or checkpoints, apart from the side files that SQLite needs to read (see `reading`).
 */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '../../../messaging/util/try-or.js';
import { type ErrorCode, QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import { relateTimelines } from '../../../messaging/wire/position.js';
import type { Held } from '../../../messaging/wire/schemas/status.js';
import type { Index } from '../../raft/types.js';
import {
  applicationIdOf,
  type Connection,
  missingTables,
  type Schema,
  schemaVersionOf,
  tableNames,
  toStorageError,
} from '../database.js';
import { blankHardState, mayDrop } from '../log/log-rules.js';
import { type StateKey, StateRows, type StateValue } from '../log/state-rows.js';
import { damagedAfterUpgrade, isSpuriousDamageMark } from '../log/upgrade.js';
import { stagingFolderName } from '../model-swap/install.js';
import { modelSchema, raftSchema } from '../schema.js';
import { countByKindOf, metaOf } from '../snapshots/inspect.js';
import type { DirectoryFacts, ModelFacts, RaftFacts, SchemaAge } from './facts.js';
import { sizeOf } from './files.js';
import { isDirectoryLocked } from './lock.js';
import { modelFileName, raftFileName } from './names.js';
import { isCopied } from './origin.js';
import { reading } from './reading.js';
import { pendingReset } from './reset.js';

export type { DirectoryFacts };

export interface InspectOptions {
  /** Also reads every entry and checks both databases page by page, for the doctor. A start only makes a quick check. */
  readonly thorough?: boolean;
  /** Set if this process already holds the lock of the directory. */
  readonly lockedByUs?: boolean;
}

const blankRaft: RaftFacts = {
  schema: 'none',
  schemaVersion: 0,
  identity: null,
  hardState: blankHardState,
  compactionPoint: { index: 0, term: 0, timeline: null },
  lastIndex: 0,
  lastTerm: 0,
  incarnation: 0,
  removed: null,
  standalone: false,
  pendingInstall: null,
  requiredLogEnd: null,
  droppable: [],
  damage: [],
};
const blankModel: ModelFacts = { schema: 'none', schemaVersion: 0, meta: null, damage: [] };

export function inspectDirectory(directory: string, options: InspectOptions = {}): DirectoryFacts {
  const exists = existsSync(directory);
  const locked = exists && options.lockedByUs !== true && isDirectoryLocked(directory);
  const blank = { directory, exists, locked, raft: blankRaft, model: blankModel };
  if (!exists || locked) return blank;
  // After a committed reset, the directory counts as blank. The remaining files are removed when it is next opened.
  if (pendingReset(directory) !== undefined) return blank;
  const thorough = options.thorough ?? false;
  const raft = inspectDatabase(join(directory, raftFileName), raftSchema, thorough, blankRaft, (database, base) =>
    readRaftFacts(directory, database, base),
  );
  const model = inspectModel(directory, raft, thorough);
  // If another process has locked the directory in the meantime, the facts may be inconsistent, so discard them.
  if (options.lockedByUs !== true && isDirectoryLocked(directory)) return { ...blank, locked: true };
  // The mark of an earlier release may blame an intact entry, so a refusal names those that are really damaged.
  const readsEntries = thorough || raft.damage.length > 0;
  return { directory, exists, locked, raft: readsEntries ? withDamagedEntries(directory, raft, model) : raft, model };
}

/**
 * Reads every entry. If the log may be truncated at the first damaged entry, the damaged entries are reported as droppable, not
 * as damage.
 */
function withDamagedEntries(directory: string, raft: RaftFacts, { meta }: ModelFacts): RaftFacts {
  const { compactionPoint: point, lastIndex, hardState, identity, schema } = raft;
  if (schema === 'none' || schema === 'newer' || lastIndex === point.index) return raft;
  const bounds = { compactionPoint: point, lastIndex, currentTerm: hardState.term };
  let damaged: readonly Index[];
  try {
    damaged = reading(join(directory, raftFileName), (database) =>
      tableNames(database).has('entries') ? damagedAfterUpgrade(database, bounds) : [],
    );
  } catch (error) {
    throwIfOfTheMachine(error, join(directory, raftFileName));
    return { ...raft, damage: [...raft.damage, sentenceOf(error)] };
  }
  const [first] = damaged;
  if (first === undefined) return raft;
  const held = {
    commit: hardState.commit,
    applied: meta?.position.index ?? 0,
    voters: meta?.configuration.voters ?? [],
  };
  if (raft.damage.length === 0 && mayDrop(first, { ...held, self: identity?.nodeId ?? '' }))
    return { ...raft, droppable: damaged };
  const sentence = `Entries that are missing or do not match their checksum: ${damaged.join(', ')}.`;
  return { ...raft, damage: [...raft.damage, sentence] };
}

function readRaftFacts(directory: string, database: Connection, base: DatabaseFacts): RaftFacts {
  const damage = [...base.damage];
  const present = tableNames(database);
  const rows = present.has('state') ? new StateRows(database) : undefined;
  const row = <Key extends StateKey>(key: Key): StateValue<Key> | undefined => {
    try {
      return rows?.get(key);
    } catch (error) {
      damage.push(sentenceOf(error));
      return undefined;
    }
  };
  const point = row('compactionPoint') ?? blankRaft.compactionPoint;
  const hardState = row('hardState') ?? blankHardState;
  const identity = row('identity') ?? null;
  const pendingInstall = row('install') ?? null;
  const range = present.has('entries')
    ? database
        .prepare<[], { first: number | null; last: number | null; count: number }>(
          'SELECT min(idx) AS first, max(idx) AS last, count(*) AS count FROM entries',
        )
        .get()
    : undefined;
  const lastIndex = range?.last ?? point.index;
  const lastTerm =
    range?.last == null
      ? point.term
      : (database.prepare<[number], number>('SELECT term FROM entries WHERE idx = ?').pluck().get(range.last) ?? 0);
  if (range?.first != null && (range.first !== point.index + 1 || range.count !== lastIndex - point.index)) {
    damage.push(`The log has gaps: it contains only ${range.count} of the entries ${point.index + 1} to ${lastIndex}.`);
  }
  if (hardState.commit > lastIndex) {
    damage.push(`The log ends at ${lastIndex}, but entries up to ${hardState.commit} were committed.`);
  }
  if (identity === null && range?.first != null)
    damage.push('The log has entries, but the id of its controller is missing.');
  const damagedMark = row('damaged');
  const bounds = { compactionPoint: point, lastIndex, currentTerm: hardState.term };
  if (damagedMark !== undefined && (damage.length > 0 || !isSpuriousDamageMark(database, bounds, damagedMark.sentence)))
    damage.push(`The controller was taken out of service because of this damage: ${damagedMark.sentence}`);
  const incarnation = row('incarnation') ?? 0;
  const removed = row('removed') ?? null;
  const writeMark = row('writeMark');
  const standalone = row('standalone') ?? false;
  return {
    ...base,
    identity,
    hardState,
    compactionPoint: point,
    lastIndex,
    lastTerm,
    incarnation,
    removed,
    standalone,
    pendingInstall,
    requiredLogEnd: row('debt') ?? null,
    isCopy: isCopied(join(directory, raftFileName), row('origin'), writeMark),
    writeCount: writeMark?.count,
    notes: tryOr(() => rows?.get('notes'), undefined),
    droppable: [],
    damage,
  };
}

/** After a committed install, the valid model is the staged one until it has replaced the old file. */
export function modelPathOf(directory: string, { pendingInstall }: RaftFacts): string {
  const staged = pendingInstall && join(directory, stagingFolderName, pendingInstall.file);
  return staged !== null && existsSync(staged) ? staged : join(directory, modelFileName);
}

function inspectModel(directory: string, raft: RaftFacts, thorough: boolean): ModelFacts {
  const facts = inspectDatabase(modelPathOf(directory, raft), modelSchema, thorough, blankModel, readModelFacts);
  const pending = raft.pendingInstall;
  if (pending !== null && facts.damage.length === 0 && (facts.meta?.position.index ?? -1) < pending.index) {
    const damage = [`A snapshot at index ${pending.index} was being installed, and its file is gone.`];
    return { ...facts, damage };
  }
  return facts;
}

function readModelFacts(database: Connection, base: DatabaseFacts): ModelFacts {
  if (!tableNames(database).has('meta')) return { ...base, meta: null };
  try {
    return { ...base, meta: metaOf(database) ?? null };
  } catch {
    return {
      ...base,
      meta: null,
      damage: [...base.damage, 'The stored position of the model is not valid.'],
    };
  }
}

/** Statistics of a directory's model, which are used to compare the survivors after a loss of quorum. */
export function modelFiguresOf(directory: string): Pick<Held, 'entities' | 'lastChangeAt'> {
  return reading(join(directory, modelFileName), (database) => ({
    entities: Object.values(countByKindOf(database)).reduce((sum, count) => sum + count, 0),
    lastChangeAt:
      database
        .prepare<[], number | null>('SELECT asked_at FROM journal WHERE entity IS NOT NULL ORDER BY idx DESC LIMIT 1')
        .pluck()
        .get() ?? null,
  }));
}

/** Errors that are caused by the host, not by the contents of a file. They must not be reported as damage. */
const isOfTheMachine: ReadonlySet<string> = new Set<ErrorCode>([
  'not-writable',
  'permission-denied',
  'read-only-disk',
  'storage-full',
  'too-many-files',
  'out-of-memory',
  'disk-failed',
]);

function throwIfOfTheMachine(error: unknown, path: string): void {
  const failure = toQuorateError(toStorageError(error, path));
  if (isOfTheMachine.has(failure.code)) throw failure;
}

type DatabaseFacts = Pick<RaftFacts | ModelFacts, 'schema' | 'schemaVersion' | 'damage'>;

/** Runs the checks that apply to both databases: existence, application id, schema version, integrity and tables. */
function inspectDatabase<Facts extends DatabaseFacts>(
  path: string,
  schema: Schema,
  thorough: boolean,
  blank: Facts,
  read: (database: Connection, base: DatabaseFacts) => Facts,
): Facts {
  if (sizeOf(path) === 0 && sizeOf(`${path}-wal`) === 0) return blank;
  try {
    return reading(path, (database) => inspectOpen(database, schema, thorough, blank, read));
  } catch (error) {
    throwIfOfTheMachine(error, path);
    return { ...blank, schema: 'current', damage: [sentenceOf(error)] };
  }
}

function inspectOpen<Facts extends DatabaseFacts>(
  database: Connection,
  schema: Schema,
  thorough: boolean,
  blank: Facts,
  read: (database: Connection, base: DatabaseFacts) => Facts,
): Facts {
  const schemaVersion = schemaVersionOf(database);
  const present = tableNames(database);
  if (schemaVersion === 0 && present.size === 0) return blank;
  // The tables and the version are written in one transaction, so a database with tables but no version is not one of
  // ours. `openDatabase` makes the same assumption.
  if (schemaVersion === 0 || applicationIdOf(database) !== schema.applicationId) {
    return {
      ...blank,
      schema: 'current',
      damage: [`${schema.name}.db is not a ${schema.name} database of a controller.`],
    };
  }
  // A newer schema cannot be checked, because this version does not know its tables.
  if (schemaVersion > schema.version) return { ...blank, schema: 'newer', schemaVersion };
  const damage: string[] = [];
  const integrity = database.pragma(thorough ? 'integrity_check(10)' : 'quick_check(1)', { simple: true });
  if (integrity !== 'ok') damage.push(`The structure of ${schema.name}.db is damaged: ${String(integrity)}.`);
  const missing = schemaVersion === schema.version ? missingTables(database, schema) : [];
  if (missing.length > 0 && schema.holdsData(database, present)) {
    damage.push(`${schema.name}.db has lost its ${missing.length === 1 ? 'table' : 'tables'} ${missing.join(', ')}.`);
  }
  const age: SchemaAge = schemaVersion === schema.version ? 'current' : 'older';
  return read(database, { schema: age, schemaVersion, damage });
}

/**
 * Whether the model's position is consistent with the log, and if not, why. The value is `fits` if either is missing.
 */
export const fitValues = ['fits', 'model-behind-log', 'model-ahead-of-log', 'other-timeline', 'other-cluster'] as const;
export type Fit = (typeof fitValues)[number];

export function fitOf({ raft, model: { meta } }: DirectoryFacts): Fit {
  if (meta === null || raft.identity === null) return 'fits';
  if (meta.clusterId !== raft.identity.clusterId) return 'other-cluster';
  if (meta.position.indexType !== 'raft') return 'fits';
  const { compactionPoint: point, lastIndex } = raft;
  if (point.timeline !== null) {
    const relation = relateTimelines(point.timeline, meta.position.timeline);
    if (relation === 'older' || relation === 'conflict') return 'other-timeline';
  }
  // This also works during an unfinished install, because the staged snapshot is at the position where the log begins.
  if (meta.position.index < point.index) return 'model-behind-log';
  return meta.position.index > lastIndex ? 'model-ahead-of-log' : 'fits';
}

function sentenceOf(error: unknown): string {
  return error instanceof QuorateError || error instanceof Error ? error.message : String(error);
}
