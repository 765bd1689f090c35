/**
 * Paces the answers to syncs. An answer is encoded only when the connection has room for it, so thousands of routers
 * that ask at once cost no more memory than a few, and a slow link to NATS builds no backlog.
 */

import type { NatsConnection } from '../../../../../messaging/nats/connection.js';
import { QuorateError } from '../../../../../messaging/wire/errors.js';
import { Backlog } from '../../../../member/transport/backlog.js';
import type { Paced } from '../../../limits/answers.js';
import { TokenBucket } from '../../../limits/token-bucket.js';
import { TurnQueue } from '../../../limits/turn-queue.js';
import { serviceLimits as limits } from '../limits.js';
import { overloaded } from '../messages.js';

interface Waiting extends PromiseWithResolvers<Uint8Array> {
  readonly encode: () => Uint8Array;
  readonly sinceMs: number;
}

export class SyncPacer {
  readonly #now: () => number;
  readonly #throttle: TokenBucket;
  readonly #backlog: Backlog;
  readonly #queue: TurnQueue<Waiting>;

  constructor(connection: NatsConnection, now: () => number) {
    this.#now = now;
    this.#throttle = new TokenBucket({ perSecondMax: limits.syncBytesPerSecondMax, now });
    this.#backlog = new Backlog(connection, () => this.#queue.resume());
    this.#queue = new TurnQueue({
      handle: (waiting) => this.#release(waiting),
      senderOf: () => 'routers',
      bytesOf: () => 0,
      isPaused: () => this.#backlog.bytes >= limits.syncUnsentBytesMax,
      perTurnMax: Number.POSITIVE_INFINITY,
      perTurnBytesMax: Number.POSITIVE_INFINITY,
      perTurnMsMax: limits.perTurnMsMax,
      waitingMax: limits.syncWaitingMax,
      waitingOfSenderMax: limits.syncWaitingMax,
      waitingBytesMax: Number.POSITIVE_INFINITY,
      now,
    });
  }

  readonly paced: Paced = (encode) => {
    const waiting = { ...Promise.withResolvers<Uint8Array>(), encode, sinceMs: this.#now() };
    if (!this.#queue.push(waiting)) waiting.reject(overloaded(limits.retryAfterMaxMs));
    return waiting.promise;
  };

  stop(): void {
    for (const { reject } of this.#queue.clear()) reject(new QuorateError('stopping'));
  }

  #release({ encode, sinceMs, resolve, reject }: Waiting): true {
    try {
      if (this.#now() - sinceMs > limits.syncWaitMsMax) throw overloaded(limits.retryAfterWaitMs);
      const retryAfterMs = this.#throttle.take(0, limits.replyBytesMax);
      if (retryAfterMs > 0) throw overloaded(retryAfterMs);
      const answer = encode();
      this.#throttle.take(answer.byteLength, 0);
      this.#backlog.add(answer.byteLength);
      resolve(answer);
    } catch (error) {
      reject(error);
    }
    return true;
  }
}
