/** Runs the pure state machine of `router-state.ts`: messages and timers become its inputs, and its effects are carried out. */

import { isOwnScopeKey } from '../../../nats/credentials/creds.js';
import { toQuorateError } from '../../../wire/errors.js';
import { isSamePosition, type Position } from '../../../wire/position.js';
import { protocolVersion, supportedVersions } from '../../../wire/protocol.js';
import { type RouterDirect, routerAlertReplySchema } from '../../../wire/schemas/router.js';
import type { NewAlarm } from '../alerts.js';
import type { RouterClock } from '../clock.js';
import { AuthorityKeeper } from '../connection/authority-keeper.js';
import { RouterLink } from '../connection/link.js';
import type { Opener } from '../connection/link-options.js';
import type { ContentFetcher } from '../contents/content-fetcher.js';
import type { ModelFinding } from '../disk/model-file.js';
import { routerLimits as limits } from '../limits.js';
import type { RouterLogCodeName } from '../log-codes.js';
import type { RouterChange } from '../model-view.js';
import type { RouterLog, RouterOptions } from '../options.js';
import type { DeliveryGate } from '../program/delivery-gate.js';
import type { LocalModel } from '../program/local-model.js';
import { copyOf } from '../program/program-copies.js';
import type { ProgramEvents } from '../program/program-events.js';
import type { Reporter } from '../program/reporter.js';
import { emptyCounters } from '../sync/counters.js';
import type { EndpointFinding, Origin } from '../sync/endpoints.js';
import { partOf } from '../sync/part.js';
import { type Dispute, disputeInRequest } from '../sync/reload.js';
import {
  type DiskInput,
  initialState,
  phaseOf,
  type RouterEffect,
  type RouterInput,
  type RouterPhase,
  type RouterState,
  reduce,
} from '../sync/router-state.js';
import { originOf, wantsDirected } from '../sync/turn.js';
import { ContactWatch } from './contact.js';
import { Heartbeats } from './heartbeats.js';
import { Inspector } from './inspector.js';
import { scopeAlarmOf } from './key-scope.js';
import { KnownServers } from './known-servers.js';
import { Requests } from './requests.js';
import { Timers } from './timers.js';

export interface SessionOptions {
  readonly open: Opener;
  /** True if the scope of the options is provisional, because the key could not be read. */
  readonly awaitsKey: boolean;
  readonly lastServer: string | undefined;
  readonly clock: RouterClock;
  readonly log: RouterLog;
  readonly local: LocalModel;
  readonly reporter: Reporter;
  readonly events: Pick<ProgramEvents, 'emitter' | 'changed'>;
  readonly contents: ContentFetcher;
  readonly gate: DeliveryGate;
  readonly isClosing: () => boolean;
}

export class Session {
  readonly counters = emptyCounters();
  readonly link: RouterLink;
  readonly heartbeats: Heartbeats;
  readonly inspector: Inspector | undefined;
  /** Why the last attempt to connect has failed. */
  unreachable = '';
  readonly #clock;
  readonly #log;
  readonly #local;
  readonly #reporter;
  readonly #events;
  readonly #contents;
  readonly #gate;
  readonly #isClosing;
  readonly #authority: AuthorityKeeper;
  readonly #servers: KnownServers;
  readonly #contact: ContactWatch;
  readonly #requests: Requests;
  readonly #timers: Timers;
  readonly #wantedKeepaliveMs: number;
  #lastProbe: { readonly session: RouterState['session']; readonly untilMs: number } | undefined;
  #awaitsKey: boolean;
  #state: RouterState;

