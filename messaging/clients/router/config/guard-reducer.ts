/**
 * Decides which data a config handler runs, and goes back if new data does harm. Pure: the state names the call that
 * is to be made, and its result goes to `takeResult`.
 *
 * New data is first *tried*: it must be applied, pass a health check, and leave the controllers reachable. It is then
 * reported as applied and is *on probation*, after which it becomes the *last good* data. If a test fails, blame.ts
 * decides. Data that is not to blame stays as *unverified*: it is not applied until health passes.
 * Before each call of `apply`, the file names the data as the suspect, so that a restart can count a death against it.
 */

import { backoffMs } from '../../../util/backoff.js';
import { formatDuration } from '../../../util/words.js';
import { causeIdOf } from '../../../wire/model/cause-id.js';
import type { RouterHealth } from '../../../wire/schemas/rollout.js';
import { reasonOf } from '../apply/verdicts.js';
import { routerLimits as limits } from '../limits.js';
import { blame, type Evidence } from './blame.js';
import type { CallFailure } from './config-handler.js';
import type { Content, Failure } from './config-store.js';
import type { Outcome } from './config-versions.js';
import { changedKeysByType } from './data-by-type.js';
import { fallBack, fallbacksAfterChange, fallbacksAfterProbation } from './fallbacks.js';
import {
  baseOf,
  type CallResult,
  type Demand,
  failureOf,
  type GuardContext,
  type GuardState,
  mustBeHealthy,
  noConfig,
  outcomeOf,
  type Phase,
  passedContents,
  type Revert,
  reportedHealth,
  type Trial,
  verifiedTrials,
  wasTriedWhileHealthy,
  withAttempt,
  withFailure,
  withGood,
  withoutFailures,
  withoutUnverifiedWithdrawn,
  withoutWithdrawn,
  withRecord,
  withTriedWhileHealthy,
} from './guard-state.js';
import { withOriginalsHealth } from './originals.js';
import { dataKeyOf, distinctFrom, hasSameData, isVariant, variantOf } from './variants.js';
import { isPromptUndo, mustWait, withChangeNoted, withUnhealthySince } from './window-rule.js';
import { type Relapse, relapseOf } from './withdrawn.js';

/** Work that takes the guard out of the phase `idle`. */
export interface Task {
  readonly atMs: number;
  readonly begin: (state: GuardState, context: GuardContext) => GuardState;
  /** Set for a routine check, and for a retry after a failure. */
  readonly isRepeat?: boolean;
}

/** The next state, and the verdicts to report. */
export type Step = readonly [GuardState, ...{ readonly key: string; readonly outcome: Outcome }[]];

const idle = (state: GuardState): GuardState => ({ ...state, phase: { name: 'idle' } });
const keepsUndoneText = (reason: string) => reasonOf(`keeps the data of an undone change: ${reason}`);
const unhealthy = ({ reason }: RouterHealth) =>
  ({ cause: 'unhealthy', reason: `health check failed (${reason})` }) as const;
const trialOf = ({ probation }: GuardState, key?: string) => probation.find(({ content }) => content.key === key);

/** An operator's request. Unverified data is tried from the earlier data again, which shows whether that works by now. */
export function retry(state: GuardState): GuardState {
  const due = { isRefreshDue: true, checkAtMs: 0, restore: { ...state.restore, atMs: 0 } };
  const running = state.unproven === undefined ? state.running : null;
  return { ...withoutFailures(state), ...due, running, probation: verifiedTrials(state) };
}

/** Whether the wanted data was refused before it touched the program. */
export function isRefusalHarmless(state: GuardState): boolean {
  const failure = failureOf(state, state.wanted?.key);
  return failure?.cause === 'threw' && (failure.step === 'render' || failure.step === 'check');
}

/**
 * Schedules another attempt at data that `render` or `check` has refused. Call this when another program has changed, because it
 * may have written a file that was missing, such as a certificate.
 */
