/** The handler that a program passes to `onConfig`, and the calls to it, each of which has a time limit. */

import { createExpander } from '../../../contents/expand.js';
import { type Blocks, noBlocks } from '../../../contents/read.js';
import { formatDuration } from '../../../util/words.js';
import { QuorateError } from '../../../wire/errors.js';
import type { JsonMap } from '../../../wire/kinds/document.js';
import type { ApplyStep, ReportedRule, RouterHealth } from '../../../wire/schemas/rollout.js';
import { reasonOf } from '../apply/verdicts.js';
import type { RouterClock } from '../clock.js';
import { routerLimits as limits } from '../limits.js';
import type { ConfigRecord, Content } from './config-store.js';
import type { ConfigTypes } from './effective-config.js';

/** `start`: saved data after a restart. `change`: data from the model. `revert`: earlier data, because a change failed. */
export type ApplyReason = 'start' | 'change' | 'revert';

export interface ConfigContext {
  /** Why `apply` is called. Absent for `health`. */
  readonly reason?: ApplyReason;
  /** A short name of the data that is applied, or that should be running. `health` can ask the program for it. */
  readonly revision?: string | undefined;
  /** Aborted when the call exceeds its time limit, the handler is removed, or the client is closed. */
  readonly signal: AbortSignal;
}

export interface ConfigHandler<Data = JsonMap> {
  /**
   * Makes the program use `data`, or throws to reject it. `data` is undefined if the router has no config of this type,
   * is disabled, or is not in the model. It is also called with the last good data, at the start and to go back.
   */
  apply(data: Data | undefined, context: ConfigContext): void | Promise<void>;
  /** Throws, or returns false, if the program is unhealthy. */
  health?(context: ConfigContext): unknown;
  /** With `keep`, the program keeps its data if the config or the router is deleted. Default: `restore`, which calls `apply`. */
  readonly onRemove?: 'restore' | 'keep';
  /** Time limit of `apply`. Default: 30 s. */
  readonly applyTimeoutMs?: number;
  /** Time limit of `health`. Default: 10 s. */
  readonly healthTimeoutMs?: number;
  /** Pause between health checks; at most 1 s during a probation. Default: 5 s. */
  readonly healthIntervalMs?: number;
  /** For this time after a change, failing health or repeated crashes make the router go back. Default: 60 s. */
  readonly probationMs?: number;
  /** The router goes back if no new connection reaches a controller within this time after a change. Default: 20 s. */
  readonly contactTimeoutMs?: number;
}

export interface ApplyCall {
  readonly reason: ApplyReason;
  readonly revision: string;
  /** Identifies what is applied. */
  readonly key: string;
  /** The keys that have passed their trial, and that a later call may return to. */
  readonly passed: readonly string[];
  /** The key of the last good data. */
  readonly good?: string | undefined;
  /** The newest key in `passed` whose data the model has asked for outside a stage of a rollout. */
  readonly stable?: string | undefined;
  /** Asks whether this data came from an undo. Undefined if no controller answers that. */
  readonly isUndo?: () => Promise<boolean | undefined>;
  /** The data of the newest of those keys. */
  readonly previousData?: unknown;
  /** Whether an earlier attempt at this data found the program healthy. If it is down now, this data is no fix. */
  readonly mayHaveHarmed?: boolean;
  readonly isOutsideWindow?: boolean;
}

/**
 * A handler whose result depends on more than the data: see variants.ts. Its data still contains references to stored files, so
 * that the handler can read only the files that it needs.
 */
