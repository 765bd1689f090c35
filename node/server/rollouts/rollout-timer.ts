/** Lets the leader attend to a rollout that has no client. A new leader finds all that it needs in the record. */
import { isRetryable, toQuorateError } from '../../../messaging/wire/errors.js';
import type { Context } from '../context/index.js';

type TimerContext = Pick<Context, 'clock' | 'state' | 'log'>;

const attendEveryMs = 500;

export class RolloutTimer {
  readonly #context: TimerContext;
  readonly #attend: () => Promise<void>;
  #cancel: (() => void) | undefined;
  #isBusy = false;
  #logged = '';

  constructor(context: TimerContext, attend: () => Promise<void>) {
    this.#context = context;
    this.#attend = attend;
  }

  start(): void {
    this.#cancel ??= this.#context.clock.every(attendEveryMs, () => void this.#tick());
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  async #tick(): Promise<void> {
    if (this.#isBusy || !this.#context.state.isLeading) return;
    this.#isBusy = true;
    try {
      await this.#attend();
    } catch (error) {
      const { message } = toQuorateError(error);
      if (!isRetryable(error) && message !== this.#logged)
        this.#context.log.info('a step of the rollout failed, and will be tried again', { error: message });
      this.#logged = message;
    } finally {
      this.#isBusy = false;
    }
  }
}