export function retryRefused(state: GuardState): GuardState {
  return state.wanted && isRefusalHarmless(state) ? withAttempt(state, state.wanted.key, { atMs: 0 }) : state;
}

export const routineCheck = (atMs: number): Task => ({ begin: (now) => beginCheck(now, null), atMs, isRepeat: true });

function beginCheck(state: GuardState, candidate: Content | null): GuardState {
  const isResumed = candidate !== null && candidate === state.resumed && !state.rejected.has(candidate.key);
  return { ...state, phase: { name: 'checking', candidate, isResumed } };
}

function beginRefresh(state: GuardState): GuardState {
  return { ...state, isRefreshDue: false, phase: { name: 'refreshing', running: state.running ?? noConfig } };
}

/** The first task that is due, or else the one that is due next. */
export function nextTask(state: GuardState, context: GuardContext): Task | undefined {
  const base = baseOf(state, context);
  const tasks: Task[] = [];
  const { lookAtMs } = state.restore;
  if (base !== null && lookAtMs !== undefined)
    tasks.push({
      begin: (now) => ({ ...now, phase: { name: 'awaiting-start', base } }),
      atMs: lookAtMs,
      isRepeat: true,
    });
  if (base !== null && base.key !== state.running?.key)
    tasks.push({ begin: beginRestore, atMs: state.restore.atMs, isRepeat: state.restore.attempts > 0 });
  if (context.renders && mayRefresh(state)) tasks.push({ begin: beginRefresh, atMs: 0 });
  // Check at least every `windowPollMs`, because the wall clock may be changed while the router waits.
  const opensAtMs = mustWait(state, context)
    ? context.nowMs + Math.min(context.opensInMs ?? 0, limits.windowPollMs)
    : 0;
  for (const content of context.isDisabled ? [] : [state.resumed, state.wanted]) {
    if (content === null || content.key === base?.key) continue;
    const retryAtMs = state.rejected.get(content.key)?.atMs ?? 0;
    const atMs = Math.max(retryAtMs, content === state.resumed ? 0 : opensAtMs);
    tasks.push({ begin: (now) => beginCheck(now, content), atMs, isRepeat: retryAtMs > 0 });
  }
  if (state.running !== null) tasks.push(routineCheck(state.checkAtMs));
  return tasks.find(({ atMs }) => atMs <= context.nowMs) ?? tasks.sort((one, other) => one.atMs - other.atMs)[0];
}

function mayRefresh({ isRefreshDue, running, wanted, record }: GuardState): boolean {
  if (!isRefreshDue || running?.data == null || !hasSameData(running, wanted)) return false;
  // A template that prints the time gives a new variant at each start, which would hide that it keeps killing the router.
  return running.key === record.good?.key || !isVariant(running) || !record.deaths.includes(running.key);
}

export function want(
  given: GuardState,
  { content, position, router, isStaged, isFirst }: Demand,
  context: GuardContext,
): GuardState {
  // A disabled router keeps its records, and continues with them when it is enabled again.
  if (router === 'disabled')
    return { ...given, wanted: content, demand: given.demand === 'deleted' ? 'stable' : given.demand };
  const { key } = content;
  let state = given;
  if (state.record.wanted?.key !== key) {
    const isUrgent = isFirst || isPromptUndo(state, content, context) || undefined;
    const noted = { wanted: { key, position }, isUrgent };
    state = withoutFailures(withRecord(fallbacksAfterChange(state, content, isStaged), noted));
  }
  // Hand-written files are better than a first config that fails before it has become the last good data.
  const isFailedTakeover = context.hasOriginals && state.record.good?.data === null && state.health?.healthy === false;
  const isKept =
    content.data === null && context.keepsRemoved && !isFailedTakeover && passedContents(state).at(-1)?.data != null;
  const { resumed, rejected, record } = state;
  // A router that has returned to withdrawn data stays on it after a restart.
  const hasFailed = [...rejected.keys()].some((each) => dataKeyOf(each) === key);
  const isUndone = resumed !== null && hasSameData(record.good, content) && !hasSameData(resumed, content);
  const withdrawn = resumed === null || resumed.key === record.unverified ? undefined : resumed;
  if (isUndone && !isKept && !hasFailed && !mustWait(state, context))
    state = { ...withRecord(state, { withdrawn }), resumed: null };
  const passed = passedContents(state);
  const asked = isKept ? (passed.at(-1) ?? content) : content;
  const known = [state.wanted, passed.at(-1), ...passed.filter((each) => rejected.has(each.key))].find((each) =>
    hasSameData(each, asked),
  );
  const wanted = known ?? (context.renders && asked.data !== null ? distinctFrom(passed, asked) : asked);
  if (isKept || router === 'absent') return { ...state, wanted, demand: isKept ? 'kept' : 'deleted' };
  return { ...state, wanted, demand: isStaged ? 'staged' : 'stable' };
}

