/** The state of the guard of one config handler, and the records that it keeps of failures. Pure. */

import { backoffMs } from '../../../util/backoff.js';
import type { Position } from '../../../wire/position.js';
import type { RouterHealth } from '../../../wire/schemas/rollout.js';
import { reasonOf } from '../apply/verdicts.js';
import { routerLimits as limits } from '../limits.js';
import { blame, type Evidence } from './blame.js';
import type { ApplyReason, CallFailure, HandlerTraits } from './config-handler.js';
import { type ConfigRecord, type Content, contentOf, type Failure } from './config-store.js';
import type { Outcome } from './config-versions.js';
import { hasSameData, isVariant } from './variants.js';

export const noConfig = contentOf(null);

/** New data, with the condition of the router just before it was applied. */
export interface Trial {
  readonly content: Content;
  readonly wasHealthy: boolean;
  readonly hadContact: boolean;
  /** Whether the data has failed a health check before. */
  readonly isRetry: boolean;
  /** Whether an agent has tried the data on a healthy program before, without success. */
  readonly mayHaveHarmed: boolean;
  /** The keys of the configs that this data changes, if an agent renders several together. */
  readonly parts: readonly string[];
  /** The verdict with which the trial ended, if the data stayed in place. */
  readonly outcome?: Outcome;
}

/** The failure because of which the router goes back. */
export interface Revert extends Evidence {
  readonly failure: Failure;
  /** Whether the data has now failed on an agent's healthy program for the second time in a row. */
  readonly hasHarmedAgain: boolean;
}

interface Rejected {
  readonly outcome: Outcome;
  /** The time of the next attempt; infinite if the data is given up. */
  readonly atMs: number;
  /** Set until the program has recovered, which shows that going back has helped. */
  readonly undecided?: Revert | undefined;
}

/** In each phase but `idle`, the guard waits for the result of one call. */
export type Phase =
  | { readonly name: 'idle' }
  /** Checks the running data. If there is a `candidate`, this is the condition before its trial. */
  | { readonly name: 'checking'; readonly candidate: Content | null; readonly isResumed: boolean }
  /** Asks the handler whether the running data would now be rendered differently. */
  | { readonly name: 'refreshing'; readonly running: Content }
  | { readonly name: 'applying'; readonly trial: Trial; readonly reason: ApplyReason }
  | { readonly name: 'testing-contact'; readonly trial: Trial; readonly health: RouterHealth | undefined }
  /** Applies the base: the newest data on probation, or else the last good data. */
  | { readonly name: 'restoring'; readonly base: Content; readonly reason: ApplyReason; readonly revert: Revert | null }
  /** Finds out whether the program works with the base, although its reload has run out of time. */
  | { readonly name: 'awaiting-start'; readonly base: Content }
  /** Finds out whether going back has ended a loss of contact. */
  | { readonly name: 'confirming-cut-off'; readonly revert: Revert };

/** The result of the call of the current phase. Each phase fills in the fields that it has measured. */
export interface CallResult {
  readonly failure?: CallFailure | null;
  readonly health?: RouterHealth | undefined;
  readonly hasContact?: boolean;
  readonly fingerprint?: string | undefined;
  /** Whether an automatic undo has brought the wanted data. Undefined if no controller has said. */
  readonly isUndoAutomatic?: boolean | undefined;
}

/** The data that the model asks for. */
export interface Demand {
  readonly content: Content;
  readonly position: Position;
  readonly router: 'enabled' | 'disabled' | 'absent';
  readonly isStaged: boolean;
  /** Set if the router had never applied a config when this data arrived. */
  readonly isFirst?: boolean;
}

