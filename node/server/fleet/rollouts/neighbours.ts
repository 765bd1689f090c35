/**
 * Relates a rollout to the other rollouts: whether it may start, which of them may have harmed its routers, and which one
 * blocks its next stage.
 */

import { type Footprint, footprintOf, overlapOf } from '../../../../messaging/rules/rollout/overlap.js';
import { overlapError, tooManyRolloutsError } from '../../../../messaging/rules/rollout/report-verdict.js';
import type { RolloutPlan, StagedRollout } from '../../../../messaging/wire/schemas/stages.js';
import { hasStagePassed, unfinishedMax } from '../../../../messaging/wire/schemas/stages.js';
import type { Clock } from '../../../member/clock.js';
import type { ModelStore } from '../../../model/index.js';
import { routersOf } from '../../../model/index.js';
import type { RouterReports } from '../routers/index.js';
import { mayHaveHarmed, type Neighbour } from './foreign-harm.js';
import type { PolicyGuard } from './policy-guard.js';
import type { RolloutStore } from './rollout-store.js';

interface Deps {
  readonly storage: { readonly model: ModelStore };
  readonly clock: Pick<Clock, 'now'>;
  readonly store: RolloutStore;
  readonly isDriven: (rollout: StagedRollout) => boolean;
}

export class Neighbours {
  readonly #deps: Deps;
  /** Remembers the routers and types that each rollout has reached, because its plan is deleted when it ends. */
  readonly #known = new Map<string, Neighbour & Pick<Footprint, 'types'>>();

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** @throws QuorateError `rollout-running` */
  refuseOverlap({ writes }: RolloutPlan, reports: RouterReports, replaced: string | undefined): void {
    const { store } = this.#deps;
    const others = store.unfinished().filter(({ id }) => id !== replaced);
    if (others.length === 0) return;
    if (others.length >= unfinishedMax) throw tooManyRolloutsError();
    const own = this.#footprintOf(writes);
    const applied = new Map(Array.from(reports.progress(), (each) => [each.id, each.applied]));
    for (const other of others) {
      const shared = overlapOf(own, this.#footprintOf(store.planOf(other).writes), (id) => applied.get(id));
      if (shared !== undefined) throw overlapError(other, shared);
    }
  }

  /** The rollouts that may have harmed a program on the routers of this one. */
  of(own: StagedRollout): readonly Neighbour[] {
    const { store, clock } = this.#deps;
    for (const other of store.unfinished()) if (other.id !== own.id) this.#note(other);
    return [...this.#known].flatMap(([id, neighbour]) => {
      const other = store.find(id);
      if (other === undefined) this.#known.delete(id);
      return other && id !== own.id && mayHaveHarmed(other, own, clock.now()) ? neighbour : [];
    });
  }

  /** The rollout whose stage must pass before these routers get the change, because `spread` applies across rollouts. */
  blockerOf(own: StagedRollout, added: readonly string[], policy: PolicyGuard): StagedRollout | undefined {
    const { store, isDriven } = this.#deps;
    const tested = new Map<string, StagedRollout>();
    for (const other of store.unfinished()) {
      const isTesting = other.state === 'running' && !hasStagePassed(other) && !other.heldBy && isDriven(other);
      if (other.id === own.id || !isTesting) continue;
      for (const router of store.planOf(other).stages[other.stage - 1] ?? []) tested.set(router, other);
    }
    return tested.size === 0 ? undefined : tested.get(policy.spreadConflict(added, tested) ?? '');
  }

  /** The windows for which a rollout waits, or for which the rollout that blocks it waits. */
  windowsAwaitedBy({ waiting, heldBy }: StagedRollout): StagedRollout['waiting'] {
    return heldBy === undefined || waiting
      ? waiting
      : this.#deps.store.unfinished().find(({ title }) => title === heldBy)?.waiting;
  }

  #note(rollout: StagedRollout): void {
    const known = this.#known.get(rollout.id);
    if (known?.rollout.revision === rollout.revision) return;
    const { stages, writes } = this.#deps.store.planOf(rollout);
    const { types } = known ?? this.#footprintOf(writes);
    const reached = new Set(stages.slice(0, rollout.stage).flat());
    this.#known.set(rollout.id, { rollout, types, typesOn: (id) => (reached.has(id) ? types.get(id) : undefined) });
  }

  #footprintOf(writes: RolloutPlan['writes']): Footprint {
    const { model } = this.#deps.storage;
    return footprintOf(writes, {
      get: (kind, id) => model.get(kind, id),
      usersOf: (id) => routersOf(model, { kind: 'config', id }),
    });
  }
}
