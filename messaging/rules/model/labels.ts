/** The rules for the name and the tags of an entity, which are the same for all kinds. */

import { invalid, isCleanText } from '../../wire/kinds/kind.js';
import { type EntityPatch, entityIdSchema } from '../../wire/schemas/model.js';

/**
 * Maximum number of tags on one entity. It is also checked when a patch is applied, because several valid patches can
 * exceed it together.
 */
export const tagsMax = 64;
export const tagValueLengthMax = 1_024;
const tagKeyPattern = /^[A-Za-z0-9_.:/-]{1,128}$/;

/** Checks the name, id, tags and version of a new entity. @throws QuorateError `invalid-entity` */
export function checkLabels(entity: {
  readonly kind: string;
  readonly id?: string | undefined;
  readonly name: string;
  readonly tags: Readonly<Record<string, string>>;
  /** Only an imported entity brings a version. */
  readonly version?: number | undefined;
}): void {
  const { kind, id, name, tags, version = 1 } = entity;
  checkName(kind, name);
  checkId(kind, id, name);
  checkTags(kind, tags);
  if (version > importedVersionMax) throw invalid(kind, 'version', `is greater than ${importedVersionMax}`);
}

/** Checks the name and the tags that a patch sets. @throws QuorateError `invalid-entity` */
export function checkPatchedLabels(kind: string, { name, tags }: EntityPatch): void {
  if (name !== undefined) checkName(kind, name);
  if (tags !== undefined) checkTags(kind, tags);
}

function checkName(kind: string, name: string): void {
  if (!isCleanText(name)) throw invalid(kind, 'name', 'contains a control character or a damaged character');
  if (name.trim() !== name || name === '') throw invalid(kind, 'name', 'is empty, or begins or ends with a space');
}

/**
 * Returns the name as the default id of a config or config type, if it is a valid id. Other entities refer to these
 * kinds by id.
 */
export function defaultId(kind: string, name: string): string | undefined {
  return kind === 'configType' || (kind === 'config' && entityIdSchema.safeParse(name).success) ? name : undefined;
}

function checkId(kind: string, id: string | undefined, name: string): void {
  if (kind !== 'configType') return;
  if (!entityIdSchema.safeParse(name).success)
    throw invalid(kind, 'name', 'must be 1 to 128 of the characters A-Z a-z 0-9 _ . -');
  if (id !== undefined && id !== name) throw invalid(kind, 'id', 'must be the same as the name, or be left out');
}

/**
 * Highest version that an imported entity may have. It leaves room for later updates, because routers reject a version
 * that is not a safe integer.
 */
const importedVersionMax = 2 ** 52;

export function checkTags(kind: string, tags: Readonly<Record<string, string | null>>): void {
  const entries = Object.entries(tags);
  if (entries.length > tagsMax) throw invalid(kind, 'tags', `has more than ${tagsMax} tags`);
  for (const [key, value] of entries) {
    // Many decoders treat the key `__proto__` in a special way.
    if (key === '__proto__') throw invalid(kind, `tags.${key}`, 'this key is not allowed; choose another');
    if (!tagKeyPattern.test(key))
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

/** Whether a boolean tag is on: it is present, and its value is not `false`, `no`, `off` or `0`. */
export function isSetIn(tags: Readonly<Record<string, string>>, tag: string): boolean {
  return !/^(false|no|off|0)$/i.test(tags[tag] ?? 'false');
}
