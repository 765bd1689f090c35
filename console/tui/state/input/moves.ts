/** Handles the keys that scroll a text or edit a line. */
import type { Action } from '../../key-bindings.js';
import { bodyRows } from '../layout.js';
import { scrollMax } from '../limits.js';
import type { Overlay } from '../overlays.js';
import { type State, withDialog } from '../state.js';
import { edit, edits, insert, type TextInput } from './text-input.js';

/** Number of lines that an action scrolls in a text with `height` visible lines; null: the action does not scroll. */
export function stride(action: Action | null, height: number): number | null {
  switch (action) {
    case 'down':
      return 1;
    case 'up':
      return -1;
    case 'first':
      return Number.NEGATIVE_INFINITY;
    case 'last':
      return Number.POSITIVE_INFINITY;
    case 'page-down':
      return height;
    case 'page-up':
      return -height;
    case 'half-down':
      return Math.ceil(height / 2);
    case 'half-up':
      return -Math.ceil(height / 2);
    default:
      return null;
  }
}

/** The first visible line after scrolling. `top` may be past the last page, so the move starts from the line shown. */
export function scrolled({ lastPageTop }: State, top: number, by: number): number {
  return Math.max(0, Math.min(scrollMax, Math.min(top, lastPageTop) + by));
}

/** The line after an editing key or typed text; null if the key was neither. */
export function edited(input: TextInput, action: Action | null, text: string): TextInput | null {
  const how = edits.find((each) => each === action);
  if (how !== undefined) return edit(input, how);
  return action === null && text !== '' ? insert(input, text) : null;
}

type Dialog = Extract<Overlay, { top: number; input: TextInput }>;

/** Scrolls a dialog, or edits its confirmation while it asks for one. */
export function inDialog(state: State, dialog: Dialog, action: Action | null, text: string, asks: boolean): State {
  const by = stride(action, bodyRows(state) - 4);
  if (by !== null) return withDialog(state, dialog, { top: scrolled(state, dialog.top, by) });
  const input = asks ? edited(dialog.input, action, text) : null;
  return input === null ? state : withDialog(state, dialog, { input });
}
