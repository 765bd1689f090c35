/**
 * Records the facts about the current stage that depend on time. They exist only in the leader's memory, so a change of leader
 * restarts the bake time.
 */

import { isSettled } from '../../../../messaging/rules/rollout/report-verdict.js';
import type { Position } from '../../../../messaging/wire/position.js';
import type { ExcusedRouter } from '../../../../messaging/wire/schemas/stages.js';
import type { Progress } from '../routers/index.js';
import type { RouterVerdict } from './command-changes.js';
import type { JudgedStage } from './next-step.js';
import type { RouterReport } from './router-state.js';
import type { StageDecision } from './stage-state.js';
import { WindowWaits } from './window-waits.js';

/** If a stage was not judged for this long, harm may have come and gone unseen, so its watch begins again. */
export const watchGapMaxMs = 10_000;
/** Routers normally report without being asked. Once no report has come for this time, the leader prompts the rest. */
const promptAfterMs = 1_000;

export class StageWatch {
  /** The model's newest change when this watch began. */
  readonly position: Position;
  /** Identifies the rollout, its stage and the leadership. */
  readonly key: string;
  readonly startedAtMs: number;
  readonly windows = new WindowWaits();
  askedAtMs: number;
  /** The record has them only once the stage has passed. */
  excused: readonly ExcusedRouter[] | undefined;
  /** The sessions of routers that had ended before this watch began. */
  readonly #endedBefore: WeakSet<object>;
  /** The programs that were unhealthy before the change, and have been healthy since. */
  readonly #recovered = new Set<string>();
  readonly #rejectingSinceMs = new Map<string, number>();
  #progressedAtMs: number;
  #provisional: { readonly judged: JudgedStage; readonly sinceMs: number } | undefined;
  #pending = 0;
  #waitingSinceMs: number | undefined;
  #bakingSinceMs: number | undefined;
  /** The end of the bake time, with the time of each router's last message before it. */
  #end: { readonly atMs: number; readonly heardAt: ReadonlyMap<string, number> } | undefined;
  /** By router, the types whose check has been held up in every report since the bake time ended. */
  readonly #heldUp = new Map<string, readonly string[]>();

  constructor(key: string, routers: Iterable<Progress>, start: { readonly atMs: number; readonly position: Position }) {
    this.key = key;
    this.startedAtMs = this.askedAtMs = this.#progressedAtMs = start.atMs;
    this.position = start.position;
    this.#endedBefore = new WeakSet([...routers].flatMap(({ ended }) => ended));
  }

  isUnbroken(nowMs: number): boolean {
    return nowMs - this.askedAtMs < watchGapMaxMs;
  }

  shouldPrompt(pending: number, nowMs: number): boolean {
    if (pending < this.#pending) this.#progressedAtMs = nowMs;
    this.#pending = pending;
    return nowMs - this.#progressedAtMs >= promptAfterMs;
  }

  /** Excuses the router's sessions that have ended so far, so that they do not count against the stage. */
  forgive({ ended }: Pick<Progress, 'ended'>): void {
    for (const session of ended) this.#endedBefore.add(session);
  }

  /** Takes note of a router's report, and returns what the earlier ones add to it. */
  observe(
    { id: router, applied, ended }: Pick<Progress, 'id' | 'applied' | 'ended'>,
    verdict: RouterVerdict,
    wasUnhealthy: boolean,
    nowMs: number,
    program = '',
  ): Pick<RouterReport, 'isSettled' | 'ended' | 'hasRecovered'> {
    const id = `${router} ${program}`;
    if (wasUnhealthy && applied?.health?.healthy === true && !this.#recovered.has(id)) {
      // From now on the router is judged like any other, and needs its own bake time.
      this.#recovered.add(id);
      this.forgive({ ended });
      this.#bakingSinceMs = undefined;
    }
    const sinceMs = this.#rejectingSinceMs.get(id) ?? nowMs;
    if (verdict.state === 'rejected') this.#rejectingSinceMs.set(id, sinceMs);
    else this.#rejectingSinceMs.delete(id);
    return {
      isSettled:
        verdict.state === 'rejected' && isSettled({ ...verdict.rejection, final: verdict.final }, nowMs - sinceMs),
      ended: ended.find((session) => !this.#endedBefore.has(session))?.cause,
      hasRecovered: this.#recovered.has(id),
    };
  }

  /**
   * Holds a provisional halt back for `forMs`, because reports of the same harm arrive one by one. The stage has failed
   * in any case, even if the harm passes meanwhile.
   */
  settle(current: JudgedStage, decision: StageDecision, forMs: number, nowMs: number): JudgedStage {
    if (decision.type === 'fail') {
      const sinceMs = this.#provisional?.sinceMs ?? nowMs;
      this.#provisional = decision.isProvisional ? { judged: current, sinceMs } : undefined;
    }
    if (this.#provisional === undefined) return current;
    const { judged, sinceMs } = this.#provisional;
    return nowMs - sinceMs >= forMs ? judged : { ...judged, failure: undefined };
  }

  waitedMs(nowMs: number): number {
    return nowMs - (this.#waitingSinceMs ?? Infinity);
  }

  /** Ends the bake time, which begins anew with the next call of {@link bake}. */
  wait(nowMs: number): void {
    this.#waitingSinceMs ??= nowMs;
    this.#bakingSinceMs = undefined;
  }

  /**
   * Returns the bake time that is left, and after it the routers that have not given a current report since.
   * @param timeoutMs how long to wait for a health check that is held up
   */
  bake(
    bakeMs: number,
    online: readonly Pick<Progress, 'id' | 'heardAt' | 'applied'>[],
    nowMs: number,
    timeoutMs: number,
  ): { readonly leftMs: number; readonly unheard: readonly string[] } {
    this.#waitingSinceMs = undefined;
    if (this.windows.takeWindowOpened()) [this.#bakingSinceMs, this.#end] = [undefined, undefined];
    this.#bakingSinceMs ??= nowMs;
    const leftMs = Math.max(0, Math.ceil(bakeMs - (nowMs - this.#bakingSinceMs)));
    if (leftMs > 0 || bakeMs === 0) {
      this.#end = undefined;
      this.#heldUp.clear();
      return { leftMs, unheard: [] };
    }
    // A router that has died counts as online for three more heartbeats, so its silence proves nothing.
    this.#end ??= { atMs: nowMs, heardAt: new Map(online.map(({ id, heardAt }) => [id, heardAt])) };
    const unheard = online.filter(({ id, heardAt, applied }) => {
      if (heardAt === this.#end?.heardAt.get(id)) return true;
      const now = applied?.programs.flatMap(({ isHeldUp, types }) => (isHeldUp ? types : [])) ?? [];
      const still = (this.#heldUp.get(id) ?? now).filter((type) => now.includes(type));
      this.#heldUp.set(id, still);
      return still.length > 0 && this.overdueChecks(id, timeoutMs, nowMs).length === 0;
    });
    return { leftMs, unheard: unheard.map(({ id }) => id) };
  }

  /** The types of a router whose check has been held up for `forMs` after the bake time. */
  overdueChecks(router: string, forMs: number, nowMs: number): readonly string[] {
    return nowMs - (this.#end?.atMs ?? Infinity) >= forMs ? (this.#heldUp.get(router) ?? []) : [];
  }
}
