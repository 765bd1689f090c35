/** Finds private keys in data, also in the forms that `private-keys.ts` cannot mask. Pure. */
import { gap, hasLiveLines, maskedText, withoutMaskedBlocks } from './private-keys.js';

/** The three spellings of a text within base64, without the digits that depend on its neighbours. */
const inBase64 = (text: string): readonly string[] =>
  [0, 1, 2].map((offset) =>
    Buffer.from(' '.repeat(offset) + text)
      .toString('base64')
      .slice(Math.ceil((offset * 4) / 3), Math.floor(((offset + text.length) * 4) / 3)),
  );

function hasEncoded(...marks: readonly string[]): (text: string) => boolean {
  const spellings = marks.flatMap(inBase64);
  return (text) => {
    const joined = text.split(gap).join('');
    return spellings.some((spelling) => joined.includes(spelling));
  };
}

/** Every form of a private key in DER, and PKCS #12, is a sequence that begins with a small version number. */
function hasKeyInDer(text: string): boolean {
  return [...withoutMaskedBlocks(text).matchAll(/(?<![A-Za-z\d/+]\n?)\+?(M[A-Za-z\d+/]{63})/g)].some(([, start = '']) =>
    /^30(?:[0-7].|81..|82....)0201(?:00(?:30|02)|0104|0130|0330)/.test(Buffer.from(start, 'base64').toString('hex')),
  );
}

/** Each form that is shown as it is, with its test. Quotes may be escaped, because a text may hold JSON. */
const unmaskedForms: Readonly<Record<string, (text: string) => boolean>> = {
  PEM: (text) => /BEGIN(?: |%20|\+)(?:[A-Z\d +]|%20){0,64}?PRIVATE(?: |%20|\+)KEY/.test(withoutMaskedBlocks(text)),
  'DER in base64': (text) => !/BEGIN [A-Z\d ]*PRIVATE KEY/.test(withoutMaskedBlocks(text)) && hasKeyInDer(text),
  "OpenSSL's text": (text) => /(?:\bpriv|\\npriv|privateExponent):[\s\\n+-]{1,32}(?:[\da-f]{2}:){8}/.test(text),
  'PEM in base64': hasEncoded('PRIVATE KEY-----', 'PRIVATE KEY BLOCK-----'),
  'a key file in base64': hasEncoded(
    'AGE-SECRET-KEY-',
    'NKEY SEED',
    'PrivateKey = ',
    'PuTTY-User-Key',
    'BEGIN OpenVPN',
  ),
  WireGuard: (text) =>
    /(?:private|preshared)[-_ ]?key[\s\\"':=]{1,32}(?:[a-z\d+]|\\?\/){43}=/i.test(text) ||
    // As netplan writes it.
    (/mode[\s\\"':]{1,32}wireguard/.test(text) &&
      /(?:\b|\\n)(?:key|private|shared)[\s\\"':]{1,32}[a-z\d+/]{43}=/i.test(text)),
  JWK: (text) =>
    /(?:\b|\\n)kty[\\"']{0,8}\s*:/.test(text) && /(?:\b|\\n)[dk][\\"']{0,8}\s*:[\s\\"']{0,32}[\w-]{22}/.test(text),
  PuTTY: (text) => /PuTTY-User-Key-File-\d|Private-Lines: *\d/.test(text),
  OpenVPN: (text) => /BEGIN OpenVPN [\w -]{1,32} key/i.test(text),
};

/** No key is shorter, so most names and tags need no test. */
const keyLengthMin = 22;

/** Each text of the data. A map or a list also counts as one text of lines, because a key may be spread over its items. */
function textsOf(value: unknown): readonly string[] {
  if (typeof value === 'string') return value.length < keyLengthMin ? [] : [value];
  if (typeof value !== 'object' || value === null) return [];
  const entries = Object.entries(value);
  const lines = entries.flatMap(([key, each]) =>
    typeof each !== 'string' || each.includes('\n') ? [] : Array.isArray(value) ? each : `${key}: ${each}`,
  );
  return [lines.join('\n'), ...entries.flat()].flatMap(textsOf);
}

export interface FoundKeys {
  readonly hasKey: boolean;
  /** The forms of the keys that no mask hides. */
  readonly unmasked: readonly string[];
  /** Whether a key that is commented out has a line that is not. */
  readonly hasLiveLines: boolean;
}

export function findKeys(value: unknown): FoundKeys {
  const texts = textsOf(value);
  const unmasked = Object.entries(unmaskedForms).flatMap(([form, isIn]) => (texts.some(isIn) ? form : []));
  return {
    hasKey: unmasked.length > 0 || texts.some((text) => maskedText(text) !== text),
    unmasked,
    hasLiveLines: texts.some(hasLiveLines),
  };
}
