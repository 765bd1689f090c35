/** One address in front of all NATS servers: a name with an IP address for each, or a balancer. */
import type { BusConnection } from '../fleet/bus.js';

export const frontKinds = ['name', 'round robin', 'least busy'] as const;
export type FrontKind = (typeof frontKinds)[number];
export const frontAddress = 'nats.test:4222';

export class Front {
  readonly #kind: FrontKind;
  readonly #servers: readonly string[];
  readonly #connections = new Set<BusConnection>();
  #turn = 0;

  constructor(kind: FrontKind, servers: readonly string[]) {
    this.#kind = kind;
    this.#servers = servers;
  }

  get ips(): readonly string[] {
    return this.#kind === 'name' ? this.#servers.map((_, at) => `192.0.2.${at}`) : ['192.0.2.100'];
  }

  /** The server of the next connection. `leaving` has just ended. */
  pick(ip?: string, leaving?: BusConnection): string {
    if (this.#kind === 'name') return this.#servers[Math.max(0, this.ips.indexOf(ip ?? ''))] ?? '';
    this.#turn = (this.#turn + 1) % this.#servers.length;
    const open = [...this.#connections].filter((each) => each !== leaving && !each.isClosed());
    const load = (server: string) =>
      this.#kind === 'least busy' ? open.filter((each) => each.server === server).length : 0;
    return [...this.#servers.slice(this.#turn), ...this.#servers].sort((a, b) => load(a) - load(b))[0] ?? '';
  }

  carry(connection: BusConnection): void {
    connection.front = frontAddress;
    Object.assign(connection.info, { cluster: 'mesh' });
    this.#connections.add(connection);
  }
}
