/** Formats one log line of a controller or a router, as JSON or as coloured text for a terminal, and removes secrets from it. */

import { escapedDocument, escapedLine } from './escapes.js';
import { authorizationHeader } from './secret-settings.js';
import { withoutKeys } from './secret-shapes.js';

export const logLevels = ['debug', 'info', 'warn', 'error'] as const;
export type LogLevel = (typeof logLevels)[number];
export type LogFields = Readonly<Record<string, unknown>>;

export interface LogEntry {
  /** Milliseconds since 1970. */
  readonly at: number;
  readonly level: LogLevel;
  readonly message: string;
  /** Fields that identify the process that logs. The text formats omit them. */
  readonly by: LogFields;
  readonly fields: LogFields;
}

export type LogFormat = 'json' | 'text' | 'coloured';

/** Formats an entry as exactly one line, with a trailing line break, whatever the message and the fields contain. */
export function logLine({ at, level, message, by, fields }: LogEntry, format: LogFormat): string {
  const time = new Date(at).toISOString();
  if (format === 'json')
    return `${escapedDocument(JSON.stringify({ time, level, message, ...by, ...fields }, hideSecrets))}\n`;
  const paint = (colour: number, text: string): string =>
    format === 'coloured' ? `\u001b[${colour}m${text}\u001b[0m` : text;
  const rest = fieldsText(fields);
  const start = `${paint(grey, time.slice(11, 23))} ${paint(colours[level], level.padEnd(5))} ${escapedLine(withoutSecrets(message))}`;
  return rest === '' ? `${start}\n` : `${start} ${paint(grey, rest)}\n`;
}

/** The message and the fields of an entry as one line of text, without its time and level. */
export function logText({ message, fields }: LogEntry): string {
  return `${escapedLine(withoutSecrets(message))} ${fieldsText(fields)}`.trimEnd();
}

function fieldsText(fields: LogFields): string {
  return Object.entries(fields)
    .filter(([, value]) => value !== undefined)
    .map(([key, value]) => escapedLine(`${key}=${fieldText(hideSecrets(key, value))}`))
    .join(' ');
}

/** Whether a line of {@link logLine}, in JSON or as text, has a field with this value, which must be one word. */
export function hasLogField(line: string, name: string, value: string): boolean {
  try {
    return JSON.parse(line)[name] === value;
  } catch {
    return line.trimEnd().split(' ').includes(`${name}=${value}`);
  }
}

const grey = 90;
const colours: Readonly<Record<LogLevel, number>> = { debug: grey, info: 36, warn: 33, error: 31 };

const fieldText = (value: unknown): string => (typeof value === 'string' ? value : JSON.stringify(value, hideSecrets));

const hidden = '[hidden]';
const secretNames = 'pass|password|token|seed|secret|nkeySeed|jwt|auth_token';
const secretName = new RegExp(`^(?:${secretNames})$`, 'i');
/** Matches a camel-case name that ends with the name of a secret, such as `authToken`. */
const secretEnding = /[a-z](?:Pass|Password|Token|Seed|Secret|Jwt)$/;
/** Also matches the end of a longer name, such as `QUORATE_PASSWORD`. */
const secretWord = `(?<![a-z0-9])(?:${secretNames})`;
const quotedText = '"(?:[^"\\\\]|\\\\.)*"';

/** Patterns that match secrets, each with its replacement. */
const secrets: readonly (readonly [RegExp, string])[] = [
  [/(:\/\/)[^\s/]+@/g, `$1${hidden}@`],
  // A user and a password before a host and its port: the password may contain a slash, and the scheme may be missing.
  [/(?<![\w.-])[\w.-]{1,64}:(?!\/\/)\S{1,256}@(?=[\w.-]+:\d)/g, `${hidden}@`],
  [/(:\/\/)[\w.-]{1,64}:(?!\d+\/)[^\s@]{1,256}@/g, `$1${hidden}@`],
  [new RegExp(`(${authorizationHeader})[\\w.~+/=-]+`, 'gi'), `$1${hidden}`],
  // A quoted value after a secret's name, as in JSON, in the configuration of nats-server, and in the objects that
  // Node.js prints.
  [new RegExp(`(${secretWord}"?: *)(?:${quotedText}|'[^']*')`, 'gi'), `$1"${hidden}"`],
  // An unquoted value after a secret's name. It is hidden only if it is a single word, because several words are more
  // likely the rest of a sentence.
  [new RegExp(`(${secretWord}: +)[^\\s"',}]+(?= *(?:[,}\\n]|$))`, 'gi'), `$1${hidden}`],
  [new RegExp(`(${secretWord}=)(?:${quotedText}|'[^']*'|\\S+)`, 'gi'), `$1${hidden}`],
];

/**
 * Removes secrets from one value: NKey seeds, JWTs, enrolment tokens, private keys, credentials in addresses, and
 * values under the name of a secret. This happens before the value is serialised, so that a replacement cannot break
 * the JSON. Quorate does not log secrets on purpose, but they may appear in a library's error or by mistake.
 */
function hideSecrets(key: string, value: unknown): unknown {
  if (value !== undefined && value !== null && secretName.test(key)) return hidden;
  if (typeof value !== 'string') return value;
  return secretEnding.test(key) ? hidden : withoutSecrets(value);
}

export function withoutSecrets(text: string): string {
  return secrets.reduce((rest, [pattern, instead]) => rest.replace(pattern, instead), withoutKeys(text, hidden));
}
