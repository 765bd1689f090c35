/** Writes the transition record (`node/model/transition.ts`) into a new model. Routers use it to continue on the new timeline. */
import type { TransitionRecord } from '../../model/store.js';
import { transitionKey } from '../../model/transition.js';
import type { Connection } from '../database.js';

export function recordTransition(database: Connection, transition: TransitionRecord): void {
  database
    .prepare("INSERT OR REPLACE INTO records (bucket, key, value) VALUES ('transition', ?, ?)")
    .run(transitionKey, JSON.stringify(transition));
}
