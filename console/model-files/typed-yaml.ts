/**
 * Reads YAML without losing what was typed. Plain YAML turns 0815, 1.10 and 8949020000012345678 into numbers, which
 * print as 815, 1.1 and a rounded number. Here, a value is a number only if the number prints exactly as it was typed;
 * otherwise it stays a string. A field that needs a string can therefore convert the value with `String` and get the
 * original text.
 *
 * The exceptions are the data of a config and a schema, where the types of the fields are unknown. There, 1.0 and 1e-5
 * are numbers, as in JSON.
 */
import {
  Composer,
  type Document,
  type DocumentOptions,
  isAlias,
  isMap,
  isNode,
  isPair,
  isScalar,
  isSeq,
  LineCounter,
  type Node,
  type ParseOptions,
  Parser,
  type Scalar,
  type ScalarTag,
  type SchemaOptions,
  visit,
} from 'yaml';
import { type ErrorCode, QuorateError } from '../../messaging/errors.js';
import { roleInComment } from './yaml-roles.js';

const scalar = (name: string, test: RegExp, resolve: (source: string) => unknown): ScalarTag => ({
  tag: `tag:yaml.org,2002:${name}`,
  default: true,
  test,
  resolve,
});

/**
 * The scalar types that are recognised. Numbers have at most fifteen digits, which a JavaScript number always keeps
 * exactly.
 */
const exactScalars: ScalarTag[] = [
  scalar('null', /^(?:~|null|Null|NULL)?$/, () => null),
  scalar('bool', /^(?:true|false)$/, (source) => source === 'true'),
  scalar('int', /^(?:0|-?[1-9]\d{0,14})$/, Number),
  scalar('float', /^-?(?=[\d.]{3,16}$)(?:0|[1-9]\d*)\.\d*[1-9]$/, Number),
];

const options: ParseOptions & DocumentOptions & SchemaOptions = {
  schema: 'failsafe',
  customTags: exactScalars,
  merge: true,
  // The library's check compares each key with all others, which takes a minute for 30,000 keys. `refuseMisleading`
  // finds duplicate keys with a set instead.
  uniqueKeys: false,
  logLevel: 'silent',
};

/** Maximum number of aliases in a document. It is limited because the library searches all anchors for each alias. */
const aliasesMax = 10_000;

/** A text that is not valid YAML, or that YAML would read differently from what its author probably meant. */
export class YamlProblem extends Error {
  override readonly name = 'YamlProblem';
  readonly line: number;
  readonly remedy: string;

  constructor(line: number, message: string, remedy = 'Correct the line that is named.') {
    super(message);
    this.line = line;
    this.remedy = remedy;
  }
}

export interface YamlDocument {
  readonly value: unknown;
  /** Line of the value at this path of keys, or of the nearest value that contains it. */
  lineOf(path?: readonly string[]): number;
}

export interface YamlOptions {
  /** If true, numbers and booleans are also returned as strings, as they were typed. */
  readonly texts?: boolean;
  /**
   * True if values may begin with `#`, as roles do. YAML reads such a value as a comment unless it is quoted, so an
   * unquoted one is rejected.
   */
  readonly hasRoles?: boolean;
  /** True if a person may have written the text. Typographic quotes around a value are then rejected. */
  readonly isTyped?: boolean;
  /** True if the whole text is part of a config's data. */
  readonly isData?: boolean;
}

