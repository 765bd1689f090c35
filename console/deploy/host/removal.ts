/** Lists the changes that remove the controller and the NATS server from a host. A router on the host is not affected. */
import { existsSync, lchownSync, lstatSync, readdirSync, realpathSync, rmdirSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { renameDurably } from '../../../messaging/files/atomic-file.js';
import { keepAside } from '../../../messaging/files/keep-aside.js';
import { makeDirectory } from '../../../messaging/files/make-directory.js';
import { mountPoints } from '../../../messaging/files/mounts.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { outputOf, run } from '../../local/programs.js';
import { type Change, onFiles, statOf } from './changes.js';
import { isEdited } from './edited-files.js';
import * as at from './layout.js';

/** The controller stops first, because it needs NATS to transfer its leadership. */
const units = [at.units.controller, at.units.nats];

/** The keys and the settings. */
const configPaths = [
  at.natsStateFolder,
  ...['', '.new', '.old'].map((suffix) => at.savedFolder + suffix),
  at.upgradePendingFile,
  at.writtenListFile,
  at.keysFolder,
  at.natsFolder,
  at.clientCredsFile,
  at.clientConfigFile,
  at.authorityFile,
  at.hostConfigPaths.controller,
  ...units.map((unit) => join(at.unitFolder, `${unit}.d`)),
];

export const unitRemovals = (): readonly Change[] =>
  units.filter((unit) => existsSync(join(at.unitFolder, unit))).map(unitRemoval);

/** The record comes last, so that an interrupted removal can be repeated. */
export function deletions(): readonly Change[] {
  return [at.dataFolder, ...configPaths, at.configAsideFolder, at.recordFile]
    .filter((path) => existsSync(path))
    .map((path) => step(path, `delete ${path}`, () => remove(path)));
}

/** The folder to which the data folder links, if it is a link. A deletion does not follow it. */
export function linkedData(): string | undefined {
  return tryOr(() => (lstatSync(at.dataFolder).isSymbolicLink() ? realpathSync(at.dataFolder) : undefined), undefined);
}

/** What is mounted inside the data folder, such as a share for backups, may hold the files of others, and is left alone. */
export function mountsInData(): readonly string[] {
  return mountsBelow(at.dataFolder);
}

function mountsBelow(folder: string): readonly string[] {
  const real = tryOr(() => realpathSync(folder), folder);
  return mountPoints().flatMap((path) => (path.startsWith(`${real}/`) ? folder + path.slice(real.length) : []));
}

/** The names in the data folder that belong to the present controller. */
export function dataEntries(): readonly string[] {
  const names = existsSync(at.dataFolder) ? readdirSync(at.dataFolder) : [];
  const isOurs = (path: string): boolean => path !== at.dataAsideFolder && !mountsInData().includes(path);
  return names.filter((name) => name !== 'lost+found' && isOurs(join(at.dataFolder, name)));
}

export interface Aside {
  readonly data: string;
  readonly config: string;
}

export function asideOf(id: string, now: number): Aside {
  const name = `${id}-${new Date(now).toISOString().replaceAll(/[-:]|\.\d+/g, '')}`;
  return { data: join(at.dataAsideFolder, name), config: join(at.configAsideFolder, name) };
}

/** Frees the host for another controller, and deletes nothing. Here too, the record comes last. */
export function movesAside({ data, config }: Aside): readonly Change[] {
  const moveConfig = (): void => {
    for (const path of [...configPaths, at.recordFile]) if (existsSync(path)) move(path, join(config, path));
  };
  return [
    ...(existsSync(at.dataFolder)
      ? [step(data, `move the data and the backups to ${data}`, () => moveData(data))]
      : []),
    step(config, `move the keys and the settings to ${config}`, moveConfig),
  ];
}

/** The files are collected under a fixed name, so that an interruption does not split them between two folders. */
function moveData(target: string): void {
  const partial = join(at.dataAsideFolder, 'partial');
  const { uid, gid } = statSync(at.dataFolder);
  for (const folder of [at.dataAsideFolder, partial]) {
    if (statOf(folder, 'folder') === undefined) makeDirectory(folder, 0o700);
    lchownSync(folder, uid, gid);
  }
  for (const name of dataEntries()) move(join(at.dataFolder, name), join(partial, name));
  renameDurably(partial, target);
}

/** Unlike a rename, `mv` also works between disks. A folder on which a disk is mounted is only emptied. */
function move(from: string, to: string): void {
  makeDirectory(dirname(to), 0o700);
  if (!lstatSync(from).isSymbolicLink() && isMountPoint(from))
    for (const name of readdirSync(from)) move(join(from, name), join(to, name));
  else run('mv', '--no-target-directory', '--backup=numbered', from, to);
}

function step(path: string, title: string, work: () => void): Change {
  return { ...onFiles({ path }, title, work), isOfPath: false };
}

function isMountPoint(path: string): boolean {
  const found = statSync(path);
  return found.isDirectory() && found.dev !== statSync(dirname(path)).dev;
}

function unitRemoval(unit: string): Change {
  const apply = (): void => {
    run('systemctl', 'disable', '--now', unit);
    outputOf('systemctl', 'reset-failed', unit);
    for (const path of [`${unit}.d/10-program.conf`, unit].map((name) => join(at.unitFolder, name)))
      if (isEdited(path)) keepAside(path);
      else rmSync(path, { force: true });
    run('systemctl', 'daemon-reload');
  };
  return { key: `remove:${unit}`, title: `stop and remove ${unit}`, stops: unit, apply };
}

/** A folder on which a disk is mounted is only emptied, and nothing is deleted from a mount below it. */
export function removeWithinDisk(path: string, mounts = mountsBelow(path), isTop = true): void {
  if (mounts.includes(path)) return;
  const holdsMount = mounts.some((each) => each.startsWith(`${path}/`)) || (isTop && isMountPoint(path));
  if (holdsMount && !lstatSync(path).isSymbolicLink())
    for (const name of readdirSync(path)) removeWithinDisk(join(path, name), mounts, false);
  else rmSync(path, { recursive: true, force: true });
}

function remove(path: string): void {
  removeWithinDisk(path);
  if (path === at.recordFile && readdirSync(at.configFolder).length === 0) rmdirSync(at.configFolder);
}
