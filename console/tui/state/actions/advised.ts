/** Finds the console's commands in a piece of advice. */

import { operationsOf } from '../lists/tables.js';
import { paletteHint, type State } from '../state.js';
import { offersOf } from './offers.js';

/** The ids of the commands that the text names and that exist now, in the order of the text. */
export function advisedIn(state: State, advice: string): readonly string[] {
  if (!advice.includes(paletteHint(state, ''))) return [];
  const ids = [
    ...offersOf(state).map(({ id }) => id),
    ...state.processes.flatMap(({ id, isRunning }) => [`${isRunning ? 'kill' : 'start'} ${id}`, `reset ${id}`]),
    ...operationsOf(state)
      .slice(0, 1)
      .flatMap(({ id, finishedAt }) => (finishedAt === null ? [`watch ${id}`, `cancel ${id}`] : `resume ${id}`)),
    ...['deploy add', 'deploy remove', 'deploy renew', 'import', 'backups', 'routers offline'],
  ].sort((a, b) => b.length - a.length);
  const named = advice
    .split(paletteHint(state, ''))
    .slice(1)
    .flatMap((rest) => ids.find((id) => rest.startsWith(id) && !/^\.?[\w-]/u.test(rest.slice(id.length))) ?? []);
  return [...new Set(named)];
}
