import { urlOf } from '../../../nats/address.js';
import { type ConnectionOptions, type NatsConnection, NatsEvents } from '../../../nats/connection.js';
import { addServers } from '../../../nats/dial/announced.js';
import { type Pin, serverOf } from '../../../nats/dial/move.js';
import { type Candidate, hangUp, searchServers, type Trial } from '../../../nats/search/trials.js';
import { backoffMs } from '../../../util/backoff.js';
import { toQuorateError } from '../../../wire/errors.js';
import { subjectsOf } from '../../../wire/subjects.js';
import { routerLimits as limits } from '../limits.js';
import { FleetSpread, outageWaitMs, ReconnectSchedule } from './backoff.js';
import { CheckSchedule } from './check-schedule.js';
import type { LinkOptions } from './link-options.js';
import { systemOpener } from './link-options.js';
import { LinkQuality } from './link-quality.js';
import { type Route, routesOf } from './servers.js';

const libraryAttemptsMax = 3;
const silenceCauses = 'the link may be down, or may drop large packets because its MTU is set too high';

interface DialerOptions extends LinkOptions {
  /** Called for each new connection, before it is reported as connected. */
  readonly subscribe: (connection: NatsConnection) => void;
  readonly onDown: () => void;
}

export class Dialer {
  readonly quality: LinkQuality;
  readonly spread: FleetSpread;
  readonly checks: CheckSchedule;
  readonly reconnects: ReconnectSchedule;
  readonly #options: DialerOptions;
  /** Starts the checks of a connection. A trial has its own time limit, and gets none unless the router keeps it. */
  readonly #startChecks = new WeakMap<NatsConnection, () => void>();
  #connection: NatsConnection | null = null;
  #serversInUse: readonly string[] = [];
  #isUp = false;
  #closed = false;
  #cancelWait: () => void = () => {};
  #attempt = 0;
  #firstAttemptAtMs = 0;
  #connectTimeoutMs: number = limits.connectTimeoutMs;
  #connectedAtMs = 0;
  /** Number of the library's attempts to reconnect in this outage. */
  #redials = 0;

  constructor(options: DialerOptions) {
    this.#options = options;
    this.quality = new LinkQuality(options.clock, () => options.handlers.congested?.());
    this.spread = new FleetSpread(options.clock);
    this.checks = new CheckSchedule(options.clock, options.keepaliveMs);
    this.reconnects = new ReconnectSchedule(options.keepaliveMs);
  }

  /** It stays the same while the library reconnects. */
  get connection(): NatsConnection | null {
    return this.#connection;
  }

