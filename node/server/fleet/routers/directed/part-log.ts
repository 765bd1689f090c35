/** The recent changes of each router's part, on one timeline. Routers with the same effect share one step. Pure. */

import { firstMatching } from '../../../../../messaging/util/binary-search.js';
import type { HistoryLink } from '../../../../../messaging/wire/history-mark.js';
import { comparable, type Position } from '../../../../../messaging/wire/position.js';
import type { PartDelta } from '../../../../../messaging/wire/schemas/directed.js';
import { serviceLimits as limits } from '../limits.js';

/** One change of the model, as it affects some routers. */
export interface Step extends HistoryLink {
  readonly position: Position;
  /** Index of the previous change of the model, whichever routers it concerned. */
  readonly modelPreviousIndex: number;
  /** Number of routers that share this step. */
  readonly routers: number;
  /** Null if the routers have to fetch their parts. */
  readonly delta: PartDelta | null;
}

/** A step, with the index of the previous change of one router's part. */
export interface LinkedStep {
  readonly step: Step;
  readonly previousIndex: number;
}

interface Track {
  /** `steps` holds every change of the part after this index. */
  floor: number;
  readonly steps: Step[];
}

export class PartLog {
  /** Nothing is known about the changes up to this index. */
  readonly #since: number;
  readonly #bytesMax: number;
  readonly #tracks = new Map<string, Track>();
  #position: Position;
  /** The log has two generations. When the newer one is full, the older one, which ends at `from`, is dropped. */
  #newer = { from: 0, bytes: 0 };

  constructor(start: Position, bytesMax: number = limits.partLogBytesMax) {
    this.#since = start.index;
    this.#position = start;
    this.#bytesMax = bytesMax;
  }

  /** The log is complete up to this position. */
  get position(): Position {
    return this.#position;
  }

  /** The routers that any change has concerned, including deleted ones. */
  get routers(): ReadonlyMap<string, unknown> {
    return this.#tracks;
  }

  /** Adds a step. Call {@link advance} after the last step of a change. */
  add(step: Step, routers: readonly string[]): void {
    for (const router of routers) {
      const track = this.#tracks.get(router);
      if (track === undefined) this.#tracks.set(router, { floor: this.#since, steps: [step] });
      else track.steps.push(step);
    }
    const { put = [], removed = [] } = step.delta ?? {};
    this.#newer.bytes += 500 + 8 * routers.length + 16 * put.length + 50 * removed.length;
  }

  /** @param bytes the size of the changed entity, which the steps keep in memory after it has been replaced */
  advance(position: Position, bytes: number): void {
    this.#position = position;
    this.#newer.bytes += bytes;
    if (this.#newer.bytes < this.#bytesMax / 2) return;
    this.dropThrough(this.#newer.from);
    this.#newer = { from: position.index, bytes: 0 };
  }

  /** Drops the steps up to `index`. A router that has received its steps can still continue. */
  dropThrough(index: number): void {
    for (const track of this.#tracks.values()) {
      const dropped = track.steps.splice(0, firstAfter(track.steps, index));
      track.floor = dropped.at(-1)?.position.index ?? track.floor;
    }
  }

  /** The lowest index from which the changes of the router's part are known. */
  floorOf(router: string): number {
    return this.#tracks.get(router)?.floor ?? this.#since;
  }

  /** Index of the last change before `index` that concerned the router, or may have. */
  lastBefore(router: string, index: number): number {
    const steps = this.#stepsOf(router);
    return steps[firstAfter(steps, index - 1) - 1]?.position.index ?? this.floorOf(router);
  }

  /** Yields the known steps of a router after `index`. The log must not change meanwhile. */
  *after(router: string, index: number): Generator<LinkedStep> {
    const steps = this.#stepsOf(router);
    for (let place = firstAfter(steps, index); ; place += 1) {
      const step = steps[place];
      if (step === undefined) return;
      yield { step, previousIndex: steps[place - 1]?.position.index ?? this.floorOf(router) };
    }
  }

  /** The furthest position at which the router's part is known to be the same as at `held`. */
  reach(router: string, held: Position): Position {
    const newest = this.#position;
    if (!comparable(held, newest) || held.index >= newest.index || held.index < this.floorOf(router)) return held;
    const steps = this.#stepsOf(router);
    const next = steps[firstAfter(steps, held.index)];
    return next === undefined ? newest : { ...held, index: Math.max(held.index, next.modelPreviousIndex) };
  }

  /** Whether it is certain that none of the changes at `indexes`, from `first` to `last`, concerned the router. */
  isUntouched(router: string, { first, last, indexes }: ChangeSet): boolean {
    if (!comparable(last, this.#position) || last.index > this.#position.index) return false;
    if (indexes.size === 0 || first.index <= this.floorOf(router)) return false;
    for (const { step } of this.after(router, first.index - 1)) {
      if (step.position.index > last.index) break;
      if (indexes.has(step.position.index)) return false;
    }
    return true;
  }

  #stepsOf(router: string): readonly Step[] {
    return this.#tracks.get(router)?.steps ?? [];
  }
}

/** The changes of one command. Those of other commands may lie between them. */
export interface ChangeSet {
  readonly first: Position;
  readonly last: Position;
  readonly indexes: ReadonlySet<number>;
}

const firstAfter = (steps: readonly Step[], index: number): number =>
  firstMatching(steps, ({ position }) => position.index > index);
