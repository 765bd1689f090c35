/**
 * The router service on NATS. Every member receives every hello and heartbeat, and tracks which routers are online. Any
 * member answers requests (`answers.ts`). Only the leader publishes events, broadcasts the list of controllers and
 * accepts alerts. The service reads the controller's state through functions in its options, and changes only its own
 * memory.
 */

import { parseJson } from '../../../../messaging/clients/api/client.js';
import { type Msg, NatsEvents, type Subscription } from '../../../../messaging/nats/connection.js';
import { boundedCache } from '../../../../messaging/util/caches.js';
import { compiled } from '../../../../messaging/util/compiled-schema.js';
import { validate, type WireError } from '../../../../messaging/wire/errors.js';
import type { HistoryMark } from '../../../../messaging/wire/history-mark.js';
import { identifierSchema } from '../../../../messaging/wire/identifiers.js';
import { byCodeUnit } from '../../../../messaging/wire/model/entity-hash.js';
import { isSamePosition, type Position } from '../../../../messaging/wire/position.js';
import { protocolVersion } from '../../../../messaging/wire/protocol.js';
import { contentsVersion } from '../../../../messaging/wire/schemas/contents.js';
import { type RouterEvent, routerEventSchema } from '../../../../messaging/wire/schemas/events.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import {
  type Heartbeat,
  type HelloRequest,
  heartbeatSchema,
  helloRequestSchema,
  type Keepalive,
  keepaliveSchema,
  type RouterDirect,
  type RouterView,
} from '../../../../messaging/wire/schemas/router.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import { keepaliveAddressee, subjectToken } from '../../../../messaging/wire/subjects.js';
import { RouterAlerts } from './alerts.js';
import { RouterAnswers } from './answers.js';
import type { OwnCounters, RouterServiceCounters, RouterServiceOptions } from './contract.js';
import { DirectedDelivery } from './directed/index.js';
import { EndpointBroadcast } from './greeting/endpoint-broadcast.js';
import {
  type HelloFacts,
  modelFactsOf,
  namesOthers,
  offersDirected,
  refusalAsPlainOnly,
  refusalByModel,
  refusalOf,
} from './greeting/hello.js';
import { isInspection, RouterInspections } from './inspections.js';
import { serviceLimits as limits } from './limits.js';
import { kindOfHello, RouterMessages } from './messages.js';
import { Keepalives } from './presence/keepalives.js';
import { Presence } from './presence/presence.js';
import { Roster } from './presence/roster.js';
import type { ReportedModel, RouterStates, Standing } from './presence/router-record.js';
import { missingView, type RouterSummary } from './presence/router-views.js';
import { RouterReports } from './reports.js';
import type { ReadGraph } from './sync/model-copy.js';
import type { ContentsReport } from './verification/expected-contents.js';
import { checkEndpoints } from './verification/mark-check.js';
import { type Objection, objectionOf } from './verification/objections.js';

/** The views of one batch share the lookups of the model's position and of the controllers. */
const viewsAtOnce = 16;

