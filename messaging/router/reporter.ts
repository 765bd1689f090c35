/** Connects the program's apply handler with the router's heartbeats. */
import type { Position } from '../position.js';
import type { Applied } from '../schemas/rollout.js';
import { Applier, type ApplyHandler } from './applier.js';
import type { RouterLog } from './client-api.js';
import type { RouterClock } from './clock.js';
import type { RouterLogCodeName } from './log-codes.js';
import type { ModelView, RouterChange } from './model-view.js';
import { ReportPacer } from './report-pacer.js';

export interface ReporterOptions {
  readonly handler: ApplyHandler;
  /** The handler first receives the entities that this model already holds. */
  readonly model: ModelView;
  readonly clock: RouterClock;
  readonly log: RouterLog;
  readonly sendHeartbeat: () => void;
}

export class Reporter {
  readonly #applier: Applier;
  readonly #pacer: ReportPacer;

  constructor({ handler, model, clock, log, sendHeartbeat }: ReporterOptions) {
    this.#pacer = new ReportPacer(clock, sendHeartbeat);
    this.#applier = new Applier({
      handler,
      clock,
      onProgress: () => this.#pacer.changed(),
      onRejected: ({ entity: { kind, id, version } }, reason) => {
        const code = 'router.change.rejected' satisfies RouterLogCodeName;
        log('warn', 'a change was rejected', { code, kind, id, version, reason });
      },
    });
    const { position } = model;
    if (position === null) return;
    for (const entity of model.kinds().flatMap((kind) => model.list(kind)))
      this.#applier.push({ type: 'created', entity, position, source: 'model' });
    this.#applier.reached(position);
  }

  push(change: RouterChange): void {
    this.#applier.push(change);
  }

  /** Records that every change up to `position` has been pushed. */
  reached(position: Position): void {
    this.#applier.reached(position);
  }

  report(): Applied {
    return this.#applier.report();
  }

  reportInHeartbeat(): Applied {
    this.#pacer.sent();
    return this.report();
  }

  /** Sends any unreported progress without waiting for the next scheduled report. */
  hurry(): void {
    this.#pacer.hurry();
  }

  close(): void {
    this.#applier.close();
    this.#pacer.close();
  }
}
