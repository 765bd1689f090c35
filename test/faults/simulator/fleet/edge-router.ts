/** A real router client whose program runs a config, for the episodes with staged rollouts. It can be killed. */

import type { RouterClient } from '../../../../messaging/clients/router/client.js';
import { supportedVersions } from '../../../../messaging/wire/protocol.js';
import { RouterProcess } from './router-process.js';
import type { Site } from './site.js';

export const configType = 'edge.v1';

export interface EdgeData {
  readonly revision: string;
  /** How the data harms a router. `unhealthy later` passes the first health checks. */
  readonly flaw?: 'rejected' | 'unhealthy' | 'unhealthy later';
}

/**
 * How the program gets its config. The other two are the ways of releases without `onConfig`: `onApply` reports what it
 * has applied, and `events` reports nothing.
 */
export type Program = 'onConfig' | 'onApply' | 'events';

/** The newest protocol version of a release without `onConfig`. */
const olderProtocol = { min: supportedVersions.min, max: 7 };
const healthIntervalMs = 200;
const healthyForMs = 500;

export class EdgeRouter extends RouterProcess {
  readonly program: Program;
  /** The id of the config that the router refers to. */
  readonly config: string;
  /** Called whenever the program is given data, even if it then rejects it. */
  onOffer: (data: EdgeData) => void = () => undefined;
  /** The data that the program runs, and since when. */
  running: { readonly data: EdgeData; readonly sinceMs: number } | undefined;

  constructor(site: Site, id: string, program: Program, config: string) {
    super(site, id, program === 'onConfig' ? {} : { protocol: olderProtocol });
    this.program = program;
    this.config = config;
  }

  override kill(): void {
    super.kill();
    this.running = undefined;
  }

  protected attach(client: RouterClient): void {
    const read = () => client.config<EdgeData>(configType);
    if (this.program === 'events') client.on('change', () => this.#apply(read(), () => false));
    else if (this.program === 'onApply')
      client.onApply(({ entity }) => {
        if (entity.id === this.config || entity.id === this.id) this.#apply(read(), ({ flaw }) => flaw !== undefined);
      });
    else
      client.onConfig<EdgeData>(configType, {
        apply: (data) => this.#apply(data, ({ flaw }) => flaw === 'rejected'),
        health: () => this.#isHealthy(),
        healthIntervalMs,
      });
  }

  #apply(data: EdgeData | undefined, rejects: (data: EdgeData) => boolean): void {
    if (data === undefined) {
      this.running = undefined;
      return;
    }
    this.onOffer(data);
    if (rejects(data)) throw new Error('the data has a flaw');
    if (data.revision === this.running?.data.revision) return;
    this.site.trace?.(`${this.id} runs the ${data.revision} data`);
    this.running = { data, sinceMs: this.site.time.now };
  }

  #isHealthy(): boolean {
    if (this.running?.data.flaw === undefined) return true;
    return this.running.data.flaw === 'unhealthy later' && this.site.time.now - this.running.sinceMs < healthyForMs;
  }
}
