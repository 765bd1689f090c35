/** Finds NATS seeds, `age` keys, and the base64 of complete private key blocks. `key-forms.ts` finds the other forms. Pure. */
import { ageKeys } from './secret-shapes.js';

/**
 * The gap between two lines of a key. The line break may be escaped, as in JSON, properties, XML or a URL, and a line may be
 * quoted or commented out. Every repeated group has a limit, because millions of repetitions overflow the regex engine's stack.
 */
export const gap = /(?:\n[ \t]*(?:[#;]|\/\/ )|[\s"']|(?<=["']),|%0[AD]|\\{1,4}[nr\r\n]|&#(?:1[03]|x[AD]);){1,262144}/;
const blocks =
  /(-----BEGIN ([A-Z\d ]*PRIVATE KEY(?: BLOCK)?)-----(?:(?:\s|\\[nr]){0,4096}(?:Proc-Type|DEK-Info|Version|Comment): [^\n\\]*(?:\n|\\[nr])){0,64})([^-]*)(?=-----END \2-----)/g;
/** Some writers of JSON escape `/` and `+`. */
const escapedDigits = /\\{1,4}(?:\/|u002[BF])/gi;
/** The private key of a NATS credentials file. */
const seeds = /(?:\b|(?<=\\n))S[ACNOUX][A-Z2-7]{56}\b/g;
const lineLengthMin = 40;
/** How far the line of a block is searched for a comment. Many blocks in one line would otherwise take quadratic time. */
const openingLengthMax = 1_000;
const beforeLineBreak = /(?=[\n\r\u2028\u2029])/;

function isBase64(lines: readonly string[]): boolean {
  // OpenPGP ends with a checksum.
  const data = /^=[\w+/]{4}$/.test(lines.at(-1) ?? '') ? lines.slice(0, -1) : lines;
  const whole = data.join('').replace(escapedDigits, '/');
  return (
    /^[A-Za-z\d+/]{40}[A-Za-z\d+/]*={0,2}$/.test(whole) &&
    whole.length % 4 === 0 &&
    data.slice(0, -1).every(({ length }) => length >= lineLengthMin)
  );
}

type Mask = (key: string) => string;

export const replaceKeyBlocks = (text: string, mask: Mask): string =>
  replaceBlocks(text, mask).replace(seeds, mask).replace(ageKeys, mask);

/** Whether a block that is commented out has a line that is not. */
export const hasLiveLines = (text: string): boolean =>
  text.includes('PRIVATE KEY') &&
  [...text.matchAll(blocks)].some(({ 1: head = '', 3: body = '', index }) =>
    runsOf(text, index, head, body).some(({ isLive }) => isLive),
  );

/** Consecutive lines of a block. A program obeys a live line, although the block is commented out. */
interface Run {
  text: string;
  readonly isLive: boolean;
}

function runsOf(text: string, at: number, head: string, body: string): readonly Run[] {
  const opening =
    text
      .slice(Math.max(0, at - openingLengthMax), at)
      .split('\n')
      .at(-1) ?? '';
  // A line of base64 may begin with two slashes, but has no space after them.
  const prefix =
    /^\s*(#|;|\/\/)/.exec(opening)?.[1] ?? /\s(#) ?$/.exec(opening)?.[1] ?? /\n[ \t]*(#|;|\/\/(?= ))/.exec(body)?.[1];
  if (prefix === undefined) return [{ text: body, isLive: false }];
  const runs: Run[] = [];
  for (const [number, line] of body.split(beforeLineBreak).entries()) {
    const continuesHead = number === 0 && !head.includes('\n') && !beforeLineBreak.test(line);
    const isLive = !continuesHead && line.trim() !== '' && !line.trimStart().startsWith(prefix);
    const last = runs.at(-1);
    if (last?.isLive === isLive) last.text += line;
    else runs.push({ text: line, isLive });
  }
  return runs;
}

const dataLines = (text: string): readonly string[] => text.split(gap).filter((line) => line !== '');

/** Replaces each block that holds base64, with or without its live lines. */
function replaceBlocks(text: string, mask: Mask): string {
  if (!text.includes('PRIVATE KEY')) return text;
  return text.replace(blocks, (block, head: string, _label: string, body: string, at: number) => {
    const runs = runsOf(text, at, head, body);
    const hidden = runs.flatMap((run) => (run.isLive ? [] : dataLines(run.text)));
    return isBase64(hidden) || isBase64(dataLines(body)) ? masked(head, runs, mask) : block;
  });
}

function masked(head: string, runs: readonly Run[], mask: Mask): string {
  const shown = runs.map(({ text, isLive }) => {
    const lines = isLive ? [] : dataLines(text);
    const [first, last] = [lines[0], lines.at(-1)];
    if (first === undefined || last === undefined) return text;
    const [from, to] = [text.indexOf(first), text.lastIndexOf(last) + last.length];
    return `${text.slice(0, from)}${mask(text.slice(from, to))}${text.slice(to)}`;
  });
  return head + shown.join('');
}

/** Returns a copy of JSON data in which each text and key is replaced. */
export function mapTexts<Value>(value: Value, replace: (text: string) => string): Value {
  const mapped = (each: unknown): unknown => {
    if (typeof each === 'string') return replace(each);
    if (typeof each !== 'object' || each === null) return each;
    return Array.isArray(each)
      ? each.map(mapped)
      : Object.fromEntries(Object.entries(each).map(([key, inner]) => [replace(key), mapped(inner)]));
  };
  return mapped(value) as Value;
}

/** The texts and keys in JSON data. */
export function textsIn(value: unknown): readonly string[] {
  if (typeof value !== 'object' || value === null) return typeof value === 'string' ? [value] : [];
  return (Array.isArray(value) ? value : Object.entries(value)).flatMap(textsIn);
}
