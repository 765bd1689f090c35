/**
 * Writes values as JSON and YAML that every reader understands in the same way, and that a terminal shows as text: control
 * characters and marks that change the writing direction are escaped.
 */
import { Document, visit } from 'yaml';

/** Both libraries escape only the controls of ASCII. */
const unescaped = /[\u007f-\u009f\u2028\u2029\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/g;

function escaped(text: string): string {
  return text.replace(unescaped, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

export function toJson(value: unknown, indent?: number): string {
  return escaped(JSON.stringify(value, null, indent));
}

/**
 * Quotes texts such as `yes`, `NO` and `12:30`, which readers of YAML 1.1 take for booleans and numbers. Repeated objects are
 * written in full, because not every reader understands aliases.
 */
export function toYaml(value: unknown): string {
  const document = new Document(value, { aliasDuplicateObjects: false, compat: 'yaml-1.1' });
  visit(document, {
    Scalar(_key, node) {
      // Only double quotes allow escapes. In YAML 1.1, `=` has a type of its own, which the library does not know.
      if (typeof node.value === 'string' && (node.value === '=' || node.value.search(unescaped) >= 0))
        node.type = 'QUOTE_DOUBLE';
    },
  });
  return escaped(document.toString());
}
