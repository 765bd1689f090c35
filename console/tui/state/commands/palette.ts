/** Finds the commands for the text in the palette. */

import { membersOf } from '../../../../messaging/rules/health/judge/members.js';
import { formatPosition, parsePosition } from '../../../../messaging/wire/position.js';
import { barredBy, restoreBarredBy } from '../actions/offers.js';
import { quickFixCommands } from '../actions/quick-fixes.js';
import { beginUndo } from '../actions/undo.js';
import { prepareRestore } from '../data/snapshots.js';
import { controllerHere, openActions } from '../input/selected-row.js';
import { selectedRow } from '../lists/rows.js';
import { rank } from '../lists/search.js';
import { placeOf, type ScreenName, type State } from '../state.js';
import { type Command, changing, verbOf } from './command.js';
import { typedCommand } from './command-line.js';
import { survivorCommand } from './controllers.js';
import { commandsOf } from './index.js';
import { literalFirst } from './literal.js';
import { entityHere, undoableHere } from './model.js';
import { prerequisiteCommand } from './prerequisites.js';
import { routerCommand, routerVerbs } from './routers.js';
import { snapshotsNamed } from './snapshots.js';

export const fileVerbs = ['restore', 'verify'] as const;
export const isLocalPath = (text: string): boolean => /^["']?(\.{0,2}|~)\//u.test(text);

/** Number of commands with the same verb that the palette lists before anything is typed. */
const ofVerbMax = 5;

/**
 * The commands that match the typed text, best first. An exact name never selects something else: a verb that is typed
 * in full selects only that verb, and the id of a controller selects only that controller. A space alone lists all.
 */
export function paletteCommands(state: State, query: string): readonly Command[] {
  const typed = typedCommand(state, query);
  if (typed !== undefined) return [typed];
  const commands = commandsOf(state);
  const [verb = '', ...operands] = query.trim().toLowerCase().split(/\s+/u);
  if (verb === '') return query === '' ? commandsHere(state, commands) : commands;
  const change = operands.join(' ');
  if (verb === 'undo' && parsePosition(change) !== null) return [undoCommand(state, commands, change)];
  const path = query
    .trim()
    .slice(verb.length)
    .trim()
    .replace(/^(["'])(.*)\1$/u, '$2');
  if (verb === 'restore' && isLocalPath(path)) {
    const run: Command['run'] = (now) => prepareRestore(now, { node: null, name: path });
    return [changing(`restore ${path}`, `Restore the file ${path}`, '', restoreBarredBy(state), run)];
  }
  const onRouter = routerVerbs.includes(verb) ? routerCommand(state, verb, path) : undefined;
  if (onRouter !== undefined) return [onRouter];
  const onSurvivor = survivorCommand(state, verb, path);
  if (onSurvivor !== undefined) return [onSurvivor];
  return literalFirst(state, commands, searched(state, commands, verb, path), verb, path);
}

function searched(state: State, commands: readonly Command[], verb: string, path: string): readonly Command[] {
  const operands = path.toLowerCase().split(/\s+/u).filter(Boolean);
  const fileVerb = verb.length < 3 ? undefined : fileVerbs.find((each) => each.startsWith(verb));
  const files = fileVerb && snapshotsNamed(state, path);
  if (fileVerb && files)
    return files.length > 0
      ? files.flatMap((file) => commands.filter(({ id }) => id === `${fileVerb} ${file}`))
      : [prerequisiteCommand(state, fileVerb, path) ?? []].flat();
  const found = ranked(commands, [verb, ...operands].join(' '));
  const prerequisite = prerequisiteCommand(state, verb, path);
  if (prerequisite === undefined && !commands.some(({ id }) => verbOf(id) === verb)) return found;
  const named = membersOf(state)
    .map(({ id }) => id.toLowerCase())
    .filter((id) => operands.includes(id));
  const meant = found.filter(
    ({ id }) => verbOf(id) === verb && named.every((name) => id.toLowerCase().split(/[ /]/u).includes(name)),
  );
  return meant.length > 0 || prerequisite === undefined ? meant : [prerequisite];
}

/** The commands that belong to each screen, by their id or their verb. */
const screenCommands: Readonly<Partial<Record<ScreenName, readonly string[]>>> = {
  overview: ['changes', 'incidents', 'add controller', 'context'],
  members: ['add controller', 'join', 'migrate', 'recover'],
  hosts: ['add controller', 'deploy'],
  register: ['auth push'],
  routers: ['routers offline', 'model router', 'adopt', 'column'],
  model: ['export', 'import', 'column'],
  rollout: ['rollout resume', 'rollout promote', 'rollout abort', 'changes'],
  events: ['pause', 'history'],
  history: ['incidents', 'changes'],
  incidents: ['history'],
  operations: ['watch'],
  backups: ['snapshot'],
};

/** What can be done now with the selected row, and on this screen. */
function commandsHere(state: State, commands: readonly Command[]): readonly Command[] {
  const { screen } = placeOf(state);
  const menu = openActions(state)[0].view.overlay;
  const node = controllerHere(state);
  const entity = entityHere(state);
  const undoable = undoableHere(state);
  const ids = [
    ...(menu?.kind === 'menu' ? menu.items.map(({ command }) => command) : []),
    ...(node === undefined ? [] : [`log ${node}`]),
    ...(entity === null ? [] : ['changes', 'edit', 'delete'].map((verb) => `${verb} ${entity.kind} ${entity.name}`)),
    ...(undoable === null ? [] : [`undo ${formatPosition(undoable.position)}`]),
    'clear filter',
    'refresh',
    ...(screen === 'model' ? [`create ${state.model.kind}`] : []),
    ...(['overview', 'attention'].includes(screen) ? quickFixCommands(state) : []),
    ...(screen === 'contexts' ? [`context ${selectedRow(state, screen)?.name}`] : []),
    ...(screenCommands[screen] ?? []),
    'unlock',
    'help',
  ];
  const possible = commands.filter(({ blocked, needs }) => blocked === null && needs === undefined);
  const named = (name: string): readonly Command[] => {
    const isVerb = !commands.some(({ id }) => id === name);
    return possible.filter(({ id }) => (isVerb ? verbOf(id) : id) === name).slice(0, ofVerbMax);
  };
  return [...new Set(ids.flatMap(named))];
}

/** Any change can be undone by its position, also if no screen shows it. */
function undoCommand(state: State, commands: readonly Command[], change: string): Command {
  const id = `undo ${change}`;
  const run: Command['run'] = (now) => beginUndo(now, change, false);
  return (
    commands.find((each) => each.id === id) ??
    changing(id, `Undo the change ${change}`, '', barredBy(state, 'deploy'), run)
  );
}

/** A command whose id is typed in full ranks highest. */
function ranked(commands: readonly Command[], typed: string): readonly Command[] {
  const similar = rank(typed, commands, (command) => `${command.id} ${command.title} ${command.words}`);
  const closeness = ({ id, words, changes }: Command): number => {
    if (id.toLowerCase() === typed) return 0;
    // An operator who types only a name more likely wants its details than a change, so commands that change nothing
    // rank first.
    if (!changes && id.toLowerCase().endsWith(` ${typed}`)) return 1;
    if (id.toLowerCase().startsWith(`${typed} `)) return 2;
    if (words.split(' ').includes(typed)) return 3;
    return id.toLowerCase().startsWith(typed) ? 4 : 5;
  };
  const blocked = (command: Command): number => (command.blocked === null && command.needs === undefined ? 0 : 1);
  const exact = commands.filter((command) => closeness(command) <= 3);
  return [...new Set([...exact, ...similar])].sort((a, b) => closeness(a) - closeness(b) || blocked(a) - blocked(b));
}
