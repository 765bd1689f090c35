/** Asks for the words that confirm a change. Several words are quoted, so that it is clear without colour where they end. */
export function quotedConfirmation(words: string): string {
  return words.includes(' ') ? `"${words}"` : words;
}
