/** The last step of an upgrade, after which feature gates rise and there is no way back. It can be repeated. */

import { pollLast, pollUntil } from '../../../messaging/util/poll.js';
import { inOrder } from '../../../messaging/util/words.js';
import { ignoring, QuorateError } from '../../../messaging/wire/errors.js';
import { featureGateNames, understandsGate } from '../../../messaging/wire/feature-gates.js';
import { newRequestId } from '../../../messaging/wire/identifiers.js';
import { readCluster } from '../../session/cluster-view.js';
import type { RemoteHost } from '../remote/remote-host.js';
import { type ClusterSession, type Members, readMembers } from './restart.js';
import { idsOf } from './run.js';

/** Returns what speaks against the new version, given the cluster when its probation began and now, or null. Pure. */
export function probationProblem(ids: readonly string[], first: Members, now: Members): string | null {
  const unhealthy = ids.find((id) => !now.healthy.includes(id));
  if (unhealthy !== undefined) return `${unhealthy} is not healthy`;
  if (now.withoutNats.length > 0) return `the NATS server on the host of ${now.withoutNats[0]} is not usable`;
  const versions = new Set(ids.flatMap((id) => now.statuses.get(id)?.version ?? []));
  if (versions.size > 1) return `the members run different versions, ${inOrder([...versions])}`;
  const restarted = ids.find((id) => now.statuses.get(id)?.incarnation !== first.statuses.get(id)?.incarnation);
  if (restarted !== undefined) return `${restarted} has restarted`;
  return now.takesWrites ? null : 'the cluster accepts no writes';
}

/**
 * Proves that the cluster can commit, without changing anything: it deletes an entity that does not exist, which only the state
 * machine can refuse. `gate-closed` is accepted too, because a cluster without the baseline of gates refuses every change until
 * the upgrade is final.
 */
async function commitProbe({ client, signal }: ClusterSession): Promise<void> {
  await client
    .request('model.delete', { kind: 'service', id: newRequestId() }, { signal })
    .catch(ignoring('not-found', 'gate-closed'));
}

/** Watches the cluster for `durationMs`, and writes to it. @throws QuorateError */
export async function passProbation(session: ClusterSession, durationMs: number): Promise<void> {
  const ids = idsOf(session.hosts);
  const first = await readMembers(session, ids);
  const look = async (): Promise<string | undefined> => {
    await commitProbe(session);
    return probationProblem(ids, first, await readMembers(session, ids)) ?? undefined;
  };
  const problem =
    probationProblem(ids, first, first) ??
    (await pollUntil(look, { timeoutMs: durationMs, everyMs: 1_000, signal: session.signal }));
  if (problem !== undefined) throw new QuorateError('check-failed', problem, { remedy: 'Check `quorate status`.' });
}

/** No gate rises before the last host is released, so every package is kept until then. */
export async function makeFinal(session: ClusterSession, hosts: readonly RemoteHost[]): Promise<void> {
  for (const host of hosts) await host.perform('release_gates');
  const waiting = await pollLast(
    () => membersWaiting(session),
    ({ length }) => length === 0,
    { ...session, everyMs: 200 },
  );
  if (waiting.length > 0)
    throw new QuorateError('timeout', `the new features are not enabled on ${inOrder(waiting)}`, {
      remedy: 'They are enabled when all members run, and no operation does. Check `quorate status`.',
    });
  for (const host of hosts) await host.perform('discard_previous');
}

async function membersWaiting({ client, cluster, hosts }: ClusterSession): Promise<readonly string[]> {
  const { nodes } = (await readCluster(client, cluster)).facts;
  return idsOf(hosts).filter((id) => {
    const status = nodes.get(id)?.status;
    if (status === undefined || status.upgradePending === true) return true;
    return featureGateNames.some((gate) => understandsGate(status.protocol, gate) && !status.gates.includes(gate));
  });
}
