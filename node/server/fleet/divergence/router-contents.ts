/** Schedules the comparisons of the routers' hashes with the model, which find faults that marks cannot show. */
import { comparable } from '../../../../messaging/wire/position.js';
import type { RouterView } from '../../../../messaging/wire/schemas/router.js';
import { type ArrivalOptions, filterRouters, type ReportedModel, RouterArrival } from '../routers/index.js';

/** Interval for comparing the contents of routers that are new or differed. */
const compareEveryMs = 60_000;
/** Verified routers are compared again after this time. It is long because each comparison copies the model. */
const verdictLastsMs = 600_000;
const compareForMs = 10_000;

export class RouterContents {
  readonly #options: ArrivalOptions;
  readonly #arrival: RouterArrival;
  #comparedAtMs: number;
  #expiredAtMs: number;
  #comparedTimeline: string | undefined;

  constructor(options: ArrivalOptions) {
    this.#options = options;
    this.#arrival = new RouterArrival(options);
    this.#comparedAtMs = this.#expiredAtMs = options.now();
  }

  /** Begins a round of comparisons. */
  start(): void {
    this.#comparedAtMs = this.#options.now();
  }

  stop(): void {
    this.#arrival.end();
  }

  /** A router that brings a model without a mark is `checking` until its hash has been compared. */
  of({ id, position, history, isInherited }: ReportedModel): RouterView['contents'] {
    const held = this.#options.reader.position();
    if (held === null || !comparable(position, held)) return undefined;
    const verdict = this.#arrival.verdictOf(id, position.timeline.id);
    if (verdict === 'differs') return verdict;
    return verdict === 'open' && isInherited && history === undefined ? 'checking' : undefined;
  }

  isSame(router: string, timeline: string): boolean {
    return this.#arrival.verdictOf(router, timeline) === 'same';
  }

  /**
   * Resolves to whether reports of routers are still awaited.
   * @param isQuiet whether routine comparisons may run now
   */
  async look(claims: Iterable<ReportedModel>, isQuiet: boolean): Promise<boolean> {
    const isRoutine = isQuiet && this.#isRoutineDue();
    const due = await filterRouters(claims, (claim) =>
      isRoutine ? this.#arrival.needsComparison(claim.id, claim.position.timeline.id) : this.of(claim) === 'checking',
    );
    const isWaiting = due.length > 0 && (await this.#arrival.look([])).waitingFor.length > 0;
    if (!isWaiting) this.#arrival.end();
    return isWaiting;
  }

  #isRoutineDue(): boolean {
    const now = this.#options.now();
    // Compare immediately after a change of timeline, because a router carries any error in its model over to the new
    // one.
    const timeline = this.#options.reader.position()?.timeline.id;
    if (now - this.#comparedAtMs >= compareEveryMs || timeline !== this.#comparedTimeline) this.#begin(now);
    this.#comparedTimeline = timeline;
    return now - this.#comparedAtMs <= compareForMs;
  }

  #begin(now: number): void {
    this.#comparedAtMs = now;
    if (now - this.#expiredAtMs < verdictLastsMs) return;
    this.#expiredAtMs = now;
    this.#arrival.expireVerdicts();
  }
}
