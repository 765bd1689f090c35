import { QuorateError } from '../../messaging/wire/errors.js';

/** The error for a file that cannot be imported. It is thrown before anything is written. */
export function invalidImport(message: string, remedy?: string): QuorateError {
  return new QuorateError('import-invalid', message, { remedy });
}
