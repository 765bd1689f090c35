/** Prints the progress of an operation on stderr. Each step is shown when it starts and when it ends. */
import type { OperationView, StepRecord } from '../../messaging/wire/schemas/operations.js';
import { stepLines } from './operation-lines.js';
import type { Output } from './output.js';

/** Wider than any line, so that nothing is wrapped in a pipe. */
const unbroken = 10_000;

export class StepPrinter {
  readonly #out: Output;
  readonly #shown = new Map<string, string>();
  /** Number of rows of the running step, which the next output overwrites. */
  #openRows = 0;

  constructor(out: Output) {
    this.#out = out;
  }

  show(operation: OperationView): void {
    if (this.#out.json || this.#out.quiet) return;
    for (const record of operation.steps) this.#showStep(`step.${record.step}`, record);
    for (const record of operation.verifications) this.#showStep(`check.${record.step}`, record);
  }

  /** Leaves the cursor on a line of its own. */
  end(): void {
    if (this.#openRows > 0) this.#out.io.stderr.write('\n');
    this.#openRows = 0;
  }

  #showStep(key: string, record: StepRecord): void {
    const { stderr } = this.#out.io;
    const runs = record.state === 'running';
    const word = runs ? `${record.state} ${record.detail}` : record.state;
    if (record.state === 'pending' || this.#shown.get(key) === word) return;
    // In a pipe, a step is printed only when it has ended. On a terminal, it is shown while it runs, and then
    // overwritten.
    if (runs && stderr.isTTY !== true) return;
    this.#shown.set(key, word);
    const lines = stepLines(this.#out, record, stderr.isTTY === true ? (stderr.columns ?? 80) : unbroken);
    stderr.write(`${this.#overOpenRows()}${this.#out.asText(lines.join('\n'), stderr)}${runs ? '' : '\n'}`);
    this.#openRows = runs ? lines.length : 0;
  }

  #overOpenRows(): string {
    if (this.#openRows === 0) return '';
    return `\r${this.#openRows > 1 ? `\u001b[${this.#openRows - 1}A` : ''}\u001b[J`;
  }
}
