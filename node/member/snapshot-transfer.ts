/**
 * Transfers snapshots: a follower pulls a snapshot from the leader in chunks, a few at a time, and resumes after an
 * interruption. The follower uses the snapshot only when it is complete and its checksum matches.
 */

import { decode, encode } from '@msgpack/msgpack';
import * as z from 'zod';
import { boundedCache } from '../../messaging/util/caches.js';
import { QuorateError, validate } from '../../messaging/wire/errors.js';
import { relateTimelines } from '../../messaging/wire/position.js';
import type { Index, NodeId } from '../raft/index.js';
import type { SnapshotFile, StagedSnapshot, Staging, Storage } from '../storage/index.js';
import type { Clock } from './clock.js';
import type { Transport } from './transport/index.js';

/** Maximum size of a chunk, well under NATS's default `max_payload` of 1 MiB. */
export const chunkBytesMax = 256 * 1024;
/** Maximum number of chunks that are requested and not yet received. */
const chunksInFlightMax = 4;
/**
 * Maximum number of requests for one chunk before the fetch is abandoned. The leader's next offer starts a new fetch.
 */
const chunkAttemptsMax = 5;

export interface TransferPace {
  /** At most `chunkBytesMax`. */
  readonly chunkBytes: number;
  readonly requestTimeoutMs: number;
  /**
   * Total time limit for `snapshot.describe`, including retries. Creating a snapshot of a large model takes longer than
   * sending a chunk.
   */
  readonly describeTimeoutMs: number;
  /** Pause after the first failed request for a chunk. It grows with each further failure. */
  readonly retryWaitMs: number;
  /**
   * Pause after a snapshot did not fit on the disk. Without it, the leader's next offer would start a fetch before
   * there is room.
   */
  readonly noRoomWaitMs: number;
}

export const defaultPace: TransferPace = {
  chunkBytes: chunkBytesMax,
  requestTimeoutMs: 5_000,
  describeTimeoutMs: 120_000,
  retryWaitMs: 200,
  noRoomWaitMs: 5_000,
};

/** Interval at which `fetchFrom` checks whether the fetch has ended. */
const fetchPollMs = 50;
/** Number of described snapshots to remember. Storage keeps only the last two. */
const describedMax = 2;
/** Maximum number of followers whose progress is tracked. */
const followersMax = 64;

const describeSchema = z.object({
  atLeast: z.int().min(0),
  /** Checksum of a snapshot that arrived damaged. The file itself may be damaged, so the follower asks for another. */
  spoilt: z.string().length(64).optional(),
});
const describedSchema = z.object({ sizeBytes: z.int().min(1), sha256: z.string().length(64), index: z.int().min(1) });
const chunkSchema = z.object({
  sha256: z.string().length(64),
  offset: z.int().min(0),
  bytes: z.int().min(1).max(chunkBytesMax),
});

// -------------------------------------------------------------------------------------------------------- the leader's side

/** Serves followers' requests from the snapshots that storage keeps for them. */
export class SnapshotServer {
  readonly #storage: Storage;
  /** Snapshots described to followers, by checksum, so that a follower can ask for their chunks. */
  readonly #described = boundedCache<string, SnapshotFile>(describedMax);
  readonly #progress = boundedCache<NodeId, SnapshotProgress>(followersMax);
  sentBytes = 0;

  constructor(storage: Storage) {
    this.#storage = storage;
  }

