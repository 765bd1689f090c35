/**
 * Judges the current stage of a rollout by the routers' reports. The judgement exists only in the leader's memory, and
 * only while a command keeps asking for it. A change of leader or a pause of the command therefore restarts the bake
 * time.
 */
import type { Position } from '../../../messaging/position.js';
import { hasFailed, type Judgement, judgeReports } from '../../../messaging/report-verdict.js';
import { hasReached, unhealthyOf } from '../../../messaging/rollout.js';
import { type LostRouter, type ReportSummary, rolloutListedMax } from '../../../messaging/schemas/rollout.js';
import type { StagedRollout, StageProgress } from '../../../messaging/schemas/stages.js';
import type { Progress } from '../routers/index.js';

/** A command that has not asked for this long no longer drives its rollout. */
const drivenForMs = 10_000;
/** Routers normally report without being asked. After this time, the leader prompts those that have not. */
const promptAfterMs = 1_000;

export class StageWatch {
  /** The model's newest change when this watch began. */
  readonly position: Position;
  /** Identifies the rollout, its stage and the leadership. */
  readonly #key: string;
  readonly #beganAtMs: number;
  /** The sessions of routers that had ended before this watch began. */
  readonly #endedBefore: WeakSet<object>;
  #askedAtMs: number;
  #judgement: Judgement | undefined;
  #bakingSinceMs: number | undefined;
  /** The time of each router's last message, recorded when the bake time ended. */
  #heardAtEnd: ReadonlyMap<string, number> | undefined;

  constructor(key: string, routers: Iterable<Progress>, start: { readonly atMs: number; readonly position: Position }) {
    this.#key = key;
    this.#beganAtMs = start.atMs;
    this.#askedAtMs = start.atMs;
    this.position = start.position;
    this.#endedBefore = new WeakSet([...routers].flatMap(({ ended }) => ended));
  }

  isDriven(nowMs: number): boolean {
    return nowMs - this.#askedAtMs < drivenForMs;
  }

  covers(key: string, nowMs: number): boolean {
    return key === this.#key && this.isDriven(nowMs);
  }

  asked(nowMs: number): void {
    this.#askedAtMs = nowMs;
  }

  shouldPrompt(nowMs: number): boolean {
    return nowMs - this.#beganAtMs >= promptAfterMs;
  }

  /** The routers that have restarted during this watch, or are offline although they were online for their stage. */
  lostAmong(routers: readonly Progress[], { offline }: StagedRollout): readonly LostRouter[] {
    const excused = new Set(offline);
    return routers.flatMap(({ id, presence, ended }): LostRouter[] => {
      const cause = ended.find((session) => !this.#endedBefore.has(session))?.cause;
      if (cause !== undefined) return [{ router: id, cause }];
      return presence === 'offline' && !excused.has(id) ? [{ router: id, cause: 'offline' }] : [];
    });
  }

  /**
   * @param summary the state of the routers of the stages so far
   * @returns the progress, and the routers that must be heard from before the stage can pass
   */
  judge(
    { bakeMs }: StagedRollout,
    summary: ReportSummary,
    routers: readonly Progress[],
    nowMs: number,
  ): { readonly progress: StageProgress; readonly unheard: readonly string[] } {
    const online = routers.filter(({ presence }) => presence === 'online');
    // The health of a router that is still pending may be the very fault that the change corrects.
    const reached = online.filter(({ applied }) => hasReached(applied?.position ?? null, summary.position));
    const judged = { ...summary, unhealthy: unhealthyOf(reached, rolloutListedMax) };
    this.#judgement = judgeReports(judged, nowMs, this.#judgement);
    const { verdict } = this.#judgement;
    this.#bakingSinceMs = verdict === 'confirmed' ? (this.#bakingSinceMs ?? nowMs) : undefined;
    const bakeLeftMs = Math.max(0, Math.ceil((this.#bakingSinceMs ?? nowMs) + bakeMs - nowMs));
    const result = (state: StageProgress['state'], unheard: readonly string[] = []) => ({
      progress: { state, bakeLeftMs, routers: judged },
      unheard,
    });
    if (verdict !== 'confirmed' || bakeLeftMs > 0) {
      this.#heardAtEnd = undefined;
      return result(verdict === 'confirmed' ? 'baking' : hasFailed(verdict) ? 'failed' : 'waiting');
    }
    if (bakeMs === 0) return result('passed');
    // A router that has died counts as online for three more heartbeats, so its silence proves nothing.
    const heardAtEnd = this.#heardAtEnd ?? new Map(online.map(({ id, heardAt }) => [id, heardAt]));
    this.#heardAtEnd = heardAtEnd;
    const unheard = online.filter(({ id, heardAt }) => heardAt === heardAtEnd.get(id)).map(({ id }) => id);
    return result(unheard.length === 0 ? 'passed' : 'baking', unheard);
  }
}
