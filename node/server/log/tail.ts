/** The newest lines of the log, kept in memory so that the console can show them without access to the machine. */
import { StringDecoder } from 'node:string_decoder';
import { type LogEntry, logText } from '../../../messaging/util/log-line.js';
import type { ApiParams, ApiResult } from '../../../messaging/wire/schemas/api.js';

/** Size of all kept lines as JSON, which is therefore also the size of the largest answer. */
export const tailBytesMax = 128 * 1024;
export const tailLineBytesMax = 2 * 1024;

type Line = ApiResult<'log.tail'>['lines'][number];

export class LogTail {
  readonly #run: number;
  readonly #kept: { readonly line: Line; readonly bytes: number }[] = [];
  #bytes = 0;
  #sequence = 0;

  constructor(run: number) {
    this.#run = run;
  }

  add(entry: LogEntry): void {
    this.#sequence += 1;
    const text = truncated(logText(withContextLast(entry)));
    const line = { sequence: this.#sequence, at: entry.at, level: entry.level, text };
    const bytes = Buffer.byteLength(`${JSON.stringify(line)},`);
    this.#kept.push({ line, bytes });
    this.#bytes += bytes;
    while (this.#bytes > tailBytesMax) this.#bytes -= this.#kept.shift()?.bytes ?? 0;
  }

  read({ after }: ApiParams<'log.tail'>): Omit<ApiResult<'log.tail'>, 'level'> {
    const known = after?.run === this.#run ? after.sequence : 0;
    return { run: this.#run, lines: this.#kept.flatMap(({ line }) => (line.sequence > known ? line : [])) };
  }
}

/** Fields that neighbouring lines share, that repeat the message, or that are too long for a row of the console. */
const contextFields: ReadonlySet<string> = new Set(['term', 'code', 'operationId', 'requestId', 'remedy']);

/** A row shows only the beginning of a line, so the fields that tell lines apart come first. */
function withContextLast(entry: LogEntry): LogEntry {
  const rank = (name: string): number => Number(contextFields.has(name));
  const fields = Object.entries(entry.fields).sort(([one], [other]) => rank(one) - rank(other));
  return { ...entry, fields: Object.fromEntries(fields) };
}

/** Cuts between two characters. The result is a copy, because a slice would keep the whole text in memory. */
function truncated(text: string): string {
  if (Buffer.byteLength(text) <= tailLineBytesMax) return text;
  return `${new StringDecoder().write(Buffer.from(text).subarray(0, tailLineBytesMax - Buffer.byteLength('…')))}…`;
}
