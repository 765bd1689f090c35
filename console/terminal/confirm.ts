/** Asks for a typed confirmation, so that a single key never changes the cluster. */
import { createInterface } from 'node:readline/promises';
import { shellOption } from '../../messaging/util/shell-word.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { confirmationFor, isConfirmed, outdatedHeading, quotedConfirmation } from '../presentation/confirmation.js';
import { harmless } from '../presentation/text.js';
import type { CommandContext } from './context.js';
import type { Output } from './output.js';
import { NothingChanged } from './refusal.js';

export interface Question {
  /** The verb of the command, which is typed first. */
  readonly action: string;
  /** The name of the target, which is typed after the action. */
  readonly word: string;
  /** Completes "Type ACTION WORD to ...". */
  readonly purpose: string;
  readonly yes: boolean;
  /** Flags that replace the confirmation in a script. */
  readonly inScript?: string;
  /**
   * A prompt can stay open for any time, and covers only what it showed. After the answer, this returns a sentence for
   * each thing that has changed since. It is not called with `yes`, because no time has passed.
   */
  readonly recheck?: () => Promise<readonly string[]>;
}

/** @throws QuorateError `not-confirmed` if the text differs, or there is no terminal to ask on. */
export async function confirm(
  { out, signal }: Pick<CommandContext, 'out' | 'signal'>,
  { action, word, purpose, yes, inScript = '--yes', recheck }: Question,
): Promise<void> {
  if (yes) return;
  if (!out.canAsk) {
    throw new QuorateError('not-confirmed', 'cannot ask for confirmation: not a terminal', {
      remedy: `Run it in a terminal, or give ${inScript} if you are sure.`,
    });
  }
  const confirmation = confirmationFor(action, word);
  const shown = harmless(quotedConfirmation(confirmation));
  const typed = await ask(out, `Type ${out.style('bold', shown, out.io.stderr)} to ${harmless(purpose)}: `, signal);
  if (isConfirmed(typed, confirmation)) return recheck && refuseOutdated(out, recheck());
  throw new NothingChanged('not-confirmed', 'the name does not match', {
    remedy: `Run it again, and type exactly ${shown}.`,
  });
}

class OutdatedPlan extends QuorateError {}

/** Prints the differences, if there are any, and makes {@link replanning} start again. */
export async function refuseOutdated(out: Output, found: Promise<readonly string[]>): Promise<void> {
  const differences = await out.during('Checking again', found);
  if (differences.length === 0) return;
  showDifferences(out, differences);
  throw new OutdatedPlan('plan-changed');
}

/** Runs a flow that plans, asks and acts. Whenever its recheck finds a difference, it plans and asks again. */
export async function replanning<Result>(flow: () => Promise<Result>): Promise<Result> {
  for (;;) {
    try {
      return await flow();
    } catch (error) {
      if (!(error instanceof OutdatedPlan)) throw error;
    }
  }
}

export function showDifferences(out: Output, differences: readonly string[]): void {
  out.warn(outdatedHeading);
  for (const text of differences) out.warn(harmless(text));
  out.note('');
}

/** Returns the flags with which a script confirms an irreversible action: --yes, and the name of its target. */
export function namedInScript(word = 'NAME'): string {
  return `--yes ${shellOption('i-understand', word)}`;
}

/**
 * Fails if a script requests an irreversible action without naming its target. `what` completes the sentence "--yes
 * alone does not ...". `word` is the target's name, or undefined if it is not known yet.
 * @throws QuorateError `not-confirmed`
 */
export function refuseUnnamed(
  { yes, understood }: { readonly yes: boolean; readonly understood?: string | undefined },
  what: string,
  word?: string,
): void {
  if (word !== undefined) refuseWrongName(understood, word);
  if (yes && understood === undefined)
    throw new QuorateError('not-confirmed', `--yes alone does not ${what}`, {
      remedy: `Give ${namedInScript(word)}; --dry-run shows what would happen.`,
    });
}

/** @throws QuorateError `not-confirmed` if `--i-understand` was given with another name than `word`. */
export function refuseWrongName(understood: string | undefined, word: string): void {
  if (understood === undefined || understood === word) return;
  throw new NothingChanged('not-confirmed', `the name to confirm is ${word}, not ${understood}`, {
    remedy: `To continue with ${word}, give ${namedInScript(word)}.`,
  });
}

/** Returns the operator's answer; empty if the question was interrupted. */
export async function ask(out: Output, question: string, signal: AbortSignal): Promise<string> {
  const lines = createInterface({ input: out.io.stdin, output: process.stderr });
  // In raw mode, Ctrl-C arrives as a key. Turn it into the signal that the rest of the program handles.
  lines.on('SIGINT', () => process.emit('SIGINT'));
  try {
    // Also resolve on `close`, because Ctrl-C and Ctrl-D close the reader, and a question on a closed reader never
    // settles.
    const closed = new Promise<string>((resolve) => lines.once('close', () => resolve('')));
    return (await Promise.race([lines.question(question, { signal }).catch(() => ''), closed])).trim();
  } finally {
    lines.close();
  }
}

export interface ConfirmFlags {
  readonly yes: boolean;
  readonly dryRun: boolean;
  readonly understood?: string | undefined;
}

/** The options of a flow that shows its checks before it asks. */
export type CheckFlags = ConfirmFlags & { readonly verbose: boolean };
