/** Keeps the list of the NATS servers that the cluster should have, and the state of each. */

import { addressOf } from '../../../../messaging/nats/address.js';
import type { Inspection } from '../../../../messaging/nats/probes/server-inspector.js';
import { dayMs } from '../../../../messaging/util/time-units.js';
import type { NatsServerStatus } from '../../../../messaging/wire/schemas/hosts.js';

/** A server that no setting names is missed for this long. */
export const discoveredKeptMs = dayMs;
export const serversMax = 32;

export interface KnownServers {
  /** The servers that must run, with the controller's own first. */
  readonly expected: readonly string[];
  /** Further addresses, which the connected server announces. Null if `expected` is known to be complete. */
  readonly announced: readonly string[] | null;
  /** The server that the controller is connected to, and the peers that it announces. Null during an outage. */
  readonly connected: Inspection | null;
}

export class NatsServerList {
  readonly #inspect: (server: string) => Promise<Inspection>;
  /** The last answer from each address. */
  readonly #answers = new Map<string, { readonly name: string | undefined; readonly atMs: number }>();

  /** The addresses that have led to several running servers. */
  readonly #balancers = new Set<string>();

  constructor(inspect: (server: string) => Promise<Inspection>) {
    this.#inspect = inspect;
  }

  async look({ expected, announced, connected }: KnownServers, nowMs: number): Promise<NatsServerStatus[]> {
    const required = new Set(expected.map(addressOf));
    const remembered = announced === null ? [] : [...announced, ...this.#answers.keys()];
    const servers = [...Map.groupBy([...expected, ...remembered], addressOf)].slice(0, serversMax);
    const found = await Promise.all(servers.map(([address, [server = address]]) => this.#inspect(server)));
    // A connection that was opened while its server was starting may never learn of the routes, so prefer the probe.
    const probed = found.find(({ status }) => status.state === 'up' && status.name === connected?.status.name);
    const current = connected && { ...connected, peers: probed?.peers ?? connected.peers };
    const all = this.#withoutBalancers(found).map((each) =>
      this.#remember(each.isMisnamed && announced === null ? misnamed(each) : judged(each, current), nowMs),
    );
    const kept = all.filter((each) => required.has(each.address) || this.#isFurtherServer(each, all, required, nowMs));
    for (const address of this.#answers.keys())
      if (!kept.some((each) => each.address === address)) this.#answers.delete(address);
    return kept.map((each) => (required.has(each.address) ? each : { ...each, discovered: true }));
  }

  /** A balancer is no server of its own, and is left out if its server also answers at another address. */
  #withoutBalancers(found: readonly Inspection[]): readonly Inspection[] {
    return found.filter(({ status: { address, name, state } }) => {
      const answersElsewhere = (wanted: string | undefined): boolean =>
        found.some(
          ({ status }) =>
            status.state === 'up' &&
            status.name === wanted &&
            status.address !== address &&
            !this.#balancers.has(status.address),
        );
      const before = this.#answers.get(address)?.name;
      if (state !== 'up' || !answersElsewhere(name)) return true;
      if (before !== name && answersElsewhere(before)) this.#balancers.add(address);
      return !this.#balancers.has(address);
    });
  }

  #remember(status: NatsServerStatus, atMs: number): NatsServerStatus {
    if (status.state === 'down') return { ...status, name: this.#answers.get(status.address)?.name };
    this.#answers.set(status.address, { name: status.name, atMs });
    return status;
  }

  /** Whether an announced address has recently answered, and is not just another or a former address of a listed server. */
  #isFurtherServer(
    server: NatsServerStatus,
    all: readonly NatsServerStatus[],
    required: ReadonlySet<string>,
    nowMs: number,
  ): boolean {
    const answer = this.#answers.get(server.address);
    if (answer === undefined || nowMs - answer.atMs > discoveredKeptMs) return false;
    const aliases = all.filter(({ name }) => name === server.name);
    return server === (aliases.find(({ address, state }) => required.has(address) || state === 'up') ?? aliases[0]);
  }
}

/** Clients of a deployment check the planned address. The server's name is left out, because another may have taken it. */
const misnamed = ({ status }: Inspection): NatsServerStatus => ({
  ...status,
  name: undefined,
  state: 'untrusted',
  misnamed: true,
});

function judged({ status, peers }: Inspection, connected: Inspection | null): NatsServerStatus {
  if (connected === null) return status;
  // A server at its limit of connections may turn the probe away, but still serves this controller.
  if (status.state === 'down' && status.address === connected.status.address) return connected.status;
  // A server announces its own address first, and then those of the servers to which it has a route. With
  // `no_advertise`, routes cannot be judged.
  const isIsolated =
    status.state === 'up' &&
    status.name !== connected.status.name &&
    status.cluster === connected.status.cluster &&
    peers.length + connected.peers.length > 0 &&
    !connected.peers.includes(peers[0] ?? '') &&
    !peers.includes(connected.peers[0] ?? '');
  return isIsolated ? { ...status, state: 'isolated' } : status;
}
