/** Takes hosts back to their previous package. It needs only ssh, and protects the quorum as long as there may be one. */

import { configurationOf } from '../../../messaging/rules/health/judge/members.js';
import { statusesOf } from '../../../messaging/rules/health/judge/places.js';
import { type PollClock, pollLast } from '../../../messaging/util/poll.js';
import { inOrder } from '../../../messaging/util/words.js';
import { QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import type { HostsPlan } from '../../auth/folder/plan-file.js';
import { type ClusterView, factsOf, readCluster, viewOf } from '../../session/cluster-view.js';
import { isBusy } from '../host/reservation.js';
import type { RemoteHost } from '../remote/remote-host.js';
import { inRollingOrder } from './checks.js';
import {
  abandonedOperation,
  type ClusterSession,
  cancelOperation,
  inOperation,
  isStandalone,
  membersIn,
  planRestart,
} from './restart.js';
import { areServing, type Observed, planOfMembers, restartFinding, voteOf } from './rollback-checks.js';
import { idsOf, isFailed, type Progress, refuseFailed } from './run.js';

type Host = Pick<RemoteHost, 'id' | 'planned' | 'facts' | 'perform' | 'observe'>;

export interface HostRollback {
  readonly cluster: string;
  readonly plan: HostsPlan;
  /** All hosts that this command has locked. */
  readonly hosts: readonly Host[];
  /** Runs `work` on a new connection to the cluster. */
  withCluster<Result>(work: (session: ClusterSession) => Promise<Result>): Promise<Result>;
  readonly acceptsDowntime: boolean;
  readonly progress: Progress;
  readonly signal: AbortSignal;
  readonly clock?: PollClock;
}

/** The cluster may be broken, so no wait for it is longer than this. */
export const clusterPatienceMs = 30_000;
/** An election must not be mistaken for the loss of the quorum. */
const electionMaxMs = 5_000;

function viewThroughNats({ withCluster, cluster }: HostRollback): Promise<ClusterView | 'unknown'> {
  return withCluster(({ client }) => readCluster(client, cluster)).catch(() => 'unknown' as const);
}

/** The plan with the members that any controller reports, which needs no quorum. */
export async function withPresentMembers(run: HostRollback): Promise<HostsPlan> {
  const view = await viewThroughNats(run);
  const known = view === 'unknown' ? null : configurationOf(view.facts);
  return known === null ? run.plan : planOfMembers(run.plan, known.by.status);
}

/** Asks the hosts too, unless NATS shows a working cluster. This machine may reach only ssh, or only an isolated server. */
async function observe(run: HostRollback): Promise<Observed> {
  const { cluster, plan, hosts } = run;
  const planned = idsOf(plan.hosts);
  const view = await viewThroughNats(run);
  if (view !== 'unknown' && view.health.takesWrites === true)
    return { ...membersIn(view, plan.hosts), planned, stopped: [], asked: [] };
  const results = await Promise.all(hosts.map(async (host) => ({ id: host.id, answer: await host.observe() })));
  const answers = results.flatMap(({ id, answer }) => (answer === 'unknown' ? [] : { id, ...answer }));
  const asked = answers.flatMap(({ id, statuses }) => (statuses === 'unknown' ? [] : { id, statuses }));
  const heard = [...(view === 'unknown' ? [] : statusesOf(view.facts)), ...asked.flatMap(({ statuses }) => statuses)];
  const latestLast = heard.toSorted((one, other) => one.at - other.at);
  const stopped = idsOf(answers.filter(({ isRunning }) => !isRunning));
  return { ...membersIn(viewOf(factsOf(latestLast, cluster)), plan.hosts), planned, stopped, asked: idsOf(asked) };
}

/** Resolves to the last state that was seen. A look can be slow, so there are at least two. */
async function awaitMembers(
  run: HostRollback,
  isReached: (seen: Observed) => boolean,
  timeoutMs = clusterPatienceMs,
): Promise<Observed> {
  const first = await observe(run);
  return isReached(first) ? first : pollLast(() => observe(run), isReached, { ...run, timeoutMs, everyMs: 300 });
}

export function settledMembers(run: HostRollback): Promise<Observed> {
  return awaitMembers(run, ({ takesWrites }) => takesWrites, electionMaxMs);
}

/** Resolves to the state of the cluster afterwards. */
export async function rollBack(run: HostRollback, due: readonly Host[]): Promise<Observed> {
  const { progress } = run;
  // An interrupted final step may have released some hosts.
  for (const host of due) if (!host.facts.isPending) await host.perform('hold_gates');
  let left = due.toSorted((one, other) => Number(other.facts.isUnfinished) - Number(one.facts.isUnfinished));
  let seen = await settledMembers(run);
  for (;;) {
    const [host, ...rest] = inRollingOrder(left, seen);
    if (host === undefined) break;
    const waiting = `Waiting for ${host.id}`;
    progress.note(`Taking back ${host.id} on ${host.planned.address}`);
    const reserved =
      voteOf(host.id, seen) === 'voting' && !isStandalone(seen, host.id)
        ? await progress.during(waiting, reserveAndRollBack(run, host))
        : null;
    if (reserved !== 'done') {
      if (reserved !== null) seen = await settledMembers(run);
      if (voteOf(host.id, seen) === 'voting' && rest.some(({ id }) => voteOf(id, seen) === 'idle')) {
        progress.note(`  ${host.id} is postponed, because another host has failed and goes first`);
        continue;
      }
      refuseFailed([restartFinding(host.id, [], seen, run.acceptsDowntime)]);
      if (reserved !== null) progress.warn(`${host.id} restarts without a reservation: ${reserved.message}`);
      await progress.during(waiting, host.perform('roll_back'));
    }
    seen = await awaitReturn(run, host, seen.takesWrites || rest.length === 0);
    // The next host may fail in the same way.
    if (rest.length > 0 && seen.takesWrites && !areServing([host.id], seen) && !run.acceptsDowntime)
      throw new QuorateError('timeout', `${host.id} has not rejoined the cluster`, {
        remedy: `${restartAdvice([host])} To continue without it, give --accept-downtime.`,
      });
    left = rest;
  }
  if (seen.takesWrites) seen = await awaitMembers(run, (now) => areServing(idsOf(due), now));
  // If this fails, the operation ends with its lease.
  if (seen.takesWrites) await run.withCluster((session) => cancelAbandoned(run, session)).catch(() => undefined);
  return seen;
}

export function restartAdvice(hosts: readonly Host[]): string {
  const addresses = inOrder(hosts.map(({ planned }) => planned.address));
  return `Check \`quorate status\`, read \`journalctl --unit quorate-controller\` on ${addresses}, and restart that unit when you have corrected the cause.`;
}

async function awaitReturn(run: HostRollback, { id }: Host, expectsQuorum: boolean): Promise<Observed> {
  const { progress } = run;
  const isSettled = (now: Observed): boolean => areServing([id], now) || !(expectsQuorum || now.takesWrites);
  const seen = await progress.during('Waiting for the cluster', awaitMembers(run, isSettled));
  const started = `${id} runs its previous package`;
  if (areServing([id], seen)) progress.done(started, seen.sentence);
  else progress.note(`  ${started}, but does not serve yet`);
  return seen;
}

async function cancelAbandoned({ hosts }: HostRollback, session: ClusterSession): Promise<void> {
  const abandoned = await abandonedOperation(session, idsOf(hosts));
  if (abandoned !== undefined) await cancelOperation(session, abandoned);
}

/**
 * Resolves to the reason if the cluster grants no reservation, which may come from the fault that is to be repaired. The
 * host is then unchanged. @throws QuorateError if another operation is running
 */
async function reserveAndRollBack(run: HostRollback, host: Host): Promise<'done' | QuorateError> {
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
        // A member may fail at a write, which may have been the reservation itself.
        refuseFailed([restartFinding(host.id, [], await observe(run), run.acceptsDowntime)]);
        restart = host.perform('roll_back');
        await restart;
      });
    });
  } catch (error) {
    run.signal.throwIfAborted();
    if ((isOccupied || isBusy(error)) && !run.acceptsDowntime) throw error;
    if (restart === undefined) return toQuorateError(error);
  }
  await restart;
  return 'done';
}
