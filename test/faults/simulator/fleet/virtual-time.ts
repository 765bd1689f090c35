/**
 * Runs unchanged production code in virtual time. While a schedule runs, Node's timers, clocks, random numbers and asynchronous
 * file calls are replaced, so that a seed repeats it exactly. Every callback belongs to the simulated process that scheduled it.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import crypto from 'node:crypto';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers/promises';
import workerThreads from 'node:worker_threads';
import type { Random } from '../../../support/random.js';
import { EventQueue } from '../event-queue.js';
import { SchemaThread } from './schema-thread.js';

export class SimulatedProcess {
  isAlive = true;
  /** The time until which the process runs no callbacks, as after SIGSTOP. */
  pausedUntil = 0;
  /** The offset of the process's wall clock. */
  clockOffsetMs = 0;
  /** The duration of a background sync, if the disk is slow. */
  syncMs: number | undefined;
  /** The time for which blocking calls have held up the process, as its monotonic clock shows it. */
  blockedMs = 0;
  readonly onUncaught: (error: unknown) => void;

  constructor(onUncaught: (error: unknown) => void) {
    this.onUncaught = onUncaught;
  }
}

/** A turn of the event loop takes time, so that code which spins cannot stop the clock. */
const turnMs = 0.01;
const syncMs = 1;
const realSetImmediate = setImmediate;

export class VirtualTime {
  events = 0;
  /** The wall clock at the start, in milliseconds since 1970. */
  beganAt = Date.UTC(2030, 0, 1);
  /** How long code waits when it yields to the event loop. On a busy controller, whole writes complete in that time. */
  yieldMs = turnMs;
  readonly #queue = new EventQueue();
  readonly #processes = new AsyncLocalStorage<SimulatedProcess | undefined>();
  readonly #random: Random;
  /** A file call that the code has used, and that has no replacement. */
  #missingCall: string | undefined;

  constructor(random: Random) {
    this.#random = random;
  }

  get now(): number {
    return this.#queue.now;
  }

  within<Result>(owner: SimulatedProcess | undefined, work: () => Result): Result {
    return this.#processes.run(owner, work);
  }

  /** Returns a function that cancels the call. */
  after(delayMs: number, call: () => void, owner = this.#processes.getStore()): () => void {
    const run = (): void => {
      if (owner?.isAlive === false) return;
      if (owner !== undefined && owner.pausedUntil > this.now)
        scheduled = this.#queue.schedule(owner.pausedUntil - this.now, run);
      else this.#call(owner, call);
    };
    let scheduled = this.#queue.schedule(delayMs, run);
    return () => {
      scheduled.run = undefined;
    };
  }

  sleep(durationMs: number): Promise<void> {
    return new Promise((resolve) => this.after(durationMs, resolve));
  }

  /** Runs events until `isOver`. All promises settle between two events. */
  async run(begin: () => void, isOver: () => boolean): Promise<void> {
    const restore = this.#replaceBuiltins();
    try {
      begin();
      while (!isOver() && this.#queue.nextAt < Number.POSITIVE_INFINITY) {
        const event = this.#queue.take();
        if (event === undefined) continue;
        this.events += 1;
        event();
        await new Promise((resolve) => realSetImmediate(resolve));
        if (this.#missingCall !== undefined) throw new Error(`fs.promises.${this.#missingCall} is not simulated`);
      }
    } finally {
      restore();
    }
  }

  #call(owner: SimulatedProcess | undefined, call: () => void): void {
    try {
      this.within(owner, call);
    } catch (error) {
      if (owner === undefined) throw error;
      owner.onUncaught(error);
    }
  }

