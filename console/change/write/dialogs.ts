/** Plans writes for the console's dialogs in the same way as for the command line, and starts their rollouts. */

import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { checkVersion } from '../../../messaging/rules/model/rules.js';
import { withClusterName } from '../../../messaging/rules/remedy-placeholders.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { ModelGraph } from '../../../messaging/wire/model/graph.js';
import type { ApiResult } from '../../../messaging/wire/schemas/api.js';
import type { Entity, EntityPatch } from '../../../messaging/wire/schemas/model.js';
import { type StagedRollout, stageTimeoutDefaultMs } from '../../../messaging/wire/schemas/stages.js';
import { readModel } from '../../client/read-model.js';
import type { EntityDocument } from '../../model-files/entity-document.js';
import { type Draft, type EntityRules, entityRules } from '../../model-files/entity-rules.js';
import { fieldChanges } from '../../presentation/field-changes.js';
import { byText } from '../../presentation/format.js';
import type { Step } from '../reconcile/step.js';
import { TrialModel } from '../reconcile/trial-model.js';
import { driveRollout } from '../rollout/drive/drive.js';
import { prepareRollout } from '../rollout/drive/start.js';
import { type Edit, inputOfEdits, stepsOfEdits } from '../rollout/plan/edit-plan.js';
import { planDelivery, type StagedWrite } from '../rollout/plan/plan-delivery.js';
import { readRolloutState } from '../rollout/plan/rollout-state.js';
import type { Staging } from '../rollout/plan/stage-flags.js';
import { type StageFlags, stagingOf } from '../rollout/plan/stage-flags.js';
import { type Author, type IntendedWrite, type Intent, writeOfStep } from './intent.js';
import { planWrite } from './plan.js';
import { Settler } from './settler.js';
import { type UndoTarget, undoIntent } from './undo-intent.js';

export interface Planning {
  readonly client: ApiClient;
  readonly author: Author;
  readonly signal: AbortSignal;
  readonly defaultStages?: StageFlags['defaultStages'];
}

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
  /** Whether the command line would roll the write out in the default stages, or refuse it because it cannot. */
  readonly needsStages?: true;
  readonly warnings?: readonly string[];
}

/** @throws QuorateError the error with which the leader would refuse the write, or that of reading the model */
export async function checkWrite(
  { client, author, signal, defaultStages }: Planning,
  write: EntityWrite,
  unquoted?: IntendedWrite['unquoted'],
): Promise<Reach> {
  const { kind } = write.params;
  const { entities, status } = await readModel({ client, kinds: [kind], signal });
  const rules = await entityRules(status, [kind]);
  const trial = new TrialModel(rules, entities);
  const step = stepOf(trial, rules, write);
  const { before } = step;
  const after = step.type === 'deleted' ? null : step.entity;
  if (after !== null) trial.put(after);
  const routersOf = (model: readonly Entity[], entity: Entity | null): Iterable<string> =>
    entity === null ? [] : new ModelGraph(model).audienceOf(entity);
  const concerned = new Set([...routersOf(entities, before), ...routersOf(trial.all(), after)]);
  const routers = [...entities, after ?? []].flat().filter((entity) => entity.kind === 'router');
  const names = new Map(routers.map(({ id, name }) => [id, name]));
  const change = { steps: [step], before: entities, after: trial.all() };
  const intent = { writes: [{ ...writeOfStep(step), unquoted }], change, retry: true };
  const state = await readRolloutState(client, { defaultStages }, status);
  const { refusal, warnings } = await planWrite(state, intent, author);
  // The dialog offers stages or an override for what the policy forbids.
  if (refusal !== undefined && refusal.code !== 'policy-violation') throw withClusterName(refusal, status.cluster);
  const staging = state.policy === null && kind === 'config' ? stagingOf({ retry: true }, state) : null;
  const byDefault = staging && (await planDelivery(state, { ...change, input: '' }, { staging }));
  return {
    ...((byDefault?.staged ?? byDefault?.refusal) && { needsStages: true }),
    concerned: [...concerned].map((id) => names.get(id) ?? id).sort(byText),
    routers: names.size,
    ...(refusal && { forbidden: forbiddenBy(refusal) }),
    ...(warnings.length > 0 && { warnings }),
  };
}

const forbiddenBy = (refusal: QuorateError): string =>
  `${refusal.message}${refusal.details?.['allowedInMs'] === undefined ? '' : '. Try again after that time'}`;

/** The edited document with its unquoted booleans converted. The dialog must adopt it before the write can be checked. */
export interface SettledEdit {
  readonly settled: EntityDocument;
}

/**
 * Like `checkWrite`, for the text of an editor.
 * @param name the entity's name before the edit
 */
