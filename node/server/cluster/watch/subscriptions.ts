/**
 * Reports subscriptions that NATS has refused because of a limit of the server, account or user. The connection stays up, and
 * the messages of those subjects silently never arrive.
 */
import { NatsEvents } from '../../../../messaging/nats/connection.js';
import { exceededLimitOf } from '../../../../messaging/nats/failure.js';
import { controllerSubscriptionsNeeded, limitRemedies } from '../../../../messaging/nats/needs.js';
import type { Connections, Context } from '../../context/index.js';
import { openTrialConnection } from './trial-connection.js';

const code = 'nats-subscriptions';
/** While subscriptions are missing, a trial connection tests at this interval whether the limit was raised. */
const askEveryMs = 5_000;

export class SubscriptionWatch {
  readonly #context: Context;
  /** Names of the connections that lack a subscription. */
  readonly #lacking = new Set<keyof Connections>();
  #cancel: (() => void) | undefined;

  constructor(context: Context) {
    this.#context = context;
  }

  refused(connection: keyof Connections): void {
    const { nodeId, alarms, clock } = this.#context;
    this.#lacking.add(connection);
    const message = `NATS refuses subscriptions of ${nodeId} because of a limit, so some requests or router messages do not reach it`;
    const remedy = limitRemedies.subscriptions;
    const summary = 'NATS refuses subscriptions';
    alarms.raise(code, { code, severity: 'error', message, remedy, summary, fields: { connection } });
    this.#cancel ??= clock.after(askEveryMs, () => void this.#ask());
  }

  /**
   * Clears the alarm once all affected connections have disconnected. A reconnect sends all subscriptions again, so the
   * alarm is raised again if the limit still applies.
   */
  disconnected(connection: keyof Connections): void {
    if (!this.#lacking.delete(connection) || this.#lacking.size > 0) return;
    this.stop();
    this.#context.alarms.clear(code);
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  async #ask(): Promise<void> {
    const asking = this.#cancel;
    const isRaised = await this.#allowsEnough().catch(() => false);
    if (this.#cancel !== asking) return;
    this.#cancel = this.#context.clock.after(askEveryMs, () => void this.#ask());
    // Reconnect, which sends all subscriptions again.
    if (isRaised) for (const name of this.#lacking) this.#context.connections[name].reconnect().catch(() => undefined);
  }

  async #allowsEnough(): Promise<boolean> {
    const inbox = this.#context.subjects.inbox('controller', this.#context.nodeId);
    const connection = await openTrialConnection(this.#context);
    let isRefused = false;
    void (async () => {
      for await (const status of connection.status())
        isRefused ||= status.type === NatsEvents.Error && exceededLimitOf(status.error) === 'subscriptions';
    })();
    try {
      for (let count = 0; count < controllerSubscriptionsNeeded; count += 1)
        connection.subscribe(`${inbox}.trial.${count}`);
      // Refusals arrive before the answer to a flush, but are delivered one turn of the event loop later, so flush
      // twice.
      await connection.flush();
      await connection.flush();
      return !isRefused;
    } finally {
      await connection.close();
    }
  }
}
