/** The router client as an application sees it. */
/// <reference lib="esnext.disposable" preserve="true" />

import type { JsonMap } from '../../wire/kinds/document.js';
import type { EndpointList } from '../../wire/schemas/router.js';
import type { ApplyHandler } from './apply/applier.js';
import type { ConfigHandler } from './config/config-handler.js';
import type { ModelView, RouterChange } from './model-view.js';
import type { StaleModel } from './program/local-model.js';
import type { RouterEvents } from './program/program-events.js';
import type { RouterCounters } from './sync/counters.js';
import type { RouterPhase } from './sync/router-state.js';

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
