/**
 * Answers the verbs `rollout.*`. The leader makes the writes of a stage when it is asked to, and reports how the routers
 * fare. It never moves a rollout by itself, so a rollout stands still if its command is killed.
 */
import { QuorateError } from '../../../messaging/errors.js';
import { entityKey } from '../../../messaging/model/entity-key.js';
import type { Position } from '../../../messaging/position.js';
import { promotionRefusal } from '../../../messaging/report-verdict.js';
import { endOfRollout, rolloutEventOf } from '../../../messaging/rollout-events.js';
import type { ApiParsedParams } from '../../../messaging/schemas/api.js';
import {
  isUnfinished,
  type RolloutPlan,
  type RolloutView,
  refuseLargePlan,
  type StagedRollout,
  type StageProgress,
} from '../../../messaging/schemas/stages.js';
import type { NodeStatus } from '../../../messaging/schemas/status.js';
import { SerialQueue } from '../../../messaging/util/serial-queue.js';
import { unlessPaused } from '../../member/callers/pause.js';
import { readBarrier, refusalOf } from '../../member/callers/requests.js';
import type { Clock } from '../../member/clock.js';
import type { ProposalOutcome, Replica } from '../../member/replica.js';
import {
  encodeCommand,
  isGateRaised,
  type ModelStore,
  policyOf,
  positionOfRow,
  rolloutKey,
  writerOf,
} from '../../model/index.js';
import { lastChangeOf } from '../../model/transition.js';
import { changesBack, firstOf, metaOf } from '../changes/past-changes.js';
import type { EventPublisher } from '../publish/events.js';
import type { RouterReports } from '../routers/index.js';
import type { PolicyGuard } from './policy-guard.js';
import type { ReportCounter } from './report-counter.js';
import { reportsOfStage } from './stage-reports.js';
import { StageWatch } from './stage-watch.js';
import { commandOf, type StageWriteParts, StageWrites } from './stage-writes.js';

/** What a request needs of the running controller. */
export interface LeaderContext extends Omit<StageWriteParts, 'model'> {
  readonly replica: Replica;
  readonly reports: RouterReports;
  readonly counter: ReportCounter;
  /** The operator who made the request. */
  readonly by: string;
  readonly policy: PolicyGuard;
  /** Whether that operator overrides the rollout policy. */
  readonly overridesPolicy: boolean;
}

interface Parts {
  readonly storage: { readonly model: ModelStore };
  readonly clock: Clock;
  readonly events: Pick<EventPublisher, 'cluster'>;
}

export class StagedRollouts {
  readonly #events: Parts['events'];
  readonly #storage: { readonly model: ModelStore };
  readonly #clock: Clock;
  #watch: StageWatch | undefined;
  #plan: { readonly id: string; readonly plan: RolloutPlan } | undefined;
  /** Requests that change the rollout run one at a time, so that a retry does not compete with its first attempt. */
  readonly #queue = new SerialQueue();

  constructor({ storage, clock, events }: Parts) {
    this.#events = events;
    this.#storage = storage;
    this.#clock = clock;
  }

  summary(): Pick<NodeStatus, 'rollout' | 'lastRollout' | 'rolloutPolicy'> {
    const { model } = this.#storage;
    return {
      ...this.#rolloutSummary(),
      ...(isGateRaised(model, 'rollout-policy') && { rolloutPolicy: policyOf(model) }),
    };
  }

