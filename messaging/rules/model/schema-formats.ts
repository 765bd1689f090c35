/**
 * The formats of JSON Schema that are checked. Releases have read them in two ways: as the RFCs define them, and as
 * browsers do. Data is valid under either reading, because a stricter check would strand what a release has stored.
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
type Reading = (format: FormatName, text: string) => boolean;

/** None of these formats has white space in its RFC, but the library allows any between a date and a time. */
const byRfc: Reading = (format, text) => !/\s/.test(text) && matches(fullFormats[format], text);

/** A browser drops or encodes these in a URL, but a router would write them into its files, where they can end a value. */
const unsafeInFiles = /[\p{Cc}\s"'`]/u;

export class Formats {
  #reading = byRfc;

  /** The definitions for Ajv. */
  readonly definitions = Object.fromEntries(
    (Object.keys(webFormats) as FormatName[]).map((name) => [name, (text: string) => this.#reading(name, text)]),
  );

  /**
   * Whether a validation that uses the definitions succeeds under any reading. Each is also tried alone, because with
   * `oneOf` or `not`, a format that accepts more can make the data invalid.
   * @param stored data that a cluster already holds; its URLs may have any character that a browser accepts
   */
  accepts(validate: () => boolean, stored: unknown): boolean {
    let storedTexts: ReadonlySet<string> | undefined;
    const isStored = (text: string): boolean => {
      storedTexts ??= new Set(textsIn(stored));
      return storedTexts.has(text);
    };
    const byBrowsers: Reading = (format, text) =>
      (format !== 'uri' || !unsafeInFiles.test(text) || isStored(text)) && webFormats[format].safeParse(text).success;
    // This reading comes last, so that the reported error is not about a value that one of the others accepts.
    const byEither: Reading = (format, text) => byRfc(format, text) || byBrowsers(format, text);
    return [byRfc, byBrowsers, byEither].some((reading) => {
      this.#reading = reading;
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
