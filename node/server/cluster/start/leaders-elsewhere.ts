/** Before a controller begins a cluster, looks for one that only a lost route between NATS servers hides. */

import { leadsWithQuorum, usualServers } from '../../../../messaging/rules/health/judge/partial-view.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import type { Context } from '../../context/index.js';

/** Returns the leaders that answer through other servers. Any lesser doubt is logged. */
export async function leadersElsewhere({
  viewOtherServers,
  log,
}: Pick<Context, 'viewOtherServers' | 'log'>): Promise<readonly NodeStatus[]> {
  const views = await viewOtherServers?.();
  if (views == null) return [];
  const heard = new Map(views.flatMap(({ statuses }) => statuses).map((status) => [status.node, status]));
  const members = [...heard.values()].filter(({ clusterId }) => clusterId !== null);
  const leaders = members.filter(leadsWithQuorum);
  const serversAsked = views.length + 1;
  if (leaders.length === 0 && (members.length > 0 || serversAsked < usualServers))
    log.warn('cluster-may-exist', 'a cluster of this name may be running behind a lost route', {
      serversAsked,
      members: members.map(({ node }) => node),
    });
  return leaders;
}
