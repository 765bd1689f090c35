/**
 * Writes the log of a controller or router without ever making the process wait or fail. The system call runs outside the main
 * thread, because a file on a dead mount or a stopped terminal blocks it. Lines that cannot be written are dropped and counted.
 */
import { write } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

/** Maximum number of characters that are buffered for a slow reader. */
export const waitingCharactersMax = 8 << 20;
/** Pause before the next write to a full pipe. */
const fullPipeWaitMs = 20;
const lineBreak = 0x0a;

export class LogOutput {
  /** Lines dropped since the start. */
  dropped = 0;
  /** Called with the number of dropped lines once the log can be written again. */
  onResumed: (dropped: number) => void = () => undefined;
  readonly #descriptor: number;
  #waiting: string[] = [];
  #waitingCharacters = 0;
  #reported = 0;
  #writing: Promise<void> | undefined;
  #isInSystemCall = false;
  /** Whether a failed write has left a partial line in the log. */
  #isTorn = false;

  constructor(descriptor: number) {
    this.#descriptor = descriptor;
  }

  write(line: string): void {
    if (this.#waitingCharacters + line.length > waitingCharactersMax) {
      this.dropped += 1;
      return;
    }
    this.#waiting.push(line);
    this.#waitingCharacters += line.length;
    this.#writing ??= this.#writeWaiting();
  }

  /** Waits until all lines are written or dropped. Resolves to false if a system call still blocks after `waitMs`. */
  async flush(waitMs: number): Promise<boolean> {
    const timer = new AbortController();
    await Promise.race([this.#writing, sleep(waitMs, undefined, { signal: timer.signal }).catch(() => undefined)]);
    timer.abort();
    return !this.#isInSystemCall;
  }

  async #writeWaiting(): Promise<void> {
    while (this.#waiting.length > 0) {
      const text = this.#waiting.join('');
      this.#waiting = [];
      const isWritten = await this.#writeWhole(text);
      this.#waitingCharacters -= text.length;
      const unreported = this.dropped - this.#reported;
      if (!isWritten || unreported === 0) continue;
      this.#reported = this.dropped;
      this.onResumed(unreported);
    }
    this.#writing = undefined;
  }

  async #writeWhole(text: string): Promise<boolean> {
    const bytes = Buffer.from(this.#isTorn ? `\n${text}` : text);
    const textStart = this.#isTorn ? 1 : 0;
    for (let offset = 0; offset < bytes.length;) {
      try {
        offset += await this.#writeOnce(bytes.subarray(offset));
        this.#isTorn = bytes[offset - 1] !== lineBreak;
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') {
          this.dropped += bytes.subarray(Math.max(offset, textStart)).filter((byte) => byte === lineBreak).length;
          return false;
        }
        await sleep(fullPipeWaitMs, undefined, { ref: false });
      }
    }
    return true;
  }

  #writeOnce(bytes: Uint8Array): Promise<number> {
    this.#isInSystemCall = true;
    return new Promise((resolve, reject) => {
      write(this.#descriptor, bytes, (error, written) => {
        this.#isInSystemCall = false;
        if (error === null) resolve(written);
        else reject(error);
      });
    });
  }
}
