/**
 * Checks that NATS accepts messages as large as those that controllers send. With a lower limit, the controllers keep
 * running, but large events, entries and snapshots are lost. The alarm makes this visible before it causes harm.
 */
import { limitRemedies, maxPayloadNeededBytes, payloadProblem } from '../../../../messaging/nats/needs.js';
import type { Context } from '../../context/index.js';
import { openTrialConnection } from './trial-connection.js';

const code = 'nats-max-payload';
/** While the limit is too low, a trial connection checks at this interval whether it was raised. */
const askEveryMs = 5_000;

export class PayloadWatch {
  readonly #context: Context;
  #cancel: (() => void) | undefined;

  constructor(context: Context) {
    this.#context = context;
  }

  /**
   * Checks the limit. Call this at the start and after each reconnect, because the server or its settings may have
   * changed.
   */
  look(): void {
    const { connections, alarms } = this.#context;
    // Only a connection that has reconnected knows a limit that was lowered at run time.
    const bytes = Math.min(...Object.values(connections).map(({ info }) => info?.max_payload ?? Infinity));
    if (bytes === Infinity) return;
    this.stop();
    if (bytes >= maxPayloadNeededBytes) return alarms.clear(code);
    const message = payloadProblem(bytes);
    const remedy = limitRemedies.payload;
    const summary = 'max_payload of the NATS server is too small';
    const fields = { bytes, neededBytes: maxPayloadNeededBytes };
    alarms.raise(code, { code, severity: 'error', message, remedy, summary, fields });
    this.#askLater();
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  #askLater(): void {
    this.#cancel = this.#context.clock.after(askEveryMs, () => void this.#ask());
  }

  async #ask(): Promise<void> {
    const bytes = await this.#limitOfNewConnection().catch(() => 0);
    if (this.#cancel === undefined) return;
    // Reconnect to pick up the new limit. Each reconnect triggers another check.
    if (bytes >= maxPayloadNeededBytes)
      for (const each of Object.values(this.#context.connections)) each.reconnect().catch(() => undefined);
    this.#askLater();
  }

  async #limitOfNewConnection(): Promise<number> {
    const connection = await openTrialConnection(this.#context);
    // Flush first, because the server sends the account's limit only after the login.
    await connection.flush();
    const bytes = connection.info?.max_payload ?? 0;
    await connection.close();
    return bytes;
  }
}
