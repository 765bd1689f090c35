/** Plans the writes of the console's dialogs. Nothing is changed. */

import type { ApiClient } from '../../messaging/clients/api/client.js';
import { checkVersion } from '../../messaging/rules/model/rules.js';
import { withClusterName } from '../../messaging/rules/remedy-placeholders.js';
import type { PendingWrite } from '../../messaging/rules/rollout-policy/pending-writes.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { ModelGraph } from '../../messaging/wire/model/graph.js';
import type { ApiResult } from '../../messaging/wire/schemas/api.js';
import type { Entity, EntityPatch } from '../../messaging/wire/schemas/model.js';
import { type Draft, entityRules } from '../model-files/cluster/entity-rules.js';
import { readModel } from '../model-files/cluster/read-model.js';
import { TrialModel } from '../model-files/cluster/trial-model.js';
import { byText } from '../presentation/format.js';
import { changeOfWrites, type Edit, stepsOfEdits, stepsOfUndo } from './edit-plan.js';
import { planWrite, readRolloutState, type StagedWrite, type Staging } from './plan-write.js';

type Versioned = Pick<Entity, 'kind' | 'id' | 'version'>;

export type EntityWrite =
  | { readonly verb: 'model.create'; readonly params: Draft }
  | { readonly verb: 'model.update'; readonly params: Versioned & { readonly patch: EntityPatch } }
  | { readonly verb: 'model.delete'; readonly params: Versioned };

export interface Reach {
  /** Names of the routers whose part of the model contains the entity, before or after the write. */
  readonly concerned: readonly string[];
  /** Number of routers in the model. */
  readonly routers: number;
  /** Why the rollout policy forbids making the write at once, if it does. */
  readonly forbidden?: string;
  readonly warnings?: readonly string[];
}

/** @throws QuorateError the error with which the leader would refuse the write, or that of reading the model */
export async function checkWrite(client: ApiClient, write: EntityWrite, signal: AbortSignal): Promise<Reach> {
  const { kind } = write.params;
  const { entities, status } = await readModel({ client, kinds: [kind], signal });
  const rules = await entityRules(status, [kind]);
  const trial = new TrialModel(rules, entities);
  const { before, after } =
    write.verb === 'model.create'
      ? { before: null, after: trial.tryCreate({ ...write.params, spec: rules.checkNew(write.params) }) }
      : tryChange(trial, write);
  if (after !== null) trial.put(after);
  const routersOf = (model: readonly Entity[], entity: Entity | null): Iterable<string> =>
    entity === null ? [] : new ModelGraph(model).audienceOf(entity);
  const concerned = new Set([...routersOf(entities, before), ...routersOf(trial.all(), after)]);
  const routers = [...entities, after ?? []].flat().filter((entity) => entity.kind === 'router');
  const names = new Map(routers.map(({ id, name }) => [id, name]));
  const change = { steps: [], before: entities, after: trial.all(), input: '' };
  const { refusal, warnings } = await planWrite(await readRolloutState(client, {}, status), change, { retry: true });
  return {
    concerned: [...concerned].map((id) => names.get(id) ?? id).sort(byText),
    routers: names.size,
    ...(refusal && { forbidden: refusal.message }),
    ...(warnings.length > 0 && { warnings }),
  };
}

function tryChange(
  trial: TrialModel,
  write: Exclude<EntityWrite, { verb: 'model.create' }>,
): { readonly before: Entity; readonly after: Entity | null } {
  const { kind, id, version } = write.params;
  const before = trial.get(kind, id);
  if (before === undefined) throw new QuorateError('not-found', `there is no ${kind} ${id}`);
  if (write.verb === 'model.update') return { before, after: trial.tryUpdate(before, write.params.patch, version) };
  const outdated = checkVersion(before, version);
  if (outdated !== undefined) throw new QuorateError(outdated.code, outdated.message);
  trial.deleteUnused(before);
  return { before, after: null };
}

export type CheckedUndo = ApiResult<'model.plan-undo'> & Pick<Reach, 'warnings'>;

/** Adds the warnings about an undo without stages. The leader has already said whether its policy allows that. */
export async function checkUndo(client: ApiClient, plan: CheckedUndo): Promise<CheckedUndo> {
  if (!plan.mayRun || plan.writes === undefined) return plan;
  const state = { ...(await readRolloutState(client)), policy: null };
  const { refusal, warnings } = await planWrite(state, await changeOfWrites(state, plan.writes));
  if (refusal !== undefined) throw refusal;
  return { ...plan, warnings };
}

export type StagedEdit = Edit | { readonly undo: readonly PendingWrite[] };

/** An edit of a config with its stages, ready to be rolled out. */
export interface PreparedEdit extends Pick<StagedWrite, 'steps' | 'planned' | 'input' | 'bakeMs' | 'tolerate'> {
  readonly warnings?: readonly string[];
}

/** @throws QuorateError if the edit cannot have these stages */
export async function prepareEdit(
  client: ApiClient,
  { edit, sizes, bakeMs }: Pick<Staging, 'sizes' | 'bakeMs'> & { readonly edit: StagedEdit },
  signal: AbortSignal,
): Promise<PreparedEdit> {
  const state = await readRolloutState(client);
  const change = await ('undo' in edit ? stepsOfUndo(client, edit.undo, signal) : stepsOfEdits(client, [edit], signal));
  const staging = { sizes, bakeMs, tolerate: state.policy?.tolerate, spread: state.policy?.spread };
  try {
    // The dialog shows an earlier failure, so its confirmation is an operator's retry.
    const { staged, refusal, warnings } = await planWrite(state, change, { staging, retry: true });
    if (staged !== undefined) return { ...staged, warnings };
    throw refusal ?? new QuorateError('check-failed', 'the change concerns no router that has connected');
  } catch (error) {
    throw withClusterName(error, state.leader.cluster);
  }
}
