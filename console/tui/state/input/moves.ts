/** Handles the keys that scroll a text or edit a line. */
import type { Action } from '../../key-bindings.js';
import { scrollMax } from '../limits.js';
import type { State } from '../state.js';
import { type Edit, edit, insert, type TextInput } from './text-input.js';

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

const edits: Partial<Record<Action, Edit>> = {
  left: 'left',
  right: 'right',
  home: 'home',
  end: 'end',
  erase: 'erase',
  'erase-next': 'erase-next',
  'erase-word': 'erase-word',
  'erase-all': 'erase-all',
};

/** The line after an editing key or typed text; null if the key was neither. */
export function edited(input: TextInput, action: Action | null, text: string): TextInput | null {
  const how = action === null ? undefined : edits[action];
  if (how !== undefined) return edit(input, how);
  return action === null && text !== '' ? insert(input, text) : null;
}
