/** Constructors for the result of a named check, one for each outcome. */
import type { Finding } from '../../wire/schemas/operations.js';

export const ok = (check: string, sentence: string): Finding => ({ check, outcome: 'ok', sentence, remedy: '' });

export const warn = (check: string, sentence: string, remedy: string): Finding => ({
  check,
  outcome: 'warn',
  sentence,
  remedy,
});

export const fail = (check: string, sentence: string, remedy: string): Finding => ({
  check,
  outcome: 'fail',
  sentence,
  remedy,
});
