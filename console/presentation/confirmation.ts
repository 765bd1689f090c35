/**
 * The one rule for confirmations, in the console and on the command line: the operator types the action and the name of
 * its target, such as `remove n3`. If an action has many targets, the name is that of the cluster.
 */
import { clean, harmless } from './text.js';

export interface Confirmation {
  /** The text that the prompt asks for. */
  readonly words: string;
}

export function confirmationFor(action: string, name: string): Confirmation {
  return { words: `${action} ${name}`.trim() };
}

/** A name with control characters cannot be typed, so it is also accepted as it is displayed. */
export function isConfirmed(typed: string, { words }: Confirmation): boolean {
  const forms = [words, clean(words), harmless(words)];
  return typed.trim() !== '' && forms.some((form) => form.trim() === typed.trim());
}

/** The words are quoted, so that their end is clear without colour. */
export function quotedConfirmation({ words }: Confirmation): string {
  return `"${words}"`;
}

export const outdatedHeading = 'Nothing was done, because this has changed since it was shown:';
