/** The recommended deployment in the simulator: one NATS server beside each controller, with routers and commands on each. */
import { join } from 'node:path';
import { OtherServers } from '../../../../console/client/leader-search/other-servers.js';
import { LeaderTracker } from '../../../../console/client/leader-search/search.js';
import { readWholeCluster } from '../../../../console/session/cluster-view.js';
import type { Session } from '../../../../console/session/session.js';
import { createApiClient } from '../../../../messaging/clients/api/client.js';
import {
  connectRouterWith,
  type RouterClient,
  type RouterOptions,
} from '../../../../messaging/clients/router/client.js';
import type { NatsConnection } from '../../../../messaging/nats/connection.js';
import type { Health } from '../../../../messaging/rules/health/judge/judge.js';
import { subjectsOf } from '../../../../messaging/wire/subjects.js';
import type { BusConnection } from '../fleet/bus.js';
import { Fleet } from '../fleet/fleet.js';
import type { Machine } from '../fleet/machine.js';
import { NatsServers } from '../fleet/nats-servers.js';
import { clusterName, type Site } from '../fleet/site.js';
import { SimulatedProcess } from '../fleet/virtual-time.js';
import { type Front, frontAddress } from './fronts.js';

export interface MeshRouter {
  readonly client: RouterClient;
  readonly isReleased: boolean;
  readonly connections: readonly BusConnection[];
  /** The codes that it has logged. */
  readonly logged: readonly unknown[];
}

const commandMaxMs = 10_000;

export class Mesh {
  /** Its own clients reach every server, and so can set any situation up. */
  readonly fleet: Fleet;
  readonly machines: readonly Machine[];
  readonly servers: readonly string[];
  readonly routers: MeshRouter[] = [];
  /** The time of each login of a router. */
  readonly logins: number[] = [];
  /** If set, routers and commands know only this address. */
  front: Front | undefined;
  readonly #lookup = async () => this.front?.ips ?? [];
  readonly #nats = new NatsServers();

  constructor(site: Site, size: number) {
    this.fleet = new Fleet(site);
    this.machines = this.fleet.machines.slice(0, size);
    this.servers = this.machines.map((machine) => (machine.server = `${machine.id}.test:4222`));
    site.bus.routes.servers = this.servers;
    for (const server of this.servers) this.#nats.start(server, site.bus);
  }

  get leader(): Machine | undefined {
    return this.machines.find(({ facts }) => facts?.status.raft?.role === 'leader');
  }

  async found(leader: number, priority = 0): Promise<void> {
    const { fleet, machines } = this;
    fleet.allow('cluster', 'timeline');
    for (const [at, machine] of machines.entries())
      machine.start({
        bootstrapExpect: machines.length,
        advertise: [`nats://${this.front ? frontAddress : machine.server}`],
        backup: undefined,
        priority: at === leader ? priority : 0,
      });
    await fleet.clients.write();
    await fleet.wait(8, 8);
    if (this.leader !== machines[leader]) await fleet.run({ workflow: 'transfer', to: machines[leader]?.id ?? null });
  }

  /** The router learns the other servers from the list of controllers. */
  async addRouter(server: string, options: Partial<RouterOptions> = {}, connect = connectRouterWith): Promise<void> {
    const { time, directory, trace, violate } = this.fleet.site;
    const id = `m${this.routers.length + 1}`;
    const owner = new SimulatedProcess((error) => violate('router ends', `${id}: ${String(error)}`));
    const connections: BusConnection[] = [];
    const logged: unknown[] = [];
    const open: Parameters<typeof connect>[0] = async (dialled, pin) => {
      const servers = this.front ? [this.front.pick(pin?.ip)] : dialled.servers;
      const connection = this.#nats.connect({ ...dialled, servers }, owner);
      this.front?.carry(connection);
      connections.push(connection);
      this.logins.push(time.now);
      return connection.asNats;
    };
    const log: RouterOptions['log'] = (level, message, fields) => {
      logged.push(fields?.['code']);
      trace?.(`${id} ${level} ${message}`);
    };
    const settings = {
      cluster: clusterName,
      id,
      servers: [this.front ? frontAddress : server],
      dataDirectory: join(directory, id),
      log,
      ...options,
    };
    const client = await time.within(owner, () => connect(Object.assign(open, { lookup: this.#lookup }), settings));
    this.routers.push({ client, connections, logged, isReleased: connect !== connectRouterWith });
  }

  /** Runs a command that lists all servers, and connects to `server` first. */
  async command<T>(server: string, work: (session: Session) => Promise<T>): Promise<T> {
    const inbox = subjectsOf(clusterName).inbox('operator', 'olga');
    const { front } = this;
    const open = (at: string) => {
      const own = this.fleet.site.bus.connect({ owner: undefined, inbox, server: at });
      own.info.server_id = at;
      front?.carry(own);
      return own;
    };
    const clientOf = (connection: NatsConnection) =>
      createApiClient({ connection, cluster: clusterName, from: 'olga', timeoutMs: commandMaxMs });
    const own = open(server);
    const connection = own.asNats;
    const others = new OtherServers({
      from: connection,
      addresses: () => (front ? [frontAddress] : this.servers),
      lookup: this.#lookup,
      clientOf,
      open: async (other) => open(front?.pick(other.pin?.ip) ?? other.server).asNats,
      redial: (target) => {
        own.server = own.info.server_id = front?.pick(target.pin?.ip, own) ?? target.server;
        return own.reconnect();
      },
    });
    const search = new LeaderTracker({ client: clientOf(connection), timeoutMs: commandMaxMs, others });
    try {
      return await work({ client: search.client, connection });
    } finally {
      search.close();
      await connection.close();
    }
  }

  async healthAt(server: string): Promise<Health> {
    return (await this.command(server, (session) => readWholeCluster(session, clusterName))).health;
  }

  close(): void {
    for (const machine of this.fleet.machines) machine.abandon();
  }
}
