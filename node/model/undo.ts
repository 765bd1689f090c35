/**
 * Computes the commands that undo changes. An undo consists of ordinary entity commands, so the state machine validates
 * it like any other write, and an undo can itself be undone.
 */

import { type Content, patchBetween, patched } from '../../messaging/rules/model/patch.js';
import { changedConfigsBetween, patchFor } from '../../messaging/wire/model/changed-configs.js';
import { canonicalJson } from '../../messaging/wire/model/entity-hash.js';
import { entityKey, nameKey } from '../../messaging/wire/model/entity-key.js';
import type { Entity } from '../../messaging/wire/schemas/model.js';
import type { EntityCommand, Expectation, Stamp } from './commands.js';
import { contentAfter, contentBefore, contentOf } from './entity-history.js';
import type { ChangeRow } from './store.js';

/**
 * The net effect of one command on one entity. Several changes of the same entity are combined. If another writer
 * changed the entity in between, only the changes after that write are included, because an undo must not discard it.
 */
export interface NetChange {
  readonly kind: string;
  readonly id: string;
  /** See `contentBefore`. */
  readonly before: Content | null | undefined;
  readonly after: Content | null;
  /** The command's last change of the entity. */
  readonly last: ChangeRow;
}

/**
 * Returns the net changes of one command in the order in which to undo them. The last change comes first, because its
 * entity may refer to entities that were created before it. A rename that freed a name for another entity is not
 * combined with later changes, because it can be undone only after that entity has given the name back.
 * @param rows the changes of one command, newest first
 * @param earlier the change before the oldest of `rows`. It is used only if it changed the same entity.
 */
export function netChanges(rows: readonly ChangeRow[], earlier?: ChangeRow): readonly NetChange[] {
  const byEntity = Map.groupBy(rows, ({ entity }) => entityKey(entity));
  const takenNames = new Map(
    rows
      .flatMap((row) => (formerName(row) === row.entity.name ? [] : [[nameKey(row.entity), row.entity.id] as const]))
      .reverse(),
  );
  const passesNameOn = (row: ChangeRow): boolean => {
    const name = formerName(row);
    return (
      name !== undefined &&
      name !== row.entity.name &&
      (takenNames.get(nameKey({ kind: row.entity.kind, name })) ?? row.entity.id) !== row.entity.id
    );
  };
  const nets = new Map<ChangeRow, NetChange>();
  for (const changes of byEntity.values()) {
    const [last] = changes;
    if (last === undefined) continue;
    const { kind, id } = last.entity;
    const isSame = earlier?.entity.kind === kind && earlier.entity.id === id;
    let newest = last;
    for (const [at, row] of changes.entries()) {
      const previous = changes[at + 1];
      const isFirst = previous === undefined || !continues(row, previous);
      if (!isFirst && !passesNameOn(previous)) continue;
      const before = isFirst ? contentBefore(row, isSame ? earlier : undefined) : contentAfter(previous);
      nets.set(newest, { kind, id, before, after: contentAfter(newest), last });
      if (isFirst) break;
      newest = previous;
    }
  }
  return rows.flatMap((row) => nets.get(row) ?? []);
}

/** The name of the entity before the change; undefined if the change created it. */
function formerName({ type, entity, replaced }: ChangeRow): string | undefined {
  return type === 'created' ? undefined : (replaced?.name ?? entity.name);
}

/** Whether the entity was unchanged between the change `earlier` and the change `row`. */
function continues(row: ChangeRow, earlier: ChangeRow | undefined): boolean {
  if (earlier === undefined) return false;
  const found = contentBefore(row, earlier);
  return found === undefined || canonicalJson(found) === canonicalJson(contentAfter(earlier));
}

/**
 * Returns the command that undoes the change, or null if there is nothing to undo. If the entity has been changed
 * since, only the fields that this change modified are restored.
 */
export function inverseOf(net: NetChange, now: Entity | undefined, stamp: Stamp): EntityCommand | null {
  const { kind, id, before, after, last } = net;
  if (before === undefined) throw new Error(`the previous state of the ${kind} ${id} is not known`);
  if (before === null) return now === undefined ? null : { type: 'delete', ...stamp, kind, id, ...expecting(now) };
  if (now === undefined) {
    const { version, createdAt, updatedAt } = last.entity;
    // Continue the version numbering, so that a client with an outdated version cannot overwrite the entity by mistake.
    const entity = { kind, id, ...before, version: version + 1, createdAt, updatedAt: Math.max(stamp.at, updatedAt) };
    return { type: 'import', ...stamp, entity };
  }
  const patch = patchBetween(after ?? contentOf(now), before);
  const isThere = canonicalJson(contentOf(now)) === canonicalJson(before) || Object.keys(patch).length === 0;
  return isThere ? null : { type: 'update', ...stamp, kind, id, ...expecting(now), patch };
}

function expecting({ version, createdAt }: Entity): Expectation {
  return { version, createdAt };
}

/** Whether this later change is the one that {@link inverseOf} makes. */
export function isInverse(row: ChangeRow, { kind, id, before, after, last }: NetChange): boolean {
  if (row.entity.kind !== kind || row.entity.id !== id || row.index <= last.index || before === undefined) return false;
  if (before === null || row.type === 'deleted') return before === null && row.type === 'deleted';
  const restored = contentOf(row.entity);
  if (row.type === 'created' || after === null) return canonicalJson(restored) === canonicalJson(before);
  // The undo of a rollout keeps the config references that another rollout has changed.
  const inverse = { patch: patchBetween(after, before), changedConfigs: changedConfigsBetween(after, before) };
  const expected = patched(restored, patchFor(restored, inverse));
  return canonicalJson(restored) === canonicalJson(expected);
}
