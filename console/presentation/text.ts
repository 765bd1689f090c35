/**
 * Fits text into terminal cells: measures, cuts and pads it, and removes harmful characters that came over the network.
 * Everything on the screen passes through here, so that no line is wider than planned.
 */

import { eastAsianWidth } from 'get-east-asian-width';
import { boundedCache } from '../../messaging/util/caches.js';
import { asPhrase, type Phrase } from '../../messaging/util/phrase.js';

const ascii = /^[\x20-\x7e]*$/;
/**
 * Characters that must not reach the terminal: controls, line breaks, lone surrogates and marks that change the writing
 * direction.
 */
const harmful = /[\p{Cc}\p{Cs}\u2028\u2029\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu;
/**
 * Invisible characters that only modify or join their neighbours, as in emoji with skin tones or families. Terminals disagree on
 * their width, so they are removed. The zero-width non-joiner of Persian stays, because it has no width anywhere.
 */
const unsettled = /(?!\u200c)[\p{Default_Ignorable_Code_Point}\p{Emoji_Modifier}]/gu;
const withoutWidth = /[\p{Nonspacing_Mark}\p{Enclosing_Mark}\p{Format}]/gu;

export const ellipsis = '…';

/** Replaces control characters, so that a message cannot move the cursor or colour the screen. */
export function harmless(text: string): string {
  return ascii.test(text) ? text : text.replace(harmful, ' ');
}

/** Like `harmless`, but keeps line breaks, tabs and whatever `kept` matches. `kept` must be one capturing group. */
export function harmlessLines(text: string, kept = /([\n\t])/): string {
  return text
    .split(kept)
    .map((part, at) => (at % 2 === 0 ? harmless(part) : part))
    .join('');
}

/** Returns the text as it is displayed, without the characters on whose width terminals disagree. */
export function clean(text: string): string {
  return ascii.test(text) ? text : harmless(text).replace(unsettled, '').normalize('NFC');
}

/** Number of terminal cells for `text`; wide characters take two. */
export function cells(text: string): number {
  if (ascii.test(text)) return text.length;
  const known = widths.get(text);
  if (known !== undefined) return known;
  // Measure each code point instead of each grapheme cluster, because terminals use two cells for `น้ำ`.
  let width = 0;
  for (const character of clean(text).replace(withoutWidth, '')) width += eastAsianWidth(character.codePointAt(0) ?? 0);
  widths.set(text, width);
  return width;
}

/** Caches widths, because the same texts are drawn repeatedly and measuring them is most of the work. */
const widths = boundedCache<string, number>(4_096);

/** Cuts the text to `width` cells and marks the cut with an ellipsis. */
export function cut(text: string, width: number): string {
  if (width <= 0) return '';
  const safe = clean(text);
  if (cells(safe) <= width) return safe;
  if (ascii.test(safe)) return safe.slice(0, width - 1) + ellipsis;
  let kept = '';
  let used = 0;
  for (const { segment } of segmentsOf(safe)) {
    const taken = cells(segment);
    if (used + taken > width - 1) break;
    kept += segment;
    used += taken;
  }
  return kept + ellipsis;
}

/** Cuts a single name in the middle, because names often differ at the end. */
export function cutMiddle(text: string, width: number): string {
  return nameCutter([])(text, width);
}

/**
 * Cuts the names of a list to `width` cells so that they stay distinguishable. Each name keeps the places at which it
 * begins to differ from the others, then the words around those places, and then as much of both ends as fits.
 */
export function cutNames(names: readonly string[], width: number): readonly string[] {
  const cutName = nameCutter(names);
  return names.map((name) => cutName(name, width));
}

/** Like `cutNames`, but cuts one name at a time, because only a few of thousands of names may be shown. */
export function nameCutter(names: readonly string[]): (name: string, width: number) => string {
  let all: readonly (readonly string[])[] | undefined;
  return (name, width) => {
    if (width < 3 || cells(name) <= width) return cut(name, width);
    all ??= names.map((other) => graphemes(clean(other)));
    const letters = graphemes(clean(name));
    const differences = new Set(all.map((other) => letters.findIndex((letter, at) => letter !== other[at])));
    const places = [...differences].filter((at) => at >= 0).sort((a, b) => b - a);
    const ends = letters.map((_, turn) => (turn % 2 === 0 ? letters.length - 1 - turn / 2 : (turn - 1) / 2));
    return keptLetters(letters, [...places, ...places.flatMap((at) => wordAround(letters, at)), ...ends], width);
  };
}

/** Maximum number of letters that are kept on each side of a difference, so that a long word leaves room for the ends. */
const wordReachMax = 5;

/** The indexes of the rest of the word that contains `place`, or that ends just before it. */
function wordAround(letters: readonly string[], place: number): readonly number[] {
  const isInWord = (at: number): boolean => /[\p{L}\p{N}]/u.test(letters[at] ?? '');
  return (isInWord(place) ? [1, -1] : [-1]).flatMap((step) => {
    const near = Array.from({ length: wordReachMax }, (_, distance) => place + step * (distance + 1));
    const end = near.findIndex((at) => !isInWord(at));
    return end === -1 ? near : near.slice(0, end);
  });
}

/** Keeps the letters at the `wanted` indexes, in that order of priority, while they fit. Each gap becomes an ellipsis. */
function keptLetters(letters: readonly string[], wanted: readonly number[], width: number): string {
  const kept = new Set([-1, letters.length]);
  let used = 1;
  for (const at of wanted) {
    // A letter splits its gap in two, shortens it, or closes it.
    const added = cells(letters[at] ?? '') + 1 - Number(kept.has(at - 1)) - Number(kept.has(at + 1));
    if (kept.has(at) || used + added > width) continue;
    kept.add(at);
    used += added;
  }
  return letters.map((letter, at) => (kept.has(at) ? letter : kept.has(at - 1) ? ellipsis : '')).join('');
}

/** Cuts or pads the text to exactly `width` cells. */
export function fitted(text: string, width: number, align: 'left' | 'right' = 'left'): string {
  const shown = cut(text, width);
  const space = ' '.repeat(Math.max(0, width - cells(shown)));
  return align === 'left' ? shown + space : space + shown;
}

/** Wraps text into lines of at most `width` cells, between words if possible. */
export function wrap(text: string, width: number): readonly string[] {
  if (width <= 0) return [];
  const lines: string[] = [];
  let line = '';
  for (const word of clean(text).split(' ')) {
    const joined = line === '' ? word : `${line} ${word}`;
    if (cells(joined) <= width) {
      line = joined;
      continue;
    }
    if (line !== '') lines.push(line);
    const pieces = breakWord(word, width);
    lines.push(...pieces.slice(0, -1));
    line = pieces.at(-1) ?? '';
  }
  if (line !== '' || lines.length === 0) lines.push(line);
  return lines;
}

/** Breaks a text into pieces of at most `width` cells, and keeps every space. */
export function breakWord(word: string, width: number): readonly string[] {
  if (cells(word) <= width) return [word];
  const pieces: string[] = [];
  let piece = '';
  for (const { segment } of segmentsOf(word)) {
    if (cells(piece) + cells(segment) > width && piece !== '') {
      pieces.push(piece);
      piece = '';
    }
    if (cells(segment) <= width) piece += segment;
  }
  return [...pieces, piece];
}

/** Created on first use, because creating it takes about 10 ms. */
let segmenter: Intl.Segmenter | undefined;

function segmentsOf(text: string): Intl.Segments {
  segmenter ??= new Intl.Segmenter(undefined, { granularity: 'grapheme' });
  return segmenter.segment(text);
}

/** Splits text into the characters that a reader sees. */
export function graphemes(text: string): readonly string[] {
  if (ascii.test(text)) return [...text];
  return Array.from(segmentsOf(text), (part) => part.segment);
}

/**
 * Wraps a phrase. A volatile value can move the line breaks, so all lines share one stable text, and a screen reader
 * gets either all of the old lines or all of the new ones.
 */
export function wrapPhrase(phrase: string | Phrase, width: number): readonly Phrase[] {
  const { text, stableText } = asPhrase(phrase);
  const lines = wrap(text, width);
  return lines.map((line, index) => ({
    text: line,
    stableText: stableText === undefined ? undefined : `${index}/${lines.length} ${stableText}`,
  }));
}
