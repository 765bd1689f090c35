/**
 * Finds the values of settings whose names end in password, secret, token, API key or access key. Only values of one word match,
 * so that masking cannot hide a directive from a reviewer. Pure.
 */
import { groupsOf, type Range } from './key-forms.js';

/** The endings of such names, as the source of a regular expression. */
export const secretEnding = '(?:password|secret|token|(?:api|access)[-_]?key)';

const isNoSecret = (value: string): boolean => /^(?:true|false|yes|no|on|off|0|1|null|none|[\W_]{0,2})$/i.test(value);

const secretName = new RegExp(`${secretEnding}$`, 'i');

/** Names that begin with `quorate.` are exempt, because Quorate's own tags hold only public keys. */
export const isSecretName = (name: string): boolean => secretName.test(name) && !/(?:^|\.)quorate\./.test(name);

/**
 * The range of the secret in the value of a map entry. The value may be a file's text, whose final line break is not included.
 */
export function secretOfEntry(name: string, value: string): Range | undefined {
  const [range] = isSecretName(name) ? groupsOf(value, /^\s*(\S+)\s*$/dg) : [];
  return range && !isNoSecret(value.trim()) ? range : undefined;
}

/** A name, optionally followed by a closing quote. The quote may be escaped, because a text may hold JSON. */
const name = String.raw`${secretEnding}(?:\\{0,4}["']\]?)?`;
const assigned = String.raw`[ \t]*(?:=>|[:?+]=|[:=])[ \t]*`;
/** A character of a value without quotes. In a connection string or a URL, the next setting ends the value. */
const bare = String.raw`(?:(?![;&,][\w-]+=|\\n)\S)`;
const closers = String.raw`(?:\\{0,4}["']|[,;}]){0,8}`;
const lineEnd = String.raw`(?=[ \t]*(?:$|\\n)|[ \t]+(?:#|;|//))`;
/** The start of an HTTP header, up to its credentials. */
export const authorizationHeader = String.raw`Authorization[:"' \t\\]{1,8}(?:Bearer|Basic)(?:[ \t]|\\ )`;
const valueMax = '{1,4096}';
/**
 * A name that only a space separates from its value. The end of a path and a HAProxy condition do not count as such a name. An
 * address, a path or a variable does not count as its value, because it is part of a directive.
 */
const spacedName = String.raw`(?=${secretEnding})(?<!/[\w.-]{0,64}|\bacl[ \t]{1,32}[\w.-]{0,64}|[ \t](?:if|unless)[ \t][\w \t!|.-]{0,200})${name}[ \t]+(?!(?:[a-z]+://\S*|[\w.-]+:\d{1,5}|/[a-z/_.-]*|\$[a-z_]+|publickey|keyboard-interactive)(?![^\s;]))`;
const pattern = (source: string): RegExp => new RegExp(source, 'dgim');

