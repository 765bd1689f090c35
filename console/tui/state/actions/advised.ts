/** Finds the console's commands in a piece of advice. */

import { paletteCommandsIn } from '../../../presentation/suggested-commands.js';
import { operationsOf } from '../lists/tables.js';
import { paletteHint, type State } from '../state.js';
import { offersOf } from './offers.js';

/** Advice may omit the operand of these verbs, because there is one standalone controller and one newest operation. */
const withoutOperand = ['migrate', 'watch', 'cancel', 'resume'];

/**
 * The ids of the commands that the text names and that exist now, in the order of the text.
 * @param further the ids of commands besides those that repair a cluster
 */
export function advisedIn(state: State, advice: string, further: readonly string[] = []): readonly string[] {
  const found = paletteCommandsIn(advice, paletteHint(state, ''));
  if (found.length === 0) return [];
  const ids = [
    ...offersOf(state).map(({ id }) => id),
    ...state.processes.flatMap(({ id, isRunning }) => [`${isRunning ? 'kill' : 'start'} ${id}`, `reset ${id}`]),
    ...operationsOf(state)
      .slice(0, 1)
      .flatMap(({ id, finishedAt }) => (finishedAt === null ? [`watch ${id}`, `cancel ${id}`] : `resume ${id}`)),
    ...['deploy add', 'deploy remove', 'deploy renew', 'import', 'backups', 'routers offline'],
    ...found.flatMap(({ words: [verb = '', id = ''] }) =>
      ['inspect', 'retry'].includes(verb) && state.routers.views.some((view) => view.id === id) ? `${verb} ${id}` : [],
    ),
    ...further,
  ];
  return [...new Set(found.flatMap(({ words }) => commandWith(words, ids) ?? []))];
}

function commandWith(words: readonly string[], ids: readonly string[]): string | undefined {
  const [verb = '', operand] = words;
  const ofVerb = ids.filter((id) => id.startsWith(`${verb} `));
  if (operand === undefined && withoutOperand.includes(verb)) return ofVerb[0];
  // The id of a snapshot's command also has the controller that holds the file.
  if (verb === 'restore') return ofVerb.find((id) => id.endsWith(`/${operand}`));
  return words.map((_, at) => words.slice(0, at + 1).join(' ')).findLast((line) => ids.includes(line));
}
