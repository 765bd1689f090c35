/**
 * Adds a running or failed operation to the reasons of the cluster's health, and replaces advice that would interfere
 * with a running operation. Used by the console and by `quorate status`.
 */

import {
  awaitedRestart,
  joinerOf,
  restarterOf,
  silentJoinerRemedy,
} from '../../messaging/rules/health/advise/operator-wait.js';
import { worstFirst } from '../../messaging/rules/health/judge/judge.js';
import type { Reason } from '../../messaging/rules/health/word/reasons.js';
import { routeLostCode } from '../../messaging/rules/health/word/route-reasons.js';
import { shellOperands } from '../../messaging/util/shell-word.js';
import { isRetryable, QuorateError, type WireError } from '../../messaging/wire/errors.js';
import { isResumable, type OperationView } from '../../messaging/wire/schemas/operations.js';
import { capital } from './format.js';
import { operationTitle } from './workflow-names.js';

/** How long a failed operation stays among the reasons. */
export const operationFailedMs = 3_600_000;

/** Only the `newest` operation is considered, so a failed operation is reported only if no later one was started. */
export function withOperation(
  reasons: readonly Reason[],
  newest: OperationView | undefined,
  now: number,
): readonly Reason[] {
  const own = newest === undefined ? null : reasonOf(newest, now, reasons);
  if (newest === undefined || own === null) return reasons;
  const others = newest.finishedAt === null ? reasons.map((each) => during(newest, each)) : reasons;
  return worstFirst([...others, own]);
}

function reasonOf(operation: OperationView, now: number, present: readonly Reason[]): Reason | null {
  const { id, requestedBy, finishedAt, error } = operation;
  const about = { node: null, operation: id };
  const title = capital(operationTitle(operation));
  if (finishedAt === null) {
    const node = awaitedRestart(operation);
    const sentence =
      node === null
        ? `${title}, requested by ${requestedBy}, is running.`
        : `${title} is waiting for ${restarterOf(operation)} to restart ${node}.`;
    // Show what the operation is waiting for, because it may be waiting for the operator.
    const activity = activityOf(operation);
    const remedy = activity === null ? 'Watch it.' : `Current step: ${activity}`;
    return { ...about, code: 'operation-running', level: 'info', sentence, remedy };
  }
  if (operation.state !== 'failed' || now - finishedAt > operationFailedMs) return null;
  const sentence = `${title} failed${error === null ? '.' : `: ${error.message}`}`;
  const remedy = remedyAfterFailure(operation, present);
  return { ...about, code: 'operation-failed', level: 'warn', sentence, remedy, resumable: isResumable(operation) };
}

/** The error of a failed operation. The usual remedy of a passing fault is a retry, which only returns this record again. */
export function advisedErrorOf(operation: OperationView): WireError | null {
  const { error } = operation;
  if (error === null || !isRetryable(QuorateError.fromWire(error))) return error;
  return { ...error, remedy: remedyAfterFailure(operation, []) };
}

/** The remedy in the record was written at the time of the failure, and the cause may have been repaired since. */
function remedyAfterFailure(operation: OperationView, present: readonly Reason[]): string {
  if (!isResumable(operation))
    return `Its record says which steps were done: \`quorate operations watch ${shellOperands(operation.id)}\`.`;
  const resume = `\`quorate operations resume ${shellOperands(operation.id)}\` checks the present state, and continues it.`;
  if (present.some(({ code }) => code === routeLostCode)) return `Repair the lost route first. Then ${resume}`;
  // The member that is replaced need not answer.
  const joiner = joinerOf(operation);
  const needed = joiner === undefined ? controllersOf(operation) : [joiner];
  const silent = present.find(({ code, node }) => code === 'member-silent' && needed.includes(node));
  if (silent === undefined) return joiner === undefined ? resume : `If ${joiner} runs, ${resume}`;
  return `${silent.node} still does not answer. ${joiner === undefined ? '' : 'Start it. Then '}${resume}`;
}

/** Describes the running step; null between two steps. The text may begin with an id, so its case must not be changed. */
function activityOf({ steps, verifications }: OperationView): string | null {
  const step = [...steps, ...verifications].find(({ state }) => state === 'running');
  return step === undefined ? null : step.detail || step.title;
}

/** Reasons that an operation can cause on the controllers that it affects, and that clear when it ends. */
const passing: ReadonlySet<string> = new Set([
  ...['member-silent', 'status-missing', 'out-of-contact', 'waits-to-join', 'removed-runs', 'stranger'],
  ...['takes-snapshot', 'lags'],
]);
const aboutTheNumber: ReadonlySet<string> = new Set(['single-voter', 'even-voters']);
const changesTheNumber: ReadonlySet<string> = new Set(['join', 'remove', 'replace', 'promote', 'demote']);

function controllersOf({ parameters }: OperationView): readonly unknown[] {
  const given: Readonly<Record<string, unknown>> = parameters;
  return [given['node'], given['with'], given['to']];
}

/**
 * Replaces the remedy of a reason that the running operation has caused. For example, a member is silent while it is
 * upgraded, and the operator must not be advised to remove it.
 */
function during(operation: OperationView, reason: Reason): Reason {
  const { parameters } = operation;
  const concerns = reason.node !== null && controllersOf(operation).includes(reason.node);
  const isItsWork =
    (concerns && passing.has(reason.code)) ||
    (aboutTheNumber.has(reason.code) && changesTheNumber.has(parameters.workflow));
  if (!isItsWork) return reason;
  if (reason.code === 'member-silent' && reason.node === joinerOf(operation))
    return {
      ...reason,
      remedy: `An operation (${parameters.workflow}) is waiting for it. ${silentJoinerRemedy(operation, reason.node)}`,
    };
  return {
    ...reason,
    remedy: `${capital(operationTitle(operation))} is running: ${activityOf(operation) ?? 'watch it.'}`,
  };
}
