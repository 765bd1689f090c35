/** Two searches: the filter `/` keeps rows that contain each word, the palette `:` ranks fuzzy matches. */

import { type Labels, type Selector, selectorIn } from '../../../../messaging/rules/model/selector.js';

/** Splits a filter into selectors, such as `site=berlin`, `#edge` or `site in (a,b)`, and plain words. */
export function splitFilter(filter: string): {
  readonly selectors: readonly string[];
  readonly words: readonly string[];
} {
  const terms = filter.match(/\S+\s+(?:not)?in\s*\([^)]*\)\S*|\S+/gu) ?? [];
  const { selectors = [], words = [] } = Object.groupBy(terms, (term) =>
    selectorIn(term) === null ? 'words' : 'selectors',
  );
  return { selectors, words };
}

export function parsedSelectors(selectors: readonly string[]): readonly Selector[] {
  return selectors.flatMap((text) => selectorIn(text) ?? []);
}

/** The entities that all selectors match. */
export function selected<Row extends Labels>(entities: readonly Row[], selectors: readonly string[]): readonly Row[] {
  const tests = parsedSelectors(selectors);
  return tests.length === 0 ? entities : entities.filter((entity) => tests.every((test) => test(entity)));
}

/**
 * Builds a case-insensitive test for a filter. The text must contain every word, and must not contain a word that is
 * prefixed with `!`. Returns null for an empty filter.
 */
export function matcher(filter: string): ((text: string) => boolean) | null {
  const words = filter
    .toLowerCase()
    .split(/\s+/u)
    .filter((word) => word !== '' && word !== '!');
  if (words.length === 0) return null;
  const tests = words.map((word) =>
    word.startsWith('!') ? { not: true, part: word.slice(1) } : { not: false, part: word },
  );
  return (text) => {
    const lower = text.toLowerCase();
    return tests.every((test) => lower.includes(test.part) !== test.not);
  };
}

/** The beginning of a word or number. */
const wordStart = /(?<![\p{L}\p{N}])|(?<=\p{L})(?=\p{N})/gu;

/**
 * Rates how well `query` matches `text`. The letters must appear in order, each at the beginning of a word or number or right
 * after the one before, so `trn2` and `tr2` find `transfer n2`. Higher is better; null: no match.
 */
export function fuzzyScore(query: string, text: string): number | null {
  const wanted = [...query.toLowerCase().replace(/\s+/gu, '')];
  const lower = text.toLowerCase();
  const starts = new Set(Array.from(lower.matchAll(wordStart), ({ index }) => index));
  // Maps the position of the last matched letter to the best score so far, ordered from left to right.
  let best = new Map<number, number>([[-1, 0]]);
  for (const letter of wanted) {
    const next = new Map<number, number>();
    const earlier = [...best];
    let passed = 0;
    let bestPassed = Number.NEGATIVE_INFINITY;
    for (let at = lower.indexOf(letter); at !== -1; at = lower.indexOf(letter, at + 1)) {
      for (; (earlier[passed]?.[0] ?? at) < at; passed += 1)
        bestPassed = Math.max(bestPassed, earlier[passed]?.[1] ?? 0);
      const asWord = starts.has(at) ? bestPassed + 2 : Number.NEGATIVE_INFINITY;
      const asNext = at === 0 ? Number.NEGATIVE_INFINITY : (best.get(at - 1) ?? Number.NEGATIVE_INFINITY) + 3;
      const gained = Math.max(asWord, asNext) - at / 1_000;
      if (gained > Number.NEGATIVE_INFINITY) next.set(at, gained);
    }
    if (next.size === 0) return null;
    best = next;
  }
  return Math.max(...best.values()) - lower.length / 10_000;
}

/** Matching items, best first. An empty query keeps all items in their order. */
export function rank<Item>(query: string, items: readonly Item[], textOf: (item: Item) => string): readonly Item[] {
  if (query.trim() === '') return items;
  return items
    .map((item, order) => ({ item, order, score: fuzzyScore(query, textOf(item)) }))
    .filter((each): each is typeof each & { score: number } => each.score !== null)
    .sort((a, b) => b.score - a.score || a.order - b.order)
    .map((each) => each.item);
}
