/**
 * Swaps one member's model when it reaches a restore entry. The swap takes longer than a turn, so turns continue
 * (heartbeats, votes, storing entries), but no entry is applied. The model stays at the index before the restore entry
 * until storage has swapped it completely, so after a crash the member finds the entry in the log again.
 *
 * A member that has staged the restore file builds the new model from it. A member that was down and has no file
 * fetches a snapshot from a member that has applied the entry. It keeps its log, which may extend beyond that snapshot.
 */
import { QuorateError } from '../../messaging/wire/errors.js';
import { type ModelMeta, metaAfterRestore, type RestoreCommand } from '../model/index.js';
import type { Entry, Index, NodeId } from '../raft/index.js';
import type { StagedSnapshot, Storage } from '../storage/index.js';
import { type Clock, sleep } from './clock.js';
import type { SnapshotFetcher } from './snapshot-transfer.js';

/**
 * The result of a swap, after which the model is at `index`. `restored`: the model was built from the file, and `index`
 * is that of the restore entry. `adopted`: the model is a snapshot from another member.
 */
export interface SwitchOutcome {
  readonly type: 'restored' | 'adopted';
  readonly index: Index;
  readonly entry: Entry;
  readonly command: RestoreCommand;
}

export interface SwitchHooks {
  readonly storage: Storage;
  readonly snapshots: SnapshotFetcher;
  readonly clock: Clock;
  /** Members to ask for a snapshot, the most promising first. */
  others(): readonly NodeId[];
  /**
   * Offers the snapshot to the core. Returns true if the core accepts it, because the log does not cover the snapshot.
   * A later Ready then contains it.
   */
  offer(staged: StagedSnapshot): boolean;
  /** Whether the log cannot be written. The stored commit index may then be behind the applied index. */
  isLogFull(): boolean;
  /** The last index that is committed and stored on this member. */
  committed(): Index;
  /**
   * Called when the swap has finished. `isLast` is true if no other swap follows, so that later entries may be applied.
   */
  done(outcome: SwitchOutcome, isLast: boolean): void;
  /** Called when the swap fails, for example because the disk is full or the file is damaged. The member must stop. */
  failed(error: unknown): void;
}

/** Pause between two rounds of asking the other members for a snapshot. */
const askAgainMs = 500;
const pollMs = 20;

interface Running {
  readonly entry: Entry;
  readonly command: RestoreCommand;
  readonly meta: ModelMeta;
  readonly abort: AbortController;
  readonly ended: Promise<void>;
}

export class RestoreSwitch {
  readonly #hooks: SwitchHooks;
  #running: Running | undefined;

  constructor(hooks: SwitchHooks) {
    this.#hooks = hooks;
  }

  /** The index at which the model stays during the swap; undefined if no swap is running. */
  get standsAt(): Index | undefined {
    return this.#running === undefined ? undefined : this.#running.entry.index - 1;
  }

  /** Starts the swap. `before` is the model's metadata at the index before the restore entry. */
  begin(entry: Entry, command: RestoreCommand, before: ModelMeta): void {
    const abort = new AbortController();
    const meta = metaAfterRestore(before, entry, command);
    const work = { entry, command, meta, abort };
    const ended = this.#exchange(work).then(
      (outcome) => this.#end(abort, outcome),
      (error: unknown) => {
        if (!abort.signal.aborted) this.#hooks.failed(haltedBy(error));
      },
    );
    this.#running = { ...work, ended };
  }

  /** Aborts the swap, because a snapshot will replace the model. Resolves when the swap no longer uses storage. */
  async abandon(): Promise<void> {
    const running = this.#running;
    if (running === undefined) return;
    running.abort.abort();
    this.#hooks.snapshots.cancel();
    await running.ended;
    this.#running = undefined;
  }

  stop(): void {
    this.#running?.abort.abort();
  }

  #end(abort: AbortController, outcome: SwitchOutcome | undefined): void {
    if (outcome === undefined) return;
    this.#running = undefined;
    this.#hooks.done(outcome, !abort.signal.aborted);
  }

  async #exchange(work: Omit<Running, 'ended'>): Promise<SwitchOutcome | undefined> {
    const { storage } = this.#hooks;
    const { entry, command, meta, abort } = work;
    while (!abort.signal.aborted) {
      if (!this.#isStoredAsCommitted(entry.index)) {
        await sleep(this.#hooks.clock, askAgainMs, abort.signal);
        continue;
      }
      if (storage.stagedRestore(command.sha256) !== null) {
        await storage.restoreModel({ sha256: command.sha256, meta });
        return { type: 'restored', index: entry.index, entry, command };
      }
      const index = await this.#adoptFromOthers(entry.index, command.sha256, abort.signal);
      if (index !== undefined) return { type: 'adopted', index, entry, command };
      await sleep(this.#hooks.clock, askAgainMs, abort.signal);
    }
    return undefined;
  }

  /**
   * Whether the stored commit index covers `index`. It may lag behind the applied index while the disk is full or slow.
   */
  #isStoredAsCommitted(index: Index): boolean {
    const { storage, isLogFull } = this.#hooks;
    return !isLogFull() && storage.raft.hardState().commit >= index;
  }

  async #adoptFromOthers(indexMin: Index, sha256: string, signal: AbortSignal): Promise<Index | undefined> {
    const { storage, snapshots, others, offer, committed } = this.#hooks;
    for (const other of others()) {
      const staged = signal.aborted ? undefined : await snapshots.fetchFrom(other, indexMin);
      if (staged === undefined) continue;
      const { index } = staged.snapshot;
      // The snapshot's last entry is committed on its source, so wait until this member learns that too. If the other
      // members have compacted that part of the log, only this snapshot can fill the gap. Keep offering it, because the
      // core accepts no snapshot while the disk is full.
      while (!signal.aborted) {
        if (offer(staged)) return undefined;
        if (committed() >= index && this.#isStoredAsCommitted(index)) break;
        await sleep(this.#hooks.clock, pollMs, signal);
      }
      if (signal.aborted) {
        snapshots.discard();
        return undefined;
      }
      await storage.adoptSnapshot(snapshots.take(index));
      // Discard the staged file only if it belongs to this restore. A file for a later restore is still needed.
      storage.discardRestore(sha256);
      return index;
    }
    return undefined;
  }
}

/**
 * Adds context and a remedy to the error of a failed restore, which stops this member. The entry is still in the log,
 * so the next start retries the restore.
 */
function haltedBy(error: unknown): unknown {
  if (!(error instanceof QuorateError)) return error;
  const message = `The restore cannot continue on this controller: ${error.message}`;
  switch (error.code) {
    case 'storage-full': {
      const remedy = 'Free space, and start the controller again. It then continues the restore.';
      return new QuorateError('storage-full', message, { remedy, cause: error });
    }
    case 'snapshot-invalid': {
      const remedy = 'Start the controller again. It then receives the restored model from another member.';
      return new QuorateError('snapshot-invalid', message, { remedy, cause: error });
    }
    default:
      return error;
  }
}
