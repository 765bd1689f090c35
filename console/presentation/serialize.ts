/**
 * Writes values as JSON and YAML that every reader understands in the same way, and that a terminal shows as text: control
 * characters and marks that change the writing direction are escaped.
 */
import { Document, type ScalarTag, visit } from 'yaml';
import { escapedDocument, leftUnescaped } from '../../messaging/text/escapes.js';
import { inTypographicQuotes } from '../typed-yaml.js';

export function toJson(value: unknown, indent?: number): string {
  return escapedDocument(JSON.stringify(value, null, indent));
}

/** Readers of YAML 1.1 take `1e-7` for a text, and `1.0e-7` for a number. */
const withExponent: ScalarTag = {
  tag: 'tag:yaml.org,2002:float',
  default: true,
  identify: (value) => typeof value === 'number' && /^-?\de/.test(String(value)),
  test: /^-?\d\.0e[+-]\d+$/,
  resolve: Number,
  stringify: ({ value }) => String(value).replace('e', '.0e'),
};

/**
 * Quotes texts such as `yes`, `NO` and `12:30`, which readers of YAML 1.1 take for booleans and numbers. Repeated objects are
 * written in full, because not every reader understands aliases.
 */
export function toYaml(value: unknown): string {
  const document = new Document(value, {
    aliasDuplicateObjects: false,
    compat: 'yaml-1.1',
    customTags: (tags) => [withExponent, ...tags],
  });
  visit(document, {
    Scalar(_key, node) {
      if (typeof node.value === 'string' && needsDoubleQuotes(node.value)) node.type = 'QUOTE_DOUBLE';
    },
  });
  return escapedDocument(document.toString());
}

/**
 * Only double quotes allow escapes. The library would also leave these without quotes: `=`, which has a type of its own in YAML
 * 1.1; a tab within a line, which PyYAML refuses; and lines of nothing but spaces, which a block loses.
 */
function needsDoubleQuotes(text: string): boolean {
  const isBlank = text !== '' && text.trim() === '';
  const hasTab = text.includes('\t') && !text.includes('\n');
  return text === '=' || isBlank || hasTab || text.search(leftUnescaped) >= 0 || inTypographicQuotes.test(text);
}
