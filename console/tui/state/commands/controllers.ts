/** Commands for controllers, and the menu of one controller. */
import { type MemberRow, mayJoin, membersOf } from '../../../../messaging/rules/health/judge/members.js';
import { offersOf } from '../actions/offers.js';
import { beginWorkflow } from '../actions/workflow.js';
import { flashed, open } from '../input/navigation.js';
import type { Step } from '../messages.js';
import type { MenuItem } from '../overlays.js';
import { placeOf, type State } from '../state.js';
import { type Command, changing, openMenu, plain } from './command.js';
import { processMenuItems } from './processes.js';
import { maySnapshot } from './snapshots.js';

export function controllerCommands(state: State): readonly Command[] {
  const rows = membersOf(state);
  const details = rows.flatMap(({ id, silent, membership }) => [
    plain(
      `member ${id}`,
      silent && membership !== 'none' ? `Show ${id}, and how to start it` : `Show ${id}`,
      'controller show status',
      (now) => open(now, { screen: 'member', node: id }),
    ),
    plain(`log ${id}`, `Follow the log of ${id}`, 'logs tail journal', (now) => open(now, { screen: 'log', node: id })),
    plain(`actions ${id}`, `Actions for ${id}`, 'controller menu', (now) => openControllerActions(now, id)),
  ]);
  const offers = offersOf(state).map(({ id, title, words, blocked, parameters }) =>
    changing(id, title, words, blocked, (now) => beginWorkflow(now, parameters)),
  );
  const openNew = (replaces: string | null) => (now: State) => open(now, { screen: 'new-controller', replaces });
  const add = plain('add controller', 'Add a controller: show how', 'new join voter', openNew(null));
  const replacements = rows
    .filter(({ membership }) => membership !== 'none' && !rows.some(mayJoin))
    .map(({ id }) =>
      plain(`replace ${id}`, `Replace ${id} with a new controller: show how`, 'exchange dead damaged', openNew(id)),
    );
  return [...details, ...offers, ...replacements, add];
}

/** `recover ID` and `rollback ID` keep that controller, in place of the recommended one. Their checks judge the choice. */
export function survivorCommand(state: State, verb: string, node: string): Command | undefined {
  if (verb !== 'recover' && verb !== 'rollback') return undefined;
  const offer = offersOf(state).find(({ id }) => id === verb);
  if (offer === undefined || !membersOf(state).some(({ id }) => id === node)) return undefined;
  return changing(`${verb} ${node}`, `Continue with ${node} alone`, '', offer.blocked, (now) =>
    beginWorkflow(now, { workflow: verb, node, leaveBehind: [] }),
  );
}

/** Operators choose by habit, so an action has the same digit in every menu, whichever other actions are available. */
const digits: Readonly<Partial<Record<string, number>>> = {
  show: 1,
  transfer: 2,
  replace: 3,
  remove: 4,
  demote: 5,
  promote: 6,
  upgrade: 7,
  snapshot: 8,
  // These two can share a digit, because both make the controller a member and no controller is offered both.
  join: 9,
  migrate: 9,
};

/** The actions for one controller, including unavailable ones. If there are several of one kind, the first gets the digit. */
function menuOf(state: State, row: MemberRow): readonly MenuItem[] {
  const { id } = row;
  const place = placeOf(state);
  const isMember = row.membership !== 'none';
  const actions: (readonly [kind: string, command: string])[] = [];
  if (place.screen !== 'member' || place.node !== id) actions.push(['show', `member ${id}`]);
  if (row.leads && row.membership === 'voter') actions.push(['transfer', 'transfer']);
  if (isMember && !membersOf(state).some(mayJoin)) actions.push(['replace', `replace ${id}`]);
  for (const offer of offersOf(state)) if (offer.node === id) actions.push([offer.parameters.workflow, offer.id]);
  if (maySnapshot(row)) actions.push(['snapshot', `snapshot ${id}`]);
  const last = Number.MAX_SAFE_INTEGER;
  return actions
    .toSorted(([one], [other]) => (digits[one] ?? last) - (digits[other] ?? last))
    .map(([kind, command], at, sorted) => ({
      command,
      digit: sorted[at - 1]?.[0] === kind ? null : (digits[kind] ?? null),
    }));
}

export function openControllerActions(state: State, id: string): Step<State> {
  const row = membersOf(state).find((each) => each.id === id);
  if (row === undefined) return flashed(state, 'info', `${id} is no longer known.`);
  const items = [...menuOf(state, row), ...processMenuItems(state, id)];
  return items.length === 0 ? flashed(state, 'info', `There are no actions for ${id}.`) : openMenu(state, id, items);
}