  async describe(body: Uint8Array): Promise<Uint8Array> {
    const { atLeast, spoilt } = validate(describeSchema, decode(body), 'invalid-request', 'snapshot.describe');
    // The log must continue where the snapshot ends.
    const indexMin = Math.max(atLeast, this.#storage.raft.firstIndex() - 1);
    const file = await this.#storage.snapshotForFollowers(indexMin, spoilt);
    this.#described.set(file.sha256, file);
    return encode({ sizeBytes: file.sizeBytes, sha256: file.sha256, index: file.manifest.meta.position.index });
  }

  chunk(from: NodeId, body: Uint8Array): Uint8Array {
    const { sha256, offset, bytes } = validate(chunkSchema, decode(body), 'invalid-request', 'snapshot.chunk');
    const file = this.#described.get(sha256) ?? this.#storage.stagedRestore(sha256);
    if (!file) throw new QuorateError('snapshot-required', 'this snapshot is no longer kept: ask for another');
    this.#progress.set(from, { sentBytes: Math.min(file.sizeBytes, offset + bytes), totalBytes: file.sizeBytes });
    const chunk = this.#storage.readSnapshotChunk(file, offset, bytes);
    this.sentBytes += chunk.length;
    return chunk;
  }

  /** The progress of the follower's current or last snapshot transfer. */
  progressOf(follower: NodeId): SnapshotProgress | null {
    return this.#progress.get(follower) ?? null;
  }
}

export interface SnapshotProgress {
  readonly sentBytes: number;
  readonly totalBytes: number;
}

// ------------------------------------------------------------------------------------------------------ the follower's side

export interface SnapshotFetcherOptions {
  readonly storage: Storage;
  readonly transport: Transport;
  readonly clock: Clock;
  /** Called with the reason when a fetch ends without a snapshot, so that it can be logged. */
  readonly onAbandoned: (error: unknown) => void;
  readonly onProgress?: (progress: FetchProgress | null) => void;
  readonly pace?: TransferPace;
}

export interface FetchProgress {
  readonly from: NodeId;
  readonly receivedBytes: number;
  readonly sizeBytes: number;
}

export class SnapshotFetcher {
  readonly #options: SnapshotFetcherOptions;
  readonly #pace: TransferPace;
  #fetching: { readonly leader: NodeId } | undefined;
  /** The earliest time for the next fetch, after a snapshot did not fit on the disk. */
  #notBeforeMs = 0;
  #staged: StagedSnapshot | undefined;
  /** Checksum of the last snapshot that arrived damaged. */
  #spoilt: string | undefined;

  constructor(options: SnapshotFetcherOptions) {
    this.#options = options;
    this.#pace = options.pace ?? defaultPace;
  }

