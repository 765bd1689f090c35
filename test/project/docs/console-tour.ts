/** Reads the tables of the tours, and types their keys into a console. The test and the recording share this. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { checkoutRoot } from '../../support/checkout.js';
import type { Terminal } from '../../support/tmux.js';
import { eventually } from '../../support/wait.js';
import { answer, verified } from '../../ui/console/operator.js';

export const readme = readFileSync(path.join(checkoutRoot, 'README.md'), 'utf8');
export const moreTours = readFileSync(path.join(checkoutRoot, 'docs/guides/tours.md'), 'utf8');
export const waitMs = 90_000;

export const codeIn = (text: string): string[] => Array.from(text.matchAll(/`([^`\n]+)`/g), ([, code = '']) => code);

/** Each demo of the tour, with the rows of its table. The words in italics must appear on the screen. */
export const parts = Array.from(
  (readme + moreTours).matchAll(/[Rr]un `(npm run demo[^`]*)`.*\n\n.*\n.*\n((?:\|.*\n)+)/g),
  ([, line = '', table = '']) => ({
    line,
    rows: Array.from(table.matchAll(/^\|(.*)\|(.*)\|(.*)\|$/gm), ([, step = '', keys = '', effect = '']) => ({
      step: step.trim(),
      keys: codeIn(keys),
      shown: /\*(.+)\*/.exec(effect)?.[1] ?? '',
    })),
  }),
);

/** The title of a row's frames in the recording. */
export function titleOf({ step, keys }: (typeof parts)[number]['rows'][number]): string {
  return keys.length === 0 ? step : `${step} (${keys[0]})`;
}

/** The points in a row at which a reader would look at the screen. */
export type Moment = 'command' | 'dialog' | 'verified' | 'result';

/** The footer while no dialog is open. */
const noDialog = ': command';
/** The states of a dialog in which it advises to try again. */
const setback = /A check failed|could not be (run|prepared)|was refused|may or may not have started/;

/**
 * Types a row as a reader would. The demo has the default timing, so a brief stall of the machine can cause an election
 * between any two keys. The screen therefore decides each step: a command that was refused is typed again, and a prompt
 * is answered whenever it appears.
 */
export async function typeRow(
  terminal: Terminal,
  [command = '', ...rest]: readonly string[],
  shown: string,
  onMoment: (moment: Moment) => Promise<void> = async () => undefined,
): Promise<void> {
  if (command === '') {
    await terminal.waitForText(shown, waitMs);
    return onMoment('result');
  }
  if (!command.startsWith(':')) return terminal.type(command);
  const confirmations = rest.filter((key) => key !== 'Esc');
  const [words] = confirmations;
  const staysOpen = rest.includes('Esc');
  let screen = '';

  const runCommand = async (): Promise<void> => {
    await terminal.type(command);
    // Wait until the palette has selected a command that can run.
    await terminal.waitForText(new RegExp(`▸ .*  ${command.slice(1)}`), waitMs);
    await onMoment('command');
    await terminal.sendKeys('Enter');
  };
  const advanceDialog = async (): Promise<boolean> => {
    screen = await terminal.capture();
    if (words === undefined ? screen.includes(shown) : verified.test(screen)) return true;
    if (screen.includes(noDialog)) await runCommand();
    else if (words !== undefined && screen.includes(`Type "${words}"`)) {
      await onMoment('dialog');
      // A reader is slower than the demo's writes, which usually makes the dialog ask again.
      if (confirmations.length > 1) await terminal.waitForText(/checked (?:[3-9]|\d\d+) s ago/, waitMs);
      screen = await answer(terminal, words);
      return !staysOpen && !screen.includes('Nothing was changed');
    } else if (setback.test(screen)) await terminal.sendKeys('C-r');
    return false;
  };

  await runCommand();
  if (rest.length > 0)
    await eventually(advanceDialog, { what: `the dialog of ${command}`, timeoutMs: waitMs, show: () => screen });
  if (staysOpen) {
    await onMoment(words === undefined ? 'dialog' : 'verified');
    await terminal.sendKeys('Escape');
    await terminal.waitForText(noDialog, waitMs);
    if (words === undefined) return;
  }
  await terminal.waitForText(shown, waitMs);
  await onMoment('result');
}
