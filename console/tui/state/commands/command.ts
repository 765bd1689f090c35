/** A command of the palette and the menus. A command that changes the cluster only opens its dialog, which runs the checks first. */
import type { Step } from '../messages.js';
import type { MenuItem } from '../overlays.js';
import { type State, withView } from '../state.js';

export interface Command {
  /** The command in words that can be typed, e.g. `join n4`. */
  readonly id: string;
  readonly title: string;
  /** Additional words for the search. */
  readonly words: string;
  /** Whether the command leads to a change of the cluster. */
  readonly changes: boolean;
  /** The reason why the command is not available; null if it is. */
  readonly blocked: string | null;
  /** Set if the command only explains what is missing, such as `a snapshot`. */
  readonly needs?: string;
  /** Set if the typed operand names nothing: a sentence with the names that resemble it, or empty. */
  readonly similar?: string;
  readonly run: (state: State) => Step<State>;
}

/** The first word of a command. */
export function verbOf(id: string): string {
  return id.split(' ', 1)[0] ?? '';
}

export function plain(id: string, title: string, words: string, run: Command['run']): Command {
  return { id, title, words, changes: false, blocked: null, run };
}

export function changing(
  id: string,
  title: string,
  words: string,
  blocked: string | null,
  run: Command['run'],
): Command {
  return { id, title, words, changes: true, blocked, run };
}

/** As in other programs' menus, an ellipsis marks a command that asks for confirmation before it acts. */
export function shownTitle({ title, changes }: Pick<Command, 'title' | 'changes'>): string {
  return changes ? `${title} ...` : title;
}

export function openMenu(state: State, title: string, items: readonly MenuItem[]): Step<State> {
  return [withView(state, { overlay: { kind: 'menu', title, items, index: 0 } }), []];
}
