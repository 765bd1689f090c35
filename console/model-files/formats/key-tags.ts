/**
 * The tags that a file is not allowed to set. Enrolment and revocation record a router's keys in tags, and a file may
 * be older than these. The tag of a set allows `--prune` to delete the entity, and a file may be a copy of a member.
 */
import { keyTags } from '../../../messaging/rules/registers/revocation.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';

/** The tag that names the set to which an entity belongs. */
export const applySetTag = 'quorate.applyset';

export function hasKeyTags({ kind, tags }: Pick<Entity, 'kind' | 'tags'>): boolean {
  return kind === 'router' && keyTags.some((tag) => tag in tags);
}

export function withoutKeyTags<Value>(
  kind: string,
  tags: Readonly<Record<string, Value>>,
): Readonly<Record<string, Value>> {
  return kind === 'router' ? Object.fromEntries(Object.entries(tags).filter(([tag]) => !keyTags.includes(tag))) : tags;
}

/** Drops the tag of a set, unless its value is null: a file may release an entity from its set. */
export function withoutSetTag<Value>(tags: Readonly<Record<string, Value>>): Readonly<Record<string, Value>> {
  return Object.fromEntries(Object.entries(tags).filter(([tag, value]) => tag !== applySetTag || value === null));
}
