/** Saves a snapshot from the data directory of a stopped controller, without a cluster. */

import { chmodSync, existsSync, readdirSync, realpathSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { softwareVersion } from '../../messaging/version.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { isNoRoom } from '../../node/storage/directory/files.js';
import { snapshotOfDirectory } from '../../node/storage/snapshots/from-directory.js';
import { inspectSnapshot } from '../../node/storage/snapshots/inspect.js';
import { type SaveOptions, savedLines } from '../operations/save-snapshot.js';
import { type SnapshotTarget, withSnapshotTarget } from '../operations/snapshot-target.js';
import { plural } from '../presentation/format.js';
import { type CommandContext, usageError } from '../terminal/context.js';
import { noSuchDirectory } from './reset.js';

const nextSteps = [
  "Next, with this file and an admin's key:",
  '  to compare it with a running cluster: `quorate diff -f FILE`',
  '  to add what that cluster lacks: `quorate import FILE`',
  '  if no cluster is left: `quorate bootstrap --recover-from FILE`',
].join('\n');

export async function saveFromDirectory(
  { out }: CommandContext,
  given: SaveOptions,
  dataDirectory: string,
): Promise<void> {
  if (given.node !== undefined || given.name !== undefined)
    throw usageError('--node and --name are for a running controller', 'Leave them out, or leave out --data-dir.');
  const directory = resolve(dataDirectory);
  if (!existsSync(directory)) throw noSuchDirectory(directory);
  // Without the permission to read it, the directory would pass for an empty one.
  readdirSync(directory);
  await withSnapshotTarget(given, (target) => save(out.beside(target.destination), given, directory, target));
}

async function save(
  out: CommandContext['out'],
  given: SaveOptions,
  directory: string,
  { destination, path, workFolder, deliver }: SnapshotTarget,
): Promise<void> {
  if (destination.type === 'file' && destination.exists && dirname(destination.path) === realpathSync(directory))
    throw usageError(`${path} is a file of the data directory`, 'Save the snapshot elsewhere.');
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
    await deliver(made.path, out);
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
    throw new QuorateError('storage-full', `no room is left in ${dirname(workFolder)}; nothing was saved`, {
      remedy: 'Save the file to a disk that has room for twice the size of the databases.',
    });
  }
}
