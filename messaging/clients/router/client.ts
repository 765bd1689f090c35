/** The router client: runs the pure state machine of `router-state.ts` with a NATS connection, files and a clock. */

import { toQuorateError } from '../../wire/errors.js';
import { configOf } from '../../wire/kinds/config.js';
import { isSamePosition, type Position } from '../../wire/position.js';
import { protocolVersion, supportedVersions } from '../../wire/protocol.js';
import { type EndpointList, type RouterDirect, routerAlertReplySchema } from '../../wire/schemas/router.js';
import type { NewAlarm } from './alerts.js';
import type { ApplyHandler } from './apply/applier.js';
import { copyingView, copyOf, copyOfData, handleCopy } from './apply/program-copies.js';
import { ProgramEvents } from './apply/program-events.js';
import { Reporter } from './apply/reporter.js';
import { checkOptions } from './check-options.js';
import type {
  ConnectedRouter,
  RouterClient,
  RouterCounters,
  RouterEvents,
  RouterLog,
  RouterOptions,
  RouterRefusal,
  StaleModel,
} from './client-api.js';
import { type RouterClock, realClock } from './clock.js';
import type { ConfigHandler } from './config/config-handler.js';
import { AuthorityKeeper } from './connection/authority-keeper.js';
import { ContactWatch } from './connection/contact.js';
import { KnownServers } from './connection/known-servers.js';
import { RouterLink } from './connection/link.js';
import type { Opener } from './connection/link-options.js';
import { systemOpener } from './connection/link-options.js';
import { emptyCounters } from './counters.js';
import type { EndpointFinding } from './disk/endpoint-file.js';
import type { ModelFinding } from './disk/model-file.js';
import { ModelSaver } from './disk/model-saver.js';
import { diskOptionsOf, readSavedState } from './disk/saved-state.js';
import { routerLimits as limits } from './limits.js';
import type { RouterLogCodeName } from './log-codes.js';
import { type ModelView, type RouterChange, RouterModel } from './model-view.js';
import { Heartbeats } from './outgoing/heartbeats.js';
import type { ClientParts } from './outgoing/parts.js';
import { Requests } from './outgoing/requests.js';
import { Timers } from './outgoing/timers.js';
import { scopeAlarmOf, withScopeOfKey } from './sync/key-scope.js';
import type { Origin } from './sync/origin.js';
import { partOf } from './sync/part.js';
import { type Dispute, disputeInRequest } from './sync/reload.js';
import {
  type DiskInput,
  initialState,
  phaseOf,
  type RouterCounter,
  type RouterEffect,
  type RouterInput,
  type RouterPhase,
  type RouterState,
  reduce,
  refusedAsDisabled,
} from './sync/router-state.js';
import { wantsDirected } from './sync/turn.js';

export type { RouterClient, RouterOptions };

/**
 * Connects a router to its controllers and keeps it connected. The promise resolves once the router has read its own
 * files; `model` then shows the saved model, if there is one. It does not wait for a controller or NATS server, and their
 * outages are not errors: see `phase`, `stale` and `whenLive`.
 * @throws QuorateError `invalid-config`
 */
export function connectRouter(options: RouterOptions): Promise<ConnectedRouter>;
export function connectRouter(options: RouterOptions): Promise<RouterClient>;
export function connectRouter(options: RouterOptions): Promise<ConnectedRouter> {
  return connectRouterWith(systemOpener, options);
}

/** Like {@link connectRouter}, but opens connections with `open`. The simulator passes its own function. */
export async function connectRouterWith(open: Opener, given: RouterOptions): Promise<ConnectedRouter> {
  const options = withScopeOfKey(given);
  checkOptions(options);
  const { endpoints, saved, origin, lastServer } = await readSavedState(options);
  const client = new NatsRouterClient(options, open, saved, lastServer);
  client.begin(endpoints, saved, origin);
  return client;
}

