/** Errors and warnings reach a pipeline's log, so they must not quote the value of a secret setting. Pure. */
import { secretEnding } from '../../../messaging/util/secret-settings.js';

export const misreadSecret = 'YAML may not read this secret as it is meant';
export const quoteSecret = 'Put it between straight quotes.';

/** The value may stand in the next line, unless a map begins there. The path of a `!file` is no secret. */
const settings = new RegExp(
  String.raw`${secretEnding}["']?[:=](?:[ \t]*|\s+(?![\w-]+:\s))(?!!file\s)(?<value>\S+(?: #\S+)?)`,
  'gi',
);
/** The further lines of such a value, which are indented more than its name. */
const continued = new RegExp(
  String.raw`^( *)[^\s:]*${secretEnding}["']?:(?!\s+[\w-]+:\s).*(?<value>(?:\r?\n\1 .*)+)`,
  'gim',
);

/**
 * YAML may split a value anywhere, so a part of it counts too.
 * @param from with `to`, the part of the source that the message is about
 */
export function quotesSecret(message: string, source: string, from = 0, to = source.length): boolean {
  return [settings, continued]
    .flatMap((pattern) => [...source.matchAll(pattern)])
    .filter(({ index, 0: setting }) => index < to && index + setting.length > from)
    .flatMap(({ groups: { value = '' } = {} }) => value.match(/[\p{L}\d]{3,}/gu) ?? value)
    .some((part) => message.includes(part));
}
