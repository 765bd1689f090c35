/**
 * Formats the text that must be typed to confirm a change. Several words are quoted, so that their end is clear without
 * colour.
 */
export function quotedConfirmation(words: string): string {
  return words.includes(' ') ? `"${words}"` : words;
}
