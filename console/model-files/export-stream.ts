/**
 * Reads an export entity by entity, so that memory does not grow with the file. This works for the layout in which `quorate
 * export` writes: JSON with one entity per line, or a stream of YAML documents. Any other text is left to the readers of whole
 * files, which also explain what is wrong with it.
 */

import { isUtf8 } from 'node:buffer';
import { closeSync, openSync, readSync } from 'node:fs';
import { takeExportedBlocks } from '../contents/copies.js';
import { exactNumber, parseYaml } from '../formats/yaml/typed-yaml.js';
import { exportFormat } from './export-file.js';
import { repeatedJsonKey } from './typed-json.js';

export interface ExportItem {
  readonly value: unknown;
  readonly line: number;
  /**
   * Whether the item is the header and not an entity. In JSON, the header is yielded last, because a router writes some
   * of the header's keys after the entities.
   */
  readonly isHead?: boolean;
}

/**
 * Passes the header and each entity to `take`. Returns false if the text has another layout, or if `take` returns false
 * or throws.
 */
export function streamExport(lines: Iterable<string>, take: (item: ExportItem) => boolean): boolean {
  const items = itemsOf(lines[Symbol.iterator]());
  try {
    for (let next = items.next(); ; next = items.next()) {
      if (next.done === true) return next.value;
      if (!takeExportedBlocks(next.value.value) && !take(next.value)) return false;
    }
  } catch {
    return false;
  } finally {
    items.return(false);
  }
}

function* itemsOf(lines: Iterator<string>): Generator<ExportItem, boolean> {
  try {
    const rest = { [Symbol.iterator]: () => lines };
    const first = lines.next().value;
    if (first === `format: ${exportFormat}`) return yield* yamlItems(rest, first);
    return first === '{' && (yield* jsonItems(rest));
  } finally {
    lines.return?.();
  }
}

const headLinesMax = 200;

function* jsonItems(lines: Iterable<string>): Generator<ExportItem, boolean> {
  let head = '{';
  let line = 1;
  let headLines = 1;
  let expects: 'head' | 'entity' | 'tail' = 'head';
  for (const text of lines) {
    line += 1;
    if (expects === 'entity') {
      const hasMore = text.endsWith(',');
      yield { value: parseLine(hasMore ? text.slice(0, -1) : text), line };
      if (!hasMore) expects = 'tail';
      continue;
    }
    if (head.endsWith('"contents": [') && text.startsWith('    "')) {
      yield { value: { contents: [JSON.parse(text.replace(/,$/, ''))] }, line };
      continue;
    }
    headLines += 1;
    if (headLines > headLinesMax) return false;
    head += `\n${text}`;
    if (expects === 'head' && text === '  "entities": [') {
      if (!head.includes(`"format": "${exportFormat}"`)) return false;
      expects = 'entity';
    }
  }
  // If more entities followed a line without a trailing comma, they were collected into the header and would be lost.
  if (expects !== 'tail' || !head.includes('"entities": [\n  ]')) return false;
  yield { value: parseLine(head), line: 1, isHead: true };
  return true;
}

function parseLine(text: string): unknown {
  const value: unknown = JSON.parse(text);
  const printed = JSON.stringify(value);
  // If the line equals its re-serialised value, it has no duplicate key and no number that loses digits.
  if (printed === text.trimStart()) return value;
  if (repeatedJsonKey(text) !== null) throw new SyntaxError('repeated key');
  return JSON.stringify(JSON.parse(text, exactNumber)) === printed ? value : parseYaml(text, { hasRoles: true });
}

function* yamlItems(lines: Iterable<string>, first: string): Generator<ExportItem, boolean> {
  let document = `${first}\n`;
  let begin = 1;
  let line = 1;
  for (const text of lines) {
    line += 1;
    if (text !== '---') {
      document += `${text}\n`;
      continue;
    }
    yield { value: parseYaml(document, { hasRoles: true }), line: begin, isHead: begin === 1 };
    [document, begin] = ['', line + 1];
  }
  yield { value: parseYaml(document, { hasRoles: true }), line: begin, isHead: begin === 1 };
  return true;
}

export function* linesOfText(text: string): Generator<string> {
  for (let from = 0; from < text.length;) {
    const found = text.indexOf('\n', from);
    const end = found < 0 ? text.length : found;
    yield text.slice(from, text[end - 1] === '\r' ? end - 1 : end);
    from = end + 1;
  }
}

/** Several times the length of the longest possible line of an export, which is the line of a config. */
const chunkBytes = 512 * 1024;

/** @throws if the file cannot be read, is not UTF-8, or has a very long line */
export function* linesOfFile(path: string): Generator<string> {
  const file = openSync(path, 'r');
  try {
    const chunk = Buffer.allocUnsafe(chunkBytes);
    for (let offset = 0; ;) {
      const read = chunk.subarray(0, readSync(file, chunk, 0, chunkBytes, offset));
      if (read.length === 0) return;
      const whole = read.length < chunkBytes ? read : read.subarray(0, read.lastIndexOf(0x0a) + 1);
      if (whole.length === 0 || !isUtf8(whole)) throw new SyntaxError('not lines of UTF-8');
      yield* linesOfText(whole.toString());
      offset += whole.length;
    }
  } finally {
    closeSync(file);
  }
}
