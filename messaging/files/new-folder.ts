/**
 * Checks whether a folder could be created and written to, so that a dry run fails in the same cases as the real run.
 */
import { accessSync, constants, existsSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { QuorateError } from '../wire/errors.js';
import { reasonOf } from './text-file.js';

/**
 * @param flag the command-line flag that names the folder
 * @throws QuorateError `invalid-config`
 */
export function refuseUnwritable(folder: string, flag: string): void {
  let nearest = resolve(folder);
  while (!existsSync(nearest)) nearest = dirname(nearest);
  const remedy = `Specify a writable directory with ${flag}. It is created if it does not exist.`;
  if (!statSync(nearest).isDirectory())
    throw new QuorateError('invalid-config', `${folder} is a file, or one of its parents is`, { remedy });
  try {
    accessSync(nearest, constants.W_OK | constants.X_OK);
  } catch (error) {
    throw new QuorateError('invalid-config', `${folder} cannot be written: ${reasonOf(error)}`, {
      remedy,
      cause: error,
    });
  }
}
