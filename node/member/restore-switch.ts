/**
 * One member's part in a restore: between the entry before it and the entry after it, the model is exchanged. The exchange
 * takes longer than a turn, so turns go on (heartbeats, votes, storing entries) while no entry is applied. The model stays
 * just before the restore entry until storage has exchanged it whole, so after a crash the member finds the entry in the log
 * again.
 *
 * A member that has staged the file makes the new model from it. A member that was away and has no file takes a snapshot
 * from a member that has passed the entry. It keeps its log, which may reach further than that snapshot.
 */
import { QuorateError } from '../../messaging/errors.js';
import { type ModelMeta, metaAfterRestore, type RestoreCommand } from '../model/index.js';
import type { Entry, Index, NodeId } from '../raft/index.js';
import type { StagedSnapshot, Storage } from '../storage/index.js';
import type { Clock } from './clock.js';
import type { SnapshotFetcher } from './snapshot-transfer.js';

/** `restored`: the model was made from the file, and stands at the entry. `adopted`: it came from another member, at `index`. */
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
  /** Offers the snapshot to the core. True if the core takes it because its log ends earlier; a later Ready then contains it. */
  offer(staged: StagedSnapshot): boolean;
  /** The log cannot be written, so storage may know an older commit index than the one applied. */
  isLogFull(): boolean;
  /** The last entry that is committed and stored here. */
  committed(): Index;
  /** `isLast`: no other exchange of the model follows, so later entries may be applied. */
  done(outcome: SwitchOutcome, isLast: boolean): void;
  /** The exchange has stopped this member: its disk is full, or its file is damaged. */
  failed(error: unknown): void;
}

/** Between two rounds of asking the others. */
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

  /** Index of the model during the exchange; later entries are not applied. */
  get standsAt(): Index | undefined {
    return this.#running === undefined ? undefined : this.#running.entry.index - 1;
  }

  /** `before`: meta of the model just before the entry. */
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

  /** Stops the exchange because a snapshot replaces the model. Resolves when storage is no longer in use. */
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
        await this.#sleep(askAgainMs, abort.signal);
        continue;
      }
      if (storage.stagedRestore()?.sha256 === command.sha256) {
        await storage.restoreModel({ sha256: command.sha256, meta });
        return { type: 'restored', index: entry.index, entry, command };
      }
      const index = await this.#adoptFromOthers(entry.index, command.sha256, abort.signal);
      if (index !== undefined) return { type: 'adopted', index, entry, command };
      await this.#sleep(askAgainMs, abort.signal);
    }
    return undefined;
  }

  /** While the disk is full or slow, storage may know an older commit index than the one applied. */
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
      // The snapshot's last entry was committed on its source, so wait until this member learns that too. If the others have
      // compacted that part of the log, only this snapshot can bridge the gap: offer it again, because the core takes none
      // while the disk is full.
      while (!signal.aborted) {
        if (offer(staged)) return undefined;
        if (committed() >= index && this.#isStoredAsCommitted(index)) break;
        await this.#sleep(pollMs, signal);
      }
      if (signal.aborted) {
        snapshots.discard();
        return undefined;
      }
      await storage.adoptSnapshot(snapshots.take(index));
      // Discard the file only if it belongs to this restore: a file for a later restore is still needed.
      if (storage.stagedRestore()?.sha256 === sha256) storage.discardRestore();
      return index;
    }
    return undefined;
  }

  #sleep(durationMs: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const finish = (): void => {
        cancel();
        signal.removeEventListener('abort', finish);
        resolve();
      };
      const cancel = this.#hooks.clock.after(durationMs, finish);
      signal.addEventListener('abort', finish);
      if (signal.aborted) finish();
    });
  }
}

/** The error of a failed restore, which stops this member. The log holds the entry, so the next start tries again. */
function haltedBy(error: unknown): unknown {
  if (!(error instanceof QuorateError)) return error;
  const message = `The restore cannot go on here: ${error.message}`;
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
