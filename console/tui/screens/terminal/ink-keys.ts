/** Converts keys from Ink to the names in the key table. */

import type { Key } from 'ink';
import { graphemes } from '../../../presentation/text.js';
import type { KeyPress, MousePress } from '../../state/messages.js';

/** The fields of Ink's key events that are used here. */
export type InkKey = Omit<Key, 'super' | 'hyper' | 'capsLock' | 'numLock'>;

/** The pressed keys, by their names in the key table. Fast typing arrives as one text, which becomes one key per character. */
export function keysOf(input: string, key: InkKey): readonly KeyPress[] {
  const named = nameOf(key);
  if (named !== null) return [{ name: named, text: '' }];
  if (key.ctrl) return input === '' ? [] : [{ name: `ctrl-${input}`, text: '' }];
  // Esc followed quickly by a key looks like Alt with that key. The key table does not use Alt, so treat it as two keys.
  const escaped: readonly KeyPress[] = key.meta ? [{ name: 'esc', text: '' }] : [];
  return [...escaped, ...typedKeys(input)];
}

function typedKeys(input: string): readonly KeyPress[] {
  return graphemes(input).flatMap((text): readonly KeyPress[] => {
    if (!/^\p{Cc}/u.test(text)) return [{ name: text === ' ' ? 'space' : text, text }];
    const name = controlName(text);
    return name === null ? [] : [{ name, text: '' }];
  });
}

/** Parses a mouse report (SGR, `[<BUTTON;COLUMN;ROW`, and M when a button is pressed); null for anything else. */
export function mouseOf(input: string): MousePress | 'ignored' | null {
  const [, button, column, row, end] = /^\[<(\d+);(\d+);(\d+)([Mm])$/u.exec(input) ?? [];
  if (button === undefined) return null;
  const pressed = end === 'M' ? mouseButtons[button] : undefined;
  return pressed === undefined ? 'ignored' : { button: pressed, column: Number(column) - 1, row: Number(row) - 1 };
}

const mouseButtons: Readonly<Record<string, MousePress['button']>> = {
  '0': 'left',
  '64': 'wheel-up',
  '65': 'wheel-down',
};

/** The key name of a control character that arrived in one chunk with other keys. Ink does not split such chunks. */
function controlName(text: string): string | null {
  const code = text.charCodeAt(0);
  const letter = code >= 1 && code <= 26 ? `ctrl-${String.fromCharCode(code + 96)}` : null;
  return controls[text] ?? letter;
}

const controls: Readonly<Record<string, string>> = {
  '\r': 'enter',
  '\n': 'enter',
  '\t': 'tab',
  '\u001b': 'esc',
  '\u007f': 'backspace',
  '\b': 'backspace',
};

function nameOf(key: InkKey): string | null {
  if (key.upArrow) return 'up';
  if (key.downArrow) return 'down';
  if (key.leftArrow) return 'left';
  if (key.rightArrow) return 'right';
  if (key.pageDown) return 'pagedown';
  if (key.pageUp) return 'pageup';
  if (key.home) return 'home';
  if (key.end) return 'end';
  if (key.return) return 'enter';
  if (key.escape) return 'esc';
  if (key.tab) return key.shift ? 'shift-tab' : 'tab';
  if (key.backspace) return 'backspace';
  if (key.delete) return 'delete';
  return null;
}