export interface GuardState {
  readonly phase: Phase;
  /** The part of the state that is saved. */
  readonly record: Readonly<Omit<ConfigRecord, 'latest'>>;
  /** The data that the model asks for; null until a model is known. */
  readonly wanted: Content | null;
  /** `staged`: a rollout may still withdraw `wanted`. `kept`: its config is removed. `deleted`: the router is. */
  readonly demand: 'stable' | 'staged' | 'kept' | 'deleted';
  readonly isRefreshDue: boolean;
  /** The data that the program runs; null if that is unknown. */
  readonly running: Content | null;
  /** The verdict on the running data if its reload has run out of time, and only its health speaks for it. */
  readonly unproven?: Outcome | undefined;
  /** Set if a call of `apply` has ended long after its time limit, and may have overwritten later data. */
  readonly isOverwritten: boolean;
  readonly health: RouterHealth | undefined;
  /** The health with hand-written files, until other data runs: see originals.ts. */
  readonly originalsHealth?: RouterHealth | undefined;
  readonly unhealthySinceMs?: number | undefined;
  readonly checkAtMs: number;
  /** Oldest first. Going back takes one step down this list, and finally reaches the last good data. */
  readonly probation: readonly Trial[];
  readonly probationEndsAtMs: number;
  /** Data that was on probation when the previous process ended. It runs first, even without a model. */
  readonly resumed: Content | null;
  readonly rejected: ReadonlyMap<string, Rejected>;
  /** The next attempt to apply the base, and the error of the last one. */
  readonly restore: {
    readonly atMs: number;
    readonly attempts: number;
    readonly reason: ApplyReason;
    readonly error?: string;
    /** If that attempt has only run out of time: when to look whether the program has started after all. */
    readonly lookAtMs?: number | undefined;
  };
}

export interface GuardContext extends HandlerTraits {
  readonly nowMs: number;
  readonly isDisabled: boolean;
  /** Milliseconds since 1970. */
  readonly wallMs?: number;
  /** Positive while the router's window is closed. */
  readonly opensInMs?: number;
  /** Set while new rules wait to be loaded. Data that has arrived with them is not tried under the earlier rules. */
  readonly awaitsRules?: boolean | undefined;
  /**
   * Set if the handler was started with a rule that is on probation. A failed health check then reverts the rule, and not the
   * data that the program already had.
   */
  readonly isRuleOnTrial?: boolean | undefined;
  /** From 0 to below 1. */
  readonly random: number;
}

export function initialState({ latest, ...saved }: ConfigRecord, context: GuardContext): GuardState {
  // Data that was merely refused gets new attempts, because the restart may have removed the cause.
  const failures = saved.failures.filter(({ cause }) => cause !== 'threw');
  let state: GuardState = {
    phase: { name: 'idle' },
    record: { ...saved, failures },
    wanted: null,
    demand: 'stable',
    isRefreshDue: true,
    running: null,
    isOverwritten: false,
    health: undefined,
    checkAtMs: Infinity,
    probation: [],
    probationEndsAtMs: Infinity,
    resumed: latest,
    rejected: new Map(),
    restore: { atMs: 0, attempts: 0, reason: 'start' },
  };
  for (const failure of failures) state = withRejection(state, failure, 0);
  for (const [key, { length }] of Map.groupBy(saved.deaths, (each) => each)) {
    if (length < limits.deathsMax) continue;
    const reason = `the router stopped ${length} times while it tried this config`;
    // The last good data is never given up, but it waits for a moment, so that a fix can arrive first.
    if (key === saved.good?.key)
      state = { ...state, restore: { ...state.restore, atMs: context.nowMs + limits.fixWaitMs } };
    else [state] = withFailure(state, { key, cause: 'died', reason }, context);
  }
  return withRecord(state, { deaths: state.record.deaths.slice(-limits.deathsKeptMax) });
}