/** Returns the verdict on the wanted data, if there is one. */
export function plan(given: GuardState, context: GuardContext): Step {
  const { isDisabled } = context;
  let state = withUnhealthySince(
    { ...judgeRecovery(given, context), running: given.isOverwritten ? null : given.running },
    context,
  );
  // A deleted router must stop whatever the consequences, so it has nothing to go back to.
  if (state.demand === 'deleted' || (state.record.good === null && state.wanted?.data === null))
    state = withGood(state, noConfig);
  const key = (isDisabled ? noConfig : state.wanted)?.key;
  if (key === undefined) return [state];
  if (state.record.isUrgent && key === state.running?.key && !(context.renders && mayRefresh(state)))
    state = withRecord(state, { isUrgent: undefined });
  if (state.demand === 'kept' && !isDisabled) return [state, { key: noConfig.key, outcome: null }];
  const whileRunning = state.unproven ?? (key === state.record.unverified ? trialOf(state, key)?.outcome : null);
  const outcome = key === state.running?.key ? whileRunning : state.rejected.get(key)?.outcome;
  return outcome === undefined ? [state] : [state, { key, outcome }];
}

export function takeResult(given: GuardState, result: CallResult, context: GuardContext): Step {
  const relapse = result.isUndoAutomatic === true && !context.isDisabled && relapseOf(given, result);
  if (relapse) return [returnToWithdrawn(given, relapse, context)];
  const state = result.isUndoAutomatic === false ? withRecord(given, { withdrawn: undefined }) : given;
  const { phase } = state;
  const { failure = null, health, hasContact = false } = result;
  switch (phase.name) {
    case 'idle':
      return [state];
    case 'checking': {
      // The routine check of hand-written files is only reported. It gives rejected data no further attempt.
      const isRoutine = phase.candidate === null && state.running?.data === null;
      const checked = takeCheck(withOriginalsHealth(state, health, context), isRoutine ? undefined : health, context);
      return [checked.phase.name === 'idle' ? beginTrial(checked, phase, result, context) : checked];
    }
    case 'refreshing': {
      const { running } = phase;
      if (!hasSameData(state.wanted, running)) return [idle(state)];
      const { fingerprint } = result;
      const wanted =
        fingerprint === undefined ? running : distinctFrom(passedContents(state), variantOf(running, fingerprint));
      return [idle({ ...state, wanted })];
    }
    case 'applying': {
      const { trial } = phase;
      if (failure !== null) return [goBack(state, trial, failure, context)];
      if (health?.healthy === false && mustBeHealthy(state, trial, context))
        return [goBack(state, trial, unhealthy(health), context)];
      return trial.hadContact
        ? [{ ...state, phase: { name: 'testing-contact', trial, health } }]
        : pass(state, trial, health, context);
    }
    case 'testing-contact': {
      if (hasContact) return pass(state, phase.trial, phase.health, context);
      const reason = `no controller answered over a new connection within ${formatDuration(context.times.contactTimeoutMs)}`;
      return [goBack(state, phase.trial, { cause: 'cut-off', reason }, context)];
    }
    case 'restoring':
      if (failure !== null) return failRestore(state, phase, failure, context);
      return endRestore(withRunning(state, phase.base, health, context), phase.revert, context);
    case 'awaiting-start':
      return [idle(takeLateStart(state, phase.base, result, context))];
    case 'confirming-cut-off':
      return reject(state, phase.revert.failure, blame(phase.revert, hasContact) === 'proven' ? Infinity : undefined);
  }
}