export async function checkEdit(
  planning: Planning,
  {
    write,
    document,
    name,
  }: { readonly write: EntityWrite; readonly document: EntityDocument | null; readonly name?: string },
): Promise<Reach | SettledEdit> {
  if (document === null) return checkWrite(planning, write);
  // The dialog shows each value that changes, so it needs no warning of a text that becomes a boolean.
  const settler = new Settler({ warn: () => undefined }, planning.client);
  const settled = await settler.settle(write.params.kind, document, [name]);
  // The patch of an edit already has its files in their stored form.
  return settled.unquoted === document.unquoted ? checkWrite(planning, write, document.unquoted) : { settled };
}

function stepOf(trial: TrialModel, rules: EntityRules, write: EntityWrite): Step {
  const step = (type: Step['type'], before: Entity | null, entity: Entity): Step => ({
    type,
    kind: entity.kind,
    entity,
    before,
    fields: fieldChanges(before, entity),
    version: before?.version,
  });
  if (write.verb === 'model.create')
    return step('created', null, trial.tryCreate({ ...write.params, spec: rules.checkNew(write.params) }));
  const { kind, id, version } = write.params;
  const before = trial.get(kind, id);
  if (before === undefined) throw new QuorateError('not-found', `there is no ${kind} ${id}`);
  if (write.verb === 'model.update')
    return step('updated', before, trial.tryUpdate(before, write.params.patch, version));
  const outdated = checkVersion(before, version);
  if (outdated !== undefined) throw new QuorateError(outdated.code, outdated.message);
  trial.deleteUnused(before);
  return step('deleted', before, before);
}

export type CheckedUndo = ApiResult<'model.plan-undo'> &
  Pick<Reach, 'warnings' | 'forbidden'> & {
    /** Whether the command line would roll this undo out, or refuse it because the default stages cannot be planned. */
    readonly hasStages?: boolean;
  };

/** The dialogs show any earlier failure of the change, so the operator's confirmation counts as a request to retry. */
const retry = true;

/** Adds the warnings about an undo. The leader has already said whether its policy allows one without stages. */
export async function checkUndo(
  { client, author, signal, defaultStages }: Planning,
  target: UndoTarget,
  plan: CheckedUndo,
): Promise<CheckedUndo> {
  if (!plan.mayRun) return plan;
  const state = await readRolloutState(client, { defaultStages });
  const intent = await undoIntent(state, target, plan, { flags: { retry }, signal });
  const { refusal, warnings, staged } = await planWrite(state, intent, author);
  if (refusal?.code === 'access-denied') throw refusal;
  const forbidden = refusal?.code === 'policy-violation' ? forbiddenBy(refusal) : undefined;
  const isRefusedByDefault = state.defaultStages !== null && refusal?.code === 'check-failed';
  return { ...plan, warnings, forbidden, hasStages: staged !== undefined || isRefusedByDefault };
}

export type StagedEdit =
  (Edit & Pick<IntendedWrite, 'unquoted'>) | { readonly undo: UndoTarget; readonly plan: CheckedUndo };

/** A change with its stages, ready to be rolled out. */
export interface PreparedEdit
  extends Pick<StagedWrite, 'steps' | 'planned' | 'input' | 'bakeMs' | 'awaitsProbation' | 'tolerate'> {
  readonly warnings?: readonly string[];
}

/** @throws QuorateError if the edit cannot have these stages */
export async function prepareEdit(
  { client, author, signal }: Planning,
  {
    edit,
    sizes,
    bakeMs,
    awaitsProbation,
  }: Pick<Staging, 'sizes' | 'bakeMs' | 'awaitsProbation'> & { readonly edit: StagedEdit },
): Promise<PreparedEdit> {
  const flags = { stages: sizes, bakeMs: awaitsProbation ? undefined : bakeMs, retry };
  const state = await readRolloutState(client, flags);
  const intent: Intent =
    'undo' in edit
      ? await undoIntent(state, edit.undo, edit.plan, { flags, signal })
      : {
          writes: [{ ...edit, type: 'updated' }],
          change: await stepsOfEdits(client, [edit], signal),
          input: inputOfEdits([edit]),
          staging: stagingOf(flags, state),
          retry,
        };
  const { staged, refusal, warnings } = await planWrite(state, intent, author);
  if (staged !== undefined) return { ...staged, warnings };
  throw withClusterName(
    refusal ?? new QuorateError('check-failed', 'the change concerns no router that has connected'),
    state.leader.cluster,
  );
}

/** The operator has confirmed these stages, so they count as the writer's own. */
export const startPrepared = (client: ApiClient, prepared: PreparedEdit): Promise<StagedRollout> =>
  prepareRollout(client, { ...prepared, retry }).then((start) => start({ stages: 'none' }));

/** Sets the rollout in motion, also if an operator has paused it, and follows it. */
export function resumeAndFollow({ client, signal }: Planning, rollout: StagedRollout): Promise<StagedRollout> {
  return driveRollout(client, rollout, { timeoutMs: stageTimeoutDefaultMs, resume: true, signal });
}
