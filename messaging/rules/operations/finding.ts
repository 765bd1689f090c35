/** Constructors for the result of a named check, one for each outcome, and the variants of a result. */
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

/** A symbol, because findings are printed as JSON, and the variant is not part of that output. */
const variantKey = Symbol('variant');
type LocalFinding = Finding & { readonly [variantKey]?: string };

/**
 * Names the situation, for a check that has the same outcome in several. The confirmation of one variant does not cover
 * another, so a variant must not contain a measurement.
 */
export const withVariant = (variant: string, finding: Finding): LocalFinding => ({ ...finding, [variantKey]: variant });

export const variantOf = (finding: LocalFinding): string | undefined => finding[variantKey];

/** Sets the variant of a finding about a running operation. */
export const fromLeader = (finding: Finding): Finding =>
  finding.operation === undefined ? finding : withVariant(finding.operation, finding);
