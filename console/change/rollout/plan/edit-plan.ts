/** Turns edits, an undo or single writes into the change that `planWrite` judges. */

import { hash } from 'node:crypto';
import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import { accessKinds, mayTakeServices } from '../../../../messaging/rules/rollout/lost-services.js';
import { parseStages } from '../../../../messaging/rules/rollout/stage-sizes.js';
import { afterWrites, type PendingWrite } from '../../../../messaging/rules/rollout-policy/pending-writes.js';
import { configIdsOf, withoutStagedData } from '../../../../messaging/wire/kinds/config.js';
import { canonicalJson } from '../../../../messaging/wire/model/entity-hash.js';
import { entityKey, nameKey } from '../../../../messaging/wire/model/entity-key.js';
import type { Entity, EntityPatch } from '../../../../messaging/wire/schemas/model.js';
import type { CurrentPolicy } from '../../../../messaging/wire/schemas/rollout-policy.js';
import { readModel, type WholeModel } from '../../../client/read-model.js';
import { allOfKind } from '../../../client/read-routers.js';
import { type Draft, entityRules } from '../../../model-files/entity-rules.js';
import { fieldChanges } from '../../../presentation/field-changes.js';
import type { Step } from '../../reconcile/step.js';
import { TrialModel } from '../../reconcile/trial-model.js';
import type { StageInput } from './stage-plan.js';

export interface Change extends Pick<StageInput, 'steps' | 'before' | 'after' | 'allowRemoval' | 'replacement'> {
  /** A hash of the command's input. */
  readonly input: string;
}

/** Resolves the values of `--allow-removal`. One that names nothing is no error, because a pipeline may repeat the command. */
export function withAllowedRemovals(change: Change, refs: readonly string[] = []): Change {
  const named = change.before.filter(
    ({ kind, id, name }) => (kind === 'config' || kind === 'configType') && (refs.includes(name) || refs.includes(id)),
  );
  return named.length === 0 ? change : { ...change, allowRemoval: named.map(({ id }) => id) };
}

export interface Edit {
  readonly kind: string;
  readonly id: string;
  readonly version?: number | undefined;
  readonly patch: EntityPatch;
}

/** The hash by which a command that is run again recognises its rollout. The version changes with every stage. */
export function inputOfEdits(edits: readonly Edit[]): string {
  const described = edits.map(({ kind, id, patch }) => [kind, id, patch]);
  return hash('sha256', canonicalJson(described)).slice(0, 32);
}

/**
 * @param part the entities that the edits concern, if they need no stages. By default, the whole model is read.
 * @throws QuorateError if a controller would refuse an edit
 */
export async function stepsOfEdits(
  client: ApiClient,
  edits: readonly Edit[],
  signal: AbortSignal,
  part?: Pick<WholeModel, 'entities' | 'status'>,
): Promise<Change> {
  const { entities, status } = part ?? (await readModel({ client, kinds: [], signal }));
  const before = entities.map(withoutStagedData);
  const trial = new TrialModel(await entityRules(status, new Set(edits.map(({ kind }) => kind))), before);
  const steps: Step[] = [];
  for (const { kind, id, version, patch } of edits) {
    const held = trial.get(kind, id) ?? (await client.request('model.get', { kind, id })).entity;
    const entity = trial.tryUpdate(held, patch, version);
    const fields = fieldChanges(held, entity);
    if (fields.length === 0) continue;
    trial.put(entity);
    steps.push({ type: 'updated', kind, entity, before: held, fields, version: held.version });
  }
  return { steps, before, after: trial.all(), input: inputOfEdits(edits) };
}

/** Converts the writes of an undo, which the leader has checked. An entity that gets its name back is written twice. */
export async function stepsOfUndo(
  client: ApiClient,
  writes: readonly PendingWrite[],
  signal: AbortSignal,
): Promise<Change> {
  const before = (await readModel({ client, kinds: [], signal })).entities;
  const after = afterWrites(before, writes);
  const was = new Map(before.map((entity) => [entityKey(entity), entity]));
  const written = new Map<string, Entity>();
  const steps = writes.flatMap((write): Step[] => {
    const key = entityKey(write);
    const held = written.get(key) ?? was.get(key) ?? null;
    const [entity = held] = afterWrites(held === null ? [] : [held], [write]);
    if (entity === null) return [];
    // The leader compares the versions before the first write.
    const version = written.has(key) ? undefined : write.version;
    written.set(key, entity);
    return [{ type: write.type, kind: write.kind, entity, before: held, fields: fieldChanges(held, entity), version }];
  });
  return { steps, before, after, input: inputOfEdits(writes) };
}

export function creationOf({ kind, name, id = name, tags, spec }: Draft): PendingWrite {
  return { type: 'created', kind, id, patch: { name, tags, spec } };
}

/** Whether the write can change what a router runs. A new router can be disabled, or get its first config. */
export function affectsRouters({ type, kind, patch: { spec } }: PendingWrite): boolean {
  if (type === 'created')
    return kind === 'router' && (spec?.['disabled'] === true || configIdsOf({ spec: spec ?? {} }).length > 0);
  return (kind === 'config' || accessKinds.includes(kind)) && (type === 'deleted' || spec !== undefined);
}

/**
 * Reads only the kinds that are needed to judge writes without stages, because the whole model may be large. The change
 * has no steps, and the leader validates each write. The `id` of an update may be a name.
 */
export async function changeOfWrites(
  { client, policy }: { readonly client: ApiClient; readonly policy: Pick<CurrentPolicy, 'stages'> | null },
  writes: readonly PendingWrite[],
  { readsConfigs = false } = {},
): Promise<Change> {
  const risky = writes.filter((write) => affectsRouters(write) && (write.kind === 'router' || write.kind === 'config'));
  const isLimited =
    policy === null && !readsConfigs ? risky.filter(({ kind }) => kind === 'router').length > 1 : risky.length > 0;
  const policies = writes.some(mayTakeServices) ? await allOfKind(client, 'policy') : [];
  const services = policies.length > 0 ? await allOfKind(client, 'service') : [];
  const mayWiden =
    parseStages(policy?.stages ?? '1')?.[0]?.type === 'selector' && writes.some(({ kind }) => kind === 'router');
  const routers = isLimited || mayWiden || services.length > 0 ? await allOfKind(client, 'router') : [];
  const before = [...routers, ...policies, ...services, ...(isLimited ? await allOfKind(client, 'config') : [])];
  const ids = new Map(before.map((entity) => [nameKey(entity), entity.id]));
  const resolved = writes.map((write) =>
    write.type === 'updated'
      ? { ...write, id: ids.get(nameKey({ kind: write.kind, name: write.id })) ?? write.id }
      : write,
  );
  return { steps: [], before, after: afterWrites(before, resolved), input: '' };
}
