/** A real router client in a process that can be killed or cut off. A subclass attaches the router's program. */

import { join } from 'node:path';
import { connectRouterWith, type RouterClient } from '../../../../messaging/clients/router/client.js';
import type { RouterLog } from '../../../../messaging/clients/router/index.js';
import { addressOf } from '../../../../messaging/nats/address.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { BusConnection } from './bus.js';
import { clusterName, type Site } from './site.js';
import { SimulatedProcess } from './virtual-time.js';

type Options = Partial<Parameters<typeof connectRouterWith>[1]>;

interface Incarnation {
  readonly process: SimulatedProcess;
  readonly connections: BusConnection[];
  readonly client: Promise<RouterClient>;
}

export abstract class RouterProcess {
  readonly id: string;
  protected readonly site: Site;
  protected readonly dataDirectory: string;
  protected readonly log: RouterLog = (level, message) => this.site.trace?.(`${this.id} ${level} ${message}`);
  readonly #options: Options;
  #incarnation: Incarnation | undefined;
  #isConnected = true;

  constructor(site: Site, id: string, options: Options) {
    this.id = id;
    this.site = site;
    this.dataDirectory = join(site.directory, id);
    this.#options = { scope: site.random.pick(['own', 'whole']), ...options };
  }

  protected abstract attach(client: RouterClient): void;

  get isReachable(): boolean {
    return this.#incarnation !== undefined && this.#isConnected;
  }

  async start(): Promise<void> {
    if (this.#incarnation !== undefined) return;
    const { time, bus, violate } = this.site;
    const process = new SimulatedProcess((error) => violate('router ends', `${this.id}: ${String(error)}`));
    const connections: BusConnection[] = [];
    const open: Parameters<typeof connectRouterWith>[0] = async ({ inbox = '', servers }) => {
      if (!this.#isConnected) throw new QuorateError('nats-unreachable');
      const server = servers.map(addressOf).find((each) => bus.routes.servers.includes(each));
      if (server === undefined && bus.routes.servers.length > 0) throw new QuorateError('nats-unreachable');
      const connection = bus.connect({ owner: process, inbox, server });
      connections.push(connection);
      return connection.asNats;
    };
    const client = time.within(process, async () => {
      const connected = await connectRouterWith(open, {
        cluster: clusterName,
        id: this.id,
        servers: bus.routes.servers.length > 0 ? bus.routes.servers : ['nats://localhost'],
        dataDirectory: this.dataDirectory,
        log: this.log,
        ...this.#options,
      });
      this.attach(connected);
      return connected;
    });
    this.#incarnation = { process, connections, client };
    await client;
  }

  async stop(): Promise<void> {
    await (await this.#incarnation?.client)?.close();
    this.kill();
  }

  kill(): void {
    if (this.#incarnation === undefined) return;
    this.#incarnation.process.isAlive = false;
    for (const connection of this.#incarnation.connections) void connection.close();
    this.#incarnation = undefined;
  }

  setConnected(isConnected: boolean): void {
    this.#isConnected = isConnected;
    for (const connection of this.#incarnation?.connections ?? []) connection.setUp(isConnected);
  }
}
