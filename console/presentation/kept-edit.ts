/** What an operator is told about an edit that was not stored. */

import { basename } from 'node:path';
import { shellWord } from '../../messaging/util/shell-word.js';
import type { WireError } from '../../messaging/wire/errors.js';
import { wrap } from './text.js';

export const editFileName = (kind: string, id: string | undefined): string =>
  id === undefined ? `new-${kind}.yaml` : `${kind}-${id}.yaml`;

const isOfNewEntity = (path: string): boolean => basename(path).startsWith('new-');

/** `apply` would replace an existing entity that has the name of the new one. */
export const submitCommand = (path: string): string =>
  `quorate ${isOfNewEntity(path) ? 'model create' : 'apply'} -f ${shellWord(path)}`;

export function keptEditText(path: string): string {
  const kept = `Your edit is kept in a file. To submit it: \`${submitCommand(path)}\`.`;
  if (isOfNewEntity(path)) return kept;
  return `${kept} If the entity has a newer version, as after an undo, compare them with \`quorate diff -f ${shellWord(path)}\`, and apply with --overwrite.`;
}

/** The name of the edited text in the console's errors. */
export const editedTextName = 'what you wrote';

const noteMark = '#> ';
const noteWidth = 76;

/** Puts an error above the text, as a comment. A line number in the error counts that comment too. */
export function withErrorNote(text: string, { message, remedy }: WireError): string {
  const [place = '', line] = new RegExp(`^${editedTextName}:(\\d+): `).exec(message) ?? [];
  const advice = 'Correct it and save, or leave the file unchanged to give up.';
  const body = [message.slice(place.length), remedy, advice].flatMap((each) => wrap(each, noteWidth));
  const where = line === undefined ? '' : ` because of line ${Number(line) + body.length + 1}`;
  return [`This edit was not stored${where}:`, ...body].map((each) => `${noteMark}${each}\n`).join('') + text;
}

export function withoutErrorNote(text: string): string {
  return text.replace(/^(?:#>.*\n)+/, '');
}
