/**
 * Follows the router's configs of one handler through the model, and turns verdicts on data into verdicts on versions of
 * entities. A verdict belongs to the configs that have changed, or to the router's own entity if it has only lost one.
 */

import { isSameContent } from '../../../contents/compare.js';
import { nextOfConfig } from '../../../wire/kinds/config.js';
import type { JsonMap } from '../../../wire/kinds/document.js';
import type { Position } from '../../../wire/position.js';
import type { Entity } from '../../../wire/schemas/model.js';
import { type Applied, heldReason, type Rejection, rejectionsReportedMax } from '../../../wire/schemas/rollout.js';
import { type Subject, Verdicts } from '../apply/verdicts.js';
import type { RouterClock } from '../clock.js';
import { routerLimits as limits } from '../limits.js';
import type { ModelView, RouterChange } from '../model-view.js';
import { type ConfigRecord, type Content, contentOf } from './config-store.js';
import { dataOfType } from './data-by-type.js';
import {
  type ConfigTypes,
  type EffectiveConfig,
  effectiveConfig,
  joinedData,
  withDataFor,
} from './effective-config.js';
import type { HeldConfigs } from './held-configs.js';
import { type Hold, isInForce } from './holds.js';
import { dataKeyOf, hasSameData } from './variants.js';

/** Null if the data is applied. Each failed attempt has its own object. */
export type Outcome = Pick<
  Rejection,
  'reason' | 'causeId' | 'step' | 'reverted' | 'final' | 'unverified' | 'ranBefore'
> | null;

/** The config of one type; without one, `entity` is the router. */
interface Part {
  readonly entity: Entity | undefined;
  readonly data: JsonMap | null;
  readonly subject: Subject;
}

interface Version {
  /** One for each type. */
  readonly parts: readonly Part[];
  /** For each part, whether its data differs from that of the last other content that was applied. */
  readonly changed: readonly boolean[];
  readonly content: Content;
  /** The last position at which this was the router's config. */
  until: Position;
}

export interface ConfigVersionsOptions {
  readonly types: ConfigTypes;
  readonly router: string;
  readonly model: ModelView;
  readonly held: Pick<HeldConfigs, 'holdOf' | 'release'>;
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

