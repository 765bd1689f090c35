/** Answers the requests about one rollout, and attends to it for the timer. These run one at a time, so that a retry does not compete with its first attempt. */

import { promotionRefusal, refuseHalted, skipRefusal } from '../../../../messaging/rules/rollout/report-verdict.js';
import { boundedCache } from '../../../../messaging/util/caches.js';
import { cached } from '../../../../messaging/util/memoize.js';
import { SerialQueue } from '../../../../messaging/util/serial-queue.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { entityKey } from '../../../../messaging/wire/model/entity-key.js';
import { formatPosition } from '../../../../messaging/wire/position.js';
import type { ApiParsedParams } from '../../../../messaging/wire/schemas/api.js';
import {
  type FailedChange,
  isJudged,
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
import type { ModelStore } from '../../../model/index.js';
import { type JudgedStage, judgedAgainInMs } from './next-step.js';
import type { Stage } from './participants.js';
import { allowsReturn, failuresOfStalled, untriedWritesOf } from './replacement.js';
import type { DriverDeps, LeaderContext } from './rollout-steps.js';
import { RolloutSteps, stepKeyOf } from './rollout-steps.js';
import type { RolloutStore } from './rollout-store.js';
import { lookEveryMs } from './rollout-timer.js';
import { watchGapMaxMs } from './stage-watch.js';

const driversMax = 16;

export class RolloutDriver {
  readonly id: string;
  readonly steps: RolloutSteps;
  readonly #deps: DriverDeps;
  readonly #store: RolloutStore;
  readonly #storage: { readonly model: ModelStore };
  readonly #clock: Clock;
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
    this.steps = new RolloutSteps(id, deps);
  }

  get isIdle(): boolean {
    return this.#requests === 0;
  }

  /** Call this when the rollout has been stored. */
  begin(leading: LeaderContext, rollout: StagedRollout): void {
    this.steps.judge.restart(leading, rollout);
  }

  advance(leading: LeaderContext, params: ApiParsedParams<'rollout.advance'>): Promise<StagedRollout> {
    const { stage } = params;
    return this.inTurn(leading, async () => {
      let rollout = this.#store.named(this.id);
      if (rollout.state !== 'running') return rollout;
      if (rollout.pausedBy !== undefined && !params.resume) throw pausedError(rollout);
      if (stage > Math.min(rollout.written + 1, rollout.stages.length) && stage > rollout.stage) {
        if (this.steps.isBound(rollout) && !leading.overridesPolicy) await this.#permitted(leading, rollout, stage);
        throw new QuorateError('invalid-request', `stage ${stage} is not the next stage of the rollout`);
      }
      if (stage > rollout.stage) rollout = await this.#permitted(leading, rollout, stage);
      const timeoutMs = rollout.drive?.timeoutMs ?? stageTimeoutDefaultMs;
      const drive = params.drive ?? { timeoutMs, detach: true, untilStage: stage };
      rollout = await this.#store.update(leading, rollout, {
        drivers: [...new Set([leading.by, ...(rollout.drivers ?? [])])].slice(0, driversMax),
        drive: this.steps.isGateRaised ? { ...drive, detach: true } : drive,
        waiting: undefined,
        ...(leading.isNow && { now: true }),
        ...((!isMoving(rollout) || rollout.waiting) && {
          onlineAtStart: await this.steps.watchedOnResume(leading, rollout),
        }),
        pausedBy: undefined,
        halted: undefined,
        failedOn: undefined,
      });
      if (!rollout.drive?.detach) this.#polledAtMs = this.#clock.monotonicMs();
      rollout = await this.steps.beginReturn(leading, rollout);
      if (isReturning(rollout)) return rollout;
      rollout = await this.steps.withWatched(leading, rollout);
      if (rollout.stage > 0) return stage < rollout.stage ? rollout : this.steps.writeThrough(leading, rollout, stage);
      const step = { type: 'write', stage } as const;
      if (!this.steps.awaitsRollCall(leading, rollout, step)) await this.steps.takeUnlessHeld(leading, rollout, step);
      return this.#store.named(this.id);
    });
  }

  /** An interruption is stored as 0.13.0 stores a rollout whose command has ended, so it needs no gate. */
  pause(leading: LeaderContext, { interrupted }: ApiParsedParams<'rollout.pause'>): Promise<StagedRollout> {
    return this.inTurn(leading, async () => {
      const rollout = this.#store.named(this.id);
      const { state, drive, pausedBy } = rollout;
      if (state !== 'running' || pausedBy !== undefined || rollout.halted !== undefined) return rollout;
      if (interrupted)
        return drive && isMoving(rollout)
          ? this.#store.update(leading, rollout, { drive: { ...drive, detach: false }, drivers: [] })
          : rollout;
      if (this.steps.isGateRaised) return this.#store.update(leading, rollout, { pausedBy: leading.by });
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
        const judged = await this.steps.judged(leading, rollout, false).catch(() => null);
        return this.steps.undo(leading, rollout, reason, judged?.failedOn, leading.isNow);
      }
      if (unlessFailing === true) await this.#refuseFailing(leading, rollout);
      return this.steps.complete(leading, await this.#permitted(leading, rollout, rollout.stages.length));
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
            this.steps.isGateRaised && {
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
    if (isFresh || last?.key !== stepKeyOf(leading, rollout) || !last.judged || !this.steps.judge.isWatching)
      return (await this.steps.judged(leading, rollout, false))?.progress ?? null;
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
    if (found.state === 'running' && !isJudged(found)) return lookEveryMs;
    const leadingFor = ({ endedBy, drivers, startedBy }: StagedRollout) =>
      leadingAs(endedBy ?? drivers?.[0] ?? startedBy);
    // Another operator may have resumed the rollout by the time of this turn.
    await this.inTurn(leadingFor(found), () => this.#drive(leadingFor(this.#store.find(this.id) ?? found), isMoving));
    const sinceStepMs = this.#clock.monotonicMs() - (this.#last?.sinceMs ?? 0);
    const rollout = this.#store.find(this.id) ?? found;
    return judgedAgainInMs(rollout, this.#last?.judged?.progress, { sinceStepMs, at: this.#clock.now() });
  }

  /**
   * The rollout, if another may replace it.
   * @param evenIfMoving for a client that says from which position it has planned
   */
  replaceable(evenIfMoving: boolean): Stage | undefined {
    const rollout = this.#store.find(this.id);
    if (rollout?.state !== 'running') return undefined;
    const hasStalled = !this.isDriven(rollout) || isPaused(rollout) || rollout.waiting !== undefined;
    if (!hasStalled && !(evenIfMoving && this.steps.isGateRaised)) return undefined;
    return { rollout, plan: this.#store.planOf(rollout), model: this.#storage.model };
  }

  /** This reads all routers, and clients poll, so the result is kept until the model changes. */
  failuresOf(stalled: Stage, { policy }: LeaderContext): FailedChange[] {
    const key = formatPosition(requireMeta(this.#storage.model).position);
    const rollout = this.steps.withFailures(stalled.rollout);
    return cached(this.#failures, key, () => failuresOfStalled({ ...stalled, rollout }, policy));
  }

  /** Takes all steps that are due, and keeps the judgement of the stage at which the rollout then waits. */
  async #drive(leading: LeaderContext, mayProceed: (rollout: StagedRollout) => boolean): Promise<void> {
    const judged = await this.steps.takeSteps(leading, mayProceed);
    const rollout = this.#store.find(this.id);
    const [key, atMs, last] = [rollout ? stepKeyOf(leading, rollout) : '', this.#clock.monotonicMs(), this.#last];
    const isSame = last?.key === key && !last.judged?.progress.bakeLeftMs === !judged?.progress.bakeLeftMs;
    this.#last = { key, judged, atMs, sinceMs: isSame ? last.sinceMs : atMs };
  }

  /**
   * Checks a client's request to move on to the stage `target`, and records an override.
   * @throws QuorateError `policy-violation` | `check-failed`
   */
  async #permitted(leading: LeaderContext, rollout: StagedRollout, target: number): Promise<StagedRollout> {
    if (!this.steps.isBound(rollout)) return rollout;
    if (leading.overridesPolicy) return this.#store.update(leading, rollout, { overridesPolicy: true });
    const refusal = skipRefusal(rollout, target);
    if (refusal !== null) throw refusal;
    if (target > rollout.stage) await this.#refuseFailing(leading, rollout);
    return rollout;
  }

  /** Judges the stages whose writes are complete, which excludes a stage that was interrupted. */
  async #refuseFailing(leading: LeaderContext, rollout: StagedRollout): Promise<void> {
    if (rollout.written === 0) return;
    const { progress } = await this.steps.judge.judge(
      leading,
      { ...rollout, stage: rollout.written },
      this.#store.planOf(rollout),
      false,
      this.#deps.neighbours.of(rollout),
    );
    const refusal = promotionRefusal({ rollout, progress });
    if (refusal !== null) throw refusal;
  }

  /** False if the rollout was interrupted, or stands still. */
  isDriven(rollout: StagedRollout): boolean {
    if (rollout.halted !== undefined) return false;
    const isPolled = Boolean(rollout.drivers?.length) && this.#clock.monotonicMs() - this.#polledAtMs < watchGapMaxMs;
    return rollout.state === 'undoing' || isMoving(rollout) || isPaused(rollout) || isPolled;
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
