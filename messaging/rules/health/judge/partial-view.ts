/** The view through some of the NATS servers is never taken for the whole. Pure. */

import { inOrder } from '../../../util/words.js';
import type { NodeStatus } from '../../../wire/schemas/status.js';
import type { Reason } from '../word/reason.js';
import { behindLostRoute } from '../word/route-reasons.js';
import { type ClusterFacts, withoutSilent } from './members.js';
import { natsServersOf } from './nats-servers.js';
import { statusesOf } from './places.js';
import { serverOfMember } from './routes.js';

/** The reasons whose advice starts or gives up a controller. */
const aboutSilence = ['no-quorum', 'member-silent', 'no-cluster', 'nobody-heard', 'all-silent'];
/** The reasons that a lost route can cause while all statuses arrive. */
const aboutRaft = ['no-quorum', 'no-leader', 'no-writes', 'writes-stalled', 'out-of-contact', 'not-acknowledging'];

/** Servers that have lost their routes do not announce the others, so a NATS cluster is assumed to have this many. */
export const usualServers = 3;

/** Whether the silent controller `id`, or any if it is null, may run on a server that the observer has not asked. */
export function isViewPartial(facts: ClusterFacts, id: string | null): boolean {
  const { serversViewed = [] } = facts.connection;
  if (serversViewed.length === 0) return false;
  const statuses = statusesOf(facts);
  const server = id === null ? undefined : serverOfMember(statuses, id);
  if (server === undefined) {
    const ofPeers = statuses.flatMap(({ peers = [] }) => peers.flatMap((peer) => peer.server ?? []));
    return (
      serversViewed.length < Math.max(usualServers, natsServersOf(facts).length) ||
      ofPeers.some((each) => !serversViewed.includes(each))
    );
  }
  // A controller that is heard on the same server proves the route to it.
  const heardOn = statusesOf(withoutSilent(facts)).map(({ node }) => serverOfMember(statuses, node));
  return ![...serversViewed, ...heardOn].includes(server);
}

/** For example `one NATS server of several`. */
export const partOfServers = ({ length }: readonly string[] = []): string =>
  length === 1 ? 'one NATS server of several' : `${length} of the NATS servers`;

/** The usual picture of a host that is off: neither the members nor a search have reached its server. */
function isDownForAll(facts: ClusterFacts, id: string): boolean {
  const server = serverOfMember(statusesOf(facts), id);
  return (
    (facts.connection.serversViewed?.length ?? 0) > 1 &&
    natsServersOf(facts).some(({ name, state }) => state === 'down' && [name, undefined].includes(server))
  );
}

/** The members whose Raft messages take other routes than their statuses, from which lost routes are found. */
function scatteredMembers(facts: ClusterFacts): readonly string[] {
  return statusesOf(withoutSilent(facts)).flatMap(({ node, state, nats }) =>
    state === 'member' && nats?.raftServers !== undefined ? node : [],
  );
}

/** With scattered connections, the route that loses a member's statuses may lose its entries too, while heartbeats pass. */
export const mayBeCutOff = (facts: ClusterFacts, id: string): boolean =>
  !withoutSilent(facts).nodes.has(id) && scatteredMembers(facts).length > 0;

export function scatteredReasons(facts: ClusterFacts): readonly Reason[] {
  const ids = scatteredMembers(facts);
  if (ids.length === 0) return [];
  const sentence = `The connections of ${inOrder(ids)} are scattered over several NATS servers, so this is a partial view of the routes.`;
  const remedy = 'Give controllers the addresses of the servers in --nats, and that of a balancer only in --advertise.';
  return [{ code: 'nats-scattered', level: 'info', sentence, remedy, node: null }];
}

/** Says once, before the first advice that depends on it, what the view may lack. */
export function withPartialView(facts: ClusterFacts, reasons: readonly Reason[]): readonly Reason[] {
  const onRaft = scatteredMembers(facts).length > 0 ? reasons.find(({ code }) => aboutRaft.includes(code)) : undefined;
  const first = reasons.find(
    ({ code, node }) =>
      aboutSilence.includes(code) &&
      isViewPartial(facts, node) &&
      (node === null || (behindLostRoute(facts, node) === null && !isDownForAll(facts, node))),
  );
  const caution = `This view is through ${partOfServers(facts.connection.serversViewed)}, so first check the process on its machine.`;
  const routeCaution = 'Scattered connections can hide a lost route, so first run `quorate check nats`.';
  return reasons.map((each) => {
    if (each === first) return { ...each, remedy: `${caution} ${each.remedy}` };
    return each === onRaft ? { ...each, remedy: `${routeCaution} ${each.remedy}` } : each;
  });
}

export const leads = ({ state, raft, supersededBy }: NodeStatus): boolean =>
  supersededBy === undefined && (state === 'standalone' || (state === 'member' && raft?.role === 'leader'));

/** Whether a second leader beside this controller would split the writes. */
export const leadsWithQuorum = (status: NodeStatus): boolean => leads(status) && status.raft?.hasQuorum !== false;