class NatsRouterClient implements RouterClient {
  readonly id: string;
  readonly #clock: RouterClock;
  readonly #log: RouterLog;
  readonly #link: RouterLink;
  readonly #authority: AuthorityKeeper;
  readonly #model = new RouterModel();
  readonly #view = copyingView(this.#model, () => {
    this.#heartbeats.isPositionWatched = this.#state.follow.mode.name === 'directed';
    return this.#model.reach;
  });
  readonly #counters = emptyCounters();
  readonly #servers: KnownServers;
  readonly #saver: ModelSaver | null;
  readonly #reporter: Reporter;
  readonly #contact: ContactWatch;
  readonly #events: ProgramEvents;
  readonly #requests: Requests;
  readonly #heartbeats: Heartbeats;
  readonly #timers: Timers;
  readonly #wantedKeepaliveMs: number;
  /** When a controller last confirmed the model, in milliseconds since 1970. */
  #liveAt: number | null = null;
  #isStale = true;
  /** Why the last attempt to connect has failed. */
  #unreachable = '';
  #lastProbe: { readonly session: RouterState['session']; readonly untilMs: number } | undefined;
  #state: RouterState;
  #closing: Promise<void> | null = null;

  constructor(options: RouterOptions, open: Opener, saved: ModelFinding | null, lastServer?: string) {
    this.id = options.id;
    this.#clock = options.clock ?? realClock;
    this.#wantedKeepaliveMs = options.keepaliveMs ?? 0;
    this.#log = options.log ?? (() => {});
    this.#authority = new AuthorityKeeper(options, this.#clock, this.#log);
    this.#events = new ProgramEvents({
      id: this.id,
      clock: this.#clock,
      phase: () => this.phase,
      isClosing: () => this.#closing !== null,
      unreachable: () => this.#unreachable,
      handlerFailed: (error) => {
        this.#counters.handlerErrors += 1;
        this.#log('error', 'a handler of the application failed', {
          code: 'router.handler.failed' satisfies RouterLogCodeName,
          error: toQuorateError(error).message,
        });
      },
    });
    this.#servers = new KnownServers(options, lastServer, (error) =>
      this.#dispatch({ input: 'endpoints-unsaved', reason: toQuorateError(error).message }),
    );
    this.#state = initialState({
      cluster: options.cluster,
      router: options.id,
      version: options.version ?? '',
      scope: options.scope ?? 'whole',
      protocol: options.protocol ?? supportedVersions,
      indexTypes: options.indexTypes ?? ['legacy', 'raft'],
      incarnation: this.#clock.wallMs(),
    });
    this.#link = this.#makeLink(options, open);
    const disk = {
      ...diskOptionsOf(options),
      model: this.#model,
      clock: this.#clock,
      raise: (alarm: NewAlarm) => this.#raise(alarm),
    };
    this.#saver = saved && new ModelSaver({ ...disk, finding: saved });
    this.#contact = new ContactWatch({
      ...disk,
      keepaliveMs: () => this.#state.session?.keepaliveMs,
      onQuiet: () => this.#dispatch({ input: 'quiet' }),
      onSilent: (silentMs) => this.#onSilent(silentMs),
      watchTransfer: () => this.#link.watchTransfer(),
    });
    this.#reporter = new Reporter({
      ...disk,
      log: this.#log,
      isTooOld: saved?.found === 'too-old',
      phase: () => this.phase,
      isRefused: () => refusedAsDisabled(this.#state),
      probe: (isRepeat) => this.#probe(isRepeat),
      isUndoAutomatic: (question) => this.#link.isUndoAutomatic(question),
      sendHeartbeat: () => this.#dispatch({ input: 'timer', timer: 'heartbeat' }),
    });
    const parts = this.#parts();
    this.#requests = new Requests(parts);
    this.#heartbeats = new Heartbeats(parts);
    this.#timers = new Timers(parts);
  }

  #parts(): ClientParts {
    return {
      clock: this.#clock,
      link: this.#link,
      model: this.#model,
      reporter: this.#reporter,
      contact: this.#contact,
      saver: this.#saver,
      counters: this.#counters,
      wantedKeepaliveMs: this.#wantedKeepaliveMs,
      state: () => this.#state,
      origin: () => this.#origin,
      isClosing: () => this.#closing !== null,
      dispatch: (input) => this.#dispatch(input),
      giveUpModel: (dispute) => this.#giveUpModel(dispute),
    };
  }

  get #origin(): Origin | undefined {
    return this.#state.endpoints ?? this.#state.origin;
  }

  /** For a repeat, a metered router relies on its session, or the lack of one, if a recent trial has agreed with that. */
  async #probe(isRepeat = false): Promise<boolean> {
    const { session } = this.#state;
    const nowMs = this.#clock.now();
    if (isRepeat && this.#lastProbe?.session === session && nowMs < this.#lastProbe.untilMs) return session !== null;
    const hasContact = await this.#link.probe();
    const untilMs = nowMs + limits.repeatKeepalives * this.#wantedKeepaliveMs;
    this.#lastProbe = hasContact === (session !== null) ? { session, untilMs } : undefined;
    return hasContact;
  }

  #onSilent(silentMs: number): void {
    this.#isStale = true;
    if (this.#state.connected && this.phase !== 'refused')
      this.#log('warn', 'no controller answers, so the model may be outdated', {
        code: 'router.controllers.silent' satisfies RouterLogCodeName,
        silentMs: Math.round(silentMs),
      });
    this.#dispatch({ input: 'silent' });
  }

  /** An accepted hello and an advance of the model both prove contact with the router's own cluster. */
  #noteContact(before: RouterState): void {
    const { session, follow } = this.#state;
    if (session === null) return;
    if (session !== before.session) this.#servers.hadContact(this.#link.dialer.server);
    if (session !== before.session || follow.held !== before.follow.held) this.#heard();
  }

  /** The position shows that the answer to a heartbeat is about this model, and comes from the router's own cluster. */
  #onCurrent(position: Position | null, reachIndex: number | undefined): void {
    const { held } = this.#state.follow;
    if (this.#closing === null && this.phase === 'live' && held && position && isSamePosition(held, position)) {
      this.#model.extendReach(position, reachIndex);
      this.#heard();
    }
  }

  #onDirect(direct: RouterDirect): void {
    switch (direct.what) {
      case 'retry':
        this.#heartbeats.filter.reset('retry');
        return this.#reporter.retry();
      case 'current':
        this.#onCurrent(direct.position, direct.reachIndex);
        if (direct.prompt === true) this.#heartbeats.sendWhole();
        return;
      case 'heard':
        return this.#onCurrent(this.#heartbeats.filter.positionOf(direct.serial), direct.reachIndex);
      case 'heartbeat-again':
        return this.#heartbeats.sendWhole();
      case 'settled':
        return this.#saver?.kept.settle(direct.file);
      case 'reload':
        return this.#giveUpModel(disputeInRequest(this.#state, direct));
      default:
        return this.#dispatch({ input: 'direct', direct });
    }
  }

  #heard(): void {
    this.#contact.heard();
    this.#link.search.end();
    if (this.phase !== 'live') return;
    this.#liveAt = this.#clock.wallMs();
    this.#saver?.confirmed(this.#liveAt);
  }

  #raise(alarm: NewAlarm): void {
    const { severity, message, code, details } = alarm;
    if (this.#closing === null) this.#dispatch({ input: 'alarm', alarm });
    else this.#log(severity === 'info' ? 'info' : 'warn', message, { code, details });
  }

  #makeLink(options: RouterOptions, open: Opener): RouterLink {
    return new RouterLink({
      cluster: options.cluster,
      router: options.id,
      open,
      connection: { ...options.credentials, tlsNamesOf: (host) => this.#servers.tlsNamesOf(host) },
      keepaliveMs: options.keepaliveMs,
      origin: () => this.#origin,
      controllers: () => this.#state.endpoints?.controllers.map(({ id }) => id) ?? [],
      servers: (random = () => this.#clock.random()) => this.#servers.toTry(this.#state.endpoints, random),
      clock: this.#clock,
      handlers: {
        connected: (server) => {
          this.#log('info', 'connected', { server });
          this.#authority.connected(server);
          this.#dispatch({ input: 'connected' });
          const alarm = scopeAlarmOf(options);
          if (alarm !== null) this.#raise(alarm);
        },
        disconnected: () => {
          this.#link.download.disconnected();
          this.#dispatch({ input: 'disconnected' });
        },
        congested: () => this.#heartbeats.sendWhole(),
        leaderless: () =>
          this.#log('warn', 'no leader answers through this NATS server, so the router tries its others', {
            code: 'router.leader.silent' satisfies RouterLogCodeName,
          }),
        unreachable: (error) => {
          this.#unreachable = error.message;
          this.#log('warn', error.message, { code: 'router.nats.unreachable' satisfies RouterLogCodeName });
        },
        change: (change) => {
          this.#link.leaderSearch.leaderHeard();
          if ('put' in change && change.reportAfterMs !== undefined) this.#reporter.hold(change.reportAfterMs);
          this.#dispatch({ input: 'change', change });
          this.#wake();
        },
        broadcastsHeard: (position) => this.#dispatch({ input: 'broadcasts-heard', position }),
        endpoints: (list) => {
          this.#dispatch({ input: 'endpoints', list });
          this.#wake();
        },
        direct: (direct) => {
          // Followers ask for heartbeats too.
          if (direct.what !== 'heartbeat-again') this.#link.leaderSearch.leaderHeard();
          this.#onDirect(direct);
          this.#wake();
          this.#reporter.hurry();
        },
        undecodable: () => this.#count('undecodable'),
        failed: (error) =>
          this.#log('error', 'a message could not be handled', {
            code: 'router.message.failed' satisfies RouterLogCodeName,
            error: error.message,
          }),
      },
    });
  }

  get model(): ModelView {
    return this.#view;
  }

  get stale(): StaleModel | null {
    const liveAt = this.#isStale ? this.#liveAt : null;
    return liveAt === null ? null : { liveAt, ageMs: Math.max(0, this.#clock.wallMs() - liveAt) };
  }

  config<Data>(type: string, service?: string): Data | undefined {
    const kind = service === undefined ? 'router' : 'service';
    return copyOfData(configOf(this.#model, this.#model.get(kind, service ?? this.id), type)) as Data | undefined;
  }

  get endpoints(): EndpointList | null {
    return copyOf(this.#state.endpoints);
  }

  get phase(): RouterPhase {
    return phaseOf(this.#state);
  }

  get refusal(): RouterRefusal | null {
    const { refusal } = this.#state.hello;
    if (refusal === null || this.phase !== 'refused') return null;
    const { code, message, remedy } = refusal;
    return { code, message, remedy, isDisabled: refusedAsDisabled(this.#state) === true };
  }

  get counters(): RouterCounters {
    return { ...this.#counters };
  }

  begin(finding: EndpointFinding, saved: ModelFinding | null, origin: Origin | null): void {
    const effects = [...this.#reduce({ input: 'start', finding })];
    if (origin !== null) this.#reduce({ input: 'origin-read', origin });
    for (const alarm of this.#servers.alarms()) effects.push(...this.#reduce({ input: 'alarm', alarm }));
    if (saved !== null && saved.found !== 'missing') this.#reduce({ input: 'mark-read', history: saved.copy?.history });
    let created: readonly RouterChange[] = [];
    if (saved?.found === 'model') {
      const { entities, position, liveAt } = saved.copy;
      const part = this.#state.settings.scope === 'own' ? partOf(this.id, entities) : null;
      effects.push(...this.#reduce({ input: 'model-read', position, part }));
      created = this.#model.replace(entities, position, part);
      this.#liveAt = liveAt;
      this.#log('info', 'started with the saved model', { entities: entities.length, ageMs: this.stale?.ageMs });
    } else if (saved !== null && saved.found !== 'missing') {
      const message = `the saved model is ignored: ${saved.sentence}`;
      const alarm = { code: 'router.model.ignored', kind: '', severity: 'warning', message } as const;
      effects.push(...this.#reduce({ input: 'alarm', alarm: { ...alarm, details: [saved.found] } }));
    }
    // Defer the first events, because the application can add listeners only after it has received the client.
    setImmediate(() => {
      if (this.#closing !== null) return;
      for (const effect of effects) this.#perform(effect);
      for (const change of created) this.#events.changed(change);
      if (wantsDirected(this.#state.settings)) this.#requests.setDirected(true);
      if (this.#closing === null) this.#link.start();
    });
  }

  onApply(handler: ApplyHandler): void {
    this.#reporter.onApply((change) => handleCopy(change, handler));
  }

  onConfig<Data>(type: string | readonly string[], handler: ConfigHandler<Data>): () => void {
    return this.#closing === null ? this.#reporter.configs.add(type, handler as ConfigHandler) : () => {};
  }

  on<Name extends keyof RouterEvents>(event: Name, handler: (value: RouterEvents[Name]) => void): () => void {
    return this.#events.emitter.on(event, handler);
  }

  changes(): AsyncIterableIterator<RouterChange> {
    return this.#events.changes();
  }

  whenLive(timeoutMs?: number): Promise<void> {
    return this.#events.whenLive(timeoutMs);
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    this.#heartbeats.sendLast();
    this.#timers.stop();
    this.#authority.stop();
    this.#contact.close();
    this.#events.endWaits();
    // Start saving first, because closing the connection to a hung server takes long.
    const saving = Promise.all([this.#reporter.close(), this.#saver?.close()]);
    await this.#link.close();
    this.#events.endIterators();
    await Promise.all([this.#servers.idle(), saving]);
  }

  #dispatch(input: RouterInput | DiskInput): void {
    if (this.#closing !== null) return;
    const before = this.#model.position;
    const stateBefore = this.#state;
    const effects = this.#reduce(input);
    for (const effect of effects) this.#perform(effect);
    if (this.#closing === null) this.#noteContact(stateBefore);
    const { position } = this.#model;
    // A model that an earlier release saved without a list names no cluster.
    if (position !== null && (stateBefore.endpoints ?? stateBefore.origin) === undefined && this.#origin)
      this.#saveSoon();
    if (position !== before) this.#saver?.marked(this.#state.follow.history);
    if (position === null || position === before || this.#closing !== null) return;
    this.#reporter.reached(position);
  }

  /** Reloads a disputed model, unless it has to be kept in a file first and that is not possible. */
  #giveUpModel(dispute: Dispute | null): void {
    if (dispute === null || this.#closing !== null) return;
    if (this.#saver?.keep(dispute.doubt) !== true && dispute.mustKeep) return;
    if (dispute.doubt !== 'differs') this.#dispatch({ input: 'start-over' });
    else this.#dispatch({ input: 'direct', direct: { v: protocolVersion, what: 'reload' } });
  }

  #reload(replace: () => readonly RouterChange[]): void {
    const changes = this.#saver?.reloading(replace) ?? replace();
    this.#saveSoon();
    for (const change of changes) this.#tell(change);
  }

  #saveSoon(): void {
    if (this.#closing === null) this.#saver?.changed(this.#origin?.clusterId ?? null);
  }

  #reduce(input: RouterInput | DiskInput): readonly RouterEffect[] {
    this.#timers.note(input);
    const { state, effects } = reduce(this.#state, input, this.#clock.now());
    this.#state = state;
    return effects;
  }

  #perform(effect: RouterEffect): void {
    // A handler of the application may have closed the client between two effects.
    if (this.#closing !== null) return;
    switch (effect.effect) {
      case 'apply':
        this.#applyChange(effect);
        return;
      case 'replace':
        this.#reload(() => this.#model.replace(effect.entities, effect.position, effect.part));
        return;
      case 'advance':
        this.#model.advance(effect.position);
        return;
      case 'ask':
        return void this.#requests.ask(effect.request, effect.want, effect.controller);
      case 'hello':
        return void this.#requests.greet(effect.request, effect.hello, effect.controller);
      case 'alert':
        return void this.#link
          .request('alert', effect.alert, routerAlertReplySchema, limits.alertTimeoutMs)
          .then((reply) => this.#dispatch({ input: 'alert-answered', id: effect.alert.id, taken: reply !== null }));
      case 'heartbeat':
        this.#heartbeats.send(effect);
        return;
      case 'timer':
        this.#timers.start(effect);
        return;
      case 'save-endpoints':
        this.#servers.saveList(effect.list);
        this.#log('info', 'list of controllers', { controllers: effect.list.controllers.map((each) => each.id) });
        this.#events.emitter.emit('endpoints', copyOf(effect.list));
        return;
      case 'alarm':
        this.#log(effect.alarm.severity === 'warning' ? 'warn' : effect.alarm.severity, effect.alarm.message, {
          code: effect.alarm.code,
          details: effect.alarm.details,
        });
        this.#events.emitter.emit('alarm', effect.alarm);
        return;
      case 'phase':
        if (effect.phase === 'live') {
          this.#isStale = false;
          this.#link.download.cancel();
          this.#reporter.hurry();
        }
        this.#reporter.phaseChanged();
        this.#log('info', effect.phase);
        this.#events.emitter.emit('phase', effect.phase);
        return;
      case 'count':
        this.#count(effect.counter);
        return;
    }
  }

  #applyChange({ change, source, part }: RouterEffect & { readonly effect: 'apply' }): void {
    // The part of a router that is not in the model is empty.
    if (change.isForAll && this.#model.get('router', this.id) === undefined) this.#model.advance(change.position);
    else if (source === 'model') this.#reload(() => this.#model.apply(change, source, part));
    else for (const each of this.#model.apply(change, source, part)) this.#tell(each);
  }

  /** Ends a long wait for the controllers, because a message shows that they are back. */
  #wake(): void {
    if (this.#wantedKeepaliveMs === 0 || this.phase !== 'greeting') return;
    this.#dispatch({
      input: 'direct',
      direct: { v: protocolVersion, what: 'hello-again', reason: 'a message arrived' },
    });
  }

  #tell(change: RouterChange): void {
    this.#saveSoon();
    this.#reporter.push(change);
    this.#events.changed(change);
  }

  #count(counter: RouterCounter): void {
    this.#counters[counter] += 1;
  }
}
