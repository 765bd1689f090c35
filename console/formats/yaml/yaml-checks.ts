/** Finds the places where YAML would read a document differently from what its author probably meant. */
import {
  type Alias,
  type Document,
  isAlias,
  isCollection,
  isMap,
  isNode,
  isPair,
  isScalar,
  isSeq,
  type Node,
  type Scalar,
  visit,
} from 'yaml';
import { roleInComment } from './yaml-roles.js';

/** Maximum number of aliases in a document. It is limited because the library searches all anchors for each alias. */
const aliasesMax = 10_000;
/** Maximum size of all that the aliases of a document stand for. Nested aliases can make it grow exponentially. */
const aliasedBytesMax = 64 * 1024 * 1024;
/** The size that is assumed for a node, in addition to its text. */
const nodeBytes = 32;

/** A text that is not valid YAML, or that YAML would read differently from what its author probably meant. */
export class YamlProblem extends Error {
  override readonly name = 'YamlProblem';
  readonly line: number;
  readonly remedy: string;
  /** Whether the text is not YAML at all. */
  readonly isSyntax: boolean;

  constructor(line: number, message: string, remedy = 'Correct the line that is named.', isSyntax = false) {
    super(message);
    this.line = line;
    this.remedy = remedy;
    this.isSyntax = isSyntax;
  }
}

export interface YamlWarning {
  readonly line: number;
  readonly message: string;
}

export interface CheckedDocument {
  /** The node that each alias stands for. */
  readonly aliased: ReadonlyMap<Alias, Node>;
  /** Values that look like mistakes, but that YAML reads in only one way. */
  readonly warnings: readonly YamlWarning[];
}

export const quoteRoles =
  'Quote values that begin with # or @, as in ["#public", "@web"]. If it is a comment, write a space after the #.';

const quoteText = 'Quote the whole value. If it is a comment, write a space after the #, or move it to its own line.';

const readAsComment = (word: string): string => `YAML reads ${word} as a comment, not as a value`;

/** The supported YAML tags. Others, such as `!!binary` and `!!set`, produce values that JSON cannot represent. */
const knownTag = /^tag:yaml\.org,2002:(?:str|int|float|bool|null|map|seq|merge)$/;

/** Matches text in the typographic quotes of a word processor, which YAML treats as ordinary characters. */
export const inTypographicQuotes = /^[“”„‘‚].*[“”‘’]$/su;

/**
 * Rejects duplicate keys, aliases without an anchor, unknown YAML tags, and values of entities that YAML has read as comments.
 * @param hasRoles whether the text has entities, in which a word that begins with `#` is a common value
 * @throws YamlProblem
 */
export function checkDocument(
  document: Document.Parsed,
  text: string,
  hasRoles: boolean,
  lineAt: (offset?: number) => number,
): CheckedDocument {
  const isJson = isCollection(document.contents) && document.contents.flow === true;
  const aliases = new Aliases();
  const anchored: Scalar[] = [];
  const warnings: YamlWarning[] = [];
  const problem = (node: Node, message: string, remedy?: string): YamlProblem =>
    new YamlProblem(lineAt(node.range?.[0]), message, remedy);
  const warn = (node: Node, message: string): void => void warnings.push({ line: lineAt(node.range?.[0]), message });
  visit(document, {
    Pair(_key, pair) {
      const lost = hasRoles ? roleInComment(pair, text) : undefined;
      if (lost !== undefined) throw new YamlProblem(lineAt(lost.offset), readAsComment(lost.role), quoteRoles);
    },
    Node(key, node, ancestors) {
      const mistake =
        aliases.take(node, ancestors) ??
        droppedNegation(node, text) ??
        mistakeIn(node, key === 'key', ancestors, isJson);
      if (mistake !== undefined) throw problem(mistake.at ?? node, mistake.message, mistake.remedy);
      if (isScalar(node) && node.type === 'PLAIN') {
        // The library would turn the key `null` into an empty text.
        if (key === 'key') node.value ??= node.source;
        if (node.anchor !== undefined && key !== 'key') anchored.push(node);
        if (inTypographicQuotes.test(node.source ?? ''))
          warn(node, `the typographic quotes of ${node.source} are part of the text; only straight quotes are removed`);
      }
      const isValue = key === 'value' || (typeof key === 'number' && !isPair(node));
      if (!isValue) return;
      const role = hasRoles ? commentForValue(node, text, isTag(ancestors)) : undefined;
      if (role !== undefined) throw problem(node, readAsComment(role), quoteRoles);
      const lost = textInComment(node, text);
      // A refused settings file would keep a service from starting, so a comment there gets only a warning.
      if (lost !== undefined && hasRoles) throw problem(node, readAsComment(lost), quoteText);
      const word = lost ?? wordInComment(node, text);
      if (word !== undefined) warn(node, `${readAsComment(word)}; quote the text if the word belongs to it`);
    },
  });
  // An anchor that nothing refers to, as in `firm: &co Ltd`, may have been meant as text.
  const used = new Set(aliases.targets.values());
  for (const node of anchored.filter((each) => !used.has(each)))
    warn(node, `${readAsAnchor(node.anchor ?? '')}, so the value is "${node.source}"; quote a text that begins with &`);
  return { aliased: aliases.targets, warnings };
}

