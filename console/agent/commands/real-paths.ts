/**
 * Lets `check` see new files under their real paths, in a private mount namespace. If a folder gains or loses an entry, a
 * stand-in folder is mounted over it, and each unchanged entry is bind-mounted into the stand-in. The running program sees no
 * change.
 */

import { spawnSync } from 'node:child_process';
import type { Stats } from 'node:fs';
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  rmdirSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join, sep } from 'node:path';
import { StepError } from '../../../messaging/clients/router/config/config-handler.js';
import { isSpareFolder } from '../../../messaging/contents/file-names.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { type FileSet, type FileVersion, permittedOwner, readEntry, realPathOf } from '../files/file-version.js';
import { entryAt, isBelow, type Layout, setgidBit } from '../files/folder.js';

type Changes = ReadonlyMap<string, FileVersion | null>;
type Mount = readonly [source: string, target: string];
type Namespace =
  | { readonly unshare: string; readonly problem?: undefined }
  | { readonly unshare?: undefined; readonly problem: string };

const probeMaxMs = 10_000;
/** The time of `mount -a` grows with the square of its entries, so after this many mounts, small files are copied instead. */
const mountsBeforeCopies = 200;
const copiedBytesMax = 64 * 1024;
/** The first command needs `CAP_SYS_ADMIN`, and the second needs user namespaces. */
const commands = ['unshare --mount', 'unshare --mount --map-current-user --keep-caps'];

const quoted = (word: string): string => `'${word.replaceAll("'", "'\\''")}'`;

/**
 * Finds the command that creates a mount namespace on this machine. If none works, returns the problem and its remedy.
 * @param user the user to test as, if not the user of this process
 */
export function findNamespace(env: NodeJS.ProcessEnv, user: { uid?: number; gid?: number } = {}): Namespace {
  let cause: string | undefined;
  for (const unshare of commands) {
    const line = `${unshare} mount -n --rbind /dev /dev`;
    const { status, stderr } = spawnSync('/bin/sh', ['-c', line], {
      ...user,
      env,
      timeout: probeMaxMs,
      encoding: 'utf8',
    });
    if (status === 0) return { unshare };
    cause ??= (stderr ?? '').trim().split('\n')[0]?.slice(-80);
  }
  return { problem: `check needs a mount namespace (${cause}); allow that, or set \`checkPaths: copies\` in the rule` };
}

/** Prepares the stand-ins in the empty folder `work`. Returns a command line that mounts them and runs `check`. */
export function withRealPaths(
  check: string,
  files: FileSet,
  { work, layout, unshare }: { readonly work: string; readonly layout: Layout; readonly unshare: string },
): string {
  const roots = new Map<string, string>();
  // Links below a rule's folder are never followed, so only the folder itself is resolved.
  const placeOf = (path: string): { readonly real: string; readonly top: string } => {
    const root = layout.rootOf(path);
    const top = roots.getOrInsertComputed(root ?? path, () => realPathOf(root ?? path));
    return { real: root === undefined ? top : join(top, path.slice(root.length)), top };
  };
  const changes = new Map(Object.entries(files).map(([path, version]) => [placeOf(path).real, version]));
  const tops = new Map([...Object.keys(files), ...layout.emptyFolders].map((path) => [placeOf(path).top, path]));
  // To hide a deleted file, its whole folder must be covered by a stand-in.
  const coverOf = (top: string): string => nearestExisting(changes.get(top) === null ? dirname(top) : top);
  const covered = [...new Set([...tops.keys()].map(coverOf))];
  if (covered.includes(sep))
    throw new StepError('check cannot show a new entry of /; create that folder first', 'check');
  const reals = (folders: readonly string[]) => folders.map((folder) => placeOf(folder).real);
  const standIns = new StandIns(changes, {
    ...layout,
    made: reals(layout.made),
    emptyFolders: reals(layout.emptyFolders),
  });
  const outermost = covered.filter((path) => !covered.some((other) => isBelow(other, path)));
  const covers = outermost.map((path, at): Mount => [standIns.of(path, join(work, String(at))), path]);
  const escaped = (path: string) =>
    path.replaceAll(/[ \t\n\\]/g, (each) => `\\${each.charCodeAt(0).toString(8).padStart(3, '0')}`);
  const [table, script] = [join(work, 'fstab'), join(work, 'mounts')];
  writeFileSync(table, standIns.mounts.map((each) => `${each.map(escaped).join(' ')} none rbind\n`).join(''));
  writeFileSync(script, mountScript(standIns.mounts.length > 0 ? table : undefined, covers));
  return `exec ${unshare} /bin/sh -e ${quoted(script)} ${quoted(check)}`;
}

