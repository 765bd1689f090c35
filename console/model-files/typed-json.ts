/** Finds duplicate keys in JSON. `JSON.parse` silently keeps the last value of a duplicate key. */

const tokens = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|[{}]/g;

/**
 * Returns the first key that occurs twice in one object, with its line, or null if there is none. `text` must be valid
 * JSON.
 */
export function repeatedJsonKey(text: string): { readonly key: string; readonly line: number } | null {
  const open: Set<string>[] = [];
  for (const { 0: token, 1: quoted, 2: colon, index } of text.matchAll(tokens)) {
    if (token === '{') open.push(new Set());
    else if (token === '}') open.pop();
    if (quoted === undefined || colon === undefined) continue;
    const key: string = quoted.includes('\\') ? JSON.parse(quoted) : quoted.slice(1, -1);
    if (open.at(-1)?.has(key) === true) return { key, line: text.slice(0, index).split('\n').length };
    open.at(-1)?.add(key);
  }
  return null;
}
