/** A simulated disk with a member's log and hard state. Only data that was passed to `store` survives a crash. */
import type {
  Entry,
  HardState,
  Index,
  KnownPast,
  LogStore,
  Ready,
  RequiredLogEnd,
  Term,
} from '../../../../node/raft/index.js';

type StoredPart = Pick<Ready, 'snapshot' | 'entries' | 'hardState' | 'requiredLogEnd' | 'pasts'>;

export class Disk implements LogStore {
  hard: HardState = { term: 0, vote: '', commit: 0 };
  requiredLogEnd: RequiredLogEnd | undefined;
  pasts: readonly KnownPast[] = [];
  incarnation = 0;
  /** The time of day, by which incarnations are numbered. All copies of a disk share it. */
  readonly #clock: { now: number };
  #baseIndex: Index = 0;
  #baseTerm: Term = 0;
  #entries: Entry[] = [];

  constructor(clock = { now: 0 }) {
    this.#clock = clock;
  }

  firstIndex(): Index {
    return this.#baseIndex + 1;
  }

  lastIndex(): Index {
    return this.#baseIndex + this.#entries.length;
  }

  term(index: Index): Term | undefined {
    return index === this.#baseIndex ? this.#baseTerm : this.#entries[index - this.#baseIndex - 1]?.term;
  }

  entries(low: Index, high: Index, bytesMax: number): readonly Entry[] | undefined {
    if (low <= this.#baseIndex) return undefined;
    const found: Entry[] = [];
    let bytes = 0;
    for (const entry of this.#entries.slice(low - this.#baseIndex - 1, high - this.#baseIndex - 1)) {
      bytes += entry.type === 'normal' ? entry.data.length : 0;
      if (bytes > bytesMax && found.length > 0) break;
      found.push(entry);
    }
    return found;
  }

  /** Stores the contents of a Ready atomically. */
  store({ snapshot, entries, hardState, ...past }: StoredPart): void {
    if (past.requiredLogEnd !== undefined) this.requiredLogEnd = past.requiredLogEnd ?? undefined;
    this.pasts = past.pasts ?? this.pasts;
    if (snapshot) {
      this.#baseIndex = snapshot.index;
      this.#baseTerm = snapshot.term;
      this.#entries = [];
    }
    const first = entries[0];
    if (first) {
      this.#entries.length = first.index - this.#baseIndex - 1;
      this.#entries.push(...entries);
    }
    if (hardState) this.hard = hardState;
  }

  beginIncarnation() {
    const continues = this.incarnation;
    this.#clock.now += 1;
    this.incarnation = this.#clock.now;
    return { incarnation: { number: this.incarnation, continues }, pasts: this.pasts };
  }

  copy(): Disk {
    const copy = this.emptied();
    copy.hard = this.hard;
    copy.requiredLogEnd = this.requiredLogEnd;
    copy.pasts = this.pasts;
    copy.incarnation = this.incarnation;
    copy.#baseIndex = this.#baseIndex;
    copy.#baseTerm = this.#baseTerm;
    copy.#entries = [...this.#entries];
    return copy;
  }

  /** Returns an empty disk for the same member. */
  emptied(): Disk {
    return new Disk(this.#clock);
  }

  /**
   * Simulates damage: drops the entries from `index` onward, and records the former end of the log as the required log
   * end.
   */
  lose(index: Index): void {
    this.requiredLogEnd = { index: Math.max(this.lastIndex(), this.requiredLogEnd?.index ?? 0), term: this.hard.term };
    this.#entries.length = index - this.#baseIndex - 1;
  }

  /** Drops entries up to `index`. */
  compact(index: Index): void {
    const term = this.term(index);
    if (index <= this.#baseIndex || term === undefined) return;
    this.#entries = this.#entries.slice(index - this.#baseIndex);
    this.#baseIndex = index;
    this.#baseTerm = term;
  }
}
