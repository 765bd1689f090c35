/**
 * Adds unfinished operations to the reasons of the cluster's health, and removes advice that would disturb them. Used by the
 * console and by `quorate status`.
 */
import { worstFirst } from '../../messaging/health/judge.js';
import type { Reason } from '../../messaging/health/reasons.js';
import { isResumable, type OperationView } from '../../messaging/schemas/operations.js';
import { operationFailedMs } from '../state/limits.js';
import { capital } from './format.js';
import { operationTitle } from './workflow-names.js';

/** `newest`: a failed operation is only reported if no later one was started. */
export function withOperation(
  reasons: readonly Reason[],
  newest: OperationView | undefined,
  now: number,
): readonly Reason[] {
  const own = newest === undefined ? null : reasonOf(newest, now);
  if (newest === undefined || own === null) return reasons;
  const others = newest.finishedAt === null ? reasons.map((each) => during(newest, own, each)) : reasons;
  return worstFirst([...others, own]);
}

function reasonOf(operation: OperationView, now: number): Reason | null {
  const { id, requestedBy, finishedAt, error } = operation;
  const about = { node: null, operation: id };
  const title = capital(operationTitle(operation));
  if (finishedAt === null) {
    const step = [...operation.steps, ...operation.verifications].find(({ state: at }) => at === 'running');
    const sentence = `${title}, requested by ${requestedBy}, is running.`;
    // Shows what the operation is waiting for, because that may be the operator.
    const waitsFor = step === undefined ? 'Watch it.' : step.detail === '' ? step.title : step.detail;
    const beginsWithId = [...controllersOf(operation), operation.runner].some((node) =>
      waitsFor.startsWith(`${node} `),
    );
    const remedy = beginsWithId ? waitsFor : capital(waitsFor);
    return { ...about, code: 'operation-running', level: 'info', sentence, remedy };
  }
  if (operation.state !== 'failed' || now - finishedAt > operationFailedMs) return null;
  const sentence = `${title} failed${error === null ? '.' : `: ${error.message}`}`;
  const remedy = error?.remedy ?? 'See its record.';
  return { ...about, code: 'operation-failed', level: 'warn', sentence, remedy, resumable: isResumable(operation) };
}

/** Reasons that an operation can cause on its controllers, and that disappear with it. */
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

/** A member is silent while it is upgraded, so do not advise removing it. */
function during(operation: OperationView, own: Reason, reason: Reason): Reason {
  const { parameters } = operation;
  const concerns = reason.node !== null && controllersOf(operation).includes(reason.node);
  const isItsWork =
    (concerns && passing.has(reason.code)) ||
    (aboutTheNumber.has(reason.code) && changesTheNumber.has(parameters.workflow));
  if (!isItsWork) return reason;
  return { ...reason, remedy: `${capital(operationTitle(operation))} is running: ${own.remedy}` };
}
