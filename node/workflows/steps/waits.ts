/** Helpers for steps that wait or propose changes. They wait while there is progress (`progress.ts`), and report it. */

import { QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import type { Member } from '../../../messaging/wire/schemas/status.js';
import type { ConfChange, MembershipChange } from '../../raft/index.js';
import type { Work } from '../definition.js';
import { type Progress, ProgressWatch } from './progress.js';

/** Polling interval of a waiting step. Polling is cheap, because it reads only this member's memory. */
export const pollIntervalMs = 50;
/** Ends even a wait with progress, such as that for a router whose link is slower than the writes. */
export const waitMaxMs = 6 * 3_600_000;
/** If a membership change makes no progress for this long, the quorum is assumed to be lost. */
export const changeMaxMs = 30_000;

/** The error of a step that did not reach its goal. */
export function failed(sentence: string, remedy?: string): QuorateError {
  return new QuorateError('operation-failed', sentence, { remedy });
}

/** Remedy for an operation that failed after its point of no return. */
export const resumeRemedy =
  'Fix the cause, then continue the operation: `quorate operations resume ID`. See it with `quorate operations show ID`.';

export interface Wait {
  /** The longest time without progress. A function lets the limit depend on the awaited work. */
  readonly forMs: number | (() => number);
  /** Called after each `until`. Absent if the goal is a single event. */
  readonly progress?: () => Progress;
  /** The polling interval. Defaults to {@link pollIntervalMs}. */
  readonly everyMs?: () => number;
  /** True when the goal is reached; otherwise a description of the present state. */
  readonly until: () => true | string | Promise<true | string>;
  /**
   * Creates the error for a timeout. `last` is the last description that `until` returned, and `why` names the
   * limit. With `'continue'`, a timeout ends the wait without an error.
   */
  readonly otherwise: ((last: string, why: string) => QuorateError) | 'continue';
}

export async function waitUntil(work: Work, wait: Wait): Promise<void> {
  const beganAt = work.actions.now();
  const forMs = (): number => (typeof wait.forMs === 'number' ? wait.forMs : wait.forMs());
  const watch = new ProgressWatch(beganAt);
  for (;;) {
    work.checkpoint();
    const seen = await wait.until();
    if (seen === true) return;
    const now = work.actions.now();
    const stalledMs = watch.stalledMs(wait.progress?.() ?? {}, now);
    if (stalledMs >= forMs() || now - beganAt >= waitMaxMs) {
      if (wait.otherwise === 'continue') return;
      const why =
        stalledMs >= forMs()
          ? `there was no progress for ${Math.round(stalledMs / 1_000)} s`
          : `${waitMaxMs / 3_600_000} hours have passed`;
      throw wait.otherwise(seen, why);
    }
    await work.say(seen);
    await work.pause(wait.everyMs?.() ?? pollIntervalMs);
  }
}

/** The progress of a proposal that is about to be made: the entries before it are applied. */
export function logProgress({ actions }: Work): () => Progress {
  const goal = actions.log().lastIndex;
  return () => ({ counters: { applied: Math.min(goal, actions.log().applied) } });
}

/** The progress of members towards the present end of the leader's log, by entries or by a snapshot. */
export function memberProgress({ actions }: Work, members: readonly string[]): () => Progress {
  const goal = actions.log().lastIndex;
  const countersOf = (id: string): [string, number][] => {
    const { sentBytes = 0, totalBytes = 0 } = actions.snapshotProgress(id) ?? {};
    return [
      [`${id} stored`, Math.min(goal, actions.progress(id)?.match ?? 0)],
      [`${id} applied`, Math.min(goal, actions.status(id)?.status.raft?.applied ?? 0)],
      // A finished transfer may be an earlier one, whose size would hide the progress of the next.
      [`${id} received`, sentBytes < totalBytes ? sentBytes : 0],
    ];
  };
  return () => ({
    counters: Object.fromEntries(members.flatMap(countersOf)),
    isWorking: members
      .map((id) => actions.progress(id))
      .some((each) => each?.state === 'snapshot' && each.active && each.full !== true),
  });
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
  options: { readonly isThere: () => boolean; readonly members?: readonly Member[]; readonly what: string },
): Promise<void> {
  const proposal: ConfChange = { changes, transition: 'auto' };
  await waitUntil(work, {
    forMs: changeMaxMs,
    progress: logProgress(work),
    until: async () => {
      if (options.isThere()) return true;
      try {
        await work.actions.proposeConfChange(proposal, options.members ?? []);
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
