/** Plans the writes that make the model match the files. Pure. */

import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { hasReferences } from '../../../messaging/contents/references.js';
import { merge, patchBetween } from '../../../messaging/rules/model/patch.js';
import { checkVersion, referencesOf } from '../../../messaging/rules/model/rules.js';
import { revokedTag } from '../../../messaging/rules/registers/revocation.js';
import { namesText } from '../../../messaging/rules/rollout/reports.js';
import { shellOperands } from '../../../messaging/util/shell-word.js';
import { QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import { configIdsOf, rulesType, typeOfConfig } from '../../../messaging/wire/kinds/config.js';
import { findKind, type Spec } from '../../../messaging/wire/kinds/index.js';
import { policySides } from '../../../messaging/wire/kinds/selection.js';
import { changedConfigsBetween, patchFor } from '../../../messaging/wire/model/changed-configs.js';
import { byIdOfKind, entityKey, nameKey } from '../../../messaging/wire/model/entity-key.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import { asHeld, withReferences } from '../../contents/stored-form.js';
import { atPlace, type EntityRules } from '../../model-files/entity-rules.js';
import { applySetTag, hasKeyTags, isSelectorTag, storedSelector, withSelector } from '../../model-files/key-tags.js';
import { idFromName } from '../../model-files/made-id.js';
import { uncheckedTexts } from '../../model-files/unquoted.js';
import { type FieldChange, fieldChanges } from '../../presentation/field-changes.js';
import type { Manifest } from '../input/apply/manifests.js';
import { isUnsettled, settleData } from '../input/apply/settle-data.js';
import { forPlainReaders } from './plain-readers.js';
import { selectedConfigs } from './selected-configs.js';
import { type Fleet, selectionsOf } from './selections.js';
import { checkSelectors } from './selector-checks.js';
import type { Step } from './step.js';
import { TrialModel } from './trial-model.js';
import { byReferences, inWritingOrder, type Match } from './write-order.js';

/** Quorate itself manages the tags with this prefix, so a file cannot change or remove them on an existing entity. */
const reservedPrefix = 'quorate.';

export interface ApplyPlan {
  /** One step for each entity that changes, in the order in which they are written. */
  readonly steps: readonly Step[];
  /** The same steps, and between them the renames to temporary names that free a name for another entity. */
  readonly writes: readonly Step[];
  readonly unchanged: number;
  readonly notes: readonly string[];
  /** The whole model after the steps. */
  readonly after: readonly Entity[];
}

export interface ApplyOptions {
  /** Name of the set that owns the entities of the files. */
  readonly set: string | undefined;
  /** Whether to delete the entities of that set that are not in the files. */
  readonly prune: boolean;
  /** If given, only these config types, their configs and the routers' references to them are written. */
  readonly only?: readonly string[] | undefined;
  /** Whether to ignore the versions in the files. */
  readonly overwrite: boolean;
  /** The routers that have a valid key or token in the register. */
  readonly enrolled?: ReadonlySet<string>;
  /** Returns the readers that need the named config as plain data; undefined if the config may contain references. */
  readonly plainReadersOf?: (config: string) => readonly Entity[] | undefined;
}

/** @throws QuorateError with the place in the files, if a controller would refuse a step */
export function planApply(
  manifests: readonly Manifest[],
  held: readonly Entity[],
  rules: EntityRules,
  options: ApplyOptions,
): ApplyPlan {
  return new ApplyPlanning(held, rules, options).plan(manifests);
}

/**
 * Whether `--only` selects the entity: it is one of the listed config types, or a config of such a type. True if there is no
 * list.
 */
export function isSelectedByOnly(
  only: ApplyOptions['only'],
  { kind, name, spec }: Pick<Entity, 'kind' | 'name' | 'spec'>,
): boolean {
  if (only === undefined) return true;
  return kind === 'config' ? only.includes(typeOfConfig({ spec })) : kind === 'configType' && only.includes(name);
}

class ApplyPlanning {
  readonly #rules: EntityRules;
  readonly #options: ApplyOptions;
  readonly #held: readonly Entity[];
  readonly #trial: TrialModel;
  readonly #notes: string[] = [];
  /** The manifest of each entity that the files describe, by its kind and id. */
  readonly #described = new Map<string, Manifest>();
  /** The members of the set that will be deleted, by kind and id. */
  #pruned: ReadonlyMap<string, Entity> = new Map();
  readonly #steps: Step[] = [];
  readonly #writes: Step[] = [];

  constructor(held: readonly Entity[], rules: EntityRules, options: ApplyOptions) {
    this.#rules = rules;
    this.#options = options;
    this.#held = held;
    this.#trial = new TrialModel(rules, held);
  }

  plan(manifests: readonly Manifest[]): ApplyPlan {
    const matched = this.#matched(manifests).map((each) => this.#withWindow(each));
    this.#pruned = new Map(this.#surplus().map((entity) => [entityKey(entity), entity]));
    const { early = [], late = [] } = Object.groupBy(inWritingOrder(matched), ({ manifest }) =>
      byReferences(manifest.kind, 'router') < 0 ? 'early' : 'late',
    );
    const { only } = this.#options;
    this.#write(early.filter(({ manifest }) => isSelectedByOnly(only, manifest)));
    // The configs now have their final ids, names and selectors.
    const selected = this.#withSelectedConfigs(late);
    if (only === undefined) this.#write(selected);
    else this.#writeReferences(selected.filter(({ manifest }) => manifest.kind === 'router'));
    const compared = matched.filter(
      ({ manifest, held }) => isSelectedByOnly(only, manifest) || held?.kind === 'router',
    );
    const unchanged = compared.length - new Set(this.#steps.map(({ entity }) => entityKey(entity))).size;
    this.#prune();
    return {
      steps: this.#steps,
      writes: this.#writes,
      unchanged,
      notes: [...new Set(this.#notes)],
      after: this.#trial.all(),
    };
  }

  /** Writes a router's changed window first, so that the window already applies to the data in the same files. */
  #withWindow({ manifest, held }: Match): Match {
    const window = manifest.spec['window'] ?? null;
    if (held?.kind !== 'router' || this.#options.only || isDeepStrictEqual(window, held.spec['window'] ?? null))
      return { manifest, held };
    try {
      const version = this.#options.overwrite ? undefined : manifest.version;
      const entity = this.#trial.tryUpdate(held, { spec: { window } }, version);
      this.#trial.put(entity);
      this.#add({
        type: 'updated',
        kind: 'router',
        entity,
        before: held,
        fields: fieldChanges(held, entity),
        version: held.version,
      });
      return { manifest: { ...manifest, version: version && entity.version }, held: entity };
    } catch (error) {
      throw located(manifest, toQuorateError(error));
    }
  }

  #write(matched: readonly Match[]): void {
    for (const { manifest: given, held } of matched) {
      const settled = this.#settled(given, held);
      try {
        const manifest = this.#inStoredForm(settled, held);
        this.#freeName(manifest, held);
        const step = held === undefined ? this.#create(manifest) : this.#update(manifest, held);
        this.#noteUnquoted(manifest);
        if (step === null) continue;
        this.#trial.put(step.entity);
        this.#add(step);
      } catch (error) {
        throw located(settled, toQuorateError(error));
      }
    }
  }

  /** For `--only`: updates the references of existing routers to configs of the listed types, and changes nothing else. */
  #writeReferences(routers: readonly Match[]): void {
    const isOwn = (id: string): boolean =>
      [this.#trial.get('config', id) ?? []].flat().some((each) => isSelectedByOnly(this.#options.only, each));
    const others = new Set(
      this.#described.values().flatMap(({ kind, id, name }) => (kind === 'config' ? [id, name] : [])),
    );
    for (const { manifest, held } of routers) {
      if (held === undefined) continue;
      try {
        this.#refuseOtherSet(held);
        const wanted = configIdsOf({ spec: this.#specOf(manifest, manifest.tags) });
        const changedConfigs = changedConfigsBetween(held, { spec: { configs: wanted } }).filter(isOwn);
        const isValid = (id: string): boolean => others.has(id) || this.#trial.get('config', id) !== undefined;
        // An unknown reference may be a misspelling of the config that the router would lose, so it is included and validated.
        const slips = changedConfigs.some((id) => !wanted.includes(id)) ? wanted.filter((id) => !isValid(id)) : [];
        if (!Array.isArray(manifest.spec['configs'] ?? [])) this.#rules.checkNew(manifest);
        if (changedConfigs.length === 0) continue;
        const write = { patch: { spec: { configs: wanted } }, changedConfigs: [...changedConfigs, ...slips] };
        const patch = patchFor(held, write);
        const entity = this.#trial.tryUpdate(
          held,
          wanted.length > 0 || patch !== write.patch ? patch : { spec: { configs: null } },
          undefined,
        );
        this.#trial.put(entity);
        this.#add({
          type: 'updated',
          kind: 'router',
          entity,
          before: held,
          fields: fieldChanges(held, entity),
          version: held.version,
        });
      } catch (error) {
        throw located(manifest, toQuorateError(error));
      }
    }
    const absent = routers.flatMap(({ manifest, held }) => (held ? [] : manifest.name));
    if (absent.length > 0)
      this.#notes.push(`--only creates no routers, so these are left out: ${namesText(absent, absent.length)}`);
  }

  #withSelectedConfigs(matched: readonly Match[]): readonly Match[] {
    const fleet = this.#fleet(matched);
    const selections = selectionsOf(fleet).filter(({ config }) => isSelectedByOnly(this.#options.only, config));
    if (selections.length === 0) return matched;
    this.#notes.push(...checkSelectors(selections, fleet));
    const { added, notes } = selectedConfigs(selections, fleet);
    this.#notes.push(...notes);
    return matched.map(({ manifest, held }) => {
      const ids = added.get(manifest) ?? [];
      // A `configs` that is no list is refused when the router is checked.
      if (ids.length === 0 || !Array.isArray(manifest.spec['configs'] ?? [])) return { manifest, held };
      const spec = { ...manifest.spec, configs: [...configIdsOf(manifest), ...ids] };
      return { manifest: { ...manifest, spec }, held };
    });
  }

  #fleet(matched: readonly Match[]): Fleet {
    const before = byIdOfKind(this.#held, 'config');
    const staying = this.#trial.all().filter((each) => this.#described.has(entityKey(each)) || !this.#mayPrune(each));
    return {
      heldConfigs: before,
      configs: staying
        .filter(({ kind }) => kind === 'config')
        .map((config) => ({ config, manifest: this.#described.get(entityKey(config)) })),
      routers: matched
        .filter(({ manifest }) => manifest.kind === 'router')
        .map(({ manifest, held }) => ({
          manifest,
          held,
          set: this.#options.set ?? held?.tags[applySetTag],
          named: configIdsOf(manifest).flatMap((ref) => this.#referred('config', String(ref)) ?? []),
        })),
      otherRouters: staying.filter((each) => each.kind === 'router' && !this.#described.has(entityKey(each))),
    };
  }

  #add(step: Step): void {
    this.#steps.push(step);
    this.#writes.push(step);
  }

  /** Finds each entity by its id if the file gives one, and otherwise by its name. */
  #matched(manifests: readonly Manifest[]): readonly Match[] {
    const givenIds = new Set(manifests.flatMap(({ kind, id }) => (id === undefined ? [] : entityKey({ kind, id }))));
    const givenNames = new Set(
      manifests.flatMap(({ kind, id, name }) => (id === undefined ? nameKey({ kind, name }) : [])),
    );
    // A member of the set that the files no longer describe may have the id that a new entity derives from its name. It
    // is then updated, which gives the same model as deleting it and creating the new one.
    const replaced = (kind: string, name: string): Entity | undefined => {
      const held = this.#trial.get(kind, idFromName(kind, name));
      const isSurplus = held !== undefined && this.#mayPrune(held) && !givenNames.has(nameKey(held));
      return isSurplus && !this.#hasKeys(held) ? held : undefined;
    };
    const names = new Map<string, Manifest>();
    return manifests.map((manifest) => {
      const { kind, id, name } = manifest;
      const found =
        id === undefined ? (this.#trial.named(kind, name) ?? replaced(kind, name)) : this.#trial.get(kind, id);
      const held = id === undefined && found !== undefined && givenIds.has(entityKey(found)) ? undefined : found;
      const key = entityKey({ kind, id: id ?? held?.id ?? idFromName(kind, name) });
      const other = names.get(nameKey({ kind, name })) ?? this.#described.get(key);
      if (other !== undefined)
        throw atPlace(
          manifest.placeOf(),
          new QuorateError('invalid-config', `${other.placeOf()} has a ${kind} with the same name or id`, {
            remedy: 'Remove one of the two, or give each a name and an id of its own.',
          }),
        );
      names.set(nameKey({ kind, name }), manifest);
      this.#described.set(key, manifest);
      return { manifest, held };
    });
  }

  /**
   * Gives a temporary name to the entity that has the wanted name, if that entity is renamed or deleted later. It
   * cannot be deleted first, because other entities may refer to it until the new one exists.
   */
  #freeName({ kind, name }: Manifest, held: Entity | undefined): void {
    const holder = this.#trial.named(kind, name);
    if (holder === undefined || holder.id === held?.id) return;
    if (!this.#described.has(entityKey(holder)) && !this.#pruned.has(entityKey(holder))) return;
    const entity = this.#trial.tryUpdate(holder, { name: temporaryName(holder) }, undefined);
    this.#trial.put(entity);
    const fields = fieldChanges(holder, entity);
    this.#writes.push({ type: 'updated', kind, entity, before: holder, fields, version: holder.version });
  }

  #settled(manifest: Manifest, held: Entity | undefined): Manifest {
    if (manifest.kind !== 'config' || !isUnsettled(manifest)) return manifest;
    const type = this.#trial.get('configType', typeOfConfig(manifest));
    const { document, warnings } = settleData(manifest, { held, type, rules: this.#rules });
    this.#notes.push(...warnings);
    return document;
  }

  #inStoredForm(manifest: Manifest, held: Entity | undefined): Manifest {
    const { kind, name, spec } = manifest;
    if (kind !== 'config' || spec['data'] === undefined) return manifest;
    const stored = held?.spec['data'];
    const data = withReferences(spec['data'], stored);
    const readers = hasReferences([data, stored]) ? this.#options.plainReadersOf?.(name) : undefined;
    const plain = readers && forPlainReaders(name, data, readers);
    this.#notes.push(...(plain?.warnings ?? []));
    return { ...manifest, spec: { ...spec, data: plain ? plain.data : asHeld(data, stored) } };
  }

  #noteUnquoted({ unquoted, spec }: Manifest): void {
    const type = unquoted && this.#trial.get('configType', typeOfConfig({ spec }));
    if (unquoted && type) this.#notes.push(...uncheckedTexts(unquoted, spec['data'], type, this.#rules));
  }

  /** The entity as it is at this point of the plan, which may be under a temporary name. */
  #current(held: Entity): Entity {
    return this.#trial.get(held.kind, held.id) ?? held;
  }

  #create(manifest: Manifest): Step {
    const { kind, name, id = idFromName(kind, name) } = manifest;
    const tags = this.#withApplyTags(manifest, manifest.tags);
    const given = this.#specOf(manifest, tags);
    const spec = this.#rules.checkNew({ kind, id: manifest.id, name, tags, spec: given });
    const entity = this.#trial.tryCreate({ kind, id, name, tags, spec });
    this.#notes.push(...manifest.droppedTags.map((warning) => `${manifest.placeOf()}: ${warning}`));
    const fields = withSelectorField(fieldChanges(null, { tags, spec: given }), {}, tags);
    return { type: 'created', kind, entity, before: null, fields, version: undefined };
  }

  #update(manifest: Manifest, held: Entity): Step | null {
    const { kind, id, name } = manifest;
    this.#refuseOtherSet(held);
    const isReserved = ([key]: readonly [string, string]): boolean => key.startsWith(reservedPrefix);
    const own = Object.entries(manifest.tags).filter((tag) => !isReserved(tag));
    const tags = this.#withApplyTags(
      manifest,
      Object.fromEntries([...own, ...Object.entries(held.tags).filter(isReserved)]),
    );
    const spec = withStoredConfigOrder(
      this.#rules.checkNew({ kind, id, name, tags, spec: this.#specOf(manifest, tags) }),
      held,
    );
    const before = { name: held.name, tags: held.tags, spec: comparedFields(held, spec) };
    const fields = withSelectorField(fieldChanges(before, { name, tags, spec }), held.tags, tags);
    if (fields.length === 0) return null;
    const outdated = checkVersion(
      held,
      this.#options.overwrite || onlyStoresSelector({ fields }) ? null : (manifest.version ?? null),
    );
    if (outdated !== undefined) throw new QuorateError(outdated.code, outdated.message);
    const current = this.#current(held);
    const entity = this.#trial.tryUpdate(current, patchBetween(before, { name, tags, spec }), undefined);
    return { type: 'updated', kind, entity, before: held, fields, version: current.version };
  }

  #withApplyTags(
    { kind, recordedRouters, routers = recordedRouters }: Manifest,
    given: Manifest['tags'],
  ): Manifest['tags'] {
    const { set } = this.#options;
    const tags = kind === 'config' ? withSelector(given, routers) : given;
    return set === undefined ? tags : merge(tags, { [applySetTag]: set });
  }

  #refuseOtherSet({ kind, name, tags }: Entity): void {
    const { set } = this.#options;
    const owner = tags[applySetTag];
    if (set === undefined || owner === undefined || owner === set) return;
    throw new QuorateError('invalid-request', `the ${kind} ${name} belongs to the set ${owner}`, {
      remedy: `To move it, remove it from the files of that set, and release it: quorate model update ${kind} ${shellOperands(name, ` --tag ${applySetTag}-`)}`,
    });
  }

  /** The spec from the file, with references by name resolved to ids. */
  #specOf({ kind, name, spec: given }: Manifest, tags: Manifest['tags']): Spec {
    const spec = merge({}, withoutEmptyConfigs(given));
    const idOf = (of: string, ref: string): string => this.#referred(of, ref)?.id ?? ref;
    const resolve = (field: string, one: (item: string) => string): void => {
      const items = spec[field];
      if (Array.isArray(items)) spec[field] = items.map((item) => (typeof item === 'string' ? one(item) : item));
    };
    resolve('configs', (ref) => idOf('config', ref));
    for (const [side, of] of kind === 'policy' ? Object.entries(policySides) : [])
      resolve(side, (role) => (role.startsWith('@') ? `@${idOf(of, role.slice(1))}` : role));
    if (isRevoked({ kind, tags }) && spec['disabled'] !== true) {
      spec['disabled'] = true;
      this.#notes.push(`the router ${name} stays disabled, because its key was revoked`);
    }
    return spec;
  }

  #referred(kind: string, ref: string): Entity | undefined {
    const byId = this.#pruned.has(entityKey({ kind, id: ref })) ? undefined : this.#trial.get(kind, ref);
    return byId ?? this.#trial.named(kind, ref);
  }

  #hasKeys(entity: Entity): boolean {
    return hasKeyTags(entity) || (entity.kind === 'router' && this.#options.enrolled?.has(entity.id) === true);
  }

  #mayPrune(entity: Entity): boolean {
    const { set, prune, only } = this.#options;
    // Files need not describe the type of delivered rules.
    if (entity.kind === 'configType' && entity.name === rulesType) return false;
    return prune && set !== undefined && entity.tags[applySetTag] === set && isSelectedByOnly(only, entity);
  }

  /** The entities to delete, in the order in which they can be deleted. */
  #surplus(): readonly Entity[] {
    const surplus = this.#trial.all().filter((each) => this.#mayPrune(each) && !this.#described.has(entityKey(each)));
    // Routers with keys are not pruned. Controllers accept a router that is not in the model, so deleting its
    // entity would not revoke its keys, and would remove an existing revocation from the model.
    const kept = new Map(surplus.filter((each) => this.#hasKeys(each)).map((each) => [entityKey(each), each]));
    for (const router of kept.values())
      this.#notes.push(
        `the router ${router.name} is not deleted, because ${hasKeyTags(router) ? 'its entity records its keys' : 'its key would stay valid'}: ${retireCommand(router)}`,
      );
    const deleted = new Map(
      surplus.filter((each) => !kept.has(entityKey(each))).map((each) => [entityKey(each), each]),
    );
    // The loop also visits the entities that it adds.
    for (const { kind, name, spec } of kept.values())
      for (const key of referencesOf(kind, spec).map(entityKey)) {
        const needed = deleted.get(key);
        if (needed === undefined) continue;
        deleted.delete(key);
        kept.set(key, needed);
        this.#notes.push(`the ${needed.kind} ${needed.name} stays as long as the ${kind} ${name} refers to it`);
      }
    return [...deleted.values()].sort((a, b) => byReferences(b.kind, a.kind));
  }

  #prune(): void {
    for (const entity of this.#pruned.values()) {
      const { version } = this.#current(entity);
      // With `--only`, an entity that is still referenced is kept. A run without `--only` may delete the referring entity too.
      const [user] = this.#options.only ? this.#trial.referrers(entity.kind, entity.id, 1) : [];
      if (user !== undefined) {
        this.#notes.push(`the ${entity.kind} ${entity.name} stays as long as the ${user.kind} ${user.id} refers to it`);
        continue;
      }
      try {
        this.#trial.deleteUnused(entity);
      } catch (error) {
        throw atPlace('--prune', toQuorateError(error));
      }
      this.#add({ type: 'deleted', kind: entity.kind, entity, before: entity, fields: [], version });
    }
  }
}

