/** Answers the leader's requests for an inspection. A request that comes too soon waits, and one answer serves all that wait. */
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

  /** Returns false if an answer is due already. */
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
    // A fault in the diagnosis must not end the agent. The leader reports that no answer came.
    if (request !== undefined) ignoringErrors(() => this.#send(request, this.#inspect()));
    this.#nextAtMs = this.#clock.now() + inspectionTimes.pauseMs;
  }
}
