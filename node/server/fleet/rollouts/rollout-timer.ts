/** The timer with which the leader drives the rollouts that have no client. A new leader continues from their stored records. */
import { isRetryable, toQuorateError } from '../../../../messaging/wire/errors.js';
import type { Context } from '../../context/index.js';

type TimerContext = Pick<Context, 'clock' | 'state' | 'log'>;

/** The work for each rollout, by its id. A slow step of one rollout does not delay the others. */
type Jobs = () => Iterable<readonly [id: string, attend: () => Promise<void>]>;

const attendEveryMs = 500;

export class RolloutTimer {
  readonly #context: TimerContext;
  readonly #jobs: Jobs;
  #cancel: (() => void) | undefined;
  readonly #busy = new Set<string>();
  #logged = '';

  constructor(context: TimerContext, jobs: Jobs) {
    this.#context = context;
    this.#jobs = jobs;
  }

  start(): void {
    this.#cancel ??= this.#context.clock.every(attendEveryMs, () => {
      if (this.#context.state.isLeading) for (const [id, attend] of this.#jobs()) void this.#run(id, attend);
    });
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  async #run(id: string, attend: () => Promise<void>): Promise<void> {
    if (this.#busy.has(id)) return;
    this.#busy.add(id);
    try {
      await attend();
    } catch (error) {
      const { message } = toQuorateError(error);
      if (!isRetryable(error) && message !== this.#logged)
        this.#context.log.info('a step of the rollout failed, and will be tried again', { error: message });
      this.#logged = message;
    } finally {
      this.#busy.delete(id);
    }
  }
}
