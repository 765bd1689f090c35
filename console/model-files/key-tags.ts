/**
 * The tags in which enrolment and revocation record a router's keys. A file may be older than these tags, so it is
 * never allowed to change them.
 */
import { keyTags } from '../../messaging/revocation.js';
import type { Entity } from '../../messaging/schemas/model.js';

export function hasKeyTags({ kind, tags }: Pick<Entity, 'kind' | 'tags'>): boolean {
  return kind === 'router' && keyTags.some((tag) => tag in tags);
}

export function withoutKeyTags<Value>(
  kind: string,
  tags: Readonly<Record<string, Value>>,
): Readonly<Record<string, Value>> {
  return kind === 'router' ? Object.fromEntries(Object.entries(tags).filter(([tag]) => !keyTags.includes(tag))) : tags;
}
