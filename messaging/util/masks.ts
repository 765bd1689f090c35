/**
 * Replaces the secrets in data that is shown to people. A private key becomes its fingerprint. A password becomes a number,
 * because a fingerprint would let a reader test guesses. Within one piece of data, equal numbers mean equal values. Pure.
 */
import { hash } from 'node:crypto';
import { keyRangesIn, type Range } from './key-forms.js';
import { gap, mapTexts, replaceKeyBlocks } from './private-keys.js';
import { secretOfEntry, secretRangesIn } from './secret-settings.js';

type Mask = (secret: string) => string;

interface Masks {
  readonly key: Mask;
  /** Absent if only keys are replaced. */
  readonly setting?: Mask;
}

const fingerprint: Mask = (key) => `[private key ${hash('sha256', key).slice(0, 12)}]`;

export const withMaskedKeys = (text: string): string => replaceInText(text, { key: fingerprint });

/**
 * Masks keys and passwords. Text that already looks like a mask is marked as literal, so that it cannot pass for a masked secret.
 */
export function withMasks<Value>(value: Value): Value {
  const numbers = new Map<string, number>();
  const setting: Mask = (secret) => `[secret ${numbers.getOrInsertComputed(secret, () => numbers.size + 1)}]`;
  const marked = mapTexts(value, (text) =>
    text.replaceAll(/\[(?=(?:private key [\da-f]{12}|secret \d+)\])/g, '[the literal text: '),
  );
  return replaceInData(marked, { key: fingerprint, setting }, '') as Value;
}

/** The key material of the private keys in JSON data, without line breaks and other layout. */
export function keysIn(value: unknown): ReadonlySet<string> {
  const keys = new Set<string>();
  const key: Mask = (found) => {
    keys.add(found.split(gap).join(''));
    return fingerprint(found);
  };
  replaceInData(value, { key }, '');
  return keys;
}

function replaceInText(text: string, { key, setting }: Masks, name = ''): string {
  const withoutBlocks = replaceKeyBlocks(text, key);
  const rest = replaceRanges(withoutBlocks, keyRangesIn(withoutBlocks), key);
  if (setting === undefined) return rest;
  const whole = secretOfEntry(name, rest);
  return replaceRanges(rest, whole ? [whole] : secretRangesIn(rest), setting);
}

/** If ranges overlap, the one that begins first is replaced, or the longest of those that begin together. */
function replaceRanges(text: string, ranges: readonly Range[], mask: Mask): string {
  let [shown, done] = ['', 0];
  for (const { from, to } of ranges.toSorted((one, other) => one.from - other.from || other.to - one.to)) {
    if (from < done) continue;
    shown += text.slice(done, from) + mask(text.slice(from, to));
    done = to;
  }
  return shown + text.slice(done);
}

/** @param name the name of the entry that has this value */
function replaceInData(value: unknown, masks: Masks, name: string): unknown {
  if (typeof value === 'string' || typeof value === 'number') {
    const text = String(value);
    const shown = replaceInText(text, masks, name);
    return shown === text ? value : shown;
  }
  if (typeof value !== 'object' || value === null) return value;
  const isList = Array.isArray(value);
  const entries = replaceAcrossEntries(Object.entries(value), isList, masks.key);
  // In a list of arguments, a flag serves as the name of the item after it.
  const isFlag = (each: unknown): each is string => typeof each === 'string' && /^-[\w-]+$/.test(each);
  if (isList)
    return entries.map(([, each], at) => {
      const before = entries[at - 1]?.[1];
      return replaceInData(each, masks, isFlag(before) && !isFlag(each) ? before : name);
    });
  // A field change (`field`, `before`, `after`) and a Kubernetes variable (`name`, `value`) keep their name in a sibling entry.
  const { field, name: variable }: { field?: unknown; name?: unknown } = value;
  const nameOf = (key: string): string =>
    String((key === 'value' ? variable : key === 'before' || key === 'after' ? field : undefined) ?? key);
  return Object.fromEntries(
    entries.map(([key, each]) => [replaceInText(key, masks), replaceInData(each, masks, nameOf(key))]),
  );
}

/** Searches the one-line texts of a map or a list as if they were one text, because a key may be spread over several entries. */
function replaceAcrossEntries(entries: [string, unknown][], isList: boolean, mask: Mask): [string, unknown][] {
  // A complete block is left out here, so that it gets a single fingerprint later.
  const isLine = (each: unknown): each is string =>
    typeof each === 'string' && !each.includes('\n') && !(each.includes('-----BEGIN ') && each.includes('-----END '));
  const lines = entries.map(([key, each]) => (isLine(each) ? `${isList ? '' : `${key}: `}${each}\n` : ''));
  const ranges = keyRangesIn(lines.join('')).toSorted((one, other) => other.from - one.from);
  if (ranges.length === 0) return entries;
  let end = 0;
  return entries.map(([key, each], at) => {
    end += lines[at]?.length ?? 0;
    if (!isLine(each)) return [key, each];
    const start = end - each.length - 1;
    const own: Range[] = [];
    for (let next = ranges.at(-1); next !== undefined && next.from < end; next = ranges.at(-1)) {
      if (next.from >= start) own.push({ from: next.from - start, to: next.to - start });
      ranges.pop();
    }
    return [key, replaceRanges(each, own, mask)];
  });
}
