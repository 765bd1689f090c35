/** Errors and warnings reach a pipeline's log, so they must not quote the value of a secret setting. Pure. */
import { secretEnding } from '../../../messaging/util/secret-settings.js';

export const misreadSecret = 'YAML may not read this secret as it is meant';
export const quoteSecret = 'Put it between straight quotes.';

/**
 * Matches a secret setting and its value. The value may be on the next line, unless a map begins there. The path of a `!file`
 * is not secret.
 */
const settings = new RegExp(
  String.raw`${secretEnding}["']?[:=](?:[ \t]*|\s+(?![\w-]+:\s))(?!!file\s)(?<value>\S+(?: #\S+)?)`,
  'gi',
);
/** Matches the continuation lines of a secret value, which are indented more than its key. */
const continued = new RegExp(
  String.raw`^( *)[^\s:]*${secretEnding}["']?:(?!\s+[\w-]+:\s).*(?<value>(?:\r?\n\1 .*)+)`,
  'gim',
);

/**
 * Whether the message quotes the value of a secret setting. A part of the value counts too, because YAML may split it anywhere.
 * @param from with `to`, the part of the source that the message is about
 */
export function quotesSecret(message: string, source: string, from = 0, to = source.length): boolean {
  return [settings, continued]
    .flatMap((pattern) => [...source.matchAll(pattern)])
    .filter(({ index, 0: setting }) => index < to && index + setting.length > from)
    .flatMap(({ groups: { value = '' } = {} }) => value.match(/[\p{L}\d]{3,}/gu) ?? value)
    .some((part) => message.includes(part));
}
