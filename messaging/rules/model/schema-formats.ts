/**
 * The formats of JSON Schema that are checked. A new value is checked against one interpretation of its format. A stored value
 * may have passed under another one, which stays valid for it, because a stricter check would refuse data that a cluster holds.
 */
import type { Format } from 'ajv';
import { fullFormats } from 'ajv-formats/dist/formats.js';
import * as z from 'zod';

/**
 * Do not add a format. It would refuse data that a stored schema accepts today, such as `30s` for `duration`, and a
 * schema cannot be changed.
 */
const webFormats = {
  ipv4: z.ipv4(),
  ipv6: z.ipv6(),
  hostname: z.hostname(),
  uri: z.url(),
  email: z.email(),
  uuid: z.guid(),
  date: z.iso.date(),
  'date-time': z.iso.datetime({ offset: true }),
};
type FormatName = keyof typeof webFormats;
export const checkedFormats: readonly string[] = Object.keys(webFormats);
type Reading = (format: FormatName, text: string) => boolean;

/** None of these formats has white space in its RFC, but the library allows any between a date and a time. */
const byRfc: Reading = (format, text) => !/\s/.test(text) && matches(fullFormats[format], text);

const byBrowsers: Reading = (format, text) => webFormats[format].safeParse(text).success;
const byEither: Reading = (format, text) => byRfc(format, text) || byBrowsers(format, text);

/** A browser drops or encodes these in a URL, but a router would write them into its files, where they can end a value. */
const unsafeInFiles = /[\p{Cc}\s"'`]/u;

/** Formats follow their RFCs. A URL may also have a form that people copy from a browser. */
const forNewValues: Reading = (format, text) =>
  byRfc(format, text) || (format === 'uri' && !unsafeInFiles.test(text) && byBrowsers(format, text));

export class Formats {
  #reading = forNewValues;

  /** The definitions for Ajv. */
  readonly definitions = Object.fromEntries(
    (Object.keys(webFormats) as FormatName[]).map((name) => [name, (text: string) => this.#reading(name, text)]),
  );

  /**
   * Whether a validation that uses the definitions succeeds. For stored values, each interpretation is also tried on its own,
   * because with `oneOf` or `not`, a format that accepts more can make the data invalid.
   * @param stored data that a cluster already holds
   */
  accepts(validate: () => boolean, stored: unknown): boolean {
    this.#reading = forNewValues;
    if (validate()) return true;
    const storedTexts = new Set(textsIn(stored));
    if (storedTexts.size === 0) return false;
    // The most lenient interpretation comes last, so that the reported error is not about a value that another one accepts.
    return [byRfc, byBrowsers, byEither].some((forStored) => {
      this.#reading = (format, text) => (storedTexts.has(text) ? forStored : forNewValues)(format, text);
      return validate();
    });
  }
}

/** The strings and keys in a JSON value. */
function textsIn(value: unknown): string[] {
  if (typeof value === 'string') return [value];
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, inner]) => [key, ...textsIn(inner)]);
}

function matches(format: Format, text: string): boolean {
  const check = typeof format === 'object' && 'validate' in format ? format.validate : format;
  if (check instanceof RegExp) return check.test(text);
  // The cast is safe, because all checked formats are for strings.
  return typeof check === 'function' && (check as (text: string) => unknown)(text) === true;
}
