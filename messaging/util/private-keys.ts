/**
 * Replaces private keys in data that is shown to people. Only a seed or the base64 of a complete block is replaced, so that
 * no other text can hide from a reviewer. Pure.
 */
import { hash } from 'node:crypto';

/** A line break may be escaped, as in a JSON, properties or XML file or a URL, and a line may be quoted or commented out. */
const gap = /(?:\n[ \t]*(?:[#;]|\/\/ )|[\s"']|(?<=["']),|%0[AD]|\\{1,4}[nr\r\n]|&#(?:1[03]|x[AD]);)+/;
const blocks =
  /(-----BEGIN ([A-Z\d ]*PRIVATE KEY(?: BLOCK)?)-----(?:(?:\s|\\[nr])*(?:Proc-Type|DEK-Info|Version|Comment): [^\n\\]*(?:\n|\\[nr]))*)([^-]*)(?=-----END \2-----)/g;
/** Some writers of JSON escape `/` and `+`. */
const escapedDigits = /\\{1,4}(?:\/|u002[BF])/gi;
/** The private key of a NATS credentials file. */
const seeds = /(?:\b|(?<=\\n))S[ACNOUX][A-Z2-7]{56}\b/g;
const lineLengthMin = 40;

function isBase64(lines: readonly string[]): boolean {
  // OpenPGP ends with a checksum.
  const data = /^=[\w+/]{4}$/.test(lines.at(-1) ?? '') ? lines.slice(0, -1) : lines;
  const whole = data.join('').replace(escapedDigits, '/');
  return (
    /^[A-Za-z\d+/]{40,}={0,2}$/.test(whole) &&
    whole.length % 4 === 0 &&
    data.slice(0, -1).every(({ length }) => length >= lineLengthMin)
  );
}

const maskOf = (key: string): string => `[private key ${hash('sha256', key).slice(0, 12)}]`;

export const maskedText = (text: string): string => maskedBlocks(text).replace(seeds, maskOf);

function maskedBlocks(text: string): string {
  if (!text.includes('PRIVATE KEY')) return text;
  return text.replace(blocks, (block, head: string, _label: string, body: string) => {
    const lines = body.split(gap).filter((line) => line !== '');
    if (!isBase64(lines)) return block;
    const last = lines.at(-1) ?? '';
    const [from, to] = [body.indexOf(lines[0] ?? ''), body.lastIndexOf(last) + last.length];
    return `${head}${body.slice(0, from)}${maskOf(body.slice(from, to))}${body.slice(to)}`;
  });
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

export const withMaskedKeys = <Value>(value: Value): Value => mapTexts(value, maskedText);

/** Like `withMaskedKeys`. Text that looks like a fingerprint is marked, so that it differs from the key that it replaces. */
export const maskedForDiff = <Value>(value: Value): Value =>
  mapTexts(value, (text) =>
    maskedText(text.replaceAll(/\[private key(?= [\da-f]{12}\])/g, '[the literal text: private key')),
  );

/** Also true of a key that cannot be masked, such as one in a list of lines. */
export function hasPrivateKey(value: unknown): boolean {
  if (typeof value === 'string') return /BEGIN [A-Z\d ]*PRIVATE KEY/.test(value) || maskedText(value) !== value;
  return typeof value === 'object' && value !== null && Object.entries(value).flat().some(hasPrivateKey);
}
