/**
 * Checks whether NATS carries messages as large as controllers send. With a lower limit, events, entries and snapshots get
 * lost, although no single message ends a process. The alarm makes this visible before it causes harm.
 */
import type { NatsConnection } from '../../../messaging/nats/connection.js';
import { maxPayloadNeededBytes } from '../../../messaging/nats/needs.js';
import type { Clock } from '../../cluster/clock.js';
import type { Log } from '../log/index.js';
import type { Alarms } from '../publish/alarms.js';

export interface PayloadWatchOptions {
  readonly connection: Pick<NatsConnection, 'info'>;
  readonly alarms: Pick<Alarms, 'raise' | 'clear'>;
  readonly log: Log;
  readonly clock: Clock;
  /** The limit that a new connection would get. Rejects if no server answers. */
  readonly ask: () => Promise<number>;
  /** Connects again, because a server announces its limits only to new connections. */
  readonly reconnect: () => void;
}

const code = 'nats-max-payload';
/** While the limit is too low, the servers are asked at this interval whether it has changed. */
const askEveryMs = 5_000;

export class PayloadWatch {
  readonly #options: PayloadWatchOptions;
  #cancel: (() => void) | undefined;

  constructor(options: PayloadWatchOptions) {
    this.#options = options;
  }

  /** Checks the limit at the start and after each reconnect, because the server may be another one, or have new settings. */
  look(): void {
    const { connection, alarms, log } = this.#options;
    const bytes = connection.info?.max_payload;
    if (bytes === undefined) return;
    this.stop();
    if (bytes >= maxPayloadNeededBytes) return alarms.clear(code);
    const message = `NATS accepts messages of up to ${bytes} bytes, but ${maxPayloadNeededBytes} are needed: larger messages are not sent`;
    const remedy = `Set max_payload of the NATS servers to at least ${maxPayloadNeededBytes} (the default is 1 MiB), and reload them (\`nats-server --signal reload\`). Controllers notice within seconds.`;
    log.warn(code, 'max_payload of the NATS server is too small', { bytes, neededBytes: maxPayloadNeededBytes });
    alarms.raise(code, { code, severity: 'error', message, remedy });
    this.#askLater();
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  #askLater(): void {
    this.#cancel = this.#options.clock.after(askEveryMs, () => void this.#ask());
  }

  async #ask(): Promise<void> {
    const { ask, reconnect } = this.#options;
    const bytes = await ask().catch(() => 0);
    if (this.#cancel === undefined) return;
    // Each new connection checks the limit again.
    if (bytes >= maxPayloadNeededBytes) reconnect();
    this.#askLater();
  }
}
