/**
 * Output of commands: results go to stdout, progress and notes to stderr. Colours appear only on terminals. With --json, stdout
 * contains nothing but JSON, and stderr at most one object.
 */

import { stripVTControlCharacters } from 'node:util';
import type { Destination } from '../../messaging/files/destination.js';
import { mapTexts } from '../../messaging/util/private-keys.js';
import { withoutKeys } from '../../messaging/util/secret-shapes.js';
import { QuorateError, toQuorateError } from '../../messaging/wire/errors.js';
import { toJson, toYaml } from '../formats/yaml/serialize.js';
import { type Aim, aimedText, shellLines } from '../presentation/aimed-commands.js';
import type { Emphasis } from '../presentation/operation.js';
import { cells, clean, cut, harmless } from '../presentation/text.js';
import { JsonResults } from './json-results.js';
import { type Io, PlainOutput, type Stream, type Style } from './plain-output.js';

export type { Io, Stream, Style };

const styles: Readonly<Record<Emphasis, Style>> = { ok: 'good', info: 'accent', warn: 'warn', bad: 'bad', dim: 'dim' };

export function styleOf(emphasis: Emphasis): Style {
  return styles[emphasis];
}

/** `text`: tables and sentences. `wide`: the same, without cutting. `name`: only the names from a table. */
export type OutputFormat = 'text' | 'json' | 'yaml' | 'wide' | 'name';

export interface OutputOptions {
  readonly format?: Exclude<OutputFormat, 'text'> | undefined;
  readonly json: boolean;
  readonly quiet: boolean;
  readonly noColor: boolean;
}

/** Progress is shown only for work that takes longer than this. */
const progressAfterMs = 1000;
const messageLengthMax = 2_000;
const spinner = ['⠋', '⠙', '⠹', '⠸', '⠼', '⠴', '⠦', '⠧', '⠇', '⠏'];

export class Output extends PlainOutput {
  /** Whether the output is for a program: JSON or YAML. */
  readonly json: boolean;
  readonly format: OutputFormat;
  readonly quiet: boolean;
  /** Where suggested commands must lead. It is set as soon as the command's settings are known. */
  aim: Aim | undefined;
  readonly #results: JsonResults;
  readonly #hasResults: boolean;
  /** With --json, the object for stderr. It is null once an error has taken its place. */
  #aside: object | null | undefined;

  constructor(io: Io, options: OutputOptions, results = new JsonResults(), hasResults = true) {
    super(io, options.noColor);
    this.#results = results;
    this.#hasResults = hasResults;
    this.format = options.json ? 'json' : (options.format ?? 'text');
    this.json = this.format === 'json' || this.format === 'yaml';
    this.quiet = options.quiet;
  }

  /** The output for the summary of a written file. Beside data that goes through a descriptor, that is standard error. */
  beside({ type }: Pick<Destination, 'type'>): Output {
    return type === 'descriptor' ? this.#to(this.io.stderr) : this;
  }

  /**
   * The output for one step of a command that prints its own JSON document. With --json, the step contributes only its
   * warnings.
   */
  ofStep(): Output {
    return this.json ? this.#to({ write: () => true }, false) : this;
  }

