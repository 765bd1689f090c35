/** The path of every write to the model, with its stamp and its guards. */

import { patched } from '../../../../messaging/rules/model/patch.js';
import { grantsAccess } from '../../../../messaging/rules/registers/key-register.js';
import { storedMessage } from '../../../../messaging/wire/change-message.js';
import type { ApiResult } from '../../../../messaging/wire/schemas/api.js';
import { type RequestContext, readBarrier, refusalOf } from '../../../member/callers/requests.js';
import { type ChangeRow, type EntityCommand, type Outcome, type Stamp, valuesSetBy } from '../../../model/index.js';
import { EntityWrites, partOfStamp } from '../../changes/entity-writes.js';
import { ReferenceGuard } from '../../changes/reference-guard.js';
import type { Context } from '../../context/index.js';
import type { KeyRegister } from '../../fleet/enrolment/register.js';
import { ChangeGuard } from '../../fleet/rollouts/change-guard.js';
import { PolicyGuard } from '../../fleet/rollouts/policy-guard.js';
import { DeployGuard } from '../deploy-guard.js';
import type { Serving } from './serving.js';

export type Writer = ReturnType<typeof createWriter>;

export function createWriter(context: Context, { replica, routerService, meta }: Serving, keyRegister: KeyRegister) {
  const { storage, clock, state, events } = context;
  const policy = new PolicyGuard({
    cluster: context.config.cluster,
    model: storage.model,
    clock,
    events,
    reports: () => routerService().reports,
  });
  const changeGuard = new ChangeGuard({
    model: storage.model,
    replica,
    policy,
    viewsOf: (ids) => routerService().viewsOf(ids),
  });
  const references = new ReferenceGuard(storage.model, () => routerService().reports.presence);
  const writes = new EntityWrites(
    storage.model,
    (term) => state.leadershipId(term),
    (command) => policy.withFleet(command),
    references,
  );

  /**
   * Builds the result of a write. A change from before the current timeline is reported at the position where that
   * timeline began. The values of a trimmed change are taken from the model or from the repeated command.
   */
  function resultOf({ entity, index, trimmed }: ChangeRow, command?: EntityCommand): ApiResult<'model.create'> {
    const { position: present, journalStart } = meta();
    const position = { ...present, index: Math.max(index, journalStart) };
    if (trimmed === undefined) return { entity, position };
    const held = storage.model.get(entity.kind, entity.id);
    const isUnchanged = held?.version === entity.version && held.updatedAt === entity.updatedAt;
    if (isUnchanged) return { entity: held, position };
    return { entity: { ...entity, ...(command && patched(entity, valuesSetBy(command))) }, position, trimmed: true };
  }

  async function propose(command: Parameters<EntityWrites['propose']>[1], isChecked = false): Promise<Outcome> {
    const proposed = await writes.propose(replica(), command, isChecked);
    if (!proposed.ok) throw proposed.error;
    return proposed.entry.outcome;
  }

  async function write(command: EntityCommand, isChecked = false): Promise<ApiResult<'model.create'>> {
    const outcome = await propose(command, isChecked);
    if (outcome.type !== 'changed') throw refusalOf(outcome);
    return resultOf(outcome.change, command);
  }

  const deployGuard = new DeployGuard(storage.model, (name) =>
    keyRegister.heldBy({ role: 'router', name }).some((entry) => grantsAccess(entry, clock.now())),
  );

  /** A new leader may not have applied the last enrolments yet. */
  async function currentGuard(): Promise<DeployGuard> {
    await readBarrier(replica());
    return deployGuard;
  }

  const messageOf = ({ message }: Pick<RequestContext, 'message'>): string | undefined =>
    message === undefined ? undefined : storedMessage(message);

  const stamp = (context: RequestContext): Stamp => ({
    requestId: context.requestId,
    at: clock.now(),
    by: context.from,
    partOf: partOfStamp(context.requestId, context.partOf),
    message: messageOf(context),
    ...(policy.isOverridden(context) && { overridesPolicy: true }),
    ...(context.now === true && { now: true }),
  });

  return {
    policy,
    changeGuard,
    references,
    schemas: writes.schemas,
    deployGuard,
    currentGuard,
    messageOf,
    stamp,
    propose,
    write,
    resultOf,
  };
}
