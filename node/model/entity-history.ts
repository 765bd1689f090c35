/**
 * Reads the history of entities from the journal: the values that a change replaced, and the changes made by one
 * command. The journal is bounded (`journalIndexesMax`), so the oldest changes of an entity may be missing.
 */

import { type Content, patched } from '../../messaging/rules/model/patch.js';
import type { Entity } from '../../messaging/wire/schemas/model.js';
import type { ChangeRow } from './store.js';

export function contentOf({ name, tags, spec }: Entity): Content {
  return { name, tags, spec };
}

/**
 * Returns the entity's content before the change, or null if the entity did not exist. For an update made before the
 * gate `model-undo` was raised, the content is unknown (undefined) unless `earlier` is the entity's previous change.
 * It is also unknown for a trimmed change.
 */
export function contentBefore(
  { type, entity, replaced, trimmed }: ChangeRow,
  earlier?: ChangeRow,
): Content | null | undefined {
  if (trimmed !== undefined) return undefined;
  switch (type) {
    case 'created':
      return null;
    case 'deleted':
      return contentOf(entity);
    case 'updated':
      if (replaced !== undefined) return patched(contentOf(entity), replaced);
      if (earlier?.trimmed !== undefined) return undefined;
      return earlier?.entity.version === entity.version - 1 ? contentOf(earlier.entity) : undefined;
  }
}

export function contentAfter({ type, entity }: ChangeRow): Content | null {
  return type === 'deleted' ? null : contentOf(entity);
}

const numberedUuid = /^([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})-\d{1,9}$/;

/**
 * Returns the id of the operator command that made a change. A command that makes several changes uses the request ids
 * `ID`, `ID-2`, `ID-3`, and so on (`nthRequestId`). If `partOf` is absent, the suffix is stripped only from a UUID,
 * because an id that an operator chose may itself end in a number.
 */
export function commandIdOf({ requestId, partOf }: Pick<ChangeRow, 'requestId' | 'partOf'>): string {
  return partOf ?? numberedUuid.exec(requestId)?.[1] ?? requestId;
}
