/**
 * Merges Readies that cannot be written yet, because the disk is full or a sync is running, into one write. The core
 * keeps running in the meantime (see `Writable`), and may add new terms, and replies that must wait for the write.
 */
import type { Entry, HardState, Index, Message, Ready, SnapshotMeta } from '../../raft/index.js';

/** Maximum number of held messages. The oldest are dropped first, as if the network had lost them. */
const messagesMax = 1_000;

export class HeldWrites {
  #last: Ready;
  #entries: readonly Entry[];
  #hardState: HardState | undefined;
  #snapshot: SnapshotMeta | undefined;
  #requiredLogEnd: Ready['requiredLogEnd'];
  #pasts: Ready['pasts'];
  #messages: readonly Message[];

  constructor(first: Ready) {
    this.#last = first;
    this.#entries = first.entries;
    this.#hardState = first.hardState;
    this.#snapshot = first.snapshot;
    this.#requiredLogEnd = first.requiredLogEnd;
    this.#pasts = first.pasts;
    this.#messages = first.messagesAfterPersist;
  }

  /** Adds the writes of the next Ready, which follow or replace the ones held here. */
  add(ready: Ready): void {
    this.#last = ready;
    if (ready.snapshot !== undefined) this.#dropEntries();
    const [first] = ready.entries;
    if (first !== undefined) {
      this.#entries = [...this.#entries.filter(({ index }) => index < first.index), ...ready.entries];
      this.#messages = this.#messages.filter((message) => !acknowledges(message, first.index));
    }
    this.#hardState = ready.hardState ?? this.#hardState;
    this.#snapshot = ready.snapshot ?? this.#snapshot;
    this.#requiredLogEnd = ready.requiredLogEnd === undefined ? this.#requiredLogEnd : ready.requiredLogEnd;
    this.#pasts = ready.pasts ?? this.#pasts;
    this.#messages = [...this.#messages, ...ready.messagesAfterPersist].slice(-messagesMax);
  }

  /** A snapshot replaces the whole log, so the entries that were held before it are never stored. */
  #dropEntries(): void {
    const from = this.#entries[0]?.index;
    this.#entries = [];
    if (from !== undefined) this.#messages = this.#messages.filter((message) => !acknowledges(message, from));
  }

  /**
   * Returns the merged Ready, to be stored and acknowledged like any other. It has no committed entries, because those
   * were applied when the original Readies were held.
   */
  ready(): Ready {
    return {
      ...this.#last,
      entries: this.#entries,
      hardState: this.#hardState,
      snapshot: this.#snapshot,
      requiredLogEnd: this.#requiredLogEnd,
      pasts: this.#pasts,
      mustSync: true,
      messages: [],
      messagesAfterPersist: this.#messages,
      committedEntries: [],
      readResults: [],
      proposalResults: [],
      snapshotOffer: undefined,
      leadership: undefined,
      removed: undefined,
    };
  }
}

/**
 * Whether the message acknowledges an entry at or after `index`. Such entries were replaced and will never reach the
 * disk, so their leader must not count them.
 */
function acknowledges(message: Message, index: Index): boolean {
  return message.type === 'appendReply' && !message.rejected && message.index >= index;
}
