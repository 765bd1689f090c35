/** Escapes the characters that a terminal would obey, or that a reader of YAML would refuse, in the notation of JSON. */

/** `JSON.stringify` and the YAML library escape only the controls of ASCII. */
export const leftUnescaped = /[\u007f-\u009f\u2028\u2029\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069\ufffe\uffff]/g;

const escapeOf = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;

/** For JSON, and for YAML that has such characters only within double quotes. */
export function escapedDocument(text: string): string {
  return text.replace(leftUnescaped, escapeOf);
}

/** For plain text that has to stay in one line. */
export function escapedLine(text: string): string {
  return escapedDocument(text).replace(/\p{Cc}/gu, (character) => JSON.stringify(character).slice(1, -1));
}