export class RouterService {
  /** Reports on which changes the routers' programs have applied. They are complete only on the leader. */
  readonly reports: RouterReports;
  readonly roster: Roster;
  readonly inspections: RouterInspections;
  readonly #options: RouterServiceOptions;
  readonly #now: () => number;
  readonly #heartbeatMs: number;
  readonly #presence: Presence;
  readonly #keepalives = new Keepalives();
  readonly #directed: DirectedDelivery;
  readonly #messages: RouterMessages;
  readonly #answers: RouterAnswers;
  readonly #alerts: RouterAlerts;
  readonly #endpoints: EndpointBroadcast;
  readonly #listening: Subscription[] = [];
  readonly #stopTicking: () => void;
  readonly #refusedAt = boundedCache<string, number>(limits.routersMax);
  readonly #counters: OwnCounters = {
    hellos: 0,
    hellosRefused: 0,
    heartbeats: 0,
    changesAnswers: 0,
    pages: 0,
    overloaded: 0,
    nudges: 0,
    alerts: 0,
    undecodable: 0,
    mismatched: 0,
    refused: 0,
  };
  #isConnected = true;
  #routeLostAtMs: number | undefined;
  /** Set while a ping to the server has no answer yet. */
  #asking: { readonly atMs: number } | null = null;
  #stopped = false;

  constructor(options: RouterServiceOptions) {
    this.#options = options;
    this.#now = options.now ?? (() => performance.now());
    this.#heartbeatMs = options.heartbeatMs ?? limits.heartbeatMs;
    this.#presence = new Presence({
      heartbeatMs: this.#heartbeatMs,
      heartbeatsMissedMax: options.heartbeatsMissedMax ?? limits.heartbeatsMissedMax,
      reconnectGraceMs: limits.reconnectGraceMs,
      routersMax: limits.routersMax,
      reach: (router, held) => this.#directed.reach(router, held),
      lineage: () => options.endpoints(),
    });
    this.#directed = new DirectedDelivery({ ...options, now: this.#now, presence: this.#presence });
    const shared = { ...options, now: this.#now, counters: this.#counters, directed: this.#directed };
    this.reports = new RouterReports({
      ...shared,
      presence: this.#presence,
      standing: () => this.#standing(),
      nudge: (router, reason) => this.#nudge(router, reason),
      tell: (router, direct) => this.#tell(router, direct),
    });
    this.#messages = new RouterMessages(shared);
    this.#answers = new RouterAnswers({
      ...shared,
      messages: this.#messages,
      helloIn: (message) => this.#helloIn(message),
      facts: (hello) => this.#facts(hello),
      isPlainOnly: (router) => this.#presence.isPlainOnly(router),
    });
    this.#alerts = new RouterAlerts({ ...shared, messages: this.#messages });
    this.inspections = new RouterInspections(this.#messages, (router, direct) => this.#tell(router, direct));
    this.#endpoints = new EndpointBroadcast({ ...options, holdings: () => this.#presence.views.holdings(this.#now()) });
    this.#subscribeAll();
    this.roster = new Roster({ ...shared, presence: this.#presence, keepalives: this.#keepalives });
    void this.#watchConnection();
    const every = options.every ?? everyInterval;
    this.#stopTicking = every(Math.max(20, this.#heartbeatMs / 4), () => this.#tick());
    this.#tick();
  }

  /** The views of those routers that are known. By default, of all of them, ordered by id. */
  routers(ids?: readonly string[]): readonly RouterView[] {
    const controllers = this.#options.endpoints()?.controllers.map(({ id }) => id);
    const isGone = (id: string | null): boolean =>
      id !== null && (controllers?.includes(id) === false || this.#options.isSilent?.(id) === true);
    // A router reports the controller that answered its last hello, which may have been removed or have failed since.
    return this.#presence.views
      .view(this.#standing(), this.#now(), ids)
      .map((view) => (isGone(view.connectedTo) ? { ...view, connectedTo: null } : view));
  }

  /** Whether this controller has a record of the router, or the model has it enabled. */
  has(id: string): boolean {
    return this.#presence.has(id) || this.roster.isMissing(id);
  }

  /** Yields the views of the routers that this service `has`. They are built a few at a time, as a reader may stop early. */
  *viewsOf(ids: readonly string[]): Generator<RouterView, undefined> {
    for (let from = 0; from < ids.length; from += viewsAtOnce) {
      const some = ids.slice(from, from + viewsAtOnce);
      const missing = some.filter((id) => this.roster.isMissing(id)).map(missingView);
      yield* [...this.routers(some), ...missing].sort((one, other) => byCodeUnit(one.id, other.id));
    }
  }

  /** The first `limit` ids of routers that sort after `after`. */
  idsAfter(after: string, limit: number, withMissing: boolean): string[] {
    const missing = withMissing ? this.roster.missing().filter((id) => id > after) : [];
    return [...this.#presence.views.idsAfter(after, limit), ...missing].sort(byCodeUnit).slice(0, limit);
  }

  /** A cheap subset of `routers`, in no particular order. */
  summaries(): Iterable<RouterSummary> {
    return this.#presence.views.summaries(this.#now());
  }

  /** Positions of the online routers. */
  positions(): Iterable<ReportedModel> {
    return this.#presence.views.positions();
  }

  /**
   * Routers that keep a model which this cluster does not have. The result is accurate only on a member that has
   * applied all committed entries.
   */
  objections(): readonly Objection[] {
    const held = this.#options.model.position();
    const own = this.#options.endpoints();
    if (held === null) return [];
    const all = Array.from(this.#presence.views.holdings(this.#now()), (holding) => objectionOf(holding, own, held));
    return all.filter((objection) => objection !== null);
  }

  /** Tells a router to keep its model in a file and to reload. `lost` is its mark, if the cluster lacks that change. */
  reload(router: string, lost?: HistoryMark): void {
    this.#tell(router, { v: protocolVersion, what: 'reload', lost });
  }

  /** Tells a router that an operator has dealt with a kept model. */
  settle(router: string, file: string): void {
    this.#presence.settled(router, file);
    this.#tell(router, { v: protocolVersion, what: 'settled', file });
  }

  /** See {@link ReportedModel.generation}. */
  generationOf(router: string): number | undefined {
    return this.#presence.generationOf(router);
  }

  /** Router counts for the status of this controller. */
  presence(): NodeStatus['routers'] {
    const { online, known } = this.#presence;
    return { online, known, ...(this.#options.isLeader() && this.reports.troubles(this.roster.missing())) };
  }

  states(): RouterStates {
    return this.#presence.views.states(this.#standing());
  }

  /** Number of requests that are waiting for the model, and its limit. */
  syncs(): { readonly depth: number; readonly max: number } {
    return { depth: this.#answers.waiting, max: limits.syncWaitingMax };
  }

  counters(): RouterServiceCounters {
    return { ...this.#counters, ...this.#answers.built };
  }

  /** Call this when leadership, membership or the list of controllers has changed. The service also checks regularly. */
  refresh(): void {
    this.#tick();
  }

  /** Call this with applied changes, so that a router is notified immediately when it is disabled or enabled. */
  changed(changes: readonly { readonly entity: Entity }[]): void {
    if (changes.length > 0) this.#directed.changed();
    if (this.#options.isLeader() && changes.some(({ entity }) => ['config', 'router'].includes(entity.kind)))
      for (const router of this.#presence.awaitingPlainData())
        if (refusalAsPlainOnly(router, this.#options.model) === null) this.#nudge(router, 'its configs are plain data');
    for (const { entity } of changes) {
      if (entity.kind !== 'router') continue;
      if (this.#options.isLeader() && this.#options.model.entity('router', entity.id) === undefined)
        this.#publishTransitions();
      this.roster.changed(entity);
      const was = this.#presence.refusalOf(entity.id);
      const refusal = refusalByModel(entity.id, this.#options.model);
      // Notify the router only if it was just disabled or enabled. A router that is away, or that is refused for its
      // version, gets the refusal with its next hello.
      const isNews = refusal === null ? was?.code === 'hello-refused' : was === null;
      if (!isNews) continue;
      if (refusal !== null) this.#presence.refuse(entity.id, refusal, this.#options.model.position());
      else this.#presence.enabled(entity.id);
      if (this.#options.isLeader()) this.#nudge(entity.id, refusal?.message ?? 'the router is enabled again');
    }
  }

  /** Asks these routers to report their contents; {@link reportOf} then returns the reports. */
  askReports(routers: readonly string[]): void {
    for (const router of routers) this.#tell(router, { v: protocolVersion, what: 'report', sum: true });
  }

  /** The router's latest report of its contents. Null if it was never asked, or does not support the request. */
  reportOf(router: string): ContentsReport | null {
    return this.#presence.reportOf(router);
  }

  /** The furthest position at which the part of a directed router is known to be the same as at `held`. */
  reach(router: string, held: Position): Position {
    return this.#directed.reach(router, held);
  }

  readonly readGraph: ReadGraph = (work) => this.#directed.readGraph(work);

  /** Whether the router announced its shutdown in its last message. */
  hasLeft(router: string): boolean {
    return this.#presence.hasLeft(router);
  }

  stop(): void {
    this.#stopped = true;
    this.#stopTicking();
    this.roster.write();
    for (const subscription of this.#listening) subscription.unsubscribe();
    this.#directed.stop();
    this.#answers.stop();
    this.#messages.stop();
  }

  // ---- messages that every member receives

  #subscribeAll(): void {
    const { subjects } = this.#options;
    this.#listening.push(
      this.#messages.subscribe(subjects.routerRequests('hello'), (message) => this.#onHello(message)),
      this.#messages.subscribe(subjects.routerRequests('hello', '*'), (message) => this.#onHello(message)),
      this.#messages.subscribe(subjects.routerRequests('heartbeat'), (message) =>
        this.#messages.observe(message, () => this.#onHeartbeat(message)),
      ),
      this.#messages.subscribe(subjects.routerRequests('alert'), (message) =>
        this.#messages.observe(message, () =>
          (isInspection(message) ? this.inspections : this.#alerts).receive(message),
        ),
      ),
      // The leader's events bypass the queue, so that they stay in order and are not dropped when routers fill it.
      this.#options.connection.subscribe(subjects.event('router.>'), {
        callback: (error, message) => {
          if (error === null) this.#messages.handle(() => this.#onRouterEvent(message));
        },
      }),
    );
  }

  #onRouterEvent(message: Msg): void {
    const event = compiled(routerEventSchema).safeParse(parseJson(message));
    const isPresence =
      event.success && (event.data.event_type === 'router-online' || event.data.event_type === 'router-offline');
    if (isPresence) this.#presence.published(event.data.router_id, event.data.router_online);
    else if (event.success && !this.#options.isLeader())
      this.reports.healthEvents.note(event.data.router_id, event.data.event_type, this.#now(), event.data.programs);
  }

  #onHello(message: Msg): void {
    if (message.subject.endsWith(keepaliveAddressee))
      return this.#messages.observe(message, () => this.#onKeepalive(message));
    const kind = kindOfHello(message);
    if (kind === 'hello') this.#messages.observe(message, () => this.#observeHello(this.#helloIn(message)));
    else if (kind === 'addressed part') this.#answers.answerIfAddressed(message);
  }

  #observeHello(hello: HelloRequest): void {
    const facts = this.#facts(hello);
    const refusal = refusalOf(hello, facts);
    const directed = hello.directed === true && offersDirected(facts);
    const now = this.#now();
    const isTwin = this.#presence.duplicates.isTwin(hello);
    if (refusal !== null && namesOthers(refusal)) return this.#presence.elsewhere(hello, refusal, now);
    if (isTwin) this.#presence.duplicates.twinHeard(hello, now);
    else this.#presence.hello({ ...hello, directed }, refusal, now, this.#options.model.position());
    if (refusal === null && directed) this.#directed.arrived(hello.router, hello.broadcasts);
    if (refusal === null) this.#refusedAt.delete(hello.router);
    else if (
      this.#options.isLeader() &&
      now - (this.#refusedAt.get(hello.router) ?? -Infinity) >= limits.refusedWindowMs
    ) {
      this.#refusedAt.set(hello.router, now);
      const message = `router ${hello.router} is refused: ${refusal.message}. ${refusal.remedy}`;
      this.#publish('router-hello-refused', hello.router, isTwin, message);
    }
    if (this.#options.isLeader()) this.#publishTransitions();
  }

  #onHeartbeat(message: Msg): void {
    const heartbeat = validate(compiled(heartbeatSchema), parseJson(message), 'invalid-request', 'the heartbeat');
    this.#messages.checkSender(message, heartbeat.router);
    this.#keepalives.remember(heartbeat);
    this.#observeHeartbeat(heartbeat);
  }

  #onKeepalive(message: Msg): void {
    const keepalive = validate(compiled(keepaliveSchema), parseJson(message), 'invalid-request', 'the keepalive');
    const router = subjectToken(message.subject, 1);
    const heartbeat = this.#keepalives.heartbeatOf(router, keepalive);
    if (heartbeat !== undefined) return this.#observeHeartbeat(heartbeat, keepalive);
    validate(identifierSchema, router, 'invalid-request', 'the id of the router');
    this.#presence.awaitHeartbeat(router, this.#now());
    this.#tell(router, { v: protocolVersion, what: 'heartbeat-again' });
  }

  /** @param keepalive the message that stood for the heartbeat */
  #observeHeartbeat(heartbeat: Heartbeat, keepalive?: Keepalive): void {
    this.#counters.heartbeats += 1;
    const disabled = this.#disabled(heartbeat.router);
    if (disabled !== null) this.#counters.refused += 1;
    this.#directed.hears(heartbeat);
    const nudge = this.#presence.heartbeat(heartbeat, this.#standing(), this.#now());
    if (disabled !== null) this.#presence.refuse(heartbeat.router, disabled);
    if (!this.#options.isLeader()) return;
    this.#publishTransitions();
    this.reports.heard(heartbeat.router);
    checkEndpoints(this.#options, heartbeat, (lost) =>
      this.#nudge(heartbeat.router, 'the list of controllers is from a lost history', lost),
    );
    // A heartbeat that has waited long predates the changes that it lacks, and the hellos would lengthen the queue.
    const missed = this.#messages.waitedMs < limits.heartbeatStaleMs ? nudge : null;
    const reason = disabled?.message ?? missed ?? (heartbeat.directed === false ? this.#offer() : null);
    if (reason !== null) this.#nudge(heartbeat.router, reason);
    else if (nudge === null && (keepalive ?? heartbeat).quiet === true) this.#confirm(heartbeat, keepalive);
  }

  /** Answers a heartbeat if the answer to a hello would tell the router nothing new. */
  #confirm({ router, position, history, directed }: Heartbeat, keepalive: Keepalive | undefined): void {
    const newest = this.#options.model.position();
    if (position === null || newest === null || !this.#options.serves()) return;
    const target = directed === true ? this.#directed.targetOf(router, position, newest) : newest;
    if (!isSamePosition(position, target)) return;
    const reachIndex = directed === true ? this.#directed.reachIndexOf({ router, position, history }) : undefined;
    if (keepalive === undefined) this.#tell(router, { v: protocolVersion, what: 'current', position, reachIndex });
    else this.#tell(router, { v: protocolVersion, what: 'heard', serial: keepalive.serial, reachIndex });
  }

  /**
   * Returns the refusal if the router is disabled. The lookup in the model is skipped for a router that is already
   * tracked and accepted, because `changed` is called when its entity changes.
   */
  #disabled(router: string): WireError | null {
    return this.#presence.refusalOf(router) === null ? null : refusalByModel(router, this.#options.model);
  }

  /** The reason for a new hello of a router that has fallen back to the events of all entities, if it need not any more. */
  #offer(): string | null {
    return offersDirected(this.#options) ? 'directed delivery is available' : null;
  }

  #nudge(router: string, reason: string, lostEndpoints?: Position): void {
    this.#counters.nudges += 1;
    this.#tell(router, { v: protocolVersion, what: 'hello-again', reason, lostEndpoints });
  }

  #tell(router: string, direct: RouterDirect): void {
    this.#options.connection.publish(this.#options.subjects.routerDirect(router), JSON.stringify(direct));
  }

  // ---- periodic work, and duties of the leader

  #tick(): void {
    if (this.#stopped) return;
    this.roster.tick();
    this.#answers.serve(this.#options.serves());
    // Without a connection, no heartbeats can arrive, and events would be sent late.
    if (!this.#isConnected) return;
    this.#routeLostAtMs = this.#options.isRouteLost?.() ? (this.#routeLostAtMs ?? this.#now()) : undefined;
    if (this.#now() - (this.#routeLostAtMs ?? -Infinity) < limits.moveGraceMs) this.#presence.listenAgain();
    this.#presence.noteLost(this.#options.lostElsewhere?.(this.#presence.isAnyOverdue) ?? []);
    this.#listen();
    for (const id of this.#presence.requests.takeDueProbes())
      this.#tell(id, { v: protocolVersion, what: 'heartbeat-again' });
    this.#directed.tick();
    if (this.#options.isLeader()) {
      this.#publishTransitions();
      if (this.#options.isCurrent()) this.#endpoints.send();
    } else {
      this.#endpoints.reset();
    }
  }

  /**
   * Pings the server to find out up to which time all messages have been received. A connection delivers in order, so
   * all earlier messages have arrived when the server answers. A heartbeat that waits in a queue is therefore never
   * mistaken for silence.
   */
  #listen(): void {
    if (this.#asking !== null) return;
    const asking = { atMs: this.#now() };
    this.#asking = asking;
    const answered = (): void => {
      if (this.#asking !== asking || this.#stopped) return;
      this.#asking = null;
      this.#presence.listened(asking.atMs, this.#options.model.position());
      if (this.#options.isLeader()) this.#publishTransitions();
    };
    const unanswered = (): void => {
      if (this.#asking === asking) this.#asking = null;
    };
    // Process the server's answer only after the messages that arrived before it and are still queued.
    const received = (): void => {
      if (!this.#messages.afterArrived(answered)) unanswered();
    };
    this.#options.connection.flush().then(received, unanswered);
  }

  #publish(type: RouterEvent['event_type'], id: string, online: boolean, message: RouterEvent['message']): void {
    const event = { event_type: type, router_id: id, router_online: online, message };
    this.#options.publishEvent({ namespace: 'router', ...event });
  }

  #publishTransitions(): void {
    for (const { router, online, message } of this.#presence.unpublished(this.#now())) {
      this.#publish(online ? 'router-online' : 'router-offline', router, online, message);
      this.#presence.published(router, online);
      if (!online && this.#presence.duplicates.hasTwin(router))
        this.#nudge(router, 'the other process with this id has gone');
    }
  }

  async #watchConnection(): Promise<void> {
    for await (const status of this.#options.connection.status()) {
      if (status.type === NatsEvents.Disconnect) this.#isConnected = false;
      if (status.type === NatsEvents.Reconnect) {
        this.#isConnected = true;
        this.#asking = null;
        this.#presence.listenAgain();
        this.roster.interrupted();
        this.#directed.interrupted();
        // Routers may have missed a broadcast sent just before the connection broke.
        this.#endpoints.reset();
      }
    }
  }

  #facts(hello: HelloRequest): HelloFacts {
    return {
      isTwin: this.#presence.duplicates.isTwin(hello),
      fleetSize: this.#presence.recentlyOnline,
      at: Date.now(),
      controller: this.#options.nodeId,
      heartbeatMs: this.#heartbeatMs,
      fullHeartbeats: this.#options.fullHeartbeats,
      protocol: this.#options.protocol,
      position: this.#options.model.position(),
      ...modelFactsOf(hello.router, this.#options.model),
      plainOnlyRefusal:
        hello.protocol.max < contentsVersion ? refusalAsPlainOnly(hello.router, this.#options.model) : null,
      endpoints: this.#options.endpoints(),
    };
  }

  #standing(): Standing {
    const { model, endpoints, contentsOf } = this.#options;
    return { model: model.position(), endpoints: endpoints()?.position ?? null, contentsOf };
  }

  #helloIn(message: Msg): HelloRequest {
    const hello = validate(compiled(helloRequestSchema), parseJson(message), 'invalid-request', 'the hello');
    this.#messages.checkSender(message, hello.router);
    return hello;
  }
}

function everyInterval(intervalMs: number, work: () => void): () => void {
  const timer = setInterval(work, intervalMs);
  return () => clearInterval(timer);
}