/** Undefined if the program has no health check, has nothing to check, or is being given data that has made it unhealthy. */
export function reportedHealth({
  restore: { error },
  running,
  health,
  originalsHealth,
  phase,
}: GuardState): RouterHealth | undefined {
  const isOutdated =
    'trial' in phase
      ? phase.trial.isRetry && phase.trial.mayHaveHarmed
      : phase.name === 'restoring' && phase.revert?.wasSuspected === true && phase.revert.hasHarmedAgain;
  if (error === undefined && isOutdated && health?.healthy === true) return undefined;
  if (error === undefined) return running?.data === null ? originalsHealth : (health ?? originalsHealth);
  return { healthy: false, reason: reasonOf(`the last good config cannot be applied: ${error}`) };
}

/** The data to run unless newer data proves itself. */
export function baseOf(
  { probation, record, resumed, rejected }: GuardState,
  { isDisabled }: GuardContext,
): Content | null {
  if (isDisabled) return noConfig;
  // A restart during a probation must not bring the earlier data back for a moment: its backends may be gone.
  if (resumed !== null && !rejected.has(resumed.key)) return null;
  return probation.at(-1)?.content ?? record.good;
}

/** The contents that the router may return to, oldest first. */
export function passedContents({ record, probation, resumed }: GuardState): readonly Content[] {
  return [record.good, ...probation.map(({ content }) => content), resumed].filter((each) => each !== null);
}

/** The keys of all contents that a call may return to, oldest first. */
export function passedKeys(state: GuardState): readonly string[] {
  const fallbacks = state.record.fallbacks?.map(({ ran }) => ran) ?? [];
  return [...fallbacks, ...passedContents(state)].map(({ key }) => key);
}

/** Whether the router may have to go back by itself: during a probation, and while it is unknown what the program runs. */
export function mayGoBack({ running, probation, probationEndsAtMs }: GuardState): boolean {
  return running === null || (probation.length > 0 && probationEndsAtMs < Infinity);
}

export const isGoingBack = ({ phase }: GuardState): boolean => 'revert' in phase && phase.revert !== null;

export function withRecord(state: GuardState, change: Partial<GuardState['record']>): GuardState {
  return { ...state, record: { ...state.record, ...change } };
}

export function withGood(state: GuardState, good: Content): GuardState {
  return { ...withRecord(state, { good }), probation: [], resumed: null };
}

export function wasTriedWhileHealthy({ record }: GuardState, key: string): boolean {
  return record.triedWhileHealthy?.includes(key) === true;
}

/** Unlike a failure, this outlasts a restart, an operator's retry and other data. */
export function withTriedWhileHealthy(state: GuardState, { content, parts }: Trial, isSo: boolean): GuardState {
  const keys = [...parts, content.key];
  if (keys.every((key) => isSo === wasTriedWhileHealthy(state, key))) return state;
  const others = state.record.triedWhileHealthy?.filter((each) => !keys.includes(each)) ?? [];
  return withRecord(state, { triedWhileHealthy: isSo ? [...others, ...keys].slice(-limits.triedKeptMax) : others });
}

/** Whether data that fails its first health check is taken back. */
export function mustBeHealthy(state: GuardState, trial: Trial, context: GuardContext): boolean {
  // After an undo, going back would lead to this very data.
  if (baseOf(withoutWithdrawn(state, trial.content), context)?.key === trial.content.key) return false;
  const wasSuspected =
    trial.isRetry || trial.mayHaveHarmed || trial.parts.some((key) => wasTriedWhileHealthy(state, key));
  return blame({ workedBefore: trial.wasHealthy, wasSuspected }, 'unknown') !== 'none';
}

/** The probation without the data that has never passed a health check. */
export function verifiedTrials({ probation, record }: GuardState): readonly Trial[] {
  return probation.filter(({ content }) => content.key !== record.unverified);
}

/** If the model returns to earlier data, what came in between was withdrawn, and the router must not go back to it. */
export function withoutWithdrawn(state: GuardState, wanted: Content | null): GuardState {
  const earlier = state.probation.findLastIndex(({ content }) => hasSameData(content, wanted));
  const isReturn = earlier >= 0 || hasSameData(state.record.good, wanted);
  return isReturn ? { ...state, probation: state.probation.slice(0, earlier + 1) } : state;
}

