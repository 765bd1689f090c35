/**
 * Reads the past of entities from the journal: the values that a change replaced, and the changes made by one command. The
 * journal is bounded (`journalIndexesMax`), so the past of an entity may begin in the middle.
 */
import type { Entity, EntityPatch } from '../../messaging/index.js';
import type { ChangeRow } from './store.js';

/** The fields of an entity that an operator sets. The state machine sets versions and times. */
export type Content = Pick<Entity, 'name' | 'tags' | 'spec'>;

export function contentOf({ name, tags, spec }: Entity): Content {
  return { name, tags, spec };
}

/**
 * The entity before the change; null if it did not exist. Undefined (unknown) for an update from before the feature
 * `model-undo`, unless `earlier` gives the entity's previous change.
 */
export function contentBefore({ type, entity, replaced }: ChangeRow, earlier?: ChangeRow): Content | null | undefined {
  switch (type) {
    case 'created':
      return null;
    case 'deleted':
      return contentOf(entity);
    case 'updated':
      if (replaced !== undefined) return patched(contentOf(entity), replaced);
      return earlier?.entity.version === entity.version - 1 ? contentOf(earlier.entity) : undefined;
  }
}

export function contentAfter({ type, entity }: ChangeRow): Content | null {
  return type === 'deleted' ? null : contentOf(entity);
}

export function patched(content: Content, patch: EntityPatch): Content {
  return {
    name: patch.name ?? content.name,
    tags: merge(content.tags, patch.tags ?? {}),
    spec: merge(content.spec, patch.spec ?? {}),
  };
}

/** By key; null deletes. */
export function merge<Value>(
  base: Readonly<Record<string, Value>>,
  patch: Readonly<Record<string, Value | null>>,
): Record<string, Value> {
  const merged = { ...base };
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) delete merged[key];
    else merged[key] = value;
  }
  return merged;
}

/** Null for a missing key, also for one such as `constructor`, which every object inherits. */
export function ownValue<Value>(values: Readonly<Record<string, Value>>, key: string): Value | null {
  return Object.hasOwn(values, key) ? (values[key] ?? null) : null;
}

const numberedUuid = /^([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})-\d{1,9}$/;

/**
 * The id of the command that made a change. A command that makes several changes sends them under `ID`, `ID-2`, `ID-3`, and so
 * on (`nthRequestId`). An id that an operator chose may end in a number of its own, so only a UUID counts as numbered without
 * `partOf`.
 */
export function commandIdOf({ requestId, partOf }: Pick<ChangeRow, 'requestId' | 'partOf'>): string {
  return partOf ?? numberedUuid.exec(requestId)?.[1] ?? requestId;
}
