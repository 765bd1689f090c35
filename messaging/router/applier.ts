/**
 * Passes changes to the program's apply handler, one at a time and in order, and records the outcome for the heartbeats.
 *
 * A rejection belongs to an entity, and ends when the handler accepts that entity. The cause may go away without a change of
 * the model, for example when a port becomes free, so rejected changes are offered again.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { isJsonMap, type JsonMap } from '../kinds/document.js';
import type { Position } from '../position.js';
import { type Applied, type Rejection, reasonCharactersMax, rejectionsReportedMax } from '../schemas/rollout.js';
import type { RouterClock } from './clock.js';
import { routerLimits as limits } from './limits.js';
import type { RouterChange } from './model-view.js';

/** Returning or resolving means that the change is applied. Throwing rejects it, with the error's message as the reason. */
export type ApplyHandler = (change: RouterChange) => unknown;

export interface ApplierOptions {
  readonly handler: ApplyHandler;
  readonly clock: Pick<RouterClock, 'after'>;
  /** Called when {@link Applier.report} has changed. */
  readonly onProgress: () => void;
  /** Called for a new rejection, or a new reason. */
  readonly onRejected: (change: RouterChange, reason: string) => void;
}

interface Offer {
  readonly change: RouterChange;
  /** The entity belongs to the first model, so the position does not say which change brought it. */
  readonly isInitial: boolean;
}
/** All changes up to the position precede this item in the queue. */
interface Mark {
  readonly reached: Position;
}
type Item = Offer | Mark;

export class Applier {
  readonly #options: ApplierOptions;
  /** By entity, oldest first. */
  readonly #rejected = new Map<string, { readonly offer: Offer; readonly reason: string }>();
  #queue: Item[] = [];
  #mergeAt: number = limits.iterationBehindMax;
  /** Rejected entities that are due to be offered again. New changes go first. */
  #retries: string[] = [];
  #retryWaitMs: number = limits.applyRetryMinMs;
  #retryTimer: { readonly waitMs: number; readonly cancel: () => void } | null = null;
  #position: Position | null = null;
  #hasModel = false;
  #isRunning = false;
  #isClosed = false;

  constructor(options: ApplierOptions) {
    this.#options = options;
  }

  push(change: RouterChange): void {
    this.#enqueue({ change, isInitial: !this.#hasModel });
  }

  /** Every change up to `position` has been pushed. */
  reached(position: Position): void {
    this.#hasModel = true;
    this.#enqueue({ reached: position });
  }

  report(): Applied {
    const newest = [...this.#rejected.values()].slice(-rejectionsReportedMax).reverse();
    const rejected = newest.map(({ offer: { change, isInitial }, reason }): Rejection => {
      const { kind, id, version } = change.entity;
      return { kind, id, version, position: isInitial ? undefined : change.position, reason };
    });
    return { position: this.#position, rejected, rejectedCount: this.#rejected.size };
  }

  /** The handler is not called again. A call that is under way is not awaited, because it may never end. */
  close(): void {
    this.#isClosed = true;
    this.#retryTimer?.cancel();
  }

  #enqueue(item: Item): void {
    this.#queue.push(item);
    if (this.#queue.length > this.#mergeAt) {
      this.#queue = newestOfEachEntity(this.#queue);
      this.#mergeAt = Math.max(limits.iterationBehindMax, 2 * this.#queue.length);
    }
    this.#start();
  }

  #start(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    // The handler must not run while the client is in the middle of updating the model.
    queueMicrotask(() => void this.#run());
  }

  async #run(): Promise<void> {
    let offered = 0;
    for (const item of this.#items()) {
      if (this.#isClosed) return;
      if ('reached' in item) {
        this.#position = item.reached;
        this.#options.onProgress();
        continue;
      }
      await this.#offer(item);
      offered += 1;
      // A synchronous handler would otherwise delay heartbeats for the whole of a large model.
      if (offered % limits.sliceEntities === 0) await nextTurn();
    }
    this.#isRunning = false;
    this.#planRetry();
  }

  *#items(): Generator<Item> {
    while (this.#queue.length > 0 || this.#retries.length > 0) {
      if (this.#queue.length > 0) {
        const batch = this.#queue;
        this.#queue = [];
        yield* batch;
        continue;
      }
      const again = this.#rejected.get(this.#retries.pop() ?? '');
      if (again !== undefined) yield again.offer;
    }
  }

  async #offer(offer: Offer): Promise<void> {
    const { handler, onProgress, onRejected } = this.#options;
    const key = keyOf(offer);
    const before = this.#rejected.get(key);
    const isRetry = before?.offer === offer;
    // A new change may have removed the cause of a rejection.
    if (!isRetry) this.#retryWaitMs = limits.applyRetryMinMs;
    try {
      await handler(offer.change);
      if (this.#rejected.delete(key) && !this.#isClosed) onProgress();
    } catch (error) {
      const reason = reasonOf(error);
      if (this.#isClosed || (isRetry && before.reason === reason)) return;
      if (!isRetry) this.#rejected.delete(key);
      this.#rejected.set(key, { offer, reason });
      onRejected(offer.change, reason);
      onProgress();
    }
  }

  #planRetry(): void {
    const waitMs = this.#retryWaitMs;
    if (this.#isClosed || (this.#retryTimer !== null && this.#retryTimer.waitMs <= waitMs)) return;
    this.#retryTimer?.cancel();
    this.#retryTimer = null;
    if (this.#rejected.size === 0) return;
    const cancel = this.#options.clock.after(waitMs, () => {
      this.#retryTimer = null;
      this.#retryWaitMs = Math.min(2 * waitMs, limits.applyRetryMaxMs);
      this.#retries = [...this.#rejected.keys()].reverse();
      this.#start();
    });
    this.#retryTimer = { waitMs, cancel };
  }
}

function keyOf({ change: { entity } }: Offer): string {
  return `${entity.kind}/${entity.id}`;
}

/** Bounds the queue of a slow handler by the number of entities. Only the last mark stays true. */
function newestOfEachEntity(queue: readonly Item[]): Item[] {
  const lastMark = queue.findLastIndex((item) => 'reached' in item);
  const newest = new Map<string, Offer>();
  for (const item of queue.slice(0, lastMark + 1)) {
    if ('reached' in item) continue;
    newest.delete(keyOf(item));
    newest.set(keyOf(item), item);
  }
  return [...newest.values(), ...queue.slice(Math.max(0, lastMark))];
}

function reasonOf(error: unknown): string {
  return textOf(error).slice(0, reasonCharactersMax).toWellFormed() || 'the handler gave no reason';
}

/** A handler may throw anything. A failed connection of Node, for example, has an empty message, and its causes in `errors`. */
function textOf(thrown: unknown): string {
  const { message, errors, code }: JsonMap = isJsonMap(thrown) ? thrown : { message: thrown };
  const [first] = Array.isArray(errors) ? errors : [];
  const texts = [message, isJsonMap(first) ? first['message'] : first, code];
  return texts.map((text) => (typeof text === 'string' ? text.trim() : '')).find((text) => text !== '') ?? '';
}
