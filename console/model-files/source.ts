/** The contents of a file that is to be imported, whatever its format. */
import { configIdsOf } from '../../messaging/wire/kinds/config.js';
import { withoutField } from '../../messaging/wire/kinds/kind.js';
import type { Entity } from '../../messaging/wire/schemas/model.js';

/** An entity that the import must create. */
export interface Wanted {
  /** Set for a row of an exported table. A cluster has held its values, but the table has no version and no times. */
  readonly wasStored?: boolean;
  readonly kind: string;
  readonly id: string;
  readonly name: string;
  readonly tags: Readonly<Record<string, string>>;
  readonly spec: Readonly<Record<string, unknown>>;
  /**
   * The whole entity with its version and timestamps, if it comes from a Quorate export. If it is null, the entity gets
   * a new version and new timestamps.
   */
  readonly entity: Entity | null;
  /** The entity's line in the file, if that is known. */
  readonly line?: number;
  /** The file gives no id, so it was derived from the name. */
  readonly isIdMade?: true;
}

/** An entity of the file that is left out or changed by the import, with the reason. */
export interface Remark {
  readonly kind: string;
  readonly name: string;
  readonly why: string;
}

/** The contents of a file, in the same form for all sources. */
export interface Source<Entities extends Iterable<Wanted> = readonly Wanted[]> {
  /** Description of the file for the operator. */
  readonly title: string;
  /** For a table with a column `configs`, the note which says that the column is imported. */
  readonly configsNote?: string | undefined;
  /** The entities, in the order of the file. */
  readonly wanted: Entities;
  /** The same entities by kind, each in the order of their ids. Absent if `wanted` is small enough to be sorted. */
  readonly byKind?: ReadonlyMap<string, Iterable<Wanted>>;
  /** Set if the file is not in a format of Quorate, so that `apply` cannot read it. */
  readonly isForeign?: true;
  /**
   * Whether the file is one router's part of a model. It may then refer to entities that are in the file of another
   * router.
   */
  readonly isPart?: boolean;
  /** Whether the file holds a whole model, so that the absence of an entity has a meaning. */
  readonly isWholeModel?: boolean;
  /** For the saved models of routers: the id of the timeline that they follow. */
  readonly routersTimeline?: string | undefined;
  readonly leftOut: readonly Remark[];
  /** The reason why one of the wanted entities cannot be imported. */
  readonly whyLeftOut?: (wanted: Wanted) => string | undefined;
  /** Entities that are imported with changes. */
  readonly changed: readonly Remark[];
  /** Remarks about the file as a whole. */
  readonly notes: readonly string[];
  /**
   * Set if the file's policies may have had conditions that the file omits, so that the import may grant more access.
   */
  readonly mayWidenAccess?: true;
  /** Hash of all entities in a Quorate export. */
  readonly entitiesSha256: string | null;
}

export type AnySource = Source<Iterable<Wanted>>;

/**
 * Ignores a table's column `configs` if none of its cells names a config, because the column then has another meaning.
 * @param readConfigs reads the configs of the model, in pages
 */
export async function withoutUnrelatedConfigs(
  source: AnySource,
  readConfigs: () => AsyncIterable<readonly Entity[]>,
): Promise<AnySource> {
  const rows = source.configsNote === undefined ? [] : [...source.wanted];
  const named = new Set(rows.flatMap(configIdsOf));
  if (named.size === 0 || rows.some(({ kind }) => kind === 'config')) return source;
  for await (const page of readConfigs())
    if (page.some(({ id, name }) => named.has(id) || named.has(name))) return source;
  const wanted = rows.map((row) => ({ ...row, spec: withoutField(row.spec, 'configs') }));
  const note = 'the column "configs" is ignored, because it names no config; if it should, create the configs first';
  const notes = source.notes.filter((each) => each !== source.configsNote);
  return { ...source, wanted, notes: [...notes, note] };
}
