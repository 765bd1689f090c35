/** The folder's copy of the register of hosts, and how its lists of servers and leaf nodes follow that copy. Pure. */
import { mergeHosts } from '../../../messaging/rules/registers/host-register.js';
import type { HostEntry } from '../../../messaging/wire/schemas/hosts.js';
import type { Deployment, Leaf } from './deployment.js';
import { plainHost } from './host.js';
import { entriesOf, withLinks } from './key-entries.js';

export function leafEntry({ name, host, port, routers, folder, stateFolder, createdAt }: Leaf): HostEntry {
  return { kind: 'leaf', name, revision: createdAt, address: host, leaf: { port, routers, folder, stateFolder } };
}

export function serverEntry(host: string, revision = 0): HostEntry {
  return { kind: 'server', name: plainHost(host), revision, address: plainHost(host) };
}

/** Changes the servers of a deployment without a plan. Only the difference is recorded, because the folder may be old. */
export function withServers(held: Deployment, wanted: readonly string[], now: number): Deployment {
  const { hostRegister = [] } = held;
  const revision = Math.max(now, ...hostRegister.map((each) => each.revision + 1));
  const before = held.hosts.map(plainHost);
  const after = wanted.map(plainHost);
  const changes = [
    ...after.filter((host) => !before.includes(host)).map((host) => serverEntry(host, revision)),
    ...before.filter((host) => !after.includes(host)).map((name): HostEntry => ({ kind: 'server', name, revision })),
  ];
  return { ...held, hosts: [...wanted], hostRegister: mergeHosts(hostRegister, changes) };
}

export function withHostEntries(held: Deployment, added: readonly HostEntry[]): Deployment {
  const hostRegister = mergeHosts(added, [...(held.hostRegister ?? []), ...(held.leaves ?? []).map(leafEntry)]);
  const servers = mergeHosts(
    held.hosts.map((host) => serverEntry(host)),
    hostRegister,
  );
  const hosts = servers.flatMap(({ kind, address }) => (kind === 'server' ? (address ?? []) : []));
  const leaves = hostRegister.flatMap(({ name, address: host, leaf, revision: createdAt }) =>
    leaf === undefined || host === undefined ? [] : { ...leaf, name, host, createdAt },
  );
  return {
    ...held,
    hostRegister,
    hosts: hosts.length > 0 ? hosts : held.hosts,
    leaves: withLinks(leaves, entriesOf(held)),
  };
}
