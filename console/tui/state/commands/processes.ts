/** Commands that kill, start and reset the processes that were handed to the console. */
import { leaderOf } from '../../../../messaging/rules/health/judge/members.js';
import { confirmationFor } from '../../../presentation/confirmation.js';
import type { Action } from '../../key-bindings.js';
import { withheldBy } from '../actions/offers.js';
import { edited } from '../input/moves.js';
import { flash, flashed, unconfirmed } from '../input/navigation.js';
import { emptyInput } from '../input/text-input.js';
import type { MessageOf, Step } from '../messages.js';
import type { MenuItem, ProcessOverlay } from '../overlays.js';
import { findProcess, type ProcessAction, type ProcessRequest } from '../processes.js';
import { paletteHint, type State, withView } from '../state.js';
import { type Command, changing, plain } from './command.js';

export function processCommands(state: State): readonly Command[] {
  const leader = leaderOf(state)?.record.status.node;
  return state.processes.flatMap(({ id, kind }) => {
    const blocked = (action: ProcessAction): string | null => processRefusal(state, { action, id });
    const confirmed = (action: ProcessOverlay['action'], title: string, words: string): Command =>
      changing(`${action} ${id}`, title, words, blocked(action), (now) => [
        withView(now, { overlay: { kind: 'process', action, id, input: emptyInput } }),
        [],
      ]);
    const start = plain(`start ${id}`, `Start ${id} again`, 'restart', (now) => request(now, { action: 'start', id }));
    return [
      confirmed('kill', `Kill ${id}${id === leader ? ', the leader' : ''}`, 'stop crash'),
      { ...start, blocked: blocked('start') },
      ...(kind === 'controller' ? [confirmed('reset', `Reset ${id} to a blank controller`, 'wipe')] : []),
    ];
  });
}

export function processMenuItems({ processes }: State, id: string): readonly MenuItem[] {
  const found = findProcess(processes, id);
  if (found === undefined) return [];
  return [found.isRunning ? 'kill' : 'start', 'reset'].map((action) => ({ command: `${action} ${id}`, digit: null }));
}

/** Why the action is not possible now; null if it is. */
function processRefusal(state: State, { action, id }: ProcessRequest): string | null {
  const withheld = withheldBy(state);
  if (withheld !== null) return withheld;
  const isRunning = findProcess(state.processes, id)?.isRunning === true;
  if (action === 'kill') return isRunning ? null : `${id} is not running`;
  if (action === 'start') return isRunning ? `${id} is running` : null;
  const configuration = leaderOf(state)?.raft.configuration;
  if (configuration === undefined) return 'without a leader, it may hold the only copy of the data';
  const isMember = [...configuration.voters, ...configuration.votersOutgoing, ...configuration.learners].includes(id);
  return isMember ? `it is a member; ${paletteHint(state, `remove ${id}`)} first` : null;
}

export function inProcessDialog(state: State, dialog: ProcessOverlay, key: Action | null, text: string): Step<State> {
  const closed = withView(state, { overlay: null });
  if (key === 'back') return [closed, []];
  if (key !== 'enter') {
    const input = edited(dialog.input, key, text);
    return [input === null ? state : withView(state, { overlay: { ...dialog, input } }), []];
  }
  const hint = unconfirmed(state, null, dialog.input.text, confirmationFor(dialog.action, dialog.id));
  if (hint !== null) return hint;
  // The cluster may have changed while the dialog was open.
  const refusal = processRefusal(state, dialog);
  return refusal === null ? request(closed, dialog) : flashed(closed, 'warn', `Nothing was changed: ${refusal}`);
}

function request(state: State, { action, id }: ProcessRequest): Step<State> {
  const verb = { kill: 'Killing', start: 'Starting', reset: 'Resetting' }[action];
  return flashed(state, 'info', `${verb} ${id} ...`, [{ type: 'control-process', action, id }]);
}

export function takeProcessOutcome(state: State, { action, id, outcome }: MessageOf<'process-controlled'>): State {
  if (!outcome.ok) return flash(state, 'bad', outcome.error.message, outcome.error.remedy);
  const sentences = {
    kill: `${id} was killed. ${paletteHint(state, `start ${id}`)} starts it again.`,
    start: `${id} was started.`,
    reset: `${id} is blank. ${paletteHint(state, `join ${id}`)} joins it.`,
  };
  return flash(state, 'ok', sentences[action]);
}
