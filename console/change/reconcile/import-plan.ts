/**
 * Plans an import without changing anything, and verifies the import afterwards. The file and the model are both read
 * in id order and compared side by side, so neither is held in memory. Only the names in the file are kept, along with
 * the entities that are referred to or that conflict with the file.
 */

import { referencesOf } from '../../../messaging/rules/model/rules.js';
import { toQuorateError } from '../../../messaging/wire/errors.js';
import { kinds as allKinds } from '../../../messaging/wire/kinds/index.js';
import { canonicalJson } from '../../../messaging/wire/model/entity-hash.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import type { EntityRules } from '../../model-files/entity-rules.js';
import { invalidImport } from '../../model-files/invalid-import.js';
import { withoutApplyTags, withoutKeyTags } from '../../model-files/key-tags.js';
import type { AnySource, Remark, Wanted } from '../../model-files/source.js';
import { type OnlyInModel, onlyInModelOf } from './only-in-model.js';
import { TrialModel } from './trial-model.js';
import { byReferences } from './write-order.js';

/** The model's entities of one kind, in pages, in the order of their ids. */
export type ReadKind = (kind: string) => AsyncIterable<readonly Entity[]> | Iterable<readonly Entity[]>;

/** What the import does with an entity of the file. */
const fate = { create: 0, there: 1, leftOut: 2 } as const;

interface KindPlan {
  readonly kind: string;
  /** The file's entities of this kind, in id order. */
  readonly wanted: Iterable<Wanted>;
  /** The `fate` of each entity in `wanted`, in the same order. */
  readonly fates: Uint8Array;
}

export interface ImportPlan {
  /** The plan for each kind, in the order in which the kinds must be written. */
  readonly kinds: readonly KindPlan[];
  /** The number of entities to create, by kind. */
  readonly create: Readonly<Record<string, number>>;
  /** The number of entities that the model already contains unchanged, by kind. */
  readonly there: Readonly<Record<string, number>>;
  readonly leftOut: readonly Remark[];
  /** Valid entities that the controllers will refuse, because they refer to one that is left out. */
  readonly refused: readonly Remark[];
  /** The number of entities that are left out because the model has other values for their ids. */
  readonly differing: number;
  /** Empty unless the file holds a whole model. */
  readonly onlyInModel: readonly OnlyInModel[];
}

export function entitiesByKind({ wanted, byKind }: AnySource): ReadonlyMap<string, Iterable<Wanted>> {
  if (byKind !== undefined) return byKind;
  return Map.groupBy(
    [...wanted].sort((a, b) => (a.id < b.id ? -1 : Number(a.id > b.id))),
    ({ kind }) => kind,
  );
}

/** @throws QuorateError `import-invalid` with the first entity that is not valid */
export function planImport(source: AnySource, read: ReadKind, rules: EntityRules, where: string): Promise<ImportPlan> {
  return new ImportPlanning(source, rules, where).plan(read);
}

class ImportPlanning {
  readonly #source: AnySource;
  readonly #rules: EntityRules;
  readonly #where: string;
  readonly #trial: TrialModel;
  /**
   * By kind: the names in the file, the ids that the file refers to, and the referenced ids that the import leaves out.
   */
  readonly #names = new SetsByKind();
  readonly #referred = new SetsByKind();
  readonly #referredLeftOut = new SetsByKind();
  readonly #leftOut: Remark[];
  readonly #refused: Remark[] = [];
  readonly #onlyInModel: OnlyInModel[] = [];
  #differing = 0;

  constructor(source: AnySource, rules: EntityRules, where: string) {
    this.#source = source;
    this.#rules = rules;
    this.#where = where;
    this.#trial = new TrialModel(rules);
    this.#leftOut = [...source.leftOut];
  }

