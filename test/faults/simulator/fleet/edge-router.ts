/** A real router client whose program runs a config, for the episodes with staged rollouts. It can be killed. */
import { join } from 'node:path';
import { QuorateError } from '../../../../messaging/errors.js';
import { supportedVersions } from '../../../../messaging/protocol.js';
import { connectRouterWith, type RouterClient } from '../../../../messaging/router/client.js';
import type { BusConnection } from './bus.js';
import { clusterName, type Site } from './site.js';
import { SimulatedProcess } from './virtual-time.js';

export const configType = 'edge.v1';

export interface EdgeData {
  readonly revision: string;
  /** How the data harms a router. `unhealthy later` passes the first health checks. */
  readonly flaw?: 'rejected' | 'unhealthy' | 'unhealthy later';
}

/**
 * How the program gets its config. The other two are the ways of releases without `onConfig`: `onApply` reports what it
 * has applied, and `events` reports nothing.
 */
export type Program = 'onConfig' | 'onApply' | 'events';

/** The newest protocol version of a release without `onConfig`. */
const olderProtocol = { min: supportedVersions.min, max: 7 };
const healthIntervalMs = 200;
const healthyForMs = 500;

interface Incarnation {
  readonly process: SimulatedProcess;
  readonly connections: BusConnection[];
  readonly client: Promise<RouterClient>;
}

export class EdgeRouter {
  readonly id: string;
  readonly program: Program;
  /** The id of the config that the router refers to. */
  readonly config: string;
  /** Called whenever the program is given data, even if it then rejects it. */
  onOffer: (data: EdgeData) => void = () => undefined;
  /** The data that the program runs, and since when. */
  running: { readonly data: EdgeData; readonly sinceMs: number } | undefined;
  readonly #site: Site;
  readonly #scope: 'own' | 'whole';
  #incarnation: Incarnation | undefined;
  #isConnected = true;

  constructor(site: Site, id: string, program: Program, config: string) {
    this.#site = site;
    this.#scope = site.random.pick(['own', 'whole']);
    this.id = id;
    this.program = program;
    this.config = config;
  }

  async start(): Promise<void> {
    if (this.#incarnation !== undefined) return;
    const { time, bus, directory, trace, violate } = this.#site;
    const process = new SimulatedProcess((error) => violate('router ends', `${this.id}: ${String(error)}`));
    const connections: BusConnection[] = [];
    const open: Parameters<typeof connectRouterWith>[0] = async ({ inbox = '' }) => {
      if (!this.#isConnected) throw new QuorateError('nats-unreachable');
      const connection = bus.connect({ owner: process, inbox });
      connections.push(connection);
      return connection.asNats;
    };
    const client = time.within(process, async () => {
      const connected = await connectRouterWith(open, {
        cluster: clusterName,
        id: this.id,
        servers: ['nats://localhost'],
        dataDirectory: join(directory, this.id),
        scope: this.#scope,
        ...(this.program !== 'onConfig' && { protocol: olderProtocol }),
        log: (level, message) => trace?.(`${this.id} ${level} ${message}`),
      });
      this.#runProgram(connected);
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
    this.running = undefined;
  }

  setConnected(isConnected: boolean): void {
    this.#isConnected = isConnected;
    for (const connection of this.#incarnation?.connections ?? []) connection.setUp(isConnected);
  }

  #runProgram(client: RouterClient): void {
    const read = () => client.config<EdgeData>(configType);
    if (this.program === 'events') client.on('change', () => this.#apply(read(), () => false));
    else if (this.program === 'onApply')
      client.onApply(({ entity }) => {
        if (entity.id === this.config || entity.id === this.id) this.#apply(read(), ({ flaw }) => flaw !== undefined);
      });
    else
      client.onConfig<EdgeData>(configType, {
        apply: (data) => this.#apply(data, ({ flaw }) => flaw === 'rejected'),
        health: () => this.#isHealthy(),
        healthIntervalMs,
      });
  }

  #apply(data: EdgeData | undefined, rejects: (data: EdgeData) => boolean): void {
    if (data === undefined) {
      this.running = undefined;
      return;
    }
    this.onOffer(data);
    if (rejects(data)) throw new Error('the data has a flaw');
    if (data.revision === this.running?.data.revision) return;
    this.#site.trace?.(`${this.id} runs the ${data.revision} data`);
    this.running = { data, sinceMs: this.#site.time.now };
  }

  #isHealthy(): boolean {
    if (this.running?.data.flaw === undefined) return true;
    return this.running.data.flaw === 'unhealthy later' && this.#site.time.now - this.running.sinceMs < healthyForMs;
  }
}
