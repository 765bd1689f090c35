/**
 * Builds the recovered model of a surviving member: applies all entries of its log to a copy of the model, including
 * those above the commit index, and then begins a new timeline. It works on any store. The caller decides where the
 * copy is stored, and how it replaces the model.
 */
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { Position, Timeline } from '../../../messaging/wire/position.js';
import type { Operation } from '../../../messaging/wire/schemas/operations.js';
import { applyBatch } from '../../model/apply.js';
import type { RestoreCommand } from '../../model/commands.js';
import { type ModelRecovery, recoverModel } from '../../model/recovery.js';
import { judgeRestore, restoreIn } from '../../model/restore.js';
import type { ModelMeta, ModelStore } from '../../model/store.js';
import { type Entry, type Index, membersOf, type NodeId, type Term } from '../../raft/index.js';
import type { ChunkSource, CompactionPoint, PersistBatch, RaftStore } from '../types.js';

export interface RecoverRequest {
  readonly clusterName: string;
  readonly nodeId: NodeId;
  /** The new timeline, with a higher epoch than the model's. */
  readonly timeline: Timeline;
  /** Further controllers to mark as removed, in addition to the members that the model and the log list. */
  readonly leftBehind: readonly NodeId[];
  /** The operator has confirmed the recovery although this controller was removed, because it holds the newest data. */
  readonly fromRemoved?: boolean;
  /** Milliseconds since 1970. */
  readonly now: number;
  /** Builds the operation record that documents the recovery. See `recoverModel`. */
  readonly record?: (begun: Begun) => Operation;
  /** The file staged for a restore. If the log contains a restore that was not carried out yet, it is done now. */
  readonly stagedRestore?: (sha256: string) => ChunkSource | null;
  /** Called after each step, so that the caller can log it. */
  readonly onStep?: (step: RecoverStep) => void;
}

export interface Begun {
  /** First position of the new history. */
  readonly position: Position;
  /** Path of the snapshot of the model before the recovery. */
  readonly backup: string;
  readonly uncommittedKept: number;
}

/** The steps of a recovery, in order. */
export const recoverSteps = ['backup', 'copy', 'apply', 'begin', 'commit', 'exchange', 'done'] as const;
export type RecoverStep = (typeof recoverSteps)[number];

export interface Recovered {
  readonly meta: ModelMeta;
  /** Index of the last entry in the old log, or the index of the model if the log was empty. */
  readonly lastIndex: Index;
  /** Number of entries that were kept although they were not known to be committed. */
  readonly uncommittedKept: number;
  /** Path of the snapshot of the model before the recovery. */
  readonly backup: string;
}

/** The copy of the model to which the entries are applied, and the operations that this needs. */
export interface RecoveryCopy {
  /** Returns the store of the copy. A restore replaces that object. */
  model(): ModelStore;
  readonly raft: RaftStore;
  /** Carries out a restore from the log; returns false if its file is missing. */
  restore(entry: Entry, command: RestoreCommand, before: ModelMeta): boolean;
  /** Lets other work run between two batches. */
  pause(): Promise<void>;
}

type ModelWithLog = Pick<RecoveryCopy, 'model' | 'restore'> & {
  readonly raft: Pick<RaftStore, 'entries' | 'lastIndex'>;
};

/** Maximum number of entries that are applied in one transaction. */
const batchMax = 500;
const batchBytesMax = 4 << 20;

/**
 * Throws if the cluster cannot be recovered from this directory. It repeats the checks of the start-up table
 * (`decideStart`) for a directory that is already open.
 * @throws QuorateError `removed`, `not-a-member`, `damaged`
 */
export function refuseRecovery(
  meta: ModelMeta | undefined,
  raft: RaftStore,
  { nodeId, fromRemoved = false }: Pick<RecoverRequest, 'nodeId' | 'fromRemoved'>,
): asserts meta is ModelMeta {
  const mark = raft.removedMark();
  const isRemoved = mark !== null || meta?.configuration.removed.includes(nodeId) === true;
  // `fromRemoved` does not apply to a member that an earlier recovery left behind, because another history has replaced
  // its data.
  if (isRemoved && (!fromRemoved || mark?.leftBehindBy !== undefined))
    throw new QuorateError('removed', `${nodeId} was removed from its cluster; its data may be old.`);
  if (meta === undefined || meta.position.indexType !== 'raft')
    throw new QuorateError('not-a-member', `${nodeId} does not have the model of a cluster.`);
  if (!isRemoved && !membersOf(meta.configuration).includes(nodeId))
    throw new QuorateError('not-a-member', `The model of ${nodeId} does not list it as a member.`);
  if (meta.position.index < raft.compactionPoint().index)
    throw new QuorateError(
      'damaged',
      `The model is at index ${meta.position.index}, but the next entry is not in the log.`,
    );
}