  #rolloutSummary(): Pick<NodeStatus, 'rollout' | 'lastRollout'> {
    const rollout = this.#storage.model.record('rollout', rolloutKey);
    if (rollout === undefined) return {};
    if (!isUnfinished(rollout)) return { lastRollout: endOfRollout(rollout) };
    const { title, startedBy, state, stage, stages } = rollout;
    return {
      rollout: {
        title,
        startedBy,
        undoing: state === 'undoing',
        stage,
        stages: stages.length,
        driven: this.#isDriven(),
      },
    };
  }

  start(leading: LeaderContext, { plan, ...given }: ApiParsedParams<'rollout.start'>): Promise<StagedRollout> {
    return this.#inTurn(leading, async () => {
      if (this.#storage.model.record('gate', 'staged-rollouts') === undefined)
        throw new QuorateError('gate-closed', 'stages need the feature staged-rollouts, which is not enabled yet');
      const [startedBy, startedAt] = [leading.by, this.#clock.now()];
      checkPlan(plan);
      for (const planned of plan.writes) commandOf(planned, { requestId: given.id, at: startedAt, by: startedBy });
      const isRepeated = this.#storage.model.record('rollout', rolloutKey)?.id === given.id;
      const admitted = isRepeated ? {} : leading.policy.admit({ ...given, plan }, leading.overridesPolicy);
      const stages = plan.stages.map((routers) => routers.length);
      const begun = { revision: 1, state: 'running', stage: 0, written: 0, position: null } as const;
      const rollout = await this.#put(
        leading,
        { ...given, ...begun, ...admitted, startedBy, startedAt, stages, offline: [] },
        plan,
      );
      this.#watch = this.#newWatch(leading, rollout);
      return rollout;
    });
  }

  advance(leading: LeaderContext, { id, stage }: ApiParsedParams<'rollout.advance'>): Promise<StagedRollout> {
    return this.#inTurn(leading, async () => {
      const rollout = this.#named(id);
      if (rollout.state !== 'running' || stage < rollout.stage) return rollout;
      if (stage > Math.min(rollout.written + 1, rollout.stages.length))
        throw new QuorateError('invalid-request', `stage ${stage} is not the next stage of the rollout`);
      return this.#writeThrough(leading, rollout, stage);
    });
  }

  end(
    leading: LeaderContext,
    { id, as, reason, unlessFailing }: ApiParsedParams<'rollout.end'>,
  ): Promise<StagedRollout> {
    return this.#inTurn(leading, async () => {
      let rollout = this.#named(id);
      if (!isUnfinished(rollout)) return rollout;
      const endedBy = leading.by;
      if (as === 'completed' && rollout.state === 'running') {
        if (unlessFailing === true) await this.#refuseFailing(leading, rollout);
        rollout = await this.#writeThrough(leading, rollout, rollout.stages.length);
        return this.#update(leading, rollout, { state: 'completed', endedBy });
      }
      if (rollout.state === 'running')
        rollout = await this.#update(leading, rollout, { state: 'undoing', endedBy, reason });
      const kept = await this.#writesOf(leading, rollout).undo();
      const position = await this.#lastWrite(rollout);
      return this.#update(leading, rollout, { state: 'undone', position, ...(kept.length > 0 && { kept: [...kept] }) });
    });
  }

  async view(leading: LeaderContext, { drives, details }: ApiParsedParams<'rollout.get'>): Promise<RolloutView> {
    await readBarrier(leading.replica);
    const rollout = this.#storage.model.record('rollout', rolloutKey) ?? null;
    if (rollout === null || !isUnfinished(rollout)) return { rollout, driven: false, progress: null };
    const { stages, writes } = this.#planOf(rollout);
    const isWritten = rollout.state === 'running' && rollout.stage > 0 && rollout.written === rollout.stage;
    const progress = isWritten ? await this.#progress(leading, rollout, drives) : null;
    const more = details ? { details: { stages, entities: writes.map(entityKey) } } : {};
    return { rollout, driven: this.#isDriven(), progress, ...more };
  }

  /** Judges the stages whose writes are complete, which excludes a stage that was interrupted. */
  async #refuseFailing(leading: LeaderContext, rollout: StagedRollout): Promise<void> {
    if (rollout.written === 0) return;
    const progress = await this.#progress(leading, { ...rollout, stage: rollout.written }, false);
    const refusal = promotionRefusal({ rollout, progress });
    if (refusal !== null) throw refusal;
  }

  async #writeThrough(leading: LeaderContext, given: StagedRollout, stage: number): Promise<StagedRollout> {
    let rollout = given;
    this.#watch = this.#newWatch(leading, { ...rollout, stage });
    if (stage > rollout.stage) {
      const present = [...leading.reports.progress()].filter(({ presence }) => presence === 'online');
      const online = new Set(present.map(({ id }) => id));
      const added = this.#planOf(rollout).stages.slice(rollout.stage, stage).flat();
      const offline = [...rollout.offline, ...added.filter((id) => !online.has(id))];
      rollout = await this.#update(leading, rollout, { stage, offline });
    }
    if (rollout.written === stage) return rollout;
    await this.#writesOf(leading, rollout).writeStage();
    this.#watch?.asked(this.#clock.monotonicMs());
    return this.#update(leading, rollout, { written: stage, position: await this.#lastWrite(rollout) });
  }

  async #progress(leading: LeaderContext, rollout: StagedRollout, drives: boolean): Promise<StageProgress> {
    const nowMs = this.#clock.monotonicMs();
    const key = this.#keyOf(leading, rollout);
    const watch = this.#watch?.covers(key, nowMs) ? this.#watch : this.#newWatch(leading, rollout);
    if (drives) {
      this.#watch = watch;
      watch.asked(nowMs);
    }
    const stage = { rollout, plan: this.#planOf(rollout), watch, model: this.#storage.model };
    const { summary, routers } = await reportsOfStage(leading, stage, drives && watch.shouldPrompt(nowMs));
    const { progress, unheard } = watch.judge(rollout, summary, routers, nowMs);
    if (drives) leading.reports.prompt(unheard);
    return progress;
  }

  #newWatch(leading: LeaderContext, rollout: StagedRollout): StageWatch {
    const start = { atMs: this.#clock.monotonicMs(), position: lastChangeOf(metaOf(this.#storage.model)) };
    return new StageWatch(this.#keyOf(leading, rollout), leading.reports.progress(), start);
  }

  #keyOf({ replica }: LeaderContext, { id, stage }: StagedRollout): string {
    return [id, stage, replica.leadership().term, metaOf(this.#storage.model).position.timeline.id].join(' ');
  }

  #isDriven(): boolean {
    return this.#watch?.isDriven(this.#clock.monotonicMs()) === true;
  }

  /** Position of the newest write of the rollout or of its undo. The model's newest change may be somebody else's. */
  async #lastWrite(rollout: StagedRollout): Promise<Position | null> {
    const row = await firstOf(changesBack(this.#storage.model, { requestText: writerOf(rollout) }));
    return row === undefined ? null : positionOfRow(metaOf(this.#storage.model), row.index);
  }

  #named(id: string): StagedRollout {
    const rollout = this.#storage.model.record('rollout', rolloutKey);
    if (rollout?.id === id) return rollout;
    throw new QuorateError('not-found', `there is no rollout ${id}`, { remedy: 'See `quorate rollout status`.' });
  }

  #planOf({ id }: StagedRollout): RolloutPlan {
    const plan = this.#plan?.id === id ? this.#plan.plan : this.#storage.model.record('rolloutPlan', rolloutKey);
    if (plan === undefined) throw new QuorateError('not-found', `the rollout ${id} has ended`);
    this.#plan = { id, plan };
    return plan;
  }

  #writesOf({ schemas, write, by }: LeaderContext, rollout: StagedRollout): StageWrites {
    const parts = { model: this.#storage.model, schemas, write };
    return new StageWrites(parts, rollout, this.#planOf(rollout), { at: this.#clock.now(), by });
  }

  #inTurn<Result>({ replica }: LeaderContext, work: () => Promise<Result>): Promise<Result> {
    return this.#queue.run(() => readBarrier(replica).then(work));
  }

  #update(leading: LeaderContext, rollout: StagedRollout, changes: Partial<StagedRollout>): Promise<StagedRollout> {
    return this.#put(leading, { ...rollout, ...changes, revision: rollout.revision + 1 }, null);
  }

  async #put({ replica }: LeaderContext, rollout: StagedRollout, plan: RolloutPlan | null): Promise<StagedRollout> {
    const before = this.#storage.model.record('rollout', rolloutKey);
    const data = encodeCommand({ type: 'rollout.put', rollout, plan });
    const proposed = await new Promise<ProposalOutcome>((resolve) =>
      unlessPaused(replica, this.#storage.model).propose(data, resolve),
    );
    if (!proposed.ok) throw proposed.error;
    if (proposed.entry.outcome.type !== 'rollout') throw refusalOf(proposed.entry.outcome);
    const stored = this.#named(rollout.id);
    const event = rolloutEventOf(before, stored);
    if (event !== null)
      this.#events.cluster(event.type, {
        index: proposed.entry.index,
        rollout: { id: stored.id, stage: stored.stage, stages: stored.stages.length },
        message: event.message,
      });
    return stored;
  }
}

/** @throws QuorateError `too-large` | `invalid-request` */
function checkPlan(plan: RolloutPlan): void {
  refuseLargePlan(plan);
  const last = plan.stages.length;
  const wrong = plan.writes.find(
    ({ stage, shared, kind, type }) =>
      stage > last || (shared && (stage < last || kind !== 'config' || type !== 'updated')),
  );
  if (wrong !== undefined)
    throw new QuorateError('invalid-request', `the write of the ${wrong.kind} ${wrong.id} does not fit the stages`);
}
