/**
 * Records the facts about the current stage that depend on time. They exist only in the leader's memory, and only while
 * a command or the leader's timer keeps asking. A change of leader or a pause of the command therefore restarts the bake
 * time.
 */

import type { Position } from '../../../messaging/position.js';
import { excusable, type Judgement, judgeReports } from '../../../messaging/rollout/report-verdict.js';
import { hasReached, unhealthyOf } from '../../../messaging/rollout/reports.js';
import { toleratedAmong } from '../../../messaging/rollout-policy/settings.js';
import { type LostRouter, type ReportSummary, rolloutListedMax } from '../../../messaging/schemas/rollout.js';
import { type ExcusedRouter, hasStagePassed, type StagedRollout } from '../../../messaging/schemas/stages.js';
import type { Progress } from '../routers/index.js';
import { type Evidence, type JudgedStage, stageVerdict } from './stage-verdict.js';

/** A command that has not asked for this long no longer drives its rollout. */
const drivenForMs = 10_000;
/** Routers normally report without being asked. Once no report has come for this time, the leader prompts the rest. */
const promptAfterMs = 1_000;

export class StageWatch {
  /** The model's newest change when this watch began. */
  readonly position: Position;
  /** Identifies the rollout, its stage and the leadership. */
  readonly #key: string;
  readonly #startedAtMs: number;
  /** The routers that were unhealthy before the change, and are no longer; true if they had the change by then. */
  readonly #recovered = new Map<string, boolean>();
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
    this.#startedAtMs = start.atMs;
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

  /** Whether a router that was unhealthy before has recovered. From then on, it is judged and bakes like any other. */
  hasRecovered({ id, applied, ended }: Progress, hasChange: boolean): boolean {
    if (this.#recovered.has(id) || applied?.health?.healthy !== true) return this.#recovered.has(id);
    this.#recovered.set(id, hasChange);
    for (const session of ended) this.#endedBefore.add(session);
    this.#bakingSinceMs = undefined;
    return true;
  }

  /** Unhealthy routers get half of the timeout to apply the change, so that they cannot make the stage overdue. */
  awaitsUnhealthy({ drive }: StagedRollout, nowMs: number): boolean {
    return nowMs - this.#startedAtMs < (drive?.timeoutMs ?? 0) / 2;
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
    evidence: Evidence = { type: 'tested' },
  ): JudgedStage & { readonly unheard: readonly string[] } {
    const online = routers.filter(({ presence }) => presence === 'online');
    const judged = withHealth(summary, online);
    if (summary.counts.pending < this.#pending) this.#progressedAtMs = nowMs;
    this.#pending = summary.counts.pending;
    this.#judgement = judgeReports(judged, nowMs, this.#judgement);
    const reports = this.#judgement.verdict;
    const isBaking = reports === 'confirmed' && evidence.type !== 'missing';
    this.#bakingSinceMs = isBaking ? (this.#bakingSinceMs ?? nowMs) : undefined;
    this.#waitingSinceMs = isBaking ? undefined : (this.#waitingSinceMs ?? nowMs);
    const bakedMs = hasStagePassed(rollout) ? Infinity : nowMs - (this.#bakingSinceMs ?? nowMs);
    const bakeLeftMs = Math.max(0, Math.ceil(rollout.bakeMs - bakedMs));
    // A router that has died counts as online for three more heartbeats, so its silence proves nothing.
    if (!isBaking || bakeLeftMs > 0) this.#heardAtEnd = undefined;
    else if (rollout.bakeMs > 0) this.#heardAtEnd ??= new Map(online.map(({ id, heardAt }) => [id, heardAt]));
    const unheard = online.filter(({ id, heardAt }) => heardAt === this.#heardAtEnd?.get(id)).map(({ id }) => id);
    const { state, canaries } = stageVerdict({ reports, evidence, isBaked: bakeLeftMs === 0 && unheard.length === 0 });
    const excused = this.excusedIn(rollout);
    const healed = routers.filter(
      ({ id, applied }) => this.#recovered.get(id) && applied?.health?.healthy !== false && !applied?.rejectedCount,
    );
    return {
      progress: { state, bakeLeftMs, routers: judged, ...(excused.length > 0 && { excused: [...excused] }) },
      canaries,
      unheard,
      healed: healed.map(({ id }) => id),
      isOverdue: this.isOverdue(rollout, nowMs),
    };
  }
}

/** The health of a router that is still pending may be the very fault that the change corrects, so it does not count. */
function withHealth(summary: ReportSummary, routers: readonly Progress[]): ReportSummary {
  const reached = routers.filter(
    ({ presence, applied }) => presence === 'online' && hasReached(applied?.position ?? null, summary.position),
  );
  return { ...summary, unhealthy: unhealthyOf(reached, rolloutListedMax) };
}
