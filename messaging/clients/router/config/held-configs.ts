/** Keeps the holds of `holds.ts` in step with the model, and in a file. */
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { isNotFound, replaceFileSync } from '../../../files/atomic-file.js';
import { parseOrUndefined } from '../../../util/try-or.js';
import { toQuorateError } from '../../../wire/errors.js';
import { configOf } from '../../../wire/kinds/config.js';
import type { NewAlarm } from '../alerts.js';
import type { ModelView, RouterChange } from '../model-view.js';
import {
  beginHolds,
  followHolds,
  type Hold,
  type Holds,
  holdsSchema,
  isSuperseded,
  type Running,
  runningIn,
} from './holds.js';

const heldFileName = 'quorate-held.json';

interface Options {
  readonly router: string;
  readonly directory: string;
  readonly model: ModelView;
  readonly raise: (alarm: NewAlarm) => void;
}

export class HeldConfigs {
  readonly #options: Options;
  readonly #path: string;
  #holds: Holds | null = null;
  /** What the router ran when a loss was proved. Kept until the cluster's model has arrived. */
  #lost: Running | undefined;

  constructor(options: Options) {
    this.#options = options;
    this.#path = join(options.directory, heldFileName);
    try {
      this.#holds = holdsSchema.safeParse(parseOrUndefined(readFileSync(this.#path, 'utf8'))).data ?? null;
      if (this.#holds === null) throw new Error('the file is damaged');
    } catch (error) {
      // Raise the alarm later, because the application can add listeners only after it has received the client.
      if (!isNotFound(error))
        setImmediate(() =>
          this.#raise('router.configs.ignored', `the held configs in ${this.#path} are ignored`, error),
        );
    }
  }

  get state(): Holds['state'] | undefined {
    return this.#holds?.holds.some((each) => !this.#isSuperseded(each)) ? this.#holds.state : undefined;
  }

  /** Ends the superseded holds of these types. Call this when the program has accepted the model's data for them. */
  release(types: readonly string[]): void {
    const before = this.#holds;
    const holds = before?.holds.filter((each) => !types.includes(each.type) || !this.#isSuperseded(each));
    if (before === null || holds === undefined || holds.length === before.holds.length) return;
    this.#holds = holds.length === 0 ? null : { ...before, holds };
    this.#save();
  }

  /** False without a model, because the cluster's data is then unknown. */
  #isSuperseded(hold: Hold): boolean {
    const { model, router } = this.#options;
    return model.position !== null && isSuperseded(hold, model, router);
  }

  /** Undefined while the router has no model. It must serve nothing then, because its saved model may have been too old. */
  holdOf(type: string): Hold | undefined {
    if (this.#options.model.position === null) return undefined;
    return this.#holds?.holds.find((each) => each.type === type && !this.#isSuperseded(each));
  }

  /** Call this when the cluster has proved that it lacks the last change of the model. */
  noteLoss(): void {
    const { model, router } = this.#options;
    if (model.position !== null) this.#lost = runningIn(model, router, model.position, this.#holds);
  }

  /**
   * Call this after each change of the model, before the program sees it.
   * @returns a change for each config whose hold has ended although its entity is the same
   */
  follow(changes: readonly RouterChange[]): readonly RouterChange[] {
    const { model, router } = this.#options;
    const { position } = model;
    const [before, lost] = [this.#holds, this.#lost];
    if (position === null || (before === null && lost === undefined)) return [];
    this.#lost = undefined;
    this.#holds = lost
      ? beginHolds(lost, model, router, position)
      : before && followHolds(before, model, router, position);
    if (this.#holds === before) return [];
    this.#save();
    const own = model.get('router', router);
    const ended = before?.holds.filter(({ type }) => this.holdOf(type) === undefined) ?? [];
    return [...new Set(ended.flatMap(({ type }) => configOf(model, own, type) ?? own ?? []))]
      .filter((entity) => !changes.some((change) => change.entity === entity))
      .map((entity) => ({ type: 'updated', entity, position, source: 'model' }));
  }

  /** Writes synchronously, before the model is saved, so that a crash cannot leave the cluster's model without the holds. */
  #save(): void {
    try {
      if (this.#holds === null) rmSync(this.#path, { force: true });
      else replaceFileSync(this.#path, `${JSON.stringify(this.#holds)}\n`);
    } catch (error) {
      this.#raise('router.configs.unsaved', 'the configs that the router holds could not be written to disk', error);
    }
  }

  #raise(code: NewAlarm['code'], message: string, error: unknown): void {
    this.#options.raise({ code, kind: '', severity: 'warning', message, details: [toQuorateError(error).message] });
  }
}
