/**
 * A backup holds the messages of its changes in a table of their own, with their own checksum. Release 0.11.0 includes
 * the journal's column `message` in the checksum of the contents, and earlier releases do not, so all of them accept a
 * file only if that column is empty.
 */
import { type Connection, hasColumn, tableNames } from '../database.js';
import { hashRows } from '../model/content-hash.js';
import type { SnapshotManifest } from '../types.js';

/** Moves the messages out of the journal of a copy. Returns their checksum, unless there are none. */
export function moveMessagesOut(copy: Connection): Pick<SnapshotManifest, 'messagesSha256'> {
  // A restore by an earlier release leaves the table of the restored backup in the model.
  copy.exec('DROP TABLE IF EXISTS messages');
  const withMessage = 'FROM journal WHERE message IS NOT NULL';
  if (!hasColumn(copy, 'journal', 'message') || copy.prepare(`SELECT 1 ${withMessage}`).get() === undefined) return {};
  copy.transaction(() =>
    copy.exec(`CREATE TABLE messages (idx INTEGER PRIMARY KEY, message TEXT NOT NULL);
      INSERT INTO messages SELECT idx, message ${withMessage};
      UPDATE journal SET message = NULL WHERE message IS NOT NULL`),
  )();
  return { messagesSha256: hashMessages(copy) };
}

/** Whether the messages of a backup are as they were written. */
export function areMessagesWhole(backup: Connection, { messagesSha256 }: SnapshotManifest): boolean {
  return (
    messagesSha256 === undefined || (tableNames(backup).has('messages') && hashMessages(backup) === messagesSha256)
  );
}

/** Turns a copy of a snapshot into a model. The manifest goes, because it is outdated as soon as the model changes. */
export function unsealSnapshot(model: Connection): void {
  const tables = tableNames(model);
  if (!tables.has('manifest') && !tables.has('messages')) return;
  const isNamed = "SELECT 1 FROM manifest WHERE json_valid(body) AND body ->> 'messagesSha256' IS NOT NULL";
  model.transaction(() => {
    if (tables.has('manifest') && tables.has('messages') && model.prepare(isNamed).get() !== undefined)
      model.exec('UPDATE journal SET message = messages.message FROM messages WHERE messages.idx = journal.idx');
    model.exec('DROP TABLE IF EXISTS manifest; DROP TABLE IF EXISTS messages');
  })();
}

const hashMessages = (backup: Connection): string => hashRows(backup, 'SELECT idx, message FROM messages ORDER BY idx');
