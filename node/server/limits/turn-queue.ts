/**
 * Queues work that arrives faster than it can be done, so that each turn of the event loop stays short. Without the
 * queue, thousands of messages from one socket read would delay ticks, votes and heartbeats. Senders are served
 * round-robin, one item each, so a sender with too many requests delays only its own.
 */
export interface TurnQueueOptions<Item> {
  /** Processes an item, and returns whether it is done. An unfinished item stays first in its sender's queue. */
  readonly handle: (item: Item) => boolean;
  readonly senderOf: (item: Item) => string;
  /** Returns the size of an item, which counts toward `perTurnBytesMax` and `waitingBytesMax`. */
  readonly bytesOf: (item: Item) => number;
  /** While this returns true, items wait. The owner calls `resume` when it may have become false. */
  readonly isPaused?: () => boolean;
  /** Limits for one turn of the event loop: items, bytes and time. At least one item is handled. */
  readonly perTurnMax: number;
  readonly perTurnBytesMax: number;
  readonly perTurnMsMax: number;
  /** Limits on queued work: items in total, items per sender, and bytes. */
  readonly waitingMax: number;
  readonly waitingOfSenderMax: number;
  readonly waitingBytesMax: number;
  /** A monotonic clock, in milliseconds. */
  readonly now: () => number;
}

/** Finished items are removed from a sender's array in batches of this size. */
const doneKeptMax = 1_024;

/** The queue of one sender. */
interface Line<Item> {
  /** A finished item is replaced with undefined at once, because it may hold a large message or result. */
  readonly items: (Item | undefined)[];
  /** Index of the first waiting item. An index is used because `shift()` would move all other items. */
  next: number;
}

export class TurnQueue<Item> {
  readonly #options: TurnQueueOptions<Item>;
  /** Queues by sender, in the order in which the senders are served. */
  readonly #lines = new Map<string, Line<Item>>();
  #depth = 0;
  #waitingBytes = 0;
  #inTurn = { items: 0, bytes: 0, ms: 0 };
  #turn: NodeJS.Immediate | undefined;

  constructor(options: TurnQueueOptions<Item>) {
    this.#options = options;
  }

  get depth(): number {
    return this.#depth;
  }

  /** Handles the item immediately or queues it. Returns false if the item was rejected because the queue is full. */
  push(item: Item): boolean {
    this.#turn ??= setImmediate(() => this.#onTurn());
    if (this.#depth === 0 && this.#hasTime() && this.#do(item)) return true;
    const { bytesOf, senderOf, waitingMax, waitingOfSenderMax, waitingBytesMax } = this.#options;
    const bytes = bytesOf(item);
    const sender = senderOf(item);
    const line = this.#lines.get(sender) ?? { items: [], next: 0 };
    const isFull = this.#depth >= waitingMax || this.#waitingBytes + bytes > waitingBytesMax;
    if (isFull || line.items.length - line.next >= waitingOfSenderMax) return false;
    this.#lines.set(sender, line);
    line.items.push(item);
    this.#depth += 1;
    this.#waitingBytes += bytes;
    return true;
  }

  /** Continues with the waiting items in the next turn, unless the queue is paused. */
  resume(): void {
    if (this.#depth > 0 && this.#options.isPaused?.() !== true) this.#turn ??= setImmediate(() => this.#onTurn());
  }

  /** Drops all waiting items, and returns them. */
  clear(): readonly Item[] {
    const waiting = [...this.#lines.values()].flatMap(({ items }) => items.filter((item) => item !== undefined));
    this.#lines.clear();
    this.#depth = 0;
    this.#waitingBytes = 0;
    return waiting;
  }

  #hasTime(): boolean {
    const { perTurnMax, perTurnBytesMax, perTurnMsMax } = this.#options;
    const { items, bytes, ms } = this.#inTurn;
    return items < perTurnMax && bytes < perTurnBytesMax && ms < perTurnMsMax && this.#options.isPaused?.() !== true;
  }

  #do(item: Item): boolean {
    const { handle, bytesOf, now } = this.#options;
    const beganAt = now();
    const isDone = handle(item);
    this.#inTurn.items += 1;
    this.#inTurn.bytes += bytesOf(item);
    this.#inTurn.ms += now() - beganAt;
    return isDone;
  }

  #onTurn(): void {
    this.#turn = undefined;
    this.#inTurn = { items: 0, bytes: 0, ms: 0 };
    while (this.#depth > 0 && this.#hasTime()) this.#doNext();
    this.resume();
  }

  #doNext(): void {
    const [first] = this.#lines;
    if (first === undefined) return;
    const [sender, line] = first;
    const item = line.items[line.next];
    const isDone = item === undefined || this.#do(item);
    // The handler may have cleared the queue.
    if (this.#lines.get(sender) !== line) return;
    this.#lines.delete(sender);
    if (isDone && item !== undefined) {
      line.items[line.next] = undefined;
      line.next += 1;
      this.#depth -= 1;
      this.#waitingBytes -= this.#options.bytesOf(item);
    }
    // Drop finished items, which would pile up if the sender's queue never became empty.
    if (line.next >= doneKeptMax) {
      line.items.splice(0, line.next);
      line.next = 0;
    }
    if (line.next < line.items.length) this.#lines.set(sender, line);
  }
}
