/**
 * Revokes a controller's key as an operation of the cluster. The leader runs the checks, blocks other operations, and
 * verifies the effect. The revocation itself is done by this process when the operation reaches that step, because only
 * this process has the signing key.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { shellOperands } from '../../../messaging/util/shell-word.js';
import { QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import type { FeatureGate } from '../../../messaging/wire/feature-gates.js';
import {
  type KeyParameters,
  type KeyReport,
  keyReportSentenceMax,
  type OperationPlan,
  type OperationView,
  revokeStepName,
} from '../../../messaging/wire/schemas/operations.js';
import { type Access, flagsOf, withControllers } from '../access.js';
import { type Applied, isConfirmed, testedSentence } from '../effect.js';
import { isQuorumHeard } from './controller-checks.js';
import type { ControllerFacts } from './controllers.js';

const keysGate: FeatureGate = 'key-operations';
const reportEveryMs = 100;
/** Timeout of a request to the leader. It is long enough to outlast several elections. */
const leaderMaxMs = 20_000;

/**
 * Asks the leader to plan the operation. Returns the plan, or a string that explains why the cluster cannot run the
 * operation, or an error if the cluster could run it but no leader answered.
 */
export async function planKeyOperation(
  access: Access,
  parameters: KeyParameters,
  { statuses }: ControllerFacts,
): Promise<OperationPlan | string | QuorateError> {
  const members = statuses.filter(({ state }) => state === 'member' || state === 'standalone');
  if (members.length === 0) return 'no member of a cluster answers';
  // A key must be revocable at any time, also while the cluster cannot record the operation.
  if (!members.some(({ gates }) => gates.includes(keysGate))) return `the feature ${keysGate} is not enabled yet`;
  // If a quorum answers, the request below waits for an election. Without a quorum, waiting would only delay an
  // emergency revocation.
  if (members.every(({ state }) => state === 'member') && !isQuorumHeard(members)) return 'too few voters answer';
  const plan = await withControllers(access, (client) => client.request('operation.plan', parameters));
  const isForbidden = plan instanceof QuorateError && plan.code === 'nats-refused';
  return isForbidden ? `NATS does not permit it before \`quorate auth push${flagsOf(access).dirAndNats}\`` : plan;
}

export interface KeyWork<Result extends Applied> {
  readonly parameters: KeyParameters;
  /** The user and machine that started the operation, which are stored in its record. */
  readonly origin: string;
  readonly signal: AbortSignal;
  /** Revokes the key. It must use the `access` that is passed to it, which carries the `beforeRevoking` check. */
  readonly revoke: (access: Access) => Promise<Result>;
  readonly show: (operation: OperationView) => void;
}

/**
 * Runs the operation, and resolves when it has ended. If a server may still accept the key, the operation has failed,
 * which the result shows. If nothing was changed, the error is returned instead of thrown.
 * @throws QuorateError for a failure after the revocation began
 */
export async function runKeyOperation<Result extends Applied>(
  access: Access,
  work: KeyWork<Result>,
): Promise<{ readonly result: Result; readonly operation: string } | QuorateError> {
  const run = async (client: ApiClient) => {
    const ready = await start(client, work);
    const [finished] = await Promise.allSettled([finish(client, access, work, ready)]);
    return { finished, operation: ready.id };
  };
  const ran = await withControllers(access, run, { origin: work.origin, timeoutMs: leaderMaxMs });
  if (ran instanceof QuorateError) return notStarted(work.parameters.node, ran);
  if (ran.finished.status === 'rejected') throw ran.finished.reason;
  return { result: ran.finished.value, operation: ran.operation };
}

const working: KeyReport = { state: 'working', sentence: '' };
const interrupted: KeyReport = { state: 'failed', sentence: 'the command was interrupted before it revoked anything' };

const isRevoking = ({ steps }: OperationView): boolean =>
  steps.some(({ step, state }) => step === revokeStepName && state === 'running');

