/** Judges safety by what the programs load and serve. It reads no report, and no record of a rollout. */
import type { Site } from '../site.js';
import type { AgentRouter } from './agent-router.js';
import { type ProgramFile, versionsOf } from './program.js';

export const bakeMs = 8_000;
/** For this long, a reachable router may be unable to serve after it has loaded a file. */
export const recoveryMaxMs = 3 * bakeMs;
const lookEveryMs = 250;

interface Outage {
  readonly cause: string;
  lastedMs: number;
}

export class HarmWatch {
  readonly #site: Site;
  readonly #firstStageSize: number;
  readonly #harmed = new Set<string>();
  readonly #outages = new Map<AgentRouter, Outage>();
  #pruned: readonly AgentRouter[] = [];

  constructor(site: Site, routers: readonly AgentRouter[], firstStageSize: number) {
    this.#site = site;
    this.#firstStageSize = firstStageSize;
    for (const router of routers) router.program.onLoad = (file, wasServing) => this.#loaded(router, file, wasServing);
  }

  /** Whether a router has yet to recover from a file. */
  get hasOutage(): boolean {
    return this.#outages.size > 0;
  }

  /** @param pruned the routers that the operator asks to stop */
  beginChange(pruned: readonly AgentRouter[]): void {
    this.#harmed.clear();
    this.#pruned = pruned;
  }

  async watch(): Promise<never> {
    for (;;) {
      await this.#site.time.sleep(lookEveryMs);
      for (const [router, outage] of this.#outages) {
        const { isServing, isSick, running } = router.program;
        if (isSick || (isServing && !isFlawed(running))) this.#outages.delete(router);
        else if (router.isReachable && !isServing) outage.lastedMs += lookEveryMs;
        if (outage.lastedMs > recoveryMaxMs)
          this.#site.violate('router left unable to serve', `${router.id} served until it loaded ${outage.cause}`);
      }
    }
  }

  #loaded(router: AgentRouter, file: ProgramFile, wasServing: boolean): void {
    const { trace, violate } = this.#site;
    const { id, program } = router;
    const cause = versionsOf(file.parts) || 'no file';
    trace?.(`${id} loads ${cause}, and ${program.isServing ? 'serves' : 'does not serve'}`);
    if (!wasServing || (program.isServing && !isFlawed(file))) return;
    const isPruned = this.#pruned.includes(router);
    if (!isPruned && !this.#outages.has(router)) this.#outages.set(router, { cause, lastedMs: 0 });
    if ((isPruned || isFlawed(file)) && this.#harmed.add(id).size > this.#firstStageSize)
      violate('harm beyond the first stage', `${[...this.#harmed].join(', ')} were harmed, the last by ${cause}`);
  }
}

const isFlawed = (file: ProgramFile | undefined): boolean =>
  file?.parts.some(({ flaw }) => flaw !== undefined) === true;
