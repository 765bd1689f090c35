/**
 * Runs the router's config of one type, and goes back if new data does harm.
 *
 * New data is first *tried*: it must be applied, pass a health check, and leave the controllers reachable. It is then
 * reported as applied and is *on probation*, after which it becomes the *last good* data. Health and contact count
 * against new data only if the router had them just before the change, so a router in trouble always accepts a fix.
 * Data is given up for its health only on evidence: going back helped, or it made a healthy router unhealthy twice.
 * If the earlier data fails as well, the model's data is tried again.
 * Before each call of `apply`, the file names the data as the suspect, so that a restart can count a death against it.
 */
import type { Position } from '../../position.js';
import type { RouterHealth } from '../../schemas/rollout.js';
import { formatDuration } from '../../util/words.js';
import { reasonOf } from '../apply/verdicts.js';
import type { RouterClock } from '../clock.js';
import { routerLimits as limits } from '../limits.js';
import type { CallFailure, HandlerCalls } from './config-handler.js';
import { type ConfigRecord, type ConfigStore, type Content, contentOf, type Failure } from './config-store.js';
import type { Outcome } from './config-versions.js';

export interface ConfigGuardOptions {
  readonly record: ConfigRecord;
  readonly store: Pick<ConfigStore, 'disabled' | 'save'>;
  readonly calls: HandlerCalls;
  readonly clock: RouterClock;
  /** If true, the saved data is too old to run until a model is known. */
  readonly needsModel: boolean;
  /** Whether a controller answers over a new connection. */
  readonly probe: () => Promise<boolean>;
  readonly settle: (key: string, outcome: Outcome) => void;
  /** Called when the health has changed, or there is new work. */
  readonly onChange: () => void;
}

interface OnProbation extends Content {
  readonly wasHealthy: boolean;
  /** Whether the data has failed a health check before. */
  readonly isRetry: boolean;
}

interface Work {
  readonly atMs: number;
  readonly run: () => Promise<unknown>;
}

const noConfig = contentOf(null);

export class ConfigGuard {
  readonly #options: ConfigGuardOptions;
  readonly #record: ConfigRecord;
  /** The data that the model asks for; null until a model is known. */
  #wanted: Content | null = null;
  /** The data that the program runs; null if that is unknown. */
  #running: Content | null = null;
  /** Set if a call of `apply` has ended long after its time limit, and may have overwritten later data. */
  #isOverwritten = false;
  #isDeleted = false;
  /** Oldest first. Going back takes one step down this list, and finally reaches the last good data. */
  #probation: readonly OnProbation[] = [];
  #probationEndsAtMs = Infinity;
  /** Data that was on probation when the previous process ended. It runs first, even without a model. */
  #resumed: Content | null;
  /** The verdict on each rejected content, and the time of the next attempt. */
  readonly #rejected = new Map<string, { readonly outcome: Outcome; atMs: number }>();
  #restore: { readonly atMs: number; readonly attempts: number; readonly reason?: string } = { atMs: 0, attempts: 0 };
  #checkAtMs = Infinity;
  #health: RouterHealth | undefined;

  constructor(options: ConfigGuardOptions) {
    this.#options = options;
    const { record, clock } = options;
    this.#record = record;
    this.#resumed = record.latest;
    // Data that was merely refused gets new attempts, because the restart may have removed the cause.
    record.failures = record.failures.filter(({ cause }) => cause !== 'threw');
    for (const failure of record.failures) this.#reject(failure, 0);
    for (const [key, { length }] of Map.groupBy(record.deaths, (each) => each)) {
      if (length < limits.deathsMax) continue;
      // The last good data is never given up, but it waits for a moment, so that a fix can arrive first.
      if (key === record.good?.key) this.#restore = { atMs: clock.now() + limits.fixWaitMs, attempts: 0 };
      else this.#fail(key, 'died', `the router stopped ${length} times while it tried this config`);
    }
    record.deaths = record.deaths.slice(-limits.deathsKeptMax);
  }

  /** Undefined if the program has no health check, or runs no config. */
  get health(): RouterHealth | undefined {
    const { reason } = this.#restore;
    if (reason === undefined) return this.#running?.data === null ? undefined : this.#health;
    return { healthy: false, reason: reasonOf(`the last good config cannot be applied: ${reason}`) };
  }

