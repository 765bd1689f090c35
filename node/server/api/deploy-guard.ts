/** Holds the writes of a key with the access `deploy` to the limits of that access. Each method throws `access-denied`. */

import {
  adminTags,
  deployRefusal,
  needsAdmin,
  type RouterWrite,
  withoutAdminTags,
} from '../../../messaging/rules/registers/deploy-access.js';
import { revertIdOf } from '../../../messaging/wire/identifiers.js';
import type { RolloutPlan } from '../../../messaging/wire/schemas/stages.js';
import { type EntityCommand, subjectOf } from '../../model/commands.js';
import { changeTypeOf, valuesSetBy } from '../../model/entities.js';
import { unfinishedRollouts } from '../../model/rollout.js';
import type { ModelStore } from '../../model/store.js';

export class DeployGuard {
  readonly #model: Pick<ModelStore, 'get' | 'records'>;
  readonly #hasKey: (router: string) => boolean;

  constructor(model: Pick<ModelStore, 'get' | 'records'>, hasKey: (router: string) => boolean) {
    this.#model = model;
    this.#hasKey = hasKey;
  }

  command(command: EntityCommand): EntityCommand {
    this.#refuseBorrowedId(command);
    const { kind, id } = subjectOf(command);
    if (kind !== 'router') return command;
    this.#check({ type: changeTypeOf[command.type], id, patch: valuesSetBy(command) });
    if (command.type === 'create') return withoutAdminTags(command);
    return command.type === 'update' ? { ...command, patch: withoutAdminTags(command.patch) } : command;
  }

  plan(plan: RolloutPlan): RolloutPlan {
    const writes = plan.writes.map((write) => {
      if (write.kind !== 'router') return write;
      this.#check(write);
      return { ...write, patch: withoutAdminTags(write.patch) };
    });
    return { ...plan, writes };
  }

  /** Driving an administrator's rollout makes its writes, and aborting it reverses them. */
  checkDriving(writes: RolloutPlan['writes'], isAbort: boolean): void {
    for (const write of writes.filter(({ kind }) => kind === 'router')) {
      const tag = adminTags.find((each) => write.patch.tags?.[each] !== undefined);
      if (tag !== undefined) throw needsAdmin(`a rollout that changes the tag ${tag}`);
      // A rollout leaves a router disabled that was revoked after its start.
      if (!isAbort) this.#check({ ...write, patch: { tags: write.patch.tags } });
    }
  }

  /** A write under one of a rollout's request ids would take the place of the rollout's own. */
  #refuseBorrowedId({ rollout, requestId }: EntityCommand): void {
    const rollouts = rollout === undefined ? unfinishedRollouts(this.#model) : [];
    if (rollouts.flatMap(({ id }) => [id, revertIdOf(id)]).some((prefix) => requestId.startsWith(prefix)))
      throw needsAdmin('a write with a request id of an unfinished rollout', 'Use another request id.');
  }

  #check(write: RouterWrite): void {
    const held = this.#model.get('router', write.id);
    const hasKey = write.type === 'deleted' && this.#hasKey(write.id);
    const refusal = deployRefusal(write, held && { ...held, hasKey });
    if (refusal !== null) throw refusal;
  }
}
