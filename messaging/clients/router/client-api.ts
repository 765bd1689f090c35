/** The router client as an application sees it. */
/// <reference lib="esnext.disposable" preserve="true" />

import type { ConnectionOptions } from '../../nats/connection.js';
import type { JsonMap } from '../../wire/kinds/document.js';
import type { IndexType } from '../../wire/position.js';
import type { VersionRange } from '../../wire/protocol.js';
import type { EndpointList } from '../../wire/schemas/router.js';
import type { RouterAlarm } from './alerts.js';
import type { ApplyHandler } from './apply/applier.js';
import type { RouterClock } from './clock.js';
import type { ConfigHandler } from './config/config-handler.js';
import type { ModelView, RouterChange } from './model-view.js';
import type { RouterCounter, RouterPhase } from './sync/router-state.js';

export type RouterLog = (
  level: 'info' | 'warn' | 'error',
  message: string,
  fields?: Readonly<Record<string, unknown>>,
) => void;

export interface RouterOptions {
  /** Name of the cluster whose controllers the router belongs to. */
  readonly cluster: string;
  /** Id of the router: 1 to 64 of the characters A-Z a-z 0-9 _ -. No two routers of one cluster may share an id. */
  readonly id: string;
  /** Addresses of NATS servers for the first connection, and as a fallback: `nats://host:port`. At least one. */
  readonly servers: readonly string[];
  /** User, token, NKey, creds file and TLS settings, as for every connection. */
  readonly credentials?: Omit<ConnectionOptions, 'servers' | 'name' | 'waitForServer'>;
  /** Directory for the model and the last good list of controllers; created if missing. Each router needs its own. */
  readonly dataDirectory: string;
  /** If false, the router keeps the model only in memory, and fetches all of it at each start. Default: true. */
  readonly saveModel?: boolean;
  /** At the start, a saved model that is older than this is ignored, with an alarm. Default: no limit. */
  readonly modelAgeMaxMs?: number;
  /**
   * For a metered link: the interval at which the router reports that it is alive while nothing changes, up to 5 minutes.
   * It counts as offline after three such intervals. Default: the controllers' interval of 5 s.
   */
  readonly keepaliveMs?: number;
  /** Version of the router's software, shown to operators. At most 64 characters. */
  readonly version?: string;
  /** Range of protocol versions to offer. Default: all that this client understands. */
  readonly protocol?: VersionRange;
  /**
   * How much of the model the router holds. `whole` (the default) is everything. `own` is the part that the controllers
   * select for this router: its own entity, the policies that select it, the services and identities that those
   * policies select, and the configs that the router and those services refer to.
   */
  readonly scope?: 'whole' | 'own';
  /** Types of index that this router understands. Default: both. */
  readonly indexTypes?: readonly IndexType[];
  readonly log?: RouterLog;
  readonly clock?: RouterClock;
}

/** Events for `on`. */
export type RouterEvents = {
  /** The model changed; `client.model` already shows the change. */
  change: RouterChange;
  /** A new list of controllers was accepted. */
  endpoints: EndpointList;
  /** A problem that an operator should know of; the controllers receive it too. */
  alarm: RouterAlarm;
  phase: RouterPhase;
};

export type RouterCounters = Readonly<Record<RouterCounter | 'handlerErrors', number>>;

/** A model that may be outdated, because it was read from disk or the controllers have stopped answering. */
export interface StaleModel {
  /** When a controller last confirmed this model, in milliseconds since 1970. */
  readonly liveAt: number;
  readonly ageMs: number;
}

/** Why the controllers do not accept a router. */
export interface RouterRefusal {
  /** `hello-refused` or `unsupported-version`. */
  readonly code: string;
  readonly message: string;
  readonly remedy: string;
  /** The router is disabled or revoked, and should stop serving. */
  readonly isDisabled: boolean;
}

export interface RouterClient {
  readonly id: string;
  readonly model: ModelView;
  /** Set if the router started with its saved model or lost contact, and has not been live since; otherwise null. */
  readonly stale: StaleModel | null;
  /** The last valid list of controllers; null until the router has one. */
  readonly endpoints: EndpointList | null;
  readonly phase: RouterPhase;
  /** Why the router is refused, in the phase `refused`; otherwise null. */
  readonly refusal?: RouterRefusal | null;
  /** A copy of the counters, which start at zero when the client is created. */
  readonly counters: RouterCounters;
  /**
   * Returns the data of this router's config of the given type, such as `proxy.v1`. If `service` is the id of a
   * service, returns the data of that service's config instead. Undefined if there is no such config. The data is
   * a copy, and matches the schema of its type. `Data` is the caller's TypeScript type for that schema.
   */
  config<Data = Readonly<Record<string, unknown>>>(type: string, service?: string): Data | undefined;
  /** Returns a function that removes the handler. An error thrown by a handler is logged and counted. */
  on<Name extends keyof RouterEvents>(event: Name, handler: (value: RouterEvents[Name]) => void): () => void;
  /**
   * Sets the handler that applies changes, and makes the router report the handler's results to the controllers. The
   * handler first receives each entity of the current model as `created`, and then each change, one at a time. A change
   * that it rejects is retried periodically, until it is applied or the entity changes again.
   * @throws QuorateError `invalid-config` if a handler is already set
   */
  onApply(handler: ApplyHandler): void;
  /**
   * Runs the router's config of the given type with `handler`, and reports the results to the controllers. The router
   * keeps its last good data on disk, and returns to it if new data is rejected, makes the program unhealthy, ends the
   * process repeatedly, or cuts the router off from the controllers. Returns a function that removes the handler.
   * @throws QuorateError `invalid-config` if the type has a handler already, or the handler is not valid
   */
  onConfig<Data = JsonMap>(type: string, handler: ConfigHandler<Data>): () => void;
  /**
   * Runs the configs of several types as one. The data maps each type that the router has to the data of its config, and
   * is undefined if it has none of them.
   */
  onConfig<Data = Partial<Record<string, JsonMap>>>(types: readonly string[], handler: ConfigHandler<Data>): () => void;
  /**
   * Every change from now on, each once and in order, for `for await`. The iteration ends when the client is closed, and throws
   * `overloaded` when the loop falls more than 65,536 changes behind.
   */
  changes(): AsyncIterableIterator<RouterChange>;
  /**
   * Resolves when the router has caught up with every change that it knows of.
   * @throws QuorateError `timeout`, or `stopping` if the client is closed
   */
  whenLive(timeoutMs?: number): Promise<void>;
  /**
   * Notifies the controllers that the router is leaving, ends all iterations, saves the model and closes the
   * connection. It is safe to call this more than once.
   */
  close(): Promise<void>;
  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose]?(): Promise<void>;
}

/** What `connectRouter` returns. Later members are optional in `RouterClient`, so that a program's own stand-in still fits. */
export type ConnectedRouter = RouterClient & Required<Pick<RouterClient, 'refusal' | typeof Symbol.asyncDispose>>;
