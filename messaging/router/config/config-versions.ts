/**
 * Follows the router's config of one type through the model, and turns verdicts on data into verdicts on versions of
 * entities. A verdict belongs to the config, or to the router's own entity if the router has no config.
 */
import type { JsonMap } from '../../kinds/document.js';
import type { Position } from '../../position.js';
import type { Entity } from '../../schemas/model.js';
import type { Applied, Rejection } from '../../schemas/rollout.js';
import { type Subject, Verdicts } from '../apply/verdicts.js';
import type { RouterClock } from '../clock.js';
import { routerLimits as limits } from '../limits.js';
import type { ModelView, RouterChange } from '../model-view.js';
import { type Content, contentOf } from './config-store.js';
import { effectiveConfig } from './effective-config.js';

/** Null if the data is applied. Each failed attempt has its own object. */
export type Outcome = Pick<Rejection, 'reason' | 'reverted' | 'final'> | null;

interface Version {
  readonly entity: Entity | undefined;
  readonly subject: Subject;
  readonly content: Content;
  /** The last position at which this was the router's config. */
  until: Position;
}

export interface ConfigVersionsOptions {
  readonly type: string;
  readonly router: string;
  readonly model: ModelView;
  readonly clock: RouterClock;
  readonly onProgress: () => void;
  readonly onRejected: (subject: Subject, reason: string) => void;
}

export class ConfigVersions {
  readonly #options: ConfigVersionsOptions;
  readonly #verdicts: Verdicts;
  /** Versions without a verdict, oldest first. */
  readonly #open: Version[] = [];
  #settled: { readonly version: Version; readonly outcome: Outcome } | null = null;

  constructor(options: ConfigVersionsOptions) {
    this.#options = options;
    this.#verdicts = new Verdicts(options.clock);
  }

  /** Looks at the model, which stands at `position`, and returns the data that it asks for. */
  follow(position: Position, source?: RouterChange['source']): Content {
    const { model, router, type } = this.#options;
    if (source === 'model') this.#verdicts.skippedUpTo(position);
    const effective = effectiveConfig(model, router, type);
    const entity = effective?.config ?? model.get('router', router);
    const data: JsonMap | null = effective?.data ?? null;
    const newest = this.#open.at(-1) ?? this.#settled?.version;
    if (newest !== undefined && newest.entity === entity && newest.content.data === data) {
      newest.until = position;
      if (this.#open.length === 0) this.#reach(position);
      return newest.content;
    }
    const { kind, id, version } = entity ?? { kind: 'router', id: router, version: 1 };
    const subject = { kind, id, version, position: newest && position };
    const content = contentOf(data);
    this.#open.push({ entity, subject, content, until: position });
    this.#skip(this.#open.length - limits.openVersionsMax);
    if (this.#open.length === 1 && this.#settled?.version.content.key === content.key)
      this.settle(content.key, this.#settled.outcome);
    return content;
  }

  /** Records the verdict on the newest version with this data. Repeating a verdict has no effect. */
  settle(key: string, outcome: Outcome): void {
    const index = this.#open.findLastIndex(({ content }) => content.key === key);
    this.#skip(index);
    const before = this.#settled;
    const version = index >= 0 ? this.#open.shift() : before?.version;
    if (version?.content.key !== key || (version === before?.version && outcome === before.outcome)) return;
    if (before !== null && before.version !== version) this.#verdicts.withdrawn(before.version.subject);
    this.#settled = { version, outcome };
    if (outcome === null) this.#verdicts.accepted(version.subject);
    else if (this.#verdicts.rejected(version.subject, outcome))
      this.#options.onRejected(version.subject, outcome.reason);
    this.#reach(version.until);
  }

  report(): Applied {
    return this.#verdicts.report();
  }

  #skip(count: number): void {
    for (const { subject } of this.#open.splice(0, count)) this.#verdicts.skipped(subject);
  }

  #reach(position: Position): void {
    this.#verdicts.reached(position);
    this.#options.onProgress();
  }
}
