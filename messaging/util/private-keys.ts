/**
 * Replaces private keys in data that is shown to people. Only the base64 of a complete block is replaced, so that no other
 * text can hide from a reviewer between its markers. Pure.
 */
import { hash } from 'node:crypto';

/** A line break may be escaped, as in a JSON file that holds a key, and a line may be commented out. */
const gap = /(?:\n[ \t]*#|\s|\\[nr])+/;
const blocks =
  /(-----BEGIN ([A-Z\d ]*PRIVATE KEY(?: BLOCK)?)-----(?:\s*(?:Proc-Type|DEK-Info|Version|Comment): [^\n]*\n)*)([^-]*)(?=-----END \2-----)/g;
const lineLengthMin = 40;

function isBase64(lines: readonly string[]): boolean {
  // OpenPGP ends with a checksum.
  const data = /^=[\w+/]{4}$/.test(lines.at(-1) ?? '') ? lines.slice(0, -1) : lines;
  const whole = data.join('');
  return (
    /^[A-Za-z\d+/]{40,}={0,2}$/.test(whole) &&
    whole.length % 4 === 0 &&
    data.slice(0, -1).every(({ length }) => length >= lineLengthMin)
  );
}

export function maskedText(text: string): string {
  if (!text.includes('PRIVATE KEY')) return text;
  return text.replace(blocks, (block, head: string, _label: string, body: string) => {
    const lines = body.split(gap).filter((line) => line !== '');
    if (!isBase64(lines)) return block;
    const last = lines.at(-1) ?? '';
    const [from, to] = [body.indexOf(lines[0] ?? ''), body.lastIndexOf(last) + last.length];
    const fingerprint = hash('sha256', body.slice(from, to)).slice(0, 12);
    return `${head}${body.slice(0, from)}[private key ${fingerprint}]${body.slice(to)}`;
  });
}

/** Returns a copy of JSON data in which each text is replaced. */
export function mapTexts<Value>(value: Value, replace: (text: string) => string): Value {
  const mapped = (each: unknown): unknown => {
    if (typeof each === 'string') return replace(each);
    if (typeof each !== 'object' || each === null) return each;
    return Array.isArray(each)
      ? each.map(mapped)
      : Object.fromEntries(Object.entries(each).map(([key, inner]) => [key, mapped(inner)]));
  };
  return mapped(value) as Value;
}

export const withMaskedKeys = <Value>(value: Value): Value => mapTexts(value, maskedText);

export function hasPrivateKey(value: unknown): boolean {
  if (typeof value === 'string') return maskedText(value) !== value;
  return typeof value === 'object' && value !== null && Object.values(value).some(hasPrivateKey);
}
