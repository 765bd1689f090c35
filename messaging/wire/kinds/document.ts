/** The rules for a field that holds nested JSON: the data of a config, and the schema of its type. */
import * as z from 'zod';
import { formatCount } from '../../util/words.js';

/** Maximum size of the data of a config as compact JSON. Two versions fit into the smallest accepted `max_payload`. */
export const dataBytesMax = 240 * 1024;
/** That of a schema, and of data before the feature `large-configs`. */
export const smallDocumentBytesMax = 64 * 1024;
/** Maximum nesting depth of maps and lists, including the document itself. */
export const documentDepthMax = 32;

export type JsonMap = Readonly<Record<string, unknown>>;

interface Problem {
  readonly path: readonly string[];
  readonly message: string;
}

/** The rules in which data and schemas differ. */
interface Rules {
  /** Returns the problem with a number that is too large to be exact, or null if it is allowed under this key. */
  readonly largeNumber: (key: string, value: number) => string | null;
  readonly bytesMax: number;
  /** Appended to the message about the size. */
  readonly sizeAdvice: (document: JsonMap) => string;
}

/** A JSON object that every programming language parses and hashes in the same way (I-JSON, RFC 7493). */
export const document = documentWith({
  largeNumber: () => 'is too large a number to be kept exactly; write it as text',
  bytesMax: dataBytesMax,
  sizeAdvice: (data) => `; ${largestTexts(data)}split it into configs of several types, which one rule can combine`,
});

/** A JSON Schema. It is like any other document, except that its limits may be larger than any data. */
export const schemaDocument = documentWith({
  largeNumber: (key, value) =>
    isSchemaLimit(key, value) ? null : 'is a larger number than the data of a config can hold; remove it',
  bytesMax: smallDocumentBytesMax,
  sizeAdvice: () => '; remove descriptions, examples and unused definitions, or split the schema into several types',
});

/**
 * Whether a schema may have this number under this key even if it must be rounded, such as the maximum of an int64. The
 * rounding changes no result, because no data is that large. From 1e21, languages differ in how they write a number,
 * and routers would compute different hashes.
 */
export function isSchemaLimit(key: string, value: number): boolean {
  return /^(?:(?:m|exclusiveM)(?:in|ax)imum|max(?:Length|Items|Properties))$/.test(key) && Math.abs(value) < 1e21;
}

/** Names the three largest texts of a kibibyte or more, which are usually files. */
function largestTexts(data: JsonMap): string {
  const textsIn = ([key, value]: readonly [string, unknown]): { key: string; bytes: number }[] =>
    typeof value === 'string'
      ? [{ key, bytes: Buffer.byteLength(value) }]
      : Object.entries(value ?? {}).flatMap(textsIn);
  const largest = textsIn(['', data])
    .filter(({ bytes }) => bytes >= 1024)
    .sort((one, other) => other.bytes - one.bytes)
    .slice(0, 3)
    .map(({ key, bytes }) => `${shortened(key)} (${formatCount(bytes)})`);
  return largest.length === 0 ? '' : `the largest parts are ${largest.join(', ')}; `;
}

function documentWith(rules: Rules) {
  return z
    .unknown()
    .superRefine((value, context) => {
      const problem = problemOfDocument(value, rules);
      if (problem !== null) context.addIssue({ code: 'custom', path: [...problem.path], message: problem.message });
    })
    .meta({ type: 'object' });
}

export function isJsonMap(value: unknown): value is JsonMap {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function problemOfDocument(value: unknown, rules: Rules): Problem | null {
  if (!isJsonMap(value))
    return { path: [], message: value === undefined ? 'is missing' : 'must be a map of keys and values' };
  const problem = problemWithin(value, [], rules);
  if (problem !== null) return problem;
  const bytes = Buffer.byteLength(JSON.stringify(value));
  if (bytes <= rules.bytesMax) return null;
  return {
    path: [],
    message: `has ${formatCount(bytes)} bytes as JSON; the limit is ${formatCount(rules.bytesMax)}${rules.sizeAdvice(value)}`,
  };
}

/**
 * Finds the first problem in a value, recursively. All calls share `path` as a stack, which is not unwound after a
 * problem is found.
 */
function problemWithin(value: unknown, path: string[], rules: Rules): Problem | null {
  if (typeof value === 'string') return value.isWellFormed() ? null : { path, message: 'contains a damaged character' };
  if (typeof value === 'number' && !(Math.abs(value) <= Number.MAX_SAFE_INTEGER)) {
    const message = rules.largeNumber(path.at(-1) ?? '', value);
    return message === null ? null : { path, message };
  }
  if (typeof value !== 'object' || value === null) return null;
  if (path.length === documentDepthMax)
    return { path: path.slice(0, 1), message: `is nested more than ${documentDepthMax} levels deep` };
  for (const [key, inner] of Object.entries(value)) {
    // Many decoders treat the key `__proto__` in a special way.
    if (key === '__proto__' || !key.isWellFormed())
      return { path, message: 'has the key __proto__, or a key with a damaged character' };
    path.push(shortened(key));
    const problem = problemWithin(inner, path, rules);
    if (problem !== null) return problem;
    path.pop();
  }
  return null;
}

/** Truncates a text from the sender, so that an error that quotes it still fits into the answer. */
export function shortened(text: string, lengthMax = 64): string {
  return text.length > lengthMax ? `${text.slice(0, lengthMax).toWellFormed()}…` : text;
}
