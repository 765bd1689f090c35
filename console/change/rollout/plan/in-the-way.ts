/** Finds the unfinished rollout that conflicts with a change, by the same rules as the leader. Pure. */

import { patchBetween } from '../../../../messaging/rules/model/patch.js';
import { type FootprintModel, footprintOf, overlapOf } from '../../../../messaging/rules/rollout/overlap.js';
import { overlapError, tooManyRolloutsError } from '../../../../messaging/rules/rollout/report-verdict.js';
import type { PendingWrite } from '../../../../messaging/rules/rollout-policy/pending-writes.js';
import type { QuorateError } from '../../../../messaging/wire/errors.js';
import { configIdsOf } from '../../../../messaging/wire/kinds/config.js';
import { changedConfigsBetween } from '../../../../messaging/wire/model/changed-configs.js';
import { entityKey } from '../../../../messaging/wire/model/entity-key.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import type { RouterView } from '../../../../messaging/wire/schemas/router.js';
import { unfinishedMax } from '../../../../messaging/wire/schemas/stages.js';
import type { Step } from '../../reconcile/step.js';
import type { UnfinishedRollout } from '../drive/unfinished.js';
import { fleetOf } from './split-stages.js';

interface Change {
  readonly steps: readonly Step[];
  readonly before: readonly Entity[];
}

/** The write of a step in a rollout. */
export function plannedWriteOf({ type, kind, entity, before, version }: Step): PendingWrite {
  const { id, name, tags, spec } = entity;
  const patch = before === null ? { name, tags, spec } : patchBetween(before, entity);
  const isAssignment = kind === 'router' && before !== null && patch.spec?.['configs'] !== undefined;
  return {
    type,
    kind,
    id,
    version,
    patch,
    ...(isAssignment && { changedConfigs: changedConfigsBetween(before, entity) }),
  };
}

/** Whether the step changes only a router's window. Such a step is written before the data, and no rollout locks it. */
export const changesWindowOnly = ({ type, fields }: Step): boolean =>
  type === 'updated' && fields.length > 0 && fields.every(({ field }) => field === 'spec.window');

function modelOf(entities: readonly Entity[]): FootprintModel {
  const byKey = new Map(entities.map((each) => [entityKey(each), each]));
  const uses = entities.flatMap((each) =>
    each.kind === 'router' ? configIdsOf(each).map((config) => ({ config, id: each.id })) : [],
  );
  const users = Map.groupBy(uses, ({ config }) => config);
  return {
    get: (kind, id) => byKey.get(entityKey({ kind, id })),
    usersOf: (config) => users.get(config)?.map(({ id }) => id) ?? [],
  };
}

/** Describes an entity that the steps write and the rollout has locked; undefined if there is none. */
export function lockConflict(unfinished: UnfinishedRollout, { steps, before }: Change): string | undefined {
  const keys = new Set(unfinished.details.entities);
  const own = steps
    .filter(({ entity }) => keys.has(entityKey(entity)))
    .filter((step) => !changesWindowOnly(step))
    .map(plannedWriteOf);
  if (own.length === 0) return undefined;
  const model = modelOf(before);
  const mine = { ...footprintOf(own, model), referenced: new Set<string>(), needed: new Set<string>() };
  return overlapOf(
    mine,
    { ...footprintOf(unfinished.writes, model), referenced: new Set(), needed: new Set() },
    () => undefined,
  );
}

/** Returns the error if the steps conflict with a rollout's locks, which forbids the write even without stages. */
export function lockRefusal(rollouts: readonly UnfinishedRollout[], change: Change): QuorateError | null {
  // The configs that the steps assign. A router's first config is exempt, so that it never waits for a rollout.
  const added = change.steps.flatMap(({ kind, before, entity }) => {
    const had = configIdsOf(before ?? { spec: {} });
    return kind === 'router' && had.length === 0 ? [] : configIdsOf(entity).filter((id) => !had.includes(id));
  });
  for (const unfinished of rollouts) {
    const unstable = new Set(
      unfinished.writes.flatMap(({ kind, id, shared }) => (kind === 'config' && !shared ? id : [])),
    );
    const config = added.find((id) => unstable.has(id));
    const shared = lockConflict(unfinished, change) ?? (config && `the config ${config}`);
    if (shared !== undefined) return overlapError(unfinished.rollout, shared);
  }
  return null;
}

/** Names an entity or a program that a rollout of the steps would share with this one. */
export function sharedPart(unfinished: UnfinishedRollout, { steps, before }: Change, routers: readonly RouterView[]) {
  const model = modelOf(before);
  return overlapOf(
    footprintOf(steps.map(plannedWriteOf), model),
    footprintOf(unfinished.writes, model),
    fleetOf(routers).appliedOf,
  );
}

/** Returns the error if the unfinished rollouts prevent the start of a rollout for these steps. */
export function startRefusal(
  rollouts: readonly UnfinishedRollout[],
  change: Change,
  routers: readonly RouterView[],
): QuorateError | null {
  for (const unfinished of rollouts) {
    const shared = sharedPart(unfinished, change, routers);
    if (shared !== undefined) return overlapError(unfinished.rollout, shared);
  }
  return rollouts.length >= unfinishedMax ? tooManyRolloutsError() : null;
}
