/** Sends the console's requests to the controllers. */

import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import { planChanged } from '../../../../messaging/rules/operations/confirmed-plan.js';
import { toQuorateError } from '../../../../messaging/wire/errors.js';
import type { Beginning } from '../../../../messaging/wire/schemas/operations.js';
import { checkUndo, type Planning } from '../../../change/write/dialogs.js';
import { readUndoPlan } from '../../../change/write/undo-intent.js';
import { inspectRouter } from '../../../client/read-routers.js';
import { allRunningConfigs } from '../../../client/read-running.js';
import { rootsOfEntities } from '../../../contents/copies.js';
import { loadSmallFiles } from '../../../contents/download.js';
import { loadPastFiles, loadUndoFiles } from '../../../contents/past-files.js';
import { upload } from '../../../contents/upload.js';
import { begin, planBeginning } from '../../../operations/leaderless.js';
import { planOperation } from '../../../operations/plan-operation.js';
import { undoDifferences } from '../../../session/recheck.js';
import { keyFor } from '../../key-bindings.js';
import type { Answer, Effect, Outcome, Request } from '../../state/messages.js';
import { withConsoleRemedy } from '../../state/remedies.js';
import type { State } from '../../state/state.js';

type RequestEffect = Extract<Effect, { type: 'request' }>;

/** The commands in the remedies of the answer are adapted to the console. */
export async function ask(
  effect: RequestEffect,
  planning: Planning,
  { keymap, origin }: Pick<State, 'keymap' | 'origin'>,
): Promise<Answer> {
  const { request } = effect;
  const adapted = <Item extends { readonly remedy: string }>(item: Item): Item =>
    withConsoleRemedy(item, keyFor(keymap, 'palette'), origin.aim);
  const outcome = await outcomeOf(async () => {
    const value = await send(effect, planning);
    await loadShownFiles(planning.client, value);
    return 'findings' in value ? { ...value, findings: value.findings.map(adapted) } : value;
  });
  const shown = outcome.ok ? outcome : { ...outcome, error: adapted(outcome.error) };
  // The client ensures that the result belongs to the verb, but TypeScript cannot check that for a union of verbs.
  return { type: 'answer', verb: request.verb, request, outcome: shown } as Answer;
}

const isBeginning = <Params extends { readonly workflow: string }>(params: Params): params is Params & Beginning =>
  params.workflow === 'recover' || params.workflow === 'new-cluster';

async function send({ request, timeoutMs, isRetry }: RequestEffect, planning: Planning) {
  const { client } = planning;
  // A retry would take the effect of its own first attempt for a difference.
  const isFirst = isRetry === false;
  const options = {
    timeoutMs,
    requestId: 'requestId' in request ? request.requestId : undefined,
    overridePolicy: 'overridePolicy' in request ? request.overridePolicy : undefined,
    stages: 'stages' in request ? request.stages : planning.defaultStages === undefined ? undefined : ('none' as const),
    node: 'node' in request ? request.node : undefined,
  };
  if (request.verb === 'operation.plan') {
    const { params } = request;
    return isBeginning(params) ? planBeginning(client, params) : planOperation(client, params, options);
  }
  if (request.verb === 'operation.start') {
    const { params } = request;
    if (isBeginning(params)) return begin(client, params, request.requestId, isFirst ? params.confirmed : undefined);
    return client.request(request.verb, params, options);
  }
  if (request.verb === 'routers.list' && request.params.configs !== undefined)
    return {
      routers: [],
      more: false,
      configs: { rows: await allRunningConfigs(client, request.params.configs, options) },
    };
  if (request.verb === 'routers.inspect') return inspectRouter(client, request.params.router, planning.signal);
  if (request.verb === 'model.plan-undo') {
    const plan = await readUndoPlan(client, request.params, options);
    await loadUndoFiles(client, plan);
    return checkUndo(planning, request.params, plan);
  }
  if (request.verb === 'model.create') await upload(client, rootsOfEntities([request.params]));
  if (request.verb === 'model.update')
    await upload(client, rootsOfEntities([{ ...request.params, ...request.params.patch }]));
  if (isFirst) await recheck(request, timeoutMs, client);
  return client.request(request.verb, request.params, options);
}

/**
 * Fetches the files that an answer refers to. Errors are ignored, because the screen can show a description of a missing file
 * instead.
 */
async function loadShownFiles(client: ApiClient, answer: Awaited<ReturnType<typeof send>>): Promise<void> {
  const load = () => {
    if ('forgotten' in answer) return loadPastFiles(client, answer.changes);
    return loadSmallFiles(client, 'entity' in answer ? answer.entity : 'entities' in answer ? answer.entities : []);
  };
  await load().catch(() => undefined);
}

/** @throws QuorateError `plan-changed` */
async function recheck(request: Request, timeoutMs: number, client: ApiClient): Promise<void> {
  if (request.verb !== 'model.undo' || request.shown === undefined) return;
  const differences = undoDifferences(
    request.shown,
    await client.request('model.plan-undo', request.params, { timeoutMs }),
  );
  if (differences.length > 0) throw planChanged(differences);
}

export async function outcomeOf<Value>(attempt: () => Promise<Value>): Promise<Outcome<Value>> {
  try {
    return { ok: true, value: await attempt() };
  } catch (error) {
    return { ok: false, error: toQuorateError(error).toWire() };
  }
}
