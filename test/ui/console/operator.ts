/** An operator's actions at the console, shared by the journeys. */

import { outdatedHeading } from '../../../console/presentation/confirmation.js';
import type { TestCluster } from '../../support/cluster.js';
import { quorateMain } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { startTerminal, type Terminal } from '../../support/tmux.js';
import { eventually } from '../../support/wait.js';

export const waitMs = 30_000;

/** The text on screen after a successful operation. */
export const verified = /Done in cluster [^,]+, and verified by \d checks?/u;

/** Starts the console on a cluster, as an operator would. */
export function consoleOn(cluster: TestCluster, ...further: readonly string[]): Promise<Terminal> {
  return consoleWithEditor(cluster, `sed -i 's/zone: old/zone: new/'`, ...further);
}

export function consoleWithEditor(
  cluster: TestCluster,
  editor: string,
  ...further: readonly string[]
): Promise<Terminal> {
  const where = ['--nats', cluster.natsUrl, '--cluster', cluster.name];
  return startTerminal([process.execPath, quorateMain, 'console', ...where, ...further], {
    env: { TZ: 'UTC', XDG_STATE_HOME: temporaryDirectory('state'), EDITOR: editor },
  });
}

/** Runs a command from the palette. */
export async function command(terminal: Terminal, words: string): Promise<void> {
  await terminal.type(':');
  await terminal.type(words);
  await terminal.waitForText(`:${words}`, waitMs);
  await terminal.sendKeys('Enter');
}

/**
 * Types the words that the dialog asks for. On a busy machine a check of latency can become a warning at any time, and
 * the dialog then asks again.
 */
export async function confirm(terminal: Terminal, words: string): Promise<void> {
  await terminal.waitForText(`Type "${words}" to confirm`, waitMs);
  if ((await answer(terminal, words)).includes(outdatedHeading)) await confirm(terminal, words);
}

/** Answers the prompt once, and returns the screen that follows. */
export async function answer(terminal: Terminal, words: string): Promise<string> {
  const typed = new RegExp(`: ${words}[▏_]`, 'u');
  let screen = '';
  const isAnswered = async () => {
    screen = await terminal.capture();
    return !typed.test(screen) && !screen.includes('requesting it');
  };
  await terminal.type(words);
  await terminal.waitForText(typed, waitMs);
  await terminal.sendKeys('Enter');
  await eventually(isAnswered, { what: `the answer to ${words}`, timeoutMs: waitMs, show: () => screen });
  return screen;
}
