/** Verbs that change entities, or undo such a change. */

import { expiringCache } from '../../../../messaging/util/caches.js';
import type { ApiParsedParams, ApiResult } from '../../../../messaging/wire/schemas/api.js';
import { type RequestContext, readBarrier, refusalOf } from '../../../member/callers/requests.js';
import {
  type EntityCommand,
  pendingWriteOf,
  prepareCreate,
  prepareDelete,
  prepareImport,
  prepareUpdate,
} from '../../../model/index.js';
import { failedBefore } from '../../changes/failed-changes.js';
import type { Idempotency } from '../../changes/idempotency.js';
import { listedWrites, planUndo, runUndo } from '../../changes/undo.js';
import type { Context } from '../../context/index.js';
import type { History } from '../../history/index.js';
import { pastRejections } from '../../history/past-rejections.js';
import type { ApiHandlers } from '../dispatch.js';
import type { Serving } from './serving.js';
import type { Writer } from './writer.js';

export function writeVerbs({ position }: Serving, writer: Writer) {
  const { currentGuard, changeGuard, stamp, propose, write, resultOf } = writer;

  async function writeAs(context: RequestContext, given: EntityCommand): Promise<ApiResult<'model.create'>> {
    const command = context.isDeployKey ? (await currentGuard()).command(given) : given;
    if (changeGuard.concerns(context, command)) await changeGuard.checkWrites(context, [command]);
    return write(command);
  }

  return {
    'model.create': (draft, context) => writeAs(context, prepareCreate(draft, stamp(context))),
    'model.import': async ({ entity }, context) => {
      const command = prepareImport(entity, stamp(context));
      if (context.isDeployKey) (await currentGuard()).command(command);
      if (changeGuard.concerns(context, command)) await changeGuard.checkWrites(context, [command]);
      const outcome = await propose(command);
      if (outcome.type === 'unchanged') return { entity: outcome.entity, position: position(), existed: true };
      if (outcome.type !== 'changed') throw refusalOf(outcome);
      return { ...resultOf(outcome.change, command), existed: false };
    },
    'model.update': (params, context) => writeAs(context, prepareUpdate(params, stamp(context))),
    'model.delete': (params, context) => writeAs(context, prepareDelete(params, stamp(context))),
  } satisfies Partial<ApiHandlers>;
}

const pagedUndosMax = 2;
const pagePauseMaxMs = 30_000;

export function undoVerbs(
  { storage }: Context,
  { replica, routerService }: Serving,
  { policy, changeGuard, references, schemas, deployGuard, stamp, write }: Writer,
  repeats: Idempotency,
  history: History,
) {
  async function planned(params: ApiParsedParams<'model.plan-undo'>, context: RequestContext) {
    await readBarrier(replica());
    const { plan, steps, commands } = await planUndo(storage.model, params, stamp(context), schemas);
    const reports = routerService().reports.progress();
    const past = await pastRejections(history);
    const answer = {
      ...plan,
      failedBefore: await failedBefore(storage.model, steps, reports, past),
      ...(policy.refusalOfAll(commands) && { exceedsPolicy: true }),
    };
    return { answer, writes: params.writes ? commands.map(pendingWriteOf) : [] };
  }

  /**
   * The later pages of an undo's writes come from the plan of the first, because planning for each would take quadratic time.
   * Each write names the version that it expects, so a change in between is not overwritten.
   */
  const paged = expiringCache<string, Awaited<ReturnType<typeof planned>>>(pagedUndosMax, pagePauseMaxMs);

  return {
    'model.plan-undo': async (params, context) => {
      const { change, only, overwrite, writesFrom = 0 } = params;
      const key = JSON.stringify([change, only, overwrite]);
      const undo = (writesFrom > 0 && paged.get(key)) || (await planned(params, context));
      if (!params.writes) return undo.answer;
      if (params.writesFrom !== undefined) paged.set(key, undo);
      return { ...undo.answer, ...listedWrites(undo.writes, params.writesFrom) };
    },
    'model.undo': (params, context) =>
      // `overwrite` is not compared, because the command line derives it from the model's position, which differs on a
      // retry.
      repeats.once('model.undo', context.requestId, [params.change, params.only], async () => {
        await readBarrier(replica());
        const undo = await planUndo(storage.model, params, stamp(context), schemas);
        const commands = context.isDeployKey ? undo.commands.map((each) => deployGuard.command(each)) : undo.commands;
        const refusal = undo.plan.mayRun
          ? (references.refusalOf(undo.commands.map(pendingWriteOf)) ?? policy.refusalOfAll(undo.commands))
          : null;
        if (refusal !== null) throw refusal;
        if (undo.plan.mayRun) await changeGuard.checkWrites(context, commands, true);
        return runUndo({ ...undo, commands }, (command) => write(command, true));
      }),
  } satisfies Partial<ApiHandlers>;
}