/**
 * BusyBox's `mount -a` skips a target that is already a mount point, so each stand-in is mounted by a command of its own, and the
 * result is verified.
 */
function mountScript(table: string | undefined, covers: readonly Mount[]): string {
  const lines = covers.flatMap(([source, target]) => [
    `mount -n --rbind ${quoted(source)} ${quoted(target)}`,
    `[ ${quoted(source)} -ef ${quoted(target)} ] || { echo ${quoted(`mount has not shown the new ${target} to the check`)} >&2; exit 1; }`,
  ]);
  return [...(table ? [`mount -n -a -T ${quoted(table)}`] : []), ...lines, 'exec /bin/sh -ec "$1"\n'].join('\n');
}

const nearestExisting = (path: string): string => (existsSync(path) ? path : nearestExisting(dirname(path)));

class StandIns {
  readonly mounts: Mount[] = [];
  readonly #changes: Changes;
  readonly #made: ReadonlySet<string>;
  /** For each folder, the names of the entries that change or contain a change. */
  readonly #changed = new Map<string, Set<string>>();
  /** The folders that must exist after the change. */
  readonly #needed: Set<string>;
  readonly #folderAccess: Layout['folderAccess'];

  constructor(changes: Changes, { made, emptyFolders, folderAccess }: Layout) {
    this.#changes = changes;
    this.#made = new Set(made.filter((folder) => !emptyFolders.includes(folder)));
    this.#folderAccess = folderAccess;
    this.#needed = new Set(emptyFolders);
    for (const path of [...changes.keys(), ...emptyFolders])
      for (let step = path; step !== sep; step = dirname(step)) {
        this.#changed.getOrInsertComputed(dirname(step), () => new Set()).add(basename(step));
        if (changes.get(path) || this.#needed.has(path)) this.#needed.add(dirname(step));
      }
  }

  /**
   * Builds at `place` the state that `path` will have after the change, and returns `place`.
   * @param group the group that a new entry inherits. It is set explicitly, because the shipped unit forbids the setgid bit.
   */
  of(path: string, place: string, { exists = true, group = -1 } = {}): string {
    const version = this.#changes.get(path);
    const changed = this.#changed.get(path);
    const entry = version || !exists ? undefined : entryAt(path);
    if (version?.link !== undefined) symlinkSync(version.link, place);
    else if (version) {
      writeFileSync(place, version.bytes ?? '');
      setAccess(place, version, version.gid === -1 ? group : version.gid);
    } else if (this.#needed.has(path) || (changed !== undefined && entry?.isDirectory())) {
      const real = entry?.isDirectory() ? entry : undefined;
      mkdirSync(place);
      const within = { exists: real !== undefined, group: real ? inheritedGroup(real) : group };
      for (const name of new Set([...(real ? readdirSync(path) : []), ...(changed ?? [])]))
        if (!isSpareFolder(name)) this.of(join(path, name), join(place, name), within);
      const { mode, uid, gid } = real ?? this.#folderAccess;
      setAccess(place, { mode: mode | 0o700, uid }, gid === -1 ? group : gid);
      if (this.#made.has(path) && readdirSync(place).length === 0) rmdirSync(place);
    } else if (entry?.isSymbolicLink()) {
      if (version === undefined) symlinkSync(readlinkSync(path), place);
    } else if (entry !== undefined && (version === undefined || !entry.isFile())) this.#show(path, place, entry);
    return place;
  }

  /** Mounts or copies an unchanged entry into the stand-in. */
  #show(path: string, place: string, entry: Stats): void {
    const isCopied = this.mounts.length >= mountsBeforeCopies && entry.isFile() && entry.size <= copiedBytesMax;
    const file = isCopied ? tryOr(() => readEntry(path), null) : null;
    if (entry.isDirectory()) mkdirSync(place);
    else writeFileSync(place, file?.bytes ?? '');
    if (file === null) this.mounts.push([path, place]);
    else setAccess(place, file, file.gid);
  }
}

const inheritedGroup = ({ mode, gid }: { readonly mode: number; readonly gid: number }): number =>
  mode & setgidBit ? gid : -1;

function setAccess(place: string, { mode, uid }: Pick<FileVersion, 'mode' | 'uid'>, gid: number): void {
  const owner = permittedOwner(uid, gid);
  const isOwn = [-1, process.geteuid?.()].includes(owner.uid) && [-1, process.getegid?.()].includes(owner.gid);
  if (!isOwn) chownSync(place, owner.uid, owner.gid);
  chmodSync(place, mode & 0o1777);
}