/** Reads one document after the other, so that a large file is never held as a tree. @throws YamlProblem */
export function* yamlDocuments(
  text: string,
  { texts = false, hasRoles = false, isTyped = false, isData = false }: YamlOptions = {},
): Generator<YamlDocument> {
  const lines = new LineCounter();
  const lineAt = (offset = 0): number => Math.max(1, lines.linePos(offset).line);
  const reviver = texts ? numbersAsText : undefined;
  const mayHaveData = /data|schema/.test(text);
  let offset = 0;
  try {
    for (const document of new Composer(options).compose(new Parser(lines.addNewLine).parse(text))) {
      offset = document.contents?.range[0] ?? document.range[0];
      const [error] = document.errors;
      if (error !== undefined) {
        const reason = error.code === 'RESOURCE_EXHAUSTION' ? nestedTooDeeply : error.message;
        throw new YamlProblem(lineAt(error.pos[0]), `not valid YAML: ${reason}`, remedyOfSyntax(text, hasRoles));
      }
      refuseMisleading(document, { text: hasRoles ? text : null, isTyped }, lineAt);
      if (isData || (hasRoles && mayHaveData)) readJsonNumbers(document, isData);
      yield { value: document.toJS({ reviver }), lineOf: (path = []) => lineAt(offsetOf(document, path)) };
    }
  } catch (error) {
    if (error instanceof YamlProblem || !(error instanceof Error)) throw error;
    const reason = error instanceof RangeError ? nestedTooDeeply : error.message;
    throw new YamlProblem(lineAt(offset), `the document that begins here cannot be read: ${reason}`);
  }
}

const nestedTooDeeply = 'it is nested too deeply';

