/** Helpers for steps that wait or propose changes. Each has a time limit and reports progress. */

import { QuorateError, toQuorateError } from '../../../messaging/errors.js';
import type { Member } from '../../../messaging/index.js';
import type { ConfChange, MembershipChange } from '../../raft/index.js';
import type { Work } from '../definition.js';

/** Polling interval of a waiting step. Polling is cheap, because it reads only this member's memory. */
export const pollIntervalMs = 50;
/** If a membership change takes longer than this, the quorum is assumed to be lost. */
export const changeMaxMs = 30_000;

/** The error of a step that did not reach its goal. */
export function failed(sentence: string, remedy?: string): QuorateError {
  return new QuorateError('operation-failed', sentence, { remedy });
}

/** Remedy for an operation that failed after its point of no return. */
export const resumeRemedy =
  'Fix the cause, then continue the operation: `quorate operations resume ID`. See it with `quorate operations show ID`.';

/**
 * File name of an operation's backup. Each attempt has its own backup, because writes continue between attempts and the
 * newest backup must contain them.
 */
export function backupName({ operation, parameters }: Pick<Work, 'operation' | 'parameters'>): string {
  const again = operation.attempt === 1 ? '' : `-${operation.attempt}`;
  return `before-${parameters.workflow}-${operation.id}${again}.snapshot`;
}

export interface Wait {
  /** Time limit, measured from the start of the wait. A function lets the limit grow with the awaited work. */
  readonly forMs: number | (() => number);
  /** The polling interval. Defaults to {@link pollIntervalMs}. */
  readonly everyMs?: () => number;
  /** True when the goal is reached; otherwise a description of the present state. */
  readonly until: () => true | string | Promise<true | string>;
  /**
   * Creates the error for a timeout. `last` is the last description that `until` returned. With `'continue'`, a timeout
   * ends the wait without an error.
   */
  readonly otherwise: ((last: string) => QuorateError) | 'continue';
}

export async function waitUntil(work: Work, wait: Wait): Promise<void> {
  const beganAt = work.actions.now();
  const forMs = (): number => (typeof wait.forMs === 'number' ? wait.forMs : wait.forMs());
  for (;;) {
    work.checkpoint();
    const seen = await wait.until();
    if (seen === true) return;
    if (work.actions.now() - beganAt >= forMs()) {
      if (wait.otherwise === 'continue') return;
      throw wait.otherwise(seen);
    }
    await work.say(seen);
    await work.pause(wait.everyMs?.() ?? pollIntervalMs);
  }
}

/**
 * Error codes of temporary refusals and unknown outcomes, after which a step retries. They include the loss of
 * leadership, because a leader may win it again; `checkpoint` decides whether it is really lost.
 */
const passing: ReadonlySet<string> = new Set([
  'change-pending',
  'no-commit-in-term',
  'overloaded',
  'timeout',
  'transferring',
  'not-leader',
  'no-leader',
  'leadership-lost',
]);

export function isPassing(error: unknown): boolean {
  return passing.has(toQuorateError(error).code);
}

/**
 * Proposes a change of membership until it is in effect. A proposal with an unknown outcome may have succeeded; only the
 * committed configuration shows that.
 */
export async function changeMembership(
  work: Work,
  changes: readonly MembershipChange[],
  options: { readonly isThere: () => boolean; readonly members: readonly Member[]; readonly what: string },
): Promise<void> {
  const proposal: ConfChange = { changes, transition: 'auto' };
  await waitUntil(work, {
    forMs: changeMaxMs,
    until: async () => {
      if (options.isThere()) return true;
      try {
        await work.actions.proposeConfChange(proposal, options.members);
      } catch (error) {
        if (!isPassing(error)) throw error;
        return `${options.what}: ${toQuorateError(error).message}`;
      }
      return options.isThere() || options.what;
    },
    otherwise: (last) => {
      const sentence = `${options.what} was not committed within ${changeMaxMs / 1_000} s: ${last}`;
      const { lastIndex, applied } = work.actions.log();
      // Entries without a quorum stay in the log, and this leader or another may still commit them.
      return applied >= lastIndex
        ? failed(sentence)
        : failed(`${sentence}; it may still be committed when a quorum is back`);
    },
  });
}
