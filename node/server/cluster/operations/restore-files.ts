/**
 * Manages the snapshot files for a restore on one controller. A file arrives in chunks from an operator, from this
 * controller's backup folder or from another member. A few files are kept, so that a restore can wait for its
 * confirmation while others are checked. A file in the state `ready` has been fully read and verified by this process.
 */

import { setImmediate as nextTurn } from 'node:timers/promises';
import { decode, encode } from '@msgpack/msgpack';
import { freeBytesAt } from '../../../../messaging/files/free-space.js';
import { QuorateError, toQuorateError, validate } from '../../../../messaging/wire/errors.js';
import type { ApiParsedParams, ApiResult } from '../../../../messaging/wire/schemas/api.js';
import { chunkBytesMax, defaultPace, pullChunks } from '../../../member/snapshot-transfer.js';
import { type RestoreAnswer, type RestoreAsk, restoreAnswerSchema } from '../../../member/transport/peer-messages.js';
import { findKind, isUnderWay } from '../../../model/index.js';
import { storedOperations } from '../../../model/operations.js';
import type { NodeId } from '../../../raft/index.js';
import type {
  RestoreComparison,
  SnapshotFile,
  SnapshotManifest,
  Staging,
  StagingMeta,
} from '../../../storage/index.js';
import type { Context } from '../../context/index.js';
import type { BackupCatalogue } from '../backups/catalogue.js';
import { OperationBackups } from '../backups/operation-backups.js';
import { refuseUnusable } from './usable-snapshot.js';

type DatedComparison = RestoreComparison & { readonly comparedAt: string };

type State = 'receiving' | 'verifying' | 'ready' | 'failed';

interface Held {
  readonly meta: StagingMeta;
  readonly staging: Staging;
  state: State;
  /** Set in state `ready`. */
  manifest: SnapshotManifest | undefined;
  changedAt?: number | undefined;
  /** The id of the cluster that wrote the file, and those of its predecessors. */
  clusterIds?: readonly string[];
  problem: QuorateError | undefined;
  /**
   * Whether this controller fetches the file itself, from another member or the backup folder. If not, an operator
   * uploads it.
   */
  comesByItself: boolean;
  /** Whether only dry runs have asked for the file. */
  isDryRun: boolean;
  differences?: { readonly counted: Promise<DatedComparison>; readonly index: number | undefined; isDone: boolean };
}

type Wanted = StagingMeta & { readonly dryRun?: boolean | undefined };

const filesMax = 3;

const askTimeoutMs = 2_000;

export class RestoreFiles {
  /** The backups of the model that the file replaces. */
  readonly backups: OperationBackups;
  readonly #context: Context;
  readonly #catalogue: BackupCatalogue;
  /** By checksum. The file that was last asked for comes last. */
  readonly #held = new Map<string, Held>();

  constructor(context: Context, catalogue: BackupCatalogue) {
    this.#catalogue = catalogue;
    this.#context = context;
    this.backups = new OperationBackups(context);
  }

  /**
   * Accepts one chunk from an operator, if the request has one, and returns the progress.
   * @throws QuorateError with the reason why the file cannot be restored
   */
  stage({ chunk, ...meta }: ApiParsedParams<'restore.stage'>, nodeId: string): ApiResult<'restore.stage'> {
    const held = chunk === undefined ? this.#find(meta) : this.#begin(meta);
    if (chunk !== undefined && held !== undefined) this.#write(held, chunk.offset, Buffer.from(chunk.data, 'base64'));
    if (held?.problem !== undefined) throw held.problem;
    return { node: nodeId, state: held?.state ?? 'missing', receivedBytes: held?.staging.receivedBytes ?? 0 };
  }

  /** Like `stage`, for a controller that has no checks to run, and so describes the file itself. */
  stageOnBlank(params: ApiParsedParams<'restore.stage'>, nodeId: string): ApiResult<'restore.stage'> {
    const answer = this.stage(params, nodeId);
    const manifest = answer.state === 'ready' ? this.manifestOf(params.sha256) : undefined;
    if (manifest === undefined) return answer;
    refuseUnusable('The file', manifest.countByKind);
    const changedAt = this.#held.get(params.sha256)?.changedAt;
    const { clusterName: cluster, createdAt, countByKind: entities } = manifest;
    return { ...answer, contents: { cluster, createdAt, changedAt, entities } };
  }

