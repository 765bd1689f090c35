/** Two checks: no alarm about lost history without a loss, and no last copy of a write discarded automatically. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Clients } from './clients.js';
import type { Site } from './site.js';

export class LossChecks {
  readonly #site: Site;
  readonly #clients: Clients;
  /** The lost writes that routers have dropped from their models, and that no operator has given up. */
  #dropped: { readonly router: string; readonly id: string }[] = [];
  #hasLoss = false;

  constructor(site: Site, clients: Clients) {
    this.#site = site;
    this.#clients = clients;
  }

  /** Whether the alarm `history-lost` must be raised. */
  get needsOperator(): boolean {
    return this.#dropped.length > 0;
  }

  dropped(router: string, id: string): void {
    if (!this.#isLost(id)) return;
    this.#dropped.push({ router, id });
    this.checkFiles();
  }

  checkFiles(): void {
    for (const { router, id } of this.#dropped) {
      const folder = join(this.#site.directory, router);
      const kept = readdirSync(folder).filter((name) => /^model\..+\.json$/.test(name));
      if (!kept.some((name) => readFileSync(join(folder, name), 'utf8').includes(`"id":"${id}"`)))
        this.#site.violate('last copy discarded', `${router} has dropped ${id}, and no file keeps it`);
    }
  }

  checkAlarm(isAlarmed: boolean): void {
    this.#hasLoss = (isAlarmed && this.#hasLoss) || [...this.#clients.written].some((id) => this.#isLost(id));
    if (isAlarmed && !this.#hasLoss) this.#site.violate('alarm without a loss', 'history-lost is raised');
  }

  /** Records that an operator has given up all lost writes. */
  giveUp(): void {
    this.#clients.written = new Set(this.#clients.acknowledged.keys());
    this.#dropped = [];
  }

  #isLost(id: string): boolean {
    return this.#clients.written.has(id) && !this.#clients.acknowledged.has(id);
  }
}