export interface RenderingHandler extends ConfigHandler {
  readonly rendering?: {
    /** Called once, before any other method. */
    readFrom?(blocks: Blocks): void;
    /** Renders the running data again. Returns a hash of the result, or undefined if the program has exactly that. */
    fingerprint(data: JsonMap, signal: AbortSignal): Promise<string | undefined>;
    /** The files that somebody else has changed. */
    drift(): Promise<readonly string[]>;
    /** The paths of the copies of hand edits that were saved since the last call. */
    takeKeptEdits?(): readonly string[];
    /** Tells the handler the keys of the data that it must be able to restore quickly. The list is empty outside a probation. */
    keepReady?(keys: readonly string[]): Promise<void>;
    /** The key of the data whose files the program has. */
    runningKey?(): Promise<string | undefined>;
    /** Loads the files again if the next health check fails. */
    retry?(): void;
    /** Where drifted files are copied before they are replaced. */
    readonly editsFolder?: string;
    readonly types?: ConfigTypes;
    /** Whether the program had files of its own, to which it returns without a config. */
    readonly hasOriginals?: boolean;
    /** Whether any of the files exists, whoever has written it. */
    readonly hasFiles?: boolean;
    /** The types whose running data gives the same files as their data before it. */
    readonly unchanged?: readonly string[];
    readonly reportedRule?: ReportedRule | undefined;
    /** Only for the handler of delivered rules. */
    readonly supervisor?: Supervisor;
  };
  apply(data: JsonMap | undefined, context: ConfigContext & ApplyCall): void | Promise<void>;
}

export interface Supervisor {
  /** Called once, before any other method. */
  supervise(programs: Programs): void;
  /** Called when the model asks for other rules, which may be during a call of any handler. */
  expect(data: JsonMap | null): void;
  /** Called after each turn of the rules' handler that leaves no new data to try. */
  rest(): void;
  /** Called at each turn of the rules' handler while these rules wait for the window. */
  readWaiting(content: Content): Promise<void>;
  /** See `changes` of a waiting program in the report. Undefined if the waiting rules are invalid. */
  readonly changesOfWaiting: readonly string[] | undefined;
  /** The probation time of the running rules, which replaces the handler's own. */
  readonly probationMs: number;
  /** See `changedByRules` in the report. */
  readonly changed: readonly string[] | undefined;
  /** See `chargedToRules` in the report. */
  readonly charged: readonly string[];
}

export interface ProgramState {
  /** Whether the model has a config for the program; undefined until the model is known. */
  readonly hasConfig: boolean | undefined;
  /** The data that the program should run. */
  readonly wanted: Content | null;
  readonly isStaged: boolean;
  readonly isRunningConfig: boolean;
  readonly health: RouterHealth | undefined;
  /** Why the program does not run the wanted data, or keeps the files of an earlier rule. */
  readonly refusal: string | undefined;
  /** Set if the data was refused before it touched the program. */
  readonly isRefusalHarmless: boolean;
  readonly checkpoint: Checkpoint;
}

/** The data that a program runs and may go back to. */
export type Checkpoint = Readonly<Pick<ConfigRecord, 'good' | 'latest' | 'unverified'>>;

interface StartOptions {
  /** The checkpoint from which the handler starts. Without one, the handler applies its data even outside the window. */
  readonly from: Checkpoint | undefined;
  /** Set if its rule is on probation: see `isRuleOnTrial` in the guard's context. */
  readonly isTrial: boolean;
}

/**
 * The supervisor's access to the other handlers of a router. A handler is identified by any of its types. Only one change is
 * tried at a time, so the other handlers run during a call of the supervisor only if the supervisor asks for that.
 */
export interface Programs {
  stateOf(type: string): ProgramState | undefined;
  /** Adds a handler, or replaces the one with the same types. The new handler tries rejected data again. */
  start(types: ConfigTypes, handler: RenderingHandler, options: StartOptions): void;
  /** @param from the checkpoint from which a later handler of these types starts */
  remove(type: string, from?: Checkpoint): void;
  /** Suspends a handler, and removes it after `withinMs`. If its configs are removed before then, it first handles that. */
  retire(type: string, withinMs: number): void;
  /**
   * Runs the handlers until each has applied or rejected its data. Rejected data is not tried again.
   * @param isEnough stops the handlers early once it returns true
   */
  settle(types: readonly string[], signal: AbortSignal, isEnough?: () => boolean): Promise<void>;
  checkHealth(type: string): Promise<void>;
}