/** Starts the operation, and resolves when it has reached the step in which the key may be revoked. */
async function start(client: ApiClient, work: KeyWork<Applied>): Promise<OperationView> {
  const started = await client.request('key.start', work.parameters, { signal: work.signal });
  // Report an interruption before this process exits, so that other operations need not wait until the leader notices
  // that the reports have stopped.
  const operation = await follow(
    client,
    work,
    started,
    () => (work.signal.aborted ? interrupted : working),
    isRevoking,
  );
  if (operation.finishedAt !== null) throw errorOf(operation);
  return operation;
}

/**
 * Throws unless the operation is still in its revocation step. A suspended process may resume after its operation has
 * failed and another voter's key has been revoked.
 */
async function refuseIfEnded(client: ApiClient, { node }: KeyParameters, id: string): Promise<void> {
  const operation = await client.request('key.report', { id, report: working }).catch(toQuorateError);
  if (operation instanceof QuorateError) throw notStarted(node, operation);
  if (isRevoking(operation)) return;
  throw new QuorateError(
    'operation-failed',
    `the key of ${node} is still valid: the operation ${id} has already ended`,
    'Run the command again, so that the checks are repeated.',
  );
}

async function finish<Result extends Applied>(
  client: ApiClient,
  access: Access,
  work: KeyWork<Result>,
  ready: OperationView,
): Promise<Result> {
  let report = working;
  const following = follow(
    client,
    work,
    ready,
    () => report,
    () => false,
  ).catch(toQuorateError);
  let result: Result;
  try {
    work.signal.throwIfAborted();
    result = await work.revoke({ ...access, beforeRevoking: () => refuseIfEnded(client, work.parameters, ready.id) });
    report = reportOf(
      isConfirmed(result) ? 'refused' : 'unconfirmed',
      result.doubt ?? (testedSentence(result) || result.reload.sentence),
    );
  } catch (error) {
    report = error === work.signal.reason ? interrupted : reportOf('failed', toQuorateError(error).message);
    await following;
    throw error;
  }
  const ended = await following;
  if (!isConfirmed(result)) return result;
  if (ended instanceof QuorateError) throw unfinished(work.parameters.node, ready.id, ended);
  if (ended.state !== 'done') throw errorOf(ended);
  return result;
}

/** Sends the current report to the leader repeatedly, until the operation has ended or `isAtGoal` returns true. */
async function follow(
  client: ApiClient,
  { show }: KeyWork<Applied>,
  first: OperationView,
  present: () => KeyReport,
  isAtGoal: (operation: OperationView) => boolean,
): Promise<OperationView> {
  for (;;) {
    const operation = await client.request('key.report', { id: first.id, report: present() });
    show(operation);
    if (operation.finishedAt !== null || isAtGoal(operation)) return operation;
    await sleep(reportEveryMs);
  }
}

function reportOf(state: KeyReport['state'], sentence: string): KeyReport {
  return { state, sentence: sentence.slice(0, keyReportSentenceMax) };
}

function errorOf({ id, state, error }: OperationView): QuorateError {
  if (error !== null) return QuorateError.fromWire(error);
  return new QuorateError('operation-failed', `the operation ${id} was ${state}; nothing was changed`, {
    remedy: `See who did that: \`quorate operations show ${shellOperands(id)}\`.`,
  });
}

function notStarted(node: string, error: unknown): QuorateError {
  const cause = toQuorateError(error);
  if (cause.code === 'check-failed' || cause.code === 'operation-failed') return cause;
  return new QuorateError('operation-failed', `the key of ${node} is still valid: ${cause.message}`, {
    remedy: 'Check `quorate status`, and run the command again. Without a quorum, it works without an operation.',
    cause,
  });
}

function unfinished(node: string, id: string, cause: QuorateError): QuorateError {
  return new QuorateError(
    'operation-failed',
    `the key of ${node} is revoked, but the operation ${id} cannot end: ${cause.message}`,
    {
      remedy:
        'Check `quorate status`: the cluster may have lost its quorum. The operation ends when there is a leader.',
      cause,
    },
  );
}