/** Takes the health of whatever the program runs, and ends a probation in one way or the other. */
function takeCheck(given: GuardState, health: RouterHealth | undefined, context: GuardContext): GuardState {
  let state = given;
  const { running } = state;
  const trial = trialOf(state, running?.key);
  const isUnverified = running !== null && running.key === state.record.unverified;
  if (isUnverified && trial !== undefined && health?.healthy !== false) {
    const probation = [...verifiedTrials(state), { ...trial, wasHealthy: true }];
    return idle(withRunning({ ...withRecord(state, { unverified: undefined }), probation }, running, health, context));
  }
  if (health?.healthy === false) {
    // If the model's data was given up for its health, going back no longer helps, so it gets further attempts.
    const failure = failureOf(state, state.wanted?.key);
    const key = failure?.cause === 'unhealthy' ? failure.key : '';
    if (failure?.final === true || state.health?.healthy !== false) state = withAttempt(state, key, { atMs: 0 });
    const isRetryDue = (state.rejected.get(key)?.atMs ?? Infinity) <= context.nowMs;
    // Data that has worked is not exchanged for no config at all, which could serve nothing.
    const hasEarlierData = state.probation.length > 1 || state.record.good?.data != null || context.worksWithoutConfig;
    const isSuspect = trial && blame({ workedBefore: trial.wasHealthy, wasSuspected: false }, 'unknown') !== 'none';
    if (isSuspect && hasEarlierData && !isRetryDue && state.probationEndsAtMs < Infinity)
      return goBack(state, trial, unhealthy(health), context);
  }
  if (running !== null && context.nowMs >= state.probationEndsAtMs) {
    const deaths = state.record.deaths.filter((key) => key !== running.key);
    state = { ...withRecord(state, { suspect: null, deaths, withdrawn: undefined }), probationEndsAtMs: Infinity };
  }
  if (trial !== undefined && !isUnverified && becomesGood(given, trial, context))
    state = withGood(fallbacksAfterProbation(state, trial.content), trial.content);
  return idle(withNextCheck(running?.data == null ? state : { ...state, health }, context));
}

function becomesGood(state: GuardState, trial: Trial, { nowMs }: GuardContext): boolean {
  if (state.demand === 'staged' || !withoutWithdrawn(state, state.wanted).probation.includes(trial)) return false;
  // If the probation has ended while the data was staged, the rollout must have kept the data.
  return state.probationEndsAtMs === Infinity
    ? hasSameData(trial.content, state.wanted)
    : nowMs >= state.probationEndsAtMs;
}

function beginTrial(
  state: GuardState,
  { candidate: content, isResumed }: Extract<Phase, { name: 'checking' }>,
  { health, hasContact = false }: CallResult,
  context: GuardContext,
): GuardState {
  const { isDisabled, nowMs, times, renders, renderedTypes } = context;
  // The model may have changed during the check.
  if (content === null || isDisabled || (content.key !== state.wanted?.key && content !== state.resumed)) return state;
  if (content !== state.resumed && (context.awaitsRules || mustWait(state, context))) return state;
  const cause = failureOf(state, content.key)?.cause;
  if (cause === 'cut-off' && !hasContact)
    return withAttempt(state, content.key, { atMs: nowMs + times.contactTimeoutMs });
  const good = state.record.good ?? noConfig;
  const hasPassedBefore = isResumed && good.data !== null && content.key !== state.record.unverified;
  const wasHealthy = !(isResumed && context.isRuleOnTrial) && (health?.healthy !== false || hasPassedBefore);
  const mayHaveHarmed = wasTriedWhileHealthy(state, content.key);
  const parts = changedKeysByType(renderedTypes, content.data, (state.probation.at(-1)?.content ?? good).data);
  const trial = { content, wasHealthy, hadContact: hasContact, isRetry: cause === 'unhealthy', mayHaveHarmed, parts };
  const noted = renders && wasHealthy ? withTriedWhileHealthy(state, trial, true) : state;
  const served = state.running?.data != null && (wasHealthy || trial.isRetry) ? state.running : undefined;
  // A restart or another rendering continues the newest change, so the way back stays the same.
  const isContinued = content === state.resumed || hasSameData(state.running, content);
  const withdrawn = isContinued ? state.record.withdrawn : served;
  return apply(withChangeNoted(withRecord(noted, { good, withdrawn }), content, context), content, {
    name: 'applying',
    trial,
    reason: isResumed ? 'start' : 'change',
  });
}