export const defaultTimes = {
  applyTimeoutMs: 30_000,
  healthTimeoutMs: 10_000,
  healthIntervalMs: 5_000,
  probationMs: 60_000,
  contactTimeoutMs: 20_000,
};
type Times = typeof defaultTimes;
/** Node runs a timer with a longer delay immediately. */
const timerMaxMs = 2 ** 31 - 1;

/** Thrown by a handler that knows which step of `apply` has failed. */
export class StepError extends Error {
  readonly step: ApplyStep | undefined;
  /** The time limit, if the step is a reload that has only run out of time, so that its outcome is unknown. */
  readonly reloadLimitMs: number | undefined;

  constructor(message: string, step: ApplyStep | undefined, reloadLimitMs?: number) {
    super(message);
    this.step = step;
    this.reloadLimitMs = reloadLimitMs;
  }
}

export interface CallFailure {
  readonly step?: ApplyStep | undefined;
  readonly reason: string;
  readonly cause: 'threw' | 'timeout';
  readonly reloadLimitMs?: number | undefined;
}

export interface HandlerTraits {
  readonly times: Times;
  readonly renders: boolean;
  /** The types that are rendered together, if the handler has a list of them. */
  readonly renderedTypes: readonly string[];
  readonly hasOriginals: boolean;
  readonly hasFiles: boolean;
  readonly keepsRemoved: boolean;
  /** Set for the handler of delivered rules. Without its config, the local rules run, so nothing is lost. */
  readonly worksWithoutConfig?: boolean;
}

export class HandlerCalls {
  readonly rendering: RenderingHandler['rendering'];
  readonly times: Times = { ...defaultTimes };
  readonly #handler: RenderingHandler;
  readonly #clock: RouterClock;
  readonly #expand: (data: unknown) => unknown;
  readonly #stopping = new AbortController();

  /** @throws QuorateError `invalid-config` */
  constructor(handler: RenderingHandler, clock: RouterClock, blocks = noBlocks) {
    this.#expand = createExpander(blocks);
    this.#handler = handler;
    this.#clock = clock;
    if (typeof handler?.apply !== 'function') throw invalid('the handler has no function `apply`');
    if (![undefined, 'restore', 'keep'].includes(handler.onRemove)) throw invalid('onRemove must be restore or keep');
    for (const name of Object.keys(defaultTimes) as (keyof Times)[]) {
      const value = handler[name] ?? defaultTimes[name];
      const min = name === 'probationMs' ? 0 : 1;
      if (!(typeof value === 'number' && value >= min && value <= timerMaxMs))
        throw invalid(`${name} must be a number from ${min} to ${timerMaxMs}`);
      this.times[name] = value;
    }
    this.rendering = handler.rendering;
    this.rendering?.readFrom?.(blocks);
  }

  get traits(): HandlerTraits {
    const { types = [], hasOriginals = false, hasFiles = false, supervisor } = this.rendering ?? {};
    const renderedTypes = typeof types === 'string' ? [] : types;
    const keepsRemoved = this.#handler.onRemove === 'keep';
    return {
      times: supervisor ? { ...this.times, probationMs: supervisor.probationMs } : this.times,
      worksWithoutConfig: supervisor !== undefined,
      renders: this.rendering !== undefined,
      renderedTypes,
      hasOriginals,
      hasFiles,
      keepsRemoved,
    };
  }

  get hasHealthCheck(): boolean {
    return this.#handler.health !== undefined;
  }

  get isStopped(): boolean {
    return this.#stopping.signal.aborted;
  }

  /** Aborts the current call. From now on, every method rejects, which ends the work that awaits it. */
  stop(): void {
    this.#stopping.abort();
  }

