/**
 * Judges the current stage of a rollout by the routers' reports. The judgement exists only in the leader's memory, and
 * only while a command or the leader's timer keeps asking for it. A change of leader or a pause of the command therefore restarts the bake
 * time.
 */

import { toleratedAmong } from '../../../messaging/policy/settings.js';
import type { Position } from '../../../messaging/position.js';
import { excusable, hasFailed, type Judgement, judgeReports } from '../../../messaging/report-verdict.js';
import { hasReached, unhealthyOf } from '../../../messaging/rollout.js';
import { type LostRouter, type ReportSummary, rolloutListedMax } from '../../../messaging/schemas/rollout.js';
import type { StagedRollout, StageProgress } from '../../../messaging/schemas/stages.js';
import { type ExcusedRouter, hasStagePassed } from '../../../messaging/schemas/stages.js';
import type { Progress } from '../routers/index.js';

/** A command that has not asked for this long no longer drives its rollout. */
const drivenForMs = 10_000;
/** Routers normally report without being asked. Once no report has come for this time, the leader prompts the rest. */
const promptAfterMs = 1_000;

/**
 * Whether the stage has tested the change. If not, other routers can (`untested`), none can at present (`missing`), there
 * is nothing to test (`exhausted`), or the only routers that have tested a part of it have failed (`refuted`).
 */
export type EvidenceType = 'tested' | 'untested' | 'missing' | 'exhausted' | 'refuted';

export class StageWatch {
  /** The model's newest change when this watch began. */
  readonly position: Position;
  /** Identifies the rollout, its stage and the leadership. */
  readonly #key: string;
  #progressedAtMs: number;
  #pending = 0;
  /** The sessions of routers that had ended before this watch began. */
  readonly #endedBefore: WeakSet<object>;
  #askedAtMs: number;
  #judgement: Judgement | undefined;
  #excused: readonly ExcusedRouter[] | undefined;
  #waitingSinceMs: number | undefined;
  #bakingSinceMs: number | undefined;
  /** The time of each router's last message, recorded when the bake time ended. */
  #heardAtEnd: ReadonlyMap<string, number> | undefined;

  constructor(key: string, routers: Iterable<Progress>, start: { readonly atMs: number; readonly position: Position }) {
    this.#key = key;
    this.#progressedAtMs = start.atMs;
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
    return nowMs - this.#progressedAtMs >= promptAfterMs;
  }

  /** Whether a session of this router has ended during this watch. */
  hasEnded({ ended }: Progress): boolean {
    return ended.some((session) => !this.#endedBefore.has(session));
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

  isOverdue({ drive }: StagedRollout, nowMs: number): boolean {
    return nowMs - (this.#waitingSinceMs ?? Infinity) >= (drive?.timeoutMs ?? Infinity);
  }

  excusedIn(rollout: StagedRollout): readonly ExcusedRouter[] {
    return this.#excused ?? rollout.excused ?? [];
  }

  /** Excuses failed routers within the tolerance, but never the last one. If it does, the rest must be counted again. */
  excuse(rollout: StagedRollout, summary: ReportSummary, routers: readonly Progress[], nowMs: number): boolean {
    const before = this.excusedIn(rollout);
    const { applied, received, rejected, pending, superseded = 0, lost = 0 } = summary.counts;
    const reached = applied + received + rejected + pending + superseded + lost + before.length;
    const room = Math.min(toleratedAmong(reached, rollout.tolerate), reached - 1) - before.length;
    if (room <= 0) return false;
    const at = { nowMs, isOverdue: this.isOverdue(rollout, nowMs), previous: this.#judgement };
    const added = excusable(withHealth(summary, routers), room, at);
    this.#excused = [...before, ...added].map((each, place) =>
      place < rolloutListedMax ? each : { router: each.router },
    );
    return added.length > 0;
  }

  /**
   * @param summary the state of the routers of the stages so far
   * @returns the progress, and the routers that must be heard from before the stage can pass
   */
  judge(
    rollout: StagedRollout,
    summary: ReportSummary,
    routers: readonly Progress[],
    nowMs: number,
    evidence: EvidenceType = 'tested',
  ): { readonly progress: StageProgress; readonly unheard: readonly string[] } {
    const { bakeMs } = rollout;
    const online = routers.filter(({ presence }) => presence === 'online');
    const judged = withHealth(summary, online);
    if (summary.counts.pending < this.#pending) this.#progressedAtMs = nowMs;
    this.#pending = summary.counts.pending;
    this.#judgement = judgeReports(judged, nowMs, this.#judgement);
    const verdict =
      this.#judgement.verdict === 'confirmed' && evidence === 'missing' ? 'unconfirmed' : this.#judgement.verdict;
    this.#bakingSinceMs = verdict === 'confirmed' ? (this.#bakingSinceMs ?? nowMs) : undefined;
    this.#waitingSinceMs = verdict === 'confirmed' ? undefined : (this.#waitingSinceMs ?? nowMs);
    const excused = this.excusedIn(rollout);
    const bakeLeftMs = hasStagePassed(rollout)
      ? 0
      : Math.max(0, Math.ceil((this.#bakingSinceMs ?? nowMs) + bakeMs - nowMs));
    const result = (state: StageProgress['state'], unheard: readonly string[] = []) => ({
      progress: { state, bakeLeftMs, routers: judged, ...(excused.length > 0 && { excused: [...excused] }) },
      unheard,
    });
    // All canaries were offline before the change, and others can take their place.
    if (verdict === 'unconfirmed' && evidence === 'untested') return result('baking');
    if (verdict === 'confirmed' && evidence === 'refuted') return result('failed');
    if (verdict !== 'confirmed' || evidence === 'untested' || bakeLeftMs > 0) {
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

/** The health of a router that is still pending may be the very fault that the change corrects, so it does not count. */
function withHealth(summary: ReportSummary, routers: readonly Progress[]): ReportSummary {
  const reached = routers.filter(
    ({ presence, applied }) => presence === 'online' && hasReached(applied?.position ?? null, summary.position),
  );
  return { ...summary, unhealthy: unhealthyOf(reached, rolloutListedMax) };
}
