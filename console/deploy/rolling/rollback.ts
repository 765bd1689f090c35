/** Takes hosts back to their previous package. It needs only ssh, and protects the quorum as long as there is one. */
import { QuorateError, toQuorateError } from '../../../messaging/errors.js';
import { fail, ok } from '../../../messaging/finding.js';
import { configurationOf } from '../../../messaging/health/members.js';
import { hostsOfMembers } from '../../../messaging/health/places.js';
import type { Finding } from '../../../messaging/schemas/operations.js';
import type { NodeStatus } from '../../../messaging/schemas/status.js';
import { pollLast } from '../../../messaging/util/poll.js';
import { inOrder } from '../../../messaging/util/words.js';
import { type HostsPlan, withKnownHosts } from '../../admin/auth/plan-file.js';
import { readCluster } from '../../admin/cluster-view.js';
import { quorumFinding, withAcceptedDowntime } from '../quorum-check.js';
import type { Previous, RemoteHost } from '../remote-host.js';
import { isBusy } from '../reservation.js';
import { inRollingOrder } from './checks.js';
import {
  abandonedOperation,
  type ClusterSession,
  cancelOperation,
  inOperation,
  type Members,
  observeMembers,
  planRestart,
} from './restart.js';
import { idsOf, isFailed, type Progress, refuseFailed } from './run.js';

export interface RollbackFacts extends Previous {
  readonly id: string;
  readonly isPending: boolean;
}

export const goesBack = ({ isPending, isKept }: RollbackFacts): boolean => isPending || isKept;

/** Decides whether the hosts that were reached may go back. Pure. */
export function rollbackFinding(hosts: readonly RollbackFacts[]): Finding {
  const check = 'can-roll-back';
  const needs = Math.max(0, ...hosts.map((host) => host.needs ?? 0));
  const unable = hosts.find(({ isKept, protocol }) => isKept && protocol.max < needs);
  if (unable !== undefined)
    return fail(
      check,
      `version ${unable.version} on ${unable.id} cannot read the data, which uses features of protocol version ${needs}`,
      'To return to that version, create a new cluster from an earlier snapshot; see docs/guides/upgrades.md.',
    );
  // Without a host that holds the gates, one may rise at any moment, or be in a log that is not applied yet.
  if (!hosts.some(({ isPending }) => isPending))
    return fail(
      check,
      'no host that was reached has an upgrade that can be rolled back: it is final, or was rolled back already',
      'To install an older version, give its package to `quorate deploy upgrade`, which checks that it can read the data.',
    );
  const broken = hosts.find((host) => goesBack(host) && host.problem !== '');
  if (broken !== undefined)
    return fail(
      check,
      `${broken.id} would not start with version ${broken.version}: ${broken.problem}`,
      'Correct that file on the host, and run the same command again.',
    );
  return ok(check, 'the upgrade is not final');
}

/** Judges the restart of `id`. Hosts in `due` that are down go back before it, so they count as healthy. Pure. */
export function restartFinding(
  id: string,
  due: readonly string[],
  members: Members | null,
  acceptsDowntime: boolean,
): Finding {
  if (members === null || !isVoting(id, members)) return ok('quorum-without-it', `no write depends on ${id}`);
  const finding = quorumFinding(id, members.configuration, [...members.healthy, ...due], false);
  return withAcceptedDowntime(finding, acceptsDowntime);
}

function isVoting(id: string, members: Members | null): boolean {
  return members?.takesWrites === true && members.healthy.includes(id);
}

/** The plan with the members that any controller reports, which needs no quorum. */
export async function withPresentMembers({ client, cluster }: ClusterSession, plan: HostsPlan): Promise<HostsPlan> {
  const known = configurationOf((await readCluster(client, cluster)).facts);
  return known === null ? plan : planOfMembers(plan, known.by.status);
}

/** Leaves out every host that is no member, because a member may have its address now. Pure. */
export function planOfMembers(plan: HostsPlan, status: Pick<NodeStatus, 'host' | 'addresses' | 'members'>): HostsPlan {
  if (status.members.length === 0) return plan;
  const members = hostsOfMembers(status);
  return withKnownHosts(plan, { entries: [], members, isRevoked: (id) => !members.has(id) });
}

export interface Rollback {
  /** All hosts that this command has locked. */
  readonly hosts: readonly RemoteHost[];
  /** Runs `work` on a new connection to the cluster. */
  withCluster<Result>(work: (session: ClusterSession) => Promise<Result>): Promise<Result>;
  readonly acceptsDowntime: boolean;
  readonly progress: Progress;
  readonly signal: AbortSignal;
}

/** The cluster may be broken, so no wait for it is longer than this. */
export const clusterPatienceMs = 30_000;
/** An election must not be mistaken for the loss of the quorum. */
const electionMaxMs = 5_000;

/** Resolves to the last state that was seen, or to null if NATS did not answer. */
function awaitMembers(
  { withCluster, signal }: Rollback,
  isReached: (members: Members | null) => boolean,
  timeoutMs = clusterPatienceMs,
): Promise<Members | null> {
  return pollLast(() => withCluster(observeMembers).catch(() => null), isReached, {
    timeoutMs,
    everyMs: 300,
    signal,
  });
}

