/**
 * Advances the clock of the Raft core without waking the process for every tick. The ticker sleeps until the next tick
 * at which the core may act. It delivers the elapsed ticks together when it wakes up, or earlier if a message arrives.
 * The timer of a follower that hears from its leader therefore never fires.
 *
 * Time beyond the planned sleep produces no ticks. A process that was paused has not read its messages yet, and must
 * not mistake that for silence from the other members.
 */
import type { Clock } from './clock.js';
import type { MemberTiming } from './timing.js';

export interface TickerHooks {
  readonly clock: Clock;
  readonly timing: Pick<MemberTiming, 'tickMs' | 'sleepTicksMax'>;
  readonly tick: () => void;
  /** Number of ticks until the core may act, if no input arrives; at least 1. */
  readonly quietTicks: () => number;
}

export class Ticker {
  readonly #hooks: TickerHooks;
  readonly #sleepTicksMax: number;
  /** The time of the last delivered tick. */
  #tickedAtMs: number;
  /** Length of the current sleep, counted from the last delivered tick; 0 if the ticker is not sleeping. */
  #sleepTicks = 0;
  #cancel: () => void = () => undefined;
  #stopped = false;

  constructor(hooks: TickerHooks) {
    this.#hooks = hooks;
    this.#sleepTicksMax = hooks.timing.sleepTicksMax ?? 1;
    this.#tickedAtMs = hooks.clock.monotonicMs();
    if (this.#sleepTicksMax > 1) this.#sleep();
    else this.#cancel = hooks.clock.every(hooks.timing.tickMs, hooks.tick);
  }

  /**
   * Delivers the ticks that are due, and then calls `handle` to process a message. If ticks were delivered, the next
   * sleep is planned from the state after that message.
   */
  catchUp(handle: () => void): void {
    const { clock, timing } = this.#hooks;
    const due = this.#sleepTicks > 1 ? Math.floor((clock.monotonicMs() - this.#tickedAtMs) / timing.tickMs) : 0;
    if (due > 0) this.#advance(Math.min(due, this.#sleepTicks), handle);
    else handle();
  }

  /** Shortens the sleep if the core's next deadline has moved closer. Call this after input was handled. */
  review(): void {
    if (this.#sleepTicks > 1 && this.#hooks.quietTicks() < this.#sleepTicks) this.#sleep();
  }

  stop(): void {
    this.#stopped = true;
    this.#sleepTicks = 0;
    this.#cancel();
  }

  #advance(ticks: number, then?: () => void): void {
    const { clock, timing, tick } = this.#hooks;
    const nowMs = clock.monotonicMs();
    this.#tickedAtMs += ticks * timing.tickMs;
    if (nowMs - this.#tickedAtMs >= timing.tickMs) this.#tickedAtMs = nowMs;
    for (let made = 0; made < ticks && !this.#stopped; made += 1) tick();
    then?.();
    if (!this.#stopped) this.#sleep();
  }

  #sleep(): void {
    const { clock, timing, quietTicks } = this.#hooks;
    this.#cancel();
    const ticks = Math.min(this.#sleepTicksMax, quietTicks());
    const delayMs = this.#tickedAtMs + ticks * timing.tickMs - clock.monotonicMs();
    this.#sleepTicks = ticks;
    this.#cancel = clock.after(Math.max(0, Math.ceil(delayMs)), () => this.#advance(ticks));
  }
}
