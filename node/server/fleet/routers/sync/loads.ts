/**
 * Keeps the contents that routers are loading, so that a slow load can finish however much the model changes. A load
 * that makes progress is never dropped. If such loads use up the memory, new ones have to wait.
 */

import { jsonBytes } from '../../../../../messaging/util/json-size.js';
import { SerialQueue } from '../../../../../messaging/util/serial-queue.js';
import type { HistoryMark } from '../../../../../messaging/wire/history-mark.js';
import type { Position } from '../../../../../messaging/wire/position.js';
import type { Entity } from '../../../../../messaging/wire/schemas/model.js';
import type { ServiceLimits } from '../limits.js';
import type { Layer } from './layers.js';
import { inSlices } from './slices.js';

export interface Contents {
  readonly position: Position;
  readonly history: HistoryMark | undefined;
  readonly layers: readonly Layer[];
}

export interface Load extends Contents {
  readonly id: string;
  /** The router that began the load, and the router whose part it is. */
  readonly router: string | undefined;
  readonly own: string | undefined;
  /** The furthest entity from which a page was requested, and the time of the first such request. */
  reached: number;
  reachedAt: number;
  /** Whether the last page was sent, which may still get lost, or the router has begun another load. */
  isOver: boolean;
}

export type LoadLimits = Pick<ServiceLimits, 'loadKeepMs' | 'loadIdleMs' | 'loadsBytesMax'>;

const loadBytes = 512;
const referenceBytes = 8;

export class Loads {
  readonly #limits: LoadLimits;
  readonly #loads = new Map<string, Load>();
  readonly #newest = new Map<string | undefined, Load>();
  /** Reference counts: loads hold layers, and layers hold entities. */
  readonly #held = new Map<Layer | Entity, { count: number; bytes: number }>();
  readonly #queue = new SerialQueue();
  #bytes = 0;
  /** Does not count against the limit, so that many routers can share a model of any size. */
  #largestBytes = 0;

  constructor(limits: LoadLimits) {
    this.#limits = limits;
  }

  get size(): number {
    return this.#loads.size;
  }

  get(id: string): Load | undefined {
    return this.#loads.get(id);
  }

  /** Keeps the load, unless there is no room for it. */
  offer(load: Load): Promise<void> {
    return this.#queue.run(async () => {
      const previous = this.#newest.get(load.router);
      if (previous !== undefined) previous.isOver = true;
      const isFull = (): boolean => this.#bytes > this.#limits.loadsBytesMax + this.#largestBytes;
      await this.#drop(({ isOver }) => isOver, isFull);
      await this.#drop(({ reachedAt }) => load.reachedAt - reachedAt > this.#limits.loadIdleMs, isFull);
      if (isFull()) return;
      this.#loads.set(load.id, load);
      if (load.router !== undefined) this.#newest.set(load.router, load);
      this.#largestBytes = Math.max(this.#largestBytes, await this.#count(load, 1));
    });
  }

  expire(now: number): Promise<void> {
    const { loadIdleMs, loadKeepMs } = this.#limits;
    return this.#queue.run(() => this.#drop((load) => now - load.reachedAt > (load.isOver ? loadIdleMs : loadKeepMs)));
  }

  async #drop(isDue: (load: Load) => boolean, continues = (): boolean => true): Promise<void> {
    for (const load of this.#loads.values()) {
      if (!continues()) return;
      if (!isDue(load)) continue;
      this.#loads.delete(load.id);
      if (this.#newest.get(load.router) === load) this.#newest.delete(load.router);
      await this.#count(load, -1);
      if (this.#loads.size === 0) this.#largestBytes = 0;
    }
  }

  /** Adds or removes the references of a load, and returns its size. */
  async #count({ layers }: Load, step: 1 | -1): Promise<number> {
    this.#bytes += step * loadBytes;
    let total = 0;
    for (const layer of layers) {
      const held = this.#held.get(layer) ?? { count: 0, bytes: 0 };
      if (this.#refer(layer, held, step))
        await inSlices(layer, (entity) => {
          const each = this.#held.get(entity) ?? { count: 0, bytes: jsonBytes(entity) };
          this.#bytes += step * (referenceBytes + (this.#refer(entity, each, step) ? each.bytes : 0));
          held.bytes += step * (referenceBytes + each.bytes);
        });
      total += held.bytes;
    }
    return total;
  }

  /** Returns true for the first reference that is added, and for the last one that is removed. */
  #refer(to: Layer | Entity, held: { count: number; bytes: number }, step: 1 | -1): boolean {
    held.count += step;
    if (held.count === 0) this.#held.delete(to);
    else this.#held.set(to, held);
    return held.count === Math.max(step, 0);
  }
}