  #replaceBuiltins(): () => void {
    const replacements: readonly (readonly [object, Readonly<Record<string, unknown>>])[] = [
      [globalThis, this.#timerFunctions()],
      [
        timers,
        {
          setImmediate: () => this.sleep(this.yieldMs),
          setTimeout: (delayMs: number, value?: unknown) =>
            value === undefined ? this.sleep(delayMs) : this.sleep(delayMs).then(() => value),
        },
      ],
      [Date, { now: () => this.beganAt + Math.floor(this.now) + (this.#processes.getStore()?.clockOffsetMs ?? 0) }],
      [performance, { now: () => this.now + (this.#processes.getStore()?.blockedMs ?? 0) }],
      [Math, { random: () => this.#random.next() }],
      [crypto, { randomUUID: () => this.#uuid() }],
      [
        fs,
        {
          fdatasync: (_file: number, done: (error: null) => void) =>
            this.after(this.#processes.getStore()?.syncMs ?? syncMs, () => done(null)),
        },
      ],
      [fs.promises, { ...this.#refusedFileCalls(), ...blockingFileCalls }],
      [workerThreads, { Worker: SchemaThread }],
    ];
    const before = replacements.map(([target, fakes]) => {
      const originals = Object.fromEntries(Object.keys(fakes).map((name) => [name, Reflect.get(target, name)]));
      Object.assign(target, fakes);
      return [target, originals] as const;
    });
    syncBuiltinESMExports();
    return () => {
      for (const [target, originals] of before) Object.assign(target, originals);
      syncBuiltinESMExports();
    };
  }

  #timerFunctions() {
    const once = (call: () => void, delayMs = 0) => new Timer(this.after(Math.max(1, delayMs), call));
    const repeat = (call: () => void, intervalMs: number) => {
      const again = (): void => {
        timer.cancel = this.after(intervalMs, again);
        call();
      };
      const timer = new Timer(this.after(intervalMs, again));
      return timer;
    };
    const clear = (timer?: Timer): void => timer?.cancel();
    return {
      setTimeout: once,
      setInterval: repeat,
      setImmediate: (call: () => void) => new Timer(this.after(turnMs, call)),
      clearTimeout: clear,
      clearInterval: clear,
      clearImmediate: clear,
    };
  }

  /** A real asynchronous call completes at a moment that no seed decides, so its use ends the schedule. */
  #refusedFileCalls() {
    const refusal = (name: string) => () => {
      this.#missingCall = name;
      return new Promise(() => undefined);
    };
    const calls = Object.entries(fs.promises).filter(([, value]) => typeof value === 'function');
    return Object.fromEntries(calls.map(([name]) => [name, refusal(name)]));
  }

  #uuid(): string {
    const digit = (): string => this.#random.between(0, 15).toString(16);
    return 'xxxxxxxx-xxxx-4xxx-axxx-xxxxxxxxxxxx'.replaceAll('x', digit);
  }
}

class Timer {
  cancel: () => void;

  constructor(cancel: () => void) {
    this.cancel = cancel;
  }

  unref(): this {
    return this;
  }
}

/** Replacements for the asynchronous file calls of controllers and routers. They do their work synchronously. */
const blockingFileCalls = {
  readFile: async (path: string, encoding: BufferEncoding) => fs.readFileSync(path, encoding),
  writeFile: async (path: string, text: string, options?: fs.WriteFileOptions) => fs.writeFileSync(path, text, options),
  readdir: async (path: string) => fs.readdirSync(path),
  stat: async (path: string) => fs.statSync(path),
  rm: async (path: string, options?: fs.RmOptions) => fs.rmSync(path, options),
  mkdir: async (path: string, options?: fs.MakeDirectoryOptions) => fs.mkdirSync(path, options),
  rename: async (from: string, to: string) => fs.renameSync(from, to),
  copyFile: async (from: string, to: string) => fs.copyFileSync(from, to),
  open: async (path: string, flags: string) => {
    const file = fs.openSync(path, flags);
    return {
      fd: file,
      read: async (buffer: Buffer, offset: number, length: number, position: number) => ({
        buffer,
        bytesRead: fs.readSync(file, buffer, offset, length, position),
      }),
      readFile: async (encoding: BufferEncoding) => fs.readFileSync(file, encoding),
      writeFile: async (text: string) => fs.writeFileSync(file, text),
      sync: async () => undefined,
      close: async () => fs.closeSync(file),
    };
  },
};
