/**
 * Writes values as JSON and YAML that all parsers read in the same way, and that are safe to print on a terminal.
 * Control characters and marks that change the writing direction are escaped.
 */
import { Document, type ScalarTag, visit } from 'yaml';
import { escapedDocument, leftUnescaped } from '../../../messaging/util/escapes.js';
import { inTypographicQuotes } from '../yaml/yaml-checks.js';

export function toJson(value: unknown, indent?: number): string {
  return escapedDocument(JSON.stringify(value, null, indent));
}

/** Writes `1e-7` as `1.0e-7`, because YAML 1.1 parsers read the former as a string. */
const withExponent: ScalarTag = {
  tag: 'tag:yaml.org,2002:float',
  default: true,
  identify: (value) => typeof value === 'number' && /^-?\de/.test(String(value)),
  test: /^-?\d\.0e[+-]\d+$/,
  resolve: Number,
  stringify: ({ value }) => String(value).replace('e', '.0e'),
};

/**
 * Quotes strings such as `yes`, `NO` and `12:30`, which YAML 1.1 parsers read as booleans and numbers. Repeated objects
 * are written in full, because not every parser supports aliases.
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
 * Whether a string must be double-quoted, which is the only style that allows escapes. It is also true for these
 * strings, which the library would leave unquoted: `=`, which has its own type in YAML 1.1; a line with a tab, which
 * PyYAML rejects; and lines of only spaces, which a block scalar loses.
 */
function needsDoubleQuotes(text: string): boolean {
  const isBlank = text !== '' && text.trim() === '';
  const hasTab = text.includes('\t') && !text.includes('\n');
  return text === '=' || isBlank || hasTab || text.search(leftUnescaped) >= 0 || inTypographicQuotes.test(text);
}
