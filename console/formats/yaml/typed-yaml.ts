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
  LineCounter,
  type ParseOptions,
  Parser,
  type ScalarTag,
  type SchemaOptions,
} from 'yaml';
import { type ErrorCode, QuorateError } from '../../../messaging/wire/errors.js';
import { type FileReader, fileTags, mayHaveFileTags, resolveFileTags } from './file-tag.js';
import { misreadSecret, quoteSecret, quotesSecret } from './quoted-secrets.js';
import { checkDocument, quoteRoles, YamlProblem, type YamlWarning } from './yaml-checks.js';
import { readDataScalars } from './yaml-data.js';
import { YamlSource } from './yaml-source.js';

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
  // For a tag that it does not know, the library would build an error each time.
  customTags: [...exactScalars, ...fileTags.map((tag) => ({ tag, resolve: (path: string) => path }))],
  merge: true,
  // The library's check compares each key with all others, which takes a minute for 30,000 keys. `checkDocument`
  // finds duplicate keys with a set instead.
  uniqueKeys: false,
  logLevel: 'silent',
};

export interface YamlDocument {
  readonly value: unknown;
  /** Line of the value at this path of keys, or of the nearest value that contains it. */
  lineOf(path?: readonly string[]): number;
  /** How the values were written. Absent if the document was not read by the YAML parser. */
  readonly source?: YamlSource | undefined;
  readonly warnings?: readonly YamlWarning[];
}

export interface YamlOptions {
  /** If true, numbers and booleans are also returned as strings, as they were typed. */
  readonly texts?: boolean;
  /**
   * True if values may begin with `#`, as roles do. YAML reads such a value as a comment unless it is quoted, so an
   * unquoted one is rejected.
   */
  readonly hasRoles?: boolean;
  /** Set if the whole text is part of this field: a config's data, or a schema. */
  readonly within?: string | undefined;
  /** Without it, the tags `!file` and `!folder` are refused. */
  readonly readFile?: FileReader | undefined;
  /** The tree of this very text, if it was parsed already. Reading changes the tree, so it serves once. */
  readonly tree?: YamlTree | undefined;
}

export interface YamlTree {
  readonly text: string;
  readonly lines: LineCounter;
  readonly documents: readonly Document.Parsed[];
}

/** How many lines above an error or a warning are searched for the name of a secret setting. */
const secretLinesMax = 100;

const compose = (text: string, lines: LineCounter) =>
  new Composer(options).compose(new Parser(lines.addNewLine).parse(text));

/** Parses a whole text, and checks nothing. */
export function yamlTree(text: string): YamlTree {
  const lines = new LineCounter();
  return { text, lines, documents: [...compose(text, lines)] };
}

/** Reads one document after the other, so that a large file is never held as a tree. @throws YamlProblem */
export function* yamlDocuments(
  text: string,
  { texts = false, hasRoles = false, within, readFile, tree }: YamlOptions = {},
): Generator<YamlDocument> {
  const lines = tree?.lines ?? new LineCounter();
  const lineAt = (offset = 0): number => Math.max(1, lines.linePos(offset).line);
  const reviver = texts ? numbersAsText : undefined;
  const mayHaveData = /data|schema/.test(text);
  const mayHaveFiles = mayHaveFileTags(text);
  const leaks = ({ line, message }: YamlWarning): boolean => {
    const [before = 0, from = 0, to = text.length, after] = [-secretLinesMax, -1, 0, 1].map(
      (by) => lines.lineStarts[line + by],
    );
    return quotesSecret(message, text.slice(before, after), from - before, to - before);
  };
  const withoutSecret = (each: YamlWarning): YamlWarning =>
    leaks(each) ? { ...each, message: `${misreadSecret}; put it between straight quotes` } : each;
  let offset = 0;
  try {
    for (const document of tree?.documents ?? compose(text, lines)) {
      offset = document.contents?.range[0] ?? document.range[0];
      const [error] = document.errors;
      if (error !== undefined) {
        refuseTab(text, lineAt(error.pos[0]), lineAt(error.pos[1]));
        const reason = error.code === 'RESOURCE_EXHAUSTION' ? nestedTooDeeply : error.message;
        throw new YamlProblem(lineAt(error.pos[0]), `not valid YAML: ${reason}`, remedyOfSyntax(text, hasRoles), true);
      }
      const suspects = mayHaveFiles ? resolveFileTags(document, readFile, lineAt) : undefined;
      const { aliased, warnings } = checkDocument(document, text, hasRoles, lineAt);
      if (within !== undefined || (hasRoles && mayHaveData)) readDataScalars(document, within, lineAt);
      const source = new YamlSource(document.contents, aliased, suspects);
      // The library limits how often an anchor is used. `checkDocument` has limited the size of the result instead.
      const value: unknown = document.toJS({ reviver, maxAliasCount: -1 });
      yield {
        value,
        lineOf: (path = []) => lineAt(source.offsetOf(path)),
        source,
        warnings: warnings.map(withoutSecret),
      };
    }
  } catch (error) {
    if (error instanceof YamlProblem && leaks(error)) throw new YamlProblem(error.line, misreadSecret, quoteSecret);
    if (error instanceof YamlProblem || !(error instanceof Error)) throw error;
    const reason = error instanceof RangeError ? nestedTooDeeply : error.message;
    throw new YamlProblem(lineAt(offset), `the document that begins here cannot be read: ${reason}`);
  }
}

const nestedTooDeeply = 'it is nested too deeply';

/**
 * Refuses a line that is indented with a tab. The parser often reads it as part of the previous value, and reports a misleading
 * error.
 */
function refuseTab(text: string, firstLine: number, lastLine: number): void {
  const at = text.split('\n', lastLine).findIndex((line, at) => at + 1 >= firstLine && /^ *\t\s*[^\s#]/.test(line));
  if (at >= 0)
    throw new YamlProblem(
      at + 1,
      'this line is indented with a tab, but YAML needs spaces',
      'Replace the tab with spaces.',
    );
}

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