  async plan(read: ReadKind): Promise<ImportPlan> {
    for (const wanted of this.#source.wanted) this.#survey(wanted);
    const byKind = entitiesByKind(this.#source);
    const kinds: KindPlan[] = [];
    const otherKinds = this.#source.isWholeModel === true ? allKinds.map(({ kind }) => kind) : [];
    for (const kind of [...new Set([...byKind.keys(), ...otherKinds, ...this.#referred.kinds()])].sort(byReferences)) {
      const plan = { kind, wanted: byKind.get(kind) ?? [], fates: new Uint8Array(this.#names.of(kind).size) };
      await this.#meet(plan, read);
      this.#decide(plan);
      this.#names.of(kind).clear();
      if (plan.fates.length > 0) kinds.push(plan);
    }
    const create = countsOf(kinds, fate.create);
    const there = countsOf(kinds, fate.there);
    return {
      kinds,
      create,
      there,
      leftOut: this.#leftOut,
      refused: this.#refused,
      differing: this.#differing,
      onlyInModel: this.#onlyInModel,
    };
  }

  #survey(wanted: Wanted): void {
    const { kind, name, spec } = wanted;
    try {
      this.#rules.checkNew(wanted);
    } catch (error) {
      const { message, remedy } = toQuorateError(error);
      this.#refuse(wanted, message, remedy);
    }
    if (this.#names.of(kind).has(name)) this.#refuseRepeated(wanted);
    this.#names.of(kind).add(name);
    for (const each of referencesOf(kind, spec)) this.#referred.of(each.kind).add(each.id);
  }

  /**
   * Marks the entities that the model already contains unchanged. Adds an entity of the model to the trial model if the
   * file refers to it or conflicts with it.
   */
  #meet({ kind, wanted, fates }: KindPlan, read: ReadKind): Promise<void> {
    const names = this.#names.of(kind);
    const referred = this.#referred.of(kind);
    return sideBySide(wanted, read(kind), (held, same, place) => {
      const isThere = same !== undefined && isSame(same, held);
      if (isThere) fates[place] = fate.there;
      else if (same !== undefined) this.#differing += 1;
      else if (this.#source.isWholeModel === true) this.#onlyInModel.push(onlyInModelOf(held));
      if (referred.has(held.id) || (!isThere && (same !== undefined || names.has(held.name)))) this.#trial.put(held);
    });
  }

  #decide({ kind, wanted, fates }: KindPlan): void {
    let place = 0;
    let lastId = '';
    for (const each of wanted) {
      if (each.id === lastId) this.#refuseRepeated(each);
      lastId = each.id;
      const why = fates[place] === fate.there ? null : (this.#source.whyLeftOut?.(each) ?? this.#try(each));
      if (why !== null) {
        fates[place] = fate.leftOut;
        this.#leftOut.push({ kind, name: each.name, why });
        if (this.#referred.of(kind).has(each.id)) this.#referredLeftOut.of(kind).add(each.id);
      }
      place += 1;
    }
  }

  /** The reason to leave the entity out; null if it is to be written. */
  #try(wanted: Wanted): string | null {
    const { kind, id, name, spec } = wanted;
    const isReferred = this.#referred.of(kind).has(id);
    try {
      const entity = this.#trial.tryCreate(wanted, wanted.wasStored === true ? wanted : wanted.entity);
      if (isReferred) this.#trial.put(entity);
      return null;
    } catch (error) {
      const { code, message, remedy } = toQuorateError(error);
      if (code === 'already-exists') return `the id ${id} already belongs to an entity with other values`;
      if (code === 'name-taken')
        return `the ${kind} with the id ${this.#trial.named(kind, name)?.id} already has that name`;
      if (code !== 'reference-missing') this.#refuse(wanted, message, remedy);
    }
    const missing = referencesOf(kind, spec).filter((each) => this.#trial.get(each.kind, each.id) === undefined);
    const unknown = missing.find((each) => !this.#referredLeftOut.of(each.kind).has(each.id));
    if (unknown !== undefined && this.#source.isPart !== true)
      this.#refuse(
        wanted,
        `it refers to the ${unknown.kind} with the id ${unknown.id}, which is neither in the file nor in the model`,
        'Correct the reference, or add that entity.',
      );
    this.#refused.push({
      kind,
      name,
      why: `it refers to the ${missing[0]?.kind} ${missing[0]?.id}, which is ${unknown === undefined ? 'left out' : 'missing'}`,
    });
    if (isReferred) this.#referredLeftOut.of(kind).add(id);
    return null;
  }

  #refuseRepeated(wanted: Wanted): never {
    return this.#refuse(
      wanted,
      `the file has another ${wanted.kind} with this id or name`,
      'Rename or delete one of them.',
    );
  }

  #refuse({ line, kind, name }: Wanted, problem: string, remedy: string): never {
    const place = line === undefined ? `the ${kind} ${JSON.stringify(name)}` : `line ${line}`;
    throw invalidImport(`${this.#where}: ${place}: ${problem}; nothing was changed`, remedy);
  }
}

class SetsByKind {
  readonly #sets = new Map<string, Set<string>>();

  of(kind: string): Set<string> {
    return this.#sets.getOrInsertComputed(kind, () => new Set<string>());
  }

  kinds(): readonly string[] {
    return [...this.#sets.keys()];
  }
}

/**
 * Calls `meet` for each entity of the model, with the wanted entity that has the same id (if any) and its index in
 * `wanted`.
 */
async function sideBySide(
  wanted: Iterable<Wanted>,
  pages: ReturnType<ReadKind>,
  meet: (held: Entity, same: Wanted | undefined, place: number) => void,
): Promise<void> {
  const waiting = wanted[Symbol.iterator]();
  let next = waiting.next();
  let place = 0;
  for await (const page of pages) {
    for (const held of page) {
      for (; next.done !== true && next.value.id < held.id; place += 1) next = waiting.next();
      meet(held, next.done !== true && next.value.id === held.id ? next.value : undefined, place);
    }
  }
}

function countsOf(kinds: readonly KindPlan[], counted: number): Record<string, number> {
  const counts = kinds.map(({ kind, fates }) => [kind, fates.filter((each) => each === counted).length] as const);
  return Object.fromEntries(counts.filter(([, count]) => count > 0));
}

function* where(wanted: Iterable<Wanted>, isTaken: (place: number) => boolean): Generator<Wanted> {
  let place = 0;
  for (const each of wanted) {
    if (isTaken(place)) yield each;
    place += 1;
  }
}

/** The entities to create, by kind. Those of one kind can be created in any order and at the same time. */
export function phasesOf({ kinds }: ImportPlan): readonly Iterable<Wanted>[] {
  return kinds.map(({ wanted, fates }) => where(wanted, (place) => fates[place] === fate.create));
}

const missingNamedMax = 100;

/**
 * Finds the entities that should be in the model after the import but are not. Returns their number and the first of
 * them.
 */
export async function missingAfter(
  { kinds }: ImportPlan,
  read: ReadKind,
): Promise<{ readonly count: number; readonly first: readonly Wanted[] }> {
  const first: Wanted[] = [];
  let count = 0;
  for (const { kind, wanted, fates } of kinds) {
    const isMissing = fates.map((each) => Number(each !== fate.leftOut));
    await sideBySide(wanted, read(kind), (held, same, place) => {
      if (same !== undefined && isSame(same, held)) isMissing[place] = 0;
    });
    if (!isMissing.includes(1)) continue;
    for (const each of where(wanted, (place) => isMissing[place] === 1)) {
      count += 1;
      if (first.length < missingNamedMax) first.push(each);
    }
  }
  return { count, first };
}

/** Whether the existing entity equals the wanted one, which has the same id. */
export function isSame({ entity, kind, name, tags, spec }: Wanted, held: Entity): boolean {
  const hasSameStamps =
    entity === null ||
    (entity.version === held.version && entity.createdAt === held.createdAt && entity.updatedAt === held.updatedAt);
  // Compare only the given fields: the existing entity also has defaults, and perhaps fields from a newer version.
  const hasSameFields = Object.keys(spec).every((field) => isSameJson(spec[field], held.spec[field]));
  const hasSameTags = isSameJson(
    withoutApplyTags(withoutKeyTags(kind, tags)),
    withoutApplyTags(withoutKeyTags(kind, held.tags)),
  );
  return hasSameStamps && name === held.name && hasSameTags && hasSameFields;
}

/**
 * Tries `JSON.stringify` first, which is much faster and usually suffices, because equal values tend to have the same
 * key order.
 */
function isSameJson(one: unknown, other: unknown): boolean {
  return JSON.stringify(one) === JSON.stringify(other) || canonicalJson(one) === canonicalJson(other);
}
