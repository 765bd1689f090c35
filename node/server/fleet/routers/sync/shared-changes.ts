/** Caches encoded answers with changes, because after a reconnect many routers miss exactly the same changes. */

import { type Cache, sizedCache } from '../../../../../messaging/util/caches.js';
import { cached } from '../../../../../messaging/util/memoize.js';
import { QuorateError } from '../../../../../messaging/wire/errors.js';
import { type Position, relateTimelines } from '../../../../../messaging/wire/position.js';
import { protocolVersion } from '../../../../../messaging/wire/protocol.js';
import { serviceLimits as limits, type ServiceLimits } from '../limits.js';
import type { RouterModelReader } from '../model-reader.js';

export interface SharedChangesOptions {
  readonly reader: RouterModelReader;
  readonly controller: string;
  readonly limits?: Partial<Pick<ServiceLimits, 'replyBytesMax' | 'changesMax' | 'changesCacheBytes'>>;
}

export class SharedChanges {
  readonly #options: SharedChangesOptions;
  readonly #limits;
  readonly #kept: Cache<string, Uint8Array>;

  constructor(options: SharedChangesOptions) {
    this.#options = options;
    this.#limits = { ...limits, ...options.limits };
    this.#kept = sizedCache(this.#limits.changesCacheBytes, ({ length }) => length);
  }

  /**
   * Returns the encoded changes that follow `after`, which is the router's position.
   * @throws QuorateError `behind`, `timeline-conflict` or `snapshot-required`
   */
  after(after: Position, bytesMax = Infinity): Uint8Array {
    // Rounding to a power of two lets routers with similar links share an answer.
    const replyBytesMax = Math.min(this.#limits.replyBytesMax, 2 ** Math.floor(Math.log2(bytesMax)));
    const position = this.#options.reader.position();
    if (position === null) throw new QuorateError('behind', 'this controller has no model yet');
    checkReachable(after, position);
    const key = `${position.timeline.id} ${position.indexType} ${after.index} ${position.index} ${replyBytesMax}`;
    return cached(this.#kept, key, () => this.#encode(after, position, replyBytesMax));
  }

  #encode(after: Position, position: Position, replyBytesMax: number): Uint8Array {
    const { changesMax } = this.#limits;
    const changes =
      after.index === position.index ? [] : this.#options.reader.changesAfter(after.index, changesMax, replyBytesMax);
    if (changes === 'snapshot-required') throw new QuorateError('snapshot-required');
    const texts: string[] = [];
    let bytes = 0;
    let last = after.index;
    for (const change of changes) {
      const text = JSON.stringify(change);
      bytes += Buffer.byteLength(text) + 1;
      if (texts.length > 0 && bytes > replyBytesMax) break;
      texts.push(text);
      last = change.position.index;
    }
    const more = texts.length > 0 && last < position.index;
    const head = JSON.stringify({
      v: protocolVersion,
      what: 'changes',
      controller: this.#options.controller,
      position,
      history: this.#options.reader.historyAt(position.index),
      more,
    }).slice(0, -1);
    return Buffer.from(`${head},"changes":[${texts.join(',')}]}`);
  }
}

/** @throws QuorateError if no changes lead from `after` to `position` */
export function checkReachable(after: Position, position: Position): void {
  switch (relateTimelines(after.timeline, position.timeline)) {
    case 'older':
      throw new QuorateError('behind', 'this controller is on an older timeline');
    case 'conflict':
      throw new QuorateError(
        'timeline-conflict',
        `on this controller, epoch ${after.timeline.epoch} belongs to the timeline ${position.timeline.id}, not to ${after.timeline.id}`,
      );
    case 'newer':
      throw new QuorateError('snapshot-required', 'a new timeline has begun since that position');
    case 'same':
      break;
  }
  if (after.indexType !== position.indexType)
    throw new QuorateError('snapshot-required', 'the index type has changed since that position');
  if (after.index > position.index) throw new QuorateError('behind');
}
