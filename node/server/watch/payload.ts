/**
 * Checks whether NATS carries messages as large as controllers send. With a lower limit, events, entries and snapshots get
 * lost, although no single message ends a process. The alarm makes this visible before it causes harm.
 */
import { maxPayloadNeededBytes } from '../../../messaging/nats/needs.js';
import type { Context } from '../context/index.js';
import { openTrialConnection } from './trial-connection.js';

const code = 'nats-max-payload';
/** While the limit is too low, the servers are asked at this interval whether it has changed. */
const askEveryMs = 5_000;

export class PayloadWatch {
  readonly #context: Context;
  #cancel: (() => void) | undefined;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Checks the limit at the start and after each reconnect, because the server may be another one, or have new settings. */
  look(): void {
    const { connection, alarms } = this.#context;
    const bytes = connection.info?.max_payload;
    if (bytes === undefined) return;
    this.stop();
    if (bytes >= maxPayloadNeededBytes) return alarms.clear(code);
    const message = `NATS accepts messages of up to ${bytes} bytes, but ${maxPayloadNeededBytes} are needed: larger messages are not sent`;
    const remedy = `Set max_payload of the NATS servers to at least ${maxPayloadNeededBytes} (the default is 1 MiB), and reload them (\`nats-server --signal reload\`). Controllers notice within seconds.`;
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
    // Each new connection checks the limit again.
    if (bytes >= maxPayloadNeededBytes)
      for (const each of Object.values(this.#context.connections)) each.reconnect().catch(() => undefined);
    this.#askLater();
  }

  async #limitOfNewConnection(): Promise<number> {
    const connection = await openTrialConnection(this.#context);
    // The limit of an account arrives after the login.
    await connection.flush();
    const bytes = connection.info?.max_payload ?? 0;
    await connection.close();
    return bytes;
  }
}
