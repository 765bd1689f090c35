/** Where `snapshot save` puts its file. A snapshot is written and verified in a private folder first. */
import { createReadStream, mkdirSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { renameDurably } from '../../messaging/files/atomic-file.js';
import {
  type Destination,
  destinationOf,
  type FileDestination,
  replaceAt,
  writeBinary,
} from '../../messaging/files/destination.js';
import { mayHoldSnapshot } from '../../messaging/files/sqlite-header.js';
import { deletingAfter, failureIn, makeTemporaryFolder } from '../../messaging/files/work-folder.js';
import { tryOr } from '../../messaging/util/try-or.js';
import { QuorateError, toQuorateError } from '../../messaging/wire/errors.js';
import type { Output } from '../terminal/output.js';

export interface SnapshotTarget {
  readonly destination: Destination;
  /** The name for messages. */
  readonly path: string;
  readonly workFolder: string;
  /** Moves or sends the verified file to its destination. */
  deliver(verified: string, out: Output): Promise<void>;
}

/** The folder is created first, so that no work is done if the path is not writable. */
export async function withSnapshotTarget(
  { file, force }: { readonly file: string; readonly force: boolean },
  save: (target: SnapshotTarget) => Promise<void>,
): Promise<void> {
  const destination = destinationOf(file);
  // `resolve` takes `link/..` for the folder that holds the link, whereas the system follows the link first.
  const absolute = destination.type === 'file' && file.split('/').includes('..') ? destination.path : resolve(file);
  const path = file === '-' ? file : absolute;
  if (destination.type === 'file' && destination.exists && !force)
    throw new QuorateError(
      'already-exists',
      `${path} exists already`,
      'Choose another name, or replace the file with --force.',
    );
  const workFolder = destination.type === 'file' ? folderBeside(destination.path) : makeTemporaryFolder();
  const deliver = async (verified: string, out: Output) =>
    destination.type === 'file'
      ? putInPlace(verified, destination, out)
      : writeBinary(destination, () => createReadStream(verified));
  await deletingAfter(workFolder, () => save({ destination, path, workFolder, deliver })).catch((error: unknown) => {
    throw failureIn(destination.type === 'file' ? 'target' : 'temporary', error);
  });
}

/**
 * A link to a snapshot in its own folder, such as `latest`, names an older backup, which must survive. Any other link may
 * lead to a share, and is followed. A file that cannot be read counts as a snapshot.
 */
function putInPlace(verified: string, destination: FileDestination, out: Output): void {
  const { path, exists, links } = destination;
  const link = links.find((each) => dirname(each) === dirname(path));
  if (link !== undefined && exists && tryOr(() => mayHoldSnapshot(path), true)) {
    renameDurably(verified, link);
    out.note(`The new snapshot replaces the link ${link}. The older snapshot ${path} is kept.`);
  } else replaceAt(destination, (file) => renameDurably(verified, file));
}

function folderBeside(path: string): string {
  const folder = `${path}.${process.pid}.unfinished`;
  try {
    mkdirSync(folder, 0o700);
    return folder;
  } catch (error) {
    throw toQuorateError(failureIn('target', Object.assign(error as Error, { path })));
  }
}
