/** Makes the calls that the reducer of a config handler asks for, and saves its record before each of them. */

import { isDeepStrictEqual } from 'node:util';
import { isSameContent } from '../../../contents/compare.js';
import type { Position } from '../../../wire/position.js';
import type { RouterHealth } from '../../../wire/schemas/rollout.js';
import type { UndoAnswer } from '../../../wire/schemas/router.js';
import type { RouterClock } from '../clock.js';
import { routerLimits as limits } from '../limits.js';
import { type ApplyReason, defaultTimes, type HandlerCalls } from './config-handler.js';
import type { ConfigRecord, ConfigStore, Content } from './config-store.js';
import type { Outcome } from './config-versions.js';
import { dataOfType } from './data-by-type.js';
import {
  isRefusalHarmless,
  nextTask,
  plan,
  retry,
  retryRefused,
  routineCheck,
  type Task,
  takeResult,
  want,
} from './guard-reducer.js';
import type { CallResult, Demand, GuardContext, GuardState } from './guard-state.js';
import {
  initialState,
  isGoingBack,
  mayGoBack,
  passedContents,
  passedKeys,
  reportedHealth,
  withRecord,
} from './guard-state.js';
import { runsOriginals } from './originals.js';
import { dataKeyOf, isVariant, revisionOf } from './variants.js';
import type { WindowKeeper } from './window-keeper.js';
import { hasWaitingData } from './window-rule.js';
import { relapseOf } from './withdrawn.js';

export interface ConfigGuardOptions {
  readonly record: ConfigRecord;
  readonly store: Pick<ConfigStore, 'disabled' | 'save'>;
  readonly saveModel?: () => Promise<void>;
  readonly calls: HandlerCalls;
  readonly clock: RouterClock;
  /** If true, the saved data is too old to run until a model is known. */
  readonly needsModel: boolean;
  /** Whether a new connection has contact. `isRepeat` is set before a further attempt at rejected data. */
  readonly probe: (isRepeat?: boolean) => Promise<boolean>;
  /** Asks a controller whether the data at this position came from an undo. Undefined if no controller answers that. */
  readonly askAboutUndo: (position: Position, types?: readonly string[]) => Promise<UndoAnswer | undefined>;
  readonly window?: Pick<WindowKeeper, 'opensAt'>;
  readonly awaitsRules?: () => boolean;
  readonly isRuleOnTrial?: boolean | undefined;
  /** Called after each check of the files for drift, with the drift known before and the drift found now. */
  readonly onDrift?: (known: readonly string[], found: readonly string[]) => void;
  readonly settle: (key: string, outcome: Outcome) => void;
  /** Called when the health has changed, or there is new work. */
  readonly onChange: () => void;
}

export interface Work extends Pick<Task, 'atMs' | 'isRepeat'> {
  readonly run: () => Promise<unknown>;
}

const stableKeysMax = 16;

export class ConfigGuard {
  /** The keys of the newest data that the model has asked for outside a stage. */
  #stable: readonly string[] = [];
  readonly #options: ConfigGuardOptions;
  readonly #random: number;
  #state: GuardState;
  #drift: readonly string[] = [];
  #ran: Content | null = null;
  /** Set during a task that has begun after the health check was overdue. */
  #isCatchingUp = false;
  #hasReportedHeldUp = false;
  /** Set from the end of a way back until its rejection is saved and reported. */
  #isSettlingReturn = false;
  /** Until then, another program's change may harm this one. */
  #watchedUntilMs = 0;
  /** The keys that were last passed to the handler's `keepReady`; undefined if the handler has applied something since. */
  #ready: readonly string[] | undefined;
  /** The state of the request that asks a controller whether the waiting data was written with `--now`. */
  #urgency: { readonly wanted: unknown; isAnswered: boolean; retryAtMs: number } | undefined;

  constructor(options: ConfigGuardOptions) {
    this.#options = options;
    this.#random = options.clock.random();
    this.#state = initialState(options.record, this.#context());
  }

