/** Private temporary folders, and the remedies for a file that cannot be written. Those of the error table are for a data directory. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { systemFailureOf } from '../util/system-errors.js';
import { QuorateError } from '../wire/errors.js';

export const placeRemedies = {
  target: 'Give a path on a file system that is writable and has room, or mount this one writable.',
  temporary: 'Set TMPDIR to a writable folder with enough room.',
} as const;

/** Gives an error of the system the remedy for whose file it is. Other errors stay as they are. */
export function failureIn(place: keyof typeof placeRemedies, error: unknown): unknown {
  const failure = systemFailureOf(error);
  const isOfDisk = ['read-only-disk', 'disk-failed', 'storage-full'].includes(failure?.code ?? '');
  const isOfFolder = place === 'temporary' && (error as NodeJS.ErrnoException | undefined)?.syscall === 'mkdtemp';
  if (failure === undefined || !(isOfDisk || isOfFolder)) return error;
  return new QuorateError(failure.code, failure.message, {
    remedy: [failure.remedy ?? [], placeRemedies[place]].flat().join(' '),
    cause: error,
  });
}

export function makeTemporaryFolder(prefix = 'quorate-'): string {
  try {
    return mkdtempSync(join(tmpdir(), prefix));
  } catch (error) {
    throw failureIn('temporary', error);
  }
}

/** Deletes the folder after `use`, or when a signal ends the process before that. */
export async function deletingAfter<Result>(folder: string, use: () => Promise<Result>): Promise<Result> {
  const discard = (): void => rmSync(folder, { recursive: true, force: true });
  process.once('exit', discard);
  try {
    return await use();
  } finally {
    process.off('exit', discard);
    discard();
  }
}