  /**
   * Resolves to null if the program has applied the data.
   * @param onLateEnd called if a call that was given up ends after all, and may have overwritten later data
   */
  async apply(data: JsonMap | null, about: ApplyCall, onLateEnd: () => void): Promise<CallFailure | null> {
    let call: Promise<unknown> = Promise.resolve();
    const failure = await this.#call('apply', this.times.applyTimeoutMs, (context) => {
      const copy = structuredClone(data) ?? undefined;
      const given = this.rendering ? copy : (this.#expand(copy) as JsonMap | undefined);
      call = Promise.resolve(this.#handler.apply(given, { ...context, ...about }));
      return call;
    });
    if (failure?.cause !== 'timeout') return failure;
    // Let the aborted call clean up before the next one begins.
    const ended = call.catch(() => {}).then(() => true);
    if ((await this.within(limits.abortGraceMs, ended)) === undefined) void ended.then(onLateEnd);
    return failure;
  }

  /**
   * Undefined if the handler has no health check.
   * @param isPatient whether to repeat a failed check for a moment, because programs reload asynchronously
   */
  async health(isPatient: boolean, revision: string | undefined): Promise<RouterHealth | undefined> {
    if (this.#handler.health === undefined) return undefined;
    const pauseMs = Math.min(limits.healthPauseMs, this.times.healthIntervalMs);
    const untilMs = this.#clock.now() + limits.healthRepeatsMax * pauseMs;
    for (let attempts = 1; ; attempts += 1) {
      const failure = await this.#call('health', this.times.healthTimeoutMs, async (context) => {
        if ((await this.#handler.health?.({ ...context, revision })) === false)
          throw new Error('the check returned false');
      });
      if (failure === null) return { healthy: true };
      if (!isPatient || (attempts > 1 && this.#clock.now() >= untilMs))
        return { healthy: false, reason: failure.reason };
      await this.within(pauseMs);
    }
  }

  async fingerprint(data: JsonMap): Promise<string | undefined> {
    let found: string | undefined;
    const failure = await this.#call('render', this.times.applyTimeoutMs, async ({ signal }) => {
      found = await this.rendering?.fingerprint(data, signal);
    });
    // The trial renders again, and reports the cause.
    return failure === null ? found : 'failed';
  }

  async drift(): Promise<readonly string[]> {
    return (this.rendering && (await this.within(this.times.healthTimeoutMs, this.rendering.drift()))) ?? [];
  }

  /** Waits for `work`, and resolves to undefined if it has not ended in time. Without `work`, this is a pause. */
  async within<T>(limitMs: number, work?: Promise<T>): Promise<T | undefined> {
    const { signal } = this.#stopping;
    const { promise, resolve, reject } = Promise.withResolvers<T | undefined>();
    const giveUp = (): void => resolve(undefined);
    work?.then(resolve, reject);
    const cancel = this.#clock.after(limitMs, giveUp);
    signal.addEventListener('abort', giveUp);
    if (signal.aborted) giveUp();
    const result = await promise.finally(() => {
      cancel();
      signal.removeEventListener('abort', giveUp);
    });
    signal.throwIfAborted();
    return result;
  }

  async #call(name: string, limitMs: number, call: (context: ConfigContext) => unknown): Promise<CallFailure | null> {
    this.#stopping.signal.throwIfAborted();
    const own = new AbortController();
    const work = (async () => call({ signal: own.signal }))().then(
      () => null,
      (error: unknown) => ({
        reason: reasonOf(error),
        cause: 'threw' as const,
        ...(error instanceof StepError && { step: error.step, reloadLimitMs: error.reloadLimitMs }),
      }),
    );
    let outcome: CallFailure | null | undefined;
    try {
      outcome = await this.within(limitMs, work);
    } finally {
      if (outcome === undefined) own.abort();
    }
    if (outcome !== undefined) return outcome;
    return { reason: `${name} did not finish within ${formatDuration(limitMs)}`, cause: 'timeout' };
  }
}

function invalid(message: string): QuorateError {
  return new QuorateError('invalid-config', message, { remedy: 'Correct the handler that is passed to onConfig.' });
}