  /** Whether the model asks for data that a rollout has staged, and may still withdraw. */
  get isStaged(): boolean {
    const { parts = [] } = this.#open.at(-1) ?? this.#settled?.version ?? {};
    return parts.some(
      ({ entity }) => entity?.kind === 'config' && nextOfConfig(entity)?.routers.includes(this.#options.router),
    );
  }

  /** Looks at the model, which stands at `position`, and returns the data that it asks for. */
  follow(position: Position, saved: Pick<ConfigRecord, 'good' | 'latest'>, source?: RouterChange['source']): Content {
    const { model, router, types } = this.#options;
    if (source === 'model') this.#verdicts.skippedUpTo(position);
    const newest = this.#open.at(-1) ?? this.#settled?.version;
    const parts = [types].flat().map((type, at): Part => {
      const effective = this.#effective(type);
      const entity = effective?.config ?? model.get('router', router);
      const data = effective?.data ?? null;
      const before = newest?.parts[at];
      if (before !== undefined && before.entity === entity && before.data === data) return before;
      const { kind, id, version } = entity ?? { kind: 'router', id: router, version: 1 };
      return { entity, data, subject: { kind, id, version, position: newest && position } };
    });
    if (newest !== undefined && parts.every((part, at) => part === newest.parts[at])) {
      newest.until = position;
      if (this.#open.length === 0) this.#reach(position);
      return newest.content;
    }
    const joined = joinedData(types, (type) => this.#effective(type)?.data ?? null);
    // Reuse a known key if the data has the same files, because those may be stored either as texts or as references.
    const known = [saved.latest, saved.good].find((each) => each !== null && isSameContent(each.data, joined));
    const content = contentOf(known?.data ?? joined);
    const isAfterApplied =
      this.#open.length === 0 && this.#settled?.outcome === null && newest?.content.key !== content.key;
    // The first version after a start is compared with what the previous process ran.
    const ran = hasSameData(saved.latest, content) ? saved.good : (saved.latest ?? saved.good);
    const earlier =
      newest?.parts.map(({ data }) => data) ??
      [types].flat().map((type) => (ran === null ? undefined : dataOfType(types, ran.data, type)));
    const changed = parts.map(
      ({ data }, at) => !isSameContent(data, earlier[at]) || (!isAfterApplied && newest?.changed[at] === true),
    );
    this.#open.push({ parts, changed, content, until: position });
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
    const subjects = subjectsOf(version);
    for (const each of subjectsOf(before?.version)) if (!subjects.includes(each)) this.#verdicts.withdrawn(each);
    this.#settled = { version, outcome };
    for (const subject of subjects) {
      if (outcome === null) this.#verdicts.accepted(subject);
      else if (this.#verdicts.rejected(subject, outcome)) this.#options.onRejected(subject, outcome.reason);
    }
    this.#reach(version.until);
  }

  /** Ends superseded holds once the data that the model asks for has passed its probation. */
  releaseHolds({ good }: Pick<ConfigRecord, 'good'>): void {
    const { content } = this.#open.at(-1) ?? this.#settled?.version ?? {};
    if (content && hasSameData(good, content)) this.#options.held.release([this.#options.types].flat());
  }

  /** The last position at which the model had this data, if that has no verdict yet. */
  openUntil({ key }: Content): Position | undefined {
    return this.#open.findLast(({ content }) => content.key === dataKeyOf(key))?.until;
  }

  report(): Applied {
    const report = this.#verdicts.report();
    const held = this.#heldRejections();
    if (held.length === 0) return report;
    const others = report.rejected.filter((each) => !held.some(({ kind, id }) => kind === each.kind && id === each.id));
    const rejectedCount = report.rejectedCount - report.rejected.length + others.length + held.length;
    return { ...report, rejected: [...held, ...others].slice(0, rejectionsReportedMax), rejectedCount };
  }

  #holdOf(type: string): Hold | undefined {
    const { held, model, router } = this.#options;
    const hold = held.holdOf(type);
    return hold && isInForce(hold, model, router) ? hold : undefined;
  }

  #effective(type: string): EffectiveConfig | undefined {
    const { model, router } = this.#options;
    const hold = this.#holdOf(type);
    return hold ? withDataFor(router, hold.config) : effectiveConfig(model, router, type);
  }

  /** Reports held configs as rejected, because a router that holds lost data does not run what the model asks for. */
  #heldRejections(): readonly Rejection[] {
    const { model, router, types } = this.#options;
    const entities = [types]
      .flat()
      .filter((type) => this.#holdOf(type))
      .map((type) => effectiveConfig(model, router, type)?.config ?? model.get('router', router));
    return Array.from(new Set(entities), (entity) => {
      const { kind, id, version } = entity ?? { kind: 'router', id: router, version: 1 };
      return { kind, id, version, reason: heldReason, final: true };
    });
  }

  #skip(count: number): void {
    const skipped = new Set(
      this.#open
        .splice(0, count)
        .filter(({ changed }) => changed.includes(true))
        .flatMap(subjectsOf),
    );
    // A config is not skipped if it was tried before, or will be tried together with a later change of another one.
    for (const each of [this.#settled?.version, this.#open[0]].flatMap(subjectsOf)) skipped.delete(each);
    for (const subject of skipped) this.#verdicts.skipped(subject);
  }

  #reach(position: Position): void {
    this.#verdicts.reached(position);
    this.#options.onProgress();
  }
}

function subjectsOf(version: Version | undefined): readonly Subject[] {
  // If data fails that has run before the start, no config is a likelier cause than another.
  const changed = version?.parts.filter((_part, at) => version.changed[at] || !version.changed.includes(true)) ?? [];
  const configs = changed.filter(({ data }) => data !== null);
  return (configs.length > 0 ? configs : changed.slice(0, 1)).map(({ subject }) => subject);
}
