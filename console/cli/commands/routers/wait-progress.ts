/**
 * Shows the progress of `--wait` on stderr. On a terminal, one line is updated in place; elsewhere, a new line is
 * printed occasionally.
 */
import { outcomeText } from '../../../../messaging/rollout/reports.js';
import type { ReportSummary } from '../../../../messaging/schemas/rollout.js';
import { clean, cut } from '../../../presentation/text.js';
import type { Output } from '../../output/output.js';

const logEveryMs = 5_000;

export class ProgressLine {
  readonly #out: Output;
  #printedAtMs = performance.now();
  #isDrawn = false;

  constructor(out: Output) {
    this.#out = out;
  }

  show(summary: ReportSummary): void {
    this.showText(`Waiting for routers: ${outcomeText(summary)}`);
  }

  showText(given: string): void {
    const { json, quiet, io } = this.#out;
    if (json || quiet) return;
    const text = `  ${clean(given)}`;
    if (io.stderr.isTTY === true) {
      // Cut the line to the terminal's width, because a wrapped line could not be overwritten.
      io.stderr.write(`\r${cut(text, (io.stderr.columns ?? 80) - 1)}\u001b[K`);
      this.#isDrawn = true;
    } else if (performance.now() - this.#printedAtMs >= logEveryMs) {
      this.#printedAtMs = performance.now();
      io.stderr.write(`${text}\n`);
    }
  }

  end(): void {
    if (this.#isDrawn) this.#out.io.stderr.write('\r\u001b[K');
    this.#isDrawn = false;
  }
}
