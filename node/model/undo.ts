/**
 * Computes the commands that undo changes. An undo consists of ordinary entity commands, so the state machine validates
 * it like any other write, and an undo can itself be undone.
 */
import { canonicalJson } from '../../messaging/entity-hash.js';
import type { Entity, EntityPatch } from '../../messaging/schemas/model.js';
import type { EntityCommand, Expectation, Stamp } from './commands.js';
import { type Content, contentAfter, contentBefore, contentOf, ownValue, patched } from './entity-history.js';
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
  /** The last of the changes. */
  readonly last: ChangeRow;
}

/**
 * Returns the net changes of one command in the order in which to undo them. The last change comes first, because its
 * entity may refer to entities that were created before it.
 * @param rows the changes of one command, newest first
 * @param earlier the change before the oldest of `rows`. It is used only if it changed the same entity.
 */
export function netChanges(rows: readonly ChangeRow[], earlier?: ChangeRow): readonly NetChange[] {
  const byEntity = Map.groupBy(rows, ({ entity }) => `${entity.kind}/${entity.id}`);
  return [...byEntity.values()].flatMap((changes) => {
    const [last, first] = [changes[0], changes.find((row, at) => !continues(row, changes[at + 1]))];
    if (last === undefined || first === undefined) return [];
    const { kind, id } = last.entity;
    const isSame = earlier?.entity.kind === kind && earlier.entity.id === id;
    const before = contentBefore(first, isSame ? earlier : undefined);
    return [{ kind, id, before, after: contentAfter(last), last }];
  });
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
  const expected = row.type === 'created' || after === null ? before : patched(restored, patchBetween(after, before));
  return canonicalJson(restored) === canonicalJson(expected);
}

function patchBetween(from: Content, to: Content): EntityPatch {
  const [tags, spec] = [differing(from.tags, to.tags), differing(from.spec, to.spec)];
  return {
    ...(from.name === to.name ? {} : { name: to.name }),
    ...(Object.keys(tags).length === 0 ? {} : { tags }),
    ...(Object.keys(spec).length === 0 ? {} : { spec }),
  };
}

/** Returns the patch that turns `from` into `to`. A key that is missing in `to` gets the value null. */
function differing<Value>(
  from: Readonly<Record<string, Value>>,
  to: Readonly<Record<string, Value>>,
): Record<string, Value | null> {
  const keys = [...new Set([...Object.keys(from), ...Object.keys(to)])];
  return Object.fromEntries(
    keys
      .filter((key) => canonicalJson(ownValue(from, key)) !== canonicalJson(ownValue(to, key)))
      .map((key) => [key, ownValue(to, key)]),
  );
}
