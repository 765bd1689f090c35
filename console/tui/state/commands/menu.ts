/** Menus: lists of commands that are chosen by a digit. */
import type { Step } from '../messages.js';
import type { MenuItem } from '../overlays.js';
import { type State, withView } from '../state.js';

export function openMenu(state: State, title: string, items: readonly MenuItem[]): Step<State> {
  return [withView(state, { overlay: { kind: 'menu', title, items, index: 0 } }), []];
}
