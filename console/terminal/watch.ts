/**
 * Prints a list repeatedly until the command is stopped. On a terminal the list is updated in place; elsewhere each
 * update is appended.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { CommandContext } from './context.js';
import type { Output } from './output.js';

const everyMs = 1000;

/** The current state of a list. */
export interface Shown {
  /** The document for --json. */
  readonly json: unknown;
  readonly lines: readonly string[];
  /** Remarks for stderr, such as that the list is empty. With --watch they follow the lines. */
  readonly notes?: readonly string[];
  /** Ends a watch. */
  readonly isLast?: boolean;
}

/**
 * Prints a list once, or repeatedly with `--watch`. `awaited` is the progress text shown while waiting for the first
 * answer.
 */
export async function printList(
  { out, signal }: Pick<CommandContext, 'out' | 'signal'>,
  given: { readonly watch: boolean },
  show: () => Shown | Promise<Shown>,
  awaited = 'Asking the leader',
): Promise<void> {
  if (given.watch) return watch(out, signal, show);
  const { json, lines, notes = [] } = await out.during(awaited, Promise.resolve(show()));
  if (out.json) out.printJson(json);
  else if (lines.length > 0) out.print(lines.join('\n'));
  for (const note of notes) out.note(note);
}

export async function watch(out: Output, stop: AbortSignal, show: () => Shown | Promise<Shown>): Promise<void> {
  const signal = out.whileRead(stop);
  while (!signal.aborted) {
    const { json, lines: table, notes = [], isLast } = await show();
    const lines = out.quiet || out.format === 'name' ? table : [...table, ...notes.map((note) => out.aimed(note))];
    if (signal.aborted) return;
    if (out.json) out.printJsonLine(json);
    else if (out.isTerminal) out.redraw(lines);
    else out.print([...lines, ''].join('\n'));
    if (isLast) return;
    // Aborting ends the pause early, without an error.
    await sleep(everyMs, undefined, { signal }).catch(() => undefined);
  }
}
