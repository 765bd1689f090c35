/**
 * Serves the health and metrics of a controller over HTTP, from before it has connected to NATS until it has stopped.
 * Serving them never delays a write, and an error while reading them results in an error response.
 */
import { supportedVersions } from '../../../messaging/wire/protocol.js';
import type { HttpWanted } from '../config.js';
import type { ControllerOptions } from '../context/index.js';
import { type ConnectionName, connectionNames } from '../context/nats-outage.js';
import { exposition, expositionType } from './exposition.js';
import type { ControllerFacts, Facts } from './facts.js';
import { aliveness, type Condition, healthText, type Probe, readiness } from './health.js';
import { defaultPort, defaultPortsMax, type HttpAnswer, type HttpServer, openHttp, text } from './http.js';
import { freeBytesOf, RuntimeWatch } from './runtime.js';

export type { ControllerFacts } from './facts.js';

export type ObserverOptions = Pick<ControllerOptions, 'config' | 'version' | 'clock' | 'log'>;

/** Metrics are collected at most this often, because collecting takes about a millisecond. */
const metricsEveryMs = 100;

export class Observer {
  readonly #options: ObserverOptions;
  readonly #runtime: RuntimeWatch;
  readonly #connected = new Map<ConnectionName, boolean>(connectionNames.map((name) => [name, false]));
  #reconnects = 0;
  #server: HttpServer | null = null;
  #controller: (() => ControllerFacts) | null = null;
  #metrics: { readonly atMs: number; readonly body: string } | undefined;

  private constructor(options: ObserverOptions) {
    this.#options = options;
    this.#runtime = new RuntimeWatch(options.clock);
  }

  /** @throws QuorateError `address-in-use` or `invalid-config` */
  static async open(options: ObserverOptions): Promise<Observer> {
    const observer = new Observer(options);
    try {
      await observer.#listen();
    } catch (error) {
      observer.#runtime.stop();
      throw error;
    }
    return observer;
  }

  /** Address of the HTTP server, such as `127.0.0.1:4280`; null if there is none. */
  get address(): string | null {
    return this.#server?.address ?? null;
  }

  /** Connects the observer to the controller, once the controller has been created. */
  observe(controller: () => ControllerFacts): void {
    this.#controller = controller;
  }

  connected(name: ConnectionName, isUp: boolean): void {
    if (isUp && this.#controller !== null && this.#connected.get(name) === false) this.#reconnects += 1;
    this.#connected.set(name, isUp);
  }

  async close(): Promise<void> {
    this.#runtime.stop();
    await this.#server?.close();
  }

  async #listen(): Promise<void> {
    const wanted = this.#options.config.http ?? { type: 'off' };
    this.#server = await openHttp(wanted, {
      '/livez': (query) => this.#health('livez', aliveness(this.#facts()), query),
      '/readyz': (query) => this.#health('readyz', readiness(this.#facts()), query),
      '/metrics': () => ({ status: 200, type: expositionType, body: this.#exposition() }),
    });
    this.#say(wanted);
  }

  #say(wanted: HttpWanted): void {
    const { log } = this.#options;
    if (this.#server === null) {
      if (wanted.type === 'default')
        log.warn('http-no-port', 'no port is free for health and metrics', {
          ports: `${defaultPort} to ${defaultPort + defaultPortsMax - 1}`,
        });
      return;
    }
    const { address } = this.#server;
    log.info('serving health and metrics', { http: `http://${address}` });
    if (wanted.type === 'address' && !isLoopback(wanted.host))
      log.warn('http-open', 'health and metrics are reachable from other machines, without authentication', {
        http: address,
      });
  }

  #health(probe: Probe, conditions: readonly Condition[], query: URLSearchParams): HttpAnswer {
    const excluded = new Set(query.getAll('exclude'));
    const asked = conditions.filter(({ name }) => !excluded.has(name));
    const isMet = asked.every(({ failure }) => failure === null);
    return text(isMet ? 200 : 503, healthText(probe, asked, query.has('verbose')));
  }

  #exposition(): string {
    const { config, clock } = this.#options;
    const atMs = clock.monotonicMs();
    if (this.#metrics === undefined || atMs - this.#metrics.atMs >= metricsEveryMs)
      this.#metrics = { atMs, body: exposition(this.#facts(), { cluster: config.cluster, node: config.nodeId }) };
    return this.#metrics.body;
  }

  #facts(): Facts {
    const { config, version } = this.#options;
    return {
      version,
      protocol: config.protocol ?? supportedVersions,
      nats: {
        connections: Object.fromEntries(this.#connected),
        reconnects: this.#reconnects,
        servers: config.nats.servers,
      },
      runtime: this.#runtime.facts(),
      freeBytes: freeBytesOf(config.dataDirectory),
      controller: this.#controller?.() ?? null,
    };
  }
}

const isLoopback = (host: string): boolean => host === 'localhost' || host === '::1' || host.startsWith('127.');
