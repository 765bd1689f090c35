/**
 * Compares a host with the description of its services, and lists the changes that are still needed. An installation
 * can therefore be previewed, interrupted at any point, and repeated.
 */

import {
  accessSync,
  chmodSync,
  constants,
  lchownSync,
  lstatSync,
  readFileSync,
  type Stats,
  statSync,
  utimesSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { replaceFileSync, syncFolder } from '../../../messaging/files/atomic-file.js';
import { keepAside, keepCopy } from '../../../messaging/files/keep-aside.js';
import { makeDirectory } from '../../../messaging/files/make-directory.js';
import { type FileAccess, settingsAccess } from '../../../messaging/files/service-access.js';
import { reasonOf } from '../../../messaging/files/text-file.js';
import { systemFailureOf } from '../../../messaging/util/system-errors.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { withSettings } from '../../formats/yaml/config-edit.js';
import { idOf, nameOf, outputOf, run, succeeds } from '../../local/programs.js';
import { keepingEdits } from './edited-files.js';
import { units } from './layout.js';
import { runsReplacedProgram } from './programs.js';
import type { HostFile, Ownership, Service } from './services.js';
import { stopped, unitState } from './system.js';
import { runsAsOtherUser } from './unit-user.js';

export interface Change {
  /** Identifies the change, so that it is made only once. */
  readonly key: string;
  /** Describes the change in the imperative, such as `create the user quorate`. */
  readonly title: string;
  /** True if the change writes one file or folder, which it also syncs. */
  readonly isOfPath?: boolean;
  /** The unit that the change stops or restarts, if it is running. */
  readonly stops?: string;
  /** A program that it runs, besides the `systemPrograms`. */
  readonly needs?: string;
  apply(): void;
}

export function changesFor(services: readonly Service[]): readonly Change[] {
  const all = keepingEdits(services).map((service) => {
    const files = service.files.map((file) => ({ file, changes: fileChanges(file) }));
    const isChanged = files.some(({ file, changes }) => changes.length > 0 && file.isLive !== true);
    return {
      prepare: [
        ...userChanges(service),
        ...service.folders.flatMap(folderChanges),
        ...files.flatMap(({ changes }) => changes),
      ],
      start: unitChanges(service, isChanged),
    };
  });
  const changes = [...all.flatMap(({ prepare }) => prepare), ...all.flatMap(({ start }) => start)];
  // Remove duplicate changes, because the services share the configuration folder.
  return [...new Map(changes.map((change) => [change.key, change])).values()];
}

export function userChanges({ user, home }: Pick<Service, 'user' | 'home'>): readonly Change[] {
  if (idOf('passwd', user) !== null) return [];
  const group = idOf('group', user) === null ? ['--user-group'] : ['--gid', user];
  const options = ['--system', ...group, '--no-create-home', '--home-dir', home, '--shell', '/usr/sbin/nologin'];
  return [
    {
      key: `user:${user}`,
      title: `create the user ${user}`,
      needs: 'useradd',
      apply: () => run('useradd', ...options, user),
    },
  ];
}

/**
 * Returns the stats of a path, or undefined if it does not exist. Symbolic links are rejected, because a service could
 * place one in a folder that it may write to, and so redirect root's writes.
 */
export function statOf(path: string, kind: 'file' | 'folder'): Stats | undefined {
  const found = lstatSync(path, { throwIfNoEntry: false });
  if (found === undefined || (kind === 'file' ? found.isFile() : found.isDirectory())) return found;
  throw new QuorateError('invalid-path', `${path} is not a regular ${kind}`, {
    remedy: 'Move it away. To keep data on another disk, mount that disk there.',
  });
}

/** The owner and the mode that the path gets. Ids are looked up late, because an earlier change may create the user. */
function accessOf(wanted: Ownership, found: Stats | undefined): FileAccess {
  const { owner = 'root', group = 'root', mode, reader } = wanted;
  if (found !== undefined && reader !== undefined) return settingsAccess(found, reader, found.isDirectory());
  const folder = wanted.isOwnedLikeFolder ? statSync(dirname(wanted.path), { throwIfNoEntry: false }) : undefined;
  if (folder !== undefined) return { uid: folder.uid, gid: folder.gid, mode };
  return { uid: idOf('passwd', owner) ?? -1, gid: idOf('group', group) ?? -1, mode };
}

function isOwnedAs(found: Stats, wanted: Ownership): boolean {
  const { uid, gid, mode } = accessOf(wanted, found);
  // A service may choose the modes of the files that it owns, as long as other users have no access.
  const isOpen = wanted.owner === undefined ? (found.mode & 0o777) !== mode : (found.mode & 0o007) !== 0;
  return found.uid === uid && found.gid === gid && !isOpen;
}

function described(wanted: Ownership, found: Stats | undefined): string {
  const { path, owner = 'root', group = 'root', reader } = wanted;
  const { uid, gid, mode } = accessOf(wanted, found);
  const isInherited = (found && reader) || wanted.isOwnedLikeFolder;
  const names = isInherited ? `${nameOf('passwd', uid)}:${nameOf('group', gid)}` : `${owner}:${group}`;
  return `${path} (0${mode.toString(8)} ${names})`;
}

function folderChanges(folder: Ownership): readonly Change[] {
  const found = statOf(folder.path, 'folder');
  if (found !== undefined && isOwnedAs(found, folder)) return [];
  const apply = (): void => {
    const { uid, gid, mode } = accessOf(folder, found);
    makeDirectory(folder.path, 0o700);
    lchownSync(folder.path, uid, gid);
    chmodSync(folder.path, mode);
    syncFolder(folder.path);
  };
  return [onFiles(folder, `${found === undefined ? 'create' : 'protect'} ${described(folder, found)}`, apply)];
}

export function fileChanges(file: HostFile): readonly Change[] {
  const found = statOf(file.path, 'file');
  const present = found === undefined ? null : readFileSync(file.path, 'utf8');
  const text = file.content(present);
  if (found !== undefined && text === present && isOwnedAs(found, file)) return [];
  const isKept = present !== null && present !== text && file.isForeign?.(present, text) === true;
  const loss = present === null ? undefined : file.lossIn?.(present, text);
  const write = (): void => {
    const { mode, ...owner } = accessOf(file, found);
    if (isKept) keepAside(file.path);
    if (loss !== undefined) keepCopy(file.path, loss);
    replaceFileSync(file.path, text, { mode, owner });
  };
  const keeping = isKept || loss ? `, and keep the present file beside it${loss ? `, because ${loss}` : ''}` : '';
  return [onFiles(file, `${text === present ? 'protect' : 'write'} ${described(file, found)}${keeping}`, write)];
}

/** Removes a setting that only the first start needs. The file keeps its time, so that it causes no restart. */
export function removeSetting(path: string, key: string): void {
  const { atime, mtime, mode, uid, gid } = statSync(path);
  const text = withSettings(readFileSync(path, 'utf8'), path, { [key]: null });
  replaceFileSync(path, text, { mode: mode & 0o777, owner: { uid, gid } });
  utimesSync(path, atime, mtime);
}

export function onFiles({ path }: Pick<Ownership, 'path'>, title: string, work: () => void): Change {
  const apply = (): void => {
    try {
      work();
    } catch (error) {
      throw new QuorateError('operation-failed', `could not ${title}: ${reasonOf(error)}`, {
        remedy: 'Correct that, and run the same command again: it continues where it stopped.',
        cause: error,
      });
    }
  };
  return { key: `path:${path}`, title, isOfPath: true, apply };
}

/**
 * Whether the path is on a read-only mount. systemd makes a folder writable by mounting it when the service starts, so a folder
 * that was deleted and recreated since is read-only.
 */
function isReadOnly(path: string): boolean {
  try {
    accessSync(path, constants.W_OK);
    return false;
  } catch (error) {
    return systemFailureOf(error)?.code === 'read-only-disk';
  }
}

function unitChanges({ unit, files, inputs = [], writes = [] }: Service, isChanged: boolean): readonly Change[] {
  const { isActive, isEnabled, startedAt, pid, program } = unitState(unit);
  // A file that changed after the service started also requires a restart. An interrupted installation or the operator
  // may have changed it. Files owned by the service are ignored, because the service rewrites them itself.
  const isNewer = ({ path, owner, isLive }: HostFile): boolean =>
    owner === undefined && isLive !== true && (statOf(path, 'file')?.mtimeMs ?? 0) > startedAt;
  const isOutdated =
    files.some(isNewer) ||
    runsReplacedProgram(pid, program) ||
    (unit === units.router && runsAsOtherUser(unit)) ||
    writes.some((folder) => isReadOnly(`/proc/${pid}/root${folder}`) && !isReadOnly(folder)) ||
    inputs.some((path) => statSync(path).ctimeMs > startedAt);
  const enable = { key: `enable:${unit}`, title: `enable ${unit}`, apply: () => run('systemctl', 'enable', unit) };
  const start = {
    key: `start:${unit}`,
    title: `${isActive ? 'restart' : 'start'} ${unit}`,
    stops: unit,
    apply(): void {
      run('systemctl', 'daemon-reload');
      // systemd refuses to start a unit that has failed too often until its failed state is reset.
      if (!isActive) outputOf('systemctl', 'reset-failed', unit);
      if (succeeds('systemctl', 'restart', unit)) return;
      // If the unit did start, report its log. Otherwise there is no log, so run systemctl again to report why it
      // refuses, for example because the unit is masked.
      if (unitState(unit).invocation !== '') throw stopped(unit);
      run('systemctl', 'restart', unit);
    },
  };
  return [...(isEnabled ? [] : [enable]), ...(isActive && !isChanged && !isOutdated ? [] : [start])];
}