/** Like {@link withoutWithdrawn}, but keeps the withdrawn data that has passed a health check. */
export function withoutUnverifiedWithdrawn(state: GuardState): GuardState {
  const kept = [...withoutWithdrawn(state, state.wanted).probation, ...verifiedTrials(state)];
  return { ...state, probation: state.probation.filter((trial) => kept.includes(trial)) };
}

export function failureOf({ record }: GuardState, key: string | undefined): Failure | undefined {
  return record.failures.find((each) => each.key === key);
}

/** Counts a failed attempt, and plans the next one. */
export function withFailure(
  state: GuardState,
  { key, cause, reason, causeId, step }: Pick<Failure, 'key' | 'cause' | 'reason' | 'causeId' | 'step'>,
  { nowMs, times }: GuardContext,
): readonly [GuardState, Failure] {
  const before = failureOf(state, key);
  const attempts = before?.cause === cause ? before.attempts + 1 : 1;
  const waitMs = retryWaitMs(cause, attempts, times);
  const failure = {
    key,
    cause,
    reason,
    ...(causeId && { causeId }),
    ...(step && { step }),
    attempts,
    final: waitMs === undefined,
  };
  const recorded = withRecord(state, {
    failures: [...state.record.failures.filter((each) => each !== before), failure],
    deaths: state.record.deaths.filter((each) => each !== key),
  });
  const probation = state.probation.filter(({ content }) => content.key !== key);
  return [withRejection({ ...recorded, probation }, failure, nowMs + (waitMs ?? 0)), failure];
}

/** The time until the next attempt; undefined if there is none. */
function retryWaitMs(cause: Failure['cause'], attempts: number, times: GuardContext['times']): number | undefined {
  if (cause === 'threw') return limits.refusedWaitsMs[attempts - 1];
  if (cause === 'unhealthy')
    return backoffMs(attempts - 1, times.healthIntervalMs, times.healthIntervalMs * limits.healthIntervalsMax);
  if (cause === 'cut-off' && attempts < limits.cutOffsMax) return backoffMs(attempts - 1, times.contactTimeoutMs);
  return undefined;
}

function withRejection(state: GuardState, failure: Failure, retryAtMs: number): GuardState {
  const { key, final } = failure;
  const rejected = new Map(state.rejected).set(key, {
    outcome: outcomeOf(failure, true),
    atMs: final ? Infinity : retryAtMs,
  });
  return { ...state, rejected, resumed: final && key === state.resumed?.key ? null : state.resumed };
}

/** Changes a rejection, unless it was forgotten in the meantime. */
export function withAttempt(state: GuardState, key: string, change: Partial<Rejected>): GuardState {
  const held = state.rejected.get(key);
  if (held === undefined) return state;
  const final = (change.atMs ?? held.atMs) === Infinity;
  const failures = state.record.failures.map((each) => (each.key === key ? { ...each, final } : each));
  return { ...withRecord(state, { failures }), rejected: new Map(state.rejected).set(key, { ...held, ...change }) };
}

/** Forgets the failures of one content, or of all. */
export function withoutFailures(state: GuardState, only?: string): GuardState {
  const stays = (key: string): boolean => only !== undefined && key !== only;
  const failures = state.record.failures.filter(({ key }) => stays(key));
  return { ...withRecord(state, { failures }), rejected: new Map([...state.rejected].filter(([key]) => stays(key))) };
}

export function outcomeOf({ key, cause, reason, causeId, step, final }: Failure, wentBack: boolean): Outcome {
  return {
    reason,
    ...(causeId && { causeId }),
    ...(step && { step }),
    ...(wentBack && cause !== 'threw' && { reverted: true }),
    ...(final && { final }),
    ...(isVariant({ key }) && { ranBefore: true }),
  };
}
