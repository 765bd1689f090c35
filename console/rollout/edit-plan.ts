/** Plans the rollout of updates that an operator has made by hand, on the command line or in the console. */
import { createHash } from 'node:crypto';
import type { ApiClient } from '../../messaging/api-client.js';
import { withoutNext } from '../../messaging/kinds/config.js';
import { canonicalJson } from '../../messaging/model/entity-hash.js';
import { entityKey } from '../../messaging/model/entity-key.js';
import { afterWrites, type PendingWrite } from '../../messaging/rollout-policy/pending-writes.js';
import type { Entity, EntityPatch } from '../../messaging/schemas/model.js';
import type { Step } from '../model-files/apply/apply-plan.js';
import { entityRules } from '../model-files/cluster/entity-rules.js';
import { readModel } from '../model-files/cluster/read-model.js';
import { TrialModel } from '../model-files/cluster/trial-model.js';
import { fieldChanges } from '../presentation/field-changes.js';
import type { StageInput } from './stage-plan.js';

export interface Edit {
  readonly kind: string;
  readonly id: string;
  readonly version?: number | undefined;
  readonly patch: EntityPatch;
}

/** The hash by which a command that is run again recognises its rollout. The version changes with every stage. */
export function inputOfEdits(edits: readonly Edit[]): string {
  const described = edits.map(({ kind, id, patch }) => [kind, id, patch]);
  return createHash('sha256').update(canonicalJson(described)).digest('hex').slice(0, 32);
}

/** @throws QuorateError if a controller would refuse an edit */
export async function stepsOfEdits(
  client: ApiClient,
  edits: readonly Edit[],
  signal: AbortSignal,
): Promise<Pick<StageInput, 'steps' | 'before' | 'after'>> {
  const { entities, status } = await readModel({ client, kinds: [], signal });
  const before = entities.map(withoutNext);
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
  return { steps, before, after: trial.all() };
}

/** Converts the writes of an undo, which the leader has checked. Each entity is written once. */
export async function stepsOfUndo(
  client: ApiClient,
  writes: readonly PendingWrite[],
  signal: AbortSignal,
): Promise<Pick<StageInput, 'steps' | 'before' | 'after'>> {
  const before = (await readModel({ client, kinds: [], signal })).entities;
  const after = afterWrites(before, writes);
  const byKey = (model: readonly Entity[]) => new Map(model.map((entity) => [entityKey(entity), entity]));
  const [was, will] = [byKey(before), byKey(after)];
  const steps = writes.flatMap(({ type, kind, id, version }): Step[] => {
    const held = was.get(entityKey({ kind, id })) ?? null;
    const entity = will.get(entityKey({ kind, id })) ?? held;
    return entity === null ? [] : [{ type, kind, entity, before: held, fields: fieldChanges(held, entity), version }];
  });
  return { steps, before, after };
}
