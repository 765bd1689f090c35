/** Reads the records and plans of rollouts from the model, writes them through the log, and publishes their events. */

import { rolloutEventOf } from '../../../../messaging/rules/rollout/events.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { revertIdOf } from '../../../../messaging/wire/identifiers.js';
import { comparable, type Position } from '../../../../messaging/wire/position.js';
import type { RolloutPlan, StagedRollout, StoredPlan } from '../../../../messaging/wire/schemas/stages.js';
import { unlessPaused } from '../../../member/callers/pause.js';
import { propose, refusalOf, requireMeta } from '../../../member/callers/requests.js';
import type { Replica } from '../../../member/replica.js';
import {
  type ModelStore,
  positionOfRow,
  rolloutWithId,
  storedPlanOf,
  unfinishedRollouts,
} from '../../../model/index.js';
import { changesBack, firstOf } from '../../changes/past-changes.js';
import type { EventPublisher } from '../../publish/events.js';
import { withCanaries } from './participants.js';
import { readStoredPlan } from './read-plan.js';

interface Leader {
  readonly replica: Replica;
}

/**
 * A deposed leader finishes the request that it has begun, so two controllers can take the same step. The one that comes
 * second must not report a refusal, for which a command would undo the rollout. Every release repeats this error.
 */
const overtaken = (): QuorateError =>
  new QuorateError('leadership-lost', 'another controller has taken a step of the rollout at the same time');

export class RolloutStore {
  readonly #storage: { readonly model: ModelStore };
  readonly #events: Pick<EventPublisher, 'cluster'>;
  readonly #plans = new Map<string, RolloutPlan>();

  constructor(storage: { readonly model: ModelStore }, events: Pick<EventPublisher, 'cluster'>) {
    this.#storage = storage;
    this.#events = events;
  }

  /** Oldest first. */
  unfinished(): readonly StagedRollout[] {
    const rollouts = unfinishedRollouts(this.#storage.model);
    for (const id of this.#plans.keys()) if (!rollouts.some((each) => each.id === id)) this.#plans.delete(id);
    return rollouts;
  }

  find(id: string): StagedRollout | undefined {
    return rolloutWithId(this.#storage.model, id);
  }

  /** @throws QuorateError `not-found` */
  named(id: string): StagedRollout {
    const rollout = this.find(id);
    if (rollout !== undefined) return rollout;
    throw new QuorateError('not-found', `there is no rollout ${id}`, { remedy: 'See `quorate rollout status`.' });
  }

  /** Call this before {@link planOf}: a new leader has yet to read the plans that are stored as contents. */
  async loadPlans(): Promise<void> {
    const { model } = this.#storage;
    for (const { id } of this.unfinished()) {
      const stored = this.#plans.has(id) ? undefined : storedPlanOf(model, id);
      if (stored !== undefined)
        this.#plans.set(id, 'contents' in stored ? await readStoredPlan(model, stored) : stored);
    }
  }

  /**
   * Returns the plan, with each router that was added early moved to the stage that it joined.
   * @throws QuorateError `not-found` | `behind`
   */
  planOf({ id, early }: StagedRollout): RolloutPlan {
    const plan = this.#plans.get(id) ?? storedPlanOf(this.#storage.model, id);
    if (plan === undefined) throw new QuorateError('not-found', `the rollout ${id} has ended`);
    if ('contents' in plan) throw new QuorateError('behind', 'the leader is still reading the plan of a rollout');
    this.#plans.set(id, plan);
    return withCanaries(plan, early);
  }

  /** Position of the newest write of the rollout or of its undo. The model's newest change may be somebody else's. */
  async lastWrite(writer: string): Promise<Position | null> {
    const row = await this.#lastRow(writer);
    return row === undefined ? null : positionOfRow(requireMeta(this.#storage.model), row.index);
  }

  /** The writes of a rollout and of its undo are known by their request ids. @throws QuorateError `invalid-request` */
  async refuseUsedId(id: string): Promise<void> {
    if (((await this.#lastRow(id)) ?? (await this.#lastRow(revertIdOf(id)))) === undefined) return;
    throw new QuorateError('invalid-request', `an earlier change has the id ${id}`, 'Give each rollout a new id.');
  }

  /** @throws QuorateError `version-mismatch` if the rollout or its undo has changed the model after this position */
  async refuseWritesSince(id: string, position: Position): Promise<void> {
    const writes = [await this.lastWrite(id), await this.lastWrite(revertIdOf(id))];
    if (writes.every((last) => last === null || !comparable(last, position) || last.index <= position.index)) return;
    throw new QuorateError(
      'version-mismatch',
      'the rollout that this one replaces has moved on since the plan was made',
    );
  }

  async lastWriteAt(writer: string): Promise<number | undefined> {
    return (await this.#lastRow(writer))?.at;
  }

  update(leader: Leader, rollout: StagedRollout, changes: Partial<StagedRollout>): Promise<StagedRollout> {
    return this.put(leader, { ...rollout, ...changes, revision: rollout.revision + 1 }, null);
  }

  async put(
    { replica }: Leader,
    rollout: StagedRollout,
    plan: RolloutPlan | null,
    storedPlan?: StoredPlan,
  ): Promise<StagedRollout> {
    const before = this.find(rollout.id);
    const entry = await propose(unlessPaused(replica, this.#storage.model), {
      type: 'rollout.put',
      rollout,
      plan: storedPlan ?? plan,
    });
    if (entry.outcome.type !== 'rollout') {
      const refusal = refusalOf(entry.outcome);
      throw plan === null && refusal.code === 'version-mismatch' ? overtaken() : refusal;
    }
    if (plan !== null && storedPlan !== undefined) this.#plans.set(rollout.id, plan);
    const stored = this.named(rollout.id);
    const event = rolloutEventOf(before, stored);
    if (event !== null)
      this.#events.cluster(event.type, {
        index: entry.index,
        rollout: { id: stored.id, stage: stored.stage, stages: stored.stages.length },
        message: event.message,
      });
    return stored;
  }

  /** Passes on the failure of a write of this rollout, unless the rollout has ended or begun its undo since. */
  failureOfWrite(rollout: StagedRollout, error: unknown): unknown {
    return this.find(rollout.id)?.state === rollout.state ? error : overtaken();
  }

  #lastRow(writer: string) {
    return firstOf(changesBack(this.#storage.model, { requestText: writer }));
  }
}
