import { Emitter } from '../../../util/emitter.js';
import { QuorateError } from '../../../wire/errors.js';
import type { EndpointList } from '../../../wire/schemas/router.js';
import type { RouterAlarm } from '../alerts.js';
import { ChangeQueue } from '../apply/change-queue.js';
import type { RouterClock } from '../clock.js';
import { routerLimits as limits } from '../limits.js';
import type { RouterChange } from '../model-view.js';
import type { RouterPhase } from '../sync/router-state.js';
import { copyingIterator, handleCopy } from './program-copies.js';

/** Events for `on`. */
export type RouterEvents = {
  /** The model changed; `client.model` already shows the change. */
  change: RouterChange;
  /** A new list of controllers was accepted. */
  endpoints: EndpointList;
  /** A problem that an operator should know of; the controllers receive it too. */
  alarm: RouterAlarm;
  phase: RouterPhase;
};

interface EventParts {
  readonly id: string;
  readonly clock: RouterClock;
  phase(): RouterPhase;
  isClosing(): boolean;
  /** Why the last attempt to connect has failed. */
  unreachable(): string;
  handlerFailed(error: unknown): void;
}

export class ProgramEvents {
  readonly #parts: EventParts;
  readonly emitter: Emitter<RouterEvents>;
  readonly #queues = new Set<ChangeQueue>();
  readonly #waitingForLive = new Set<(error: QuorateError) => void>();

  constructor(parts: EventParts) {
    this.#parts = parts;
    this.emitter = new Emitter(parts.handlerFailed);
  }

  changed(change: RouterChange): void {
    if (this.emitter.has('change')) handleCopy(change, (copy) => this.emitter.emit('change', copy));
    for (const queue of this.#queues) queue.push(change);
  }

  changes(): AsyncIterableIterator<RouterChange> {
    const queue = new ChangeQueue(limits.iterationBehindMax, (ended) => this.#queues.delete(ended));
    if (!this.#parts.isClosing()) this.#queues.add(queue);
    else queue.end();
    return copyingIterator(queue);
  }

  whenLive(timeoutMs = 30_000): Promise<void> {
    if (this.#parts.isClosing()) return Promise.reject(closedError());
    if (this.#parts.phase() === 'live') return Promise.resolve();
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const stop = this.emitter.on('phase', (phase) => {
      if (phase === 'live') resolve();
    });
    const cancel = this.#parts.clock.after(timeoutMs, () =>
      reject(
        new QuorateError(
          'timeout',
          `the router ${this.#parts.id} is ${this.#parts.phase()} and not live after ${timeoutMs} ms`,
          {
            remedy: `It keeps trying; ${(this.#parts.phase() === 'disconnected' && this.#parts.unreachable()) || 'its log and its alarms show the reason'}.`,
          },
        ),
      ),
    );
    this.#waitingForLive.add(reject);
    return promise.finally(() => {
      stop();
      cancel();
      this.#waitingForLive.delete(reject);
    });
  }

  endWaits(): void {
    for (const reject of this.#waitingForLive) reject(closedError());
  }

  endIterators(): void {
    for (const queue of [...this.#queues]) queue.end();
  }
}

function closedError(): QuorateError {
  return new QuorateError('stopping', 'the router client is closed', 'Create a new client with connectRouter.');
}
