/** Chooses the member that takes over from a leader that is about to return to its preferred NATS server. Pure. */

import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import type { NodeId, ProgressView } from '../../../raft/index.js';

type Status = Pick<NodeStatus, 'node' | 'priority' | 'nats' | 'natsServers'>;
type Voter = Pick<ProgressView, 'id' | 'match' | 'recentlyActive' | 'full'>;

/** A status names the server of the `service` connection, which is the last to move. */
function isOnPreferredServer({ nats, natsServers }: Status): boolean {
  return nats !== undefined && (nats.name || nats.server) === natsServers?.[0]?.name;
}

/** Returns the most up-to-date healthy voter that will not have to move too. Priority breaks ties. */
export function settledSuccessor(voters: readonly Voter[], statuses: readonly Status[]): NodeId | undefined {
  const candidates = statuses.filter(isOnPreferredServer).flatMap(({ node, priority }) => {
    const voter = voters.find(({ id }) => id === node);
    return voter?.recentlyActive === true && !voter.full ? [{ ...voter, priority }] : [];
  });
  return candidates.toSorted((one, other) => other.match - one.match || other.priority - one.priority)[0]?.id;
}
