/** The router's subscriptions. This module decodes and validates messages; decisions are made elsewhere. */
import * as z from 'zod';
import type { Msg, NatsConnection, Subscription } from '../../../nats/connection.js';
import { isKeyUnreadable, isOwnScopeKey } from '../../../nats/credentials/creds.js';
import { compiled } from '../../../util/compiled-schema.js';
import { toQuorateError } from '../../../wire/errors.js';
import { broadcastSchema, partMessageSchema } from '../../../wire/schemas/directed.js';
import { entityChangeEventSchema } from '../../../wire/schemas/events.js';
import type { ModelChange } from '../../../wire/schemas/model.js';
import { routerDirectSchema } from '../../../wire/schemas/router.js';
import { subjectsOf } from '../../../wire/subjects.js';
import { parseJson } from '../../api/client.js';
import { Broadcasts } from '../sync/broadcasts.js';
import type { LinkOptions } from './link-options.js';

type Options = Pick<LinkOptions, 'cluster' | 'router' | 'connection' | 'handlers'>;

export class Subscriptions {
  readonly broadcasts: Broadcasts;
  readonly #options: Options;
  readonly #current: () => NatsConnection | null;
  readonly #subjects;
  #hasOwnKey: boolean | 'unknown';
  #isDirected = false;
  /** The subscription to the events of all entities, or to the broadcasts for directed routers. */
  #changes: Subscription | undefined;

  constructor(options: Options, current: () => NatsConnection | null) {
    this.#options = options;
    this.#current = current;
    this.#subjects = subjectsOf(options.cluster);
    this.#hasOwnKey = isKeyUnreadable(options.connection) ? 'unknown' : isOwnScopeKey(options.connection);
    this.broadcasts = new Broadcasts(options.router);
  }

  /** Whether the router's key has the scope `own`. That is known from the first connection on. */
  get hasOwnKey(): boolean {
    return this.#hasOwnKey === true;
  }

  get isDirected(): boolean {
    return this.#isDirected;
  }

  /** Chooses the subjects of directed delivery, or those of the events of all entities. */
  setDirected(isDirected: boolean): void {
    const connection = this.#current();
    this.#isDirected = isDirected;
    this.broadcasts.reset();
    if (connection === null || connection.isClosed()) return;
    this.#changes?.unsubscribe();
    this.#subscribeToChanges(connection);
  }

  subscribe(connection: NatsConnection): void {
    const { handlers, router } = this.#options;
    if (this.#hasOwnKey === 'unknown') this.#hasOwnKey = isOwnScopeKey(this.#options.connection);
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
    const isFirst = !this.broadcasts.areHeard;
    const change = this.broadcasts.take(data);
    if (change !== null) handlers.change(change);
    if (isFirst) handlers.broadcastsHeard?.(data.position);
  }

  #listen(connection: NatsConnection, subject: string, handle: (message: Msg) => void): Subscription {
    return connection.subscribe(subject, {
      callback: (error, message) => {
        if (error !== null || connection !== this.#current()) return;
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
