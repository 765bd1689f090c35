/**
 * Computes one hash of everything that members must agree on: the meta, the entities, the records and the journal. It
 * is used to compare members at the same position. Each value is hashed as JSON with sorted keys, prefixed with its
 * location in the model, in the order of kinds and ids. The hash therefore depends only on the stored values, not on
 * how or in which order they were written. Only one page of values is held in memory at a time.
 *
 * The store must not change during the calculation, so a running member hashes either between two batches, or in a read
 * transaction on a second connection.
 */
import { createHash, type Hash } from 'node:crypto';
import type { FeatureGate } from '../../messaging/wire/feature-gates.js';
import { canonicalJson, EntityHash } from '../../messaging/wire/model/entity-hash.js';
import { everyEntity } from './every-entity.js';
import { byCodeUnit, type ModelStore, type RecordBucket } from './store.js';

/** The part of a store that hashing reads. */
export type HashedModel = Pick<ModelStore, 'meta' | 'countsByKind' | 'list' | 'records' | 'journalAfter'>;

/**
 * When the hash covers each bucket. Members of different versions must compute the same hash, so a new bucket needs a
 * gate, and the order must not change.
 */
const coverage: Readonly<Record<RecordBucket, FeatureGate | 'always' | 'never'>> = {
  member: 'always',
  operation: 'always',
  gate: 'always',
  key: 'whole-comparison',
  hosts: 'whole-comparison',
  predecessor: 'whole-comparison',
  divergence: 'whole-comparison',
  historyRange: 'whole-comparison',
  historyPruned: 'whole-comparison',
  rollout: 'whole-comparison',
  rolloutPlan: 'whole-comparison',
  rolloutLock: 'whole-comparison',
  rolloutPolicy: 'whole-comparison',
  policyChanges: 'whole-comparison',
  changedRouters: 'whole-comparison',
  policyOverride: 'whole-comparison',
  deletedRouter: 'whole-comparison',
  endedRollouts: 'parallel-rollouts',
  failedChanges: 'parallel-rollouts',
  waitingRouters: 'windows',
  nowCommand: 'windows',
  // Not replicated: each member derives it, if it can.
  transition: 'never',
};

export const recordBuckets = Object.keys(coverage) as readonly RecordBucket[];

/** Rows in one page. The row of a config can have 128 KiB. */
const pageSize = 100;

/** SHA-256, in hexadecimal. */
export interface ModelHashes {
  readonly sha256: string;
  /** Hash of the entities alone, as in an export: see `EntityHash`. */
  readonly entitiesSha256: string;
}

export function modelHash(store: HashedModel): string {
  return modelHashes(store).sha256;
}

export function modelHashes(store: HashedModel): ModelHashes {
  const hash = createHash('sha256');
  const entities = new EntityHash();
  add(hash, 'meta', store.meta() ?? null);
  for (const kind of Object.keys(store.countsByKind()).sort(byCodeUnit)) addEntities(hash, entities, store, kind);
  const inForce = new Set(['always', ...store.records('gate').map(({ key }) => key)]);
  for (const bucket of recordBuckets.filter((each) => inForce.has(coverage[each])))
    for (const { key, value } of store.records(bucket)) add(hash, `${bucket}/${key}`, value);
  addJournal(hash, store, inForce.has('whole-comparison' satisfies FeatureGate));
  return { sha256: hash.digest('hex'), entitiesSha256: entities.digest() };
}

function addEntities(hash: Hash, entities: EntityHash, store: HashedModel, kind: string): void {
  for (const entity of everyEntity(store, kind)) hash.update(entities.add(entity));
}

/** Each member words a refusal by itself. Without the sentences, versions may word them differently. */
function addJournal(hash: Hash, store: HashedModel, omitsSentences: boolean): void {
  for (let after = Number.MIN_SAFE_INTEGER; ;) {
    const page = store.journalAfter(after, pageSize);
    for (const row of page)
      add(hash, `journal/${row.index}`, omitsSentences && row.type === 'refused' ? { ...row, message: '' } : row);
    after = page.at(-1)?.index ?? after;
    if (page.length < pageSize) return;
  }
}

function add(hash: Hash, place: string, value: unknown): void {
  hash.update(`${place}\n${canonicalJson(value)}\n`);
}
