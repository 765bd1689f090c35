/** Connects the program's handlers, those of `onApply` and `onConfig`, with the router's heartbeats. */

import { QuorateError } from '../../../wire/errors.js';
import type { Position } from '../../../wire/position.js';
import type { Applied } from '../../../wire/schemas/rollout.js';
import { Applier, type ApplyHandler } from '../apply/applier.js';
import { CrashMarker } from '../apply/crash-marker.js';
import { mergeReports, type Subject } from '../apply/verdicts.js';
import { ConfigRunner, type ConfigRunnerOptions } from '../config/config-runner.js';
import { routerLimits as limits } from '../limits.js';
import type { RouterLogCodeName } from '../log-codes.js';
import type { RouterChange } from '../model-view.js';
import type { DeliveryGate } from './delivery-gate.js';
import { ReportPacer } from './report-pacer.js';

export interface ReporterOptions extends Omit<ConfigRunnerOptions, 'onProgress' | 'onRejected'> {
  readonly sendHeartbeat: () => void;
  readonly gate: Pick<DeliveryGate, 'pass'>;
}

export class Reporter {
  readonly configs: ConfigRunner;
  readonly #options: ReporterOptions;
  readonly #pacer: ReportPacer;
  #applier: Applier | null = null;
  #marker: CrashMarker | null = null;
  /** Set while the handler waits for the current model. Cancels the timer that limits the wait. */
  #cancelWait: (() => void) | null = null;
  #isClosed = false;

  constructor(options: ReporterOptions) {
    this.#options = options;
    this.#pacer = new ReportPacer(options.clock, options.sendHeartbeat);
    this.configs = new ConfigRunner({
      ...options,
      onProgress: () => this.#changed(),
      onRejected: (subject, reason) => this.#logRejection(subject, reason),
    });
  }

  /**
   * The handler first receives the entities that the model already holds. If the previous process died of the changes
   * of its start, the handler waits for the current model instead.
   */
  onApply(handler: ApplyHandler): void {
    if (this.#applier !== null)
      throw new QuorateError('invalid-config', 'the router has an apply handler already', {
        remedy: 'Call onApply once, and apply all kinds of entities in that handler.',
      });
    if (this.#isClosed) return;
    const { model, clock, directory, phase } = this.#options;
    if (model.position !== null && phase() !== 'live') this.#marker = new CrashMarker(directory, clock);
    this.#applier = new Applier({
      handler: this.#marker?.watch(handler) ?? handler,
      clock,
      onProgress: () => this.#changed(),
      onRejected: ({ entity }, reason) => this.#logRejection(entity, reason),
    });
    if (this.#marker?.wasLeft === true) this.#cancelWait = clock.after(limits.fixWaitMs, () => this.#offerModel());
    else this.#offerModel();
  }

  phaseChanged(): void {
    if (this.#cancelWait !== null && this.#options.phase() === 'live') this.#offerModel();
    this.configs.refresh();
  }

  push(change: RouterChange): void {
    if (this.#cancelWait === null) this.#toApplier((applier) => applier.push(change));
    this.configs.push(change);
  }

  /** Records that every change up to `position` has been pushed. */
  reached(position: Position): void {
    if (this.#cancelWait === null) this.#toApplier((applier) => applier.reached(position));
    this.configs.refresh();
  }

  /** Tries every rejected change again, at an operator's request. */
  retry(): void {
    this.#applier?.retry();
    this.configs.retry();
  }

  /** Undefined if the program has no handler. */
  report(): Applied | undefined {
    return mergeReports([this.configs.report(), this.#applier?.report()].filter((each) => each !== undefined));
  }

  reportInHeartbeat(): Applied | undefined {
    this.#pacer.sent();
    return this.report();
  }

  /** Sends any unreported progress without waiting for the next scheduled report. */
  hurry(): void {
    this.#pacer.hurry();
  }

  /** See {@link ReportPacer.hold}. */
  hold(delayMs: number): void {
    this.#pacer.hold(delayMs);
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelWait?.();
    this.#applier?.close();
    this.#marker?.close();
    this.#pacer.close();
    return this.configs.close();
  }

  #offerModel(): void {
    this.#cancelWait?.();
    this.#cancelWait = null;
    const { model } = this.#options;
    const { position } = model;
    if (position === null) return;
    const entities = model.kinds().flatMap((kind) => model.list(kind));
    this.#toApplier((applier) => {
      for (const entity of entities) applier.push({ type: 'created', entity, position, source: 'model' });
      applier.reached(position);
    });
  }

  #toApplier(tell: (applier: Applier) => void): void {
    const applier = this.#applier;
    if (applier !== null) this.#options.gate.pass(() => tell(applier));
  }

  #changed(): void {
    if (!this.#isClosed) this.#pacer.changed();
  }

  #logRejection({ kind, id, version }: Subject, reason: string): void {
    const code = 'router.change.rejected' satisfies RouterLogCodeName;
    this.#options.log('warn', 'a change was rejected', { code, kind, id, version, reason });
  }
}
