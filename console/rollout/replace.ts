/** Prepares an `apply` that takes the place of a stalled rollout, as a new revision does in Kubernetes. Pure. */
import { nextOfConfig, withoutNext } from '../../messaging/wire/kinds/config.js';
import { entityKey } from '../../messaging/wire/model/entity-key.js';
import type { Entity } from '../../messaging/wire/schemas/model.js';
import type { Step } from '../model-files/apply/apply-plan.js';
import { fieldChanges } from '../presentation/field-changes.js';
import type { Change } from './edit-plan.js';
import type { UnfinishedRollout } from './start.js';

/**
 * Returns the change with its replacement, or null if the rollout has not stalled, or has entities that the files lack.
 * @param change planned without the staged data that `held` has
 * @param subjects the entities that the files name or prune
 */
export function replacing(
  { rollout, details, stalled }: UnfinishedRollout,
  change: Change,
  held: readonly Entity[],
  subjects: readonly Pick<Entity, 'kind' | 'id'>[],
): Change | null {
  const [locked, named] = [new Set(details.entities), new Set(subjects.map(entityKey))];
  const entities = held.filter((entity) => locked.has(entityKey(entity)));
  if (stalled === undefined || rollout.input === change.input) return null;
  if (!entities.every((entity) => named.has(entityKey(entity)))) return null;
  const staged = entities.filter((entity) => entity.kind === 'config' && nextOfConfig(entity) !== undefined);
  const steps = staged.reduce(withStagedDataEnded, change.steps);
  if (steps.length === 0) return null;
  const holders = [...new Set(staged.flatMap((config) => nextOfConfig(config)?.routers ?? []))];
  const reached = details.stages.slice(0, rollout.stage).flat();
  return { ...change, steps, replacement: { replaces: rollout.id, reached, holders, failures: stalled.failures } };
}

/** If the files have the stable data of a config, that is still a change for the routers with its staged data. */
function withStagedDataEnded(steps: readonly Step[], config: Entity): readonly Step[] {
  const own = steps.findLast(({ entity }) => entityKey(entity) === entityKey(config));
  if (own?.type === 'deleted' || own?.fields.some(({ field }) => field === 'spec.data')) return steps;
  const [from, entity] = [own?.before ?? config, own?.entity ?? withoutNext(config)];
  const before = { ...from, spec: { ...config.spec, data: nextOfConfig(config)?.data } };
  const step: Step = {
    type: 'updated',
    kind: 'config',
    version: config.version,
    ...own,
    entity,
    before,
    fields: fieldChanges(before, entity),
  };
  return own === undefined ? [step, ...steps] : steps.with(steps.indexOf(own), step);
}

export function replacementNotice({ rollout }: UnfinishedRollout): string {
  const cause = rollout.halted === undefined ? 'has had no driver for a minute' : 'stands still';
  return `this replaces the rollout of ${rollout.title} by ${rollout.startedBy}, which ${cause}; its routers go first, and keep its data until they get that of the files`;
}
