/**
 * The changes of one command, and the outcome that a router's report gives for them. A report belongs to one version of
 * an entity, so this also tracks which of the command's versions have been replaced since.
 */

import type { AppliedReport } from '../../../../messaging/rules/rollout/programs.js';
import { hasReached, ignoresType, keepsChange } from '../../../../messaging/rules/rollout/reports.js';
import { configIdsOf, typeOfConfig } from '../../../../messaging/wire/kinds/config.js';
import { changedConfigsBetween } from '../../../../messaging/wire/model/changed-configs.js';
import { canonicalJson } from '../../../../messaging/wire/model/entity-hash.js';
import { entityKey } from '../../../../messaging/wire/model/entity-key.js';
import { comparable, type Position } from '../../../../messaging/wire/position.js';
import type { Rejection, ReplacedVersion } from '../../../../messaging/wire/schemas/rollout.js';
import { requireMeta } from '../../../member/callers/requests.js';
import { type ChangeRow, commandIdOf, contentBefore, type ModelStore } from '../../../model/index.js';
import { changesBack } from '../../changes/past-changes.js';
import type { Progress, Report } from '../routers/index.js';
import { CommandReach } from './command-reach.js';

export type RouterVerdict =
  | { readonly state: 'applied' | 'received' | 'pending' | 'superseded' }
  | { readonly state: 'waiting'; readonly until: number | null; readonly types: readonly string[] }
  | { readonly state: 'rejected'; readonly rejection: Rejection; readonly final: boolean | undefined };

/** The command's last change of one entity. */
interface Written extends Pick<ChangeRow, 'index' | 'type'> {
  readonly kind: string;
  readonly id: string;
  readonly version: number;
  changesSpec: boolean;
  /** Index of the next change of the entity. */
  replacedAt: number;
  /**
   * Index of the first later change that ends the effect of this one. It differs from `replacedAt` for a config whose
   * later versions only change other tags.
   */
  endedAt: number;
}

/** Changes of these kinds can bring existing entities into a router's own part. */
const selectingKinds: ReadonlySet<string> = new Set(['router', 'service', 'policy']);

export class CommandChanges {
  /** The indexes of the command's changes. */
  readonly indexes = new Set<number>();
  readonly reach: CommandReach;
  readonly #model: ModelStore;
  readonly #target: Position;
  readonly #written = new Map<string, Written>();
  readonly #replaced = new Set<Written>();
  /** The configs that the command has added to each router. */
  readonly #addedConfigs = new Map<string, readonly string[]>();
  /**
   * The configs that the command has added to each router or removed from it; all its configs if the command has enabled the
   * router.
   */
  readonly #movedConfigs = new Map<string, readonly string[]>();
  /** The types of the configs that the command has written. */
  readonly #changedTypes = new Set<string>();
  /** Caches the type of each config. */
  readonly #types = new Map<string, string>();
  #first: ChangeRow | undefined;
  /** Index of the first later change of one of the {@link selectingKinds}. */
  #selectedAgainAt = Infinity;
  #readThrough: number;

  private constructor(model: ModelStore, target: Position) {
    this.reach = new CommandReach(model);
    this.#model = model;
    this.#target = target;
    this.#readThrough = target.index;
  }

  /** Reads the command that wrote the change at `target`, up to that change. */
  static async at(model: ModelStore, target: Position): Promise<CommandChanges> {
    const command = new CommandChanges(model, target);
    const last = rowAtIndex(model, target.index);
    if (last === undefined) return command;
    const id = commandIdOf(last);
    for await (const row of changesBack(model, { before: target.index + 1, requestText: id }))
      if (commandIdOf(row) === id) command.#add(row);
    return command;
  }

