/**
 * Finds the secret parts of private keys in all forms except complete blocks, which `private-keys.ts` handles. Only words that
 * look like key material match, so that masking cannot hide a directive from a reviewer. Pure.
 */
import { gap } from './private-keys.js';

/** A part of a text that lies within one line. */
export interface Range {
  readonly from: number;
  readonly to: number;
}

interface Word extends Range {
  /** The word's base64 digits, with escapes decoded. */
  readonly digits: string;
}

/** The lines of one encoded value. */
type Run = readonly Word[];

const words = new RegExp(
  String.raw`${gap.source}|((?:[A-Za-z\d+/]|%2[BF]|\\{1,4}(?:/|u002[BF])){1,262144}(?:=|%3D){0,2})|([^])`,
  'g',
);
const digitsOf = (word: string): string =>
  word
    .replaceAll(/%2B|\\+u002B/g, '+')
    .replaceAll(/%2F|\\+(?:\/|u002F)/g, '/')
    .replaceAll('%3D', '=');
const joined = (run: Run): string => run.map(({ digits }) => digits).join('');

/**
 * Whether a word is the next line of a run. All lines of a value have the same width, but the first and the last may be shorter.
 */
function continues(run: Run, length: number, { digits }: Word): boolean {
  const width = run.at(-1)?.digits.length ?? 0;
  if (run.at(-1)?.digits.endsWith('=') || (run.length > 1 && width < (run.at(-2)?.digits.length ?? 0))) return false;
  if (digits.length > width) return run.length === 1 && width >= 20 && digits.length >= 40;
  const isName = /^[A-Z]?(?:[a-z][A-Z]?)*$/.test(digits);
  return digits.length === width || ((width >= 20 || run.length > 2) && (length + digits.length) % 4 === 0 && !isName);
}

function runsOf(text: string, from = 0, to = text.length): readonly Run[] {
  const runs: Word[][] = [];
  let open: Word[] | undefined;
  let length = 0;
  for (const { 1: found, 2: other, index } of text.slice(from, to).matchAll(words)) {
    if (other !== undefined) open = undefined;
    if (found === undefined) continue;
    const word = { from: from + index, to: from + index + found.length, digits: digitsOf(found) };
    if (open === undefined || !continues(open, length, word)) {
      [open, length] = [[], 0];
      runs.push(open);
    }
    open.push(word);
    length += word.digits.length;
  }
  return runs;
}

function isMaterial({ digits }: Word): boolean {
  const isMixed = digits.length >= 16 && [/[a-z]/, /[A-Z]/, /\d/].every((kind) => kind.test(digits));
  return isMixed || (digits.length >= 40 && /[A-Z]/.test(digits)) || /^[\da-f]{32}$/.test(digits);
}

/** Finds the key material after each `opening`. Skips a block that is already masked, whose other lines are shown on purpose. */
function materialAfter(opening: RegExp): (text: string) => readonly Range[] {
  return (text) =>
    [...text.matchAll(opening)].flatMap(({ 0: head, index }, at, all) => {
      const from = index + head.length;
      const rest = text.slice(from, Math.min(all[at + 1]?.index ?? Infinity, from + blockLengthMax));
      const [body = ''] = rest.split(/END(?: |%20|\+)[A-Z]|Private-MAC|-----BEGIN/, 1);
      if (body.includes('[private key ')) return [];
      return runsOf(text, from, from + body.length).flatMap((run) => (run.some(isMaterial) ? run : []));
    });
}
const blockLengthMax = 16 * 1024;

/** The three spellings of a text within base64, without the digits that depend on its neighbours. */
const inBase64 = (text: string): readonly string[] =>
  [0, 1, 2].map((offset) =>
    Buffer.from(' '.repeat(offset) + text)
      .toString('base64')
      .slice(Math.ceil((offset * 4) / 3), Math.floor(((offset + text.length) * 4) / 3)),
  );

const encodedMarks = [
  'PRIVATE KEY-----',
  'PRIVATE KEY BLOCK-----',
  'AGE-SECRET-KEY-',
  'NKEY SEED',
  'PrivateKey = ',
  'PuTTY-User-Key',
  'BEGIN OpenVPN',
].flatMap(inBase64);
const hasEncodedMark = (digits: string): boolean => encodedMarks.some((mark) => digits.includes(mark));