const patterns: readonly RegExp[] = [
  // "password": "x", and define('PASSWORD', 'x')
  ...['"', "'"].map((quote) =>
    pattern(
      String.raw`${name}(?:${assigned}|[ \t]+|(?<=["']),[ \t]*(?=[^\n]{1,4096}\)))(?:${quote}((?:[^\s${quote}\\]|\\\S)${valueMax})${quote})`,
    ),
  ),
  pattern(String.raw`${name}(?:${assigned}|[ \t]+)\\{1,4}"((?:(?!\\{1,4}")\S)${valueMax})\\{1,4}"`),
  // password=x, which further settings may follow
  pattern(String.raw`${name}=(?!["'>]|\\{1,4}")(${bare}+?)(?=${closers}(?!${bare}))`),
  // password: x, password = x, and {password: x, user: y}
  pattern(
    String.raw`${name}(?!=[^\s>])${assigned}(?![\s"'>|=]|\\{1,4}")(${bare}${valueMax}?)(?:${closers}${lineEnd}|(?=[,;}][ \t]|[ \t]+\}))`,
  ),
  // password x, as the last word of a line or a statement
  pattern(String.raw`${spacedName}(?![#:="'{]|\\{1,4}")((?:(?!\\n)[^\s;])${valueMax})(?:${lineEnd}|(?=;))`),
  // user alice password x1 groups staff. The value must not be only letters, which could be prose. The name must not begin the
  // line, as it does in a PAM file.
  pattern(
    String.raw`\S[ \t]{1,32}[\w-]{0,64}?${spacedName}(?![#:="'{(\[]|\\{1,4}"|[a-z_]+[.,:]?\s)((?:(?!\\n)[^\s;])${valueMax})`,
  ),
  // --token x, also as the first word within quotes
  pattern(
    String.raw`(?<![\w-])--[\w-]{0,64}?${spacedName}(?![-#:="'{(\[]|\\{1,4}"|[a-z_]+[.,:]?\s)((?:(?!\\n)[^\s;"'])${valueMax})`,
  ),
  // password: str = "x"
  pattern(String.raw`${name}:[ \t]{0,8}[\w&\[\]|]{1,64}[ \t]{1,8}=[ \t]{1,8}["']([^\s"']${valueMax})["']`),
  // A block of YAML, a variable of Kubernetes, XML, and the login in a URL
  pattern(String.raw`${name}:[ \t]*[|>][-+]?[ \t]*\r?\n[ \t]+(\S+)${lineEnd}`),
  pattern(String.raw`name: [^\s]{0,200}?${name}\s{1,64}value: ["']?([^\s"']+)["']?${lineEnd}`),
  pattern(String.raw`${secretEnding}>\s{0,256}(?:<!\[CDATA\[([^\s<>]+)\]\]>)\s{0,256}</`),
  pattern(String.raw`${secretEnding}>\s{0,256}([^\s<>]+)\s{0,256}</`),
  // The user and the password may contain an @, and the password a slash. A port followed by a path is not a password.
  pattern(String.raw`://[^\s/:"'\[]{0,200}:(?!\d{1,5}[/?,;]|[$%{][^\s/@]{0,64}/)((?:(?!://)[^\s"']){1,512})@`),
  // In YAML, a value on the next line, or after an anchor or a tag
  pattern(String.raw`${name}:[ \t]*\r?\n[ \t]+["']?(?![-#\[{])([^\s"']{0,4096}[^\s"':])["']?${lineEnd}`),
  pattern(String.raw`${name}:(?:[ \t]+[&!]\S{1,64}){1,2}[ \t]+["']?([^\s"']${valueMax})["']?${lineEnd}`),
  // A long string of TOML, a list of arguments, and a network device's `secret 0 x`
  pattern(String.raw`${name}${assigned}(?:"""|''')\s{0,2}([^\s"']${valueMax})\s{0,2}(?:"""|''')`),
  pattern(String.raw`-[\w-]{0,64}?${name}(?:,\s{0,64}|\s{1,64}- )\\{0,4}["']?(?!-)([^\s"'\\,\]]${valueMax})`),
  pattern(String.raw`(?:password|secret)[ \t]+\d[ \t]+(\S${valueMax})${lineEnd}`),
  // An HTTP header, and the login of HAProxy's statistics
  pattern(String.raw`${authorizationHeader}([\w.~+/=-]${valueMax})`),
  pattern(String.raw`stats[ \t]+auth[ \t]+[^\s:]{1,64}:(\S${valueMax})${lineEnd}`),
];

const mayHaveSecret = new RegExp(`${secretEnding}|auth|://`, 'i');

/** The ranges may overlap. */
export function secretRangesIn(text: string): readonly Range[] {
  if (!mayHaveSecret.test(text)) return [];
  return patterns
    .flatMap((each) => groupsOf(text, each))
    .filter(
      ({ from, to }) =>
        !isNoSecret(text.slice(from, to)) && !/^\[(?:private key|the literal)/.test(text.slice(from, from + 12)),
    );
}
