import type { HeldConfigs } from '../config/held-configs.js';
import type { ModelSaver } from '../disk/model-saver.js';
import type { RouterChange, RouterModel } from '../model-view.js';
import type { RouterEffect } from '../sync/router-state.js';

/** A model that may be outdated, because it was read from disk or the controllers have stopped answering. */
export interface StaleModel {
  /** When a controller last confirmed this model, in milliseconds since 1970. */
  readonly liveAt: number;
  readonly ageMs: number;
}

export class LocalModel {
  /** When a controller last confirmed the model, in milliseconds since 1970. */
  liveAt: number | null = null;
  isStale = true;
  readonly model: RouterModel;
  readonly saver: ModelSaver | null;
  readonly held: HeldConfigs;
  readonly saveSoon: () => void;
  readonly tell: (change: RouterChange) => void;

  /** @param saver null if the model is kept only in memory */
  constructor(
    model: RouterModel,
    saver: ModelSaver | null,
    held: HeldConfigs,
    saveSoon: () => void,
    tell: (change: RouterChange) => void,
  ) {
    this.model = model;
    this.saver = saver;
    this.held = held;
    this.saveSoon = saveSoon;
    this.tell = tell;
  }

  staleAt(nowMs: number): StaleModel | null {
    const liveAt = this.isStale ? this.liveAt : null;
    return liveAt === null ? null : { liveAt, ageMs: Math.max(0, nowMs - liveAt) };
  }

  confirm(nowMs: number): void {
    this.liveAt = nowMs;
    this.saver?.confirmed(nowMs);
  }

  apply({ change, source, part }: RouterEffect & { readonly effect: 'apply' }, router: string): void {
    // The part of a router that is not in the model is empty.
    if (change.isForAll && this.model.get('router', router) === undefined) this.model.advance(change.position);
    else if (source === 'model') this.#reload(() => this.model.apply(change, source, part));
    else this.#passOn(this.model.apply(change, source, part));
  }

  replace({ entities, position, part }: RouterEffect & { readonly effect: 'replace' }): void {
    this.#reload(() => this.model.replace(entities, position, part));
  }

  #reload(replace: () => readonly RouterChange[]): void {
    const changes = this.saver?.reloading(replace) ?? replace();
    this.saveSoon();
    this.#passOn(changes);
  }

  #passOn(changes: readonly RouterChange[]): void {
    for (const change of [...changes, ...this.held.follow(changes)]) {
      this.saveSoon();
      this.tell(change);
    }
  }
}
