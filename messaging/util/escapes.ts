/** Uses JSON escapes for characters that a terminal would interpret as controls, or that a YAML parser would reject. */

/**
 * The unsafe characters that `JSON.stringify` and the YAML library leave unescaped. They escape only ASCII control
 * characters.
 */
export const leftUnescaped = /[\u007f-\u009f\u2028\u2029\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069\ufffe\uffff]/g;

const escapeOf = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;

/** Escapes a JSON document, or a YAML document that has such characters only within double quotes. */
export function escapedDocument(text: string): string {
  return text.replace(leftUnescaped, escapeOf);
}

/** Escapes plain text, including its line breaks, so that it stays on one line. */
export function escapedLine(text: string): string {
  return escapedDocument(text).replace(/\p{Cc}/gu, (character) => JSON.stringify(character).slice(1, -1));
}

/** Characters that a terminal hides or shows as a space, and a backslash that would look like the escape of one. */
const unseen = /(?! )[\p{C}\p{Z}\p{Default_Ignorable_Code_Point}\p{Emoji_Modifier}]|\\(?=[\\tru]|[^ -~])|·(?= *$)/gu;
const shortEscapes: Readonly<Record<string, string>> = { '\t': '\\t', '\r': '\\r', '\\': '\\\\' };

/** Escapes one line of a text, so that lines which differ also look different. A trailing space is shown as `·`. */
export function visibleLine(line: string): string {
  if (!/[^ -[\]-~]| $/.test(line)) return line;
  const escaped = line.replace(unseen, (each) => shortEscapes[each] ?? each.split('').map(escapeOf).join(''));
  const composed = escaped === escaped.normalize('NFC') ? escaped : escaped.replace(/[^ -~]/g, escapeOf);
  return composed.trimEnd().padEnd(composed.length, '·');
}

// biome-ignore lint/complexity/useRegexLiterals: the compiler's target has no literal with this flag
const emoji = new RegExp('(\\p{RGI_Emoji}+)', 'v');

/** Like {@link visibleLine}, but an emoji stays as it is, although it may contain joiners and selectors. */
export function visibleProse(line: string): string {
  // The final dot keeps a space before an emoji from being marked as trailing.
  return line
    .split(emoji)
    .map((part, at) => (at % 2 === 1 ? part : visibleLine(`${part}.`).slice(0, -1)))
    .join('');
}
