/** The router client: connects the session with the router's files and with the program. */

import { toQuorateError } from '../../wire/errors.js';
import { configOf } from '../../wire/kinds/config.js';
import type { EndpointList } from '../../wire/schemas/router.js';
import type { NewAlarm } from './alerts.js';
import type { ApplyHandler } from './apply/applier.js';
import type { ConnectedRouter, RouterClient, RouterRefusal } from './client-api.js';
import { type RouterClock, realClock } from './clock.js';
import type { ConfigHandler } from './config/config-handler.js';
import { concernsConfigsOf } from './config/effective-config.js';
import { HeldConfigs } from './config/held-configs.js';
import type { Opener } from './connection/link-options.js';
import { systemOpener } from './connection/link-options.js';
import { ContentFetcher } from './contents/content-fetcher.js';
import { ModelSaver } from './disk/model-saver.js';
import { diskOptionsOf, readSavedState, type SavedState } from './disk/saved-state.js';
import type { RouterLogCodeName } from './log-codes.js';
import { type ModelView, type RouterChange, RouterModel } from './model-view.js';
import type { RouterOptions } from './options.js';
import { checkOptions } from './options.js';
import { DeliveryGate } from './program/delivery-gate.js';
import type { StaleModel } from './program/local-model.js';
import { LocalModel } from './program/local-model.js';
import { ProgramConfigs } from './program/program-configs.js';
import { copyingView, copyOf, copyOfData, handleCopy } from './program/program-copies.js';
import type { RouterEvents } from './program/program-events.js';
import { ProgramEvents } from './program/program-events.js';
import { Reporter } from './program/reporter.js';
import { isScopeUnknown, withScopeOfKey } from './session/key-scope.js';
import { Session, type SessionOptions } from './session/session.js';
import type { RouterCounters } from './sync/counters.js';
import { type RouterPhase, refusedAsDisabled } from './sync/router-state.js';
import { originOf } from './sync/turn.js';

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
  // This comes first, so that a key that appears in between is not missed.
  const awaitsKey = isScopeUnknown(given);
  const checked = withScopeOfKey(given);
  checkOptions(checked);
  const state = await readSavedState(checked);
  // Until the key can be read, the router serves its saved model, of either scope.
  if (!awaitsKey || state.saved?.found !== 'foreign' || state.saved.copy?.scope !== 'own')
    return new NatsRouterClient(checked, { open, awaitsKey }, state);
  const options = { ...checked, scope: 'own' } as const;
  return new NatsRouterClient(options, { open, awaitsKey }, await readSavedState(options));
}

class NatsRouterClient implements RouterClient {
  readonly id: string;
  readonly #clock: RouterClock;
  readonly #model = new RouterModel();
  readonly #view = copyingView(this.#model, () => {
    this.#session.heartbeats.isPositionWatched = this.#session.state.follow.mode.name === 'directed';
    return this.#model.reach;
  });
  readonly #local: LocalModel;
  readonly #reporter: Reporter;
  readonly #events: ProgramEvents;
  readonly #contents: ContentFetcher;
  readonly #configs: ProgramConfigs;
  readonly #session: Session;
  #closing: Promise<void> | null = null;

  constructor(
    options: RouterOptions,
    link: Pick<SessionOptions, 'open' | 'awaitsKey'>,
    { endpoints, saved, origin, lastServer }: SavedState,
  ) {
    const clock = options.clock ?? realClock;
    const log = options.log ?? (() => {});
    const isClosing = (): boolean => this.#closing !== null;
    const events = new ProgramEvents({
      id: options.id,
      clock,
      phase: () => this.phase,
      isClosing,
      unreachable: () => this.#session.unreachable,
      handlerFailed: (error) => {
        this.#session.counters.handlerErrors += 1;
        log('error', 'a handler of the application failed', {
          code: 'router.handler.failed' satisfies RouterLogCodeName,
          error: toQuorateError(error).message,
        });
      },
    });
    const raise = (alarm: NewAlarm): void => this.#session.raise(alarm);
    const disk = { ...diskOptionsOf(options), model: this.#model, clock, raise };
    const saver = saved && new ModelSaver({ ...disk, finding: saved });
    const held = new HeldConfigs(disk);
    const contents = new ContentFetcher({
      ...disk,
      ask: async (question) =>
        this.#session.state.session === null ? null : this.#session.link.askForBlocks(question),
      inUse: () => reporter.configs.inUse(),
      onProgress: () => {
        gate.release();
        reporter.configs.refresh();
      },
    });
    const gate = new DeliveryGate(() => contents.isComplete);
    const reporter: Reporter = new Reporter({
      ...disk,
      contents: contents.local,
      gate,
      held,
      log,
      saveModel: async () => saver?.flush(),
      isTooOld: saved?.found === 'too-old',
      phase: () => this.#session.phase,
      isRefused: () => refusedAsDisabled(this.#session.state),
      probe: (isRepeat) => this.#session.probe(isRepeat),
      askAboutUndo: (question) => this.#session.link.askAboutUndo(question),
      sendHeartbeat: () => this.#session.dispatch({ input: 'timer', timer: 'heartbeat' }),
    });
    const saveSoon = (): void => {
      if (!isClosing()) saver?.changed(originOf(this.#session.state)?.clusterId ?? null);
    };
    const local = new LocalModel(this.#model, saver, held, saveSoon, (change) => {
      if (concernsConfigsOf(options.id, change.entity)) contents.follow();
      reporter.push(change);
      gate.pass(() => events.changed(change));
      gate.release();
    });
    this.#contents = contents;
    this.#configs = new ProgramConfigs(contents.local);
    this.id = options.id;
    this.#clock = clock;
    this.#local = local;
    this.#reporter = reporter;
    this.#events = events;
    this.#session = new Session(options, {
      ...link,
      lastServer,
      clock,
      log,
      local,
      reporter,
      events,
      contents,
      gate,
      isClosing,
    });
    this.#session.begin(endpoints, saved, origin);
  }

  get model(): ModelView {
    return this.#view;
  }

  get stale(): StaleModel | null {
    return this.#local.staleAt(this.#clock.wallMs());
  }

  config<Data>(type: string, service?: string): Data | undefined {
    const kind = service === undefined ? 'router' : 'service';
    if (service === undefined) this.#local.held.release([type]);
    const hold = service === undefined ? this.#local.held.holdOf(type) : undefined;
    const config = hold
      ? (hold.config ?? undefined)
      : configOf(this.#model, this.#model.get(kind, service ?? this.id), type);
    return (service === undefined ? this.#configs.dataOf(type, config) : copyOfData(config)) as Data | undefined;
  }

  get endpoints(): EndpointList | null {
    return copyOf(this.#session.state.endpoints);
  }

  get phase(): RouterPhase {
    const { phase } = this.#session;
    return phase === 'live' && !this.#contents.isComplete ? 'syncing' : phase;
  }

  get refusal(): RouterRefusal | null {
    const { refusal } = this.#session.state.hello;
    if (refusal === null || this.phase !== 'refused') return null;
    const { code, message, remedy } = refusal;
    return { code, message, remedy, isDisabled: refusedAsDisabled(this.#session.state) === true };
  }

  get counters(): RouterCounters {
    return { ...this.#session.counters };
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
    this.#session.leave();
    this.#contents.close();
    this.#events.endWaits();
    // Start saving first, because closing the connection to a hung server takes long.
    const saving = Promise.all([this.#reporter.close(), this.#local.saver?.close()]);
    await this.#session.link.close();
    this.#events.endIterators();
    await Promise.all([this.#session.saved(), saving]);
  }
}
