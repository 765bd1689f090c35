/**
 * Reports subscriptions that NATS has refused because of a limit of the server, account or user. The connection stays up, and
 * the messages of those subjects silently never arrive.
 */
import { type NatsConnection, NatsEvents } from '../../../messaging/nats/connection.js';
import { exceededLimitOf } from '../../../messaging/nats/failure.js';
import { controllerSubscriptionsNeeded } from '../../../messaging/nats/needs.js';
import type { Clock } from '../../cluster/clock.js';
import type { Connections } from '../context/index.js';
import type { Log } from '../log/index.js';
import type { Alarms } from '../publish/alarms.js';

export interface SubscriptionWatchOptions {
  readonly nodeId: string;
  readonly alarms: Pick<Alarms, 'raise' | 'clear'>;
  readonly log: Log;
  readonly clock: Clock;
  /** Opens another connection with the controller's credentials. */
  readonly connect: () => Promise<NatsConnection>;
  /** Prefix of subjects to which the controller may subscribe. */
  readonly inbox: string;
  /** Connects again, which repeats all subscriptions. */
  readonly reconnect: (connection: keyof Connections) => void;
}

const code = 'nats-subscriptions';
/** While subscriptions are missing, a trial connection tests at this interval whether the limit was raised. */
const askEveryMs = 5_000;

export class SubscriptionWatch {
  readonly #options: SubscriptionWatchOptions;
  /** Names of the connections that lack a subscription. */
  readonly #lacking = new Set<keyof Connections>();
  #cancel: (() => void) | undefined;

  constructor(options: SubscriptionWatchOptions) {
    this.#options = options;
  }

  refused(connection: keyof Connections): void {
    const { nodeId, alarms, log, clock } = this.#options;
    this.#lacking.add(connection);
    const message = `NATS refuses subscriptions of ${nodeId} because of a limit, so requests or messages of routers do not reach it`;
    const remedy = `Allow at least ${controllerSubscriptionsNeeded} subscriptions per connection: \`subs\` of the account and the user, and max_subscriptions of the servers. Controllers notice within seconds.`;
    log.warn(code, 'NATS refuses subscriptions', { connection });
    alarms.raise(code, { code, severity: 'error', message, remedy });
    this.#cancel ??= clock.after(askEveryMs, () => void this.#ask());
  }

  /** The next connection repeats all subscriptions, and is refused again if the limit still applies. */
  disconnected(connection: keyof Connections): void {
    if (!this.#lacking.delete(connection) || this.#lacking.size > 0) return;
    this.stop();
    this.#options.alarms.clear(code);
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  async #ask(): Promise<void> {
    const asking = this.#cancel;
    const isRaised = await this.#allowsEnough().catch(() => false);
    if (this.#cancel !== asking) return;
    this.#cancel = this.#options.clock.after(askEveryMs, () => void this.#ask());
    if (isRaised) for (const connection of this.#lacking) this.#options.reconnect(connection);
  }

  async #allowsEnough(): Promise<boolean> {
    const { connect, inbox } = this.#options;
    const connection = await connect();
    let isRefused = false;
    void (async () => {
      for await (const status of connection.status())
        isRefused ||= status.type === NatsEvents.Error && exceededLimitOf(status.error) === 'subscriptions';
    })();
    try {
      for (let count = 0; count < controllerSubscriptionsNeeded; count += 1)
        connection.subscribe(`${inbox}.trial.${count}`);
      // Refusals arrive before the answer to a flush, but are handed on a turn later.
      await connection.flush();
      await connection.flush();
      return !isRefused;
    } finally {
      await connection.close();
    }
  }
}