const selectorField = 'routers';

/** Whether an update only gives a config its first stored selector, which overwrites nothing. */
export const onlyStoresSelector = ({ fields }: Pick<Step, 'fields'>): boolean =>
  fields.length > 0 && fields.every(({ field, before }) => field === selectorField && before === undefined);

/** Shows a selector as the files write it, in place of the tags that store it. */
function withSelectorField(
  fields: readonly FieldChange[],
  was: Entity['tags'],
  is: Entity['tags'],
): readonly FieldChange[] {
  const others = fields.filter(({ field }) => !isSelectorTag(field.replace(/^tags\./, '')));
  const [before, after] = [storedSelector(was), storedSelector(is)];
  return before === after ? others : [{ field: selectorField, before, after }, ...others];
}

const retireCommand = ({ id }: Entity): string => `quorate routers retire ${shellOperands(id)}`;

/** Leaves room for the suffix of a temporary name within the 256 characters of a name. */
const keptNameLengthMax = 200;

function temporaryName({ id, name, version }: Entity): string {
  const mark = hash('sha256', `${id}/${version}`).slice(0, 8);
  return `${name.slice(0, keptNameLengthMax).toWellFormed()}-replaced-${mark}`;
}

function isRevoked({ kind, tags }: Pick<Entity, 'kind' | 'tags'>): boolean {
  return kind === 'router' && revokedTag in tags;
}

