/**
 * Takes a key from a controller as an operation of the cluster. The leader runs the checks, keeps other operations away, and
 * verifies the effect. This process revokes the key when the leader has reached that step, because only it has the signing key.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { ApiClient } from '../../messaging/api-client.js';
import { QuorateError, toQuorateError } from '../../messaging/errors.js';
import type { FeatureGate } from '../../messaging/feature-gates.js';
import {
  type KeyParameters,
  type KeyReport,
  keyReportSentenceMax,
  type OperationPlan,
  type OperationView,
  revokeStepName,
} from '../../messaging/schemas/operations.js';
import { shellOperands } from '../../messaging/text/shell-word.js';
import { type Access, flagsOf, withControllers } from './access.js';
import { isQuorumHeard } from './controller-checks.js';
import type { ControllerFacts } from './controllers.js';
import { type Applied, testedSentence } from './effect.js';

const keysGate: FeatureGate = 'key-operations';
const reportEveryMs = 100;
/** Long enough for several elections. */
const leaderMaxMs = 20_000;

/** The leader's plan, or the reason why the cluster cannot run the operation. An error: it could, but no leader has answered. */
export async function planKeyOperation(
  access: Access,
  parameters: KeyParameters,
  { statuses }: ControllerFacts,
): Promise<OperationPlan | string | QuorateError> {
  const members = statuses.filter(({ state }) => state === 'member' || state === 'standalone');
  if (members.length === 0) return 'no member of a cluster answers';
  if (!members.some(({ gates }) => gates.includes(keysGate))) return `the feature ${keysGate} is not enabled yet`;
  // With a quorum, the request waits for an election. Without one, that would only delay an emergency.
  if (members.every(({ state }) => state === 'member') && !isQuorumHeard(members)) return 'too few voters answer';
  const plan = await withControllers(access, (client) => client.request('operation.plan', parameters));
  const isForbidden = plan instanceof QuorateError && plan.code === 'nats-refused';
  return isForbidden ? `NATS does not permit it before \`quorate auth push${flagsOf(access).dirAndNats}\`` : plan;
}

export interface KeyWork<Result extends Applied> {
  readonly parameters: KeyParameters;
  /** User and machine, for the record. */
  readonly origin: string;
  readonly signal: AbortSignal;
  /** Must use the access that it is given. */
  readonly revoke: (access: Access) => Promise<Result>;
  readonly show: (operation: OperationView) => void;
}

/**
 * Resolves when the operation has ended. If a server may still accept the key, the operation has failed, and the result says so.
 * Resolves to an error if nothing was changed. @throws QuorateError for a failure after the revocation began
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

/** Resolves when the key may be revoked. */
async function start(client: ApiClient, work: KeyWork<Applied>): Promise<OperationView> {
  const started = await client.request('key.start', work.parameters, { signal: work.signal });
  // An interrupted process ends soon, and other operations should not wait until the leader notices its silence.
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

/** A process that was suspended may continue after its operation has failed, and after another voter has lost its key. */
async function refuseIfEnded(client: ApiClient, { node }: KeyParameters, id: string): Promise<void> {
  const operation = await client.request('key.report', { id, report: working }).catch(toQuorateError);
  if (operation instanceof QuorateError) throw notStarted(node, operation);
  if (isRevoking(operation)) return;
  throw new QuorateError(
    'operation-failed',
    `the key of ${node} is still valid: the operation ${id} has ended meanwhile`,
    {
      remedy: 'Run the command again, so that the checks are repeated.',
    },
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
      result.seen === true ? 'refused' : 'unconfirmed',
      testedSentence(result) || result.reload.sentence,
    );
  } catch (error) {
    report = error === work.signal.reason ? interrupted : reportOf('failed', toQuorateError(error).message);
    await following;
    throw error;
  }
  const ended = await following;
  if (result.seen !== true) return result;
  if (ended instanceof QuorateError) throw unfinished(work.parameters.node, ready.id, ended);
  if (ended.state !== 'done') throw errorOf(ended);
  return result;
}

/** Repeats the report until the operation has ended or reached the goal. */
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
