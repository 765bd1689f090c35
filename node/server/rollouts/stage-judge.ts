/** Keeps the watch of the current stage, and combines its reports, its tolerance and its evidence into one judgement. */
import { entityKey } from '../../../messaging/model/entity-key.js';
import { formatPosition } from '../../../messaging/position.js';
import type { Entity } from '../../../messaging/schemas/model.js';
import { earlyRouters, type RolloutPlan, type StagedRollout } from '../../../messaging/schemas/stages.js';
import { SerialQueue } from '../../../messaging/util/serial-queue.js';
import { requireMeta } from '../../member/callers/requests.js';
import type { Clock } from '../../member/clock.js';
import type { Replica } from '../../member/replica.js';
import type { ModelStore } from '../../model/index.js';
import { lastChangeOf } from '../../model/transition.js';
import type { RouterReports } from '../routers/index.js';
import { evidenceOf, hasEarlierDataFailed } from './canaries.js';
import type { PolicyGuard } from './policy-guard.js';
import type { ReportCounter } from './report-counter.js';
import { isLeftEmpty, reportsOfStage, type Stage, withdrawnAmong } from './stage-reports.js';
import type { JudgedStage } from './stage-verdict.js';
import { StageWatch } from './stage-watch.js';

export interface JudgeContext {
  readonly replica: Replica;
  readonly reports: RouterReports;
  readonly counter: ReportCounter;
  readonly policy: Pick<PolicyGuard, 'hasJustChanged'>;
}

export class StageJudge {
  readonly #storage: { readonly model: ModelStore };
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** Two judgements at once could both spend the same tolerance. */
  readonly #queue = new SerialQueue();
  #watch: StageWatch | undefined;
  /** The routers and their configs, which are read once for each change of the model. */
  #entities = { position: '', byKey: new Map<string, Entity | undefined>() };

  constructor(storage: { readonly model: ModelStore }, clock: Pick<Clock, 'monotonicMs'>) {
    this.#storage = storage;
    this.#clock = clock;
  }

  get isDriven(): boolean {
    return this.#watch?.isDriven(this.#clock.monotonicMs()) === true;
  }

  /** Starts to watch the rollout's stage, with its whole bake time. */
  restart(leading: JudgeContext, rollout: StagedRollout): void {
    this.#watch = this.#newWatch(leading, rollout);
  }

  keepWatching(): void {
    this.#watch?.asked(this.#clock.monotonicMs());
  }

  /** @param drives whether the caller keeps the bake time running */
  judge(leading: JudgeContext, rollout: StagedRollout, plan: RolloutPlan, drives: boolean): Promise<JudgedStage> {
    const key = this.#keyOf(leading, rollout);
    const watch = this.#watch?.covers(key, this.#clock.monotonicMs()) ? this.#watch : this.#newWatch(leading, rollout);
    if (drives) {
      this.#watch = watch;
      this.keepWatching();
    }
    return this.#queue.run(() => this.#judge(leading, { rollout, plan, watch, model: this.#model() }, drives));
  }

  async #judge(leading: JudgeContext, stage: Stage, drives: boolean): Promise<JudgedStage> {
    const { rollout, plan, watch } = stage;
    const nowMs = this.#clock.monotonicMs();
    const { summary, routers, unrecovered } = await reportsOfStage(
      leading,
      stage,
      drives && watch.shouldPrompt(nowMs),
      nowMs,
    );
    if (watch.excuse(rollout, summary, routers, nowMs)) return this.#judge(leading, stage, drives);
    const excused = watch.excusedIn(rollout).map(({ router }) => router);
    const unknown = unrecovered.filter(
      (id) => !leading.reports.presence.mayBeOnline(id) && !rollout.offline.includes(id),
    );
    const needsEvidence = rollout.drivers !== undefined && summary.counts.pending === 0;
    const evidence = needsEvidence
      ? evidenceOf(stage, { judged: routers, excused, unrecovered, unknown }, leading.reports)
      : undefined;
    const judged = watch.judge(
      isLeftEmpty(stage) ? { ...rollout, bakeMs: 0 } : rollout,
      summary,
      routers,
      nowMs,
      evidence,
    );
    if (drives) leading.reports.prompt(judged.unheard, 'heartbeat');
    // A canary that was deleted or disabled still counts against the policy, so its replacement has to wait.
    const mustWait =
      judged.canaries !== undefined &&
      rollout.reservation !== undefined &&
      leading.policy.hasJustChanged(withdrawnAmong(plan.stages[rollout.stage - 1] ?? [], stage));
    const isStranded =
      (judged.progress.state === 'failed' || judged.isOverdue) && hasEarlierDataFailed(stage, leading.reports);
    const serving = routers.filter(({ applied }) => applied?.health?.healthy && !applied.rejectedCount);
    const healed = isStranded ? serving.map(({ id }) => id) : judged.healed;
    return { ...judged, healed, unknown, canaries: mustWait ? undefined : judged.canaries };
  }

  #model(): Stage['model'] {
    const { model } = this.#storage;
    const position = formatPosition(lastChangeOf(requireMeta(model)));
    if (this.#entities.position !== position) this.#entities = { position, byKey: new Map() };
    const { byKey } = this.#entities;
    return {
      get(kind, id) {
        const key = entityKey({ kind, id });
        if (!byKey.has(key)) byKey.set(key, model.get(kind, id));
        return byKey.get(key);
      },
      outcomeOf: (requestId) => model.outcomeOf(requestId),
      referrers: (kind, id, limit) => model.referrers(kind, id, limit),
    };
  }

  #newWatch(leading: JudgeContext, rollout: StagedRollout): StageWatch {
    const start = { atMs: this.#clock.monotonicMs(), position: lastChangeOf(requireMeta(this.#storage.model)) };
    return new StageWatch(this.#keyOf(leading, rollout), leading.reports.progress(), start);
  }

  #keyOf({ replica }: JudgeContext, { id, stage, early }: StagedRollout): string {
    const { timeline } = requireMeta(this.#storage.model).position;
    return [id, stage, earlyRouters({ early }).length, replica.leadership().term, timeline.id].join(' ');
  }
}