export function settledMembers(run: Rollback): Promise<Members | null> {
  return awaitMembers(run, (now) => now?.takesWrites === true, electionMaxMs);
}

/** Resolves to the state of the cluster afterwards, or to null if it does not answer. */
export async function rollBack(run: Rollback, due: readonly RemoteHost[]): Promise<Members | null> {
  const { progress } = run;
  // An interrupted final step may have released some hosts.
  for (const host of due) if (!host.facts.isPending) await host.perform('hold_gates');
  let left = due.toSorted((one, other) => Number(other.facts.isUnfinished) - Number(one.facts.isUnfinished));
  let members = await settledMembers(run);
  for (;;) {
    const [host, ...rest] = members === null ? left : inRollingOrder(left, members);
    if (host === undefined) break;
    const waiting = `Waiting for ${host.id}`;
    progress.note(`Taking back ${host.id} on ${host.planned.address}`);
    const refusal = isVoting(host.id, members)
      ? await progress.during(waiting, reserveAndRollBack(run, host))
      : await progress.during(waiting, host.perform('roll_back'));
    if (refusal !== undefined) {
      members = await settledMembers(run);
      if (members?.takesWrites === true && rest.some(({ id }) => !isVoting(id, members))) {
        progress.note(`  ${host.id} is postponed, because another host has failed and goes first`);
        continue;
      }
      refuseFailed([restartFinding(host.id, [], members, run.acceptsDowntime)]);
      progress.warn(`${host.id} restarts without a reservation: ${refusal}`);
      await progress.during(waiting, host.perform('roll_back'));
    }
    members = await awaitReturn(run, host, members?.takesWrites === true || rest.length === 0);
    // The next host may fail in the same way.
    if (rest.length > 0 && members?.takesWrites === true && !areServing([host.id], members) && !run.acceptsDowntime)
      throw new QuorateError('timeout', `${host.id} has not rejoined the cluster`, {
        remedy: `${restartAdvice([host])} To continue without it, give --accept-downtime.`,
      });
    left = rest;
  }
  if (members?.takesWrites === true) members = await awaitMembers(run, (now) => areServing(idsOf(due), now));
  if (members?.takesWrites === true)
    await run.withCluster((session) => cancelAbandoned(run, session)).catch(() => undefined);
  return members;
}

export function restartAdvice(hosts: readonly RemoteHost[]): string {
  const addresses = inOrder(hosts.map(({ planned }) => planned.address));
  return `Check \`quorate status\`, read \`journalctl --unit quorate-controller\` on ${addresses}, and restart that unit when you have corrected the cause.`;
}

async function awaitReturn(run: Rollback, { id }: RemoteHost, expectsQuorum: boolean): Promise<Members | null> {
  const { progress } = run;
  const isSettled = (now: Members | null): boolean =>
    areServing([id], now) || !(expectsQuorum || now?.takesWrites === true);
  const members = await progress.during('Waiting for the cluster', awaitMembers(run, isSettled));
  const started = `${id} runs its previous package`;
  if (areServing([id], members)) progress.done(started, members?.sentence);
  else progress.note(`  ${started}, but does not serve yet`);
  return members;
}

export function areServing(ids: readonly string[], members: Members | null): boolean {
  return (
    members?.takesWrites === true &&
    ids.every((id) => members.healthy.includes(id) && !members.withoutNats.includes(id))
  );
}

async function cancelAbandoned({ hosts }: Rollback, session: ClusterSession): Promise<void> {
  const abandoned = await abandonedOperation(session, idsOf(hosts));
  if (abandoned !== undefined) await cancelOperation(session, abandoned);
}

/**
 * Resolves to the reason if the cluster grants no reservation, which may come from the fault that is to be repaired. The
 * host is then unchanged. @throws QuorateError if another operation is running
 */
async function reserveAndRollBack(run: Rollback, host: RemoteHost): Promise<string | undefined> {
  let restart: Promise<void> | undefined;
  let isOccupied = false;
  try {
    await run.withCluster(async (session) => {
      await cancelAbandoned(run, session);
      const plan = await planRestart(session, host.id, true);
      const busy = plan.findings.filter((each) => each.check === 'no-operation-running' && isFailed(each));
      isOccupied = busy.length > 0 && (await abandonedOperation(session, idsOf(session.hosts))) === undefined;
      refuseFailed([...busy, ...plan.findings]);
      await inOperation(session, plan, async () => {
        // A full disk shows only at a write, which may have been the reservation itself.
        refuseFailed([restartFinding(host.id, [], await observeMembers(session), run.acceptsDowntime)]);
        restart = host.perform('roll_back');
        await restart;
      });
    });
  } catch (error) {
    run.signal.throwIfAborted();
    if ((isOccupied || isBusy(error)) && !run.acceptsDowntime) throw error;
    if (restart === undefined) return toQuorateError(error).message;
  }
  await restart;
  return undefined;
}
