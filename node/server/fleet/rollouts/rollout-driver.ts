/** Takes the steps of one rollout. Its requests run one at a time, so that a retry does not compete with its first attempt. */

import {
  isRefusedWrite,
  promotionRefusal,
  refuseHalted,
  skipRefusal,
} from '../../../../messaging/rules/rollout/report-verdict.js';
import { idsOf } from '../../../../messaging/rules/rollout-policy/admission.js';
import { exposedTo, failuresAfter, failuresWith } from '../../../../messaging/rules/rollout-policy/failed-changes.js';
import { boundedCache } from '../../../../messaging/util/caches.js';
import { cached } from '../../../../messaging/util/memoize.js';
import { SerialQueue } from '../../../../messaging/util/serial-queue.js';
import { QuorateError, toQuorateError } from '../../../../messaging/wire/errors.js';
import { revertIdOf } from '../../../../messaging/wire/identifiers.js';
import { entityKey } from '../../../../messaging/wire/model/entity-key.js';
import { formatPosition } from '../../../../messaging/wire/position.js';
import type { ApiParsedParams } from '../../../../messaging/wire/schemas/api.js';
import type { RolloutVerdict } from '../../../../messaging/wire/schemas/stages.js';
import {
  type FailedChange,
  isMoving,
  isPaused,
  isReturning,
  isUnfinished,
  type RolloutView,
  type StagedRollout,
  stageTimeoutDefaultMs,
} from '../../../../messaging/wire/schemas/stages.js';
import { readBarrier, requireMeta } from '../../../member/callers/requests.js';
import type { Clock } from '../../../member/clock.js';
import { isGateRaised } from '../../../model/gates.js';
import { failedChanges, type ModelStore, policyOf, writerOf } from '../../../model/index.js';
import { pauseStartOf, type Watched, watchedAfterPause, watchedAtStart } from './cut-off.js';
import type { VerdictSources } from './final-verdict.js';
import type { Neighbours } from './neighbours.js';
import { type JudgedStage, judgedAgainInMs, nextStep, type RolloutStep } from './next-step.js';
import { earlyWith, newcomersIn, participantsOf, type Stage } from './participants.js';
import type { PolicyGuard } from './policy-guard.js';
import { allowsReturn, failuresOfStalled, laterHoldersIn, untriedWritesOf } from './replacement.js';
import { RollCall } from './roll-call.js';
import type { RolloutStore } from './rollout-store.js';
import { lookEveryMs } from './rollout-timer.js';
import { conditionsWith } from './router-state.js';
import { type JudgeContext, StageJudge } from './stage-judge.js';
import { watchGapMaxMs } from './stage-watch.js';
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

const driversMax = 16;
const reasonCharactersMax = 2_000;

export class RolloutDriver {
  readonly id: string;
  readonly #deps: DriverDeps;
  readonly #store: RolloutStore;
  readonly #storage: { readonly model: ModelStore };
  readonly #clock: Clock;
  readonly #judge: StageJudge;
  readonly #rollCall = new RollCall();
  readonly #queue = new SerialQueue();
  readonly #failures = boundedCache<string, FailedChange[]>(1);
  /** The judgement with which the last steps have ended. `sinceMs`: when the revision or the phase of the stage last changed. */
  #last: { readonly key: string; readonly judged: JudgedStage | null; atMs: number; sinceMs: number } | undefined;
  #polledAtMs = -Infinity;
  #requests = 0;

  constructor(id: string, deps: DriverDeps) {
    this.id = id;
    this.#deps = deps;
    this.#store = deps.store;
    this.#storage = deps.storage;
    this.#clock = deps.clock;
    this.#judge = new StageJudge(deps.storage, deps.clock);
  }

  get isIdle(): boolean {
    return this.#requests === 0;
  }

  /** Call this when the rollout has been stored. */
  begin(leading: LeaderContext, rollout: StagedRollout): void {
    this.#judge.restart(leading, rollout);
  }

