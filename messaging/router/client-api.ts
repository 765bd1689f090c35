/** The router client as an application sees it. */
import type { ConnectionOptions } from '../nats/connection.js';
import type { IndexType } from '../position.js';
import type { VersionRange } from '../protocol.js';
import type { EndpointList } from '../schemas/router.js';
import type { RouterAlarm } from './alerts.js';
import type { ApplyHandler } from './applier.js';
import type { RouterClock } from './clock.js';
import type { ModelView, RouterChange } from './model-view.js';
import type { RouterCounter, RouterPhase } from './router-state.js';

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
  /** False: keeps the model in memory only, and fetches all of it at each start. Default: true. */
  readonly saveModel?: boolean;
  /** At the start, a saved model that is older than this is ignored, with an alarm. Default: no limit. */
  readonly modelAgeMaxMs?: number;
  /** Version of the router's software, shown to operators. At most 64 characters. */
  readonly version?: string;
  /** Range of protocol versions to offer. Default: all that this client understands. */
  readonly protocol?: VersionRange;
  /**
   * Part of the model to hold. `whole` (default): everything. `own`: what the controllers choose for this router: the router
   * itself, the policies that select it, the services and identities that those policies join, and the configs that it and those
   * services refer to.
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

/** A model that was read from disk, and that no controller has confirmed yet. */
export interface StaleModel {
  /** When the router was last live with this model, in milliseconds since 1970. */
  readonly liveAt: number;
  readonly ageMs: number;
}

export interface RouterClient {
  readonly id: string;
  readonly model: ModelView;
  /** Set from a start with the saved model until the router is live for the first time; otherwise null. */
  readonly stale: StaleModel | null;
  /** The last good list of controllers; null before the first. */
  readonly endpoints: EndpointList | null;
  readonly phase: RouterPhase;
  /** A copy of the counters, which begin when the client is made. */
  readonly counters: RouterCounters;
  /**
   * The data of this router's config of a type, such as `proxy.v1`; with the id of a `service`, of that service's config.
   * Undefined if there is none. The data is frozen and fits the type's schema; `Data` is the caller's description of that schema.
   */
  config<Data = Readonly<Record<string, unknown>>>(type: string, service?: string): Data | undefined;
  /** Returns a function that removes the handler. An error thrown by a handler is logged and counted. */
  on<Name extends keyof RouterEvents>(event: Name, handler: (value: RouterEvents[Name]) => void): () => void;
  /**
   * Sets the one handler that applies changes, and makes the router report its outcome to the controllers. The handler first
   * gets each entity of the present model as `created`, then each change, one at a time. A change that it rejects is offered
   * again from time to time, until it is applied or the entity changes again.
   * @throws QuorateError `invalid-config` if a handler is set already
   */
  onApply(handler: ApplyHandler): void;
  /**
   * Every change from now on, each once and in order, for `for await`. The iteration ends when the client is closed, and throws
   * `overloaded` when the loop falls more than 65,536 changes behind.
   */
  changes(): AsyncIterableIterator<RouterChange>;
  /**
   * Resolves when the router holds every change that it has heard of. @throws QuorateError `timeout`, or `stopping` once closed
   */
  whenLive(timeoutMs?: number): Promise<void>;
  /** Tells the controllers that the router leaves, ends all iterations, saves the model and closes the connection. May be called again. */
  close(): Promise<void>;
}