export function resultOf(before: ModelMeta, raft: RaftStore): Pick<Recovered, 'lastIndex' | 'uncommittedKept'> {
  const { index } = before.position;
  return {
    lastIndex: Math.max(raft.lastIndex(), index),
    uncommittedKept: Math.max(0, raft.lastIndex() - Math.max(raft.hardState().commit, index)),
  };
}

/** Brings the copy up to the end of the log, and begins the new timeline in it. */
export async function recoverCopy(
  copy: RecoveryCopy,
  request: Omit<RecoverRequest, 'record'> & Pick<ModelRecovery, 'record'>,
): Promise<ModelMeta> {
  const seen = new Set<NodeId>();
  for (const entries of applyRest(copy)) {
    for (const id of namedIn(entries, copy.model().meta())) seen.add(id);
    await copy.pause();
  }
  request.onStep?.('apply');
  const model = copy.model();
  // A restore in the log may have begun a timeline of its own, and the new epoch must be higher than that one too.
  const epoch = Math.max(request.timeline.epoch, (model.meta()?.position.timeline.epoch ?? 0) + 1);
  return recoverModel(model, {
    ...request,
    generation: copy.raft.identity()?.generation,
    timeline: { ...request.timeline, epoch },
    ...beginningOf(model, copy.raft),
    leftBehind: [...request.leftBehind, ...seen],
  });
}

/**
 * Returns the state of the new log, which is empty, and in a term in which only this member has been the leader. The
 * `KnownPast` records are discarded with the old log, because they may refer to generations that the new log assigns
 * again.
 */
export function logAfterRecovery({ position, term }: ModelMeta): {
  readonly point: CompactionPoint;
  readonly batch: PersistBatch & { readonly endsRemoval: true };
} {
  const { index, timeline } = position;
  return {
    point: { index, term, timeline },
    batch: { hardState: { term, vote: '', commit: index }, requiredLogEnd: null, pasts: [], endsRemoval: true },
  };
}

/** Applies all entries after the model's position, committed or not, and yields each batch once it is applied. */
export function* applyRest(copy: ModelWithLog): Generator<readonly Entry[]> {
  const { raft } = copy;
  const position = () => copy.model().meta()?.position.index ?? raft.lastIndex();
  for (let applied = position(); applied < raft.lastIndex(); applied = position()) {
    const entries = raft.entries(applied + 1, Math.min(applied + batchMax, raft.lastIndex()) + 1, batchBytesMax);
    if (entries === undefined || entries.length === 0)
      throw new QuorateError('damaged', `The model is at index ${applied}, but the next entry is not in the log.`);
    const taken = applySome(copy, entries);
    if (taken.length === 0) return;
    yield taken;
  }
}

/**
 * Applies the entries up to the next restore, or only the restore if it is the first entry. If the file of that restore is
 * missing, the later entries belong to a model that this directory never had. The function then returns no entries, and the
 * model stays as it was before the restore.
 */
function applySome(copy: ModelWithLog, entries: readonly Entry[]): readonly Entry[] {
  const at = entries.findIndex((entry) => restoreIn(entry) !== undefined);
  const [first] = entries;
  if (at !== 0 || first === undefined) {
    const plain = at < 0 ? entries : entries.slice(0, at);
    applyBatch(copy.model(), plain);
    return plain;
  }
  const command = restoreIn(first);
  const meta = copy.model().meta();
  if (command === undefined || meta === undefined || !judgeRestore(copy.model(), meta, command).ok) {
    applyBatch(copy.model(), [first]);
    return [first];
  }
  return copy.restore(first, command, meta) ? [first] : [];
}

function namedIn(entries: readonly Entry[], after: ModelMeta | undefined): readonly NodeId[] {
  const changes = entries.flatMap((entry) => (entry.type === 'configuration' ? entry.change.changes : []));
  return [...changes.map(({ id }) => id), ...(after === undefined ? [] : membersOf(after.configuration))];
}

/** A position after everything in the model and the log, in a term in which no member has voted. */
function beginningOf(model: ModelStore, raft: RaftStore): { readonly index: Index; readonly term: Term } {
  const meta = model.meta();
  const lastIndex = Math.max(raft.lastIndex(), meta?.position.index ?? 0);
  const lastTerm = raft.term(raft.lastIndex()) ?? 0;
  return { index: lastIndex + 1, term: Math.max(raft.hardState().term, meta?.term ?? 0, lastTerm) + 1 };
}