  advance(leading: LeaderContext, params: ApiParsedParams<'rollout.advance'>): Promise<StagedRollout> {
    const { stage } = params;
    return this.inTurn(leading, async () => {
      let rollout = this.#store.named(this.id);
      if (rollout.state !== 'running') return rollout;
      if (rollout.pausedBy !== undefined && !params.resume) throw pausedError(rollout);
      if (stage > Math.min(rollout.written + 1, rollout.stages.length) && stage > rollout.stage) {
        if (this.#isBound(rollout) && !leading.overridesPolicy) await this.#permitted(leading, rollout, stage);
        throw new QuorateError('invalid-request', `stage ${stage} is not the next stage of the rollout`);
      }
      if (stage > rollout.stage) rollout = await this.#permitted(leading, rollout, stage);
      const timeoutMs = rollout.drive?.timeoutMs ?? stageTimeoutDefaultMs;
      const drive = params.drive ?? { timeoutMs, detach: true, untilStage: stage };
      rollout = await this.#store.update(leading, rollout, {
        drivers: [...new Set([leading.by, ...(rollout.drivers ?? [])])].slice(0, driversMax),
        drive: this.isGateRaised ? { ...drive, detach: true } : drive,
        waiting: undefined,
        ...(leading.isNow && { now: true }),
        ...((!isMoving(rollout) || rollout.waiting) && {
          onlineAtStart: await this.#watchedOnResume(leading, rollout),
        }),
        pausedBy: undefined,
        halted: undefined,
        failedOn: undefined,
      });
      if (!rollout.drive?.detach) this.#polledAtMs = this.#clock.monotonicMs();
      rollout = await this.#beginReturn(leading, rollout);
      if (isReturning(rollout)) return rollout;
      rollout = await this.#withWatched(leading, rollout);
      if (rollout.stage > 0) return stage < rollout.stage ? rollout : this.#writeThrough(leading, rollout, stage);
      const step = { type: 'write', stage } as const;
      if (!this.#awaitsRollCall(leading, rollout, step)) await this.#takeUnlessHeld(leading, rollout, step);
      return this.#store.named(this.id);
    });
  }

  /** An interruption is stored as 0.13.0 stores a rollout whose command has ended, so it needs no gate. */
  pause(leading: LeaderContext, { interrupted }: ApiParsedParams<'rollout.pause'>): Promise<StagedRollout> {
    return this.inTurn(leading, async () => {
      const rollout = this.#store.named(this.id);
      const { state, drive, pausedBy } = rollout;
      if (state !== 'running' || pausedBy !== undefined) return rollout;
      if (interrupted)
        return drive && isMoving(rollout)
          ? this.#store.update(leading, rollout, { drive: { ...drive, detach: false }, drivers: [] })
          : rollout;
      if (this.isGateRaised) return this.#store.update(leading, rollout, { pausedBy: leading.by });
      throw new QuorateError(
        'gate-closed',
        'a rollout can be paused only after all controllers run 0.14.0, and their upgrade is final',
        'Interrupt the command that follows the rollout, or undo the rollout with `quorate rollout abort`.',
      );
    });
  }

  end(leading: LeaderContext, { as, reason, unlessFailing }: ApiParsedParams<'rollout.end'>): Promise<StagedRollout> {
    return this.inTurn(leading, async () => {
      const rollout = this.#store.named(this.id);
      if (!isUnfinished(rollout)) return rollout;
      if (as === 'undone' || rollout.state === 'undoing') {
        // An abort must work even if the stage cannot be judged.
        const judged = await this.#judged(leading, rollout, false).catch(() => null);
        return this.#undo(leading, rollout, reason, judged?.failedOn, leading.isNow);
      }
      if (unlessFailing === true) await this.#refuseFailing(leading, rollout);
      return this.#complete(leading, await this.#permitted(leading, rollout, rollout.stages.length));
    });
  }

  async view(leading: LeaderContext, params: ApiParsedParams<'rollout.get'>): Promise<RolloutView> {
    const { drives, details, mayReplace = false } = params;
    const isDriver = drives && this.#store.find(this.id)?.drivers?.includes(leading.by) === true;
    if (isDriver) await this.#queue.run(() => this.#driveForPoll(leading));
    const rollout = this.#store.find(this.id) ?? null;
    if (rollout === null || !isUnfinished(rollout)) return { rollout, driven: false, progress: null };
    if (isDriver) refuseHalted(rollout);
    const { stages, writes } = this.#store.planOf(rollout);
    const stalled = details ? this.replaceable(mayReplace) : undefined;
    return {
      rollout,
      driven: this.isDriven(rollout),
      progress: await this.#progressOf(leading, rollout, details || rollout.waiting !== undefined),
      ...(details && { details: { stages, entities: writes.map(entityKey) } }),
      ...(stalled && {
        stalled: {
          failures: this.failuresOf(stalled, leading),
          allowsReturn: allowsReturn(rollout),
          ...(mayReplace &&
            this.isGateRaised && {
              untried: untriedWritesOf(stalled).map(({ router, at }) => ({ router, write: at })),
            }),
        },
      }),
    };
  }