  /**
   * Fetches a snapshot at `index` or later. Does nothing if a fetch from this leader is running, or a snapshot is
   * already staged.
   */
  fetch(leader: NodeId, index: Index, done: (staged: StagedSnapshot) => void): void {
    if (this.#fetching?.leader === leader || this.#staged !== undefined) return;
    if (this.#options.clock.monotonicMs() < this.#notBeforeMs) return;
    const attempt = { leader };
    this.#fetching = attempt;
    const isCurrent = (): boolean => this.#fetching === attempt;
    this.#pull(leader, index, isCurrent)
      .then(
        (staged) => {
          if (staged === undefined || !isCurrent()) return;
          this.#staged = staged;
          done(staged);
        },
        (error: unknown) => {
          if (error instanceof QuorateError && error.code === 'storage-full')
            this.#notBeforeMs = this.#options.clock.monotonicMs() + this.#pace.noRoomWaitMs;
          if (isCurrent()) this.#options.onAbandoned(error);
        },
      )
      .finally(() => {
        if (!isCurrent()) return;
        this.#fetching = undefined;
        this.#options.onProgress?.(null);
      });
  }

  /**
   * Fetches a snapshot at `index` or later from the given member, which need not be the leader. Resolves to undefined
   * if the fetch failed or a newer fetch replaced it. The snapshot stays staged until `take` or `discard` is called.
   */
  async fetchFrom(member: NodeId, index: Index): Promise<StagedSnapshot | undefined> {
    if (this.#fetching !== undefined || this.#staged !== undefined) return undefined;
    return new Promise((resolve) => {
      this.fetch(member, index, resolve);
      const attempt = this.#fetching;
      const settle = (): void => {
        // `attempt` is undefined if no fetch was started, because there was no room on the disk.
        if (attempt !== undefined && this.#fetching === attempt) void this.#options.clock.after(fetchPollMs, settle);
        else resolve(undefined);
      };
      settle();
    });
  }

  /** Removes and returns the staged snapshot, for installation. Throws unless it is at `index`. */
  take(index: Index): StagedSnapshot {
    const staged = this.#staged;
    if (staged?.manifest.meta.position.index !== index) throw new Error(`no snapshot at index ${index} is staged`);
    this.#staged = undefined;
    return staged;
  }

  /** Forgets the staged snapshot. */
  discard(): void {
    this.#staged = undefined;
  }

  cancel(): void {
    this.#fetching = undefined;
  }

  async #pull(leader: NodeId, atLeast: Index, isCurrent: () => boolean): Promise<StagedSnapshot | undefined> {
    const { storage } = this.#options;
    const answer = await this.#describe(leader, atLeast, isCurrent);
    const described = validate(
      describedSchema,
      decode(answer),
      'snapshot-invalid',
      `the snapshot description from ${leader}`,
    );
    if (!isCurrent()) return undefined;
    const staging = storage.beginStaging({ sizeBytes: described.sizeBytes, sha256: described.sha256 });
    await pullChunks({ ...this.#options, pace: this.#pace }, leader, staging, isCurrent);
    if (!isCurrent()) return undefined;
    let staged: StagedSnapshot;
    try {
      staged = await staging.finish();
    } catch (error) {
      if (error instanceof QuorateError && error.code === 'snapshot-invalid') this.#spoilt = described.sha256;
      throw error;
    }
    this.#refuseOtherLog(leader, staged, staging);
    return staged;
  }

  /**
   * Asks the leader for a description of its snapshot. Creating a snapshot may take minutes, and the reply may be lost,
   * so the request is retried. The leader creates only one snapshot for all of these requests.
   */
  async #describe(leader: NodeId, atLeast: Index, isCurrent: () => boolean): Promise<Uint8Array> {
    const { transport, clock } = this.#options;
    const body = encode(this.#spoilt === undefined ? { atLeast } : { atLeast, spoilt: this.#spoilt });
    const endsAtMs = clock.monotonicMs() + this.#pace.describeTimeoutMs;
    for (;;) {
      try {
        return await transport.request(leader, 'snapshot.describe', body, this.#pace.requestTimeoutMs);
      } catch (error) {
        const isLate = error instanceof QuorateError && error.code === 'timeout';
        if (!isLate || !isCurrent() || clock.monotonicMs() >= endsAtMs) throw error;
      }
    }
  }

  /**
   * Rejects a snapshot from another log. After a recovery, one directory must never contain the old log and the new
   * model.
   */
  #refuseOtherLog(leader: NodeId, { manifest }: StagedSnapshot, staging: Staging): void {
    const held = this.#options.storage.model.meta()?.logTimeline;
    if (held === undefined || relateTimelines(held, manifest.meta.logTimeline) === 'same') return;
    staging.discard();
    throw new QuorateError(
      'timeline-conflict',
      `the snapshot of ${leader} belongs to a different log timeline than this member`,
    );
  }
}

export type ChunkPulling = Pick<SnapshotFetcherOptions, 'transport' | 'clock' | 'onProgress'> & {
  readonly pace: TransferPace;
};

/** Pulls the missing chunks, a few at a time; returns early if the transfer is no longer wanted. */
export async function pullChunks(
  pulling: ChunkPulling,
  from: NodeId,
  staging: Staging,
  isCurrent: () => boolean,
): Promise<void> {
  const { sizeBytes } = staging.meta;
  const { chunkBytes } = pulling.pace;
  const inFlight: Promise<Uint8Array>[] = [];
  let asked = staging.receivedBytes;
  while (staging.receivedBytes < sizeBytes && isCurrent()) {
    while (asked < sizeBytes && inFlight.length < chunksInFlightMax) {
      const chunk = pullChunk(pulling, from, staging.meta.sha256, asked, Math.min(chunkBytes, sizeBytes - asked));
      // The error is handled when this chunk is awaited. Until then, this keeps it from being an unhandled rejection.
      chunk.catch(() => undefined);
      inFlight.push(chunk);
      asked += Math.min(chunkBytes, sizeBytes - asked);
    }
    const bytes = await inFlight.shift();
    if (bytes === undefined || !staging.writeChunk(staging.receivedBytes, bytes)) {
      throw new QuorateError('snapshot-invalid', `a snapshot chunk from ${from} has the wrong offset or size`);
    }
    pulling.onProgress?.({ from, receivedBytes: staging.receivedBytes, sizeBytes });
  }
}

async function pullChunk(
  { transport, clock, pace }: ChunkPulling,
  from: NodeId,
  sha256: string,
  offset: number,
  bytes: number,
): Promise<Uint8Array> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      const chunk = await transport.request(
        from,
        'snapshot.chunk',
        encode({ sha256, offset, bytes }),
        pace.requestTimeoutMs,
      );
      if (chunk.length === bytes) return chunk;
      throw new QuorateError(
        'snapshot-invalid',
        `${from} sent a snapshot chunk of ${chunk.length} bytes instead of ${bytes}`,
      );
    } catch (error) {
      const final = error instanceof QuorateError && error.code === 'snapshot-required';
      if (final || attempt >= chunkAttemptsMax) throw error;
      await new Promise<void>((resolve) => void clock.after(pace.retryWaitMs * attempt, resolve));
    }
  }
}
