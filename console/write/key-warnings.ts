/** The warnings about private keys in a change. */
import { type FoundKeys, findKeys } from '../../messaging/util/key-forms.js';
import { formatCount } from '../../messaging/util/words.js';
import type { Output } from '../terminal/output.js';

interface Content {
  readonly tags?: unknown;
  readonly spec?: unknown;
}

/** For output that may show any data, such as the history. @returns the lines */
export function warnOfShownKeys(out: Pick<Output, 'warn'>, lines: readonly string[]): readonly string[] {
  const { unmasked } = findKeys(lines.join('\n'));
  if (unmasked.length > 0)
    out.warn(
      `this output shows a private key that cannot be masked (${unmasked.join(', ')}). Replace the key if the output reaches a log`,
    );
  return lines;
}

export const keysIn = ({ tags, spec }: Content) => findKeys([tags, spec]);

/**
 * @param written what the change stores
 * @param replaced the earlier versions, whose removed lines a plan shows too
 */
export function privateKeyWarnings(
  written: Iterable<Content & { readonly kind: string }>,
  replaced: readonly Content[] = [],
): readonly string[] {
  const holders: (FoundKeys & { readonly kind: string })[] = [];
  for (const each of written) {
    const found = keysIn(each);
    if (found.hasKey) holders.push({ kind: each.kind, ...found });
  }
  const forms = new Set([...holders, ...replaced.map(keysIn)].flatMap(({ unmasked }) => unmasked));
  const [one, many] = holders.every(({ kind }) => kind === 'config') ? ['config', 'configs'] : ['entity', 'entities'];
  const subject =
    holders.length === 1
      ? `1 ${one} of this change holds`
      : `${formatCount(holders.length)} ${many} of this change hold`;
  return [
    holders.length > 0 &&
      `${subject} a private key. Configs are no secret store: every operator can read them, and so can whoever has a backup. See "Encrypted values" in docs/guides/agent.md`,
    forms.size > 0 &&
      `a private key in this change cannot be masked (${[...forms].join(', ')}), so plans and the history may show it. Replace the key if such output has reached a log`,
    holders.some(({ hasLiveLines }) => hasLiveLines) &&
      'a private key that is commented out has lines that are not. They are not masked, because the program that reads the text obeys them. Check these lines',
  ].filter((warning) => warning !== false);
}
