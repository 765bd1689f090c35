/** The router client: runs the pure state machine of `router-state.ts` with a NATS connection, files and a clock. */

import { join } from 'node:path';
import * as z from 'zod';
import { openConnection } from '../../nats/connection.js';
import { Emitter } from '../../util/emitter.js';
import { slottedDelay } from '../../util/time-slots.js';
import { QuorateError, toQuorateError, validate } from '../../wire/errors.js';
import { identifierSchema } from '../../wire/identifiers.js';
import { configOf } from '../../wire/kinds/config.js';
import { isSamePosition, type Position } from '../../wire/position.js';
import { protocolVersion, supportedVersions, versionRangeSchema } from '../../wire/protocol.js';
import { partReplySchema } from '../../wire/schemas/directed.js';
import {
  type EndpointList,
  type Heartbeat,
  type HelloRequest,
  helloReplySchema,
  keepaliveMaxMs,
  type RouterDirect,
  routerAlertReplySchema,
  type SyncRequest,
  syncReplySchema,
} from '../../wire/schemas/router.js';
import type { NewAlarm } from './alerts.js';
import type { ApplyHandler } from './apply/applier.js';
import { ChangeQueue } from './apply/change-queue.js';
import { copyingIterator, copyingView, copyOf, copyOfData, handleCopy } from './apply/program-copies.js';
import { Reporter } from './apply/reporter.js';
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
import { outageWaitMs } from './connection/backoff.js';
import { ContactWatch } from './connection/contact.js';
import { HeartbeatFilter } from './connection/heartbeat-filter.js';
import { KnownServers } from './connection/known-servers.js';
import { RouterLink } from './connection/link.js';
import { obeys } from './connection/trials.js';
import { type EndpointFinding, endpointFileName, readEndpointFile } from './disk/endpoint-file.js';
import { readLastServer } from './disk/last-server.js';
import { type ModelFinding, readModelFile } from './disk/model-file.js';
import { ModelSaver } from './disk/model-saver.js';
import { routerLimits as limits } from './limits.js';
import type { RouterLogCodeName } from './log-codes.js';
import { type ModelView, type RouterChange, RouterModel } from './model-view.js';
import { requiringDirected, scopeAlarmOf, withScopeOfKey } from './sync/key-scope.js';
import { type Origin, readOrigin } from './sync/origin.js';
import { partOf } from './sync/part.js';
import { type Dispute, disputeInAnswer, disputeInRequest } from './sync/reload.js';
import {
  type DiskInput,
  heartbeatOf,
  initialState,
  phaseOf,
  type RouterCounter,
  type RouterEffect,
  type RouterInput,
  type RouterPhase,
  type RouterState,
  type RouterTimer,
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
  return connectRouterWith(openConnection, options);
}

/** Like {@link connectRouter}, but opens connections with `open`. The simulator passes its own function. */
export async function connectRouterWith(open: typeof openConnection, given: RouterOptions): Promise<ConnectedRouter> {
  const options = withScopeOfKey(given);
  checkOptions(options);
  const path = join(options.dataDirectory, endpointFileName);
  const endpoints = await readEndpointFile(path, options.cluster);
  const list = endpoints.found === 'list' ? endpoints.list : null;
  const now = (options.clock ?? realClock).wallMs();
  const saved = options.saveModel === false ? null : await readModelFile({ ...diskOptionsOf(options), list, now });
  const origin = list === null ? await readOrigin(options.dataDirectory, options.cluster) : null;
  const lastServer = await readLastServer(options.dataDirectory, options.cluster);
  const client = new NatsRouterClient(options, open, saved, lastServer);
  client.begin(endpoints, saved, origin);
  return client;
}

function diskOptionsOf({ cluster, id, scope = 'whole', dataDirectory, modelAgeMaxMs = Infinity }: RouterOptions) {
  return { cluster, router: id, scope, directory: dataDirectory, ageMaxMs: modelAgeMaxMs };
}