  #to(stdout: Stream, hasResults = true): Output {
    const options = {
      format: this.format === 'text' ? undefined : this.format,
      json: false,
      quiet: this.quiet,
      noColor: this.noColor,
    };
    return Object.assign(new Output({ ...this.io, stdout }, options, this.#results, hasResults), { aim: this.aim });
  }

  /** Width at which text is wrapped; very large without a terminal, so that lines stay whole. */
  get wrapWidth(): number {
    return this.columns ?? 1000;
  }

  get isTerminal(): boolean {
    return this.io.stdout.isTTY === true;
  }

  /** Whether an operator can answer a question on this terminal. */
  get canAsk(): boolean {
    return this.io.stdin.isTTY && this.io.stderr.isTTY === true && !this.json;
  }

  /**
   * Returns a signal that is aborted when `signal` is, or when stdout can no longer be written. Used by commands that
   * print until they are stopped.
   */
  whileRead(signal: AbortSignal): AbortSignal {
    const { stdoutLost } = this.io;
    return stdoutLost === undefined ? signal : AbortSignal.any([signal, stdoutLost]);
  }

  /**
   * Aims the commands in a hint at this command's cluster. Notes, warnings, findings and remedies are aimed without
   * this call. JSON is not, because programs compare its remedies, and know their own target.
   */
  aimed(text: string): string {
    return this.json ? text : aimedText(text, this.aim);
  }

  /** Replaces the previous lines. Each line is cleared only after its new text, which avoids flicker. */
  redraw(lines: readonly string[]): void {
    let rowsLeft = (this.io.stdout.rows ?? 24) - 1;
    const shown = lines.filter((line, at) => {
      // A long command takes several rows.
      rowsLeft -= Math.max(1, Math.ceil(cells(stripVTControlCharacters(line)) / this.wrapWidth));
      return rowsLeft >= 0 || at === 0;
    });
    this.io.stdout.write(
      `\u001b[H${shown.map((line) => `${this.asText(line, this.io.stdout)}\u001b[K\n`).join('')}\u001b[J`,
    );
  }

  /** Prints a single document, indented for readability. It is written by `release`, with all warnings until then. */
  printJson(value: unknown): void {
    if (this.#hasResults)
      this.#results.hold(value, (whole) =>
        this.io.stdout.write(this.format === 'yaml' ? toYaml(whole) : `${toJson(whole, 2)}\n`),
      );
  }

  /**
   * Writes the document that `printJson` has held back. This happens at the end of the command, or before any later result or
   * error.
   */
  release(): void {
    this.#results.release();
  }

  /** With --json, prints these fields on stderr when the command ends without an error. */
  printAside(fields: object): void {
    this.#aside = fields;
  }

  /** Ends the output of a command. Warnings that were not included in a result or an error go to stderr. */
  end(): void {
    this.release();
    if (this.#aside === null || (this.#aside === undefined && !this.#results.hasWarnings)) return;
    this.io.stderr.write(`${toJson(this.#results.withWarnings(this.#aside ?? {}))}\n`);
  }

  /**
   * Prints the result of a command: `json` for a program, and otherwise the text or the lines that `describe` returns.
   * `describe` is called in both cases, because it may find warnings.
   */
  result(json: unknown, describe: () => string | readonly string[]): void {
    const lines = [describe()].flat();
    if (this.json) this.printJson(json);
    else this.print(lines.join('\n'));
  }

  /** Prints one of several documents; as JSON, each takes one line. */
  printJsonLine(value: unknown): void {
    if (!this.#hasResults) return;
    this.release();
    const whole = this.#results.withWarnings(value);
    this.io.stdout.write(this.format === 'yaml' ? `---\n${toYaml(whole)}` : `${toJson(whole)}\n`);
  }

  /** Prints additional information on stderr; not with --quiet or --json. */
  note(text: string): void {
    this.noteData(this.aimed(text));
  }

  /** Like `note`, for text with the data of entities, which is printed as it is. */
  noteData(text: string): void {
    if (!this.quiet && !this.json) this.io.stderr.write(`${this.asText(text, this.io.stderr)}\n`);
  }

  /** Adds a warning to the JSON, for a caller that shows it within the text of its result. */
  warnInJson(text: string): void {
    if (this.json) this.#results.warn(withoutKeys(stripVTControlCharacters(text), hidden));
  }

  warn(text: string): void {
    this.warnInJson(text);
    if (this.json) return;
    const { stderr } = this.io;
    stderr.write(
      `${this.style('warn', 'warning:', stderr)} ${this.asText(withoutKeys(this.aimed(text), hidden), stderr)}\n`,
    );
  }

  /** Prints an error on stderr: as text, or with --json as an object. */
  error(thrown: unknown): void {
    const error = withoutSecrets(toQuorateError(thrown));
    const { stderr } = this.io;
    if (this.json) {
      this.release();
      this.#aside = null;
      stderr.write(`${toJson(this.#results.withWarnings({ error: error.toWire() }))}\n`);
      return;
    }
    const width = stderr.isTTY === true ? (stderr.columns ?? 80) : 1000;
    const code = this.style('dim', `(${error.code})`, stderr);
    stderr.write(`${this.style('bad', 'error:', stderr)} ${clean(abridged(error.message))} ${code}\n`);
    if (error.remedy !== '')
      stderr.write(
        `${withoutKeys(this.aimed(error.remedy), hidden)
          .split('\n')
          .flatMap((part) => shellLines(part, width - 2))
          .map((line) => `  ${line}\n`)
          .join('')}`,
      );
    if (error.code === 'internal' && this.io.env['QUORATE_DEBUG'] !== undefined)
      stderr.write(`${withoutKeys(debugText(toQuorateError(thrown)), hidden)}\n`);
  }

  /** Waits for `work`. After a second, a progress line names what is awaited. */
  async during<T>(awaited: string, work: Promise<T>): Promise<T> {
    if (this.quiet || this.json) return work;
    const what = harmless(withoutKeys(awaited, hidden));
    const { stderr } = this.io;
    const began = performance.now();
    const draw = (): void => {
      const seconds = Math.round((performance.now() - began) / 1000);
      const turn = spinner[Math.floor(performance.now() / 100) % spinner.length] ?? '';
      // A line that wraps cannot be redrawn.
      const shown = cut(what, (stderr.columns || 80) - `${turn}  ${seconds} s `.length);
      stderr.write(
        `\r${this.style('accent', turn, stderr)} ${shown} ${this.style('dim', `${seconds} s`, stderr)}\u001b[K`,
      );
    };
    let ticking: NodeJS.Timeout | undefined;
    const start = setTimeout(() => {
      if (stderr.isTTY !== true) stderr.write(`${what} ...\n`);
      else ticking = setInterval(draw, 100);
    }, progressAfterMs);
    try {
      return await work;
    } finally {
      clearTimeout(start);
      if (ticking !== undefined) {
        clearInterval(ticking);
        stderr.write('\r\u001b[K');
      }
    }
  }
}

/**
 * Shortens a long message, which may quote a value of any length from a file. The middle is cut, because the beginning
 * names the location and the end names the cause.
 */
function abridged(message: string): string {
  return message.length <= messageLengthMax
    ? message
    : `${message.slice(0, messageLengthMax / 2)} … ${message.slice(-messageLengthMax / 2)}`;
}

function debugText(error: QuorateError): string {
  return error.cause instanceof Error ? (error.cause.stack ?? error.cause.message) : (error.stack ?? error.message);
}

export function done(out: Output, sentence: string): string {
  return `${out.style('good', '✔')} ${sentence}`;
}

/** Formats a line of a result that is a warning or a remaining task. With --json, the sentence is added to `warnings`. */
export function pending(out: Output, sentence: string): string {
  out.warnInJson(sentence);
  return `${out.style('warn', '▲')} ${out.aimed(sentence)}`;
}

const hidden = '[hidden]';

/** Any setting may hold a key by mistake, and many errors repeat a setting. */
function withoutSecrets(error: QuorateError): QuorateError {
  const safe = mapTexts(error.toWire(), (text) => withoutKeys(text, hidden));
  const hint =
    safe.message === error.message
      ? ''
      : '\nA secret is hidden here. If a setting names a file, a path is expected, not the contents.';
  return QuorateError.fromWire({ ...safe, remedy: `${safe.remedy}${hint}`.trimStart() });
}
