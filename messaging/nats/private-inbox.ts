/**
 * Requests over a connection that was opened with a key, but without `inbox`. A key from Quorate may subscribe only to its
 * private inbox, whose subject contains the cluster's name. The key does not hold that name, and the library fixes its own
 * inbox when it connects, so the API client receives its answers here instead.
 */
import { Readable } from 'node:stream';
import {
  ClosedConnectionError,
  createInbox,
  type Msg,
  type NatsConnection,
  NoRespondersError,
  TimeoutError,
} from 'nats';
import type { Subjects } from '../wire/subjects.js';
import { holderOfCreds } from './creds.js';
import { denialOf } from './failure.js';
import type { ConnectionOptions } from './options.js';
import type { Requester } from './request.js';

type Inbox = Requester<string, Msg>;

const noRespondersStatus = 503;
const withoutInbox = new WeakMap<object, { readonly connection: NatsConnection; readonly credsFile?: string }>();

/** Records a new connection for {@link inboxOfKey}. */
export function noteKey(
  connection: NatsConnection,
  { inbox, creds, credsFile, nkeySeedFile }: ConnectionOptions,
): void {
  if (inbox === undefined && (creds ?? credsFile ?? nkeySeedFile) !== undefined)
    withoutInbox.set(connection, { connection, credsFile });
}

/** Sends requests with the inbox that the key allows. Undefined if the connection has an inbox already, or no key. */
export function inboxOfKey(given: object, subjects: Subjects, operator: string): Inbox | undefined {
  const noted = withoutInbox.get(given);
  if (noted === undefined) return undefined;
  const { connection, credsFile } = noted;

  async function choose(): Promise<Inbox> {
    const holder = holderOfCreds(credsFile);
    const prefix = subjects.inbox(
      holder?.speaker === 'controller' ? 'controller' : 'operator',
      holder?.name ?? operator,
    );
    // A seed does not say who issued it, so its permissions decide.
    const isPrivate = holder !== null || !(await allowsDefaultInbox(connection));
    return isPrivate ? new PrivateInbox(connection, prefix) : connection;
  }

  let choice: Promise<Inbox> | undefined;
  return {
    async requestMany(subject, body, options) {
      choice ??= choose().catch((error: unknown) => {
        choice = undefined;
        throw error;
      });
      const late = Promise.withResolvers<never>();
      const timer = setTimeout(() => late.reject(new TimeoutError()), options.maxWait);
      const inbox = await Promise.race([choice, late.promise]).finally(() => clearTimeout(timer));
      return inbox.requestMany(subject, body, options);
    },
  };
}

async function allowsDefaultInbox(connection: NatsConnection): Promise<boolean> {
  const trial = connection.subscribe(`${createInbox()}.*`, { callback: () => undefined });
  try {
    await connection.flush();
    return !trial.isClosed();
  } finally {
    trial.unsubscribe();
  }
}

/** One subscription that receives the replies to all requests. */
class PrivateInbox implements Inbox {
  readonly #connection: NatsConnection;
  readonly #base: string;
  /** The open requests by their reply subjects, oldest first. */
  readonly #pending = new Map<string, { readonly subject: string; readonly replies: Readable }>();
  #isSubscribed = false;
  #requests = 0;

  constructor(connection: NatsConnection, prefix: string) {
    this.#connection = connection;
    this.#base = createInbox(prefix);
    void connection.closed().then(() => this.#failAll(new ClosedConnectionError()));
    void this.#watchDenials();
  }

  async requestMany(subject: string, body: string, { maxWait }: { maxWait: number }): Promise<AsyncIterable<Msg>> {
    this.#subscribe();
    this.#requests += 1;
    const reply = `${this.#base}.${this.#requests}`;
    this.#connection.publish(subject, body, { reply });
    const replies = new Readable({ objectMode: true, read: () => undefined });
    this.#pending.set(reply, { subject, replies });
    const timer = setTimeout(() => this.#take(reply)?.push(null), maxWait);
    return replies.once('close', () => {
      clearTimeout(timer);
      this.#pending.delete(reply);
    });
  }

  #subscribe(): void {
    if (this.#isSubscribed) return;
    this.#connection.subscribe(`${this.#base}.*`, {
      callback: (error, message) => {
        if (error === null) return this.#receive(message);
        this.#isSubscribed = false;
        this.#failAll(error);
      },
    });
    this.#isSubscribed = true;
  }

  #receive(message: Msg): void {
    const request = this.#pending.get(message.subject);
    if (message.headers?.code === noRespondersStatus) request?.replies.destroy(new NoRespondersError(request.subject));
    else request?.replies.push(message);
  }

  /** The server reports a refused message on the connection, and names only its subject. */
  async #watchDenials(): Promise<void> {
    for await (const status of this.#connection.status()) {
      if (status.type !== 'error') continue;
      const denied = denialOf(status.error)?.subject;
      const [reply] = [...this.#pending].find(([, { subject }]) => subject === denied) ?? [];
      if (reply !== undefined) this.#take(reply)?.destroy(status.error);
    }
  }

  #failAll(error: Error): void {
    for (const reply of this.#pending.keys()) this.#take(reply)?.destroy(error);
  }

  #take(reply: string): Readable | undefined {
    const request = this.#pending.get(reply);
    this.#pending.delete(reply);
    return request?.replies;
  }
}