interface Mistake {
  readonly message: string;
  readonly remedy?: string;
  /** The node at fault, if it is not the one that was checked. */
  readonly at?: Node;
}

/** Resolves the aliases of a document, and limits their number and size. It must be given the nodes in their order. */
class Aliases {
  readonly targets = new Map<Alias, Node>();
  readonly #anchors = new Map<string, Node>();
  readonly #sizes = new Map<unknown, number>();
  #bytes = 0;

  take(node: Node, ancestors: readonly unknown[]): Mistake | undefined {
    if (!isAlias(node)) {
      if (node.anchor !== undefined) this.#anchors.set(node.anchor, node);
      return undefined;
    }
    const target = this.#anchors.get(node.source);
    if (target === undefined)
      return {
        message: `*${node.source} refers to no anchor in this document`,
        remedy: 'An anchor is not visible beyond the next `---`: write the value out. Quote a text that begins with *.',
      };
    if (ancestors.includes(target)) return { message: `*${node.source} refers to a value that contains it` };
    this.targets.set(node, target);
    this.#bytes += this.#sizeOf(target);
    const remedy = 'Split the document, or share smaller values.';
    if (this.targets.size > aliasesMax) return { message: `a document may have at most ${aliasesMax} aliases`, remedy };
    if (this.#bytes <= aliasedBytesMax) return undefined;
    return { message: `the aliases of the document stand for more than ${aliasedBytesMax / 1024 / 1024} MiB`, remedy };
  }

  #sizeOf(node: unknown): number {
    if (isAlias(node)) return this.#sizeOf(this.targets.get(node));
    if (isPair(node)) return this.#sizeOf(node.key) + this.#sizeOf(node.value);
    if (!isCollection(node)) return nodeBytes + (isScalar(node) ? (node.source?.length ?? 0) : 0);
    const items: readonly unknown[] = node.items;
    const size = this.#sizes.get(node) ?? items.reduce<number>((sum, item) => sum + this.#sizeOf(item), nodeBytes);
    this.#sizes.set(node, size);
    return size;
  }
}

/** YAML reads a lone `!` as a tag. The library replaces that tag on a list or a map, so there only the text shows it. */
function droppedNegation({ tag, range }: Node, text: string): Mistake | undefined {
  if (tag === undefined || (tag !== '!' && !text.slice(0, range?.[0]).trimEnd().endsWith('!'))) return undefined;
  return {
    message: 'YAML drops the ! at the beginning of this value',
    remedy: "Quote the whole value, as in '! grep -q word FILE', or remove the !.",
  };
}

function mistakeIn(node: Node, isKey: boolean, ancestors: readonly unknown[], isJson: boolean): Mistake | undefined {
  if (node.tag !== undefined && !knownTag.test(node.tag))
    return {
      message: `the tag ${shortTag(node.tag)} is not supported`,
      remedy: 'Remove it, or quote a text that begins with !.',
    };
  if (isScalar(node)) return node.type === 'PLAIN' ? mistakeInPlain(node, ancestors, isJson) : undefined;
  if (isKey && isCollection(node))
    return {
      message: 'YAML reads a list or a map as a key',
      remedy: 'Quote a key that begins with a bracket or a brace.',
    };
  const alone = isMap(node) && node.flow === true ? node.items.find(({ value }) => value === null)?.key : undefined;
  if (isNode(alone))
    return {
      at: alone,
      message: `YAML reads ${isScalar(alone) ? JSON.stringify(alone.source) : 'a value in double braces'} as a key without a value`,
      remedy: 'Write a space after each colon, as in {cost: 5}. Quote a text that contains a comma or braces.',
    };
  const twice = repeatedKey(node);
  if (twice === undefined) return undefined;
  return {
    at: twice,
    message: `the key ${JSON.stringify(twice.toString())} is given twice`,
    remedy: 'Remove one of them.',
  };
}

