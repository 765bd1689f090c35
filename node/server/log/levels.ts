/** Changes the log level of a running controller: by request, optionally for a limited time, or by a signal. */
import type { Clock } from '../../member/clock.js';
import type { Log, LogLevel } from './index.js';

export interface LevelView {
  readonly level: LogLevel;
  /** When the level reverts to the configured one, in milliseconds since 1970. Null if it does not revert. */
  readonly until: number | null;
}

export class LogLevels {
  readonly #log: Log;
  readonly #clock: Clock;
  /** Level with which the controller was started. */
  readonly #configured: LogLevel;
  #until: number | null = null;
  #cancel: (() => void) | undefined;

  constructor(log: Log, clock: Clock) {
    this.#log = log;
    this.#clock = clock;
    this.#configured = log.level;
  }

  get view(): LevelView {
    return { level: this.#log.level, until: this.#until };
  }

  /** Sets the level. If `forMs` is given, the level reverts to the configured one after that time. */
  set(level: LogLevel, because: string, forMs?: number): LevelView {
    this.#cancel?.();
    this.#cancel = undefined;
    this.#until = forMs === undefined ? null : this.#clock.now() + forMs;
    if (forMs !== undefined)
      this.#cancel = this.#clock.after(forMs, () => void this.set(this.#configured, 'the temporary level has expired'));
    const before = this.#log.level;
    // Log the change once, while the more detailed of the two levels is active.
    const fields = { from: before, to: level, because, until: this.#until };
    if (!this.#log.writes('info')) this.#log.setLevel(level);
    this.#log.info('changed the level of the log', fields);
    this.#log.setLevel(level);
    return this.view;
  }

  /** Switches between `debug` and the configured level. */
  toggleDebug(because: string): LevelView {
    return this.set(this.#log.level === 'debug' ? this.#configured : 'debug', because);
  }

  stop(): void {
    this.#cancel?.();
  }
}
