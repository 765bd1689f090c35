/** The timer with which the leader drives all rollouts. A new leader continues from their stored records. */
import { isRetryable, toQuorateError } from '../../../../messaging/wire/errors.js';
import type { Context } from '../../context/index.js';

type TimerContext = Pick<Context, 'clock' | 'state' | 'log'>;

/** Resolves to the time until it is due again. */
export type Job = () => Promise<number>;
/** The work for each rollout, by its id. A slow step of one rollout does not delay the others. */
type Jobs = () => Iterable<readonly [id: string, job: Job]>;

/** How often the timer looks for new jobs, and repeats one that has failed. */
export const lookEveryMs = 500;

export class RolloutTimer {
  readonly #context: TimerContext;
  readonly #jobs: Jobs;
  #cancel: (() => void) | undefined;
  readonly #busy = new Set<string>();
  /** The jobs that are not due yet, each with the function that cancels its timeout. */
  readonly #scheduled = new Map<string, () => void>();
  #logged = '';

  constructor(context: TimerContext, jobs: Jobs) {
    this.#context = context;
    this.#jobs = jobs;
  }

  start(): void {
    this.#cancel ??= this.#context.clock.every(lookEveryMs, () => this.#look());
  }

  stop(): void {
    for (const cancel of [this.#cancel, ...this.#scheduled.values()]) cancel?.();
    this.#scheduled.clear();
    this.#cancel = undefined;
  }

  /** Runs a job now, unless it is running. */
  wake(id: string): void {
    this.#scheduled.get(id)?.();
    this.#scheduled.delete(id);
    this.#look();
  }

  #look(): void {
    if (this.#cancel === undefined || !this.#context.state.isLeading) return;
    for (const [id, job] of this.#jobs()) if (!this.#busy.has(id) && !this.#scheduled.has(id)) void this.#run(id, job);
  }

  async #run(id: string, job: Job): Promise<void> {
    this.#busy.add(id);
    const dueInMs = await job().catch((error: unknown) => {
      const { message } = toQuorateError(error);
      if (!isRetryable(error) && message !== this.#logged)
        this.#context.log.info('a step of the rollout failed, and will be tried again', { error: message });
      this.#logged = message;
      return lookEveryMs;
    });
    this.#busy.delete(id);
    if (this.#cancel === undefined) return;
    this.#scheduled.set(
      id,
      this.#context.clock.after(dueInMs, () => this.wake(id)),
    );
  }
}
