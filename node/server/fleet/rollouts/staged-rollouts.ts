/** Answers the verbs `rollout.*`, and admits new rollouts beside the unfinished ones. A timer drives them. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import { endOfRollout } from '../../../../messaging/rules/rollout/events.js';
import { hasName, lastOutcomeAmong, nameAmong } from '../../../../messaging/rules/rollout/names.js';
import { SerialQueue } from '../../../../messaging/util/serial-queue.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { ApiParsedParams } from '../../../../messaging/wire/schemas/api.js';
import type { RolloutStart, StoredPlan } from '../../../../messaging/wire/schemas/stages.js';
import {
  hasStagePassed,
  isShownAsPaused,
  isUnfinished,
  openStageOf,
  type RolloutPlan,
  type RolloutSummary,
  type RolloutView,
  type StagedRollout,
} from '../../../../messaging/wire/schemas/stages.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import { readBarrier } from '../../../member/callers/requests.js';
import type { Clock } from '../../../member/clock.js';
import { endedRollouts, failedChanges, isDefaultPolicyOff, type ModelStore, policyOf } from '../../../model/index.js';
import type { EventPublisher } from '../../publish/events.js';
import { watchedByReplacement } from './cut-off.js';
import { Neighbours } from './neighbours.js';
import { replacementOf, skippedCanaryError } from './replacement.js';
import { RolloutDriver } from './rollout-driver.js';
import type { LeaderContext } from './rollout-steps.js';
import { RolloutStore } from './rollout-store.js';
import type { Job } from './rollout-timer.js';
import { commandOf } from './stage-writes.js';

interface Deps {
  readonly storage: { readonly model: ModelStore };
  readonly clock: Clock;
  readonly events: Pick<EventPublisher, 'cluster'>;
}

const checkedPerTurn = 50;

export class StagedRollouts {
  readonly #store: RolloutStore;
  readonly #storage: { readonly model: ModelStore };
  readonly #clock: Clock;
  readonly #drivers = new Map<string, RolloutDriver>();
  readonly #shared = new SerialQueue();
  readonly #neighbours: Neighbours;

  constructor({ storage, clock, events }: Deps) {
    this.#store = new RolloutStore(storage, events);
    this.#storage = storage;
    this.#clock = clock;
    const isDriven = (rollout: StagedRollout) => this.#driverOf(rollout.id).isDriven(rollout);
    this.#neighbours = new Neighbours({ storage, clock, store: this.#store, isDriven });
  }

  summary(): Pick<NodeStatus, 'rollout' | 'rollouts' | 'lastRollout' | 'rolloutPolicy' | 'defaultPolicyOff'> {
    const { model } = this.#storage;
    const all = this.#store.unfinished();
    const rollouts = all.map((rollout) => this.#summaryOf(rollout, all));
    const last = lastOutcomeAmong(endedRollouts(model));
    const isNewest = last !== undefined && all.every(({ startedAt }) => startedAt < (last.endedAt ?? 0));
    return {
      ...(rollouts.length > 0 && { rollout: rollouts[0], rollouts }),
      ...(isNewest && { lastRollout: endOfRollout(last) }),
      rolloutPolicy: policyOf(model),
      ...(isDefaultPolicyOff(model) && { defaultPolicyOff: true }),
    };
  }

  #summaryOf(rollout: StagedRollout, all: readonly StagedRollout[]): RolloutSummary {
    const { id, title, startedBy, state, stage, stages } = rollout;
    const driven = this.#driverOf(id).isDriven(rollout);
    const paused = isShownAsPaused({ rollout, driven });
    return {
      id,
      name: nameAmong(rollout, all),
      title,
      startedBy,
      undoing: state === 'undoing',
      stage,
      stages: stages.length,
      driven,
      ...(paused && { paused, passedAt: hasStagePassed(rollout) ? rollout.passedAt : undefined }),
      ...(rollout.waiting && {
        waiting: rollout.waiting.slice(0, 1).map((each) => ({ ...each, routers: each.routers.slice(0, 3) })),
      }),
    };
  }

  has(id: string): boolean {
    return this.#store.find(id) !== undefined;
  }

  /** Empty unless the rollout is unfinished. */
  async plannedWrites(id: string): Promise<RolloutPlan['writes']> {
    await this.#store.loadPlans();
    const rollout = this.#store.find(id);
    return rollout !== undefined && isUnfinished(rollout) ? this.#store.planOf(rollout).writes : [];
  }

  async start(
    leading: LeaderContext,
    given: RolloutStart & Pick<StagedRollout, 'message'>,
    storedPlan?: StoredPlan,
  ): Promise<StagedRollout> {
    checkPlan(given.plan);
    for (const [at, planned] of given.plan.writes.entries()) {
      commandOf(planned, { requestId: given.id, at: this.#clock.now(), by: leading.by });
      if (storedPlan !== undefined && at % checkedPerTurn === 0) await nextTurn();
    }
    // A rollout that is replaced must not take a step meanwhile.
    return this.#driverOf(given.replaces ?? given.id).inTurn(leading, () =>
      this.#shared.run(() => this.#admit(leading, given, storedPlan)),
    );
  }

  async #admit(
    leading: LeaderContext,
    {
      plan: asked,
      retry,
      replaces,
      plannedAt,
      drive,
      allowRemoval,
      ...given
    }: RolloutStart & Pick<StagedRollout, 'message'>,
    storedPlan: StoredPlan | undefined,
  ): Promise<StagedRollout> {
    const found = this.#store.find(given.id);
    if (found !== undefined) return found;
    await this.#store.refuseUsedId(given.id);
    const former = this.#driverOf(replaces ?? given.id);
    if (replaces !== undefined && plannedAt !== undefined) await this.#store.refuseWritesSince(replaces, plannedAt);
    const stalled = former.replaceable(plannedAt !== undefined);
    const {
      plan = asked,
      replaced,
      inherited,
      holders,
    } = stalled ? replacementOf(stalled, asked, former.steps.isGateRaised) : {};
    // The leader cannot edit a stored plan.
    if (plan !== asked && storedPlan !== undefined) throw skippedCanaryError();
    this.#neighbours.refuseOverlap(plan, leading.reports, stalled?.rollout.id);
    const failures = stalled ? former.failuresOf(stalled, leading) : failedChanges(this.#storage.model);
    const openStage = former.steps.isGateRaised ? openStageOf(plan) : undefined;
    const admitted = leading.policy.admit(
      { ...given, plan, retry, holders, allowRemoval, openStage },
      failures,
      leading.overridesPolicy,
    );
    const onlineAtStart =
      stalled &&
      watchedByReplacement(stalled, [...leading.reports.progress()], await former.steps.pausedSinceMs(stalled.rollout));
    const stages = plan.stages.map((routers) => routers.length);
    const begun = { revision: 1, state: 'running', stage: 0, written: 0, position: null } as const;
    const [startedBy, startedAt] = [leading.by, this.#clock.now()];
    const rollout = await this.#store.put(
      leading,
      {
        ...given,
        ...begun,
        ...admitted,
        ...(drive && { drive: { ...drive, detach: true }, drivers: [startedBy] }),
        now: leading.isNow || undefined,
        onlineAtStart,
        replaced,
        inherited,
        startedBy,
        startedAt,
        stages,
        openStage,
        awaitsProbation: (former.steps.isGateRaised && given.awaitsProbation) || undefined,
        offline: [],
      },
      plan,
      storedPlan,
    );
    this.#driverOf(rollout.id).begin(leading, rollout);
    return rollout;
  }

  advance(leading: LeaderContext, params: ApiParsedParams<'rollout.advance'>): Promise<StagedRollout> {
    return this.#driverOf(params.id).advance(leading, params);
  }

  pause(leading: LeaderContext, params: ApiParsedParams<'rollout.pause'>): Promise<StagedRollout> {
    return this.#driverOf(params.id).pause(leading, params);
  }

  end(leading: LeaderContext, params: ApiParsedParams<'rollout.end'>): Promise<StagedRollout> {
    return this.#driverOf(params.id).end(leading, params);
  }

  async view(leading: LeaderContext, params: ApiParsedParams<'rollout.get'>): Promise<RolloutView> {
    const { model } = this.#storage;
    await readBarrier(leading.replica);
    await this.#store.loadPlans();
    const { id: given } = params;
    const id =
      (given === undefined
        ? (this.#store.unfinished()[0] ?? lastOutcomeAmong(endedRollouts(model)))
        : (this.#store.find(given) ?? endedRollouts(model).find((each) => hasName(each, given)))
      )?.id ?? '';
    const view = await this.#driverOf(id).view(leading, params);
    const { rollout } = view;
    const all = this.#store.unfinished();
    if (rollout === null) {
      const successor = [...all, ...endedRollouts(model)].find(({ replaced }) => replaced && replaced.id === given);
      return { ...view, ...(successor && { replacedBy: { title: successor.title, startedBy: successor.startedBy } }) };
    }
    const waiting = this.#neighbours.windowsAwaitedBy(rollout);
    const name = all.length > 1 || waiting ? nameAmong(rollout, all) : undefined;
    // A command that polls with `drives` would stop following a rollout that has both `detach` and `heldBy`.
    const drive =
      params.drives && rollout.drive && rollout.heldBy && !waiting
        ? { ...rollout.drive, detach: false }
        : rollout.drive;
    return { ...view, rollout: { ...rollout, name, waiting, drive, failures: failedChanges(model) } };
  }

  /** One job for each unfinished rollout, for the timer to run. */
  timerJobs(leadingAs: (operator: string) => LeaderContext): readonly (readonly [string, Job])[] {
    return this.#store.unfinished().map((each) => [each.id, () => this.#driverOf(each.id).attend(each, leadingAs)]);
  }

  /** Clients may name any id, so a driver is kept only while it has work, or the model has its rollout. */
  #driverOf(id: string): RolloutDriver {
    return this.#drivers.getOrInsertComputed(id, () => {
      for (const driver of this.#drivers.values())
        if (driver.isIdle && this.#store.find(driver.id) === undefined) this.#drivers.delete(driver.id);
      return new RolloutDriver(id, {
        storage: this.#storage,
        clock: this.#clock,
        store: this.#store,
        shared: this.#shared,
        neighbours: this.#neighbours,
      });
    });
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
