/** Restarts one member inside an `upgrade` operation, and waits for evidence that the cluster has recovered. */

import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { hostOf } from '../../../messaging/nats/address.js';
import { configurationOf } from '../../../messaging/rules/health/judge/members.js';
import { natsServersOf } from '../../../messaging/rules/health/judge/nats-servers.js';
import { inabilityOf } from '../../../messaging/rules/health/judge/voters.js';
import { pollLast, retryWhile } from '../../../messaging/util/poll.js';
import { shellOperands } from '../../../messaging/util/shell-word.js';
import { inOrder } from '../../../messaging/util/words.js';
import { ignoring, QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import { isDrivenByDeploy, isHostReservation, newReservationId } from '../../../messaging/wire/identifiers.js';
import type { OperationPlan, OperationView } from '../../../messaging/wire/schemas/operations.js';
import { reservationRenewalMs } from '../../../messaging/wire/schemas/reservation.js';
import type { ConfigurationView, NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { plainHost } from '../../auth/folder/host.js';
import type { PlannedHost } from '../../auth/folder/plan-file.js';
import { isFinished } from '../../presentation/operation.js';
import { type ClusterView, readCluster } from '../../session/cluster-view.js';

export interface ClusterSession {
  readonly client: ApiClient;
  readonly cluster: string;
  readonly hosts: readonly PlannedHost[];
  readonly signal: AbortSignal;
  /** The limit of each wait. */
  readonly timeoutMs: number;
}

type MemberStatus = Pick<NodeStatus, 'incarnation' | 'version' | 'gates' | 'upgradePending'> &
  Partial<Pick<NodeStatus, 'raft' | 'operation' | 'state'>>;

export interface Members {
  /** The members that answer, and acknowledge the leader's entries, or the standalone controller. */
  readonly healthy: readonly string[];
  /** The members on whose host the NATS server is reported as unusable. */
  readonly withoutNats: readonly string[];
  /** Those of `withoutNats` whose server runs, but has no valid certificate. */
  readonly untrusted: readonly string[];
  readonly leader: string | undefined;
  readonly configuration?: ConfigurationView | undefined;
  readonly statuses: ReadonlyMap<string, MemberStatus>;
  /** True only if that was observed. */
  readonly takesWrites: boolean;
  readonly sentence: string;
}

/** A standalone controller has no quorum to protect, so it restarts without an operation. */
export const isStandalone = ({ statuses }: Members, id: string): boolean => statuses.get(id)?.state === 'standalone';

const lookEveryMs = 200;
/** How long a check may fail for a transient reason, such as an election or a late answer. */
const settleMaxMs = 5_000;
/** A controller that fails right after its start must not count as healthy. */
const healthyLooksMin = 3;

export async function observeMembers({ client, cluster, hosts }: ClusterSession): Promise<Members> {
  return membersIn(await readCluster(client, cluster), hosts);
}

export function membersIn({ rows, health, facts }: ClusterView, hosts: readonly PlannedHost[]) {
  const healthy = rows.filter(
    ({ record, progress, leads }) =>
      record?.status.state === 'standalone' ||
      (record?.status.state === 'member' && inabilityOf({ progress, leads, status: record.status }) === null),
  );
  const unusable = natsServersOf(facts).filter(({ state }) => state !== 'up');
  const membersAt = (servers: typeof unusable): readonly string[] =>
    hosts
      .filter((host) => servers.some(({ address }) => plainHost(hostOf(address)) === host.address))
      .map(({ id }) => id);
  return {
    withoutNats: membersAt(unusable),
    untrusted: membersAt(unusable.filter(({ state }) => state === 'untrusted')),
    healthy: healthy.map(({ id }) => id),
    leader: rows.find(({ leads }) => leads)?.id,
    configuration: configurationOf(facts)?.configuration,
    statuses: new Map([...facts.nodes].map(([id, { status }]) => [id, status])),
    takesWrites: health.takesWrites === true,
    sentence: health.sentence,
  } satisfies Members;
}

/** Reads the state of the members, and gives the `expected` ones a moment to be healthy. */
export function readMembers(session: ClusterSession, expected: readonly string[]): Promise<Members> {
  return pollLast(
    () => observeMembers(session),
    ({ healthy, withoutNats }) => expected.every((id) => healthy.includes(id) && !withoutNats.includes(id)),
    { timeoutMs: settleMaxMs, everyMs: lookEveryMs, signal: session.signal },
  );
}

export function planRestart(
  { client, signal }: ClusterSession,
  node: string,
  restartOnly: boolean,
): Promise<OperationPlan> {
  const parameters = { workflow: 'upgrade', node, from: null, ...(restartOnly ? { restartOnly } : {}) } as const;
  return pollLast(
    () => client.request('operation.plan', parameters, { signal }),
    ({ mayRun }) => mayRun,
    { timeoutMs: settleMaxMs, everyMs: 1_000, signal },
  );
}

/** Finds the operation of an interrupted command. That command has ended, because this one has locked its host. */
export async function abandonedOperation(
  { client }: ClusterSession,
  locked: readonly string[],
): Promise<string | undefined> {
  const { operations } = await client.request('operation.list', {});
  const running = operations.find((each) => !isFinished(each) && isDrivenByDeploy(each) && !isHostReservation(each.id));
  if (running === undefined || !('node' in running.parameters)) return undefined;
  return locked.includes(String(running.parameters.node)) ? running.id : undefined;
}

function awaitOperation(session: ClusterSession, id: string, isReached = isFinished): Promise<OperationView> {
  return pollLast(
    () => session.client.request('operation.get', { id }),
    (operation) => isFinished(operation) || isReached(operation),
    { ...session, everyMs: lookEveryMs },
  );
}

export async function cancelOperation(session: ClusterSession, id: string): Promise<void> {
  await session.client.request('operation.cancel', { id }).catch(ignoring('not-cancellable'));
  await awaitOperation(session, id);
}

const awaitsRestart = ({ state, cancellation, steps }: OperationView): boolean =>
  state === 'running' &&
  cancellation === undefined &&
  steps.some(({ step, state: reached }) => step === 'restart' && reached === 'running');

/** Calls `restart` when the operation has moved the leadership away, and waits for the operation's verifications. */
export async function inOperation(
  session: ClusterSession,
  { parameters }: OperationPlan,
  restart: () => Promise<void>,
): Promise<void> {
  const { client, signal } = session;
  const id = newReservationId('operator');
  const renew = () =>
    client.request('key.report', { id, report: { state: 'working', sentence: '' } }).catch(() => undefined);
  const renewal = setInterval(renew, reservationRenewalMs);
  try {
    await retryWhile(
      () => client.request('operation.start', parameters, { requestId: id, signal }),
      (error) => toQuorateError(error).code === 'check-failed',
      { timeoutMs: settleMaxMs, everyMs: 1_000, signal },
    );
    const begun = await awaitOperation(session, id, awaitsRestart);
    if (!awaitsRestart(begun)) throw failureOf(begun);
    await restart();
    const ended = await awaitOperation(session, id);
    if (ended.state !== 'done') throw failureOf(ended);
  } catch (error) {
    // A waiting operation would block the replacement of the host. After an interruption, however, the host may still
    // be restarting, and the operation then protects the quorum until its lease ends.
    if (!signal.aborted) await cancelOperation(session, id).catch(() => undefined);
    throw error;
  } finally {
    clearInterval(renewal);
  }
}

function failureOf({ id, state, error, steps, verifications }: OperationView): QuorateError {
  if (error !== null) return QuorateError.fromWire(error);
  const waiting = [...steps, ...verifications].find((step) => step.state === 'running');
  const cause = waiting === undefined ? `is ${state}` : `did not get past its step ${waiting.step} in time`;
  return new QuorateError('operation-failed', `the operation ${id} ${cause}`, {
    remedy: `See its steps: \`quorate operations show ${shellOperands(id)}\`.`,
  });
}

/** Returns what still keeps the cluster from being as healthy as before the restart of `id`, or null. It is pure. */
export function recoveryProblem(before: Members, now: Members, id: string, version: string | undefined): string | null {
  const missing = [...new Set([id, ...before.healthy])].filter((each) => !now.healthy.includes(each));
  if (missing.length > 0) return `${inOrder(missing)} ${missing.length === 1 ? 'is' : 'are'} not healthy`;
  const hadNats = (each: string): boolean => before.healthy.includes(each) && !before.withoutNats.includes(each);
  const cutOff = now.withoutNats.find((each) => each === id || hadNats(each));
  if (cutOff !== undefined) return `the NATS server on the host of ${cutOff} is not usable`;
  const status = now.statuses.get(id);
  if (status?.incarnation === before.statuses.get(id)?.incarnation) return `${id} has not restarted`;
  if (version !== undefined && status?.version !== version)
    return `${id} runs version ${status?.version}, not ${version}`;
  return now.takesWrites ? null : 'the cluster accepts no writes';
}

/** @throws QuorateError `timeout` */
export async function awaitRecovery(
  session: ClusterSession,
  before: Members,
  id: string,
  version?: string,
): Promise<Members> {
  let healthyLooks = 0;
  const isStable = (now: Members): boolean => {
    healthyLooks = recoveryProblem(before, now, id, version) === null ? healthyLooks + 1 : 0;
    return healthyLooks >= healthyLooksMin;
  };
  const last = await pollLast(() => observeMembers(session), isStable, { ...session, everyMs: lookEveryMs });
  if (healthyLooks >= healthyLooksMin) return last;
  const problem = recoveryProblem(before, last, id, version) ?? 'the cluster is not stable';
  throw new QuorateError('timeout', `after ${session.timeoutMs / 1_000} s, ${problem}`, {
    remedy: 'Check `quorate status`, and `journalctl --unit quorate-controller` on the host.',
  });
}
