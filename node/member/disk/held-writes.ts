/**
 * Collects the writes that failed on a full disk into one, until there is room. The core goes on meanwhile (see `Writable`)
 * and adds to it: new terms, and answers that may be sent only after the write.
 */
import type { Entry, HardState, Index, Message, Ready, SnapshotMeta } from '../../raft/index.js';

/** Bound on held answers. The oldest are dropped first, as if the network had lost them. */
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

  /** Returns one Ready, to be stored and acknowledged like any other. Its committed entries were applied when they were held. */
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

/** Whether the message acknowledges a replaced entry. Such an entry never reaches the disk, so its leader must not count it. */
function acknowledges(message: Message, index: Index): boolean {
  return message.type === 'appendReply' && !message.rejected && message.index >= index;
}
