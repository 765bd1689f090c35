/** Suggests the nearest valid word: "Did you mean ...". */

import damerauLevenshtein from 'damerau-levenshtein';

/** Maximum edit distance of a suggestion. The distance is also limited to a third of the word's length. */
const slipsMax = 3;

export function didYouMean(given: string, words: readonly string[]): string | undefined {
  const best = nearest(given, words);
  return best === undefined ? undefined : `Did you mean "${best}"?`;
}

export function nearest(given: string, words: readonly string[]): string | undefined {
  const allowed = Math.min(slipsMax, Math.max(1, Math.floor(given.length / 3)));
  let best: { word: string; slips: number } | undefined;
  for (const word of words) {
    const slips = editDistance(given.toLowerCase(), word.toLowerCase());
    if (slips <= allowed && (best === undefined || slips < best.slips)) best = { word, slips };
  }
  return best?.word;
}

/**
 * Counts the insertions, deletions, substitutions and swaps of adjacent characters that turn `a` into `b`. Counts above
 * `slipsMax` are not exact.
 */
export function editDistance(a: string, b: string): number {
  // The library needs memory for the square of the longer length, and a key in a file can be very long.
  return Math.abs(a.length - b.length) > slipsMax ? Infinity : damerauLevenshtein(a, b).steps;
}
