/**
 * The path by which a rule names a file or a folder may lead through links. An original belongs to the real file, so the record
 * is updated when a path starts to lead elsewhere, or when the rule reaches the same file by another path.
 */

import { basename, dirname, join, resolve } from 'node:path';
import { noConfig } from '../../../messaging/clients/router/config/guard-state.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { hasRendered, mapValues, type RuleRecord, type Scope } from '../record/record.js';
import { withExecute } from './delivery.js';
import { FileReader } from './file-reader.js';
import { type Access, type FileSet, type FileVersion, linkAt, readSet, realPathOf } from './file-version.js';
import { isBelow } from './folder.js';

export interface Surroundings {
  /** Whether any rule manages this real path. */
  readonly isClaimed: (real: string) => boolean;
  /** The mode and the owner that the rule gives a file which replaces `present`. */
  readonly accessOf: (path: string, present: FileVersion) => Access;
}

const entriesOf = ({ files, folder }: Scope): readonly string[] => (folder === undefined ? files : [...files, folder]);
const mapOf = (keys: readonly string[], placeOf: (key: string) => string) =>
  Object.fromEntries(keys.map((key) => [key, placeOf(key)]));

/** Records where the paths of a rule lead now. The entries of paths that the rule has dropped are kept. */
export const placesOf = (record: RuleRecord, scope: Scope) => ({
  places: { ...record.places, ...mapOf(entriesOf(scope), realPathOf) },
  links: { ...record.links, ...mapOf(scope.files, linkAt) },
});

export const hasSamePlaces = ({ places }: Pick<RuleRecord, 'places'>, scope: Scope): boolean =>
  entriesOf(scope).every((entry) => places?.[entry] === realPathOf(entry));

/** The file or the folder of the rule through which a path is reached. */
const entryOf = (scope: Scope | undefined, path: string): string =>
  scope?.folder !== undefined && isBelow(scope.folder, path) && !scope.files.includes(path) ? scope.folder : path;

/** Where a link at `path` with this target would lead. */
const targetFrom = (path: string, link = ''): string => realPathOf(resolve(realPathOf(dirname(path)), link));

/** The real path that an entry had at the last write. A record without `places` has only the last link target of each file. */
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

/** Renames the paths in the record if the rule now names the same files or folder by other paths. */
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

/** A file of the rule whose path used to lead to `left`, and now leads to `reached`. */
interface Move {
  readonly path: string;
  readonly left: string;
  readonly reached: string;
  /** The real folder through which `left` is reached; empty for a file that the rule names. */
  readonly root: string;
}

/**
 * Updates the record after somebody has pointed paths elsewhere. The new targets are taken over. The old targets count as dropped
 * by the rule, as long as they still have the agent's contents.
 * @returns the new `record`; `replaced`, the former originals of the moved paths; and `adapted`, a function that adapts the files
 * of a saved set to the new targets
 */
export function followLinks(record: RuleRecord, scope: Scope, { isClaimed, accessOf }: Surroundings) {
  const { places, links } = placesOf(record, scope);
  const former = mapOf(entriesOf(scope), (entry) => formerPlace(record, entry));
  const moveOf = (path: string): Move | [] => {
    const entry = entryOf(scope, path);
    const [from, to, rest] = [former[entry], places[entry], path.slice(entry.length)];
    return from === undefined || from === to ? [] : { path, root: rest && from, left: from + rest, reached: to + rest };
  };
  const moves = [...new Set([...scope.files, ...record.held])]
    .filter((path) => path in record.originals)
    .flatMap(moveOf);
  const { takenOver, regained } = takeoversOf(record, scope, moves);
  const found = readAll(new Map(moves.map(({ left, root }) => [left, root])));
  const leftBehind = moves.filter(
    ({ path, left }) => !isClaimed(realPathOf(left)) && hasRendered(record, path, found[left]),
  );
  const forLeft = <Value>(valueFor: (move: Move) => Value) =>
    Object.fromEntries(leftBehind.map((move) => [move.left, valueFor(move)]));
  const kept = Object.entries(record.originals).filter(([path]) => !regained.has(path));
  const adapted = (key: string, files: FileSet): FileSet =>
    mapValues(files, (version, path) => {
      const original = takenOver[path];
      // The files that the first config found belong to the old targets, so use the originals of the new targets.
      if (key === noConfig.key) return original === undefined ? version : original;
      if (!version || !original || (version.link ?? original.link) !== undefined) return version;
      const { mode, ...owner } = accessOf(path, original);
      return { ...version, ...owner, mode: version.isExecutable ? withExecute(mode) : mode };
    });
  return {
    adapted,
    replaced: mapValues(takenOver, (_version, path) => record.originals[path] ?? null),
    record: {
      ...record,
      places,
      links,
      originals: {
        ...Object.fromEntries(kept),
        ...forLeft(({ path }) => record.originals[path] ?? null),
        ...takenOver,
      },
      sets: mapValues(record.sets, (set, key) => ({ ...set, files: adapted(key, set.files) })),
      dropped: { ...record.dropped, ...forLeft(({ root }) => root) },
      held: [...new Set([...record.held.filter((path) => !regained.has(path)), ...leftBehind.map(({ left }) => left)])],
      made: [...new Set([...record.made, ...record.made.flatMap(moveOf).map(({ left }) => left)])],
    },
  };
}

/**
 * Returns `takenOver`, the new originals of the moved paths, and `regained`, the new targets that the record already holds under
 * their real paths.
 */
function takeoversOf(record: RuleRecord, scope: Scope, moves: readonly Move[]) {
  const { originals, dropped = {} } = record;
  // A link may point to an earlier target again, or to the former target of another link.
  const known = new Map([
    ...record.held.filter((path) => path in dropped).map((path) => [path, originals[path] ?? null] as const),
    ...moves.map(({ path, left }) => [left, originals[path] ?? null] as const),
  ]);
  const found = readAll(new Map(moves.map(({ path, root }) => [path, root && entryOf(scope, path)])));
  const originalOf = ({ path, left, reached }: Move): FileVersion | null | undefined => {
    if (known.has(reached)) return known.get(reached);
    const [present = null, link] = [found[path], record.links?.[path]];
    // An editor has replaced the link with a regular file, and the link's folder has not moved.
    const isEdit = present !== null && Boolean(link) && linkAt(path) === '' && targetFrom(path, link) === left;
    return isEdit || hasRendered(record, path, present) ? undefined : present;
  };
  const takenOver: FileSet = Object.fromEntries(
    moves.flatMap((move) => {
      const original = originalOf(move);
      return original === undefined ? [] : [[move.path, original] as const];
    }),
  );
  const held = new Set(record.held);
  const returning = moves.filter(({ path, reached }) => known.has(reached) && reached !== path && held.has(reached));
  return { takenOver, regained: new Set(returning.map(({ reached }) => reached)) };
}

/**
 * An unreadable entry counts as absent. That is safe, because it blocks every write and so is never replaced.
 * @param roots the root of each path; see `Move`
 */
function readAll(roots: ReadonlyMap<string, string>): FileSet {
  const reader = new FileReader();
  const read = (path: string) => reader.read(new Set([path]), () => roots.get(path) || undefined)[path] ?? null;
  return readSet(roots.keys(), (path) => tryOr(() => read(path), null));
}
