/** Receives the replies to all requests of a connection, with one subscription for each inbox. */
import {
  ClosedConnectionError,
  createInbox,
  DrainingConnectionError,
  type Msg,
  type NatsConnection,
  NoRespondersError,
  type Payload,
} from 'nats';
import { denialOf } from '../failure.js';
import type { ConnectionOptions } from '../options.js';

interface Pending {
  readonly subject: string;
  readonly timer: NodeJS.Timeout;
  readonly isLast: (reply: Msg) => boolean;
  readonly resolve: (last: Msg | undefined) => void;
  readonly reject: (error: Error) => void;
}

const noRespondersStatus = 503;
const byConnection = new WeakMap<object, Multiplexer>();

/** As in the NATS library, a wait that is zero or missing lasts a second. */
export const waitOrDefault = (waitMs: number | undefined): number => waitMs || 1_000;

export function addMultiplexer(connection: NatsConnection, options: ConnectionOptions): void {
  byConnection.set(connection, new Multiplexer(connection, options));
}

/** Undefined for a connection that a program has opened itself, because its inbox is unknown. */
export function multiplexerOf(connection: object): Multiplexer | undefined {
  return byConnection.get(connection);
}

export class Multiplexer {
  readonly connection: NatsConnection;
  readonly options: ConnectionOptions;
  /** The start of the reply subjects in each inbox that is subscribed to. */
  readonly #bases = new Map<string | undefined, string>();
  /** The open requests by their reply subjects, oldest first. */
  readonly #pending = new Map<string, Pending>();
  #requests = 0;

  constructor(connection: NatsConnection, options: ConnectionOptions) {
    this.connection = connection;
    this.options = options;
    void connection.closed().then(() => this.#failAll(new ClosedConnectionError()));
    void this.#watchDenials();
  }

  /** Shows each reply to `isLast`, and resolves to the one that it accepts, or to undefined after `waitMs`. */
  send(
    subject: string,
    body: Payload,
    waitMs: number,
    isLast: Pending['isLast'],
    inbox = this.options.inbox,
  ): Promise<Msg | undefined> {
    return new Promise((resolve, reject) => {
      if (this.connection.isDraining()) throw new DrainingConnectionError();
      this.#requests += 1;
      const reply = `${this.#bases.get(inbox) ?? this.#subscribe(inbox)}.${this.#requests}`;
      this.connection.publish(subject, body, { reply });
      const timer = setTimeout(() => this.#take(reply)?.resolve(undefined), waitOrDefault(waitMs));
      this.#pending.set(reply, { subject, timer, isLast, resolve, reject });
    });
  }

  #subscribe(inbox: string | undefined): string {
    const base = createInbox(inbox);
    this.connection.subscribe(`${base}.*`, {
      callback: (error, message) => {
        if (error === null) return this.#receive(message);
        this.#bases.delete(inbox);
        this.#failAll(error, base);
      },
    });
    this.#bases.set(inbox, base);
    return base;
  }

  #receive(message: Msg): void {
    const request = this.#pending.get(message.subject);
    if (request === undefined) return;
    try {
      if (message.headers?.code === noRespondersStatus) throw new NoRespondersError(request.subject);
      if (request.isLast(message)) this.#take(message.subject)?.resolve(message);
    } catch (error) {
      this.#take(message.subject)?.reject(error as Error);
    }
  }

  /** The server reports a refused message on the connection, and names only its subject. */
  async #watchDenials(): Promise<void> {
    for await (const status of this.connection.status()) {
      if (status.type !== 'error') continue;
      const denied = denialOf(status.error)?.subject;
      const [reply] = [...this.#pending].find(([, { subject }]) => subject === denied) ?? [];
      if (reply !== undefined) this.#take(reply)?.reject(status.error);
    }
  }

  #failAll(error: Error, base = ''): void {
    for (const reply of this.#pending.keys()) if (reply.startsWith(base)) this.#take(reply)?.reject(error);
  }

  #take(reply: string): Pending | undefined {
    const request = this.#pending.get(reply);
    this.#pending.delete(reply);
    clearTimeout(request?.timer);
    return request;
  }
}
