/** The rules for the name and the tags of an entity, which are the same for all kinds. */
import { invalid, isCleanText } from './kind.js';

/** Tags of one entity. Also checked where a patch is applied, because patches add up. */
export const tagsMax = 64;
const tagValueLengthMax = 1_024;
const tagKeyPattern = /^[A-Za-z0-9_.:/-]{1,128}$/;

export function checkName(kind: string, name: string): void {
  if (!isCleanText(name)) throw invalid(kind, 'name', 'contains a control character or a damaged character');
  if (name.trim() !== name || name === '') throw invalid(kind, 'name', 'is empty, or begins or ends with a space');
}

export function checkTags(kind: string, tags: Readonly<Record<string, string | null>>): void {
  const entries = Object.entries(tags);
  if (entries.length > tagsMax) throw invalid(kind, 'tags', `has more than ${tagsMax} tags`);
  for (const [key, value] of entries) {
    // Many decoders treat the key `__proto__` in a special way.
    if (!tagKeyPattern.test(key) || key === '__proto__')
      throw invalid(kind, `tags.${key}`, 'the key must be 1 to 128 of the characters A-Z a-z 0-9 _ . : / -');
    if (value !== null && (value.length > tagValueLengthMax || !isCleanText(value))) {
      throw invalid(
        kind,
        `tags.${key}`,
        `is longer than ${tagValueLengthMax} characters, or contains a control character or a damaged character`,
      );
    }
  }
}
