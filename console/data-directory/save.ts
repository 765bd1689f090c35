/** Saves a snapshot from the data directory of a stopped controller, without a cluster. */

import { chmodSync, existsSync, mkdirSync, readdirSync, realpathSync, rmSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { renameDurably } from '../../messaging/files/atomic-file.js';
import { softwareVersion } from '../../messaging/version.js';
import { QuorateError, toQuorateError } from '../../messaging/wire/errors.js';
import { isNoRoom } from '../../node/storage/directory/files.js';
import { snapshotOfDirectory } from '../../node/storage/snapshots/from-directory.js';
import { inspectSnapshot } from '../../node/storage/snapshots/inspect.js';
import { refuseTarget, type SaveOptions, savedLines } from '../operations/save-snapshot.js';
import { plural } from '../presentation/format.js';
import { type CommandContext, usageError } from '../terminal/context.js';
import { noSuchDirectory } from './reset.js';

const nextSteps = [
  "Next, with this file and an admin's key:",
  '  to compare it with a running cluster: `quorate diff -f FILE`',
  '  to add what that cluster lacks: `quorate import FILE`',
  '  if no cluster is left: `quorate bootstrap --recover-from FILE`',
].join('\n');

export function saveFromDirectory({ out }: CommandContext, given: SaveOptions, dataDirectory: string): void {
  if (given.node !== undefined || given.name !== undefined)
    throw usageError('--node and --name are for a running controller', 'Leave them out, or leave out --data-dir.');
  const directory = resolve(dataDirectory);
  const path = resolve(given.file);
  if (!existsSync(directory)) throw noSuchDirectory(directory);
  // Without the permission to read it, the directory would pass for an empty one.
  readdirSync(directory);
  refuseTarget(given.file, path, given.force);
  if (existsSync(path) && realpathSync(dirname(path)) === realpathSync(directory))
    throw usageError(`${path} is a file of the data directory`, 'Save the snapshot elsewhere.');

  const workFolder = `${path}.${process.pid}.unfinished`;
  try {
    mkdirSync(workFolder, 0o700);
  } catch (error) {
    throw toQuorateError(Object.assign(error as Error, { path }));
  }
  try {
    const made = snapshotOfDirectory({
      directory,
      workFolder,
      clusterName: given.cluster,
      softwareVersion,
      now: Date.now(),
    });
    const { sizeBytes, sha256, manifest } = inspectSnapshot(made.path, path);
    chmodSync(made.path, 0o600);
    renameDurably(made.path, path);
    const { uncommitted, incomplete } = made;
    const saved = { node: manifest.createdBy, path, sizeBytes, sha256, position: manifest.meta.position };
    out.result({ ...saved, uncommitted, incomplete }, () => savedLines(out, saved, directory));
    if (uncommitted > 0)
      out.warn(
        `it includes ${plural(uncommitted, 'entry', 'entries')} that ${saved.node} did not know to be committed, and so may hold writes that were never acknowledged`,
      );
    if (incomplete !== undefined) out.warn(`it may lack the latest writes, because ${incomplete}`);
    for (const { sentence, remedy } of made.betterCopies) out.warn(`${sentence} ${remedy}`);
    out.note(nextSteps);
  } catch (error) {
    // The error of a failed copy names its source.
    if (!isNoRoom(error)) throw error;
    throw new QuorateError('storage-full', `no room is left in ${dirname(path)}; nothing was saved`, {
      remedy: 'Save the file to a disk that has room for twice the size of the databases.',
    });
  } finally {
    rmSync(workFolder, { recursive: true, force: true });
  }
}
