/** Plans the writes that make the model match the files. Pure. */
import { QuorateError, toQuorateError } from '../../messaging/errors.js';
import { configIdsOf } from '../../messaging/kinds/config.js';
import { findKind, type Spec } from '../../messaging/kinds/index.js';
import { revokedTag } from '../../messaging/revocation.js';
import type { Entity, EntityPatch } from '../../messaging/schemas/model.js';
import { policySides } from '../../messaging/selection.js';
import { shellOperands } from '../../messaging/util/shell-word.js';
import { type FieldChange, fieldChanges } from '../presentation/field-changes.js';
import { atPlace, type EntityRules } from './entity-rules.js';
import { hasKeyTags } from './key-tags.js';
import { idFromName } from './made-id.js';
import type { Manifest } from './manifests.js';
import { byReferences, merged, Planner } from './planner.js';
import { keyOf } from './read-model.js';

/** The tag that names the set to which an entity belongs. */
export const applySetTag = 'quorate.applyset';
/** Quorate itself manages the tags with this prefix, so a file cannot change or remove them on an existing entity. */
const reservedPrefix = 'quorate.';

export interface Step {
  readonly type: 'created' | 'updated' | 'deleted';
  readonly kind: string;
  /** The entity after the step; for a deletion, before it. */
  readonly entity: Entity;
  /** The entity before the step; null for a new entity. */
  readonly before: Entity | null;
  /** The fields that change. For a new entity, these are the fields that the file sets. */
  readonly fields: readonly FieldChange[];
}

export interface ApplyPlan {
  /** The steps, in the order in which they are written. */
  readonly steps: readonly Step[];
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
  /** Whether to ignore the versions in the files. */
  readonly overwrite: boolean;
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

class ApplyPlanning {
  readonly #rules: EntityRules;
  readonly #options: ApplyOptions;
  readonly #planner: Planner;
  readonly #notes: string[] = [];
  /** The manifest of each entity that the files describe, by its kind and id. */
  readonly #described = new Map<string, Manifest>();

  constructor(held: readonly Entity[], rules: EntityRules, options: ApplyOptions) {
    this.#rules = rules;
    this.#options = options;
    this.#planner = new Planner(rules, held);
  }

  plan(manifests: readonly Manifest[]): ApplyPlan {
    // Within a kind, updates come before creations, because a new entity may use a name that an update frees.
    const matched = this.#matched(manifests).sort(
      (a, b) =>
        byReferences(a.manifest.kind, b.manifest.kind) || Number(a.held === undefined) - Number(b.held === undefined),
    );
    const steps = matched.flatMap(({ manifest, held }) => {
      try {
        const step = held === undefined ? this.#create(manifest) : this.#update(manifest, held);
        if (step !== null) this.#planner.put(step.entity);
        return step ?? [];
      } catch (error) {
        throw located(manifest, toQuorateError(error));
      }
    });
    const unchanged = manifests.length - steps.length;
    return { steps: [...steps, ...this.#prune()], unchanged, notes: this.#notes, after: this.#planner.all() };
  }

  /** Finds each entity by its id if the file gives one, and otherwise by its name. */
  #matched(manifests: readonly Manifest[]): { readonly manifest: Manifest; readonly held: Entity | undefined }[] {
    const givenIds = new Set(manifests.flatMap(({ kind, id }) => (id === undefined ? [] : keyOf({ kind, id }))));
    const names = new Map<string, Manifest>();
    return manifests.map((manifest) => {
      const { kind, id, name } = manifest;
      const found = id === undefined ? this.#planner.named(kind, name) : this.#planner.get(kind, id);
      const held = id === undefined && found !== undefined && givenIds.has(keyOf(found)) ? undefined : found;
      const key = keyOf({ kind, id: id ?? held?.id ?? idFromName(kind, name) });
      const other = names.get(`${kind}/${name}`) ?? this.#described.get(key);
      if (other !== undefined)
        throw atPlace(
          manifest.placeOf(),
          new QuorateError('invalid-config', `${other.placeOf()} has a ${kind} with the same name or id`, {
            remedy: 'Remove one of the two, or give each a name and an id of its own.',
          }),
        );
      names.set(`${kind}/${name}`, manifest);
      this.#described.set(key, manifest);
      return { manifest, held };
    });
  }

