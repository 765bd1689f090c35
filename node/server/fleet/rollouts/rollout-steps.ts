/** Takes the steps of one rollout: judges its stage, writes the next, and completes or undoes it. Its driver calls these one at a time. */

import { isRefusedWrite } from '../../../../messaging/rules/rollout/report-verdict.js';
import { idsOf } from '../../../../messaging/rules/rollout-policy/admission.js';
import { exposedTo, failuresAfter, failuresWith } from '../../../../messaging/rules/rollout-policy/failed-changes.js';
import type { SerialQueue } from '../../../../messaging/util/serial-queue.js';
import { toQuorateError } from '../../../../messaging/wire/errors.js';
import { revertIdOf } from '../../../../messaging/wire/identifiers.js';
import type { RolloutVerdict } from '../../../../messaging/wire/schemas/stages.js';
import { isReturning, isUnfinished, type StagedRollout } from '../../../../messaging/wire/schemas/stages.js';
import type { Clock } from '../../../member/clock.js';
import { isGateRaised } from '../../../model/gates.js';
import { failedChanges, type ModelStore, policyOf, writerOf } from '../../../model/index.js';
import { pauseStartOf, type Watched, watchedAfterPause, watchedAtStart } from './cut-off.js';
import type { VerdictSources } from './final-verdict.js';
import type { Neighbours } from './neighbours.js';
import { type JudgedStage, nextStep, type RolloutStep } from './next-step.js';
import { earlyWith, newcomersIn, participantsOf } from './participants.js';
import type { PolicyGuard } from './policy-guard.js';
import { laterHoldersIn } from './replacement.js';
import { RollCall } from './roll-call.js';
import type { RolloutStore } from './rollout-store.js';
import { conditionsWith } from './router-state.js';
import { type JudgeContext, StageJudge } from './stage-judge.js';
import { type StageWriteDeps, StageWrites } from './stage-writes.js';

/** What a request needs of the running controller. */
export interface LeaderContext extends Omit<StageWriteDeps, 'model'>, JudgeContext, VerdictSources {
  /** The operator who made the request. */
  readonly by: string;
  readonly policy: PolicyGuard;
  /** Whether that operator overrides the rollout policy. */
  readonly overridesPolicy: boolean;
  /** Whether the request has `--now`. */
  readonly isNow?: boolean;
}

export interface DriverDeps {
  readonly storage: { readonly model: ModelStore };
  readonly clock: Clock;
  readonly store: RolloutStore;
  /** Serialises, across all drivers, the decisions that depend on other rollouts. */
  readonly shared: SerialQueue;
  readonly neighbours: Neighbours;
}

const reasonCharactersMax = 2_000;

export class RolloutSteps {
  readonly id: string;
  readonly judge: StageJudge;
  readonly #deps: DriverDeps;
  readonly #store: RolloutStore;
  readonly #storage: { readonly model: ModelStore };
  readonly #clock: Clock;
  readonly #rollCall = new RollCall();

  constructor(id: string, deps: DriverDeps) {
    this.id = id;
    this.#deps = deps;
    this.#store = deps.store;
    this.#storage = deps.storage;
    this.#clock = deps.clock;
    this.judge = new StageJudge(deps.storage, deps.clock);
  }

