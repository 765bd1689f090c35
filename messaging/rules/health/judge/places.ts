/** Finds the machine of a controller or NATS server, also of one that is down. */

import { hostOf } from '../../../nats/address.js';
import type { Place } from '../../../wire/schemas/hosts.js';
import type { NodeStatus } from '../../../wire/schemas/status.js';
import type { ClusterFacts } from './members.js';

export function statusesOf({ nodes }: Pick<ClusterFacts, 'nodes'>): readonly NodeStatus[] {
  return [...nodes.values()].map(({ status }) => status);
}

/** The place of any controller that `quorate deploy` has set up, which shows the platform of the cluster. */
export function deploymentOf(facts: ClusterFacts): Place | undefined {
  return statusesOf(facts).find(({ host }) => host?.platform !== undefined)?.host;
}

/**
 * The NATS server of each member, by its id; null unless the status is from a deployed host. Such a host advertises its
 * own server first, unless `node.advertise` is set. The members' addresses are replicated, so they survive restarts.
 */
export function serversOfMembers({
  host,
  addresses,
  members,
}: Pick<NodeStatus, 'host' | 'addresses' | 'members'>): ReadonlyMap<string, string> | null {
  if (host?.platform !== 'systemd' || hostOf(addresses[0] ?? '') !== host.name) return null;
  return new Map(members.flatMap(({ id, addresses: [own] }) => (own === undefined ? [] : [[id, own] as const])));
}

/** The host of every member, by its id; undefined if its address is unknown. */
export function hostsOfMembers(
  status: Pick<NodeStatus, 'host' | 'addresses' | 'members'>,
): ReadonlyMap<string, string | undefined> {
  const servers = serversOfMembers(status);
  const hostOfMember = (id: string) => (servers?.has(id) ? hostOf(servers.get(id) ?? '') : undefined);
  return new Map(status.members.map(({ id }) => [id, hostOfMember(id)]));
}

/** Where a controller runs, according to its own status or to those of the others. Null if that is unknown. */
export function placeAmong(statuses: readonly NodeStatus[], id: string): Place | null {
  const place = machineOf(statuses, id);
  return place !== null && statuses.some(({ uninstalled }) => uninstalled?.includes(id))
    ? { ...place, isUninstalled: true }
    : place;
}

function machineOf(statuses: readonly NodeStatus[], id: string): Place | null {
  const own = statuses.find(({ node }) => node === id)?.host;
  if (own !== undefined) return own;
  for (const status of statuses) {
    const { platform, namespace } = status.host ?? {};
    if (platform === 'kubernetes') return { name: id, platform, namespace };
    const server = serversOfMembers(status)?.get(id);
    if (server !== undefined) return { name: hostOf(server), platform };
  }
  return null;
}

export function placeOf(facts: Pick<ClusterFacts, 'nodes'>, id: string): Place | null {
  return placeAmong(statusesOf(facts), id);
}

/** Where the NATS server with this address runs. The address of a pod begins with its name. */
export function placeOfServer(facts: ClusterFacts, address: string): Place {
  const { platform, namespace } = deploymentOf(facts) ?? {};
  const host = hostOf(address);
  const uninstalled = statusesOf(facts).flatMap((status) => status.uninstalled ?? []);
  const place = uninstalled.map((id) => placeOf(facts, id)).find((each) => each?.name === host);
  return place ?? { name: platform === 'kubernetes' ? host.replace(/\..*/, '') : host, platform, namespace };
}
