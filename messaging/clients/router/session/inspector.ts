/**
 * Answers the leader's requests for an inspection. Answers are rate-limited, and one answer serves all requests that are waiting.
 */
import { ignoringErrors } from '../../../util/try-or.js';
import { type Inspection, inspectionTimes } from '../../../wire/schemas/inspection.js';
import type { RouterClock } from '../clock.js';

export class Inspector {
  readonly #clock: Pick<RouterClock, 'now' | 'after'>;
  readonly #inspect: () => Inspection;
  readonly #send: (request: number, inspection: Inspection) => void;
  #newest: number | undefined;
  #nextAtMs = Number.NEGATIVE_INFINITY;
  #cancel = (): void => {};

  constructor(
    clock: Pick<RouterClock, 'now' | 'after'>,
    inspect: () => Inspection,
    send: (request: number, inspection: Inspection) => void,
  ) {
    this.#clock = clock;
    this.#inspect = inspect;
    this.#send = send;
  }

  /** Schedules an answer. Returns false if one is already scheduled. */
  ask(request: number): boolean {
    const isWaiting = this.#newest !== undefined;
    this.#newest = request;
    if (!isWaiting)
      this.#cancel = this.#clock.after(Math.max(0, this.#nextAtMs - this.#clock.now()), () => this.#answer());
    return !isWaiting;
  }

  close(): void {
    this.#cancel();
  }

  #answer(): void {
    const request = this.#newest;
    this.#newest = undefined;
    // A failing inspection must not crash the agent. The leader then reports that no answer came.
    if (request !== undefined) ignoringErrors(() => this.#send(request, this.#inspect()));
    this.#nextAtMs = this.#clock.now() + inspectionTimes.pauseMs;
  }
}