function apply(state: GuardState, { key }: Content, phase: Phase): GuardState {
  const unknown = { running: null, unproven: undefined, restore: { ...state.restore, lookAtMs: undefined } };
  return { ...withRecord(state, { suspect: { key, isApplying: true } }), ...unknown, phase, isOverwritten: false };
}

function pass(given: GuardState, trial: Trial, health: RouterHealth | undefined, context: GuardContext): Step {
  const { content } = trial;
  const kept = verifiedTrials(withoutWithdrawn(given, content)).filter((each) => each.content.key !== content.key);
  const isGood = content.key === given.record.good?.key;
  const hasPassedBefore = content.key === given.resumed?.key && content.key !== given.record.unverified;
  const isUnverified = health?.healthy === false && !hasPassedBefore && !isGood;
  const outcome = isUnverified
    ? { reason: `in place, but the health check still fails (${health.reason})`, unverified: true }
    : null;
  const cleared = withTriedWhileHealthy(
    withoutFailures(withChangeNoted(given, content, context), content.key),
    trial,
    false,
  );
  const state = {
    ...withRecord(cleared, { unverified: isUnverified ? content.key : undefined }),
    resumed: null,
    probation: isGood ? [] : [...kept, { ...trial, outcome }].slice(-limits.probationsMax),
    isRefreshDue: content === given.resumed,
  };
  // A removal has no probation, or a restart would bring the removed config back for a moment.
  const passed = content.data === null ? withGood(withRecord(state, { withdrawn: undefined }), content) : state;
  return [idle(withRunning(passed, content, health, context)), { key: content.key, outcome }];
}

/** Records that the program runs this data, and begins the time in which a death counts against it. */
function withRunning(
  state: GuardState,
  running: Content,
  health: RouterHealth | undefined,
  context: GuardContext,
): GuardState {
  const suspect = running.data === null ? null : { key: running.key, isApplying: false };
  const probationEndsAtMs = context.nowMs + context.times.probationMs;
  const restore = { atMs: 0, attempts: 0, reason: 'revert' } as const;
  const recorded = withRecord(state, { suspect, ...(running.data !== null && { hasRun: true }) });
  return withNextCheck(
    { ...recorded, running, health, originalsHealth: undefined, probationEndsAtMs, restore },
    context,
  );
}

function withNextCheck(state: GuardState, context: GuardContext): GuardState {
  const { nowMs, times } = context;
  const isOnProbation =
    state.probation.length > 0 && state.probationEndsAtMs < Infinity && state.running?.key !== state.record.unverified;
  const pauseMs = Math.min(times.healthIntervalMs, isOnProbation ? limits.probationCheckMs : Infinity);
  const isChecked = state.running?.data != null || context.hasFiles;
  const checkAtMs = isChecked ? Math.min(state.probationEndsAtMs, nowMs + pauseMs) : Infinity;
  return { ...state, checkAtMs };
}

