/** Refusals that come before the first change. */

import { type ErrorCode, QuorateError, toQuorateError } from '../../messaging/wire/errors.js';
import type { Finding } from '../../messaging/wire/schemas/operations.js';
import { plural } from '../presentation/format.js';
import { checkLines } from './operation-lines.js';
import type { Output } from './output.js';

/** A flow that has already changed something, or that goes on, reports only the `reason`. */
export class NothingChanged extends QuorateError {
  readonly reason: string;

  constructor(code: ErrorCode, reason: string, options: ConstructorParameters<typeof QuorateError>[2]) {
    super(code, `${reason}; nothing was changed`, options);
    this.reason = reason;
  }
}

export const bareReason = (error: unknown): string =>
  error instanceof NothingChanged ? error.reason : toQuorateError(error).message;

/** The same error without the claim that nothing was changed, for a command that is a later step of a change. */
export function afterEarlierChange(error: unknown): unknown {
  if (!(error instanceof NothingChanged)) return error;
  const { code, reason, remedy, details } = error;
  return QuorateError.fromWire({ code, message: reason, remedy, details });
}

export function refusal(plan: { readonly findings: readonly Finding[] }): QuorateError {
  const failed = plan.findings.filter((finding) => finding.outcome === 'fail');
  const [first] = failed;
  const more = failed.length > 1 ? ` (and ${plural(failed.length - 1, 'more check')})` : '';
  return failedCheck({ ...first, sentence: `${first?.sentence ?? 'a check failed'}${more}` }, plan.findings);
}

/** Shows the findings. @throws QuorateError `check-failed` with the first one that has failed. */
export function requireChecks(out: Output, findings: readonly Finding[], verbose: boolean): void {
  const failed = findings.find(({ outcome }) => outcome === 'fail');
  const others = findings.filter((each) => each !== failed);
  for (const line of checkLines(out, others, verbose)) out.note(line);
  if (failed !== undefined) throw refusal({ findings });
}

export const failedCheck = (
  { sentence, remedy }: { sentence: string; remedy?: string },
  findings: readonly Finding[],
) => new NothingChanged('check-failed', sentence, { remedy, details: { findings } });