  #create(manifest: Manifest): Step {
    const { kind, name, id = idFromName(kind, name) } = manifest;
    const tags = this.#inSet(manifest.tags);
    const given = this.#specOf(manifest, tags);
    const spec = this.#rules.checkNew({ kind, id: manifest.id, name, tags, spec: given });
    const entity = this.#planner.tryCreate({ kind, id, name, tags, spec });
    const fields = fieldChanges(null, { tags, spec: given });
    return { type: 'created', kind, entity, before: null, fields };
  }

  #update(manifest: Manifest, held: Entity): Step | null {
    const { kind, id, name } = manifest;
    this.#refuseOtherSet(held);
    const isReserved = ([key]: readonly [string, string]): boolean => key.startsWith(reservedPrefix);
    const own = Object.entries(manifest.tags).filter((tag) => !isReserved(tag));
    const tags = this.#inSet(Object.fromEntries([...own, ...Object.entries(held.tags).filter(isReserved)]));
    const spec = this.#rules.checkNew({ kind, id, name, tags, spec: this.#specOf(manifest, tags) });
    const fields = fieldChanges(
      { name: held.name, tags: held.tags, spec: comparedFields(held, spec) },
      { name, tags, spec },
    );
    if (fields.length === 0) return null;
    const version = this.#options.overwrite ? undefined : manifest.version;
    return {
      type: 'updated',
      kind,
      entity: this.#planner.tryUpdate(held, patchOf(fields), version),
      before: held,
      fields,
    };
  }

  #inSet(tags: Manifest['tags']): Manifest['tags'] {
    const { set } = this.#options;
    return set === undefined ? tags : merged(tags, { [applySetTag]: set });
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
    const spec = merged({}, withoutEmptyConfigs(given));
    const idOf = (of: string, ref: string): string =>
      (this.#planner.get(of, ref) ?? this.#planner.named(of, ref))?.id ?? ref;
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

  #prune(): readonly Step[] {
    const { set, prune } = this.#options;
    if (!prune || set === undefined) return [];
    const surplus = this.#planner
      .all()
      .filter((each) => each.tags[applySetTag] === set && !this.#described.has(keyOf(each)));
    // Routers with key tags are not pruned. Controllers accept a router that is not in the model, so deleting its
    // entity would not revoke its keys, and would remove an existing revocation from the model.
    for (const { id, name } of surplus.filter(hasKeyTags))
      this.#notes.push(
        `the router ${name} is not deleted, because its entity records its keys: quorate routers retire ${shellOperands(id)}`,
      );
    const deleted = surplus.filter((each) => !hasKeyTags(each)).sort((a, b) => byReferences(b.kind, a.kind));
    try {
      this.#planner.deleteAll(deleted);
    } catch (error) {
      throw atPlace('--prune', toQuorateError(error));
    }
    return deleted.map((entity) => ({ type: 'deleted', kind: entity.kind, entity, before: entity, fields: [] }));
  }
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

/** An empty list of configs means the same as none. */
function withoutEmptyConfigs(spec: Spec): Spec {
  return Array.isArray(spec['configs']) && configIdsOf({ spec }).length === 0 ? merged(spec, { configs: null }) : spec;
}

/** Builds the patch for these changes to the name, the tags and the top-level fields of the spec. */
export function patchOf(fields: readonly FieldChange[]): EntityPatch {
  const within = (prefix: string): readonly (readonly [string, unknown])[] =>
    fields.flatMap(({ field, after }) =>
      field.startsWith(prefix) ? [[field.slice(prefix.length), after ?? null]] : [],
    );
  const name = fields.find(({ field }) => field === 'name');
  return {
    name: name === undefined ? undefined : String(name.after),
    tags: Object.fromEntries(within('tags.').map(([key, value]) => [key, value === null ? null : String(value)])),
    spec: Object.fromEntries(within('spec.')),
  };
}

const remedies: Readonly<Record<string, string>> = {
  'version-mismatch':
    'It was changed after the file was written. See the difference with `quorate diff`; then remove `version` from the file, or give --overwrite.',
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

/**
 * Groups the steps that may be written concurrently. A rename gets its own phase, because the next step may use the old
 * name.
 */
export function phasesOf(steps: readonly Step[]): readonly (readonly Step[])[] {
  const phases: Step[][] = [];
  const isRename = ({ before, entity }: Step): boolean => before !== null && before.name !== entity.name;
  for (const step of steps) {
    const phase = phases.at(-1);
    const first = phase?.[0];
    if (first?.kind === step.kind && first.type === step.type && !isRename(first) && !isRename(step)) phase?.push(step);
    else phases.push([step]);
  }
  return phases;
}
