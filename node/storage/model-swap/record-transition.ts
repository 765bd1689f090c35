/** Writes the record by which routers continue on a new timeline (`node/model/transition.ts`) into a model that is being made. */
import type { TransitionRecord } from '../../model/store.js';
import { transitionKey } from '../../model/transition.js';
import type { Connection } from '../database.js';

export function recordTransition(database: Connection, transition: TransitionRecord): void {
  database
    .prepare("INSERT OR REPLACE INTO records (bucket, key, value) VALUES ('transition', ?, ?)")
    .run(transitionKey, JSON.stringify(transition));
}
