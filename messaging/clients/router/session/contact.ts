/**
 * Notices that the controllers have fallen silent. A working connection to NATS does not show that a controller is
 * behind it, and heartbeats are not normally answered. A router that hears nothing for a while therefore asks: first in
 * a heartbeat, which is cheap but which only a current leader answers, and then with a hello.
 */
import type { RouterClock } from '../clock.js';
import { routerLimits as limits } from '../limits.js';

export interface ContactOptions {
  readonly clock: RouterClock;
  readonly ageMaxMs: number;
  /** The agreed interval of keepalives. */
  readonly keepaliveMs?: () => number | undefined;
  /** Asks the controllers for an answer. */
  readonly onQuiet: () => void;
  /** Called once if no controller has answered in time. */
  readonly onSilent: (silentMs: number) => void;
  /** See `RouterLink.watchTransfer`. The answer may be queued behind such a transfer. */
  readonly watchTransfer?: () => () => boolean;
}

export class ContactWatch {
  readonly #options: ContactOptions;
  #heardAtMs = 0;
  #isWaitingForQuiet = false;
  #cancel: () => void = () => {};

  constructor(options: ContactOptions) {
    this.#options = options;
  }

  get #quietMs(): number {
    const { keepaliveMs, ageMaxMs } = this.#options;
    const usualMs = Math.max(limits.quietMs, limits.quietKeepalives * (keepaliveMs?.() ?? 0));
    // With a low age limit, ask more often, or a healthy router would find its model too old after a restart.
    return Math.max(limits.quietMinMs, Math.min(usualMs, ageMaxMs / 4));
  }

  /** Records a message from a controller of the router's cluster. This runs for every change, so it rarely sets a timer. */
  heard(): void {
    this.#heardAtMs = this.#options.clock.now();
    if (!this.#isWaitingForQuiet) this.#waitForQuiet();
  }

  /** Whether heartbeats ask for an answer. */
  get isQuiet(): boolean {
    return this.#options.clock.now() - this.#heardAtMs >= limits.quietHeartbeatShare * this.#quietMs;
  }

  close(): void {
    this.#cancel();
  }

  #waitForQuiet(): void {
    const { clock } = this.#options;
    const sinceMs = this.#heardAtMs;
    // All routers hear the last change at the same time, so spread their questions.
    const dueAtMs = sinceMs + this.#quietMs * (1 - clock.random() / 4);
    this.#cancel();
    this.#isWaitingForQuiet = true;
    this.#cancel = clock.after(Math.max(0, dueAtMs - clock.now()), () =>
      this.#heardAtMs === sinceMs ? this.#ask() : this.#waitForQuiet(),
    );
  }

  #ask(): void {
    this.#isWaitingForQuiet = false;
    this.#waitForAnswer();
    this.#options.onQuiet();
  }

  #waitForAnswer(): void {
    const { clock, onSilent, watchTransfer } = this.#options;
    const isReceiving = watchTransfer?.();
    this.#cancel = clock.after(limits.unansweredMs, () =>
      isReceiving?.() ? this.#waitForAnswer() : onSilent(clock.now() - this.#heardAtMs),
    );
  }
}
