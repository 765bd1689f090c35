/**
 * Sends the writes of one command concurrently. Their request ids are numbered under one command id, so that they can
 * be undone together. Each write is retried until its outcome is known.
 */
import type { RequestOptions } from '../../../messaging/clients/api/client.js';
import { isRetryable, type QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import { newRequestId, nthRequestId } from '../../../messaging/wire/identifiers.js';
import type { Position } from '../../../messaging/wire/position.js';

/**
 * Maximum number of requests in flight. It lets the leader batch many writes, even on a busy machine, and is far below
 * the leader's limit.
 */
const underWayMax = 1_024;
/** The limit is lower for configs and config types, because each may be large. */
const configsUnderWayMax = 64;
/** Timeout of one attempt. On a busy machine, writes take seconds, and retrying sooner would only add to the load. */
const attemptMs = 10_000;
/**
 * The command stops if no write is answered for this long, which is enough for an election and a busy leader. A write
 * that times out is retried as long as other writes are being answered.
 */
const patienceMs = 60_000;

export interface WriteCommand {
  /** A UUID. */
  readonly id: string;
  /** Request numbers continue after this number. It is above 0 if an earlier run began the command. */
  readonly numbersUsed: number;
}

export interface WriteOptions {
  readonly signal: AbortSignal;
  readonly onProgress: (done: number) => void;
}

/**
 * Performs one write with the given request options. Returns the position of the change, or null if nothing was
 * changed.
 */
export type Write<Item> = (item: Item, options: RequestOptions) => Promise<Position | null>;

/** Compares the epoch first, because indexes restart if a migration takes place during the command. */
function isLater(position: Position, other: Position | null): boolean {
  return other === null || (position.timeline.epoch - other.timeline.epoch || position.index - other.index) > 0;
}

export class Writes {
  /** Number of writes whose outcome is known. */
  done = 0;
  /** Position of the last change; null before the first. */
  position: Position | null = null;
  /** The first error. No write is begun after it. */
  failure: QuorateError | null = null;
  readonly #command: WriteCommand;
  readonly #options: WriteOptions;
  #sent = 0;

  constructor(options: WriteOptions, command: WriteCommand = { id: newRequestId(), numbersUsed: 0 }) {
    this.#command = command;
    this.#options = options;
  }

  /** The items of one phase are of one kind, and are written in any order. A phase begins when the one before it has ended. */
  async run<Item extends { readonly kind: string }>(
    phases: Iterable<Iterable<Item>>,
    write: Write<Item>,
  ): Promise<void> {
    for (const phase of phases) {
      const waiting = phase[Symbol.iterator]();
      const worker = async (first: Item): Promise<void> => {
        for (let item: Item | undefined = first; item !== undefined && !this.#hasStopped(); item = waiting.next().value)
          await this.#one(item, write);
      };
      const workers: Promise<void>[] = [];
      for (let next = waiting.next(); next.done !== true; next = waiting.next()) {
        workers.push(worker(next.value));
        if (workers.length >= (next.value.kind.startsWith('config') ? configsUnderWayMax : underWayMax)) break;
      }
      await Promise.all(workers);
      if (this.#hasStopped()) return;
    }
  }

  #hasStopped(): boolean {
    return this.failure !== null || this.#options.signal.aborted;
  }

  async #one<Item>(item: Item, write: Write<Item>): Promise<void> {
    const { signal, onProgress } = this.#options;
    this.#sent += 1;
    const requestId = nthRequestId(this.#command.id, this.#command.numbersUsed + this.#sent);
    const partOf = requestId === this.#command.id ? requestId : undefined;
    const options = { signal, requestId, partOf, attemptMs, timeoutMs: patienceMs };
    for (;;) {
      const before = this.done;
      try {
        const position = await write(item, options);
        if (position !== null && isLater(position, this.position)) this.position = position;
        this.done += 1;
        return onProgress(this.done);
      } catch (error) {
        // Other writes have completed in the meantime, so the cluster is working and only this answer is late.
        if (isRetryable(error) && this.done > before && !signal.aborted) continue;
        this.failure ??= toQuorateError(error);
        return;
      }
    }
  }
}
