/**
 * The jobs of the child process that accesses a backup folder (see `backup-folder.ts`). Any call here may block
 * forever.
 */
import { fsyncSync, openSync, readSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { syncFolder, withDescriptor } from '../../../messaging/files/atomic-file.js';
import { isOfOtherSpelling } from '../../../messaging/files/own-path.js';
import { QuorateError, toQuorateError, type WireError } from '../../../messaging/wire/errors.js';
import { sizeOf } from '../directory/files.js';
import { findSnapshot, listSnapshots, manifestOf, namesIn } from './catalogue.js';
import { inspectSnapshot } from './inspect.js';
import { makeBackupFolder } from './make-backup-folder.js';

/**
 * A message from the child process about the current job. In a progress message, `bytes` is the amount of data that the
 * next step handles in one call.
 */
export type FolderMessage =
  | { readonly type: 'progress'; readonly bytes: number }
  | { readonly type: 'done'; readonly result: unknown }
  | { readonly type: 'failed'; readonly error: WireError };

const send = (message: FolderMessage): void => void process.send?.(message);
const progress = (bytes = 0): void => send({ type: 'progress', bytes });
const copyBytes = 1 << 20;

export const folderJobs = {
  /**
   * Returns the device id of the folder and the names in it. Returns null if the folder is missing and `mayCreate` is
   * false.
   */
  look(folder: string, mayCreate: boolean): { readonly device: number; readonly names: readonly string[] } | null {
    if (mayCreate) makeBackupFolder(folder);
    const found = statSync(folder, { throwIfNoEntry: false });
    return found === undefined ? null : { device: found.dev, names: namesIn(folder) };
  },

  list: (folder: string) => listSnapshots(folder, progress),

  find: findSnapshot,

  describe: (folder: string, names: readonly string[]) =>
    names.map((name) => {
      progress();
      const path = join(folder, name);
      return { path, name, sizeBytes: sizeOf(path), ...manifestOf(path) };
    }),

  /** Copies a file into the folder. The copy is renamed to `name` only when it is complete and synced. */
  put(folder: string, source: string, name: string): void {
    const unfinished = join(folder, `.${name}.unfinished`);
    try {
      copy(source, unfinished);
      if (isOfOtherSpelling(folder, name))
        throw new QuorateError('already-exists', `${name} would replace a file whose name differs only in case`);
      renameSync(unfinished, join(folder, name));
    } catch (error) {
      rmSync(unfinished, { force: true });
      throw Object.assign(error as Error, { path: folder });
    }
    syncFolder(folder);
  },

  verify(folder: string, name: string) {
    const path = join(folder, name);
    progress(sizeOf(path));
    return inspectSnapshot(path);
  },

  /** Returns a chunk of a file, in base64. */
  read(folder: string, name: string, offset: number, bytesMax: number): string {
    const buffer = Buffer.allocUnsafe(bytesMax);
    return withDescriptor(openSync(join(folder, name), 'r'), (file) =>
      buffer.toString('base64', 0, readSync(file, buffer, 0, bytesMax, offset)),
    );
  },

  remove: (folder: string, name: string): void => rmSync(join(folder, name), { force: true }),
};

export type FolderJobs = typeof folderJobs;

function copy(source: string, target: string): void {
  const buffer = Buffer.allocUnsafe(copyBytes);
  withDescriptor(openSync(source, 'r'), (from) => {
    withDescriptor(openSync(target, 'wx', 0o644), (to) => {
      for (let count = readSync(from, buffer); count > 0; count = readSync(from, buffer)) {
        progress(count);
        writeFileSync(to, buffer.subarray(0, count));
      }
      progress(sizeOf(source));
      fsyncSync(to);
    });
  });
}

async function perform([job, ...given]: readonly [keyof FolderJobs, ...unknown[]]): Promise<void> {
  progress();
  try {
    // The cast is safe, because both processes come from the same build.
    send({ type: 'done', result: await (folderJobs[job] as (...given: unknown[]) => unknown)(...given) });
  } catch (error) {
    send({ type: 'failed', error: toQuorateError(error).toWire() });
  }
}

/** Serves the parent process until it closes the channel. */
export function serveFolderJobs(): void {
  process.on('message', (message: Parameters<typeof perform>[0]) => void perform(message));
}
