/** The leader compares the members' models on a schedule, and raises an alarm that names those that differ. */
import { type ModelComparison, minorityOf } from '../../../messaging/model-comparison.js';
import type { Clock } from '../../cluster/clock.js';
import type { Log } from '../log/index.js';
import type { Alarms } from '../publish/alarms.js';
import type { EventPublisher } from '../publish/events.js';

export interface ModelWatchOptions {
  readonly clock: Clock;
  readonly log: Log;
  readonly alarms: Alarms;
  readonly events: EventPublisher;
  readonly everyMs: number;
  readonly members: () => readonly string[];
  readonly compare: (members: readonly string[]) => Promise<ModelComparison>;
}

export const compareEveryMsDefault = 600_000;
/** A new leader compares soon, because the previous leader's alarms ended with its leadership. */
const firstAfterMaxMs = 30_000;
const alarmKey = 'model-differs';

export class ModelWatch {
  readonly #options: ModelWatchOptions;
  #cancel: (() => void) | undefined;
  #comparing = false;

  constructor(options: ModelWatchOptions) {
    this.#options = options;
  }

  start(): void {
    this.stop();
    this.#next(Math.min(firstAfterMaxMs, this.#options.everyMs));
  }

  /** Compares now and restarts the schedule; does nothing unless this controller leads. */
  compareNow(): void {
    if (this.#cancel === undefined || this.#comparing) return;
    this.#cancel();
    this.#next(0);
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    this.#options.alarms.clear(alarmKey);
  }

  #next(delayMs: number): void {
    const cancel = this.#options.clock.after(delayMs, () => {
      const members = this.#options.members();
      this.#comparing = true;
      const compared = members.length < 2 ? Promise.resolve() : this.#compare(members, cancel);
      // The comparison was stopped or restarted meanwhile, so this run ends.
      void compared.finally(() => {
        this.#comparing = false;
        if (this.#cancel === cancel) this.#next(this.#options.everyMs);
      });
    });
    this.#cancel = cancel;
  }

  async #compare(members: readonly string[], cancel: () => void): Promise<void> {
    const { compare, log } = this.#options;
    try {
      const comparison = await compare(members);
      if (this.#cancel === cancel) this.#judge(comparison);
    } catch (error) {
      log.warn('models-not-compared', 'the models of the members could not be compared', {
        error: error instanceof Error ? error.message : String(error),
      });
    }
  }

  #judge(comparison: ModelComparison): void {
    const { alarms, events, log } = this.#options;
    const { position, groups } = comparison;
    // No comparison was possible, so the last result still counts.
    if (position === null) return;
    if (groups.length < 2) {
      alarms.clear(alarmKey);
      return log.debug('the models agree', { index: position.index, members: groups[0]?.nodes });
    }
    const { agreeing, differing } = minorityOf(comparison);
    const message =
      agreeing.length === 0
        ? `${differing.join(' and ')} hold different models, and no majority says which is right`
        : `the model of ${differing.join(' and ')} differs from that of ${agreeing.join(' and ')}`;
    const isNews = !alarms.list().some((alarm) => alarm.code === alarmKey && alarm.message === message);
    alarms.raise(alarmKey, {
      code: alarmKey,
      severity: 'error',
      message,
      remedy:
        agreeing.length === 0
          ? 'Find out which model is right with `quorate model list KIND`. Then remove the member with the wrong one.'
          : `Start a blank controller with a new id, NEW, and replace the member: \`quorate members replace ${differing[0]} NEW\`.`,
    });
    if (!isNews) return;
    log.error('models-differ', 'members hold different models', { found: message, index: position.index });
    events.cluster('model.differs', { position, message, peers: differing.map((id) => ({ id })) });
  }
}
