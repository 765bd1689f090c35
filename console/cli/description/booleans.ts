const truths = new Set(['1', 'true', 't', 'yes', 'y', 'on']);
const falsehoods = new Set(['0', 'false', 'f', 'no', 'n', 'off']);

/** Reads the usual spellings of true and false. Undefined for any other text. */
export function booleanOf(given: string): boolean | undefined {
  const word = given.trim().toLowerCase();
  return truths.has(word) ? true : falsehoods.has(word) ? false : undefined;
}
