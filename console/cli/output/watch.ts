/** Prints something repeatedly until it is stopped: updated in place on a terminal, one below the other elsewhere. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Output } from './output.js';

export const watchEveryMs = 1000;

export interface Watch {
  readonly signal: AbortSignal;
  readonly everyMs?: number;
  /** Returns the current output: a document for --json, and lines of text. */
  show(): Promise<{ readonly json: unknown; readonly lines: readonly string[] }>;
}

export async function watch(out: Output, { signal: stop, everyMs = watchEveryMs, show }: Watch): Promise<void> {
  const signal = out.whileRead(stop);
  while (!signal.aborted) {
    const { json, lines } = await show();
    if (signal.aborted) return;
    if (out.json) out.printJsonLine(json);
    else if (out.isTerminal) out.redraw(lines);
    else out.print([...lines, ''].join('\n'));
    // Aborting ends the pause early, without an error.
    await sleep(everyMs, undefined, { signal }).catch(() => undefined);
  }
}
