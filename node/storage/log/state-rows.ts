/** The table `state` of raft.db: small JSON values by key. Each has a checksum and is validated when it is read. */
import { crc32 } from 'node:zlib';
import * as z from 'zod';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { positionSchema, timelineSchema } from '../../../messaging/wire/position.js';
import type { Connection } from '../database.js';

const indexSchema = z.int().min(0);

/** Facts that a controller must remember across restarts, in addition to its Raft state. */
const notesSchema = z.object({
  /** The id of the cluster that this blank controller has promised to found. */
  promisedPlan: z.string().optional(),
  /** The evidence that a blank controller has seen of an earlier cluster with the same name. */
  earlierCluster: z.string().optional(),
  /** The cluster that has replaced this controller's cluster. */
  supersededBy: z.object({ clusterId: z.string(), epoch: z.int() }).optional(),
  /** The id of the timeline in which the directory was last found to be a copy. */
  copiedIn: z.string().optional(),
  /** Set if the member voted or acknowledged entries before it learned that it had lost data. */
  promisedAfterLoss: z.literal(true).optional(),
  /** The evidence that a controller without other voters has started on a directory that had lost writes. */
  lostWrites: z.string().optional(),
  /** A recent position that the model of a standalone controller has reached on disk. */
  synced: positionSchema.optional(),
  /** The alarm of the last comparison, if the members' models differed. */
  modelsDiffer: z.object({ message: z.string(), remedy: z.string() }).optional(),
  /** The members whose hosts were uninstalled, and that have been silent since. */
  uninstalled: z.array(z.string()).optional(),
});
export type Notes = z.infer<typeof notesSchema>;

export const stateSchemas = {
  hardState: z.object({ term: indexSchema, vote: z.string(), commit: indexSchema }),
  compactionPoint: z.object({ index: indexSchema, term: indexSchema, timeline: timelineSchema.nullable() }),
  identity: z.object({
    clusterName: z.string(),
    clusterId: z.string(),
    nodeId: z.string(),
    generation: indexSchema.optional(),
  }),
  incarnation: z.int().min(0),
  removed: z.object({ by: z.string(), index: indexSchema, leftBehindBy: timelineSchema.optional() }),
  /** The required log end: the end of a log that this member may have acknowledged, but no longer holds. */
  debt: z.object({ index: indexSchema, term: indexSchema }),
  /** The last known votes and acknowledgements of each member. See `KnownPast`. */
  pasts: z.array(
    z.object({
      id: z.string(),
      generation: indexSchema.optional(),
      life: indexSchema,
      before: indexSchema,
      term: indexSchema,
      index: indexSchema,
      isSilent: z.literal(true).optional(),
    }),
  ),
  /**
   * The last incarnation that maintained `pasts`. Version 0.1.0 increases `incarnation`, but updates neither `pasts` nor this
   * row.
   */
  pastsKeptBy: z.int().min(0),
  /** Identity of this file: see `origin.ts`. */
  origin: z.object({ inode: z.string(), bornAt: z.string() }),
  /** See `write-mark.ts`. */
  writeMark: z.object({ count: indexSchema, bornAt: z.string().optional() }),
  notes: notesSchema,
  /** The reason why the directory was taken out of service. While this is set, a controller refuses to start on it. */
  damaged: z.object({ sentence: z.string() }),
  /** Set on a standalone controller, which has no log. Absent in a cluster. */
  standalone: z.literal(true),
  /** An install that is committed in raft.db, but whose file has not replaced the model yet. */
  install: z.object({ file: z.string(), index: indexSchema, term: indexSchema }),
} as const;

export type StateKey = keyof typeof stateSchemas;
export type StateValue<Key extends StateKey> = z.infer<(typeof stateSchemas)[Key]>;

const checksumOf = (key: string, value: string) => crc32(value, crc32(key));

export class StateRows {
  readonly #put;
  readonly #get;
  readonly #delete;

  constructor(database: Connection) {
    this.#get = database.prepare<[string], { value: string; crc: number }>(
      'SELECT value, crc FROM state WHERE key = ?',
    );
    // A read-only connection can read rows, but has no statement to write them.
    this.#put = database.readonly
      ? null
      : database.prepare<[string, string, number]>('INSERT OR REPLACE INTO state (key, value, crc) VALUES (?, ?, ?)');
    this.#delete = database.readonly ? null : database.prepare<[string]>('DELETE FROM state WHERE key = ?');
  }

  /** Throws `damaged` if the row does not match its checksum. */
  get<Key extends StateKey>(key: Key): StateValue<Key> | undefined {
    const row = this.#get.get(key);
    if (row === undefined) return undefined;
    if (checksumOf(key, row.value) !== row.crc)
      throw new QuorateError('damaged', `The record ${key} in raft.db is damaged: it does not match its checksum.`);
    const parsed = stateSchemas[key].safeParse(JSON.parse(row.value));
    if (!parsed.success)
      throw new QuorateError('damaged', `The record ${key} in raft.db is damaged: its format is not valid.`);
    return parsed.data as StateValue<Key>;
  }

  put<Key extends StateKey>(key: Key, value: StateValue<Key>): void {
    const text = JSON.stringify(value);
    this.#put?.run(key, text, checksumOf(key, text));
  }

  delete(key: StateKey): void {
    this.#delete?.run(key);
  }
}
