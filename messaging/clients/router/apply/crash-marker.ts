/**
 * Notices that a process died while its apply handler worked through the changes of its start: the saved model, and
 * then every change that the router had missed. Those may include a fatal change that has been undone since, which
 * would end every later process at the same point. A file exists during that work, and a clean stop removes it.
 */
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RouterClock } from '../clock.js';
import { routerLimits as limits } from '../limits.js';
import type { ApplyHandler } from './applier.js';

const markerFileName = 'quorate-starting';

export class CrashMarker {
  /** Whether the previous process left the file behind. */
  readonly wasLeft: boolean;
  readonly #path: string;
  readonly #clock: Pick<RouterClock, 'after'>;
  #exists: boolean;
  #isWatching = true;
  #cancelRemoval = (): void => {};

  constructor(directory: string, clock: Pick<RouterClock, 'after'>) {
    this.#path = join(directory, markerFileName);
    this.#clock = clock;
    this.wasLeft = existsSync(this.#path);
    this.#exists = this.wasLeft;
  }

  /** Returns a handler that keeps the file in place during the calls before the first live event. */
  watch(handler: ApplyHandler): ApplyHandler {
    return (change) => {
      if (change.source === 'event') this.#isWatching = false;
      return this.#isWatching ? this.#during(() => handler(change)) : handler(change);
    };
  }

  close(): void {
    this.#isWatching = false;
    this.#cancelRemoval();
    this.#set(false);
  }

  async #during(call: () => unknown): Promise<void> {
    this.#cancelRemoval();
    this.#set(true);
    try {
      await call();
    } finally {
      // A change can also end the process shortly after the call. After this delay, the saved model is past that change.
      if (this.#exists) this.#cancelRemoval = this.#clock.after(limits.saveDelayMs, () => this.#set(false));
    }
  }

  #set(exists: boolean): void {
    if (exists === this.#exists) return;
    this.#exists = exists;
    try {
      if (exists) writeFileSync(this.#path, '');
      else rmSync(this.#path, { force: true });
    } catch {
      // A directory that cannot be written raises an alarm when the model is saved.
    }
  }
}
