/** Measures parsed JSON, for queues and lists whose items range from a hundred bytes to hundreds of kilobytes. */

export function jsonBytes(value: unknown): number {
  return Buffer.byteLength(JSON.stringify(value) ?? '');
}

const measured = new WeakMap<object, number>();

/**
 * Returns the first items, up to both limits. The first item is always included. Items must be immutable, because each
 * is measured only once.
 */
export function firstWithin<Item extends object>(items: readonly Item[], countMax: number, bytesMax: number): Item[] {
  const taken: Item[] = [];
  let bytes = 0;
  for (const item of items) {
    if (taken.length >= countMax) break;
    if (!measured.has(item)) measured.set(item, jsonBytes(item));
    bytes += measured.get(item) ?? 0;
    if (bytes > bytesMax && taken.length > 0) break;
    taken.push(item);
  }
  return taken;
}

/** Reads items until they have `bytesMax` in total. */
export function upTo<Item>(bytesMax: number, items: Iterable<Item>, bytesOf: (item: Item) => number): Item[] {
  const taken: Item[] = [];
  let bytes = 0;
  for (const item of items) {
    taken.push(item);
    bytes += bytesOf(item);
    if (bytes >= bytesMax) break;
  }
  return taken;
}
