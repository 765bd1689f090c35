/**
 * Tracks members whose model may have changed unnoticed since it was last compared, because they were restarted, were
 * away, or received lost entries again. A comparison may be the only way to detect a disk that was rolled back, namely
 * if its member was restarted before the other members returned.
 */
import { isRecovering } from '../../../../messaging/rules/health/judge/voters.js';
import { backoffMs } from '../../../../messaging/util/backoff.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import type { Clock } from '../../../member/clock.js';

/** The pause after a comparison, as a multiple of its duration, so that a flapping member causes little hashing. */
const pauseFactor = 3;
/** Delay before retrying a member that could not be compared. It doubles with each further failure. */
const firstRetryMs = 1_000;

interface Due {
  /** Monotonic time from which the member needs a comparison. */
  readonly atMs: number;
  readonly misses: number;
}

export class UnverifiedMembers {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #pauseMaxMs: number;
  readonly #incarnations = new Map<string, number>();
  #due = new Map<string, Due>();
  #pausedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, 'monotonicMs'>, pauseMaxMs: number) {
    this.#clock = clock;
    this.#pauseMaxMs = pauseMaxMs;
  }

  add(node: string): void {
    this.#due.set(node, { atMs: this.#clock.monotonicMs(), misses: 0 });
  }

  heard(status: NodeStatus): void {
    const { node, incarnation, held } = status;
    const hasRestartedWithData = this.#incarnations.get(node) !== incarnation && (held?.entities ?? 0) > 0;
    this.#incarnations.set(node, incarnation);
    if (hasRestartedWithData || isRecovering(status)) this.add(node);
  }

  /** Whether the member with this status needs a comparison, and can take part in one now. */
  isDue(status: NodeStatus): boolean {
    const due = this.#due.get(status.node);
    if (due === undefined || status.raft?.leader == null || isRecovering(status)) return false;
    return this.#clock.monotonicMs() >= Math.max(due.atMs, this.#pausedUntilMs);
  }

  /**
   * Forgets all but the recently added members. A new leader calls this, because its predecessor has compared the rest.
   */
  forgetOld(): void {
    const oldMs = this.#clock.monotonicMs() - this.#pauseMaxMs;
    this.#due = new Map([...this.#due].filter(([, { atMs }]) => atMs > oldMs));
  }

  /**
   * Call this when a comparison begins. When it ends, call the returned function with the members that could not be
   * compared.
   */
  comparing(): (missed: readonly string[]) => void {
    const covered = this.#due;
    const beganMs = this.#clock.monotonicMs();
    this.#due = new Map();
    return (missed) => {
      const nowMs = this.#clock.monotonicMs();
      this.#pausedUntilMs = nowMs + Math.min(this.#pauseMaxMs, (nowMs - beganMs) * pauseFactor);
      for (const [node, { misses }] of covered)
        if (missed.includes(node) && !this.#due.has(node))
          this.#due.set(node, { atMs: nowMs + backoffMs(misses, firstRetryMs), misses: misses + 1 });
    };
  }
}