  /** The URL of the server that the router is connected to; undefined during an outage. */
  get server(): string | undefined {
    const server = this.#isUp && this.#connection && serverOf(this.#connection);
    return server ? urlOf(server, this.#serversInUse) : undefined;
  }

  get isUp(): boolean {
    return this.#isUp;
  }

  get trialTimeoutMs(): number {
    return this.quality.state === undefined ? this.#connectTimeoutMs : limits.slowConnectTimeoutMs;
  }

  start(): void {
    void this.#connect();
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#cancelWait();
    const connection = this.#connection;
    this.#connection = null;
    if (this.#isUp) {
      // If the server hangs, only a check ends the wait.
      this.checks.checkNow();
      await connection?.flush().catch(() => {});
    }
    this.checks.close();
    await connection?.close().catch(() => {});
  }

  /** Shows trial connections to `isDone`. A congested link has no room for them. */
  async search(isDone: Parameters<typeof searchServers>[1], retriesCurrent = false): Promise<void> {
    const from = this.#connection;
    if (from === null || this.quality.state === 'congested') return;
    const { lookup = async () => [] } = this.#options.open ?? systemOpener;
    const routes = routesOf(this.#options.servers(), this.#options.connection.tls);
    const open = async ({ server, pin }: Candidate) =>
      this.openTrial(routes.get(server) ?? { servers: [] }, this.trialTimeoutMs, pin);
    await searchServers({ from, servers: [...routes.keys()], open, lookup, retriesCurrent }, isDone);
  }

  async openTrial(route: Route, timeoutMs: number, pin?: Pin): Promise<NatsConnection | null> {
    return this.#closed ? null : this.#open(route, timeoutMs, pin);
  }

  /** Keeps a trial connection in place of the present one, because its address may lead elsewhere the next time. */
  adopt({ server, connection, keep }: Trial): void {
    const former = this.#connection;
    keep();
    if (former === null || connection.isClosed()) return hangUp(connection);
    this.#drop(former);
    this.#serversInUse = this.#options.servers().find((list) => list.includes(server)) ?? [server];
    addServers(connection, this.#serversInUse);
    this.#use(connection).catch(() => this.#replace(connection));
  }

  async #open(route: Route, connectTimeoutMs: number, pin?: Pin): Promise<NatsConnection> {
    const { connection: credentials, cluster, router, handlers, open = systemOpener } = this.#options;
    const used = Promise.withResolvers<void>();
    let connection: NatsConnection | undefined;
    const isInUse = (): boolean => connection === this.#connection;
    const options: ConnectionOptions = {
      ...credentials,
      ...route,
      connectTimeoutMs,
      inOrder: true,
      name: `quorate-router-${router}`,
      inbox: subjectsOf(cluster).inbox('router', router),
      slowLink: this.quality.forWatchdog,
      untilNextCheck: () =>
        used.promise.then(() => (isInUse() ? this.checks.pause() : connection?.closed().then(() => {}))),
      patienceMs: () => limits.provenEveryMs,
      pauseMs: (count) => (isInUse() ? this.spread.pauseMs(this.#redials++, count) : 0),
      // `#connect` reports a failed initial attempt. In a large fleet, trials would double the logins.
      explainsFailures: () => isInUse() && !this.spread.isActive,
      onConnectFailure: (failure) => {
        if (isInUse()) handlers.unreachable(failure);
      },
    };
    const opening: Promise<NatsConnection> = open(options, pin);
    connection = await opening;
    this.#startChecks.set(connection, used.resolve);
    return connection;
  }

  async #use(connection: NatsConnection): Promise<void> {
    this.#attempt = 0;
    this.#connection = connection;
    this.#startChecks.get(connection)?.();
    this.#options.subscribe(connection);
    void this.#watch(connection);
    await this.#up(connection);
  }

  async #connect(): Promise<void> {
    const { handlers, clock, servers, keepaliveMs = 0 } = this.#options;
    const lists = servers();
    const beganAtMs = clock.now();
    if (this.#attempt === 0) this.#firstAttemptAtMs = beganAtMs;
    const route = { servers: lists[this.#attempt % lists.length] ?? [] };
    this.#serversInUse = route.servers;
    try {
      const connection = await this.#open(route, this.#options.connection.connectTimeoutMs ?? this.#connectTimeoutMs);
      await (this.#closed ? connection.close() : this.#use(connection));
    } catch (error) {
      if (this.#closed) return;
      const failure = toQuorateError(error);
      const hasTimedOut = clock.now() - beganAtMs >= limits.connectTimeoutMs;
      const isSilent = hasTimedOut && this.#attempt > 0 && failure.code === 'nats-unreachable';
      handlers.unreachable(isSilent ? new Error(`${failure.message}; ${silenceCauses}`) : failure);
      this.#connectTimeoutMs = hasTimedOut ? limits.slowConnectTimeoutMs : limits.connectTimeoutMs;
      const usualMs = backoffMs(this.#attempt, limits.connectWaitMinMs, limits.connectWaitMaxMs);
      const lastedMs = clock.now() - this.#firstAttemptAtMs;
      const waitMs = outageWaitMs(usualMs, { lastedMs, isRefused: failure.code === 'nats-refused', keepaliveMs });
      this.#attempt += 1;
      const drawnMs = waitMs * (0.5 + clock.random() / 2);
      const turnMs = this.spread.pauseMs(this.#attempt, lists.length);
      this.#cancelWait = clock.after(Math.max(drawnMs, turnMs), () => void this.#connect());
    }
  }

  /** Reports the link as connected, after a flush has confirmed that the server has processed the subscriptions. */
  async #up(connection: NatsConnection): Promise<void> {
    this.#connectedAtMs = this.#options.clock.now();
    this.#redials = 0;
    await connection.flush().catch(() => {});
    this.quality.connected(this.#options.clock.now() - this.#connectedAtMs);
    if (connection !== this.#connection || connection.isClosed()) return;
    this.#isUp = true;
    this.#options.handlers.connected(connection.getServer());
  }

  #down(): void {
    this.#options.onDown();
    if (!this.#isUp) return;
    this.#isUp = false;
    this.#options.handlers.disconnected();
  }

  async #watch(connection: NatsConnection): Promise<void> {
    // The library gives up after repeated refusals of the credentials.
    void connection.closed().then(() => this.#replace(connection));
    for await (const status of connection.status()) {
      if (connection !== this.#connection) return;
      if (status.type === NatsEvents.Disconnect) {
        const waitMs = this.reconnects.lost(this.#options.clock.now() - this.#connectedAtMs);
        if (waitMs > 0) return this.#replace(connection, waitMs * (1 - this.#options.clock.random() / 4));
        this.#down();
        this.#cancelWait();
        this.#cancelWait = this.#options.clock.after(limits.reconnectPatienceMs, () =>
          this.#replaceIfOutdated(connection),
        );
      } else if (status.type === NatsEvents.Reconnect) {
        this.#cancelWait();
        await this.#up(connection);
      }
    }
  }

  /**
   * Closes the connection if the list of servers has changed, so that a new connection tries all of them. The library
   * tries only the servers that it was first given.
   */
  #replaceIfOutdated(connection: NatsConnection): void {
    const servers = this.#options.servers().flat();
    const isOutdated =
      servers.length !== this.#serversInUse.length || servers.some((server) => !this.#serversInUse.includes(server));
    const replace = (): void => {
      if (!this.#isUp) this.#replace(connection, this.spread.untilTurnMs());
    };
    if (isOutdated) replace();
    // The library also keeps its first time limit, which is too short if the link has become slower, and never backs off.
    else this.#cancelWait = this.#options.clock.after(libraryAttemptsMax * this.#connectTimeoutMs, replace);
  }

  #replace(connection: NatsConnection, waitMs = 0): void {
    if (this.#closed || connection !== this.#connection) return;
    this.#drop(connection);
    if (!this.#closed) this.#cancelWait = this.#options.clock.after(waitMs, () => void this.#connect());
  }

  #drop(connection: NatsConnection): void {
    this.#connection = null;
    this.#cancelWait();
    this.#down();
    hangUp(connection);
  }
}
