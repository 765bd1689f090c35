/** Converts a change of references into a change of the files that differ, so that unchanged files need not be read. */

import { isFileEntry } from '../../messaging/contents/blocks.js';
import { isSameContent, referenceTo } from '../../messaging/contents/compare.js';
import { isText } from '../../messaging/contents/expand.js';
import { readFile } from '../../messaging/contents/read.js';
import { asReference, hasReferences } from '../../messaging/contents/references.js';
import type { FieldChange } from '../../messaging/rules/model/line-diff.js';
import { boundedCache } from '../../messaging/util/caches.js';
import { cached } from '../../messaging/util/memoize.js';
import { dataBytesMax, isJsonMap } from '../../messaging/wire/kinds/document.js';
import { byCodeUnit } from '../../messaging/wire/model/entity-hash.js';
import { addBlock, isComplete, knownBlocks } from './known.js';
import { knownEntries, sizeText, summaryOf } from './views.js';

type Sides = readonly [before: unknown, after: unknown];
type Entry = NonNullable<ReturnType<typeof knownEntries>>[number];

/** If a change adds or removes at most this many files of a folder, their texts are shown. */
const textsMax = 10;

/** @param hasAllTexts also shows the texts of new and removed files, as far as plain data could hold them */
export function withFileChanges(change: FieldChange, hasAllTexts = false): FieldChange {
  const [before, after] = sidesOf([change.before, change.after], hasAllTexts);
  return before === change.before && after === change.after ? change : { ...change, before, after };
}

const isNested = (value: unknown): value is object => typeof value === 'object' && value !== null;
const folderChanges = boundedCache<string, Sides>(64);

function sidesOf(sides: Sides, hasAllTexts: boolean): Sides {
  if (!hasReferences(sides)) return sides;
  const [before, after] = sides;
  const stored = sides.map(asReference).find(Boolean);
  if (stored === undefined) {
    const inner = (key: string) => sidesOf([Object(before)[key], Object(after)[key]], hasAllTexts);
    const changes = new Map(
      sides.flatMap((side) => (isNested(side) ? Object.keys(side) : [])).map((key) => [key, inner(key)]),
    );
    const rebuilt = (side: unknown, at: number): unknown => {
      if (!isNested(side)) return side;
      const entries = Object.keys(side).map((key) => [key, changes.get(key)?.[at]] as const);
      return Array.isArray(side) ? entries.map(([, value]) => value) : Object.fromEntries(entries);
    };
    return [rebuilt(before, 0), rebuilt(after, 1)];
  }
  if (isSameContent(before, after)) return [summaryOf(stored), summaryOf(stored)];
  const [one, other] = sides.map((side) => asReference(side) ?? referenceTo(side, addBlock));
  if (one !== undefined && other !== undefined && one.type !== other.type)
    return [sidesOf([before, undefined], hasAllTexts)[0], sidesOf([undefined, after], hasAllTexts)[1]];
  const [was, is] =
    stored.type === 'file'
      ? distinct([one && fileText(one.root), other && fileText(other.root)])
      : cached(folderChanges, `${one?.root} ${other?.root} ${hasAllTexts} ${sides.map(isLoaded)}`, () =>
          folderSides(one?.root, other?.root, hasAllTexts),
        );
  return [one ? was : before, other ? is : after];
}

const isLoaded = (side: unknown): boolean => isComplete(asReference(side)?.root ?? '');

/** Marks the second side as changed if two different files have the same description. */
const distinct = ([before, after]: Sides): Sides =>
  before === after && typeof after === 'string' ? [before, after.replace(/\)$/, ', changed)')] : [before, after];

function fileText(root: string, size?: number): string {
  if (!isComplete(root)) return size === undefined ? summaryOf({ type: 'file', root }) : sizeText(size);
  const bytes = readFile(knownBlocks, root);
  return isText(bytes) ? bytes.toString() : sizeText(bytes.length);
}

function folderSides(before: string | undefined, after: string | undefined, hasAllTexts: boolean): Sides {
  const [was, is] = [before, after].map((root) => (root === undefined ? [] : knownEntries(root)));
  if (was === undefined || is === undefined) return distinct(['(a stored folder)', '(a stored folder)']);
  const [old, now] = [was, is].map((entries) => new Map(entries.map((entry) => [entry.path, entry])));
  const alone = [...was.filter(({ path }) => !now?.has(path)), ...is.filter(({ path }) => !old?.has(path))];
  const isSmall = alone.reduce((sum, entry) => sum + (isFileEntry(entry) ? entry.size : 0), 0) <= dataBytesMax;
  const showsAlone =
    isSmall && (hasAllTexts || (before !== undefined && after !== undefined && alone.length <= textsMax));
  const rows: (readonly [string, ...Sides])[] = [];
  for (const path of [...new Set([...was, ...is].map((entry) => entry.path))].sort(byCodeUnit)) {
    const [one, other] = [old?.get(path), now?.get(path)];
    const shown = (entry: Entry | undefined) => entry && entryText(entry, showsAlone || Boolean(one && other));
    if (identityOf(one) !== identityOf(other)) rows.push([path, ...distinct([shown(one), shown(other)])]);
    const [ran, runs] = [one, other].map((entry) => entry && entry.type === 'executable');
    if (other !== undefined && isFileEntry(other) && runs !== (ran ?? false))
      rows.push([`${path} (executable)`, ran, runs]);
  }
  const side = (at: 1 | 2) =>
    Object.fromEntries(rows.flatMap((row) => (row[at] === undefined ? [] : [[row[0], row[at]]])));
  return [side(1), side(2)];
}

const identityOf = (entry: Entry | undefined) =>
  entry && isFileEntry(entry) ? entry.hash : entry && entryText(entry, false);

function entryText(entry: Entry, hasText: boolean): string {
  if (isFileEntry(entry)) return hasText ? fileText(entry.hash, entry.size) : sizeText(entry.size);
  return entry.type === 'link' ? `(a link to ${entry.target})` : '(an empty folder)';
}

/** Abbreviates a folder's change if it was already shown for an earlier config, so that a plan shows it only once. */
export function withoutRepeatedFolders(change: FieldChange, config: string, firstOf: Map<string, string>): FieldChange {
  const strip = (before: unknown, after: unknown): Sides => {
    const folder = asReference(after);
    if (folder === undefined) {
      if (!isJsonMap(after) || !hasReferences(after)) return [before, after];
      const inner = Object.entries(after).map(([key, value]) => [key, strip(Object(before)[key], value)] as const);
      const side = (at: 0 | 1) =>
        Object.fromEntries(inner.flatMap(([key, sides]) => (sides[at] === undefined ? [] : [[key, sides[at]]])));
      return [isJsonMap(before) ? { ...before, ...side(0) } : before, side(1)];
    }
    const key = `${before === undefined ? '' : (asReference(before) ?? referenceTo(before))?.root} ${folder.root}`;
    const first = firstOf.getOrInsertComputed(key, () => config);
    if (first === config || isSameContent(before, after)) return [before, after];
    return [before === undefined ? undefined : `(its ${folder.type})`, `(as in ${first})`];
  };
  const [before, after] = strip(change.before, change.after);
  return { ...change, before, after };
}
