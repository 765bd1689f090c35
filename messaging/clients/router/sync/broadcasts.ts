/** Decides which of the changes that the leader publishes once for all directed routers this router may apply. */
import { comparable, type Position, relateTimelines } from '../../../wire/position.js';
import { type Broadcast, digestOfRouter } from '../../../wire/schemas/directed.js';
import type { WireChange } from './change.js';

export class Broadcasts {
  readonly #digest: string;
  /**
   * The position of the first broadcast on this connection. The leader relies on the position that the router last
   * reported, but after a restart the router may hold an older model. It therefore fetches the changes up to here.
   */
  #first: Position | null = null;

  constructor(router: string) {
    this.#digest = digestOfRouter(router);
  }

  /** Whether broadcasts reach this connection. NATS permissions or the link of a leaf node may hold them back. */
  get areHeard(): boolean {
    return this.#first !== null;
  }

  reset(): void {
    this.#first = null;
  }

  /** Returns the change in a broadcast, or null if there is none for this router. */
  take({ position, change, except }: Broadcast): WireChange | null {
    if (this.#first === null || isUnrelated(this.#first, position)) this.#first = position;
    if (change === undefined || except.includes(this.#digest)) return null;
    const floor = comparable(this.#first, position) ? this.#first.index : 0;
    return { ...change, previousIndex: Math.max(change.previousIndex, floor), isForAll: true };
  }
}

/** Whether `first` came from another cluster of the same name, and so says nothing about the sender of `position`. */
function isUnrelated(first: Position, position: Position): boolean {
  return ['older', 'conflict'].includes(relateTimelines(first.timeline, position.timeline));
}