  constructor(
    options: RouterOptions,
    { open, awaitsKey, lastServer, clock, log, local, reporter, events, contents, gate, isClosing }: SessionOptions,
  ) {
    this.#awaitsKey = awaitsKey;
    this.#clock = clock;
    this.#log = log;
    this.#local = local;
    this.#reporter = reporter;
    this.#events = events;
    this.#contents = contents;
    this.#gate = gate;
    this.#isClosing = isClosing;
    this.#wantedKeepaliveMs = options.keepaliveMs ?? 0;
    this.#authority = new AuthorityKeeper(options, clock, log);
    this.#servers = new KnownServers(options, lastServer, (error) =>
      this.dispatch({ input: 'endpoints-unsaved', reason: toQuorateError(error).message }),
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
    this.link = this.#makeLink(options, open);
    this.inspector =
      options.inspect &&
      new Inspector(clock, options.inspect, (request, inspection) =>
        this.link.sendInspection({ v: protocolVersion, router: options.id, request, inspection }),
      );
    this.#contact = new ContactWatch({
      clock,
      ageMaxMs: options.modelAgeMaxMs ?? Infinity,
      keepaliveMs: () => this.#state.session?.keepaliveMs,
      onQuiet: () => this.dispatch({ input: 'quiet' }),
      onSilent: (silentMs) => this.#onSilent(silentMs),
      watchTransfer: () => this.link.watchTransfer(),
    });
    this.#requests = new Requests(this.link, local, {
      keepaliveMs: this.#wantedKeepaliveMs,
      applied: () => reporter.report(),
      onControllerTime: (at) => reporter.configs.window.noteControllerTime(at),
      state: () => this.#state,
      dispatch: (input) => this.dispatch(input),
      giveUpModel: (dispute) => this.#giveUpModel(dispute),
      isClosing,
    });
    this.heartbeats = new Heartbeats(this.link, local, this.counters);
    this.#timers = new Timers(clock, this.#wantedKeepaliveMs, (timer) => this.dispatch({ input: 'timer', timer }));
  }

  get state(): RouterState {
    return this.#state;
  }

  get phase(): RouterPhase {
    return phaseOf(this.#state);
  }

  begin(finding: EndpointFinding, saved: ModelFinding | null, origin: Origin | null): void {
    const effects = [...this.#reduce({ input: 'start', finding })];
    if (origin !== null) this.#reduce({ input: 'origin-read', origin });
    for (const alarm of this.#servers.alarms()) effects.push(...this.#reduce({ input: 'alarm', alarm }));
    if (saved !== null && saved.found !== 'missing') this.#reduce({ input: 'mark-read', history: saved.copy?.history });
    let created: readonly RouterChange[] = [];
    if (saved?.found === 'model') {
      const { entities, position, liveAt } = saved.copy;
      const part = this.#state.settings.scope === 'own' ? partOf(this.#state.settings.router, entities) : null;
      effects.push(...this.#reduce({ input: 'model-read', position, part }));
      created = this.#local.model.replace(entities, position, part);
      this.#local.liveAt = liveAt;
      this.#contents.follow();
      this.#log('info', 'started with the saved model', {
        entities: entities.length,
        ageMs: this.#local.staleAt(this.#clock.wallMs())?.ageMs,
      });
    } else if (saved !== null && saved.found !== 'missing') {
      const message = `the saved model is ignored: ${saved.sentence}`;
      const alarm = { code: 'router.model.ignored', kind: '', severity: 'warning', message } as const;
      effects.push(...this.#reduce({ input: 'alarm', alarm: { ...alarm, details: [saved.found] } }));
    }
    // Defer the first events, because the application can add listeners only after it has received the client.
    setImmediate(() => {
      if (this.#isClosing()) return;
      for (const effect of effects) this.#perform(effect);
      for (const change of created) this.#gate.pass(() => this.#events.changed(change));
      if (wantsDirected(this.#state.settings)) this.#requests.setDirected(true);
      if (!this.#isClosing()) this.link.start();
    });
  }

  /** Says goodbye, and stops the timers. The link stays open. */
  leave(): void {
    this.heartbeats.sendLast(this.#state, this.#reporter.report());
    this.#timers.stop();
    this.#authority.stop();
    this.#contact.close();
    this.inspector?.close();
  }

  /** Resolves when the lists of servers are on disk. */
  saved(): Promise<void> {
    return this.#servers.idle();
  }

  dispatch(input: RouterInput | DiskInput): void {
    if (this.#isClosing()) return;
    const before = this.#local.model.position;
    const stateBefore = this.#state;
    const effects = this.#reduce(input);
    for (const effect of effects) this.#perform(effect);
    if (!this.#isClosing()) this.#noteContact(stateBefore);
    const { position } = this.#local.model;
    // A model that an earlier release saved without a list names no cluster.
    if (position !== null && originOf(stateBefore) === undefined && originOf(this.#state)) this.#local.saveSoon();
    if (position !== before) this.#local.saver?.marked(this.#state.follow.history);
    if (position === null || position === before || this.#isClosing()) return;
    this.#reporter.reached(position);
  }

  /** Reloads a disputed model, unless it has to be kept in a file first and that is not possible. */
  #giveUpModel(dispute: Dispute | null): void {
    if (dispute === null || this.#isClosing()) return;
    if (this.#local.saver?.keep(dispute.doubt) !== true && dispute.mustKeep) return;
    if (dispute.doubt === 'lost') this.#local.held.noteLoss();
    if (dispute.doubt !== 'differs') this.dispatch({ input: 'start-over' });
    else this.dispatch({ input: 'direct', direct: { v: protocolVersion, what: 'reload' } });
  }

  #reduce(input: RouterInput | DiskInput): readonly RouterEffect[] {
    this.#timers.note(input, this.#state);
    const { state, effects } = reduce(this.#state, input, this.#clock.now());
    this.#state = state;
    return effects;
  }

  #perform(effect: RouterEffect): void {
    // A handler of the application may have closed the client between two effects.
    if (this.#isClosing()) return;
    switch (effect.effect) {
      case 'apply':
        return this.#local.apply(effect, this.#state.settings.router);
      case 'replace':
        return this.#local.replace(effect);
      case 'advance':
        return this.#local.model.advance(effect.position);
      case 'ask':
        return void this.#requests.ask(effect.request, effect.want, effect.controller);
      case 'hello':
        return void this.#requests.greet(effect.request, effect.hello, effect.controller);
      case 'alert':
        return void this.link
          .request('alert', effect.alert, routerAlertReplySchema, limits.alertTimeoutMs)
          .then((reply) => this.dispatch({ input: 'alert-answered', id: effect.alert.id, taken: reply !== null }));
      case 'heartbeat':
        return this.heartbeats.send(effect, this.#state, {
          applied: this.#reporter.reportInHeartbeat(),
          isQuiet: this.#contact.isQuiet,
          fileBytes: this.#contents.loadedBytes,
          nowMs: this.#clock.now(),
        });
      case 'timer':
        return this.#timers.start(effect, this.#state);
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
          this.#local.isStale = false;
          this.link.download.cancel();
          this.#contents.follow();
          this.#reporter.hurry();
        }
        this.#reporter.phaseChanged();
        this.#log('info', effect.phase);
        if (effect.phase !== 'live') this.#events.emitter.emit('phase', effect.phase);
        else this.#gate.pass(() => this.phase === 'live' && this.#events.emitter.emit('phase', 'live'));
        return;
      case 'count':
        this.counters[effect.counter] += 1;
        return;
    }
  }

  /** For a repeat, a metered router relies on its session, or the lack of one, if a recent trial has agreed with that. */
  async probe(isRepeat = false): Promise<boolean> {
    const { session } = this.#state;
    const nowMs = this.#clock.now();
    if (isRepeat && this.#lastProbe?.session === session && nowMs < this.#lastProbe.untilMs) return session !== null;
    const hasContact = await this.link.probe();
    const untilMs = nowMs + limits.repeatKeepalives * this.#wantedKeepaliveMs;
    this.#lastProbe = hasContact === (session !== null) ? { session, untilMs } : undefined;
    return hasContact;
  }

  #onSilent(silentMs: number): void {
    this.#local.isStale = true;
    if (this.#state.connected && this.phase !== 'refused')
      this.#log('warn', 'no controller answers, so the model may be outdated', {
        code: 'router.controllers.silent' satisfies RouterLogCodeName,
        silentMs: Math.round(silentMs),
      });
    this.dispatch({ input: 'silent' });
  }

  /** An accepted hello and an advance of the model both prove contact with the router's own cluster. */
  #noteContact(before: RouterState): void {
    const { session, follow } = this.#state;
    if (session === null) return;
    if (session !== before.session) this.#servers.hadContact(this.link.dialer.server);
    if (session !== before.session || follow.held !== before.follow.held) this.#heard();
  }

  /** The position shows that the answer to a heartbeat is about this model, and comes from the router's own cluster. */
  #onCurrent(position: Position | null, reachIndex: number | undefined): void {
    const { held } = this.#state.follow;
    if (!this.#isClosing() && this.phase === 'live' && held && position && isSamePosition(held, position)) {
      this.#local.model.extendReach(position, reachIndex);
      this.#heard();
    }
  }

  #onDirect(direct: RouterDirect): void {
    switch (direct.what) {
      case 'retry':
        this.heartbeats.filter.reset('retry');
        return this.#reporter.retry();
      case 'inspect':
        // Answer only with a session: a second process with this router's id has none, and must not answer for the site.
        if (this.#state.session === null || this.inspector === undefined) return;
        if (this.inspector.ask(direct.request)) this.#log('info', `${direct.by} inspects the site`);
        return;
      case 'now':
        return this.#reporter.configs.hurry(direct.types);
      case 'current':
        this.#onCurrent(direct.position, direct.reachIndex);
        if (direct.prompt === true) this.#sendWholeHeartbeat();
        return;
      case 'heard':
        return this.#onCurrent(this.heartbeats.filter.positionOf(direct.serial), direct.reachIndex);
      case 'heartbeat-again':
        return this.#sendWholeHeartbeat();
      case 'settled':
        return this.#local.saver?.kept.settle(direct.file);
      case 'reload':
        return this.#giveUpModel(disputeInRequest(this.#state, direct));
      default:
        return this.dispatch({ input: 'direct', direct });
    }
  }

  #heard(): void {
    this.#contact.heard();
    this.link.search.end();
    if (this.phase === 'live') this.#local.confirm(this.#clock.wallMs());
  }

  raise(alarm: NewAlarm): void {
    const { severity, message, code, details } = alarm;
    if (!this.#isClosing()) this.dispatch({ input: 'alarm', alarm });
    else this.#log(severity === 'info' ? 'info' : 'warn', message, { code, details });
  }

  #makeLink(options: RouterOptions, open: Opener): RouterLink {
    return new RouterLink({
      cluster: options.cluster,
      router: options.id,
      open,
      connection: { ...options.credentials, tlsNamesOf: (host) => this.#servers.tlsNamesOf(host) },
      keepaliveMs: options.keepaliveMs,
      origin: () => originOf(this.#state),
      controllers: () => this.#state.endpoints?.controllers.map(({ id }) => id) ?? [],
      servers: (random = () => this.#clock.random()) => this.#servers.toTry(this.#state.endpoints, random),
      clock: this.#clock,
      handlers: {
        connected: (server) => {
          this.#log('info', 'connected', { server });
          this.#authority.connected(server);
          if (this.#awaitsKey) this.#takeScope(isOwnScopeKey(options.credentials) ? 'own' : 'whole');
          this.dispatch({ input: 'connected' });
          const alarm = scopeAlarmOf(this.#state.settings.scope, options);
          if (alarm !== null) this.raise(alarm);
        },
        disconnected: () => {
          this.link.download.disconnected();
          this.dispatch({ input: 'disconnected' });
        },
        congested: () => this.#sendWholeHeartbeat(),
        leaderless: () =>
          this.#log('warn', 'no leader answers through this NATS server, so the router tries its others', {
            code: 'router.leader.silent' satisfies RouterLogCodeName,
          }),
        unreachable: (error) => {
          this.unreachable = error.message;
          this.#log('warn', error.message, { code: 'router.nats.unreachable' satisfies RouterLogCodeName });
        },
        change: (change) => {
          this.link.leaderSearch.leaderHeard();
          if ('put' in change && change.reportAfterMs !== undefined) this.#reporter.hold(change.reportAfterMs);
          this.dispatch({ input: 'change', change });
          this.#wake();
        },
        broadcastsHeard: (position) => this.dispatch({ input: 'broadcasts-heard', position }),
        endpoints: (list) => {
          this.dispatch({ input: 'endpoints', list });
          this.#wake();
        },
        direct: (direct) => {
          // Followers ask for heartbeats too.
          if (direct.what !== 'heartbeat-again') this.link.leaderSearch.leaderHeard();
          this.#onDirect(direct);
          this.#wake();
          this.#reporter.hurry();
        },
        undecodable: () => {
          this.counters.undecodable += 1;
        },
        failed: (error) =>
          this.#log('error', 'a message could not be handled', {
            code: 'router.message.failed' satisfies RouterLogCodeName,
            error: error.message,
          }),
      },
    });
  }

  #takeScope(scope: 'whole' | 'own'): void {
    this.#awaitsKey = false;
    if (scope === this.#state.settings.scope) return;
    this.#local.saver?.changeScope(scope);
    this.dispatch({ input: 'key-read', scope });
    this.#requests.setDirected(wantsDirected(this.#state.settings));
  }

  /** Ends a long wait for the controllers, because a message shows that they are back. */
  #wake(): void {
    if (this.#wantedKeepaliveMs === 0 || this.phase !== 'greeting') return;
    this.dispatch({
      input: 'direct',
      direct: { v: protocolVersion, what: 'hello-again', reason: 'a message arrived' },
    });
  }

  #sendWholeHeartbeat(): void {
    this.heartbeats.filter.reset();
    this.dispatch({ input: 'timer', timer: 'heartbeat' });
  }
}
