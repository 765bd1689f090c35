/** The tour kills the first controller to show a failover, but on a busy machine another one often wins the election. */
import type { ClusterProcesses } from '../../messaging/testing/cluster-processes.js';
import { pollUntil } from '../../messaging/util/poll.js';
import { newRequestId } from '../../messaging/wire/identifiers.js';

const requestPrefix = 'demo-';
const attempts = { timeoutMs: 10_000, everyMs: 250 };

/** Transfers the leadership to `id`, unless the operator has stopped it or has run any operation. Never rejects. */
export async function makeLeader(
  { api }: Pick<ClusterProcesses, 'api'>,
  id: string,
  signal: AbortSignal,
): Promise<void> {
  const isSettled = async (): Promise<boolean> => {
    const { raft } = await api.request('status.get', {}, { node: id, retry: false });
    const { operations } = await api.request('operation.list', {}, { signal });
    if (raft === null || operations.some((each) => !each.id.startsWith(requestPrefix))) return true;
    if (operations.some(({ finishedAt }) => finishedAt === null)) return false;
    if (raft.role === 'leader') return true;
    // A check may refuse it until the cluster has settled.
    await api
      .request(
        'operation.start',
        { workflow: 'transfer', to: id },
        { requestId: requestPrefix + newRequestId(), signal },
      )
      .catch(() => undefined);
    return false;
  };
  await pollUntil(isSettled, { ...attempts, signal }).catch(() => undefined);
}