export function shortTag(tag: string): string {
  return tag.replace('tag:yaml.org,2002:', '!!');
}

/** Whether a value is written as in JSON: within braces, under a key in double quotes. */
export function isInJson(ancestors: readonly unknown[]): boolean {
  const at = ancestors.findLastIndex(isPair);
  const map = ancestors[at - 1];
  const pair = ancestors[at];
  return isMap(map) && map.flow === true && isPair(pair) && isScalar(pair.key) && pair.key.type === 'QUOTE_DOUBLE';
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

/** Matches the words that programs write into JSON for a value that is missing, or that JSON cannot represent. */
const notJson = /^(?:[+-]?(?:nan|inf|infinity)|undefined|none|nil)$/i;

/** Checks a value without quotes. */
function mistakeInPlain(
  { source = '', anchor }: Scalar,
  ancestors: readonly unknown[],
  isJson: boolean,
): Mistake | undefined {
  if (source === '' && anchor !== undefined)
    return { message: readAsAnchor(anchor), remedy: 'Quote a text that begins with &.' };
  if (isJson && /(?:^|\s)\/[/*]/.test(source))
    return { message: 'JSON cannot have comments', remedy: 'Remove the comment, or quote the text.' };
  if (notJson.test(source) && isInJson(ancestors))
    return {
      message: `${source} is not a value in JSON`,
      remedy: 'Write a number or null, or quote it if it is a text. Check the program that wrote the file.',
    };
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
 * Finds a part of a text that YAML has read as a comment: `user: #admin`, `name: Rack #12`, or the end of a quotation,
 * as in `grep -q "a #b"`. A remark after a number, or of several words, is an ordinary comment.
 */
function textInComment(node: Node, text: string): string | undefined {
  if (!isScalar(node)) return itemInComment(node, text);
  const { source = '' } = node;
  const comment = commentAfter(node, text);
  if (comment === undefined) return undefined;
  if (source === '') return /^#[\p{L}\w]\S*$/u.exec(comment)?.[0];
  const openQuote = /[\s=](["'])/.exec(source.replaceAll(/"[^"]*"|'[^']*'/g, 'x'))?.[1];
  if (openQuote !== undefined && new RegExp(`${openQuote}(?!\\p{L})`, 'u').test(comment)) return comment;
  return typeof node.value === 'string' && !/^\d/.test(source) ? /^#\d+(?!\w)/.exec(comment)?.[0] : undefined;
}

/** Returns the comment that follows a value without quotes. */
function commentAfter({ type, range }: Scalar, text: string): string | undefined {
  const end = range?.[1] ?? 0;
  return type === 'PLAIN' ? /^[ \t]*(#.*)/.exec(text.slice(end, end + commentLengthMax))?.[1]?.trimEnd() : undefined;
}

/** Finds an item within brackets that YAML has read as a comment. An item on its own line may be commented out. */
function itemInComment(node: Node, text: string): string | undefined {
  if (!isSeq(node) || node.flow !== true) return undefined;
  const unquoted = text.slice(node.range?.[0], node.range?.[1]).replaceAll(/"[^"\n]*"|'[^'\n]*'/g, 'x');
  return /^[^#\n]*[[,][ \t]*(#[^\s,]*),/m.exec(unquoted)?.[1];
}

/** Finds a comment of one word after a text, as in `colour: red #ff0000`. It may just as well be a remark. */
function wordInComment(node: Node, text: string): string | undefined {
  if (!isScalar(node) || typeof node.value !== 'string' || /^\d/.test(node.value)) return undefined;
  return /^#[\p{L}\w]\S*$/u.exec(commentAfter(node, text) ?? '')?.[0];
}

/**
 * Finds a comment in an entity that was probably meant as the value or as part of it: `roles: #db`, `name: Room #12`, or `#db`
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
