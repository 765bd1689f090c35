/**
 * Reads all of model.db, page by page and row by row: for the doctor, and before operations that must not build on a damaged
 * model.
 */

import { tryOr } from '../../../messaging/util/try-or.js';
import { countsInWords, someNames } from '../../../messaging/util/words.js';
import { entitySchema } from '../../../messaging/wire/schemas/model.js';
import { openReadOnly, tableNames, withDatabase } from '../database.js';
import { countDamagedBlocks } from './content-tables.js';

/** Maximum number of faulty rows that are reported individually. */
const namedMax = 5;

/** Returns one sentence for each fault. Uses a connection of its own, so a controller may go on writing. */
export function checkModel(path: string): readonly string[] {
  return withDatabase(openReadOnly(path), (database) => {
    const integrity = database.pragma('integrity_check(10)', { simple: true });
    const structure = integrity === 'ok' ? [] : [`The structure of model.db is damaged: ${String(integrity)}.`];
    return [...structure, ...readModel(path).wrong];
  });
}

/** Checks whether each entity matches its columns and its schema. */
export function readModel(path: string): { readonly sentence: string; readonly wrong: readonly string[] } {
  return withDatabase(openReadOnly(path), (database) => {
    if (!tableNames(database).has('entities')) return { sentence: 'no entities', wrong: [] };
    const counts = new Map<string, number>();
    const bad: string[] = [];
    const rows = database.prepare<[], [string, string, string, string]>('SELECT kind, id, name, body FROM entities');
    for (const [kind, id, name, body] of rows.raw().iterate()) {
      counts.set(kind, (counts.get(kind) ?? 0) + 1);
      if (!isEntity(body, kind, id, name)) bad.push(`${kind} ${id}`);
    }
    const sentence = countsInWords(Object.fromEntries(counts)) || 'no entities';
    const blocks = countDamagedBlocks(database);
    const wrong = [
      ...(bad.length > 0 ? [`Entities whose stored data is not valid: ${someNames(bad, namedMax)}.`] : []),
      ...(blocks > 0 ? [`Blocks of stored files that do not match their hash: ${blocks}.`] : []),
    ];
    return { sentence, wrong };
  });
}

function isEntity(body: string, kind: string, id: string, name: string): boolean {
  return tryOr(() => {
    const entity = entitySchema.parse(JSON.parse(body));
    return entity.kind === kind && entity.id === id && entity.name === name;
  }, false);
}
