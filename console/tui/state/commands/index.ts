/** Every command of the console, with its title and whether it is available now. The palette and the menus use this list. */

import { flashed } from '../input/navigation.js';
import type { Step } from '../messages.js';
import { type State, withView } from '../state.js';
import { type Command, verbOf } from './command.js';
import { commandLineCommands } from './command-line.js';
import { controllerCommands } from './controllers.js';
import { modelCommands } from './model.js';
import { operationCommands } from './operations.js';
import { placeCommands } from './places.js';
import { missingWorkflows } from './prerequisites.js';
import { processCommands } from './processes.js';
import { routerCommand, routerCommands } from './routers.js';
import { snapshotCommands } from './snapshots.js';
import { tagColumnCommands } from './tag-columns.js';
import { viewCommands } from './view.js';

export function commandsOf(state: State): readonly Command[] {
  const ofCluster = [...controllerCommands(state), ...snapshotCommands(state)];
  return [
    ...ofCluster,
    ...missingWorkflows(state, ofCluster),
    ...processCommands(state),
    ...routerCommands(state),
    ...operationCommands(state),
    ...placeCommands(state),
    ...modelCommands(state),
    ...commandLineCommands(state),
    ...viewCommands(state),
    ...tagColumnCommands(state),
  ];
}

export function findCommand(state: State, id: string): Command | null {
  return (
    commandsOf(state).find((command) => command.id === id) ??
    routerCommand(state, verbOf(id), id.slice(verbOf(id).length + 1)) ??
    null
  );
}

export function runCommand(state: State, command: Command): Step<State> {
  const closed = withView(state, { overlay: null });
  if (command.blocked !== null) return flashed(closed, 'warn', `${command.title}: ${command.blocked}`);
  return command.run(closed);
}