/**
 * The fields of an existing entity that are compared with the file. A leader of a newer version fills in fields whose
 * defaults this version does not know. Such fields are compared only if the file sets them.
 */
function comparedFields({ kind, spec }: Entity, wanted: Spec): Spec {
  const known = findKind(kind)?.fields ?? {};
  return Object.fromEntries(
    Object.entries(withoutEmptyConfigs(spec)).filter(([field]) => field in known || field in wanted),
  );
}

/**
 * Keeps the stored order of `configs` if only the order differs. The order has no effect, and depends on which rollout wrote
 * last.
 */
function withStoredConfigOrder(spec: Spec, held: Entity): Spec {
  const isSame = configIdsOf(held).length > 0 && changedConfigsBetween(held, { spec }).length === 0;
  return isSame ? { ...spec, configs: configIdsOf(held) } : spec;
}

/** An empty list of configs means the same as none. */
function withoutEmptyConfigs(spec: Spec): Spec {
  return Array.isArray(spec['configs']) && configIdsOf({ spec }).length === 0 ? merge(spec, { configs: null }) : spec;
}

const remedies: Readonly<Record<string, string>> = {
  'version-mismatch':
    'It was changed after the file was written, or the cluster has lost changes since. See the difference with `quorate diff`; then remove `version` from the file, or give --overwrite.',
  'reference-missing': 'Add that entity to the files, or correct the reference.',
  'already-exists':
    'That entity has another name. To rename it, give its `id` in the file; for a new entity, give another id.',
  'name-taken':
    'That entity has another id. Give that id in the file or omit the id, or first rename or delete the entity.',
};

function located(manifest: Manifest, { code, message, remedy, details }: QuorateError): QuorateError {
  const field = code === 'version-mismatch' ? 'version' : details?.['field'];
  const error = QuorateError.fromWire({ code, message, remedy: remedies[code] ?? remedy, details });
  return atPlace(manifest.placeOf(typeof field === 'string' ? field : undefined), error);
}
