/** Refuses to store a private key, because everyone who can read the model could read it. Pure. */

import { isSetIn } from '../../../messaging/rules/model/labels.js';
import { namesText } from '../../../messaging/rules/rollout/reports.js';
import { keysIn } from '../../../messaging/util/masks.js';
import { hasLiveLines, textsIn } from '../../../messaging/util/private-keys.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import { withKeyFiles } from '../../contents/key-files.js';

const allowingTag = 'allow-private-keys';
const guide = '"Encrypted values" in docs/guides/agent.md';

interface Content {
  readonly tags?: unknown;
  readonly spec?: unknown;
}

export interface KeyWrite {
  /** Null for a new entity. */
  readonly before: Content | null;
  readonly after: Pick<Entity, 'kind' | 'name' | 'tags' | 'spec'>;
}

const keysOf = ({ tags, spec }: Content): ReadonlySet<string> => keysIn([tags, withKeyFiles(spec)]);
export const holdsKey = (content: Content): boolean => keysOf(content).size > 0;

/**
 * Returns the refusal, and warnings as text.
 * @param isRestore whether the writes only restore values that were stored before
 */
export function privateKeyFindings(writes: readonly KeyWrite[], isRestore = false): readonly (string | QuorateError)[] {
  const holders = writes.map((each) => ({ ...each, keys: keysOf(each.after) })).filter(({ keys }) => keys.size > 0);
  const { added = [], held = [] } = Object.groupBy(
    holders.filter(({ after }) => !isSetIn(after.tags, allowingTag)),
    ({ before, keys }) => {
      const known = keysOf(before ?? {});
      return isRestore || [...keys].every((key) => known.has(key)) ? 'held' : 'added';
    },
  );
  return [
    added.length > 0 &&
      new QuorateError(
        'check-failed',
        `the change puts a private key into ${subjectOf(added)}, where every operator and every backup would have it`,
        `Nothing was changed. Encrypt the key for its sites: see ${guide}. To store it as it is, add the tag \`${allowingTag}: "true"\` in the same change.`,
      ),
    held.length > 0 && `every operator and every backup has the private key in ${subjectOf(held)}. See ${guide}`,
    holders.some(({ after }) => textsIn(withKeyFiles(after.spec)).some(hasLiveLines)) &&
      'a commented-out private key contains uncommented lines. They are not masked, because the program that reads the text treats them as active. Check these lines',
  ].filter((finding) => finding !== false);
}

function subjectOf(writes: readonly KeyWrite[]): string {
  const names = writes.map(({ after: { kind, name } }) => `the ${kind} ${name}`);
  return namesText(names, names.length);
}