  /**
   * Starts fetching a missing file from another member that has it. Resolves to true if that has to wait, because the
   * member is still copying or verifying the file.
   */
  async fetchFromOthers(meta: Wanted, others: readonly NodeId[]): Promise<boolean> {
    if (this.#find(meta) !== undefined) return false;
    const { transport } = this.#context;
    const body = encode({ sha256: meta.sha256, sizeBytes: meta.sizeBytes, fetchFrom: null });
    let isComing = false;
    const holds = async (other: NodeId): Promise<NodeId> => {
      const answer = await transport.request(other, 'restore.ask', body, askTimeoutMs);
      const { state, isCopying } = validate(restoreAnswerSchema, decode(answer), 'internal', `the answer of ${other}`);
      isComing ||= state === 'verifying' || isCopying === true;
      if (state !== 'ready') throw new QuorateError('not-found');
      return other;
    };
    const holder = await Promise.any(others.map(holds)).catch(() => null);
    if (holder !== null) this.ask({ ...meta, fetchFrom: holder }, meta.dryRun);
    return holder === null && isComing;
  }

  /** Verifies a file of the catalogue, and starts copying it for a restore. */
  async take({ name, listedName = name, dryRun }: ApiParsedParams<'restore.take'>): Promise<ApiResult<'restore.take'>> {
    const file = await this.#catalogue.verify(listedName);
    const held = this.#begin({ ...file, dryRun });
    if (held.state === 'receiving' && !held.comesByItself) this.#bring(held, () => this.#copy(held, file));
    return { sha256: file.sha256, sizeBytes: file.sizeBytes, state: held.state };
  }

  /**
   * Returns the state of the file to another member or to the workflow. If `fetchFrom` is set, also starts fetching a
   * missing file from that member.
   */
  ask({ fetchFrom, ...meta }: RestoreAsk, dryRun = false): RestoreAnswer {
    const { storage, dataDirectory } = this.#context;
    // The checks ask for the state, also in a dry run. That does not make the file one that waits for a restore.
    let held = this.#find({ ...meta, dryRun: true });
    let refusal: string | undefined;
    if (fetchFrom !== null && (held === undefined || held.state !== 'ready')) {
      try {
        const begun = this.#begin({ ...meta, dryRun });
        held = begun;
        if (begun.state === 'receiving' && !begun.comesByItself) this.#bring(begun, () => this.#pull(begun, fetchFrom));
      } catch (error) {
        refusal = toQuorateError(error).message;
      }
    }
    // A running restore gets the room of the other files.
    const others = [...this.#held.values()].filter((each) => each !== held);
    const isRunning = this.#restoring()?.sha256 === meta.sha256;
    if (isRunning) for (const other of others) this.discard(other.meta.sha256);
    const spareBytes = isRunning ? 0 : others.reduce((sum, { staging }) => sum + staging.receivedBytes, 0);
    return {
      state: refusal === undefined ? (held?.state ?? 'missing') : 'failed',
      receivedBytes: held?.staging.receivedBytes ?? 0,
      isCopying: held?.comesByItself === true,
      problem: refusal ?? held?.problem?.message ?? null,
      diskFreeBytes: freeBytesAt(dataDirectory) + spareBytes,
      modelBytes: storage.model.sizeBytes(),
    };
  }

  discard(sha256: string): void {
    this.#held.get(sha256)?.staging.discard();
    this.#held.delete(sha256);
    this.#context.storage.discardRestore(sha256);
  }

  /** The cluster that wrote the file that is ready here, and the clusters that it had replaced. */
  clusterIdsOf(sha256: string): readonly string[] {
    return this.#held.get(sha256)?.clusterIds ?? [];
  }

  /** The manifest of the file that is ready here. */
  manifestOf(sha256: string): SnapshotManifest | undefined {
    return this.#held.get(sha256)?.manifest;
  }

  /** The changes that restoring the file would make. They are counted again whenever the model has changed. */
  async differences(sha256: string): Promise<DatedComparison> {
    const held = this.#held.get(sha256);
    if (held === undefined) throw new QuorateError('not-found', 'this controller does not have the file');
    const { storage } = this.#context;
    const index = storage.model.meta()?.position.index;
    const kept = held.differences;
    // Reuse a count that is in progress. For a large model, counting takes longer than a client waits before it
    // retries.
    if (kept !== undefined && (!kept.isDone || kept.index === index)) return kept.counted;
    const lastWrite = () => `${storage.model.meta()?.position.timeline.id}/${storage.model.meta()?.lastChangeIndex}`;
    const before = lastWrite();
    // A comparison may miss the writes made while it runs, so it is identified by both its start and its end.
    const counted = storage
      .compareRestore(sha256)
      .then((found) => ({ ...found, comparedAt: `${before} ${lastWrite()}` }));
    const counting = { counted, index, isDone: false };
    held.differences = counting;
    counted.then(
      () => {
        counting.isDone = true;
      },
      () => {
        if (held.differences === counting) held.differences = undefined;
      },
    );
    return counted;
  }

  // -------------------------------------------------------------------------------------------------------------- helpers

  /**
   * Returns the state of the file on this controller. A file that an earlier process left on disk is verified again.
   */
  #find(wanted: Wanted): Held | undefined {
    const held = this.#heldOf(wanted);
    if (held !== undefined) return held;
    return this.#context.storage.stagedRestore(wanted.sha256) === null ? undefined : this.#begin(wanted);
  }

  #heldOf({ sha256, dryRun }: Wanted): Held | undefined {
    const held = this.#held.get(sha256);
    this.#held.delete(sha256);
    // The storage deletes the file after a restore, or if it was corrupted on disk.
    if (held === undefined || (held.state === 'ready' && this.#context.storage.stagedRestore(sha256) === null))
      return undefined;
    held.isDryRun &&= dryRun === true;
    this.#held.set(sha256, held);
    return held;
  }

  #begin(wanted: Wanted): Held {
    const known = this.#heldOf(wanted);
    if (known !== undefined && known.state !== 'failed') return known;
    const { sha256, sizeBytes } = wanted;
    const running = this.#restoring();
    if (running !== undefined && running.sha256 !== sha256)
      throw new QuorateError('operation-running', `the operation ${running.id} is restoring another file`);
    this.#held.delete(sha256);
    const meta = { sha256, sizeBytes };
    const isDryRun = wanted.dryRun === true;
    const staging = this.#stagingFor(meta, isDryRun);
    const held: Held = {
      meta,
      staging,
      state: 'receiving',
      manifest: undefined,
      problem: undefined,
      comesByItself: false,
      isDryRun,
    };
    this.#held.set(sha256, held);
    this.#verifyWhenWhole(held);
    return held;
  }

  /** Makes room by the files of dry runs first, and then by the oldest. A dry run displaces only those of dry runs. */
  #stagingFor(meta: StagingMeta, isDryRun: boolean): Staging {
    const all = [...this.#held.values()];
    const spare = all.find((each) => each.isDryRun) ?? (isDryRun ? undefined : all[0]);
    if (spare === undefined || all.length < filesMax) {
      try {
        return this.#context.storage.beginRestore(meta, [...this.#held.keys()]);
      } catch (error) {
        if (spare === undefined || toQuorateError(error).code !== 'storage-full') throw error;
      }
    }
    this.discard(spare.meta.sha256);
    return this.#stagingFor(meta, isDryRun);
  }

  #restoring(): { readonly id: string; readonly sha256: string } | undefined {
    const running = storedOperations(this.#context.storage.model).find(isUnderWay);
    return running?.parameters.workflow === 'restore'
      ? { id: running.id, sha256: running.parameters.sha256 }
      : undefined;
  }

  #isHeld(held: Held): boolean {
    return this.#held.get(held.meta.sha256) === held;
  }