function remedyOfSyntax(text: string, hasRoles: boolean): string | undefined {
  if (/^\{.*\}\n\{/m.test(text)) return 'Write a line with `---` between two documents.';
  return hasRoles && /[[,]\s*#|[[,:-]\s*@/.test(text) ? quoteRoles : undefined;
}

/** Reads a text with at most one document that is not empty. @throws YamlProblem */
export function singleYaml(text: string, given: YamlOptions = {}): YamlDocument {
  const [first, second] = [...yamlDocuments(text, given)].filter(({ value }) => value !== null);
  if (second !== undefined)
    throw new YamlProblem(second.lineOf(), 'a second document begins here', 'Remove the line with `---` above it.');
  return first ?? { value: null, lineOf: () => 1 };
}

/** @throws YamlProblem */
export function parseYaml(text: string, given: YamlOptions = {}): unknown {
  return singleYaml(text, given).value;
}

function numbersAsText(_key: unknown, value: unknown): unknown {
  return typeof value === 'number' || typeof value === 'boolean' ? String(value) : value;
}

const jsonNumber = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?$/;

/**
 * Converts plain scalars that are valid JSON numbers into numbers, within a config's data or a schema. A number that is
 * too large to be represented exactly stays a string.
 */
function readJsonNumbers(document: Document.Parsed, isData: boolean): void {
  visit(document, {
    Scalar(key, node, ancestors) {
      const { type, value, tag } = node;
      if (key === 'key' || type !== 'PLAIN' || tag !== undefined || typeof value !== 'string') return;
      if (!jsonNumber.test(value) || Math.abs(Number(value)) > Number.MAX_SAFE_INTEGER) return;
      const isWithin = ancestors
        .slice(0, -1)
        .some(
          (each) => isPair(each) && isScalar(each.key) && (each.key.value === 'data' || each.key.value === 'schema'),
        );
      if (isData || isWithin) node.value = Number(value);
    },
  });
}

function offsetOf(document: Document.Parsed, path: readonly string[]): number {
  let node: unknown = document.contents;
  let offset = document.contents?.range[0];
  for (const key of path) {
    const item = isSeq(node) ? node.items[Number(key)] : undefined;
    if (isMap(item) || isSeq(item) || isScalar(item)) {
      offset = item.range?.[0] ?? offset;
      node = item;
      continue;
    }
    const pair = isMap(node) ? node.items.find((each) => isScalar(each.key) && each.key.value === key) : undefined;
    if (pair === undefined) break;
    offset = isScalar(pair.key) ? pair.key.range?.[0] : offset;
    node = pair.value;
  }
  return offset ?? 0;
}

const quoteRoles =
  'Quote values that begin with # or @, as in ["#public", "@web"]. If it is a comment, write a space after the #.';

const readAsComment = (word: string): string => `YAML reads ${word} as a comment, not as a value`;

/** The supported YAML tags. Others, such as `!!binary` and `!!set`, produce values that JSON cannot represent. */
const knownTag = /^(?:!|tag:yaml\.org,2002:(?:str|int|float|bool|null|map|seq|merge))$/;

/** Matches text in the typographic quotes of a word processor, which YAML treats as ordinary characters. */
export const inTypographicQuotes = /^[“”„‘‚].*[“”‘’]$/su;

/**
 * Rejects duplicate keys, aliases without an anchor, and unknown YAML tags. If `text` is given, it also rejects values
 * that YAML has read as comments.
 */
function refuseMisleading(
  document: Document.Parsed,
  { text, isTyped }: { readonly text: string | null; readonly isTyped: boolean },
  lineAt: (offset?: number) => number,
): void {
  const isJson = (isMap(document.contents) || isSeq(document.contents)) && document.contents.flow === true;
  const anchors = new Map<string, Node>();
  /**
   * Anchors on the values of an entity's tags that no alias refers to. Such an anchor, as in `firm: &co Ltd`, was
   * probably meant as text.
   */
  const unusedOnTags = new Map<string, Node>();
  let aliases = 0;
  const problem = (node: Node, message: string, remedy?: string): YamlProblem =>
    new YamlProblem(lineAt(node.range?.[0]), message, remedy);
  visit(document, {
    Pair(_key, pair) {
      const lost = text === null ? undefined : roleInComment(pair, text);
      if (lost !== undefined) throw new YamlProblem(lineAt(lost.offset), readAsComment(lost.role), quoteRoles);
    },
    Node(key, node, ancestors) {
      if (isAlias(node)) {
        const anchor = anchors.get(node.source);
        aliases += 1;
        unusedOnTags.delete(node.source);
        if (anchor === undefined)
          throw problem(
            node,
            `*${node.source} refers to no anchor in this document`,
            'An anchor is not visible beyond the next `---`: write the value out. Quote a text that begins with *.',
          );
        if (ancestors.includes(anchor)) throw problem(node, `*${node.source} refers to a value that contains it`);
        if (aliases > aliasesMax)
          throw problem(node, `a document may have at most ${aliasesMax} aliases`, 'Split the document.');
        return;
      }
      if (node.anchor !== undefined) anchors.set(node.anchor, node);
      if (node.anchor !== undefined && text !== null && isScalar(node) && node.type === 'PLAIN' && isTag(ancestors))
        unusedOnTags.set(node.anchor, node);
      if (node.tag !== undefined && !knownTag.test(node.tag)) {
        const tag = node.tag.replace('tag:yaml.org,2002:', '!!');
        throw problem(node, `the tag ${tag} is not supported`, 'Remove it, or quote a text that begins with !.');
      }
      if (isScalar(node) && node.type === 'PLAIN') {
        const mistake = mistakeInPlain(node, { isJson, isTyped });
        if (mistake !== undefined) throw problem(node, ...mistake);
        // The library would turn the key `null` into an empty text.
        if (key === 'key') node.value ??= node.source;
      }
      const alone = isMap(node) && node.flow === true ? node.items.find(({ value }) => value === null)?.key : undefined;
      if (isNode(alone))
        throw problem(
          alone,
          `YAML reads ${isScalar(alone) ? JSON.stringify(alone.source) : 'a value in double braces'} as a key without a value`,
          'Write a space after each colon, as in {cost: 5}. Quote a text that contains a comma or braces.',
        );
      const twice = repeatedKey(node);
      if (twice !== undefined)
        throw problem(twice, `the key ${JSON.stringify(twice.toString())} is given twice`, 'Remove one of them.');
      const isValue = key === 'value' || (typeof key === 'number' && !isPair(node));
      const lost = text !== null && isValue ? commentForValue(node, text, isTag(ancestors)) : undefined;
      if (lost !== undefined) throw problem(node, readAsComment(lost), quoteRoles);
    },
  });
  for (const [name, node] of unusedOnTags)
    throw problem(
      node,
      readAsAnchor(name),
      'Quote a text that begins with &. If it is an anchor, remove it: nothing refers to it.',
    );
}

const readAsAnchor = (name: string): string => `YAML reads &${name} as an anchor, not as a value`;

/**
 * Whether the node is in the `tags` map of an entity. The value of such a tag is a string, even if it looks like a
 * number.
 */
function isTag(ancestors: readonly unknown[]): boolean {
  const owner = ancestors.at(-3);
  return isPair(owner) && isScalar(owner.key) && owner.key.value === 'tags';
}

/** The problem and its remedy, if a value without quotes is probably not what its author meant. */
function mistakeInPlain(
  { source = '', anchor }: Scalar,
  { isJson, isTyped }: { readonly isJson: boolean; readonly isTyped: boolean },
): readonly [string, string] | undefined {
  if (source === '' && anchor !== undefined) return [readAsAnchor(anchor), 'Quote a text that begins with &.'];
  if (isJson && /(?:^|\s)\/[/*]/.test(source))
    return ['JSON cannot have comments', 'Remove the comment, or quote the text.'];
  if (isTyped && inTypographicQuotes.test(source))
    return [
      `${source} has typographic quotes, which would become part of the text`,
      'Replace them with straight quotes. To keep them, put straight quotes around them.',
    ];
  return undefined;
}

function repeatedKey(node: Node): Node | undefined {
  const seen = new Set<string>();
  for (const { key } of isMap(node) ? node.items : []) {
    if (!isScalar(key) || key.source === '<<') continue;
    if (seen.has(String(key.value))) return key;
    seen.add(String(key.value));
  }
  return undefined;
}

/** How much text after a value is searched for its comment. */
const commentLengthMax = 300;

/**
 * Matches an indented next line that contains only roles. It does not match a commented-out key, which ends with a
 * colon or has a value.
 */
const rolesInNextLine = /^[ \t]*\n[ \t]+(#[\w.:-]*[\w.-])(?:[ \t,]+[#@][\w.:-]+)*[ \t,]*(?:\n|$)/;

/**
 * Finds a comment that was probably meant as the value or as part of it: `roles: #db`, `name: Room #12`, or `#db`
 * within brackets.
 */
function commentForValue(node: Node, text: string, isText: boolean): string | undefined {
  const [start = 0, end = 0] = node.range ?? [];
  if (isScalar(node)) {
    if (node.type !== 'PLAIN') return undefined;
    const rest = text.slice(end, end + commentLengthMax);
    if (node.source === '') return (/^[ \t]*(#[@"']?[\p{L}\w][^\s,]*)/u.exec(rest) ?? rolesInNextLine.exec(rest))?.[1];
    return isText || typeof node.value === 'string' ? /^[ \t]+(#\d\S*)/.exec(rest)?.[1] : undefined;
  }
  if (isAlias(node) || isMap(node) || node.flow !== true) return undefined;
  return /[[,]\s+(#[\w.:-]+)[ \t]*[,\n]/.exec(text.slice(start, end).replaceAll(/"[^"\n]*"|'[^'\n]*'/g, 'x'))?.[1];
}

/** Converts a YAML problem into an error for the operator. `where` names the file. */
export function yamlError(error: unknown, text: string, where: string, code: ErrorCode = 'invalid-config'): unknown {
  const problem =
    error instanceof YamlProblem
      ? new QuorateError(code, `${where}:${error.line}: ${error.message}`, { remedy: error.remedy })
      : error;
  return invisibleCause(text, where, code) ?? problem;
}

/**
 * A reviver for `JSON.parse` that preserves what was typed, as this module does for YAML: a number that would lose
 * digits stays a string.
 */
export function exactNumber(_key: string, value: unknown, from?: { readonly source?: string }): unknown {
  return typeof value === 'number' && String(value) !== from?.source ? (from?.source ?? value) : value;
}

/**
 * Returns an error about a no-break space, which is the likely cause when a text was rejected. Such spaces come from
 * web pages and word processors, and look like ordinary spaces, but YAML does not treat them as whitespace. Returns
 * null if there is none in a position where it would matter.
 */
export function invisibleCause(text: string, where: string, code: ErrorCode = 'invalid-config'): QuorateError | null {
  const line = text.split('\n').findIndex((each) => /^[\s-]*\u00a0|^[^:#]*:\u00a0|\u00a0$/u.test(each));
  if (line < 0) return null;
  return new QuorateError(code, `${where}:${line + 1}: this is a no-break space, but YAML needs an ordinary one`, {
    remedy:
      'Replace it with a space: it looks the same, and comes with text that is copied from a web page or a document.',
  });
}