  get health(): RouterHealth | undefined {
    return reportedHealth(this.#state);
  }

  /** Whether the program runs without a config, or is meant to, so that its health says nothing about one. */
  get isIdle(): boolean {
    const { restore, running, health, wanted, demand } = this.#state;
    if (wanted?.data === null && demand !== 'kept') return true;
    return restore.error === undefined && (running ? running.data === null : health === undefined);
  }

  /** The data that the program ran at the end of the last attempt; null if that is unknown. */
  get ran(): Content | null {
    return this.#ran;
  }

  /**
   * The state of the program, or undefined until the model is known. `refused` means that its running data no longer renders to
   * usable files.
   */
  get standing():
    | { readonly state: 'running' | 'unhealthy' | 'refused'; readonly reason?: string | undefined }
    | undefined {
    const { wanted, rejected } = this.#state;
    const { health } = this;
    if (wanted === null) return undefined;
    if (health?.healthy === false) return { state: 'unhealthy', reason: health.reason };
    const refusal = isVariant(wanted) ? rejected.get(wanted.key)?.outcome : undefined;
    return refusal ? { state: 'refused', reason: refusal.reason } : { state: 'running' };
  }

  /**
   * Whether the data that was reported as applied may still be taken back. Only a health check, or the death of the program
   * itself, can cause that. The rejection is reported only after the way back, so the probation lasts until then.
   */
  get isOnProbation(): boolean {
    const { hasHealthCheck, rendering, times } = this.#options.calls;
    if (this.#isSettlingReturn || isGoingBack(this.#state)) return true;
    return (
      this.#state.running !== null && mayGoBack(this.#state) && times.probationMs > 0 && (hasHealthCheck || !rendering)
    );
  }

  get wanted(): Content | null {
    return this.#state.wanted;
  }

  /** Why the wanted data was rejected. */
  get refusal(): string | undefined {
    return this.#state.rejected.get(this.#state.wanted?.key ?? '')?.outcome?.reason;
  }

  get isRefusalHarmless(): boolean {
    return isRefusalHarmless(this.#state);
  }

  get contents(): readonly (Content | null)[] {
    return [this.#state.running, this.#state.wanted, ...this.#state.probation.map(({ content }) => content)];
  }

  get drift(): readonly string[] {
    return this.#drift;
  }

  /** Whether the program has had a config, and now runs without one although the router is enabled. */
  get hasLostConfig(): boolean {
    const { record, running } = this.#state;
    const { store, calls } = this.#options;
    return record.hasRun === true && running?.data === null && !store.disabled && !calls.traits.worksWithoutConfig;
  }

  /** Whether the reported health is older than its interval allows. If so, the end of that is reported too. */
  reportsHeldUpCheck(): boolean {
    const isLate =
      this.#state.phase.name === 'checking'
        ? this.health?.healthy === true && this.#isCheckOverdue(limits.slowCheckMs)
        : this.#isCheckOverdue();
    this.#hasReportedHeldUp = this.#isCatchingUp || isLate;
    return this.#hasReportedHeldUp;
  }

  #isCheckOverdue(byMs: number = limits.heldUpAfterMs): boolean {
    const { running, phase, checkAtMs } = this.#state;
    const { calls, clock } = this.#options;
    const isChecked = calls.hasHealthCheck && !this.isIdle && (running !== null || phase.name !== 'idle');
    return isChecked && clock.now() > checkAtMs + byMs;
  }

  /** Sets the data that the model asks for. */
  want(content: Content, position: Position, router: Demand['router'], isStaged = false, isFirst = false): void {
    if (!isStaged) this.#stable = [...new Set([...this.#stable, content.key])].slice(-stableKeysMax);
    this.#enter(want(this.#state, { content, position, router, isStaged, isFirst }, this.#context()));
  }

  /** Call this when another program has got new data. Health is then checked soon, and at least at the default interval. */
  watchFor(durationMs: number): void {
    const nowMs = this.#options.clock.now();
    const { checkAtMs } = this.#state;
    this.#watchedUntilMs = Math.max(this.#watchedUntilMs, nowMs + durationMs);
    if (checkAtMs < Infinity) this.#enter({ ...this.#state, checkAtMs: Math.min(checkAtMs, nowMs) });
    this.retryRefused();
  }

  retryRefused(): void {
    this.#enter(retryRefused(this.#state));
  }

  /** The data that waits for the window. Undefined until a controller has confirmed that it was not written with `--now`. */
  get waiting(): Content | undefined {
    const isAnswered = this.#urgency?.isAnswered === true && this.#urgency.wanted === this.#state.record.wanted;
    return (isAnswered && hasWaitingData(this.#state, this.#context()) && this.#state.wanted) || undefined;
  }

  /** Lets the wanted data be applied although the window is closed. */
  hurry(): void {
    this.#enter(withRecord(this.#state, { isUrgent: true }));
  }

  /** Asks whether the waiting data has `--now`. The handlers' loop does not await this, because an answer may take very long. */
  async #askAboutUrgency(): Promise<void> {
    const { clock, calls, askAboutUndo, onChange } = this.#options;
    const { record, running, wanted } = this.#state;
    if (record.wanted === null || !hasWaitingData(this.#state, this.#context())) return;
    if (this.#urgency?.wanted === record.wanted && clock.now() < this.#urgency.retryAtMs) return;
    const urgency = { wanted: record.wanted, isAnswered: false, retryAtMs: Infinity };
    this.#urgency = urgency;
    const { renderedTypes: all } = calls.traits;
    const types = all.filter(
      (type) => !isSameContent(dataOfType(all, running?.data, type), dataOfType(all, wanted?.data, type)),
    );
    const answer = await askAboutUndo(record.wanted.position, types.length > 0 ? types : undefined);
    if (calls.isStopped || this.#state.record.wanted !== urgency.wanted) return;
    urgency.isAnswered = answer?.automatic !== undefined;
    if (!urgency.isAnswered) urgency.retryAtMs = clock.now() + limits.urgencyRetryMs;
    if (answer?.now) this.hurry();
    onChange();
  }

  /** Tries rejected data again, at an operator's request. */
  retry(): void {
    this.#options.calls.rendering?.retry?.();
    this.#enter(retry(this.#state));
  }

  stop(): void {
    this.#options.calls.stop();
    // A router that is stopped during a probation has not died.
    if (this.#state.record.suspect?.isApplying === false) this.#enter(withRecord(this.#state, { suspect: null }));
  }

  /** Reports the verdict on the wanted data if there is one, and returns the most urgent work. */
  next(): Work | undefined {
    const { store, needsModel, settle } = this.#options;
    if (needsModel && this.#state.wanted === null && !store.disabled) return undefined;
    const [state, ...verdicts] = plan(this.#state, this.#context());
    this.#enter(state);
    for (const { key, outcome } of verdicts) settle(dataKeyOf(key), outcome);
    this.#askAboutUrgency().catch(() => {});
    const task = nextTask(this.#state, this.#context());
    return task && this.#workOf(task);
  }

  /** Whether the guard has new data to try now. */
  get isDue(): boolean {
    const { phase, wanted } = this.#state;
    const task = phase.name === 'idle' && wanted !== null ? nextTask(this.#state, this.#context()) : undefined;
    return task !== undefined && !task.isRepeat && task.atMs <= this.#options.clock.now();
  }

  /** The work for an immediate health check, whether or not one is due. Undefined while it is unknown what the program runs. */
  check(): Work | undefined {
    return this.#state.running === null ? undefined : this.#workOf(routineCheck(0));
  }

  #workOf(task: Task): Work {
    return { atMs: task.atMs, isRepeat: task.isRepeat, run: () => this.#run(task) };
  }

  #context(): GuardContext {
    const { clock, calls, store, window } = this.#options;
    const { traits } = calls;
    const nowMs = clock.now();
    const intervalMaxMs = nowMs < this.#watchedUntilMs ? defaultTimes.healthIntervalMs : Infinity;
    const times = { ...traits.times, healthIntervalMs: Math.min(traits.times.healthIntervalMs, intervalMaxMs) };
    const [wallMs, opensAt] = [clock.wallMs(), window?.opensAt()];
    const opensInMs = opensAt === undefined ? 0 : (opensAt ?? Infinity) - wallMs;
    return { ...traits, times, nowMs, wallMs, opensInMs, random: this.#random, isDisabled: store.disabled };
  }

  #enter(state: GuardState): void {
    this.#state = state;
    if (state.phase.name === 'idle') this.#ran = state.unproven === undefined ? state.running : null;
    const latest = state.resumed ?? state.probation.at(-1)?.content ?? null;
    Object.assign(this.#options.record, state.record, { latest });
  }

  async #run(task: Task): Promise<void> {
    const { settle, onChange } = this.#options;
    this.#isCatchingUp = this.#isCheckOverdue();
    this.#enter(task.begin(this.#state, this.#context()));
    while (this.#state.phase.name !== 'idle') {
      const before = [this.health, this.isOnProbation];
      const result = await this.#call(this.#state);
      const isUndoAutomatic =
        result.isUndoAutomatic ?? (relapseOf(this.#state, result) && (await this.#askAboutUndo())?.automatic);
      const { awaitsRules, isRuleOnTrial } = this.#options;
      const context = { ...this.#context(), awaitsRules: awaitsRules?.(), isRuleOnTrial };
      const [state, ...verdicts] = takeResult(this.#state, { ...result, isUndoAutomatic }, context);
      this.#isSettlingReturn = isGoingBack(this.#state);
      this.#enter(state);
      await this.#save();
      for (const { key, outcome } of verdicts) settle(dataKeyOf(key), outcome);
      this.#isSettlingReturn = false;
      if (!isDeepStrictEqual(before, [this.health, this.isOnProbation])) onChange();
    }
    this.#isCatchingUp = false;
    if (this.#hasReportedHeldUp) onChange();
    await this.#keepReady();
    const known = this.#drift;
    const found = await this.#options.calls.drift();
    this.#drift = found;
    this.#options.onDrift?.(known, found);
    if (!isDeepStrictEqual(known, found)) onChange();
  }

  async #keepReady(): Promise<void> {
    const { calls } = this.#options;
    const keys = mayGoBack(this.#state) ? passedKeys(this.#state) : [];
    if (calls.rendering?.keepReady === undefined || isDeepStrictEqual(keys, this.#ready)) return;
    this.#ready = keys;
    await calls.within(calls.times.healthTimeoutMs, calls.rendering.keepReady(keys));
  }

  async #call({ phase, running, wanted, health, originalsHealth, rejected }: GuardState): Promise<CallResult> {
    const { calls, probe } = this.#options;
    switch (phase.name) {
      case 'idle':
        return {};
      case 'checking': {
        const hasConfig = running?.data != null;
        const isPatient = hasConfig ? health?.healthy !== false : originalsHealth?.healthy === true;
        const [hasContact, found] = await Promise.all([
          // Resumed data has passed the test of contact before, and the program should not wait for the network.
          phase.candidate !== null && !phase.isResumed && probe(rejected.has(phase.candidate.key)),
          hasConfig || wanted?.data != null || runsOriginals(this.#state, this.#context())
            ? calls.health(isPatient, hasConfig ? revisionOf(running.key) : undefined)
            : undefined,
        ]);
        return { hasContact, health: found };
      }
      case 'refreshing':
        return { fingerprint: await calls.fingerprint(phase.running.data ?? {}) };
      case 'applying':
        return this.#apply(phase.trial.content, phase.reason, phase.trial.mayHaveHarmed);
      case 'restoring':
        return this.#apply(phase.base, phase.reason);
      case 'awaiting-start': {
        const found = await calls.health(false, revisionOf(phase.base.key));
        return { health: found, hasContact: found?.healthy === true && (await probe(true)) };
      }
      case 'testing-contact':
      case 'confirming-cut-off':
        return { hasContact: await this.#regainsContact() };
    }
  }

  async #apply({ key, data }: Content, reason: ApplyReason, mayHaveHarmed = false): Promise<CallResult> {
    await this.#save();
    this.#ready = undefined;
    const [passed, good] = [passedKeys(this.#state), this.#state.record.good?.key];
    const isUndo = async () => (await this.#askAboutUndo())?.isUndo;
    const previousData = this.#options.calls.rendering ? passedContents(this.#state).at(-1)?.data : undefined;
    const stable = passed.findLast((each) => this.#stable.includes(dataKeyOf(each)));
    const circumstances = { mayHaveHarmed, isOutsideWindow: this.#options.window?.opensAt() !== undefined };
    const call = {
      reason,
      revision: revisionOf(key),
      key,
      passed,
      good,
      stable,
      isUndo,
      previousData,
      ...circumstances,
    };
    const returnsOriginals = data === null && this.#state.record.withdrawn && this.#context().hasOriginals;
    const { calls, saveModel } = this.#options;
    const [failure] = await Promise.all([
      calls.apply(data, call, () => {
        this.#enter({ ...this.#state, isOverwritten: true });
        this.#options.onChange();
      }),
      // After a crash, only the saved model can prove that the cluster has lost a change which the router has confirmed.
      saveModel && calls.within(limits.configSaveWaitMs, saveModel()),
    ]);
    // No config is not tested, unless an automatic undo has brought hand-written files back.
    const isUndoAutomatic = returnsOriginals ? (await this.#askAboutUndo())?.automatic : undefined;
    if (failure !== null || (data === null && !isUndoAutomatic)) return { failure };
    return { health: await calls.health(true, call.revision), isUndoAutomatic };
  }

  async #askAboutUndo(): Promise<UndoAnswer | undefined> {
    const { wanted } = this.#state.record;
    const answer = wanted === null ? undefined : await this.#options.askAboutUndo(wanted.position);
    return wanted === this.#state.record.wanted ? answer : undefined;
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
    await this.#options.calls.within(limits.configSaveWaitMs, this.#options.store.save());
  }
}