  /** Whether the record may have the fields that 0.13.0 does not know. */
  get isGateRaised(): boolean {
    return isGateRaised(this.#storage.model, 'leader-rollouts');
  }

  /** Refreshes the rollout's `failures`, because other rollouts may have failed or succeeded since it started. */
  withFailures(rollout: StagedRollout): StagedRollout {
    return { ...rollout, failures: failedChanges(this.#storage.model) };
  }

  /**
   * Takes a step unless another rollout blocks it. The check and the recording of the new routers run for one rollout at a
   * time.
   */
  async takeUnlessHeld(leading: LeaderContext, rollout: StagedRollout, step: RolloutStep): Promise<boolean> {
    const added = this.#routersAddedBy(step, rollout);
    if (added.length === 0) {
      await this.#take(leading, rollout, step);
      return true;
    }
    const begun = await this.#deps.shared.run(async () => {
      const holder = this.isBound(rollout)
        ? this.#deps.neighbours.blockerOf(rollout, added, leading.policy)
        : undefined;
      if (holder === undefined) return this.#withRoutersOf(leading, rollout, step);
      if (holder.title !== rollout.heldBy) await this.#store.update(leading, rollout, { heldBy: holder.title });
      return undefined;
    });
    if (begun !== undefined) await this.writeThrough(leading, begun, begun.stage);
    return begun !== undefined;
  }

  #withRoutersOf(leading: LeaderContext, rollout: StagedRollout, step: RolloutStep): Promise<StagedRollout> {
    if (step.type !== 'add-canaries') return this.#withStage(leading, rollout, 'stage' in step ? step.stage : 0);
    const { stage, reservation } = rollout;
    const early = earlyWith(rollout, step.canaries);
    return this.#store.update(leading, rollout, {
      written: stage - 1,
      early,
      heldBy: undefined,
      ...this.#conditionsWith(leading, rollout, idsOf(step.canaries)),
      stages: this.#store.planOf({ ...rollout, early }).stages.map((ids) => ids.length),
      reservation: reservation && { ...reservation, canaries: idsOf(step.canaries) },
    });
  }

  async takeSteps(
    leading: LeaderContext,
    mayProceed: (rollout: StagedRollout) => boolean,
  ): Promise<JudgedStage | null> {
    for (
      let rollout = this.#store.find(this.id);
      rollout && isUnfinished(rollout);
      rollout = this.#store.find(this.id)
    ) {
      if (rollout.state === 'running' && rollout.stage === 0) {
        if (!mayProceed(rollout)) return null;
        rollout = await this.beginReturn(leading, rollout);
        const failed = isReturning(rollout) ? await this.judge.judgeReturn(leading, rollout) : undefined;
        if (failed === null) return null;
        if (failed !== undefined) rollout = await this.#endReturn(leading, rollout, failed);
      }
      rollout = await this.withWatched(leading, rollout);
      const judged = await this.judged(leading, rollout, true);
      const step = nextStep(rollout, judged, mayProceed(rollout));
      if (step.type === 'wait') return judged;
      if (step.type === 'complete' && this.isGateRaised) {
        const verdict = await this.judge.verdictOn(leading, rollout);
        if (verdict === undefined) return judged;
        await this.complete(leading, rollout, verdict);
        continue;
      }
      const undoIfRefused = async (error: unknown): Promise<boolean> => {
        const now = this.#store.named(this.id);
        if (!isRefusedWrite(error) || now.state !== 'running' || now.written === now.stage) throw error;
        await this.undo(leading, now, `a write of stage ${now.stage} was refused: ${toQuorateError(error).message}`);
        return true;
      };
      const isDue = !this.awaitsRollCall(leading, rollout, step);
      if (isDue && (await this.takeUnlessHeld(leading, rollout, step).catch(undoIfRefused))) continue;
      this.judge.keepWatching();
      return judged && { ...judged, progress: { ...judged.progress, state: 'baking' } };
    }
    return null;
  }

  /** Rule 7: routers of later stages give up the data of the replaced rollout. */
  async beginReturn(leading: LeaderContext, given: StagedRollout): Promise<StagedRollout> {
    const { replaced } = given;
    const { model } = this.#storage;
    if (replaced === undefined || given.stage > 0 || given.position !== null) return given;
    const returning = given.returning ?? laterHoldersIn({ rollout: given, plan: this.#store.planOf(given), model });
    if (returning.length === 0) return given;
    // The record comes first, because the model no longer names these routers after the writes.
    const rollout = await this.#store.update(leading, given, { returning });
    await this.#writesOf(leading, rollout).returnToStable(replaced.id, new Set(returning));
    return this.#store.update(leading, rollout, { position: await this.#store.lastWrite(revertIdOf(replaced.id)) });
  }

  /** The routers that have `failed` with the stable data join the first stage. */
  #endReturn(leading: LeaderContext, rollout: StagedRollout, failed: ReadonlySet<string>): Promise<StagedRollout> {
    const stage = { rollout, plan: this.#store.planOf(rollout), model: this.#storage.model };
    const joining = participantsOf(stage, leading.reports.isInService).routers.filter(({ id }) => failed.has(id));
    const early = joining.length > 0 ? earlyWith({ ...rollout, stage: 1 }, joining) : undefined;
    const stages = this.#store.planOf({ ...rollout, early }).stages.map((ids) => ids.length);
    return this.#store.update(leading, rollout, { returning: undefined, early, stages });
  }

  awaitsRollCall(leading: LeaderContext, rollout: StagedRollout, step: RolloutStep): boolean {
    const routers = this.#routersAddedBy(step, rollout);
    return !this.#rollCall.isComplete(stepKeyOf(leading, rollout), routers, leading.reports);
  }

  #routersAddedBy(step: RolloutStep, rollout: StagedRollout): readonly string[] {
    if (step.type === 'add-canaries') return idsOf(step.canaries);
    if (step.type !== 'write' || step.stage <= rollout.stage) return [];
    const plan = this.#store.planOf(rollout);
    const newcomers = newcomersIn({ rollout: { ...rollout, stage: step.stage }, plan, model: this.#storage.model });
    return [...plan.stages.slice(rollout.stage, step.stage).flat(), ...newcomers];
  }

  async #take(leading: LeaderContext, rollout: StagedRollout, step: RolloutStep): Promise<StagedRollout> {
    switch (step.type) {
      case 'wait':
      case 'add-canaries':
        return rollout;
      case 'write':
        return this.writeThrough(leading, rollout, step.stage);
      case 'complete':
        return this.complete(leading, rollout);
      case 'undo':
        return this.undo(leading, rollout, step.reason?.slice(0, reasonCharactersMax), step.failedOn);
      case 'halt':
        return this.#store.update(leading, rollout, {
          halted: step.reason,
          waiting: undefined,
          failedOn: step.failedOn?.slice(),
          drive: { timeoutMs: rollout.drive?.timeoutMs ?? 0 },
        });
      case 'note-waiting': {
        const { waiting } = step;
        if (waiting) return this.#store.update(leading, rollout, { waiting });
        const watched = watchedAfterPause(rollout.onlineAtStart, [...leading.reports.progress()], -Infinity);
        return this.#store.update(leading, rollout, { waiting, onlineAtStart: watched });
      }
      case 'pass': {
        const { stage, results = [] } = rollout;
        const { routers, excused } = step.progress;
        const passing = { passed: stage, passedAt: this.#clock.now() };
        return this.#store.update(leading, rollout, { ...passing, results: [...results, { stage, routers }], excused });
      }
    }
  }

  async complete(leading: LeaderContext, rollout: StagedRollout, verdict?: RolloutVerdict): Promise<StagedRollout> {
    const written = await this.writeThrough(leading, rollout, rollout.stages.length);
    return this.#finish(leading, written, () => ({
      state: 'completed',
      verdict,
      endedBy: leading.by,
      halted: undefined,
      failures: failuresAfter(this.withFailures(written)),
    }));
  }

  /** Ends the rollout. Rollouts end one at a time, because each updates the `failures` that the previous one has stored. */
  #finish(leading: LeaderContext, rollout: StagedRollout, end: () => Partial<StagedRollout>): Promise<StagedRollout> {
    return this.#deps.shared.run(() =>
      this.#store.update(leading, rollout, {
        returning: undefined,
        heldBy: undefined,
        pausedBy: undefined,
        inherited: undefined,
        waiting: undefined,
        healthyElsewhere: undefined,
        programFaults: undefined,
        onlineAtStart: undefined,
        endedAt: this.#clock.now(),
        ...end(),
      }),
    );
  }

  async undo(
    leading: LeaderContext,
    given: StagedRollout,
    reason: string | undefined,
    failedOn?: readonly string[],
    isNow?: boolean,
  ): Promise<StagedRollout> {
    const rollout =
      given.state === 'running'
        ? await this.#store.update(leading, given, {
            state: 'undoing',
            now: isNow || undefined,
            waiting: undefined,
            endedBy: leading.by,
            reason,
            failedOn: failedOn?.slice(),
            halted: undefined,
          })
        : given;
    const kept = await this.#writesOf(leading, rollout).undo();
    const position = await this.#store.lastWrite(writerOf(rollout));
    const plan = this.#store.planOf(rollout);
    return this.#finish(leading, rollout, () => ({
      state: 'undone',
      position,
      failures: failuresWith(this.withFailures(rollout), plan, leading.policy.changeOf(plan)),
      ...(kept.length > 0 && { kept: [...kept] }),
    }));
  }

  isBound({ reservation }: StagedRollout): boolean {
    return reservation !== undefined && policyOf(this.#storage.model) !== null;
  }

  async #withStage(leading: LeaderContext, rollout: StagedRollout, stage: number): Promise<StagedRollout> {
    if (stage <= rollout.stage) return rollout;
    const added = this.#store.planOf(rollout).stages.slice(rollout.stage, stage).flat();
    return this.#store.update(leading, rollout, {
      stage,
      returning: undefined,
      heldBy: undefined,
      waiting: undefined,
      ...this.#conditionsWith(leading, rollout, added),
    });
  }

  async writeThrough(leading: LeaderContext, given: StagedRollout, stage: number): Promise<StagedRollout> {
    this.judge.restart(leading, { ...given, stage });
    const rollout = await this.#withStage(leading, given, stage);
    if (rollout.written === stage) return rollout;
    await this.#writesOf(leading, rollout).writeStage();
    this.judge.keepWatching();
    return this.#store.update(leading, rollout, {
      written: stage,
      position: await this.#store.lastWrite(writerOf(rollout)),
    });
  }

  /** Chooses the watched routers before the first stage. Afterwards, adds those that have answered late. */
  async withWatched(leading: LeaderContext, rollout: StagedRollout): Promise<StagedRollout> {
    if (rollout.state !== 'running' || rollout.drivers === undefined) return rollout;
    const { reports } = leading;
    const rollCall = this.#rollCall;
    const isStarting = rollout.stage === 0 && rollout.onlineAtStart === undefined;
    const onlineAtStart = isStarting
      ? await rollCall.call(watchedAtStart([...reports.progress()]), reports, this.#clock)
      : rollCall.withReturned(rollout.onlineAtStart, reports);
    if (onlineAtStart === rollout.onlineAtStart) return rollout;
    const updated = await this.#store.update(leading, rollout, { onlineAtStart });
    if (isStarting) rollCall.countAnswersFor(stepKeyOf(leading, updated));
    return updated;
  }

  async watchedOnResume({ reports }: LeaderContext, rollout: StagedRollout): Promise<Watched> {
    const sinceMs = await this.pausedSinceMs(rollout);
    const rollCall = this.#rollCall;
    const watched = rollCall.withReturned(rollout.onlineAtStart, reports);
    return rollCall.call(watchedAfterPause(watched, [...reports.progress()], sinceMs), reports, this.#clock, sinceMs);
  }

  #conditionsWith(leading: LeaderContext, rollout: StagedRollout, joining: readonly string[]) {
    const plan = this.#store.planOf(rollout);
    const planned = plan.stages.flat();
    const isFirst = rollout.stage <= 1 && !rollout.passed;
    const exposed = isFirst ? [...exposedTo(rollout.repeats), ...(rollout.inherited?.ready ?? [])] : [];
    return conditionsWith(rollout, { planned, joining }, this.judge.reportsOn(leading, rollout, plan), exposed);
  }

  async judged(leading: LeaderContext, rollout: StagedRollout, drives: boolean): Promise<JudgedStage | null> {
    const isWritten = rollout.state === 'running' && rollout.stage > 0 && rollout.written === rollout.stage;
    return isWritten
      ? this.judge.judge(leading, rollout, this.#store.planOf(rollout), drives, this.#deps.neighbours.of(rollout))
      : null;
  }

  /** The time from which the loss of a router says nothing about the change, on the monotonic clock. */
  async pausedSinceMs(rollout: StagedRollout): Promise<number> {
    // A new leader has not judged the stage, but knows when the stage was written.
    const writtenAt = (await this.#store.lastWriteAt(writerOf(rollout))) ?? rollout.startedAt;
    const writtenAtMs = this.#clock.monotonicMs() - (this.#clock.now() - writtenAt);
    return pauseStartOf(rollout, Math.max(writtenAtMs, this.judge.watchedAtMs));
  }

  #writesOf({ schemas, write, by }: LeaderContext, rollout: StagedRollout): StageWrites {
    const writeOwn: typeof write = (command) =>
      write(command).catch((error: unknown) => Promise.reject(this.#store.failureOfWrite(rollout, error)));
    const deps = { model: this.#storage.model, schemas, write: writeOwn };
    return new StageWrites(deps, rollout, this.#store.planOf(rollout), { at: this.#clock.now(), by });
  }
}

export function stepKeyOf({ replica }: LeaderContext, { id, revision }: StagedRollout): string {
  return [id, revision, replica.leadership().term].join(' ');
}
