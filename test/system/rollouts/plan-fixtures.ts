/** Small fleets and their changes, for the planner of stages. */

import type { Step } from '../../../console/change/reconcile/step.js';
import type { UnfinishedRollout } from '../../../console/change/rollout/drive/unfinished.js';
import { plannedWriteOf } from '../../../console/change/rollout/plan/in-the-way.js';
import { fieldChanges } from '../../../console/presentation/field-changes.js';
import { entityKey } from '../../../messaging/wire/model/entity-key.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import type { RouterView } from '../../../messaging/wire/schemas/router.js';
import { firstStage } from '../../support/reports.js';
import { routerOf } from '../../ui/console/fixtures.js';

export const entity = (kind: string, id: string, spec: Entity['spec'], tags: Entity['tags'] = {}): Entity => ({
  ...{ kind, id, name: id, version: 1, createdAt: 0, updatedAt: 0 },
  ...{ tags, spec },
});
export const config = (id: string, port: number): Entity => entity('config', id, { type: 'web.v1', data: { port } });
export const router = (id: string, configs: readonly string[], site = 'prod'): Entity =>
  entity('router', id, { configs }, { site });

export const reporting = { position: null, rejected: [], rejectedCount: 0 };
export const able = (id: string, more: Partial<RouterView> = {}): RouterView =>
  routerOf(id, { applied: { ...reporting, configTypes: ['web.v1'] }, ...more });

export function changeOf(before: readonly Entity[], changed: readonly Entity[]) {
  const same = (one: Entity) => (other: Entity) => one.kind === other.kind && one.id === other.id;
  const steps = changed.map((after): Step => {
    const held = before.find(same(after)) ?? null;
    const fields = fieldChanges(held, after);
    return {
      type: held ? 'updated' : 'created',
      kind: after.kind,
      entity: after,
      before: held,
      fields,
      version: held?.version,
    };
  });
  const after = [...before.filter((each) => !changed.some(same(each))), ...changed];
  return { steps, before, after };
}

/** A running rollout of the change, as the commands read it. */
export function unfinishedOf(before: readonly Entity[], changed: readonly Entity[]): UnfinishedRollout {
  const writes = changeOf(before, changed).steps.map((step) => ({ ...plannedWriteOf(step), stage: 1 }));
  return {
    rollout: firstStage,
    progress: null,
    driven: true,
    writes,
    details: { stages: [], entities: writes.map(entityKey) },
  };
}
