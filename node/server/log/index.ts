/**
 * The controller's log: JSON lines, or short coloured lines on a terminal. Each warning has a code from the table in
 * `codes.ts`. Warnings that may repeat often are written at most once a second. Secrets are removed from every line.
 */
import { boundedCache } from '../../../messaging/util/caches.js';
import { type LogFields, type LogFormat, type LogLevel, logLevels, logLine } from '../../../messaging/util/log-line.js';
import type { Clock } from '../../member/clock.js';
import { type FailureCode, logCode, type WarningCode } from './codes.js';
import { LogTail } from './tail.js';

export type { LogLevel } from '../../../messaging/util/log-line.js';

export interface LogOptions {
  readonly clock: Clock;
  readonly level?: LogLevel;
  readonly format?: LogFormat | undefined;
  /** Fields for every line, e.g. cluster and node. */
  readonly fields?: LogFields;
  readonly write: (line: string) => void;
}

const limitedEveryMs = 1_000;
/** Maximum number of distinct messages that the rate limit tracks. */
const limitedMax = 256;

export class Log {
  readonly tail: LogTail;
  readonly #options: LogOptions;
  readonly #limits = boundedCache<string, { since: number; leftOut: number }>(limitedMax);
  #level: LogLevel;
  #moment: () => LogFields = () => ({});

  constructor(options: LogOptions) {
    this.#options = options;
    this.tail = new LogTail(options.clock.now());
    this.#level = options.level ?? 'info';
  }

  get level(): LogLevel {
    return this.#level;
  }

  setLevel(level: LogLevel): void {
    this.#level = level;
  }

  /** Whether lines of this level are written. Check this before computing expensive fields. */
  writes(level: LogLevel): boolean {
    return logLevels.indexOf(level) >= logLevels.indexOf(this.#level);
  }

  /** Sets a function that is called for every later line, and whose fields are added to that line. */
  describe(moment: () => LogFields): void {
    this.#moment = moment;
  }

  debug(message: string, fields?: LogFields): void {
    this.#write('debug', message, fields);
  }

  info(message: string, fields?: LogFields): void {
    this.#write('info', message, fields);
  }

  /** Logs at level info, but writes the same message at most once a second. The next line counts the omitted ones. */
  infoOften(message: string, fields?: LogFields): void {
    this.#limited('info', message, fields);
  }

  warn(code: WarningCode, message: string, fields?: LogFields): void {
    this.coded(code, message, fields);
  }

  error(code: FailureCode, message: string, fields?: LogFields): void {
    this.coded(code, message, fields);
  }

  /** Logs a warning or an error, at the level that the table in `codes.ts` assigns to `code`. */
  coded(code: WarningCode | FailureCode, message: string, fields: LogFields = {}): void {
    const { level = 'warn', remedy, repeats = false } = logCode(code);
    const all = { code, ...fields, remedy: fields['remedy'] ?? remedy };
    if (repeats) this.#limited(level, message, all);
    else this.#write(level, message, all);
  }

  #limited(level: LogLevel, message: string, fields: LogFields = {}): void {
    const now = this.#options.clock.monotonicMs();
    const key = `${level} ${message}`;
    const limit = this.#limits.get(key);
    if (limit !== undefined && now - limit.since < limitedEveryMs) {
      limit.leftOut += 1;
      return;
    }
    this.#limits.set(key, { since: now, leftOut: 0 });
    const leftOut = limit?.leftOut ?? 0;
    this.#write(level, message, leftOut === 0 ? fields : { ...fields, leftOut });
  }

  #write(level: LogLevel, message: string, fields: LogFields = {}): void {
    if (!this.writes(level)) return;
    const { clock, fields: by = {}, format = 'json', write } = this.#options;
    const entry = { at: clock.now(), level, message, by, fields: { ...this.#moment(), ...fields } };
    write(logLine(entry, format));
    this.tail.add(entry);
  }
}