  #write(held: Held, offset: number, bytes: Uint8Array): void {
    if (held.state !== 'receiving' || held.comesByItself) return;
    try {
      held.staging.writeChunk(offset, bytes);
    } catch (error) {
      this.#fail(held, error);
    }
    this.#verifyWhenWhole(held);
  }

  /** Runs the transfer in the background, while callers ask for its progress. */
  #bring(held: Held, work: () => Promise<void>): void {
    held.comesByItself = true;
    work()
      .then(() => this.#verifyWhenWhole(held))
      .catch((error: unknown) => this.#fail(held, error))
      .finally(() => {
        held.comesByItself = false;
      });
  }

  async #copy(held: Held, file: SnapshotFile): Promise<void> {
    while (this.#isHeld(held) && held.staging.receivedBytes < file.sizeBytes) {
      const offset = held.staging.receivedBytes;
      const chunk = await this.#catalogue.read(file, offset, chunkBytesMax);
      if (this.#isHeld(held) && !held.staging.writeChunk(offset, chunk))
        throw new QuorateError('snapshot-invalid', `${file.path} changed while it was read`);
      await nextTurn();
    }
  }

  #pull(held: Held, from: string): Promise<void> {
    const { transport, clock } = this.#context;
    return pullChunks({ transport, clock, pace: defaultPace }, from, held.staging, () => this.#isHeld(held));
  }

  #verifyWhenWhole(held: Held): void {
    if (!this.#isHeld(held) || held.state !== 'receiving') return;
    if (held.staging.receivedBytes < held.meta.sizeBytes) return;
    held.state = 'verifying';
    held.staging.finish().then(
      ({ manifest, predecessors = [], changedAt }) => {
        const unknown = Object.keys(manifest.countByKind).filter((kind) => findKind(kind) === undefined);
        if (unknown.length > 0) {
          const message = `the file contains entities of kinds that this version does not know: ${unknown.join(', ')}`;
          this.#fail(held, new QuorateError('newer-schema', message, { remedy: 'Upgrade the controllers first.' }));
          return;
        }
        held.manifest = manifest;
        held.changedAt = changedAt;
        held.clusterIds = [manifest.meta.clusterId, ...predecessors];
        held.state = 'ready';
      },
      (error: unknown) => this.#fail(held, error),
    );
  }

  #fail(held: Held, error: unknown): void {
    held.state = 'failed';
    held.problem = toQuorateError(error);
    this.#context.log.warn('restore-file-refused', 'the file for a restore was refused', {
      error: held.problem.message,
    });
    if (this.#isHeld(held)) this.#context.storage.discardRestore(held.meta.sha256);
  }
}