function goBack(
  given: GuardState,
  trial: Trial,
  { cause, reason, step }: Pick<Failure, 'cause' | 'reason' | 'step'>,
  context: GuardContext,
): GuardState {
  const { key } = trial.content;
  // The data itself has run before, so the operator must look at the router.
  const origin = isVariant(trial.content) ? 'rendered again on the router: ' : '';
  // Withdrawn data that has worked is still better than data that cannot be loaded, or that cuts the router off.
  const { state: pruned, keepsUndone } = fallBack(
    cause === 'unhealthy' ? withoutWithdrawn(given, given.wanted) : withoutUnverifiedWithdrawn(given),
    trial.content,
  );
  const text = keepsUndone ? keepsUndoneText(origin + reason) : origin + reason;
  const [state, failure] = withFailure(pruned, { key, cause, reason: text, causeId: causeIdOf(reason), step }, context);
  const hasHarmedAgain =
    trial.wasHealthy && trial.mayHaveHarmed && given.running === null && given.restore.error === undefined;
  const noted = context.renders && trial.wasHealthy ? withTriedWhileHealthy(state, trial, true) : state;
  const workedBefore = cause === 'cut-off' ? trial.hadContact : trial.wasHealthy;
  const wasSuspected = cause === 'cut-off' ? failure.attempts > 1 : trial.isRetry;
  return beginRestore(noted, context, { failure, workedBefore, wasSuspected, hasHarmedAgain });
}

/** The withdrawn data stays on probation, so that an operator's abort or undo can still take it away. */
function returnToWithdrawn(
  state: GuardState,
  { withdrawn, key, reason, wasUndone }: Relapse,
  context: GuardContext,
): GuardState {
  // Failing health must not be blamed on this data, because going back from it is known not to help.
  const unblamed = { wasHealthy: false, hadContact: false, isRetry: false, mayHaveHarmed: false, parts: [] };
  const others = verifiedTrials(state).filter(({ content }) => content.key !== withdrawn.key);
  const probation = withdrawn.key === state.record.good?.key ? [] : [...others, { content: withdrawn, ...unblamed }];
  const failed = { key, cause: 'unhealthy', reason: wasUndone ? keepsUndoneText(reason) : reason } as const;
  const [next, failure] = withFailure({ ...state, probation, resumed: null }, failed, context);
  return beginRestore(next, context, { failure, workedBefore: true, wasSuspected: true, hasHarmedAgain: false });
}

function beginRestore(state: GuardState, context: GuardContext, revert: Revert | null = null): GuardState {
  const base = baseOf(state, context) ?? noConfig;
  const { reason: planned, error } = state.restore;
  const isWanted = context.isDisabled || base.key === state.wanted?.key;
  const isChange = state.running !== null || (planned === 'revert' && error !== undefined && isWanted);
  const reason = revert !== null ? 'revert' : isChange ? 'change' : planned;
  const isRefreshDue = state.isRefreshDue || reason !== 'revert';
  return apply({ ...state, isRefreshDue }, base, { name: 'restoring', base, reason, revert });
}

/** The base is tried for ever. A reload may restart the program, so one that was too slow gets ever longer to end. */
function failRestore(
  state: GuardState,
  { base, reason, revert }: Extract<Phase, { name: 'restoring' }>,
  { reason: error, step, reloadLimitMs }: CallFailure,
  context: GuardContext,
): Step {
  const { attempts } = state.restore;
  const isSlow = reloadLimitMs !== undefined;
  const pauseMs = isSlow
    ? backoffMs(attempts, reloadLimitMs, Math.max(reloadLimitMs, limits.slowReloadPauseMaxMs))
    : backoffMs(attempts, limits.applyRetryMinMs, limits.applyRetryMaxMs);
  const lookAtMs = isSlow ? context.nowMs : undefined;
  const restore = { atMs: context.nowMs + pauseMs, attempts: attempts + 1, reason, error, lookAtMs };
  const failed = { ...withRecord(state, { suspect: null }), restore };
  // A further attempt at the rejected data would interrupt the start too.
  const [next, ...verdicts] =
    isSlow && revert !== null ? reject(failed, revert.failure, Infinity) : endRestore(failed, revert, context);
  const outcome = { reason: error, ...(step && { step }), ...(base.data !== null && { ranBefore: true }) };
  const onBase = base.key === state.wanted?.key ? [{ key: base.key, outcome }] : [];
  return [next, ...onBase, ...verdicts];
}

