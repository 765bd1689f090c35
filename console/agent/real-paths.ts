/**
 * Lets `check` see new files under their real paths, in a private mount namespace. A folder that gains or loses an entry is
 * covered by a stand-in, in which each other entry is a mount of the real one. Nothing is copied, and the program sees no change.
 */
import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  rmdirSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { StepError } from '../../messaging/clients/router/config/config-handler.js';
import { type FileSet, type FileVersion, openedMode, permittedOwner, realPathOf } from './file-version.js';
import { isBelow, type RuleFolder } from './folder.js';

type Changes = ReadonlyMap<string, FileVersion | null>;
type Mount = readonly [source: string, target: string];

const probeMaxMs = 10_000;

const unshare = (): string => `unshare --mount${process.geteuid?.() === 0 ? '' : ' --map-current-user --keep-caps'}`;
const quoted = (word: string): string => `'${word.replaceAll("'", "'\\''")}'`;

/** Why this machine cannot show real paths, with the way out; undefined if it can. */
export function realPathsProblem(env: NodeJS.ProcessEnv): string | undefined {
  const line = `${unshare()} mount -n --rbind /dev /dev`;
  const { status, stderr } = spawnSync('/bin/sh', ['-c', line], { env, timeout: probeMaxMs, encoding: 'utf8' });
  if (status === 0) return undefined;
  const cause = (stderr ?? '').trim().split('\n')[0]?.slice(-80);
  return `check needs a mount namespace (${cause}); allow that, or set \`checkPaths: copies\` in the rule`;
}

/**
 * Prepares the stand-ins in the empty folder `work`. Returns a command line that runs `check` among them.
 * @param made the agent's own subfolders, which go with their last file
 */
export function withRealPaths(
  check: string,
  files: FileSet,
  {
    work,
    folder,
    made,
  }: { readonly work: string; readonly folder: RuleFolder | undefined; readonly made: readonly string[] },
): string {
  const root = folder && realPathOf(folder.path);
  // A link within the folder is never followed.
  const realOf = (path: string) =>
    root && folder.has(path) ? join(root, relative(folder.path, path)) : realPathOf(path);
  const changes = new Map(Object.entries(files).map(([path, version]) => [realOf(path), version]));
  const covered = new Set(
    [...changes.keys()].map((path) => nearestExisting(root && isBelow(root, path) ? root : path)),
  );
  if (covered.has(sep)) throw new StepError('check cannot show a new entry of /; create that folder first', 'check');
  const standIns = new StandIns(changes, made.map(realOf));
  const outermost = [...covered].filter((path) => ![...covered].some((other) => isBelow(other, path)));
  const covers = outermost.map((path, at): Mount => [standIns.of(path, join(work, String(at))), path]);
  const escaped = (path: string) =>
    path.replaceAll(/[ \t\n\\]/g, (each) => `\\${each.charCodeAt(0).toString(8).padStart(3, '0')}`);
  const table = join(work, 'fstab');
  writeFileSync(
    table,
    [...standIns.mounts, ...covers].map((each) => `${each.map(escaped).join(' ')} none rbind\n`).join(''),
  );
  return `exec ${unshare()} /bin/sh -c 'mount -n -a -T "$1" && exec /bin/sh -c "$2"' sh ${quoted(table)} ${quoted(check)}`;
}

const nearestExisting = (path: string): string => (existsSync(path) ? path : nearestExisting(dirname(path)));

class StandIns {
  readonly mounts: Mount[] = [];
  readonly #changes: Changes;
  readonly #made: readonly string[];

  constructor(changes: Changes, made: readonly string[]) {
    this.#changes = changes;
    this.#made = made;
  }

  /** Creates at `place` what `path` will be after the change, and returns `place`. */
  of(path: string, place: string): string {
    const version = this.#changes.get(path);
    const below = [...this.#changes].filter(([each]) => isBelow(path, each));
    const entry =
      existsSync(dirname(path)) && statSync(dirname(path)).isDirectory()
        ? lstatSync(path, { throwIfNoEntry: false })
        : undefined;
    if (version) {
      writeFileSync(place, version.bytes ?? '');
      setAccess(place, version);
    } else if (below.some(([, each]) => each) || (below.length > 0 && entry?.isDirectory())) {
      const isThere = entry?.isDirectory() === true;
      mkdirSync(place);
      // The access comes first, because new entries of a setgid folder take its group.
      setAccess(place, isThere ? entry : { mode: openedMode(place), uid: -1, gid: -1 });
      const changed = below.map(([each]) => relative(path, each).split(sep)[0] ?? '');
      for (const name of new Set([...(isThere ? readdirSync(path) : []), ...changed]))
        this.of(join(path, name), join(place, name));
      if (this.#made.includes(path) && readdirSync(place).length === 0) rmdirSync(place);
    } else if (entry?.isSymbolicLink()) symlinkSync(readlinkSync(path), place);
    else if (entry !== undefined && (version === undefined || !entry.isFile())) {
      if (entry.isDirectory()) mkdirSync(place);
      else writeFileSync(place, '');
      this.mounts.push([path, place]);
    }
    return place;
  }
}

function setAccess(place: string, { mode, uid, gid }: Omit<FileVersion, 'sha256'>): void {
  const owner = permittedOwner(uid, gid);
  chownSync(place, owner.uid, owner.gid);
  chmodSync(place, (mode & 0o7777) | (statSync(place).isDirectory() ? 0o700 : 0));
}
