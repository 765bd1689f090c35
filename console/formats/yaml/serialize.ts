/**
 * Writes values as JSON and YAML that all parsers read in the same way, and that are safe to print on a terminal.
 * Control characters and marks that change the writing direction are escaped.
 */
import { Document, isNode, parseDocument, type Scalar, type ScalarTag, visit } from 'yaml';
import { escapedDocument, leftUnescaped } from '../../../messaging/util/escapes.js';
import { inTypographicQuotes } from './yaml-checks.js';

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

/** No line is folded, so a line that is added to a text in an editor stays a line of its own. */
const unfolded = { lineWidth: 0, blockQuote: 'literal', doubleQuotedMinMultiLineLength: Infinity } as const;

/** Texts that need no reading back. Most entities have no others, and reading doubles the time of an export. */
const simpleText = /^[\w#@][\w.:/@-]*$/;

/**
 * Quotes strings such as `yes`, `NO` and `12:30`, which YAML 1.1 parsers read as booleans and numbers. Repeated objects
 * are written in full, because not every parser supports aliases.
 */
export function toYaml(value: unknown): string {
  return documentText(
    new Document(value, {
      aliasDuplicateObjects: false,
      compat: 'yaml-1.1',
      customTags: (tags) => [withExponent, ...tags],
    }),
  );
}

/** Writes a document and reads it back. Each text that comes back changed is written in double quotes instead. */
export function documentText(document: Document): string {
  const scalars = scalarsOf(document);
  const texts = scalars.filter((node): node is Scalar<string> => typeof node.value === 'string');
  const write = (quoted: readonly Scalar[], doubleQuotedAsJSON: boolean): string => {
    for (const node of quoted) node.type = 'QUOTE_DOUBLE';
    return escapedDocument(document.toString({ ...unfolded, doubleQuotedAsJSON }));
  };
  const changedIn = (written: string): readonly Scalar[] => {
    const parsed = parseDocument(written, { schema: 'failsafe', uniqueKeys: false });
    const read = scalarsOf(parsed);
    if (parsed.errors.length > 0 || read.length !== scalars.length) return texts;
    return scalars.filter(({ value }, at) => typeof value === 'string' && value !== read[at]?.value);
  };
  // A value that was parsed has a style already, which is its author's.
  const first = write(
    texts.filter(({ type, value }) => type === undefined && needsDoubleQuotes(value)),
    false,
  );
  const changed = texts.every(({ value }) => simpleText.test(value)) ? [] : changedIn(first);
  if (changed.length === 0) return first;
  const second = write(changed, true);
  return changedIn(second).length === 0 ? second : write(texts, true);
}

/** `setIn` and `addIn` store plain values, in which `visit` finds no scalars to compare with those that are read back. */
export function wrapPlainValues(document: Document): void {
  const wrapped = (value: unknown): unknown => (value == null || isNode(value) ? value : document.createNode(value));
  visit(document, {
    Pair(_key, pair) {
      pair.key = wrapped(pair.key);
      pair.value = wrapped(pair.value);
    },
    Seq(_key, list) {
      list.items = list.items.map(wrapped);
    },
  });
}

function scalarsOf(document: Document): readonly Scalar[] {
  const scalars: Scalar[] = [];
  visit(document, { Scalar: (_key, node) => void scalars.push(node) });
  return scalars;
}

/**
 * Whether a string must be double-quoted, which is the only style that allows escapes. It is also true for these
 * strings, which the library would leave unquoted: `=` and `<<`, which have types in YAML 1.1; a line with a tab, which
 * PyYAML rejects; a block that begins with a tab, which libyaml rejects; and lines of only spaces, which a block
 * scalar loses.
 */
function needsDoubleQuotes(text: string): boolean {
  const isBlank = text !== '' && text.trim() === '';
  const hasTab = (text.includes('\t') && !text.includes('\n')) || /^\n*\t/.test(text);
  return (
    text === '=' ||
    text === '<<' ||
    isBlank ||
    hasTab ||
    text.search(leftUnescaped) >= 0 ||
    inTypographicQuotes.test(text)
  );
}