/** Ends the reloads if the program is healthy and a controller answers. Nothing shows which data the program has loaded. */
function takeLateStart(
  state: GuardState,
  base: Content,
  { health, hasContact }: CallResult,
  context: GuardContext,
): GuardState {
  const { restore } = state;
  if (hasContact !== true) {
    const nextMs = context.nowMs + context.times.healthIntervalMs;
    // One look comes just before the next reload.
    const lookAtMs = health === undefined || context.nowMs >= restore.atMs ? undefined : Math.min(nextMs, restore.atMs);
    return { ...state, restore: { ...restore, lookAtMs } };
  }
  const reason = reasonOf(`unproven, although the health check passes: ${restore.error}`);
  const unproven = { reason, step: 'reload', unverified: true, final: true } as const;
  return { ...withRunning(state, base, health, context), unproven, isRefreshDue: false };
}

/** Failing health and lost contact may be coincidences, such as an outage of a backend or of the network. */
function endRestore(state: GuardState, revert: Revert | null, context: GuardContext): Step {
  if (revert === null) return [idle(state)];
  const { failure } = revert;
  const { key, cause, final } = failure;
  if (cause === 'cut-off' && revert.wasSuspected) return [{ ...state, phase: { name: 'confirming-cut-off', revert } }];
  if (awaitsRecovery(state, revert, context))
    return reject(withAttempt(state, key, { undecided: revert }), failure, context.nowMs + limits.recoveryWaitMs);
  // A program that refuses the earlier data too, for example because it is not running, says nothing about the new data.
  if (cause === 'threw' && final && state.running === null) return reject(state, failure, state.restore.atMs);
  const hasHelped = cause === 'unhealthy' && reportedHealth(state)?.healthy !== false;
  return reject(state, failure, hasHelped ? attemptAfterRecoveryAtMs(revert, context) : undefined);
}

/** A program that the data has killed needs time to start again, so it is too early to say whether going back helps. */
function awaitsRecovery(state: GuardState, { failure, hasHarmedAgain }: Revert, context: GuardContext): boolean {
  if (!wasTriedWhileHealthy(state, failure.key) || !['threw', 'unhealthy'].includes(failure.cause)) return false;
  if (hasHarmedAgain) return reportedHealth(state)?.healthy === false;
  return state.running === null && baseOf(state, context)?.data != null;
}

function judgeRecovery(state: GuardState, context: GuardContext): GuardState {
  const revert = [...state.rejected.values()].find(({ undecided }) => undecided)?.undecided;
  if (revert === undefined || state.running === null || reportedHealth(state)?.healthy === false) return state;
  // A late recovery may be the end of an outage, so it proves only a failure that followed the change at once.
  const atMs = attemptAfterRecoveryAtMs({ ...revert, wasSuspected: revert.hasHarmedAgain }, context);
  return reject(withAttempt(state, revert.failure.key, { undecided: undefined }), revert.failure, atMs)[0];
}

/** The second attempts of a fleet are spread out, so that bad data does not stop all routers at once again. */
function attemptAfterRecoveryAtMs(evidence: Evidence, { nowMs, times, random }: GuardContext): number {
  if (blame(evidence, true) === 'proven') return Infinity;
  return nowMs + (times.healthIntervalMs * limits.healthIntervalsMax * (1 + random)) / 2;
}

/** Without `atMs`, the next attempt stays as it was planned. */
function reject(state: GuardState, failure: Failure, atMs = state.rejected.get(failure.key)?.atMs ?? 0): Step {
  const outcome = outcomeOf({ ...failure, final: atMs === Infinity }, state.running !== null);
  return [idle(withAttempt(state, failure.key, { outcome, atMs })), { key: failure.key, outcome }];
}
