/**
 * Texts with a value that changes constantly, such as an age or the position of the model. The console compares their
 * stable form, so that a screen reader does not repeat a line in which only that value has changed.
 */

export interface Phrase {
  readonly text: string;
  /** The text without its volatile value. It is compared, and never shown. Default: `text`. */
  readonly stableText?: string | undefined;
}

/** A phrase that contains a volatile value. `compose` puts the value into the text. */
export function volatile(value: string, compose = (shown: string): string => shown): Phrase {
  // The placeholder ensures that a value which appears or disappears counts as a change.
  return { text: compose(value), stableText: compose(value === '' ? '' : '…') };
}

export function asPhrase(given: string | Phrase): Phrase {
  return typeof given === 'string' ? { text: given } : given;
}

export function joinPhrases(parts: readonly (string | Phrase)[], separator = ''): Phrase {
  const phrases = parts.map(asPhrase);
  const text = phrases.map((each) => each.text).join(separator);
  if (phrases.every((each) => each.stableText === undefined)) return { text };
  return { text, stableText: phrases.map((each) => each.stableText ?? each.text).join(separator) };
}