  /** Sets the data that the model asks for. */
  want(content: Content, position: Position, router: 'enabled' | 'disabled' | 'absent'): void {
    const record = this.#record;
    this.#wanted = content;
    this.#isDeleted = router === 'absent';
    // A disabled router keeps its records, and continues with them when it is enabled again.
    if (router === 'disabled') return;
    if (record.wanted?.key !== content.key) {
      record.wanted = { key: content.key, position };
      this.#forgetFailures();
    }
    if (content.key === record.good?.key) this.#resumed = null;
  }

  /** Tries rejected data again, at an operator's request. */
  retry(): void {
    this.#forgetFailures();
    this.#restore = { ...this.#restore, atMs: 0 };
  }

  /** Ends the calls. A router that is stopped during a probation has not died. */
  stop(): void {
    this.#options.calls.stop();
    if (this.#record.suspect?.isApplying === false) this.#record.suspect = null;
  }

  /** Reports the verdict on the wanted data if there is one, and returns the most urgent work. */
  next(): Work | undefined {
    const { store, clock, needsModel, settle } = this.#options;
    const wanted = store.disabled ? noConfig : this.#wanted;
    if (wanted === null && needsModel) return undefined;
    if (this.#isOverwritten) this.#running = null;
    // A deleted router must stop whatever the consequences, so it has nothing to go back to.
    if (this.#isDeleted || (this.#record.good === null && this.#wanted?.data === null)) this.#keepAsGood(noConfig);
    const outcome = wanted?.key === this.#running?.key ? null : this.#rejected.get(wanted?.key ?? '')?.outcome;
    if (wanted !== null && outcome !== undefined) settle(wanted.key, outcome);
    const base = this.#base();
    const work: Work[] = [];
    if (base !== null && base.key !== this.#running?.key)
      work.push({ atMs: this.#restore.atMs, run: () => this.#runBase() });
    for (const content of store.disabled ? [] : [this.#resumed, wanted])
      if (content !== null && content.key !== base?.key)
        work.push({ atMs: this.#rejected.get(content.key)?.atMs ?? 0, run: () => this.#try(content) });
    if (this.#running !== null) work.push({ atMs: this.#checkAtMs, run: () => this.#check() });
    return work.find(({ atMs }) => atMs <= clock.now()) ?? work.sort((one, other) => one.atMs - other.atMs)[0];
  }

  /** The data to run unless newer data proves itself. */
  #base(): Content | null {
    if (this.#options.store.disabled) return noConfig;
    const base = this.#probation.at(-1) ?? this.#record.good;
    // A restart during a probation must not bring the earlier data back for a moment: its backends may be gone.
    return this.#resumed !== null && !this.#rejected.has(this.#resumed.key) ? null : base;
  }

  async #try(content: Content): Promise<void> {
    const { calls, clock, probe } = this.#options;
    // Resumed data has passed the test of contact before, and the program should not wait for the network.
    const isResumed = content === this.#resumed && !this.#rejected.has(content.key);
    const [hadContact, before] = await Promise.all([!isResumed && probe(), this.#check()]);
    // The check may have ended a probation, and the model may have changed meanwhile.
    const isWanted = content.key === this.#wanted?.key || content === this.#resumed;
    if (before === 'went-back' || !isWanted || this.#options.store.disabled) return;
    const rejected = this.#rejected.get(content.key);
    if (rejected !== undefined && !hadContact && this.#failureOf(content.key)?.cause === 'cut-off') {
      rejected.atMs = clock.now() + calls.times.contactTimeoutMs;
      return;
    }
    const isRetry = this.#failureOf(content.key)?.cause === 'unhealthy';
    this.#record.good ??= noConfig;
    const failure = await this.#apply(content);
    if (failure !== null) return this.#goBack(content, failure.isTimeout ? 'timeout' : 'threw', failure.reason);
    const health = content.data === null ? undefined : await calls.health(true);
    const wasHealthy = before === 'healthy' || (isResumed && this.#record.good.data !== null);
    if ((wasHealthy || isRetry) && health?.healthy === false)
      return this.#goBack(content, 'unhealthy', unhealthyText(health), wasHealthy && isRetry);
    if (hadContact && !(await this.#regainsContact())) {
      const limit = formatDuration(calls.times.contactTimeoutMs);
      return this.#goBack(content, 'cut-off', `no controller answered over a new connection within ${limit}`);
    }
    this.#rejected.delete(content.key);
    this.#record.failures = this.#record.failures.filter(({ key }) => key !== content.key);
    this.#resumed = null;
    // A removal has no probation, or a restart would bring the removed config back for a moment.
    if (content.data === null) this.#keepAsGood(content);
    else {
      const tried = { ...content, wasHealthy, isRetry };
      this.#probation = [...this.#without(content.key), tried].slice(-limits.probationsMax);
    }
    await this.#watch(content, health);
    this.#options.settle(content.key, null);
  }

  /** Applies the last good data, or the newest data on probation. If that fails, it is repeated for ever. */
  async #runBase(): Promise<void> {
    const { calls, clock, settle } = this.#options;
    const base = this.#base() ?? noConfig;
    const failure = await this.#apply(base);
    if (failure === null) return this.#watch(base, base.data === null ? undefined : await calls.health(true));
    const { attempts } = this.#restore;
    const waitMs = Math.min(limits.applyRetryMaxMs, limits.applyRetryMinMs * 2 ** attempts);
    this.#restore = { atMs: clock.now() + waitMs, attempts: attempts + 1, reason: failure.reason };
    this.#record.suspect = null;
    await this.#save();
    if (base.key === this.#wanted?.key) settle(base.key, { reason: failure.reason });
    this.#options.onChange();
  }

  async #apply(content: Content): Promise<CallFailure | null> {
    this.#record.suspect = { key: content.key, isApplying: true };
    await this.#save();
    this.#running = null;
    this.#isOverwritten = false;
    return this.#options.calls.apply(content.data, () => {
      this.#isOverwritten = true;
      this.#options.onChange();
    });
  }

  /** Records that the program runs this data, and begins the time in which a death counts against it. */
  async #watch(content: Content, health: RouterHealth | undefined): Promise<void> {
    const { clock, calls } = this.#options;
    this.#running = content;
    this.#restore = { atMs: 0, attempts: 0 };
    this.#probationEndsAtMs = clock.now() + calls.times.probationMs;
    this.#planCheck();
    this.#record.suspect = content.data === null ? null : { key: content.key, isApplying: false };
    await this.#save();
    this.#health = health;
    this.#options.onChange();
  }

  /** Checks the health of whatever the program runs, and ends a probation in one way or the other. */
  async #check(): Promise<'healthy' | 'unhealthy' | 'went-back'> {
    const { calls, clock, onChange } = this.#options;
    const running = this.#running;
    const hasConfig = running?.data != null;
    const isIdle = !hasConfig && this.#wanted?.data == null;
    const health = isIdle ? undefined : await calls.health(hasConfig && this.#health?.healthy !== false);
    const onProbation = this.#probation.find(({ key }) => key === running?.key);
    // Data that has worked is not exchanged for no config at all, which could serve nothing.
    const hasEarlierData = this.#probation.length > 1 || this.#record.good?.data != null;
    const isRetryDue = health?.healthy === false && this.#reconsiderWanted();
    if (onProbation?.wasHealthy === true && health?.healthy === false && hasEarlierData && !isRetryDue) {
      await this.#goBack(onProbation, 'unhealthy', unhealthyText(health), onProbation.isRetry);
      return 'went-back';
    }
    if (running !== null && clock.now() >= this.#probationEndsAtMs) {
      if (onProbation !== undefined) this.#keepAsGood({ key: running.key, data: running.data });
      this.#record.suspect = null;
      this.#record.deaths = this.#record.deaths.filter((key) => key !== running.key);
      this.#probationEndsAtMs = Infinity;
    }
    this.#planCheck();
    if (hasConfig && (health?.healthy !== this.#health?.healthy || health?.reason !== this.#health?.reason)) {
      this.#health = health;
      onChange();
    }
    await this.#save();
    return health?.healthy === false ? 'unhealthy' : 'healthy';
  }

  /**
   * Called while the router is unhealthy. If the model's data was given up for its health, going back no longer helps, so
   * it gets further attempts. Returns whether one is due.
   */
  #reconsiderWanted(): boolean {
    const failure = this.#failureOf(this.#wanted?.key ?? '');
    const rejected = this.#rejected.get(failure?.key ?? '');
    if (failure?.cause !== 'unhealthy' || rejected === undefined) return false;
    if (failure.final) {
      this.#record.failures = this.#record.failures.map((each) =>
        each === failure ? { ...each, final: false } : each,
      );
      rejected.atMs = 0;
    }
    return rejected.atMs <= this.#options.clock.now();
  }

  #planCheck(): void {
    const { clock, calls } = this.#options;
    const pauseMs = Math.min(
      calls.times.healthIntervalMs,
      this.#probation.length > 0 ? limits.probationCheckMs : Infinity,
    );
    this.#checkAtMs = this.#running?.data == null ? Infinity : Math.min(this.#probationEndsAtMs, clock.now() + pauseMs);
  }

  async #goBack(content: Content, cause: Failure['cause'], reason: string, isRepeated = false): Promise<void> {
    const { key } = content;
    let failure = this.#fail(key, cause, reason);
    await this.#runBase();
    // Failing health and lost contact may be coincidences, such as an outage of a backend or of the network.
    const isToBlame =
      cause === 'unhealthy'
        ? isRepeated || this.health?.healthy !== false
        : cause === 'cut-off' && failure.attempts > 1 && (await this.#regainsContact());
    if (isToBlame) {
      failure = { ...failure, final: true };
      this.#record.failures = this.#record.failures.map((each) => (each.key === key ? failure : each));
      await this.#save();
    }
    const outcome = outcomeOf(failure, this.#running !== null);
    const rejected = this.#rejected.get(key);
    if (rejected !== undefined) this.#rejected.set(key, { outcome, atMs: failure.final ? Infinity : rejected.atMs });
    this.#options.settle(key, outcome);
  }

  #fail(key: string, cause: Failure['cause'], reason: string): Failure {
    const record = this.#record;
    const before = this.#failureOf(key);
    const attempts = before?.cause === cause ? before.attempts + 1 : 1;
    const waitMs = retryWaitMs(cause, attempts, this.#options.calls.times);
    const failure = { key, cause, reason, attempts, final: waitMs === undefined };
    record.failures = [...record.failures.filter((each) => each !== before), failure];
    record.deaths = record.deaths.filter((each) => each !== key);
    this.#probation = this.#without(key);
    this.#reject(failure, this.#options.clock.now() + (waitMs ?? 0));
    return failure;
  }

  #reject(failure: Failure, retryAtMs: number): void {
    this.#rejected.set(failure.key, { outcome: outcomeOf(failure, true), atMs: failure.final ? Infinity : retryAtMs });
    if (failure.final && failure.key === this.#resumed?.key) this.#resumed = null;
  }

  #failureOf(key: string): Failure | undefined {
    return this.#record.failures.find((each) => each.key === key);
  }

  #forgetFailures(): void {
    this.#record.failures = [];
    this.#rejected.clear();
  }

  #keepAsGood(content: Content): void {
    this.#record.good = content;
    this.#probation = [];
    this.#resumed = null;
  }

  #without(key: string): readonly OnProbation[] {
    return this.#probation.filter((each) => each.key !== key);
  }

  async #regainsContact(): Promise<boolean> {
    const { calls, clock, probe } = this.#options;
    const untilMs = clock.now() + calls.times.contactTimeoutMs;
    while (!(await probe())) {
      if (clock.now() >= untilMs) return false;
      await calls.within(Math.min(limits.probePauseMs, calls.times.contactTimeoutMs));
    }
    return true;
  }

  /** A disk that hangs delays the router only for a moment. */
  async #save(): Promise<void> {
    const latest = this.#resumed ?? this.#probation.at(-1);
    this.#record.latest = latest === undefined ? null : { key: latest.key, data: latest.data };
    await this.#options.calls.within(limits.configSaveWaitMs, this.#options.store.save());
  }
}

/** The time until the next attempt; undefined if there is none. */
function retryWaitMs(cause: Failure['cause'], attempts: number, times: HandlerCalls['times']): number | undefined {
  if (cause === 'threw') return limits.refusedWaitsMs[attempts - 1];
  if (cause === 'unhealthy') return times.healthIntervalMs * Math.min(2 ** (attempts - 1), limits.healthIntervalsMax);
  if (cause === 'cut-off' && attempts < limits.cutOffsMax) return times.contactTimeoutMs * 2 ** (attempts - 1);
  return undefined;
}

function outcomeOf({ cause, reason, final }: Failure, wentBack: boolean): Outcome {
  return { reason, ...(wentBack && cause !== 'threw' && { reverted: true }), ...(final && { final }) };
}

function unhealthyText({ reason }: RouterHealth): string {
  return `health check failed (${reason})`;
}