  /**
   * Commands that follow the rollout share the timer's judgement, so that their number does not matter.
   * @param isFresh for a reader that decides by the answer, such as a promotion, and while the timer judges only rarely
   */
  async #progressOf(
    leading: LeaderContext,
    rollout: StagedRollout,
    isFresh: boolean,
  ): Promise<RolloutView['progress']> {
    const last = this.#last;
    if (isFresh || last?.key !== stepKeyOf(leading, rollout) || !last.judged || !this.#judge.isWatching)
      return (await this.#judged(leading, rollout, false))?.progress ?? null;
    const { progress } = last.judged;
    const ageMs = progress.state === 'baking' ? Math.floor(this.#clock.monotonicMs() - last.atMs) : 0;
    return { ...progress, bakeLeftMs: Math.max(0, progress.bakeLeftMs - ageMs) };
  }

  /**
   * Until the gate `leader-rollouts` is raised, a command of 0.13.0 moves its rollout with its polls, and can stop it by ending.
   * It leaves a rollout that waits for a window to the leader.
   */
  async #driveForPoll(leading: LeaderContext): Promise<void> {
    const { drive, drivers } = this.#store.named(this.id);
    if (drive === undefined || drive.detach || !drivers?.includes(leading.by)) return;
    this.#polledAtMs = this.#clock.monotonicMs();
    await this.#drive(leading, (rollout) => !isPaused(rollout));
    const rollout = this.#store.named(this.id);
    if (this.#deps.neighbours.windowsAwaitedBy(rollout))
      await this.#store.update(leading, rollout, { drive: { ...drive, detach: true } });
  }

  /**
   * Takes the steps that are due, in the name of the operator who last advanced the rollout.
   * @returns the time until the next call
   */
  async attend(found: StagedRollout, leadingAs: (operator: string) => LeaderContext): Promise<number> {
    // A rollout that a command of 0.13.0 has left may be weeks old, so the state of its routers says nothing about the change.
    const isLeftBehind = !isMoving(found) && !isPaused(found) && found.drivers?.length !== 0;
    if (found.state === 'running' && (isLeftBehind || !found.drive || found.halted !== undefined)) return lookEveryMs;
    const leadingFor = ({ endedBy, drivers, startedBy }: StagedRollout) =>
      leadingAs(endedBy ?? drivers?.[0] ?? startedBy);
    // Another operator may have resumed the rollout by the time of this turn.
    await this.inTurn(leadingFor(found), () => this.#drive(leadingFor(this.#store.find(this.id) ?? found), isMoving));
    const sinceStepMs = this.#clock.monotonicMs() - (this.#last?.sinceMs ?? 0);
    const rollout = this.#store.find(this.id) ?? found;
    return judgedAgainInMs(rollout, this.#last?.judged?.progress, { sinceStepMs, at: this.#clock.now() });
  }

  /** Whether the record may have the fields that 0.13.0 does not know. */
  get isGateRaised(): boolean {
    return isGateRaised(this.#storage.model, 'leader-rollouts');
  }

  /**
   * The rollout, if another may replace it.
   * @param evenIfMoving for a client that says from which position it has planned
   */
  replaceable(evenIfMoving: boolean): Stage | undefined {
    const rollout = this.#store.find(this.id);
    if (rollout?.state !== 'running') return undefined;
    const hasStalled = !this.isDriven(rollout) || isPaused(rollout) || rollout.waiting !== undefined;
    if (!hasStalled && !(evenIfMoving && this.isGateRaised)) return undefined;
    return { rollout, plan: this.#store.planOf(rollout), model: this.#storage.model };
  }

  /** This reads all routers, and clients poll, so the result is kept until the model changes. */
  failuresOf(stalled: Stage, { policy }: LeaderContext): FailedChange[] {
    const key = formatPosition(requireMeta(this.#storage.model).position);
    const rollout = this.#withFailures(stalled.rollout);
    return cached(this.#failures, key, () => failuresOfStalled({ ...stalled, rollout }, policy));
  }

  /** Refreshes the rollout's `failures`, because other rollouts may have failed or succeeded since it started. */
  #withFailures(rollout: StagedRollout): StagedRollout {
    return { ...rollout, failures: failedChanges(this.#storage.model) };
  }

  /**
   * Takes a step unless another rollout blocks it. The check and the recording of the new routers run for one rollout at a
   * time.
   */
  async #takeUnlessHeld(leading: LeaderContext, rollout: StagedRollout, step: RolloutStep): Promise<boolean> {
    const added = this.#routersAddedBy(step, rollout);
    if (added.length === 0) {
      await this.#take(leading, rollout, step);
      return true;
    }
    const begun = await this.#deps.shared.run(async () => {
      const holder = this.#isBound(rollout)
        ? this.#deps.neighbours.blockerOf(rollout, added, leading.policy)
        : undefined;
      if (holder === undefined) return this.#withRoutersOf(leading, rollout, step);
      if (holder.title !== rollout.heldBy) await this.#store.update(leading, rollout, { heldBy: holder.title });
      return undefined;
    });
    if (begun !== undefined) await this.#writeThrough(leading, begun, begun.stage);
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

  /** Takes all steps that are due, and keeps the judgement of the stage at which the rollout then waits. */
  async #drive(leading: LeaderContext, mayProceed: (rollout: StagedRollout) => boolean): Promise<void> {
    const judged = await this.#takeSteps(leading, mayProceed);
    const rollout = this.#store.find(this.id);
    const [key, atMs, last] = [rollout ? stepKeyOf(leading, rollout) : '', this.#clock.monotonicMs(), this.#last];
    const isSame = last?.key === key && !last.judged?.progress.bakeLeftMs === !judged?.progress.bakeLeftMs;
    this.#last = { key, judged, atMs, sinceMs: isSame ? last.sinceMs : atMs };
  }

  async #takeSteps(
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
        rollout = await this.#beginReturn(leading, rollout);
        const failed = isReturning(rollout) ? await this.#judge.judgeReturn(leading, rollout) : undefined;
        if (failed === null) return null;
        if (failed !== undefined) rollout = await this.#endReturn(leading, rollout, failed);
      }
      rollout = await this.#withWatched(leading, rollout);
      const judged = await this.#judged(leading, rollout, true);
      const step = nextStep(rollout, judged, mayProceed(rollout));
      if (step.type === 'wait') return judged;
      if (step.type === 'complete' && this.isGateRaised) {
        const verdict = await this.#judge.verdictOn(leading, rollout);
        if (verdict === undefined) return judged;
        await this.#complete(leading, rollout, verdict);
        continue;
      }
      const undoIfRefused = async (error: unknown): Promise<boolean> => {
        const now = this.#store.named(this.id);
        if (!isRefusedWrite(error) || now.state !== 'running' || now.written === now.stage) throw error;
        await this.#undo(leading, now, `a write of stage ${now.stage} was refused: ${toQuorateError(error).message}`);
        return true;
      };
      const isDue = !this.#awaitsRollCall(leading, rollout, step);
      if (isDue && (await this.#takeUnlessHeld(leading, rollout, step).catch(undoIfRefused))) continue;
      this.#judge.keepWatching();
      return judged && { ...judged, progress: { ...judged.progress, state: 'baking' } };
    }
    return null;
  }

  /** Rule 7: routers of later stages give up the data of the replaced rollout. */
  async #beginReturn(leading: LeaderContext, given: StagedRollout): Promise<StagedRollout> {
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

  #awaitsRollCall(leading: LeaderContext, rollout: StagedRollout, step: RolloutStep): boolean {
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
        return this.#writeThrough(leading, rollout, step.stage);
      case 'complete':
        return this.#complete(leading, rollout);
      case 'undo':
        return this.#undo(leading, rollout, step.reason?.slice(0, reasonCharactersMax), step.failedOn);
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

  async #complete(leading: LeaderContext, rollout: StagedRollout, verdict?: RolloutVerdict): Promise<StagedRollout> {
    const written = await this.#writeThrough(leading, rollout, rollout.stages.length);
    return this.#finish(leading, written, () => ({
      state: 'completed',
      verdict,
      endedBy: leading.by,
      halted: undefined,
      failures: failuresAfter(this.#withFailures(written)),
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

  async #undo(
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
      failures: failuresWith(this.#withFailures(rollout), plan, leading.policy.changeOf(plan)),
      ...(kept.length > 0 && { kept: [...kept] }),
    }));
  }

  /**
   * Checks a client's request to move on to the stage `target`, and records an override.
   * @throws QuorateError `policy-violation` | `check-failed`
   */
  async #permitted(leading: LeaderContext, rollout: StagedRollout, target: number): Promise<StagedRollout> {
    if (!this.#isBound(rollout)) return rollout;
    if (leading.overridesPolicy) return this.#store.update(leading, rollout, { overridesPolicy: true });
    const refusal = skipRefusal(rollout, target);
    if (refusal !== null) throw refusal;
    if (target > rollout.stage) await this.#refuseFailing(leading, rollout);
    return rollout;
  }

  #isBound({ reservation }: StagedRollout): boolean {
    return reservation !== undefined && policyOf(this.#storage.model) !== null;
  }

  /** Judges the stages whose writes are complete, which excludes a stage that was interrupted. */
  async #refuseFailing(leading: LeaderContext, rollout: StagedRollout): Promise<void> {
    if (rollout.written === 0) return;
    const { progress } = await this.#judge.judge(
      leading,
      { ...rollout, stage: rollout.written },
      this.#store.planOf(rollout),
      false,
      this.#deps.neighbours.of(rollout),
    );
    const refusal = promotionRefusal({ rollout, progress });
    if (refusal !== null) throw refusal;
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

  async #writeThrough(leading: LeaderContext, given: StagedRollout, stage: number): Promise<StagedRollout> {
    this.#judge.restart(leading, { ...given, stage });
    const rollout = await this.#withStage(leading, given, stage);
    if (rollout.written === stage) return rollout;
    await this.#writesOf(leading, rollout).writeStage();
    this.#judge.keepWatching();
    return this.#store.update(leading, rollout, {
      written: stage,
      position: await this.#store.lastWrite(writerOf(rollout)),
    });
  }

  /** Chooses the watched routers before the first stage. Afterwards, adds those that have answered late. */
  async #withWatched(leading: LeaderContext, rollout: StagedRollout): Promise<StagedRollout> {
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

  async #watchedOnResume({ reports }: LeaderContext, rollout: StagedRollout): Promise<Watched> {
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
    return conditionsWith(rollout, { planned, joining }, this.#judge.reportsOn(leading, rollout, plan), exposed);
  }

  async #judged(leading: LeaderContext, rollout: StagedRollout, drives: boolean): Promise<JudgedStage | null> {
    const isWritten = rollout.state === 'running' && rollout.stage > 0 && rollout.written === rollout.stage;
    return isWritten
      ? this.#judge.judge(leading, rollout, this.#store.planOf(rollout), drives, this.#deps.neighbours.of(rollout))
      : null;
  }

  /** False if the rollout was interrupted, or stands still. */
  isDriven(rollout: StagedRollout): boolean {
    if (rollout.halted !== undefined) return false;
    const isPolled = Boolean(rollout.drivers?.length) && this.#clock.monotonicMs() - this.#polledAtMs < watchGapMaxMs;
    return rollout.state === 'undoing' || isMoving(rollout) || isPaused(rollout) || isPolled;
  }

  /** The time from which the loss of a router says nothing about the change, on the monotonic clock. */
  async pausedSinceMs(rollout: StagedRollout): Promise<number> {
    // A new leader has not judged the stage, but knows when the stage was written.
    const writtenAt = (await this.#store.lastWriteAt(writerOf(rollout))) ?? rollout.startedAt;
    const writtenAtMs = this.#clock.monotonicMs() - (this.#clock.now() - writtenAt);
    return pauseStartOf(rollout, Math.max(writtenAtMs, this.#judge.watchedAtMs));
  }

  #writesOf({ schemas, write, by }: LeaderContext, rollout: StagedRollout): StageWrites {
    const writeOwn: typeof write = (command) =>
      write(command).catch((error: unknown) => Promise.reject(this.#store.failureOfWrite(rollout, error)));
    const deps = { model: this.#storage.model, schemas, write: writeOwn };
    return new StageWrites(deps, rollout, this.#store.planOf(rollout), { at: this.#clock.now(), by });
  }

  inTurn<Result>({ replica }: LeaderContext, work: () => Promise<Result>): Promise<Result> {
    this.#requests += 1;
    return this.#queue
      .run(() =>
        readBarrier(replica)
          .then(() => this.#store.loadPlans())
          .then(work),
      )
      .finally(() => (this.#requests -= 1));
  }
}

function pausedError({ title, pausedBy }: StagedRollout): QuorateError {
  return new QuorateError(
    'rollout-running',
    `${pausedBy} has paused the rollout of ${title}`,
    'Nothing was changed. Continue it with `quorate rollout resume` of 0.14.0 or later, or with the field `resume`.',
  );
}

function stepKeyOf({ replica }: LeaderContext, { id, revision }: StagedRollout): string {
  return [id, revision, replica.leadership().term].join(' ');
}
