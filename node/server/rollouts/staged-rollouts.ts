/**
 * Answers the verbs `rollout.*`, and takes the steps of a rollout. A detached or paused rollout is attended to by a timer.
 * Any other moves only when its command polls, so it stands still as soon as that command is killed.
 */

import { setImmediate as nextTurn } from 'node:timers/promises';
import { endOfRollout } from '../../../messaging/rules/rollout/events.js';
import {
  isRefusedWrite,
  promotionRefusal,
  refuseHalted,
  skipRefusal,
} from '../../../messaging/rules/rollout/report-verdict.js';
import { idsOf } from '../../../messaging/rules/rollout-policy/admission.js';
import { exposedTo, failuresAfter, failuresWith } from '../../../messaging/rules/rollout-policy/failed-changes.js';
import { boundedCache } from '../../../messaging/util/caches.js';
import { cached } from '../../../messaging/util/memoize.js';
import { SerialQueue } from '../../../messaging/util/serial-queue.js';
import { QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import { revertIdOf } from '../../../messaging/wire/identifiers.js';
import { entityKey } from '../../../messaging/wire/model/entity-key.js';
import { formatPosition } from '../../../messaging/wire/position.js';
import type { ApiParsedParams } from '../../../messaging/wire/schemas/api.js';
import type { RolloutStart, StoredPlan } from '../../../messaging/wire/schemas/stages.js';
import {
  type FailedChange,
  isPaused,
  isReturning,
  isUnfinished,
  type RolloutPlan,
  type RolloutView,
  type StagedRollout,
} from '../../../messaging/wire/schemas/stages.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { readBarrier, requireMeta } from '../../member/callers/requests.js';
import type { Clock } from '../../member/clock.js';
import { type ModelStore, policyOf, writerOf } from '../../model/index.js';
import type { EventPublisher } from '../publish/events.js';
import { pauseStartOf, type Watched, watchedAfterPause, watchedAtStart, watchedByReplacement } from './cut-off.js';
import { hasStalled, type JudgedStage, needsNoClient, nextStep, type RolloutStep } from './next-step.js';
import { earlyWith, newcomersIn, participantsOf, type Stage } from './participants.js';
import type { PolicyGuard } from './policy-guard.js';
import { allowsReturn, failuresOfStalled, laterHoldersIn, replacementOf } from './replacement.js';
import { RollCall } from './roll-call.js';
import { RolloutStore } from './rollout-store.js';
import { conditionsWith } from './router-state.js';
import { type JudgeContext, StageJudge } from './stage-judge.js';
import { commandOf, type StageWriteDeps, StageWrites } from './stage-writes.js';

/** What a request needs of the running controller. */
export interface LeaderContext extends Omit<StageWriteDeps, 'model'>, JudgeContext {
  /** The operator who made the request. */
  readonly by: string;
  readonly policy: PolicyGuard;
  /** Whether that operator overrides the rollout policy. */
  readonly overridesPolicy: boolean;
}

interface Deps {
  readonly storage: { readonly model: ModelStore };
  readonly clock: Clock;
  readonly events: Pick<EventPublisher, 'cluster'>;
}

const driversMax = 16;
const checkedPerTurn = 50;
const reasonCharactersMax = 2_000;

export class StagedRollouts {
  readonly #store: RolloutStore;
  readonly #storage: { readonly model: ModelStore };
  readonly #clock: Clock;
  readonly #judge: StageJudge;
  readonly #rollCalls = boundedCache<string, RollCall>(1);
  readonly #failures = boundedCache<string, FailedChange[]>(1);
  /** When this leader first saw the current rollout. */
  #seen = { key: '', atMs: 0 };
  /** Requests that change the rollout run one at a time, so that a retry does not compete with its first attempt. */
  readonly #queue = new SerialQueue();

  constructor({ storage, clock, events }: Deps) {
    this.#store = new RolloutStore(storage, events);
    this.#storage = storage;
    this.#clock = clock;
    this.#judge = new StageJudge(storage, clock);
  }

  summary(): Pick<NodeStatus, 'rollout' | 'lastRollout' | 'rolloutPolicy'> {
    return { ...this.#rolloutSummary(), rolloutPolicy: policyOf(this.#storage.model) };
  }

  /** The planned writes of the unfinished rollout. */
  async plannedWrites(): Promise<RolloutPlan['writes']> {
    await this.#store.loadPlan();
    const rollout = this.#store.current();
    return rollout !== undefined && isUnfinished(rollout) ? this.#store.planOf(rollout).writes : [];
  }

  #rolloutSummary(): Pick<NodeStatus, 'rollout' | 'lastRollout'> {
    const rollout = this.#store.current();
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
        driven: this.#isDriven(rollout),
        ...(isPaused(rollout) && { paused: true, passedAt: rollout.passedAt }),
      },
    };
  }

  start(
    leading: LeaderContext,
    { plan, retry, replaces, ...given }: RolloutStart & Pick<StagedRollout, 'message'>,
    storedPlan?: StoredPlan,
  ): Promise<StagedRollout> {
    return this.#inTurn(leading, async () => {
      const startedBy = leading.by;
      const startedAt = this.#clock.now();
      checkPlan(plan);
      for (const [at, planned] of plan.writes.entries()) {
        commandOf(planned, { requestId: given.id, at: startedAt, by: startedBy });
        if (storedPlan !== undefined && at % checkedPerTurn === 0) await nextTurn();
      }
      const found = this.#store.current();
      if (found?.id === given.id) return found;
      await this.#store.refuseUsedId(given.id);
      const stalled = found?.id === replaces ? this.#stalled(leading) : undefined;
      const { replaced, holders } = stalled ? replacementOf(stalled, plan) : {};
      const failures = stalled ? this.#failuresOf(stalled, leading) : found?.failures;
      const admitted = leading.policy.admit({ ...given, plan, retry, holders }, failures, leading.overridesPolicy);
      const onlineAtStart =
        stalled &&
        watchedByReplacement(stalled, [...leading.reports.progress()], await this.#pausedSinceMs(stalled.rollout));
      const stages = plan.stages.map((routers) => routers.length);
      const begun = { revision: 1, state: 'running', stage: 0, written: 0, position: null } as const;
      const rollout = await this.#store.put(
        leading,
        { ...given, ...begun, ...admitted, onlineAtStart, replaced, startedBy, startedAt, stages, offline: [] },
        plan,
        storedPlan,
      );
      this.#judge.restart(leading, rollout);
      return rollout;
    });
  }

  advance(leading: LeaderContext, { id, stage, drive }: ApiParsedParams<'rollout.advance'>): Promise<StagedRollout> {
    return this.#inTurn(leading, async () => {
      let rollout = this.#store.named(id);
      if (rollout.state !== 'running') return rollout;
      if (stage > Math.min(rollout.written + 1, rollout.stages.length) && stage > rollout.stage) {
        if (this.#isBound(rollout) && !leading.overridesPolicy) await this.#permitted(leading, rollout, stage);
        throw new QuorateError('invalid-request', `stage ${stage} is not the next stage of the rollout`);
      }
      if (stage > rollout.stage) rollout = await this.#permitted(leading, rollout, stage);
      if (rollout.stage === 0) rollout = await this.#beginReturn(leading, rollout);
      const drivers = [...new Set([leading.by, ...(rollout.drivers ?? [])])].slice(0, driversMax);
      // A client that sends no `drive` asks for each stage itself, so no pause holds it.
      const kept = rollout.drive && { ...rollout.drive, untilStage: undefined };
      rollout = await this.#store.update(leading, rollout, {
        drivers,
        drive: drive ?? kept,
        ...((isPaused(rollout) || !this.#isDriven(rollout)) && {
          onlineAtStart: await this.#watchedOnResume(leading, rollout),
        }),
        halted: undefined,
        failedOn: undefined,
      });
      const isLeftToLeader = drive !== undefined && rollout.stage === 0;
      if (isLeftToLeader && isReturning(rollout)) return rollout;
      rollout = await this.#withWatched(leading, rollout);
      if (isLeftToLeader && this.#awaitsRollCall(leading, rollout, { type: 'write', stage })) return rollout;
      return stage < rollout.stage ? rollout : this.#writeThrough(leading, rollout, stage);
    });
  }

  end(
    leading: LeaderContext,
    { id, as, reason, unlessFailing }: ApiParsedParams<'rollout.end'>,
  ): Promise<StagedRollout> {
    return this.#inTurn(leading, async () => {
      const rollout = this.#store.named(id);
      if (!isUnfinished(rollout)) return rollout;
      if (as === 'undone' || rollout.state === 'undoing') {
        // An abort must work even if the stage cannot be judged.
        const judged = await this.#judged(leading, rollout, false).catch(() => null);
        return this.#undo(leading, rollout, reason, judged?.failedOn);
      }
      if (unlessFailing === true) await this.#refuseFailing(leading, rollout);
      return this.#complete(leading, await this.#permitted(leading, rollout, rollout.stages.length));
    });
  }

  async view(leading: LeaderContext, { drives, details }: ApiParsedParams<'rollout.get'>): Promise<RolloutView> {
    await readBarrier(leading.replica);
    await this.#store.loadPlan();
    const found = this.#store.current();
    // Anybody may read, so only the polls of an operator who has advanced the rollout move it.
    const isDriver = drives && found?.drivers?.includes(leading.by) === true;
    const stepped = isDriver ? await this.#queue.run(() => this.#drive(leading, found.id)) : null;
    const rollout = this.#store.current() ?? null;
    if (rollout === null || !isUnfinished(rollout)) return { rollout, driven: false, progress: null };
    if (isDriver) refuseHalted(rollout);
    const { stages, writes } = this.#store.planOf(rollout);
    const judged = isDriver ? stepped : await this.#judged(leading, rollout, drives && rollout.drivers === undefined);
    const stalled = details ? this.#stalled(leading) : undefined;
    const more = {
      ...(details && { details: { stages, entities: writes.map(entityKey) } }),
      ...(stalled && {
        stalled: { failures: this.#failuresOf(stalled, leading), allowsReturn: allowsReturn(rollout) },
      }),
    };
    return { rollout, driven: this.#isDriven(rollout), progress: judged?.progress ?? null, ...more };
  }

  /** Drives a rollout that needs no client, in the name of the operator who last advanced it. */
  async attend(leadingAs: (operator: string) => LeaderContext): Promise<void> {
    const rollout = this.#store.current();
    if (rollout === undefined || !isUnfinished(rollout)) return;
    const leading = leadingAs(rollout.endedBy ?? rollout.drivers?.[0] ?? rollout.startedBy);
    this.#undrivenMs(leading, rollout);
    if (!needsNoClient(rollout)) return;
    await this.#inTurn(leading, async () => {
      // A client may have resumed it meanwhile.
      if (needsNoClient(this.#store.current() ?? rollout)) await this.#drive(leading, rollout.id);
    });
  }

  /** The unfinished rollout, if another may replace it. */
  #stalled(leading: LeaderContext): Stage | undefined {
    const rollout = this.#store.current();
    const { model } = this.#storage;
    if (rollout === undefined) return undefined;
    return hasStalled(rollout, this.#undrivenMs(leading, rollout))
      ? { rollout, plan: this.#store.planOf(rollout), model }
      : undefined;
  }

  /** This reads all routers, and clients poll, so the result is kept until the model changes. */
  #failuresOf(stalled: Stage, { policy }: LeaderContext): FailedChange[] {
    const key = formatPosition(requireMeta(this.#storage.model).position);
    return cached(this.#failures, key, () => failuresOfStalled(stalled, policy));
  }

  /** A new leader cannot know when the rollout was last driven, so it counts from its own first look. */
  #undrivenMs({ replica }: LeaderContext, { id }: StagedRollout): number {
    const key = `${id} ${replica.leadership().term}`;
    const nowMs = this.#clock.monotonicMs();
    if (this.#seen.key !== key) this.#seen = { key, atMs: nowMs };
    return nowMs - Math.max(this.#seen.atMs, this.#judge.drivenAtMs);
  }

  /** Takes all steps that are due. Returns the judgement of the stage at which the rollout then waits. */
  async #drive(leading: LeaderContext, id: string): Promise<JudgedStage | null> {
    for (
      let rollout = this.#store.current();
      rollout?.id === id && isUnfinished(rollout);
      rollout = this.#store.current()
    ) {
      if (rollout.state === 'running' && isReturning(rollout)) {
        const failed = await this.#judge.judgeReturn(leading, rollout);
        if (failed === null) return null;
        rollout = await this.#endReturn(leading, rollout, failed);
      }
      rollout = await this.#withWatched(leading, rollout);
      const judged = await this.#judged(leading, rollout, true);
      const step = nextStep(rollout, judged);
      if (step.type === 'wait') return judged;
      if (this.#awaitsRollCall(leading, rollout, step)) {
        this.#judge.keepWatching();
        return judged && { ...judged, progress: { ...judged.progress, state: 'baking' } };
      }
      await this.#take(leading, rollout, step).catch((error: unknown) => {
        const now = this.#store.named(id);
        if (!isRefusedWrite(error) || now.state !== 'running' || now.written === now.stage) throw error;
        return this.#undo(leading, now, `a write of stage ${now.stage} was refused: ${toQuorateError(error).message}`);
      });
    }
    return null;
  }

  /** Rule 7: routers of later stages give up the data of the replaced rollout. */
  async #beginReturn(leading: LeaderContext, given: StagedRollout): Promise<StagedRollout> {
    const { replaced } = given;
    const { model } = this.#storage;
    if (replaced === undefined) return given;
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
    return !this.#rollCallOf(rollout).isComplete(stepKeyOf(leading, rollout), routers, leading.reports);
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
          failedOn: step.failedOn?.slice(),
          drive: { timeoutMs: rollout.drive?.timeoutMs ?? 0 },
        });
      case 'pass': {
        const { stage, results = [] } = rollout;
        const { routers, excused } = step.progress;
        const passing = { passed: stage, passedAt: this.#clock.now() };
        return this.#store.update(leading, rollout, { ...passing, results: [...results, { stage, routers }], excused });
      }
      case 'add-canaries': {
        const { stage, reservation } = rollout;
        const early = earlyWith(rollout, step.canaries);
        const widened = await this.#store.update(leading, rollout, {
          written: stage - 1,
          early,
          ...this.#conditionsWith(leading, rollout, idsOf(step.canaries)),
          stages: this.#store.planOf({ ...rollout, early }).stages.map((ids) => ids.length),
          reservation: reservation && { ...reservation, canaries: idsOf(step.canaries) },
        });
        return this.#writeThrough(leading, widened, stage);
      }
    }
  }

  async #complete(leading: LeaderContext, rollout: StagedRollout): Promise<StagedRollout> {
    const written = await this.#writeThrough(leading, rollout, rollout.stages.length);
    return this.#store.update(leading, written, {
      state: 'completed',
      endedBy: leading.by,
      halted: undefined,
      healthyElsewhere: undefined,
      programFaults: undefined,
      onlineAtStart: undefined,
      failures: failuresAfter(written),
    });
  }

  async #undo(
    leading: LeaderContext,
    given: StagedRollout,
    reason: string | undefined,
    failedOn?: readonly string[],
  ): Promise<StagedRollout> {
    const rollout =
      given.state === 'running'
        ? await this.#store.update(leading, given, {
            state: 'undoing',
            endedBy: leading.by,
            reason,
            failedOn: failedOn?.slice(),
            halted: undefined,
          })
        : given;
    const kept = await this.#writesOf(leading, rollout).undo();
    const position = await this.#store.lastWrite(writerOf(rollout));
    const plan = this.#store.planOf(rollout);
    const failures = failuresWith(rollout, plan, leading.policy.changeOf(plan));
    return this.#store.update(leading, rollout, {
      state: 'undone',
      returning: undefined,
      healthyElsewhere: undefined,
      programFaults: undefined,
      onlineAtStart: undefined,
      position,
      failures,
      ...(kept.length > 0 && { kept: [...kept] }),
    });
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
    );
    const refusal = promotionRefusal({ rollout, progress });
    if (refusal !== null) throw refusal;
  }

  async #writeThrough(leading: LeaderContext, given: StagedRollout, stage: number): Promise<StagedRollout> {
    let rollout = given;
    this.#judge.restart(leading, { ...rollout, stage });
    if (stage > rollout.stage) {
      const added = this.#store.planOf(rollout).stages.slice(rollout.stage, stage).flat();
      rollout = await this.#store.update(leading, rollout, {
        stage,
        returning: undefined,
        ...this.#conditionsWith(leading, rollout, added),
      });
    }
    if (rollout.written === stage) return rollout;
    await this.#writesOf(leading, rollout).writeStage();
    this.#judge.keepWatching();
    return this.#store.update(leading, rollout, {
      written: stage,
      position: await this.#store.lastWrite(writerOf(rollout)),
    });
  }

  #rollCallOf({ id }: StagedRollout): RollCall {
    return cached(this.#rollCalls, id, () => new RollCall());
  }

  /** Chooses the watched routers before the first stage. Afterwards, adds those that have answered late. */
  async #withWatched(leading: LeaderContext, rollout: StagedRollout): Promise<StagedRollout> {
    if (rollout.state !== 'running' || rollout.drivers === undefined) return rollout;
    const { reports } = leading;
    const rollCall = this.#rollCallOf(rollout);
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
    const sinceMs = await this.#pausedSinceMs(rollout);
    const rollCall = this.#rollCallOf(rollout);
    const watched = rollCall.withReturned(rollout.onlineAtStart, reports);
    return rollCall.call(watchedAfterPause(watched, [...reports.progress()], sinceMs), reports, this.#clock, sinceMs);
  }

  #conditionsWith(leading: LeaderContext, rollout: StagedRollout, joining: readonly string[]) {
    const plan = this.#store.planOf(rollout);
    const planned = plan.stages.flat();
    const exposed = rollout.stage <= 1 && !rollout.passed ? exposedTo(rollout.repeats) : [];
    return conditionsWith(rollout, { planned, joining }, this.#judge.reportsOn(leading, rollout, plan), exposed);
  }

  async #judged(leading: LeaderContext, rollout: StagedRollout, drives: boolean): Promise<JudgedStage | null> {
    const isWritten = rollout.state === 'running' && rollout.stage > 0 && rollout.written === rollout.stage;
    return isWritten ? this.#judge.judge(leading, rollout, this.#store.planOf(rollout), drives) : null;
  }

  #isDriven(rollout: StagedRollout): boolean {
    return needsNoClient(rollout) || (rollout.halted === undefined && this.#judge.isDriven);
  }

  /** The time from which the loss of a router says nothing about the change, on the monotonic clock. */
  async #pausedSinceMs(rollout: StagedRollout): Promise<number> {
    // A new leader has not seen the driver, but knows when the stage was written.
    const writtenAt = (await this.#store.lastWriteAt(writerOf(rollout))) ?? rollout.startedAt;
    const writtenAtMs = this.#clock.monotonicMs() - (this.#clock.now() - writtenAt);
    return pauseStartOf(rollout, Math.max(writtenAtMs, this.#judge.drivenAtMs));
  }

  #writesOf({ schemas, write, by }: LeaderContext, rollout: StagedRollout): StageWrites {
    const writeOwn: typeof write = (command) =>
      write(command).catch((error: unknown) => Promise.reject(this.#store.failureOfWrite(rollout, error)));
    const deps = { model: this.#storage.model, schemas, write: writeOwn };
    return new StageWrites(deps, rollout, this.#store.planOf(rollout), { at: this.#clock.now(), by });
  }

  #inTurn<Result>({ replica }: LeaderContext, work: () => Promise<Result>): Promise<Result> {
    return this.#queue.run(() =>
      readBarrier(replica)
        .then(() => this.#store.loadPlan())
        .then(work),
    );
  }
}

/** @throws QuorateError `invalid-request` */
function checkPlan(plan: RolloutPlan): void {
  const last = plan.stages.length;
  const wrong = plan.writes.find(
    ({ stage, shared, kind, type }) =>
      stage > last || (shared && (stage < last || kind !== 'config' || type !== 'updated')),
  );
  if (wrong !== undefined)
    throw new QuorateError('invalid-request', `the write of the ${wrong.kind} ${wrong.id} does not fit the stages`);
}

function stepKeyOf({ replica }: LeaderContext, { id, revision }: StagedRollout): string {
  return [id, revision, replica.leadership().term].join(' ');
}
