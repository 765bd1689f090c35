import { type Connection, openDatabase, withDatabase } from '../database.js';
import { modelSchema } from '../schema.js';

/** Changes a model that is not in use. It gets no write-ahead log, so the file can be moved by itself afterwards. */
export function editModelFile(path: string, edit: (database: Connection) => void): void {
  withDatabase(openDatabase(path, modelSchema, { synchronous: 'FULL', journalMode: 'DELETE' }), edit);
}
