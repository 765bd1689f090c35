/** Judges safety by what the programs load and serve. It reads no report, and no record of a rollout. */
import type { Site } from '../site.js';
import type { AgentRouter } from './agent-router.js';
import { type ProgramFile, versionsOf } from './program.js';

export const bakeMs = 8_000;
/** For this long, a reachable router may be unable to serve after it has loaded a file. */
export const recoveryMaxMs = 3 * bakeMs;
/** The time in which an agent notices a change of health, and its report reaches the leader. */
const noticeMs = 5_000;
/** A file has worked once a running agent has seen it serve for this long. A leaking file never does. */
const provenMs = 2_500;
const lookEveryMs = 250;

interface Outage {
  readonly cause: string;
  /** Whether the cause is a flawless file that the program has run before, which only an undo brings back. */
  readonly isUndo: boolean;
  lastedMs: number;
}

export class HarmWatch {
  readonly #site: Site;
  readonly #firstStageSize: number;
  readonly #routers: readonly AgentRouter[];
  /** When each program was last seen serving, and not serving. */
  readonly #upAtMs = new Map<AgentRouter, number>();
  readonly #downAtMs = new Map<AgentRouter, number>();
  /** For how long each program has served with its present file while its agent was reachable. */
  readonly #servedMs = new Map<AgentRouter, number>();
  /** The files that each program has run, as `ID VERSIONS`. */
  readonly #ran = new Set<string>();
  readonly #harmed = new Set<string>();
  readonly #outages = new Map<AgentRouter, Outage>();
  #pruned: readonly AgentRouter[] = [];

  constructor(site: Site, routers: readonly AgentRouter[], firstStageSize: number) {
    this.#site = site;
    this.#routers = routers;
    this.#firstStageSize = firstStageSize;
    for (const router of routers) {
      this.#ran.add(`${router.id} ${versionsOf(router.program.running?.parts)}`);
      router.program.onLoad = (file, wasServing) => this.#loaded(router, file, wasServing);
    }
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

  /** Call this when a command starts. The result names the routers that were healthy then, and are now down. */
  harmedFromNow(): () => readonly AgentRouter[] {
    const isPast = (atMs = 0) => this.#site.time.now - atMs > noticeMs;
    const healthy = this.#routers.filter((router) => router.program.isServing && isPast(this.#downAtMs.get(router)));
    return () => healthy.filter((router) => !this.#pruned.includes(router) && isPast(this.#upAtMs.get(router)));
  }

  async watch(): Promise<never> {
    for (;;) {
      await this.#site.time.sleep(lookEveryMs);
      for (const router of this.#routers) {
        const { isServing } = router.program;
        (isServing ? this.#upAtMs : this.#downAtMs).set(router, this.#site.time.now);
        if (isServing && router.isReachable)
          this.#servedMs.set(router, (this.#servedMs.get(router) ?? 0) + lookEveryMs);
      }
      for (const [router, outage] of this.#outages) {
        const { isServing, isSick, isDisturbed, running } = router.program;
        if (isSick || (isDisturbed && !isFlawed(running)) || (isServing && !isFlawed(running)))
          this.#outages.delete(router);
        else if (router.isReachable && !isServing) outage.lastedMs += lookEveryMs;
        if (outage.lastedMs > recoveryMaxMs)
          this.#site.violate(
            outage.isUndo ? 'undo takes a router down' : 'router left unable to serve',
            `${router.id} served until it loaded ${outage.cause}`,
          );
      }
    }
  }

  #loaded(router: AgentRouter, file: ProgramFile, wasServing: boolean): void {
    const { trace, violate } = this.#site;
    const { id, program } = router;
    const cause = versionsOf(file.parts) || 'no file';
    trace?.(`${id} loads ${cause}, and ${program.isServing ? 'serves' : 'does not serve'}`);
    const ran = `${id} ${versionsOf(file.parts)}`;
    const isUndo = this.#ran.has(ran) && !isFlawed(file);
    this.#ran.add(ran);
    const hasWorked = (this.#servedMs.get(router) ?? 0) >= provenMs;
    this.#servedMs.delete(router);
    if (!wasServing || (isUndo && !hasWorked) || (program.isServing && !isFlawed(file))) return;
    const isPruned = this.#pruned.includes(router);
    if (!isPruned && !this.#outages.has(router)) this.#outages.set(router, { cause, isUndo, lastedMs: 0 });
    if ((isPruned || isFlawed(file)) && this.#harmed.add(id).size > this.#firstStageSize)
      violate('harm beyond the first stage', `${[...this.#harmed].join(', ')} were harmed, the last by ${cause}`);
  }
}

/** A file that harms only other routers does not count, because its canary cannot show the harm. */
const isFlawed = (file: ProgramFile | undefined): boolean =>
  file?.parts.some(({ flaw }) => flaw !== undefined && flaw !== 'disturbing') === true;