function checkOptions(options: RouterOptions): void {
  validate(identifierSchema, options.id, 'invalid-config', 'the id of the router');
  validate(identifierSchema, options.cluster, 'invalid-config', 'the name of the cluster');
  validate(
    versionRangeSchema,
    options.protocol ?? supportedVersions,
    'invalid-config',
    'the range of protocol versions',
  );
  if (options.servers.length === 0) throw new QuorateError('invalid-config', 'no NATS server is given');
  if (options.modelAgeMaxMs !== undefined && !(options.modelAgeMaxMs > 0))
    throw new QuorateError('invalid-config', 'modelAgeMaxMs must be a number above 0');
  if (options.keepaliveMs !== undefined && !(options.keepaliveMs > 0 && options.keepaliveMs <= keepaliveMaxMs))
    throw new QuorateError('invalid-config', `keepaliveMs must be a number above 0, and at most ${keepaliveMaxMs}`);
  if ((options.version ?? '').length > 64)
    throw new QuorateError('invalid-config', 'the version has more than 64 characters');
}

const notUnderstood = z.unknown().transform(() => ({ what: 'not-understood' }) as const);
const syncOutcomeSchema = z.union([syncReplySchema, notUnderstood]);
const partOutcomeSchema = z.union([partReplySchema, notUnderstood]);

