/** Plans an import without changing anything. Pure. */
import { canonicalJson } from '../../messaging/entity-hash.js';
import type { Entity } from '../../messaging/schemas/model.js';
import { keyOf } from './read-model.js';

/** An entity that the import must create. */
export interface Wanted {
  readonly kind: string;
  readonly id: string;
  readonly name: string;
  readonly tags: Readonly<Record<string, string>>;
  readonly spec: Readonly<Record<string, unknown>>;
  /** The whole entity, with version and times, from a Quorate export; null: they start anew. */
  readonly entity: Entity | null;
  /** The entity's line in the file, if that is known. */
  readonly line?: number;
}

/** An entity of the file that is left out or changed by the import, with the reason. */
export interface Remark {
  readonly kind: string;
  readonly name: string;
  readonly why: string;
}

/** The contents of a file, in the same form for all sources. */
export interface Source {
  /** Description of the file for the operator. */
  readonly title: string;
  readonly wanted: readonly Wanted[];
  readonly leftOut: readonly Remark[];
  /** Entities that are imported with changes. */
  readonly changed: readonly Remark[];
  /** Remarks about the file as a whole. */
  readonly notes: readonly string[];
  /** Set if the policies of the file may have had conditions that the file does not show. */
  readonly mayWidenAccess?: true;
  /** Hash of all entities in a Quorate export. */
  readonly entitiesSha256: string | null;
}

export interface ImportPlan {
  readonly create: readonly Wanted[];
  /** Entities that the model already holds unchanged. */
  readonly there: readonly Wanted[];
  readonly leftOut: readonly Remark[];
}

/** Entities that others refer to come first. */
const kindOrder = ['router', 'service', 'identity', 'policy'];

export function planImport(source: Source, held: readonly Entity[]): ImportPlan {
  const byKey = new Map(held.map((entity) => [keyOf(entity), entity]));
  const names = new Map(held.map((entity) => [nameKey(entity), entity.id]));
  const create: Wanted[] = [];
  const there: Wanted[] = [];
  const leftOut: Remark[] = [...source.leftOut];
  for (const wanted of source.wanted.toSorted((a, b) => placeOf(a) - placeOf(b))) {
    const known = byKey.get(keyOf(wanted));
    const holder = names.get(nameKey(wanted));
    const { kind, name } = wanted;
    if (known !== undefined && isSame(wanted, known)) there.push(wanted);
    else if (known !== undefined)
      leftOut.push({
        kind,
        name,
        why: `the id ${wanted.id} already belongs to an entity with other values`,
      });
    else if (holder !== undefined)
      leftOut.push({ kind, name, why: `the ${kind} with the id ${holder} already has that name` });
    else create.push(wanted);
  }
  return { create, there, leftOut };
}

/** Whether the existing entity equals the wanted one. */
export function isSame({ entity, name, tags, spec }: Wanted, held: Entity): boolean {
  // Compare only the given fields: the existing entity also has defaults, and perhaps fields from a newer version.
  const given = Object.fromEntries(Object.keys(spec).map((key) => [key, held.spec[key]]));
  if (entity !== null) return canonicalJson(entity) === canonicalJson({ ...held, spec: given });
  return name === held.name && canonicalJson([tags, spec]) === canonicalJson([held.tags, given]);
}

/** Groups the entities by kind. Those of one group can be created in any order and at the same time. */
export function phasesOf(create: readonly Wanted[]): readonly (readonly Wanted[])[] {
  const phases = Map.groupBy(create, placeOf);
  return [...phases.keys()].sort((a, b) => a - b).map((place) => phases.get(place) ?? []);
}

/** Unknown kinds come last, because they may refer to any other. */
function placeOf({ kind }: Wanted): number {
  const place = kindOrder.indexOf(kind);
  return place < 0 ? kindOrder.length : place;
}

function nameKey({ kind, name }: { readonly kind: string; readonly name: string }): string {
  return `${kind}/${name}`;
}

/** Number of entities of each kind. */
export function countByKind(of: readonly { readonly kind: string }[]): Record<string, number> {
  return Object.fromEntries([...Map.groupBy(of, ({ kind }) => kind)].map(([kind, each]) => [kind, each.length]));
}
