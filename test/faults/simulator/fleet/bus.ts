/**
 * A NATS server in virtual time, and the part of the client library that controllers, routers and clients use. Each
 * connection delivers in order, with a random delay. A connection that is cut loses the messages in flight, and emits a
 * disconnect status.
 */

import { EventEmitter, on } from 'node:events';
import { addressOf } from '../../../../messaging/nats/address.js';
import { type NatsConnection, NatsEvents } from '../../../../messaging/nats/connection.js';
import type { Random } from '../../../support/random.js';
import { Interests, matches } from './interests.js';
import { Routes } from './routes.js';
import type { SimulatedProcess, VirtualTime } from './virtual-time.js';

type Payload = string | Uint8Array;

interface Message {
  readonly subject: string;
  readonly reply: string | undefined;
  readonly data: Uint8Array;
  string(): string;
  json(): unknown;
  respond(payload: Payload): void;
}

/** Whether a request waits for further replies after this one. */
type GoesOn = (reply: Message) => boolean;

interface SubscribeOptions {
  readonly queue?: string;
  readonly max?: number;
  readonly callback?: (error: null, message: Message) => void;
}

interface Interest extends SubscribeOptions {
  readonly connection: BusConnection;
  readonly pattern: readonly string[];
  received: number;
  isClosed: boolean;
}

export interface BusConnectionOptions {
  readonly owner: SimulatedProcess | undefined;
  readonly inbox: string;
  readonly noEcho?: boolean;
  /** The address under which the client knows the server. */
  readonly server?: string;
  /** The speed of the link in each direction. Default: unlimited. */
  readonly kbitPerSecond?: number | undefined;
}

const delayMaxMs = 2;

export class Bus {
  readonly interests = new Interests<Interest>();
  readonly routes = new Routes();
  readonly time: VirtualTime;
  readonly random: Random;
  /** Chooses messages that the server drops, so that their requests time out. */
  loses: ((subject: string) => boolean) | undefined;

  constructor(time: VirtualTime, random: Random) {
    this.time = time;
    this.random = random;
  }

  connect(options: BusConnectionOptions): BusConnection {
    return new BusConnection(this, options);
  }

  /** Delivers a message to its subscribers. Returns whether there were any. */
  route(from: BusConnection, subject: string, data: Uint8Array, reply: string | undefined): boolean {
    if (this.loses?.(subject) === true) return true;
    const faultTo = ({ connection }: Interest) => this.routes.faultBetween(from.server, connection.server);
    const matching = this.interests
      .matching(subject)
      .filter((each) => each.connection.hears(from) && faultTo(each) !== 'closed');
    for (const [queue, group] of Map.groupBy(matching, (each) => each.queue))
      for (const each of queue === undefined ? group : [this.random.pick(group)])
        if (faultTo(each) === undefined) each.connection.deliver(each, subject, data, reply);
    return matching.length > 0;
  }
}

const failure = (name: string): Error => Object.assign(new Error(name), { name });

export class BusConnection {
  readonly info = {
    max_payload: 1024 * 1024,
    version: '2.10.0',
    server_name: 'simulated',
    server_id: 'simulated',
    host: 'localhost',
    port: 4222,
  };
  /** The address under which the client knows its current server. */
  server: string;
  /** Alters the text of incoming messages, to simulate a bug in the receiving program. */
  garble: ((text: string) => string) | undefined;
  /** Set while the connection works, but its server is a leaf node that has lost its link. */
  isBehindLostLink = false;
  /** The traffic in both directions. The bytes include subjects. */
  readonly carried = { logins: 1, messages: 0, bytes: 0 };
  readonly #bus: Bus;
  readonly #options: BusConnectionOptions;
  readonly #interests = new Set<Interest>();
  readonly #statuses = new EventEmitter().setMaxListeners(0);
  readonly #flushes = new Set<(error: Error) => void>();
  readonly #closing = Promise.withResolvers<void>();
  readonly #arrivals = { up: 0, down: 0 };
  /** Counts disconnects and reconnects. A message is lost if the count changes while it is in flight. */
  #cuts = 0;
  #isUp = true;
  #isClosed = false;

