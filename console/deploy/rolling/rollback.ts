/** Takes hosts back to their previous package. It needs only ssh, and protects the quorum as long as there is one. */
import { toQuorateError } from '../../../messaging/errors.js';
import { fail, ok } from '../../../messaging/finding.js';
import type { Finding } from '../../../messaging/schemas/operations.js';
import { pollLast } from '../../../messaging/util/poll.js';
import type { Previous, RemoteHost } from '../remote-host.js';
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
import { idsOf, type Progress, refuseFailed } from './run.js';

export interface RollbackFacts extends Previous {
  readonly id: string;
  readonly isPending: boolean;
}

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
  return ok(check, 'the upgrade is not final');
}

export interface Rollback {
  /** All hosts that this command has locked. */
  readonly hosts: readonly RemoteHost[];
  /** Runs `work` on a new connection to the cluster. */
  withCluster<Result>(work: (session: ClusterSession) => Promise<Result>): Promise<Result>;
  readonly progress: Progress;
  readonly signal: AbortSignal;
}

/** The cluster may be broken, so no wait for it is longer than this. */
export const clusterPatienceMs = 30_000;

/** Resolves to the last state that was seen, or to null if NATS did not answer. */
function awaitMembers(
  { withCluster, signal }: Rollback,
  isReached: (members: Members | null) => boolean,
): Promise<Members | null> {
  return pollLast(() => withCluster(observeMembers).catch(() => null), isReached, {
    timeoutMs: clusterPatienceMs,
    everyMs: 300,
    signal,
  });
}

/** Resolves to the state of the cluster afterwards, or to null if it does not answer. */
export async function rollBack(run: Rollback, due: readonly RemoteHost[]): Promise<Members | null> {
  const { progress } = run;
  // An interrupted final step may have released some hosts.
  for (const host of due) if (!host.facts.isPending) await host.perform('hold_gates');
  let left = due.toSorted((one, other) => Number(other.facts.isUnfinished) - Number(one.facts.isUnfinished));
  let members = await awaitMembers(run, () => true);
  for (;;) {
    const [host, ...rest] = members === null ? left : inRollingOrder(left, members);
    if (host === undefined) break;
    const hadQuorum = members?.takesWrites === true;
    progress.note(`Taking back ${host.id} on ${host.planned.address}`);
    const isNeeded = hadQuorum && members?.healthy.includes(host.id) === true;
    await progress.during(
      `Waiting for ${host.id}`,
      isNeeded ? reserveAndRollBack(run, host) : host.perform('roll_back'),
    );
    const mustWait = hadQuorum || rest.length === 0;
    const back = idsOf(due.filter((each) => !rest.includes(each)));
    members = await progress.during(
      'Waiting for the cluster',
      awaitMembers(run, (now) => !mustWait || areServing(back, now)),
    );
    progress.done(`${host.id} runs its previous package`, members?.sentence);
    left = rest;
  }
  if (members?.takesWrites === true)
    await run.withCluster((session) => cancelAbandoned(run, session)).catch(() => undefined);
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

/** Only another operation stops the rollback. Any other refusal may come from the fault that it is to repair. */
async function reserveAndRollBack(run: Rollback, host: RemoteHost): Promise<void> {
  let restart: Promise<void> | undefined;
  const restartOnce = (): Promise<void> => {
    restart ??= host.perform('roll_back');
    return restart;
  };
  const others = await run
    .withCluster(async (session) => {
      await cancelAbandoned(run, session);
      const plan = await planRestart(session, host.id, true);
      const busy = plan.findings.filter(({ check, outcome }) => check === 'no-operation-running' && outcome === 'fail');
      if (busy.length > 0 && (await abandonedOperation(session, idsOf(session.hosts))) === undefined) return busy;
      refuseFailed(plan.findings);
      await inOperation(session, plan, restartOnce);
      return [];
    })
    .catch((error: unknown) => {
      run.signal.throwIfAborted();
      if (restart === undefined)
        run.progress.warn(`writes may stop while ${host.id} restarts: ${toQuorateError(error).message}`);
      return [];
    });
  refuseFailed(others);
  await restartOnce();
}
