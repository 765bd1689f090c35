/** Holds the writes of a key with the access `deploy` to the limits of that access. Each method throws `access-denied`. */

import {
  adminTags,
  deployRefusal,
  needsAdmin,
  type RouterWrite,
  withoutAdminTags,
} from '../../../messaging/rules/registers/deploy-access.js';
import type { RolloutPlan } from '../../../messaging/wire/schemas/stages.js';
import { type EntityCommand, subjectOf } from '../../model/commands.js';
import { changeTypeOf, valuesSetBy } from '../../model/entities.js';
import type { ModelStore } from '../../model/store.js';

export class DeployGuard {
  readonly #model: Pick<ModelStore, 'get'>;
  readonly #hasKey: (router: string) => boolean;

  constructor(model: Pick<ModelStore, 'get'>, hasKey: (router: string) => boolean) {
    this.#model = model;
    this.#hasKey = hasKey;
  }

  command(command: EntityCommand): EntityCommand {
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
      if (!isAbort) this.#check(write);
    }
  }

  #check(write: RouterWrite): void {
    const held = this.#model.get('router', write.id);
    const hasKey = write.type === 'deleted' && this.#hasKey(write.id);
    const refusal = deployRefusal(write, held && { tags: held.tags, hasKey });
    if (refusal !== null) throw refusal;
  }
}
