/**
 * Shows the progress of long-running work on stderr. On a terminal, one line is updated in place; elsewhere,
 * a new line is printed occasionally.
 */

import { formatCount } from '../presentation/format.js';
import { clean, cut } from '../presentation/text.js';
import type { Output } from './output.js';

const firstAfterMs = 500;
const onTerminalEveryMs = 100;
const elsewhereEveryMs = 5_000;

export class StatusLine {
  protected readonly out: Output;
  #printedAtMs = performance.now();
  #isDrawn = false;

  constructor(out: Output) {
    this.out = out;
  }

  showText(given: string): void {
    const { json, quiet, io } = this.out;
    if (json || quiet) return;
    const text = `  ${clean(given)}`;
    // Cut the line to the terminal's width, because a wrapped line could not be overwritten.
    if (io.stderr.isTTY === true) this.draw(cut(text, (io.stderr.columns ?? 80) - 1));
    else if (performance.now() - this.#printedAtMs >= elsewhereEveryMs) this.draw(text);
  }

  protected draw(line: string): void {
    const { stderr } = this.out.io;
    this.#printedAtMs = performance.now();
    this.#isDrawn = stderr.isTTY === true;
    stderr.write(this.#isDrawn ? `\r${line}\u001b[K` : `${line}\n`);
  }

  end(): void {
    if (this.#isDrawn) this.out.io.stderr.write('\r\u001b[K');
    this.#isDrawn = false;
  }
}

/** A status line with the amount that is done, and the speed. */
export class ProgressLine extends StatusLine {
  readonly #what: string;
  readonly #format: (amount: number) => string;
  readonly #startedAt = performance.now();
  #lastAt = this.#startedAt + firstAfterMs;
  #done = 0;

  constructor(out: Output, what: string, format = formatCount) {
    super(out);
    this.#format = format;
    this.#what = what;
  }

  readonly show = (done: number, total: number): void => {
    this.#done = done;
    if (this.out.json || this.out.quiet || total === 0) return;
    const now = performance.now();
    if (now < this.#lastAt) return;
    this.#lastAt = now + (this.out.io.stderr.isTTY === true ? onTerminalEveryMs : elsewhereEveryMs);
    const percent = `  ${Math.floor((done / total) * 100)}%`;
    const line = `${this.#what}: ${this.#format(done)} of ${this.#format(total)}${percent}, ${this.#format(this.perSecond())} a second`;
    this.draw(line);
  };

  /** Elapsed time in milliseconds. */
  tookMs(): number {
    return performance.now() - this.#startedAt;
  }

  perSecond(): number {
    return Math.round((this.#done / Math.max(1, this.tookMs())) * 1000);
  }
}