class NatsRouterClient implements RouterClient {
  readonly id: string;
  readonly #clock: RouterClock;
  readonly #log: RouterLog;
  readonly #link: RouterLink;
  readonly #authority: AuthorityKeeper;
  readonly #model = new RouterModel();
  readonly #view = copyingView(this.#model, () => {
    this.#isPositionWatched = this.#state.follow.mode.name === 'directed';
    return this.#model.reach;
  });
  readonly #emitter: Emitter<RouterEvents>;
  readonly #queues = new Set<ChangeQueue>();
  readonly #timers = new Map<RouterTimer, () => void>();
  readonly #counters = emptyCounters();
  readonly #waitingForLive = new Set<(error: QuorateError) => void>();
  readonly #servers: KnownServers;
  readonly #saver: ModelSaver | null;
  readonly #reporter: Reporter;
  readonly #contact: ContactWatch;
  readonly #heartbeats = new HeartbeatFilter();
  readonly #wantedKeepaliveMs: number;
  /** When a controller last confirmed the model, in milliseconds since 1970. */
  #liveAt: number | null = null;
  #isStale = true;
  /** Why the last attempt to connect has failed. */
  #unreachable = '';
  /** When the router last had a session, or connected. */
  #acceptedAtMs: number;
  /** Whether the program of a directed router has read its position since the last heartbeat, and may be waiting. */
  #isPositionWatched = false;
  #lastProbe: { readonly session: RouterState['session']; readonly untilMs: number } | undefined;
  #state: RouterState;
  #closing: Promise<void> | null = null;

  constructor(options: RouterOptions, open: typeof openConnection, saved: ModelFinding | null, lastServer?: string) {
    this.id = options.id;
    this.#clock = options.clock ?? realClock;
    this.#wantedKeepaliveMs = options.keepaliveMs ?? 0;
    this.#acceptedAtMs = this.#clock.now();
    this.#log = options.log ?? (() => {});
    this.#authority = new AuthorityKeeper(options, this.#clock, this.#log);
    this.#emitter = new Emitter((error) => {
      this.#counters.handlerErrors += 1;
      this.#log('error', 'a handler of the application failed', {
        code: 'router.handler.failed' satisfies RouterLogCodeName,
        error: toQuorateError(error).message,
      });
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
    if (session !== before.session) this.#servers.hadContact(this.#link.server);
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
        this.#heartbeats.reset('retry');
        return this.#reporter.retry();
      case 'current':
        this.#onCurrent(direct.position, direct.reachIndex);
        if (direct.prompt === true) this.#sendWholeHeartbeat();
        return;
      case 'heard':
        return this.#onCurrent(this.#heartbeats.positionOf(direct.serial), direct.reachIndex);
      case 'heartbeat-again':
        return this.#sendWholeHeartbeat();
      case 'settled':
        return this.#saver?.kept.settle(direct.file);
      case 'reload':
        return this.#giveUpModel(disputeInRequest(this.#state, direct));
      default:
        return this.#dispatch({ input: 'direct', direct });
    }
  }

  #sendWholeHeartbeat(): void {
    this.#heartbeats.reset();
    this.#dispatch({ input: 'timer', timer: 'heartbeat' });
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

  #makeLink(options: RouterOptions, open: typeof openConnection): RouterLink {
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
        congested: () => this.#sendWholeHeartbeat(),
        leaderless: () =>
          this.#log('warn', 'no leader answers through this NATS server, so the router tries its others', {
            code: 'router.leader.silent' satisfies RouterLogCodeName,
          }),
        unreachable: (error) => {
          this.#unreachable = error.message;
          this.#log('warn', error.message, { code: 'router.nats.unreachable' satisfies RouterLogCodeName });
        },
        change: (change) => {
          this.#link.leaderSearch.end();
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
          if (direct.what !== 'heartbeat-again') this.#link.leaderSearch.end();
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
      for (const change of created) this.#emit(change);
      if (wantsDirected(this.#state.settings)) this.#setDirected(true);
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
    return this.#emitter.on(event, handler);
  }

  changes(): AsyncIterableIterator<RouterChange> {
    const queue = new ChangeQueue(limits.iterationBehindMax, (ended) => this.#queues.delete(ended));
    if (this.#closing === null) this.#queues.add(queue);
    else queue.end();
    return copyingIterator(queue);
  }

  whenLive(timeoutMs = 30_000): Promise<void> {
    if (this.#closing !== null) return Promise.reject(closedError());
    if (this.phase === 'live') return Promise.resolve();
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const stop = this.on('phase', (phase) => {
      if (phase === 'live') resolve();
    });
    const cancel = this.#clock.after(timeoutMs, () =>
      reject(
        new QuorateError('timeout', `the router ${this.id} is ${this.phase} and not live after ${timeoutMs} ms`, {
          remedy: `It keeps trying; ${(this.phase === 'disconnected' && this.#unreachable) || 'its log and its alarms show the reason'}.`,
        }),
      ),
    );
    this.#waitingForLive.add(reject);
    return promise.finally(() => {
      stop();
      cancel();
      this.#waitingForLive.delete(reject);
    });
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    const { session } = this.#state;
    if (session !== null) {
      const heartbeat: Heartbeat = {
        ...heartbeatOf(this.#state, session),
        position: this.#model.position,
        applied: this.#reporter.report(),
        ...this.#delivery(),
        ...this.#provenance(),
        leaving: true,
        counters: this.#counters,
      };
      this.#link.report({ heartbeat });
    }
    for (const cancel of this.#timers.values()) cancel();
    this.#timers.clear();
    this.#authority.stop();
    this.#contact.close();
    for (const reject of this.#waitingForLive) reject(closedError());
    // Start saving first, because closing the connection to a hung server takes long.
    const saving = Promise.all([this.#reporter.close(), this.#saver?.close()]);
    await this.#link.close();
    for (const queue of [...this.#queues]) queue.end();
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

  #provenance(): Pick<HelloRequest, 'history' | 'kept'> {
    return { history: this.#state.follow.history, kept: this.#saver?.kept.report() };
  }

  #saveSoon(): void {
    if (this.#closing === null) this.#saver?.changed(this.#origin?.clusterId ?? null);
  }

  #reduce(input: RouterInput | DiskInput): readonly RouterEffect[] {
    if (this.#state.session !== null || input.input === 'connected') this.#acceptedAtMs = this.#clock.now();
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
        return void this.#ask(effect.request, effect.want, effect.controller);
      case 'hello':
        return void this.#greet(effect.request, effect.hello, effect.controller);
      case 'alert':
        return void this.#link
          .request('alert', effect.alert, routerAlertReplySchema, limits.alertTimeoutMs)
          .then((reply) => this.#dispatch({ input: 'alert-answered', id: effect.alert.id, taken: reply !== null }));
      case 'heartbeat':
        this.#sendHeartbeat(effect);
        return;
      case 'timer':
        this.#startTimer(effect.timer, this.#drawWait(effect));
        return;
      case 'save-endpoints':
        this.#servers.saveList(effect.list);
        this.#log('info', 'list of controllers', { controllers: effect.list.controllers.map((each) => each.id) });
        this.#emitter.emit('endpoints', copyOf(effect.list));
        return;
      case 'alarm':
        this.#log(effect.alarm.severity === 'warning' ? 'warn' : effect.alarm.severity, effect.alarm.message, {
          code: effect.alarm.code,
          details: effect.alarm.details,
        });
        this.#emitter.emit('alarm', effect.alarm);
        return;
      case 'phase':
        if (effect.phase === 'live') {
          this.#isStale = false;
          this.#link.download.cancel();
          this.#reporter.hurry();
        }
        this.#reporter.phaseChanged();
        this.#log('info', effect.phase);
        this.#emitter.emit('phase', effect.phase);
        return;
      case 'count':
        this.#count(effect.counter);
        return;
    }
  }

  #sendHeartbeat(effect: RouterEffect & { readonly effect: 'heartbeat' }): void {
    const { session } = this.#state;
    const heartbeat: Heartbeat = {
      ...effect.heartbeat,
      ...this.#delivery(),
      ...this.#provenance(),
      entities: this.#model.size,
      applied: this.#reporter.reportInHeartbeat(),
      counters: this.#counters,
      quiet: this.#contact.isQuiet || this.#isPositionWatched || undefined,
      reachIndex: this.#state.follow.mode.name === 'directed' ? (this.#model.reach?.index ?? 0) : undefined,
      loadedBytes: this.phase === 'syncing' ? this.#link.download.loadedBytes : undefined,
      link: this.#link.quality.state,
      report: effect.reports === 'sha256' ? this.#model.report() : undefined,
      sum: effect.reports === 'sum' ? this.#model.sum() : undefined,
    };
    const outgoing = session && this.#heartbeats.pass(heartbeat, session, this.#clock.now());
    if (outgoing === null) return;
    this.#link.report(outgoing, session?.keepaliveMs);
    if (heartbeat.quiet && this.phase === 'live') this.#link.leaderSearch.askedLeader();
    this.#isPositionWatched = false;
  }

  #applyChange({ change, source, part }: RouterEffect & { readonly effect: 'apply' }): void {
    // The part of a router that is not in the model is empty.
    if (change.isForAll && this.#model.get('router', this.id) === undefined) this.#model.advance(change.position);
    else if (source === 'model') this.#reload(() => this.#model.apply(change, source, part));
    else for (const each of this.#model.apply(change, source, part)) this.#tell(each);
  }

  #setDirected(directed: boolean): void {
    this.#link.setDirected(directed);
    const entities = this.#model.kinds().flatMap((kind) => this.#model.list(kind));
    this.#dispatch({ input: 'delivery', directed, entities });
  }

  /** The fields with which a heartbeat says how the router receives changes. */
  #delivery(): Pick<HelloRequest, 'directed' | 'broadcasts'> {
    const { follow, session, settings } = this.#state;
    const directed = wantsDirected(settings) ? follow.mode.name === 'directed' : undefined;
    if (this.#link.hasOwnKey) return { directed };
    const unheard = directed !== undefined && (session === null || !directed) ? 'untested' : undefined;
    return { directed, broadcasts: this.#link.hearsBroadcasts ? 'heard' : unheard };
  }

  async #greet(request: number, hello: HelloRequest, controller: string | null): Promise<void> {
    const body: HelloRequest = {
      ...hello,
      ...this.#provenance(),
      entities: this.#model.size,
      applied: this.#reporter.report(),
      keepaliveMs: this.#wantedKeepaliveMs,
    };
    const answer = await this.#link.request(
      'hello',
      wantsDirected(this.#state.settings) ? { ...body, ...this.#delivery(), directed: true } : body,
      helloReplySchema,
      limits.helloTimeoutMs,
      controller ?? undefined,
    );
    let reply = this.#link.hasOwnKey ? requiringDirected(answer) : answer;
    // A router that is disabled already needs no further proof.
    const trial = async () => (refusedAsDisabled(this.#state) ? 'refused' : this.#link.contact());
    if (reply?.ok === false && !(await obeys(reply.error, this.#origin, trial))) reply = null;
    const newest = this.#state.hello;
    const { directed } = this.#delivery();
    if (reply?.ok && request === newest.request && directed === (reply.directed !== true)) {
      this.#setDirected(!directed);
      // The position in this answer predates the new subscription, so a change in between would go unnoticed.
      return this.#greet(request, hello, reply.controller);
    }
    if (reply?.ok && request === newest.request) this.#model.extendReach(reply.position, reply.reachIndex);
    if (reply?.ok) this.#link.spread.agree(reply.reconnectSpreadMs);
    this.#dispatch({ input: 'hello-answered', request, reply });
    if (reply === null || this.#state.session === null) this.#link.searchIfDue(body).catch(() => {});
    if (this.#closing === null && (this.#state.session !== null || reply?.ok === false))
      this.#link.leaderSearch.afterHello(reply === null || reply.leaderless === true);
  }

  async #ask(request: number, want: SyncRequest['want'], controller: string | null): Promise<void> {
    const body: SyncRequest = {
      v: protocolVersion,
      router: this.id,
      clusterId: this.#origin?.clusterId,
      history: this.#state.follow.history,
      // A router that asks for rare keepalives is on a metered link.
      encoding: this.#wantedKeepaliveMs > 0 || this.#link.quality.state !== undefined ? 'br' : undefined,
      want,
    };
    const reply = await this.#link.sync(
      body,
      this.#state.follow.mode.name === 'directed' ? partOutcomeSchema : syncOutcomeSchema,
      controller ?? undefined,
    );
    if (reply !== null) this.#giveUpModel(disputeInAnswer(this.#state, reply));
    this.#dispatch({ input: 'sync-answered', request, outcome: reply ?? { what: 'failed' } });
  }

  #drawWait({ timer, minMs, maxMs }: RouterEffect & { readonly effect: 'timer' }): number {
    const { session, hello } = this.#state;
    const isRetry = session === null && (timer === 'alert' || (timer === 'hello' && hello.due === 'later'));
    const outage = {
      lastedMs: isRetry ? this.#clock.now() - this.#acceptedAtMs : 0,
      isRefused: hello.refusal !== null,
      keepaliveMs: this.#wantedKeepaliveMs,
    };
    return minMs + (maxMs - minMs) * this.#clock.random() + outageWaitMs(maxMs, outage) - maxMs;
  }

  /** Ends a long wait for the controllers, because a message shows that they are back. */
  #wake(): void {
    if (this.#wantedKeepaliveMs === 0 || this.phase !== 'greeting') return;
    this.#dispatch({
      input: 'direct',
      direct: { v: protocolVersion, what: 'hello-again', reason: 'a message arrived' },
    });
  }

  #startTimer(name: RouterTimer, drawnMs: number): void {
    // Align regular heartbeats to time slots, so that those of many routers arrive together, and servers wake up less
    // often.
    const isSlotted = name === 'heartbeat' && drawnMs >= limits.slottedHeartbeatMinMs;
    const delayMs = isSlotted ? slottedDelay(drawnMs, this.#clock.wallMs()) : drawnMs;
    this.#timers.get(name)?.();
    this.#timers.set(
      name,
      this.#clock.after(delayMs, () => {
        this.#timers.delete(name);
        this.#dispatch({ input: 'timer', timer: name });
      }),
    );
  }

  #tell(change: RouterChange): void {
    this.#saveSoon();
    this.#reporter.push(change);
    this.#emit(change);
  }

  #emit(change: RouterChange): void {
    if (this.#emitter.has('change')) handleCopy(change, (copy) => this.#emitter.emit('change', copy));
    for (const queue of this.#queues) queue.push(change);
  }

  #count(counter: RouterCounter): void {
    this.#counters[counter] += 1;
  }
}

function closedError(): QuorateError {
  return new QuorateError('stopping', 'the router client is closed', 'Create a new client with connectRouter.');
}

function emptyCounters(): Record<RouterCounter | 'handlerErrors', number> {
  return {
    events: 0,
    duplicates: 0,
    gaps: 0,
    staleEvents: 0,
    conflicts: 0,
    bufferOverflows: 0,
    changesFetched: 0,
    resyncs: 0,
    continuations: 0,
    pageRestarts: 0,
    syncRetries: 0,
    targetsGivenUp: 0,
    badReplies: 0,
    hellos: 0,
    hellosRefused: 0,
    endpointsAccepted: 0,
    endpointsRefused: 0,
    alertsDropped: 0,
    undecodable: 0,
    handlerErrors: 0,
  };
}
