/**
 * A rule names a file or a folder by a path, which may lead through links. An original belongs to the real file, so the record
 * follows when a path leads elsewhere, or when the rule reaches the same place by another path.
 */
import { basename, dirname, join, resolve } from 'node:path';
import { noConfig } from '../../messaging/clients/router/config/guard-state.js';
import { tryOr } from '../../messaging/util/try-or.js';
import { FileReader } from './file-reader.js';
import { type Access, type FileSet, type FileVersion, linkAt, realPathOf } from './file-version.js';
import { isBelow } from './folder.js';
import { hasRendered, mapValues, type RuleRecord, type Scope } from './record.js';

export interface Surroundings {
  /** Whether any rule has this real path. */
  readonly isClaimed: (real: string) => boolean;
  /** The mode and the owner that the rule gives a file which replaces `present`. */
  readonly accessOf: (path: string, present: FileVersion) => Access;
}

const entriesOf = ({ files, folder }: Scope): readonly string[] => (folder === undefined ? files : [...files, folder]);
const mapOf = (keys: readonly string[], placeOf: (key: string) => string) =>
  Object.fromEntries(keys.map((key) => [key, placeOf(key)]));

/** Notes where the paths of a rule lead now. Those that it has dropped keep their notes. */
export const placesOf = (record: RuleRecord, scope: Scope) => ({
  places: { ...record.places, ...mapOf(entriesOf(scope), realPathOf) },
  links: { ...record.links, ...mapOf(scope.files, linkAt) },
});

export const hasPlaces = ({ places }: RuleRecord, scope: Scope): boolean =>
  entriesOf(scope).every((entry) => places?.[entry] === realPathOf(entry));

/** The file or the folder of the rule through which a path is reached. */
const entryOf = (scope: Scope | undefined, path: string): string =>
  scope?.folder !== undefined && isBelow(scope.folder, path) && !scope.files.includes(path) ? scope.folder : path;

/** Where a link with this text would lead if it lay at `path`. */
const targetFrom = (path: string, link = ''): string => realPathOf(resolve(realPathOf(dirname(path)), link));

/** A record without `places` knows only the last link of each file. */
function formerPlace({ places, links }: RuleRecord, entry: string): string {
  const link = links?.[entry];
  if (places?.[entry] !== undefined) return places[entry];
  if (link === undefined || link === linkAt(entry)) return realPathOf(entry);
  return link === '' ? join(realPathOf(dirname(entry)), basename(entry)) : targetFrom(entry, link);
}

/** Whether the path no longer leads to the file that the agent took over. */
export function leadsElsewhere(record: RuleRecord, path: string): boolean {
  const entry = entryOf(record.scope, path);
  return formerPlace(record, entry) !== realPathOf(entry);
}

/** The record of a rule that now has other paths for the same files or folder. */
export function withPresentPaths(record: RuleRecord, scope: Scope): RuleRecord {
  const earlier = record.scope;
  if (earlier === undefined) return record;
  const [before, now] = [entriesOf(earlier), entriesOf(scope)];
  const added = new Map(now.filter((each) => !before.includes(each)).map((each) => [realPathOf(each), each]));
  const renamed = new Map(
    before.flatMap((entry) => {
      const name = now.includes(entry) ? undefined : added.get(formerPlace(record, entry));
      return name === undefined ? [] : [[entry, name] as const];
    }),
  );
  if (renamed.size === 0) return record;
  const rename = (path: string): string => {
    const entry = entryOf(earlier, path);
    return (renamed.get(entry) ?? entry) + path.slice(entry.length);
  };
  const withNames = <Value>(all: Readonly<Record<string, Value>> = {}) =>
    Object.fromEntries(Object.entries(all).map(([path, value]) => [rename(path), value]));
  return {
    ...record,
    scope: { files: earlier.files.map(rename), folder: earlier.folder && rename(earlier.folder) },
    places: withNames(record.places),
    links: {
      ...record.links,
      ...mapOf(
        scope.files.filter((path) => !before.includes(path)),
        linkAt,
      ),
    },
    originals: withNames(record.originals),
    takenFrom: withNames(record.takenFrom),
    sets: mapValues(record.sets, (set) => ({ ...set, files: withNames(set.files) })),
    held: record.held.map(rename),
    made: record.made.map(rename),
  };
}

/**
 * The record after somebody has pointed paths elsewhere. The files that they lead to now are taken over. Those that they have
 * left count as dropped by the rule, as long as they have the agent's contents.
 * @returns `replaced`, the originals that their paths no longer have
 */
export function followLinks(record: RuleRecord, scope: Scope, { isClaimed, accessOf }: Surroundings) {
  const { places, links } = placesOf(record, scope);
  const former = mapOf(entriesOf(scope), (entry) => formerPlace(record, entry));
  const moveOf = (path: string) => {
    const entry = entryOf(scope, path);
    const [from, to] = [former[entry], places[entry]];
    if (from === undefined || from === to) return [];
    const rest = path.slice(entry.length);
    return { path, entry, root: rest && from, left: from + rest, reached: to + rest };
  };
  const moves = [...new Set([...scope.files, ...record.held])]
    .filter((path) => path in record.originals)
    .flatMap(moveOf);
  const [originals, dropped] = [{ ...record.originals }, { ...record.dropped }];
  const held = new Set(record.held);
  // A link may return to a file that it has left, or take the place of another link.
  const known = new Map([
    ...record.held.filter((path) => path in dropped).map((path) => [path, originals[path] ?? null] as const),
    ...moves.map(({ path, left }) => [left, originals[path] ?? null] as const),
  ]);
  const takenOver: Record<string, FileVersion | null> = {};
  for (const { path, entry, root, left, reached } of moves) {
    const present = read(path, root && entry);
    // An editor has saved its copy in the place of the link, whose folder is still the same.
    const link = record.links?.[path];
    const isEdit = present !== null && links[path] === '' && Boolean(link) && targetFrom(path, link) === left;
    if (known.has(reached)) {
      takenOver[path] = known.get(reached) ?? null;
      if (reached !== path && held.delete(reached)) delete originals[reached];
    } else if (!isEdit && !hasRendered(record, path, present)) takenOver[path] = present;
    if (isClaimed(realPathOf(left)) || !hasRendered(record, path, read(left, root))) continue;
    originals[left] = record.originals[path] ?? null;
    dropped[left] = root;
    held.add(left);
  }
  const withAccess = (files: FileSet): FileSet =>
    mapValues(files, (version, path) => {
      const original = takenOver[path];
      return version && original ? { ...version, ...accessOf(path, original) } : version;
    });
  // The files that a first config has found are those of the former places.
  const withFound = (files: FileSet): FileSet =>
    mapValues(files, (found, path) => (path in takenOver ? (takenOver[path] ?? null) : found));
  return {
    replaced: mapValues(takenOver, (_version, path) => record.originals[path] ?? null),
    record: {
      ...record,
      places,
      links,
      originals: { ...originals, ...takenOver },
      sets: mapValues(record.sets, (set, key) => ({
        ...set,
        files: (key === noConfig.key ? withFound : withAccess)(set.files),
      })),
      dropped,
      held: [...held],
      made: [...new Set([...record.made, ...record.made.flatMap(moveOf).map(({ left }) => left)])],
    },
  };
}

/** Something that cannot be read is in the way of every write, so it is never replaced. */
const read = (path: string, root: string): FileVersion | null =>
  tryOr(() => new FileReader().read(new Set([path]), () => root || undefined)[path] ?? null, null);
