/** The router's NATS connection and subscriptions. This module decodes and validates messages; decisions are made elsewhere. */

import * as z from 'zod';
import { addressOf, urlOf } from '../../../nats/address.js';
import {
  type ConnectionOptions,
  type Msg,
  type NatsConnection,
  NatsEvents,
  openConnection,
  type Subscription,
} from '../../../nats/connection.js';
import { isOwnScopeKey } from '../../../nats/creds.js';
import { arrivalsOn } from '../../../nats/received-bytes.js';
import { requestAnswer } from '../../../nats/request.js';
import { backoffMs } from '../../../util/backoff.js';
import { compiled } from '../../../util/compiled-schema.js';
import { parseOrUndefined } from '../../../util/try-or.js';
import { toQuorateError } from '../../../wire/errors.js';
import type { Position } from '../../../wire/position.js';
import { broadcastSchema, partMessageSchema } from '../../../wire/schemas/directed.js';
import { entityChangeEventSchema } from '../../../wire/schemas/events.js';
import type { ModelChange } from '../../../wire/schemas/model.js';
import {
  type RouterDirect,
  routerDirectSchema,
  type SyncRequest,
  type UndoQuestion,
  undoAnswerSchema,
} from '../../../wire/schemas/router.js';
import { keepaliveAddressee, type RouterVerb, subjectsOf } from '../../../wire/subjects.js';
import { parseJson } from '../../api/client.js';
import type { RouterClock } from '../clock.js';
import { routerLimits as limits } from '../limits.js';
import { Broadcasts } from '../sync/broadcasts.js';
import type { WireChange } from '../sync/change.js';
import type { Origin } from '../sync/origin.js';
import { showsBandwidth } from './answer-size.js';
import { FleetSpread, outageWaitMs, ReconnectSchedule } from './backoff.js';
import { CheckSchedule } from './check-schedule.js';
import { Download } from './download.js';
import type { Outgoing } from './heartbeat-filter.js';
import { LeaderSearch } from './leader-search.js';
import { findLeader, type LeaderContact } from './leader-trial.js';
import { LinkQuality } from './link-quality.js';
import { Search } from './search.js';
import { type Route, routesOf } from './servers.js';
import { type Contact, contactIn, isWorthMoving, type TrialOptions, trialRequest, tryRoute } from './trials.js';

export interface LinkOptions {
  readonly cluster: string;
  readonly router: string;
  readonly connection: Omit<ConnectionOptions, 'servers' | 'name' | 'waitForServer'>;
  /** Default: `openConnection`. */
  readonly open?: typeof openConnection;
  /** The servers to try now: see `serverListsOf`. */
  readonly servers: (random?: () => number) => readonly (readonly string[])[];
  /** The interval of keepalives that the router asks for. */
  readonly keepaliveMs?: number;
  /** The cluster and the timeline that the router follows. */
  readonly origin?: () => Origin | undefined;
  /** The ids in the router's list of controllers. */
  readonly controllers?: () => readonly string[];
  readonly clock: RouterClock;
  readonly handlers: LinkHandlers;
}

export interface LinkHandlers {
  /** Called once the subscriptions are active, so that messages published from now on are received. */
  connected(server: string): void;
  disconnected(): void;
  /** Called when the link has become congested. */
  congested?(): void;
  /** Called once when controllers answer through the router's server, but no leader does. */
  leaderless?(): void;
  /** An attempt to connect failed; the link tries again. */
  unreachable(error: Error): void;
  change(change: WireChange): void;
  /** Called for the first broadcast on a connection, with the leader's position. */
  broadcastsHeard?(position: Position): void;
  /** Called with a list of controllers that is not validated yet. `endpoints.ts` validates it. */
  endpoints(list: unknown): void;
  direct(direct: RouterDirect): void;
  undecodable(subject: string): void;
  /** An internal error: a message could not be handled. */
  failed(error: Error): void;
}

/** A trial connection has its own time limit, and needs no checks. */
const never = () => new Promise<void>(() => {});
const slowAnswerMs = 1_000;
const afterMoveMs = 15_000;
const libraryAttemptsMax = 3;
const silenceCauses = 'the link may be down, or may drop large packets because its MTU is set too high';
const decoder = new TextDecoder();