  constructor(bus: Bus, options: BusConnectionOptions) {
    this.#bus = bus;
    this.#options = options;
    this.server = options.server ?? this.info.server_name;
    if (bus.routes.servers.includes(this.server))
      Object.assign(this.info, { server_name: this.server, server_id: this.server });
  }

  get asNats(): NatsConnection {
    return this as unknown as NatsConnection;
  }

  // ---- the network

  hears(sender: BusConnection): boolean {
    return (
      this.#isUp &&
      this.isBehindLostLink === sender.isBehindLostLink &&
      !(sender === this && this.#options.noEcho === true)
    );
  }

  setUp(isUp: boolean): void {
    if (this.#isUp === isUp || this.#isClosed) return;
    this.#isUp = isUp;
    this.#cuts += 1;
    if (isUp) this.carried.logins += 1;
    for (const each of this.#interests) this.#bus.interests[isUp && !each.isClosed ? 'add' : 'delete'](each);
    const type = isUp ? NatsEvents.Reconnect : NatsEvents.Disconnect;
    const tell = (): void => {
      for (const reject of this.#flushes) reject(failure('ConnectionError'));
      this.#flushes.clear();
      this.#statuses.emit('status', { type });
    };
    this.#bus.time.after(0, tell, this.#options.owner);
  }

  /** Delivers a broadcast to this connection only. */
  hearAlone(subject: string, body: object): void {
    for (const each of this.#interests)
      if (matches(each.pattern, subject.split('.')))
        this.deliver(each, subject, Buffer.from(JSON.stringify(body)), undefined);
  }

  deliver(interest: Interest, subject: string, sent: Uint8Array, reply: string | undefined): void {
    const data = this.garble === undefined ? sent : Buffer.from(this.garble(Buffer.from(sent).toString()));
    this.#carry(
      'down',
      () => {
        if (interest.isClosed) return;
        interest.received += 1;
        if (interest.received === interest.max) this.#unsubscribe(interest);
        const string = (): string => Buffer.from(data).toString();
        const respond = (payload: Payload): void => (reply === undefined ? undefined : this.publish(reply, payload));
        interest.callback?.(null, { subject, reply, data, string, json: () => JSON.parse(string()), respond });
      },
      subject.length + data.length,
    );
  }

  #carry(way: 'up' | 'down', arrive: () => void, bytes = 0): void {
    if (!this.#isUp) return;
    this.carried.messages += Math.sign(bytes);
    this.carried.bytes += bytes;
    const transferMs = (8 * bytes) / (this.#options.kbitPerSecond ?? Infinity);
    const { time, random } = this.#bus;
    const cuts = this.#cuts;
    // Each message arrives strictly later than the previous one, even if the delay is rounded.
    const at = Math.max(this.#arrivals[way] + 1e-6, time.now + random.next() * delayMaxMs) + transferMs;
    this.#arrivals[way] = at;
    const unlessCut = (): void => (this.#cuts === cuts ? arrive() : undefined);
    // The server works even while the client's process is paused.
    time.within(way === 'up' ? undefined : this.#options.owner, () => time.after(at - time.now, unlessCut));
  }

  // ---- the client library

  publish(subject: string, payload: Payload, options: { reply?: string; onNobody?: () => void } = {}): void {
    const data = Buffer.from(payload);
    this.#carry(
      'up',
      () => {
        if (!this.#bus.route(this, subject, data, options.reply) && options.onNobody !== undefined)
          this.#carry('down', options.onNobody);
      },
      subject.length + (options.reply?.length ?? 0) + data.length,
    );
  }

  subscribe(subject: string, options: SubscribeOptions = {}) {
    const interest: Interest = {
      ...options,
      connection: this,
      pattern: subject.split('.'),
      received: 0,
      isClosed: false,
    };
    this.#interests.add(interest);
    this.#carry('up', () => this.#bus.interests.add(interest));
    return {
      isClosed: () => interest.isClosed,
      unsubscribe: () => this.#unsubscribe(interest),
      drain: async () => {
        this.#carry('up', () => this.#bus.interests.delete(interest));
        await this.flush().finally(() => this.#unsubscribe(interest));
      },
    };
  }

  #unsubscribe(interest: Interest): void {
    interest.isClosed = true;
    this.#carry('up', () => {
      this.#bus.interests.delete(interest);
      this.#interests.delete(interest);
    });
  }

  async request(subject: string, payload: Payload, { timeout }: { timeout: number }): Promise<Message> {
    const [answer] = await this.#ask(subject, payload, timeout, () => false);
    if (answer === undefined) throw failure('TimeoutError');
    return answer;
  }

  async requestMany(
    subject: string,
    payload: Payload,
    { maxWait, strategy }: { maxWait: number; strategy?: GoesOn },
  ): Promise<Iterable<Message> | AsyncIterable<Message>> {
    return strategy ? this.#ask(subject, payload, maxWait, strategy) : this.#asTheyArrive(subject, payload, maxWait);
  }

  async *#asTheyArrive(subject: string, payload: Payload, waitMs: number): AsyncGenerator<Message> {
    const answers = new EventEmitter();
    const asked = this.#ask(subject, payload, waitMs, (answer) => answers.emit('answer', answer));
    void Promise.allSettled([asked]).then(() => answers.emit('end'));
    for await (const [answer] of on(answers, 'answer', { close: ['end'] })) yield answer;
    await asked;
  }

  #ask(subject: string, payload: Payload, waitMs: number, goesOn: GoesOn): Promise<readonly Message[]> {
    const { promise, resolve, reject } = Promise.withResolvers<readonly Message[]>();
    const reply = `${this.#options.inbox}.${this.#bus.random.between(0, 2 ** 40)}`;
    const answers: Message[] = [];
    const subscription = this.subscribe(reply, {
      callback: (_error, message) => {
        answers.push(message);
        if (!goesOn(message)) resolve(answers);
      },
    });
    const cancel = this.#bus.time.after(waitMs, () => resolve(answers));
    this.publish(subject, payload, { reply, onNobody: () => reject(failure('NoResponders')) });
    return promise.finally(() => {
      cancel();
      subscription.unsubscribe();
    });
  }

  flush(): Promise<void> {
    if (!this.#isUp) return Promise.reject(failure('ConnectionError'));
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.#flushes.add(reject);
    this.#carry('up', () => this.#carry('down', resolve));
    return promise.finally(() => this.#flushes.delete(reject));
  }

  async *status(): AsyncGenerator<{ readonly type: NatsEvents }> {
    for await (const [status] of on(this.#statuses, 'status')) yield status;
  }

  async reconnect(): Promise<void> {
    if (!this.#isUp) return;
    this.setUp(false);
    this.setUp(true);
  }

  async close(): Promise<void> {
    this.setUp(false);
    this.#isClosed = true;
    this.#bus.time.after(0, this.#closing.resolve, this.#options.owner);
  }

  closed(): Promise<void> {
    return this.#closing.promise;
  }

  isClosed(): boolean {
    return this.#isClosed;
  }

  isDraining(): boolean {
    return false;
  }

  stats(): { readonly inMsgs: number } {
    return { inMsgs: 0 };
  }

  /** The balancer or name through which the client has reached its server. */
  front: string | undefined;
  /** The addresses at which the client reconnects. */
  pool: readonly string[] = [];

  getServer(): string {
    return this.front ?? this.server;
  }

  getServers(): readonly { readonly listen: string }[] {
    return this.pool.map((listen) => ({ listen }));
  }

  setServers(servers: readonly string[]): void {
    this.pool = servers.map(addressOf);
  }
}
