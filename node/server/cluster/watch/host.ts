/** Watches the controller's machine and the NATS servers for the status. It opens sockets, so the simulator has none. */
import { statfs } from 'node:fs/promises';
import { hostname } from 'node:os';
import { freeBytesIn } from '../../../../messaging/files/free-space.js';
import { addressOf } from '../../../../messaging/nats/address.js';
import { connect, type NatsConnection, toNatsOptions } from '../../../../messaging/nats/connection.js';
import { announcedBy } from '../../../../messaging/nats/dial/announced.js';
import { ownFirst } from '../../../../messaging/nats/dial/server-order.js';
import { type Inspection, ServerInspector } from '../../../../messaging/nats/probes/server-inspector.js';
import { serversOfMembers } from '../../../../messaging/rules/health/judge/places.js';
import type { NatsServerStatus, Place } from '../../../../messaging/wire/schemas/hosts.js';
import type { Member, NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import type { Clock } from '../../../member/clock.js';
import type { ControllerConfig } from '../../config.js';
import type { UsableServer } from '../../context/index.js';
import { type KnownServers, NatsServerList } from './nats-servers.js';
import { StandingProbes } from './standing-probes.js';

/** The servers are also probed as soon as NATS announces a change. */
const lookEveryMs = 5_000;
const lookEveryMsWhileMissing = 1_500;

export class HostWatch {
  readonly #config: ControllerConfig;
  readonly #clock: Clock;
  readonly #connection: NatsConnection;
  readonly #place: Place;
  readonly #configured: readonly string[];
  readonly #list: NatsServerList;
  readonly #probes: StandingProbes;
  /** What the last look found at each address. */
  #seen = new Map<string, { readonly url: string; readonly id: string | undefined }>();
  #usable: readonly UsableServer[] = [];
  #servers: NatsServerStatus[] | undefined;
  #freeBytes: number | undefined;
  #last = { atMs: Number.NEGATIVE_INFINITY, known: '' };
  #isLooking = false;
  #isConnected = true;

  constructor(config: ControllerConfig, clock: Clock, connection: NatsConnection) {
    this.#config = config;
    this.#clock = clock;
    this.#connection = connection;
    this.#place = config.place ?? { name: hostname() };
    this.#configured = ownFirst(config.nats.servers);
    const inspector = new ServerInspector(config.nats.tls);
    const login = { ...config.nats, name: `quorate ${config.cluster} ${config.nodeId} watch` };
    this.#probes = new StandingProbes({
      clock,
      inspect: (server) => inspector.inspect(server),
      connect: async (server) => connect({ ...toNatsOptions({ ...login, servers: [server] }), reconnect: false }),
    });
    // Only `quorate auth` in operator mode reads the closed connections. Another account may limit the open ones.
    const staysConnected = config.routerSigningKeyFile !== undefined;
    this.#list = new NatsServerList(async (server) => {
      const connected = this.#connected();
      const found = await (staysConnected
        ? this.#probes.inspect(server, connected?.peers ?? [])
        : inspector.inspect(server));
      this.#seen.set(addressOf(server), { url: server, id: found.id });
      return found;
    });
    void this.#followConnection();
    void connection.closed().then(() => this.#probes.keepOnly([]));
  }

  status(): Pick<NodeStatus, 'host' | 'natsServers'> {
    return { host: { ...this.#place, freeBytes: this.#freeBytes }, natsServers: this.#servers };
  }

  usableServers(): readonly UsableServer[] {
    return this.#usable;
  }

  /** Probes the servers and the disk if that is due. Call it about once a second. Never rejects. */
  async look(members: Member[]): Promise<void> {
    if (this.#isLooking) return;
    const known = this.#known(members);
    const now = { atMs: this.#clock.monotonicMs(), known: JSON.stringify(known) };
    const everyMs = this.#servers?.every(({ state }) => state === 'up') ? lookEveryMs : lookEveryMsWhileMissing;
    if (now.known === this.#last.known && now.atMs - this.#last.atMs < everyMs) return;
    this.#last = now;
    this.#isLooking = true;
    const disk = await statfs(this.#config.dataDirectory).catch(() => undefined);
    this.#freeBytes = disk && freeBytesIn(disk);
    this.#seen = new Map();
    this.#servers = await this.#list.look(known, now.atMs);
    this.#usable = this.#servers.flatMap(({ address, state, certificateExpiresAt }) => {
      const seen = this.#seen.get(address);
      return seen === undefined || state === 'down' ? [] : { ...seen, certificateExpiresAt };
    });
    this.#probes.keepOnly(this.#connection.isClosed() ? [] : [...this.#seen.keys()]);
    this.#isLooking = false;
  }

  /** On deployed hosts, the members decide which servers must run: the settings still list hosts that were removed. */
  #known(members: Member[]): KnownServers {
    const { advertise, nats } = this.#config;
    const connected = this.#connected();
    const ofMembers = serversOfMembers({ host: this.#place, addresses: [...advertise], members });
    if (ofMembers !== null)
      return { expected: [...nats.servers.slice(0, 1), ...ofMembers.values()], announced: null, connected };
    const announced = this.#place.platform === 'kubernetes' ? null : (connected?.peers ?? []);
    return { expected: this.#configured, announced, connected };
  }

  async #followConnection(): Promise<void> {
    for await (const { type } of this.#connection.status())
      if (type === 'disconnect' || type === 'reconnect') this.#isConnected = type === 'reconnect';
  }

  #connected(): Inspection | null {
    if (!this.#isConnected) return null;
    const { info } = this.#connection;
    const name = info?.server_name || info?.server_id;
    const status = { address: this.#connection.getServer(), name, cluster: info?.cluster, state: 'up' } as const;
    return { status, peers: announcedBy(this.#connection) };
  }
}
