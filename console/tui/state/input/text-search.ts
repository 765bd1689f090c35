/** The search in a text screen. As in a pager, the text scrolls to a match and keeps its other lines. */

import type { MessageOf } from '../messages.js';
import { type State, withView } from '../state.js';

/** Number of lines that stay visible above a match. */
const contextLines = 2;

export function searchFor(state: State, text: string): State {
  if (text === state.view.search?.text) return state;
  return withView(state, { search: text.trim() === '' ? null : { text, lines: null, current: 0 } });
}

/** A new search scrolls to its first match. A text that changes later does not scroll. */
export function takeMatches(state: State, { text, lines }: MessageOf<'text-searched'>): State {
  const { search } = state.view;
  if (search?.text !== text) return state;
  const current = Math.max(0, Math.min(search.current, lines.length - 1));
  const found = withView(state, { search: { text, lines, current } });
  return search.lines === null ? moveToMatch(found, 0) : found;
}

/** Moves `by` matches forward, and continues at the other end of the text. */
export function moveToMatch(state: State, by: number): State {
  const { search } = state.view;
  if (search?.lines == null || search.lines.length === 0) return state;
  const current = (search.current + by + search.lines.length) % search.lines.length;
  const scroll = Math.max(0, (search.lines[current] ?? 0) - contextLines);
  return withView(state, { search: { ...search, current }, scroll });
}