  /** Position of the command's first change. */
  get first(): Position {
    return { ...this.#target, index: this.#first?.index ?? this.#target.index };
  }

  /** Reads the changes that were made since the last call. */
  async catchUp(): Promise<void> {
    const { index } = requireMeta(this.#model).position;
    for await (const row of changesBack(this.#model, { before: index + 1, after: this.#readThrough })) {
      if (selectingKinds.has(row.entity.kind)) this.#selectedAgainAt = Math.min(this.#selectedAgainAt, row.index);
      const written = this.#written.get(entityKey(row.entity));
      if (written === undefined) continue;
      this.#replaced.add(written);
      written.replacedAt = Math.min(written.replacedAt, row.index);
      if (!this.#isCarriedBy(written, row)) written.endedAt = Math.min(written.endedAt, row.index);
    }
    this.#readThrough = Math.max(this.#readThrough, index);
  }

  /** Whether it was this command that disabled the router. */
  hasDisabled({ id, disabling }: Pick<Progress, 'id' | 'disabling'>): boolean {
    return hasReached(disabling?.position ?? null, this.first) && this.#written.has(entityKey({ kind: 'router', id }));
  }

  /** Whether the command gave the router new data of a type that it ignores. */
  isIgnoredBy({ id, applied }: Pick<Progress, 'id' | 'applied'>): boolean {
    if (applied?.isAgent !== true) return false;
    const typesOf = (configs: readonly string[]) => configs.flatMap((config) => this.#typeOf(config) ?? []);
    const added = this.#addedConfigs.get(id) ?? [];
    if (typesOf(added).some((type) => ignoresType(applied, type))) return true;
    if (![...this.#changedTypes].some((type) => ignoresType(applied, type))) return false;
    const held = configIdsOf(this.#model.get('router', id) ?? { spec: {} });
    const changed = held.filter((config) => this.#written.get(entityKey({ kind: 'config', id: config }))?.changesSpec);
    return typesOf(changed).some((type) => ignoresType(applied, type));
  }

  /** Whether the command has changed the router's config of one of these types. A restore has no rows, and may have changed any. */
  hasChangedTypes(router: string, types: readonly string[]): boolean {
    if (this.#first === undefined) return true;
    const held = configIdsOf(this.#model.get('router', router) ?? { spec: {} });
    const changed = held.filter((id) => this.#written.get(entityKey({ kind: 'config', id }))?.changesSpec);
    return [...changed, ...(this.#movedConfigs.get(router) ?? [])].some((id) =>
      types.includes(this.#typeOf(id) ?? types[0] ?? ''),
    );
  }

  #typeOf(id: string): string | undefined {
    const config = this.#types.has(id) ? undefined : this.#model.get('config', id);
    if (config) this.#types.set(id, typeOfConfig(config));
    return this.#types.get(id);
  }

  verdictOf(report: Report): RouterVerdict {
    const state = stateAt(this.#target, report);
    const { applied, position } = report;
    if (state !== 'applied' || applied === undefined || position === null) return { state };
    const standing = applied.rejected.filter((each) => this.#isRejectedBy(each, applied));
    const rejection = standing.find((each) => isFinal(each, this.#target)) ?? standing[0];
    if (rejection !== undefined) return { state: 'rejected', rejection, final: isFinal(rejection, this.#target) };
    for (const { reason, ...version } of applied.replaced ?? []) {
      const written = this.#written.get(entityKey(version));
      const isOwn =
        written === undefined
          ? this.#hasBrought(version)
          : position.index >= written.endedAt &&
            this.#isVersionOf(written, version, applied) &&
            !isInherited(written, reason, applied);
      if (isOwn && reason !== undefined) return { state: 'rejected', rejection: { ...version, reason }, final: true };
    }
    for (const written of this.#replaced) {
      if (position.index < written.replacedAt || this.#wasApplied(written, applied)) continue;
      if (position.index >= written.endedAt) return { state: 'superseded' };
      // The verdict on the later version with the same data stands for this one.
      if ((applied.position?.index ?? 0) < written.replacedAt) return { state: 'pending' };
    }
    return { state };
  }

  #add(row: ChangeRow): void {
    const { index, type, entity, replaced } = row;
    const { kind, id, version } = entity;
    const written = this.#written.get(entityKey(entity)) ?? {
      kind,
      id,
      version,
      index,
      type,
      changesSpec: false,
      replacedAt: Infinity,
      endedAt: Infinity,
    };
    written.changesSpec ||= replaced === undefined || replaced.spec !== undefined;
    this.#written.set(entityKey(entity), written);
    this.indexes.add(index);
    this.reach.add(row);
    this.#first = row;
    if (kind === 'config') this.#changedTypes.add(typeOfConfig(entity));
    if (kind === 'config' && type === 'deleted') this.#types.set(id, typeOfConfig(entity));
    if (kind !== 'router' || type === 'deleted') return;
    const had = configIdsOf(contentBefore(row) ?? { spec: {} });
    const added = configIdsOf(entity).filter((config) => !had.includes(config));
    const moved = changedConfigsBetween({ spec: replaced?.spec?.['disabled'] ? {} : { configs: had } }, entity);
    this.#movedConfigs.set(id, [...moved, ...(this.#movedConfigs.get(id) ?? [])]);
    this.#addedConfigs.set(id, [...added, ...(this.#addedConfigs.get(id) ?? [])]);
  }

  #isCarriedBy({ kind, index, type }: Written, later: ChangeRow): boolean {
    if (kind !== 'config' || type === 'deleted' || later.type === 'deleted') return false;
    const own = rowAtIndex(this.#model, index);
    if (own?.trimmed !== undefined || later.trimmed !== undefined) return false;
    if (own === undefined || canonicalJson(own.entity.spec) !== canonicalJson(later.entity.spec)) return false;
    return keepsChange(contentBefore(own) ?? null, own.entity, later.entity);
  }

  /** Whether a rejection that is still in force concerns this command. */
  #isRejectedBy(rejection: Rejection, applied: AppliedReport): boolean {
    const written = this.#written.get(entityKey(rejection));
    if (written === undefined) return this.#hasBrought(rejection);
    if (isInherited(written, rejection.reason, applied)) return false;
    const index = this.#indexOf(rejection);
    const isLater =
      index === undefined
        ? written.replacedAt < Infinity && rejection.version !== written.version
        : index >= written.replacedAt;
    if (isLater) {
      const isCarried = index === undefined ? written.endedAt === Infinity : index < written.endedAt;
      return isCarried && !this.#wasApplied(written, applied);
    }
    // A router may keep reporting an earlier version if the command has changed only tags.
    return rejection.version === written.version || written.changesSpec;
  }

  /** Whether a replaced version is the one that the command wrote, or a later one with the same data. */
  #isVersionOf(written: Written, version: ReplacedVersion, applied: AppliedReport): boolean {
    const index = this.#indexOf(version);
    if (index !== undefined) return index >= written.index && index < written.replacedAt;
    // The version was in the router's initial model, which may have held an earlier entity with the same id.
    return version.version === written.version && !this.#isCompleteFor(written, applied) && written.type !== 'deleted';
  }

  /** Whether the report proves that the router applied a version that has been replaced since. */
  #wasApplied(written: Written, applied: AppliedReport): boolean {
    const isListed = (version: ReplacedVersion): boolean =>
      entityKey(version) === entityKey(written) && this.#isVersionOf(written, version, applied);
    return this.#isCompleteFor(written, applied) && applied.replaced?.some(isListed) !== true;
  }

  #isCompleteFor({ index }: Written, { completeAfter }: AppliedReport): boolean {
    return completeAfter !== undefined && !hasReached(completeAfter, { ...this.#target, index });
  }

  /**
   * Whether the command brought an entity that it did not change to the router, as a policy or a reference can. Its
   * arrival is attributed to the command unless a later change may have caused it.
   */
  #hasBrought(version: ReplacedVersion): boolean {
    const first = this.#first;
    const index = this.#indexOf(version);
    if (first === undefined || index === undefined || index < first.index || index >= this.#selectedAgainAt)
      return false;
    return (this.#model.get(version.kind, version.id)?.updatedAt ?? first.at) < first.at;
  }

  /** Index at which the version reached the router. A version from an earlier timeline precedes every change. */
  #indexOf({ position }: ReplacedVersion): number | undefined {
    return position && (comparable(position, this.#target) ? position.index : -Infinity);
  }
}

/** A router's state relative to `target`. `applied` includes routers that rejected a change on the way there. */
export function stateAt(target: Position, { position, applied }: Report): 'applied' | 'received' | 'pending' {
  if (!hasReached(position, target)) return 'pending';
  if (applied === undefined) return 'received';
  return hasReached(applied.position, target) ? 'applied' : 'pending';
}

/** Whether the command changed only the tags of a config whose previous version was rejected for the same reason. */
function isInherited(written: Written, reason: string | undefined, { replaced = [] }: AppliedReport): boolean {
  if (written.kind !== 'config' || written.type !== 'updated' || written.changesSpec) return false;
  return replaced.some(
    (each) => entityKey(each) === entityKey(written) && each.version === written.version - 1 && each.reason === reason,
  );
}

/** Whether the router has given up, or has tried again after the command's last write. Undefined if it does not say. */
function isFinal({ final, retriedAt }: Rejection, target: Position): boolean | undefined {
  return final === true || (retriedAt === undefined ? undefined : hasReached(retriedAt, target));
}

function rowAtIndex(model: ModelStore, index: number): ChangeRow | undefined {
  return model.changesBefore({ before: index + 1, after: index - 1, limit: 1 })[0];
}
