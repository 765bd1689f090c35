/**
 * The tags that a file is not allowed to set. Enrolment and revocation record a router's keys in tags, and a file may
 * be older than these. The tag of a set allows `--prune` to delete the entity, and a file may be a copy of a member. The
 * tags of a selector belong to `apply`, which alone gives a config to the routers that it selects.
 */
import { tagValueLengthMax } from '../../messaging/rules/model/labels.js';
import { keyTags } from '../../messaging/rules/registers/revocation.js';
import type { Entity } from '../../messaging/wire/schemas/model.js';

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

/** Drops the tags of a set and of a selector, unless their value is null: a file may remove them. */
export function withoutApplyTags<Value>(tags: Readonly<Record<string, Value>>): Readonly<Record<string, Value>> {
  const isOfApply = (tag: string): boolean => tag === applySetTag || isSelectorTag(tag);
  return Object.fromEntries(Object.entries(tags).filter(([tag, value]) => !isOfApply(tag) || value === null));
}

/** The tag that holds the selector of a config. A long selector continues in `quorate.routers.2`, and so on. */
export const selectorTag = 'quorate.routers';
export const isSelectorTag = (tag: string): boolean => /^quorate\.routers(?:\.\d+)?$/.test(tag);
const selectorTagAt = (at: number): string => (at === 0 ? selectorTag : `${selectorTag}.${at + 1}`);

/**
 * Matches the part of a selector that fits one tag. It never ends inside a surrogate pair, or next to a space, which a table
 * would trim.
 */
const selectorPart = new RegExp(`.{0,${tagValueLengthMax - 1}}[^\\s\\ud800-\\udbff](?!\\s)`, 'gs');

export function storedSelector(tags: Readonly<Record<string, string | null>> = {}): string | undefined {
  const parts: string[] = [];
  for (let part = tags[selectorTag]; part; part = tags[selectorTagAt(parts.length)]) parts.push(part);
  return parts.length === 0 ? undefined : parts.join('');
}

/** The tags with this selector in place of the one that they hold. */
export function withSelector<Value>(
  tags: Readonly<Record<string, Value>>,
  selector: string | undefined,
): Record<string, Value | string> {
  const text = selector?.replaceAll(/\p{Cc}/gu, ' ').trim() ?? '';
  const parts = (text.match(selectorPart) ?? []).map((part, at) => [selectorTagAt(at), part]);
  return Object.fromEntries([...Object.entries(tags).filter(([tag]) => !isSelectorTag(tag)), ...parts]);
}
