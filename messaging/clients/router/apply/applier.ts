/**
 * Passes changes to the program's apply handler, one at a time and in order, and records the outcome for the
 * heartbeats.
 *
 * Rejections are tracked per entity, and are cleared when the handler accepts that entity. Rejected changes are
 * retried, because the cause may disappear without a change of the model, for example when a port becomes free.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { backoffMs } from '../../../util/backoff.js';
import { entityKey } from '../../../wire/model/entity-key.js';
import type { Position } from '../../../wire/position.js';
import type { Applied } from '../../../wire/schemas/rollout.js';
import type { RouterClock } from '../clock.js';
import { routerLimits as limits } from '../limits.js';
import type { RouterChange } from '../model-view.js';
import { queuedBytesOf } from './change-queue.js';
import { reasonOf, Verdicts } from './verdicts.js';

/** Returning or resolving means that the change is applied. Throwing rejects it, with the error's message as the reason. */
export type ApplyHandler = (change: RouterChange) => unknown;

export interface ApplierOptions {
  readonly handler: ApplyHandler;
  readonly clock: Pick<RouterClock, 'after' | 'now'>;
  /** Called when {@link Applier.report} has changed. */
  readonly onProgress: () => void;
  /** Called for a new rejection, or a new reason. */
  readonly onRejected: (change: RouterChange, reason: string) => void;
}

interface Offer {
  readonly change: RouterChange;
  /**
   * True if the entity is part of the router's initial model, so the position is not that of the entity's own change.
   */
  readonly isInitial: boolean;
}
/** A marker in the queue. All changes up to its position precede it. */
interface Mark {
  readonly reached: Position;
}
type Item = Offer | Mark;

export class Applier {
  readonly #options: ApplierOptions;
  readonly #verdicts: Verdicts;
  /** The rejected changes, keyed by entity, oldest first. */
  readonly #rejected = new Map<string, Offer>();
  #queue: Item[] = [];
  #mergeAt: number = limits.iterationBehindMax;
  /** Bytes that were added to the queue since it was last taken or merged. */
  #addedBytes = 0;
  /** Keys of rejected entities that are due for a retry. New changes take priority over them. */
  #retries: string[] = [];
  #attempt = 0;
  #retryTimer: { readonly waitMs: number; readonly cancel: () => void } | null = null;
  #hasModel = false;
  #isRunning = false;
  #isClosed = false;

  constructor(options: ApplierOptions) {
    this.#options = options;
    this.#verdicts = new Verdicts(options.clock);
  }

  push(change: RouterChange): void {
    if (change.source === 'model') this.#verdicts.skippedUpTo(change.position);
    this.#enqueue({ change, isInitial: !this.#hasModel });
  }

  /** Records that every change up to `position` has been pushed. */
  reached(position: Position): void {
    this.#hasModel = true;
    this.#enqueue({ reached: position });
  }

  report(): Applied {
    return this.#verdicts.report();
  }

  /** Offers the rejected changes to the handler again, without waiting for the next scheduled retry. */
  retry(): void {
    this.#retries = [...this.#rejected.keys()].reverse();
    this.#start();
  }

  /** Stops calling the handler. A call that is in progress is not awaited, because it may never end. */
  close(): void {
    this.#isClosed = true;
    this.#retryTimer?.cancel();
  }

  #enqueue(item: Item): void {
    this.#queue.push(item);
    if ('change' in item) this.#addedBytes += queuedBytesOf(item.change);
    if (this.#queue.length > this.#mergeAt || this.#addedBytes > limits.iterationBehindBytesMax) {
      this.#addedBytes = 0;
      const lastMark = this.#queue.findLast((each) => 'reached' in each);
      if (lastMark !== undefined) this.#verdicts.skippedUpTo(lastMark.reached);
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
        this.#verdicts.reached(item.reached);
        this.#options.onProgress();
        continue;
      }
      await this.#offer(item);
      offered += 1;
      // Yield to the event loop, or a synchronous handler would delay heartbeats until it has processed all of a large
      // model.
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
        this.#addedBytes = 0;
        yield* batch;
        continue;
      }
      const again = this.#rejected.get(this.#retries.pop() ?? '');
      if (again !== undefined) yield again;
    }
  }

  async #offer(offer: Offer): Promise<void> {
    const { handler, onProgress, onRejected } = this.#options;
    const key = keyOf(offer);
    const { change, isInitial } = offer;
    const { kind, id, version } = change.entity;
    const subject = { kind, id, version, position: isInitial ? undefined : change.position };
    const isRetry = this.#rejected.get(key) === offer;
    // Reset the retry delay, because a new change may have removed the cause of a rejection.
    if (!isRetry) this.#attempt = 0;
    try {
      await handler(change);
      this.#verdicts.accepted(subject);
      if (this.#rejected.delete(key) && !this.#isClosed) onProgress();
    } catch (error) {
      if (this.#isClosed) return;
      if (!isRetry) this.#rejected.delete(key);
      this.#rejected.set(key, offer);
      const reason = reasonOf(error);
      if (this.#verdicts.rejected(subject, { reason })) onRejected(change, reason);
      onProgress();
    }
  }

  #planRetry(): void {
    const attempt = this.#attempt;
    const waitMs = backoffMs(attempt, limits.applyRetryMinMs, limits.applyRetryMaxMs);
    if (this.#isClosed || (this.#retryTimer !== null && this.#retryTimer.waitMs <= waitMs)) return;
    this.#retryTimer?.cancel();
    this.#retryTimer = null;
    if (this.#rejected.size === 0) return;
    const cancel = this.#options.clock.after(waitMs, () => {
      this.#retryTimer = null;
      this.#attempt = attempt + 1;
      this.retry();
    });
    this.#retryTimer = { waitMs, cancel };
  }
}

function keyOf({ change: { entity } }: Offer): string {
  return entityKey(entity);
}

/**
 * Keeps only the newest change of each entity, which bounds the queue of a slow handler by the number of entities. All
 * marks but the last are dropped, because changes before them may have been removed.
 */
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