export class RouterLink {
  /** Whether the router's key has the scope `own`. */
  readonly hasOwnKey: boolean;
  readonly quality: LinkQuality;
  readonly download: Download;
  readonly search: Search;
  readonly leaderSearch: LeaderSearch;
  readonly spread: FleetSpread;
  readonly #options: LinkOptions;
  readonly #subjects;
  #connection: NatsConnection | null = null;
  #serversInUse: readonly string[] = [];
  #isUp = false;
  #closed = false;
  #cancelWait: () => void = () => {};
  #attempt = 0;
  #firstAttemptAtMs = 0;
  #connectTimeoutMs: number = limits.connectTimeoutMs;
  #isDirected = false;
  /** The subscription to the events of all entities, or to the broadcasts for directed routers. */
  #changes: Subscription | undefined;
  readonly #broadcasts: Broadcasts;
  readonly #checks: CheckSchedule;
  readonly #trials: TrialOptions;
  readonly #reconnects: ReconnectSchedule;
  #connectedAtMs = 0;
  /** Number of the library's attempts to reconnect in this outage. */
  #redials = 0;
  /** The leader for which the router has moved. It is asked first, because requests for any controller may be lost. */
  #movedFor: { readonly leader: string; readonly untilMs: number } | undefined;

  constructor(options: LinkOptions) {
    this.#options = options;
    this.hasOwnKey = isOwnScopeKey(options.connection);
    this.#subjects = subjectsOf(options.cluster);
    this.#broadcasts = new Broadcasts(options.router);
    this.download = new Download((body, controller) => this.#sendSync(body, controller), options.clock);
    this.quality = new LinkQuality(options.clock, () => options.handlers.congested?.());
    this.spread = new FleetSpread(options.clock);
    this.#reconnects = new ReconnectSchedule(options.keepaliveMs);
    this.#trials = {
      router: options.router,
      origin: () => options.origin?.(),
      subjectOf: (verb) => this.#subjectOf(verb),
      open: async (route, connectTimeoutMs) =>
        this.#closed ? null : this.#open({ ...route, connectTimeoutMs, untilNextCheck: never }),
    };
    const { clock, keepaliveMs } = options;
    const serverId = () => this.#connection?.info?.server_id;
    this.search = new Search({ ...this.#trials, clock, keepaliveMs, serverId, here: () => this.contact() });
    this.#checks = new CheckSchedule(options.clock, options.keepaliveMs);
    this.leaderSearch = new LeaderSearch({
      clock,
      keepaliveMs,
      spread: this.spread,
      routes: () => this.#otherRoutes(),
      here: () => this.#findLeader((subject, body) => this.#answerTo(subject, body, limits.helloTimeoutMs)),
      there: (route) => this.#findLeaderAt(route),
      onLeaderless: () => options.handlers.leaderless?.(),
      move: (route, leader) => {
        this.#movedFor = { leader, untilMs: clock.now() + afterMoveMs };
        if (this.#connection !== null) this.#replace(this.#connection, 0, route);
      },
    });
  }

  /** The URL of the server that the router is connected to. */
  get server(): string | undefined {
    const server = this.#isUp ? this.#connection?.getServer() : undefined;
    return server ? urlOf(server, this.#serversInUse) : undefined;
  }

  get hearsBroadcasts(): boolean {
    return this.#broadcasts.areHeard;
  }

  /** Chooses the subjects of directed delivery, or those of the events of all entities. */
  setDirected(isDirected: boolean): void {
    this.#isDirected = isDirected;
    this.#broadcasts.reset();
    if (this.#connection === null || this.#connection.isClosed()) return;
    this.#changes?.unsubscribe();
    this.#subscribeToChanges(this.#connection);
  }

  #subjectOf(verb: RouterVerb, controller?: string): string {
    const { router } = this.#options;
    if (verb === 'sync' && this.#isDirected) return this.#subjects.routerRequest(router, 'hello');
    return this.#subjects.routerRequest(router, verb, controller);
  }

  /** A directed router names the controller in the body, because its key may allow no other subject. */
  #syncTo(controller: string | undefined, body: SyncRequest): readonly [subject: string, body: object] {
    return [this.#subjectOf('sync', controller), this.#isDirected ? { ...body, controller } : body];
  }

  get #preferred(): string | undefined {
    return this.#options.clock.now() < (this.#movedFor?.untilMs ?? 0) ? this.#movedFor?.leader : undefined;
  }

  start(): void {
    void this.#connect();
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.search.end();
    this.leaderSearch.end();
    this.#cancelWait();
    const connection = this.#connection;
    this.#connection = null;
    if (this.#isUp) {
      // If the server hangs, only a check ends the wait.
      this.#checks.checkNow();
      await connection?.flush().catch(() => {});
    }
    this.#checks.close();
    await connection?.close().catch(() => {});
  }

  /** Sends a request. Resolves to null if no answer arrives, or if the answer does not match the schema. */
  async request<Schema extends z.ZodType>(
    verb: RouterVerb,
    body: object,
    schema: Schema,
    timeoutMs: number,
    controller?: string,
  ): Promise<z.output<Schema> | null> {
    const subject = this.#subjectOf(verb, verb === 'hello' ? (controller ?? this.#preferred) : controller);
    return this.#decode(subject, await this.#answerTo(subject, body, timeoutMs), schema);
  }

  /** Like {@link request}, for the model or its changes. */
  async sync<Schema extends z.ZodType<{ what: string; cursor?: unknown }>>(
    body: SyncRequest,
    schema: Schema,
    controller?: string,
  ): Promise<z.output<Schema> | null> {
    const beganAtMs = this.#options.clock.now();
    const reply = this.#decode(
      this.#subjectOf('sync', controller),
      await this.download.fetch(body, controller),
      schema,
    );
    // The news of a restore may wait behind the last page. One round trip lets the router read it first.
    if (body.want.what === 'model' && reply && !reply.cursor && this.#options.clock.now() - beganAtMs > slowAnswerMs)
      await this.#connection?.flush().catch(() => {});
    return reply;
  }

  async #sendSync(body: SyncRequest, controller: string | undefined): Promise<Uint8Array | null> {
    const answer = await this.#answerTo(...this.#syncTo(controller ?? this.#preferred, body), limits.syncTimeoutMs);
    if (showsBandwidth(answer?.length ?? 0)) this.#reconnects.progressed();
    return answer;
  }

  #decode<Schema extends z.ZodType>(subject: string, data: Uint8Array | null, schema: Schema): z.output<Schema> | null {
    if (data === null) return null;
    const parsed = compiled(schema).safeParse(parseOrUndefined(decoder.decode(data)));
    if (parsed.success) return parsed.data;
    this.#options.handlers.undecodable(subject);
    return null;
  }

  /** Returns a function that says whether the link is congested, or one large message has been arriving since this call. */
  watchTransfer(): () => boolean {
    const connection = this.#connection;
    if (connection === null) return () => false;
    const hasArrived = arrivalsOn(connection);
    const { inMsgs } = connection.stats();
    return () => this.quality.state === 'congested' || (hasArrived() && connection.stats().inMsgs === inMsgs);
  }

  /**
   * Sends a request, and resolves to null if no answer arrives in time. Time during which this process was suspended or
   * too busy to read must not count, so after the timeout it makes one round trip to the server. A connection delivers
   * in order, so any answer that the server had already sent has arrived by then. Without this, thousands of routers on
   * one busy machine would discard their answers and ask again.
   */
  async #answerTo(subject: string, body: object, timeoutMs: number): Promise<Uint8Array | null> {
    const connection = this.#connection;
    if (connection === null) return null;
    let cancel = (): void => undefined;
    const tooLate = new Promise<null>((resolve) => {
      cancel = this.#options.clock.after(timeoutMs, () => {
        const giveUp = (): void => void setImmediate(() => resolve(null));
        this.#checks.checkNow();
        connection.flush().then(giveUp, giveUp);
      });
    });
    try {
      const answer = requestAnswer(connection, subject, JSON.stringify(body), timeoutMs + limits.lateAnswerMaxMs);
      return (await Promise.race([answer, tooLate]))?.data ?? null;
    } catch {
      // No responders, a timeout and a lost connection are all handled alike: the caller retries.
      return null;
    } finally {
      cancel();
    }
  }

  /** @param intervalMs the longest time until the next such message */
  report(outgoing: Outgoing, intervalMs = 0): void {
    const connection = this.#connection;
    // Drop the message while disconnected. The library would buffer it and send it later, and an outdated heartbeat
    // would be misleading.
    if (connection === null || connection.isClosed() || !this.#isUp) return;
    this.#checks.sending(intervalMs);
    if ('heartbeat' in outgoing) connection.publish(this.#subjectOf('heartbeat'), JSON.stringify(outgoing.heartbeat));
    else connection.publish(this.#subjectOf('hello', keepaliveAddressee), JSON.stringify(outgoing.keepalive));
  }

  /**
   * Whether a new connection has contact. The existing connection proves nothing, because it survives many changes of
   * firewalls, routes and name resolution.
   */
  probe(): Promise<boolean> {
    const { servers, connection: credentials } = this.#options;
    return this.quality.succeeds(async (timeoutMs) => {
      for (const list of servers()) {
        // The first server that takes the connection may belong to another site.
        for (const route of [{ servers: list }, ...(list.length > 1 ? routesOf([list], '', credentials.tls) : [])]) {
          const contact = await tryRoute(this.#trials, route, timeoutMs);
          if (isWorthMoving('none', contact)) return true;
          if (contact === 'unreachable' && route.servers === list) break;
        }
      }
      // The check shows whether the link is congested.
      this.#checks.checkNow();
      return false;
    });
  }

  /** Who answers over the existing connection. */
  async contact(): Promise<Contact> {
    const origin = this.#trials.origin();
    const request = trialRequest(this.#options.router, origin);
    return contactIn(await this.#answerTo(this.#subjectOf('sync'), request, limits.helloTimeoutMs), origin);
  }

  /** Undefined if no controller says. An older one refuses the trial request that carries the question. */
  async isUndoAutomatic(undo: UndoQuestion): Promise<boolean | undefined> {
    const request = { ...trialRequest(this.#options.router, this.#trials.origin()), undo };
    return (await this.request('sync', request, undoAnswerSchema, limits.helloTimeoutMs))?.automatic;
  }

  /** Call this after a hello that has led to no session. Moves to another server if the router's cluster is only there. */
  async searchIfDue(hello: object): Promise<void> {
    const { servers, connection: credentials } = this.#options;
    const connection = this.#connection;
    if (connection === null || !this.#isUp || this.quality.state === 'congested') return;
    const routes = () => routesOf(servers(), connection.getServer(), credentials.tls);
    const route = await this.search.afterHello(hello, routes, this.#trialTimeoutMs);
    if (route !== undefined) this.#replace(connection, 0, route);
  }

  get #trialTimeoutMs(): number {
    return this.quality.state === undefined ? this.#connectTimeoutMs : limits.slowConnectTimeoutMs;
  }

  /** Includes the current address only if it may be that of a load balancer in front of several servers. */
  #otherRoutes(): readonly Route[] {
    const { servers, connection: credentials } = this.#options;
    if (this.#connection === null || this.quality.state === 'congested') return [];
    const current = this.#connection.getServer();
    const { cluster, connect_urls: announced = [] } = this.#connection.info ?? {};
    const mayLeadElsewhere = cluster !== undefined && !announced.includes(current);
    return routesOf(servers(), current, credentials.tls).filter(
      ({ servers: [server = ''] }) => mayLeadElsewhere || addressOf(server) !== current,
    );
  }

  async #findLeader(send: (subject: string, body: object) => Promise<Uint8Array | null>): Promise<LeaderContact> {
    const { router, controllers } = this.#options;
    const origin = this.#trials.origin();
    if (origin === undefined) return 'unknown';
    const question = { ...trialRequest(router, origin), leadership: true };
    return findLeader((controller) => send(...this.#syncTo(controller, question)), controllers?.() ?? [], origin);
  }

  async #findLeaderAt(route: Route): Promise<LeaderContact> {
    const trial = await this.#trials.open(route, this.#trialTimeoutMs).catch(() => null);
    if (trial === null) return 'unknown';
    const send = (subject: string, body: object) =>
      requestAnswer(trial, subject, JSON.stringify(body), this.#trialTimeoutMs).then(
        ({ data }) => data,
        () => null,
      );
    return this.#findLeader(send).finally(() => trial.close().catch(() => {}));
  }

  #open(options: Omit<ConnectionOptions, 'name'>): Promise<NatsConnection> {
    const { connection: credentials, router, open = openConnection } = this.#options;
    const inbox = this.#subjects.inbox('router', router);
    return open({ ...credentials, inOrder: true, name: `quorate-router-${router}`, inbox, ...options });
  }

  async #connect(found?: Route): Promise<void> {
    const { handlers, clock, servers, keepaliveMs = 0 } = this.#options;
    const lists = servers();
    const beganAtMs = clock.now();
    if (this.#attempt === 0) this.#firstAttemptAtMs = beganAtMs;
    const route = found ?? { servers: lists[this.#attempt % lists.length] ?? [] };
    this.#serversInUse = route.servers;
    try {
      const connection = await this.#open({
        ...route,
        connectTimeoutMs: this.#options.connection.connectTimeoutMs ?? this.#connectTimeoutMs,
        slowLink: this.quality.forWatchdog,
        untilNextCheck: () => this.#checks.pause(),
        patienceMs: () => limits.provenEveryMs,
        pauseMs: (count) => (this.#connection === null ? 0 : this.spread.pauseMs(this.#redials++, count)),
        // The `catch` below reports a failed initial attempt. In a large fleet, trials would double the logins.
        explainsFailures: () => this.#connection !== null && !this.spread.isActive,
        onConnectFailure: (failure) => {
          if (this.#connection !== null && !this.#closed) handlers.unreachable(failure);
        },
      });
      if (this.#closed) return await connection.close();
      this.#attempt = 0;
      this.#connection = connection;
      this.#subscribe(connection);
      void this.#watch(connection);
      await this.#up(connection);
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
    this.leaderSearch.end();
    this.#broadcasts.reset();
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
        const waitMs = this.#reconnects.lost(this.#options.clock.now() - this.#connectedAtMs);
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

  #replace(connection: NatsConnection, waitMs = 0, route?: Route): void {
    if (this.#closed || connection !== this.#connection) return;
    this.#connection = null;
    this.#cancelWait();
    this.#cancelWait = this.#options.clock.after(waitMs, () => void this.#connect(route));
    this.#down();
    connection.close().catch(() => {});
  }

  #subscribe(connection: NatsConnection): void {
    const { handlers, router } = this.#options;
    this.#subscribeToChanges(connection);
    this.#listen(connection, this.#subjects.endpoints(), (message) => handlers.endpoints(parseJson(message)));
    this.#listen(connection, this.#subjects.routerDirect(router), (message) => {
      const { data } = compiled(toRouterSchema).safeParse(parseJson(message));
      if (data === undefined) handlers.undecodable(message.subject);
      else if (data.what === 'part') for (const change of data.changes) handlers.change(change);
      else handlers.direct(data);
    });
  }

  #subscribeToChanges(connection: NatsConnection): void {
    if (this.hasOwnKey) return;
    this.#changes = this.#isDirected
      ? this.#listen(connection, this.#subjects.routerBroadcast(), (message) => this.#onBroadcast(message))
      : this.#listen(connection, this.#subjects.event('entityChange.>'), (message) => this.#onEvent(message));
  }

  #onEvent(message: Msg): void {
    const { handlers } = this.#options;
    const change = changeOf(parseJson(message));
    if (change === null) handlers.undecodable(message.subject);
    else handlers.change(change);
  }

  #onBroadcast(message: Msg): void {
    const { handlers } = this.#options;
    const { data } = compiled(broadcastSchema).safeParse(parseJson(message));
    if (data === undefined) return handlers.undecodable(message.subject);
    const isFirst = !this.#broadcasts.areHeard;
    const change = this.#broadcasts.take(data);
    if (change !== null) handlers.change(change);
    if (isFirst) handlers.broadcastsHeard?.(data.position);
  }

  #listen(connection: NatsConnection, subject: string, handle: (message: Msg) => void): Subscription {
    return connection.subscribe(subject, {
      callback: (error, message) => {
        if (error !== null || connection !== this.#connection) return;
        try {
          handle(message);
        } catch (failure) {
          // Do not let the exception escape, because the library would then close the connection.
          this.#options.handlers.failed(toQuorateError(failure));
        }
      },
    });
  }
}

const toRouterSchema = z.discriminatedUnion('what', [partMessageSchema, ...routerDirectSchema.options]);

/** The model change in an event; null if the event holds none that this version understands. */
export function changeOf(event: unknown): ModelChange | null {
  const parsed = compiled(entityChangeEventSchema).safeParse(event);
  if (!parsed.success) return null;
  const { eventType, position, previousIndex, initialState, finalState, history, previousHistory } = parsed.data;
  const entity = eventType === 'deleted' ? (initialState ?? finalState) : finalState;
  if (entity === null || entity === undefined) return null;
  return { position, previousIndex, type: eventType, entity, ...(history && { history, previousHistory }) };
}
