/** Adds the escape sequences for a tone to a text (ECMA-48, SGR). */

import { memoized } from '../../../../messaging/util/memoize.js';
import type { Tone } from '../../../presentation/tones.js';
import type { Looks, Theme } from '../../theme.js';

/** `selected`: the text is on the selected row. */
export function paint(text: string, theme: Theme, tone: Tone, selected = false): string {
  if (text === '') return '';
  const { open, close } = sequencesFor(theme, tone, selected);
  return open + text + close;
}

interface Sequences {
  readonly open: string;
  readonly close: string;
}

/** Caches the sequences, because every line of a frame needs them. */
const madeFor = memoized((_theme: Theme) => new Map<string, Sequences>());

function sequencesFor(theme: Theme, tone: Tone, selected: boolean): Sequences {
  return madeFor(theme).getOrInsertComputed(`${tone} ${selected}`, () =>
    sequencesOf(selected ? onSelection(theme, tone) : theme[tone]),
  );
}

/** On an inverted row each colour would become a background, so the whole row uses one style. */
function onSelection(theme: Theme, tone: Tone): Looks {
  return theme.selected.inverse === true ? theme.selected : { ...theme.selected, ...theme[tone] };
}

type Code = readonly [on: string | number, off: number];

function sequencesOf({ inverse, underline, bold, backgroundColor, color, dimColor }: Looks): Sequences {
  const codes: readonly Code[] = [
    ...(inverse === true ? [[7, 27] as const] : []),
    ...(underline === true ? [[4, 24] as const] : []),
    ...(bold === true ? [[1, 22] as const] : []),
    ...(backgroundColor === undefined ? [] : [[colorCode(backgroundColor, 40), 49] as const]),
    ...(color === undefined ? [] : [[colorCode(color, 30), 39] as const]),
    ...(dimColor === true ? [[2, 22] as const] : []),
  ];
  const written = (code: string | number): string => `\u001b[${code}m`;
  return {
    open: codes.map(([on]) => written(on)).join(''),
    close: codes.map(([, off]) => written(off)).join(''),
  };
}

/** The terminal's own colours in the order of their codes. */
const named = ['black', 'red', 'green', 'yellow', 'blue', 'magenta', 'cyan', 'white'];

/**
 * Code for `#rrggbb`, `ansi256(index)` or the name of one of the sixteen colours. `first` is the code of black: 30 for text, 40
 * for backgrounds.
 */
function colorCode(color: string, first: 30 | 40): string | number {
  if (color.startsWith('#')) {
    const parts = [1, 3, 5].map((at) => Number.parseInt(color.slice(at, at + 2), 16));
    return `${first + 8};2;${parts.join(';')}`;
  }
  const index = /^ansi256\((\d+)\)$/u.exec(color)?.[1];
  if (index !== undefined) return `${first + 8};5;${index}`;
  if (color === 'gray') return first + 60;
  const place = named.indexOf(color.replace(/Bright$/u, ''));
  return first + place + (color.endsWith('Bright') ? 60 : 0);
}
