/** Shortens two versions of a long line to the places at which they differ. A config's value may have 240 KiB. Pure. */
import { diffChars } from 'diff';
import { rowsOf } from '../../messaging/rules/model/line-diff.js';
import { plural } from '../../messaging/util/words.js';
import { shortened } from '../../messaging/wire/kinds/document.js';

/** A value up to this length is shown whole. */
export const lineLengthMax = 160;
const placeLengthMax = 1_000;
const contextLength = 20;
/** The search by characters takes quadratic time. After more edits than this, words are compared instead. */
const editsMax = 100;

interface Piece {
  readonly mark: ' ' | '-' | '+';
  text: string;
}

export function cutWithCount(text: string, lengthMax: number): string {
  const shown = shortened(text, lengthMax);
  return shown === text ? text : `${shown} (${plural(text.length - shown.length + 1, 'more character')})`;
}

/** An ellipsis without a count stands only for text that both versions have. */
export function changedPlaces(before: string, after: string): readonly [string, string] {
  if (Math.max(before.length, after.length) <= lineLengthMax) return [before, after];
  const pieces = piecesOf(before, after).map(({ mark, text }, at, all) => {
    if (mark !== ' ') return { mark, text: cutWithCount(text, placeLengthMax) };
    if (text.length <= 3 * contextLength) return { mark, text };
    const [head, tail] = [
      at === 0 ? '' : text.slice(0, contextLength),
      at === all.length - 1 ? '' : text.slice(-contextLength),
    ];
    return { mark, text: `${head}…${tail}`.toWellFormed() };
  });
  const without = (other: Piece['mark']): string =>
    pieces.flatMap(({ mark, text }) => (mark === other ? [] : text)).join('');
  return [without('+'), without('-')];
}

function piecesOf(before: string, after: string): readonly Piece[] {
  const exact = diffChars(before, after, { maxEditLength: editsMax });
  if (exact !== undefined)
    return exact.map(({ added, removed, value }) => ({ mark: added ? '+' : removed ? '-' : ' ', text: value }));
  const wordsOf = (text: string): readonly string[] => text.match(/[^\s,;]{1,64}[\s,;]*|[\s,;]+/gu) ?? [];
  const pieces: Piece[] = [];
  for (const { mark, line } of rowsOf(wordsOf(before), wordsOf(after))) {
    const last = pieces.at(-1);
    if (last?.mark === mark) last.text += line;
    else pieces.push({ mark, text: line });
  }
  return pieces;
}