/** The object identifiers of the PKCS #12 bags for a plain key, an encrypted key and a secret. */
const keyBags = ['01', '02', '05'].map((last) => Buffer.from(`2a864886f70d010c0a01${last}`, 'hex'));

/**
 * In DER, every form of a private key is a sequence that begins with a small version number. A PKCS #12 store begins like that
 * too, and counts only if it has a key bag.
 */
export function isKeyInDer(bytes: Buffer): boolean {
  const [, form] =
    /^30(?:[0-7].|81..|82....|83......)0201(00(?:30|02)|0104|0130|0330)/.exec(bytes.toString('hex', 0, 12)) ?? [];
  return form === '0330' ? keyBags.some((bag) => bytes.includes(bag)) : form !== undefined;
}

function encodedKeys(text: string): readonly Range[] {
  if (!/M[A-Za-z\d+/]{63}/.test(text) && !hasEncodedMark(text.split(gap).join(''))) return [];
  return runsOf(text).flatMap((run) => {
    const digits = joined(run);
    const isDer = digits.length >= 64 && isKeyInDer(Buffer.from(digits, 'base64'));
    return isDer || hasEncodedMark(digits) ? run : [];
  });
}

/** The first group of each match. The pattern needs the flags `d` and `g`. */
export const groupsOf = (text: string, pattern: RegExp, offset = 0): readonly Range[] =>
  [...text.matchAll(pattern)].flatMap(({ indices }) =>
    indices?.[1] ? { from: offset + indices[1][0], to: offset + indices[1][1] } : [],
  );

function textOfOpenSsl(text: string): readonly Range[] {
  const fields =
    /(?:\b|\\n)(?:priv|privateExponent|prime[12]|exponent[12]|coefficient):((?:[\s"',]|\\n){1,32}(?:[\da-f]{2}:){8}(?:[\da-f]{2}(?::|\b)|[\s"',]|\\n){0,8192})/dg;
  if (!/(?:\b|\\n)priv(?:ateExponent)?:/.test(text)) return [];
  return groupsOf(text, fields).flatMap(({ from, to }) =>
    groupsOf(text.slice(from, to), /((?:[\da-f]{2}:?)+)/dg, from),
  );
}

/** Quotes may be escaped, because a text may hold JSON. */
const forms: readonly ((text: string) => readonly Range[])[] = [
  materialAfter(/BEGIN(?: |%20|\+)(?:[A-Z\d +]|%20){0,64}?PRIVATE(?: |%20|\+)KEY/g),
  materialAfter(/BEGIN OpenVPN [\w -]{1,32} key/gi),
  // PuTTY
  materialAfter(/Private-Lines: *\d+/g),
  encodedKeys,
  textOfOpenSsl,
  // WireGuard, also as netplan writes it
  (text) =>
    groupsOf(
      text,
      /(?:(?:private|preshared)[-_ ]?key|\bwg(?:key|psk))[\s\\"':=]{1,32}((?:[a-z\d+]|\\{0,4}\/){43}=)/dgi,
    ),
  (text) =>
    /mode[\s\\"':]{1,32}wireguard/.test(text)
      ? groupsOf(text, /(?:(?<![\w-])|\\n)(?:key|private|shared)[\s\\"':]{1,32}([a-z\d+/]{43}=)/dgi)
      : [],
  // JWK
  (text) =>
    /(?:\b|\\n)kty[\\"']{0,8}\s*:/.test(text)
      ? groupsOf(text, /(?:\b|\\n)(?:[dkpq]|dp|dq|qi)[\\"']{0,8}\s*:[\s\\"']{0,32}([\w-]{22}[\w-]*)/dg)
      : [],
];

/** No key is shorter than this, so most names and tags need no test. */
const keyLengthMin = 22;

/** The ranges may overlap. */
export const keyRangesIn = (text: string): readonly Range[] =>
  text.length < keyLengthMin ? [] : forms.flatMap((form) => form(text));
