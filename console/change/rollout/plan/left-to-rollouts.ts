/** Compares files with the unfinished rollouts, and removes from the plan the changes that a rollout already delivers. Pure. */

import { isSameContent } from '../../../../messaging/contents/compare.js';
import { patched } from '../../../../messaging/rules/model/patch.js';
import { referencesOf } from '../../../../messaging/rules/model/rules.js';
import { afterWrites } from '../../../../messaging/rules/rollout-policy/pending-writes.js';
import { configIdsOf, withoutStagedData } from '../../../../messaging/wire/kinds/config.js';
import { partOf, patchFor } from '../../../../messaging/wire/model/changed-configs.js';
import { entityKey } from '../../../../messaging/wire/model/entity-key.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import { fieldChanges } from '../../../presentation/field-changes.js';
import { plural } from '../../../presentation/format.js';
import type { ApplyPlan } from '../../reconcile/apply-plan.js';
import type { Step } from '../../reconcile/step.js';
import type { UnfinishedRollout } from '../drive/unfinished.js';
import { changesWindowOnly } from './in-the-way.js';

/** What the files ask for. Entities are named `KIND/ID`. */
export interface WantedModel {
  readonly held: readonly Entity[];
  readonly after: readonly Entity[];
  /** The entities that the files name or prune. */
  readonly described: ReadonlySet<string>;
  /** Set with `--only`. The files then describe only a router's references to the configs that this function accepts. */
  readonly isOwnConfig?: ((id: string) => boolean) | undefined;
}

export interface RolloutComparison {
  readonly unfinished: UnfinishedRollout;
  /**
   * The entities to which the rollout gives the same values as the files. For a router, this may cover only some config
   * references.
   */
  readonly delivered: ReadonlyMap<string, readonly string[] | 'whole'>;
  /** The routers whose windows the rollout writes. The windows of other routers are not compared. */
  readonly windows: ReadonlySet<string>;
  /** The entities to which the files give other values than the rollout does. */
  readonly contradicted: readonly string[];
  /** Whether the files describe everything that the rollout writes, so that they can replace the rollout. */
  readonly isCovered: boolean;
}

const byKey = (entities: readonly Entity[]) => new Map(entities.map((each) => [entityKey(each), each]));

/** Compares the files with one rollout. A rollout that is being undone, or whose plan is unknown, delivers nothing. */
export function compareWithRollout(
  unfinished: UnfinishedRollout,
  { held, after, described, isOwnConfig }: WantedModel,
): RolloutComparison {
  const { rollout, details, writes } = unfinished;
  const keys = new Set(details.entities);
  const locked = (model: readonly Entity[]) => model.filter((each) => keys.has(entityKey(each))).map(withoutStagedData);
  const [now, wanted, target] = [locked(held), locked(after), afterWrites(locked(held), writes)].map(byKey);
  const writesOf = Map.groupBy(writes, entityKey);
  const windows = new Set(
    writes.flatMap((write) =>
      write.type === 'created' || write.patch.spec?.['window'] !== undefined ? entityKey(write) : [],
    ),
  );
  const delivered = new Map<string, readonly string[] | 'whole'>();
  const contradicted: string[] = [];
  let isCovered = true;
  for (const key of keys) {
    const own = writesOf.get(key) ?? [];
    const part = own.length === 1 && own[0] ? partOf(own[0]) : undefined;
    const isScoped = isOwnConfig !== undefined && key.startsWith('router/') && own.length > 0;
    const ids = isScoped ? own.flatMap(({ changedConfigs = [] }) => changedConfigs).filter(isOwnConfig) : part;
    if (now?.has(key) && (!described.has(key) || ids?.length !== part?.length)) isCovered = false;
    if (!described.has(key) || ids?.length === 0) continue;
    const isKnown = rollout.state === 'running' && own.length > 0;
    if (isKnown && isSame(wanted?.get(key), target?.get(key), ids, windows.has(key)))
      delivered.set(key, ids ?? 'whole');
    else contradicted.push(key);
  }
  return { unfinished, delivered, windows, contradicted, isCovered };
}

function isSame(
  one: Entity | undefined,
  other: Entity | undefined,
  references: readonly string[] | undefined,
  hasWindow: boolean,
): boolean {
  if (one === undefined || other === undefined) return one === other;
  if (references) return references.every((id) => configIdsOf(one).includes(id) === configIdsOf(other).includes(id));
  const contentOf = ({ name, tags, spec }: Entity) => ({
    name,
    tags,
    spec: { ...spec, ...(!hasWindow && { window: null }), configs: configIdsOf({ spec }).toSorted() },
  });
  return isSameContent(contentOf(one), contentOf(other));
}

/**
 * Removes from the plan the changes that these rollouts deliver. A deletion is postponed if the entity is still referenced
 * until a rollout completes.
 * @param aborted the comparisons with the rollouts that an override has aborted. Their changes are removed too, except for a
 * new entity to which the remaining steps refer.
 */
export function withoutDelivered(
  plan: ApplyPlan,
  before: readonly Entity[],
  comparisons: readonly RolloutComparison[],
  aborted: readonly RolloutComparison[] = [],
): ApplyPlan {
  const deliveries = Map.groupBy(
    [...comparisons, ...aborted].flatMap(({ delivered }) => [...delivered]),
    ([key]) => key,
  );
  if (!plan.writes.some(({ entity }) => deliveries.has(entityKey(entity)))) return plan;
  const rest = new Map(
    plan.writes.map((step) => {
      const key = entityKey(step.entity);
      const isOwn = changesWindowOnly(step) && ![...comparisons, ...aborted].some(({ windows }) => windows.has(key));
      return [step, isOwn ? step : undeliveredPartOf(step, deliveries.get(key) ?? [])];
    }),
  );
  const model = byKey(before);
  for (const step of rest.values()) if (step && step.type !== 'deleted') model.set(entityKey(step.entity), step.entity);
  const referencesIn = (entities: Iterable<Entity>) =>
    new Set([...entities].flatMap(({ kind, spec }) => referencesOf(kind, spec).map(entityKey)));
  // Entities are created after those that they refer to, and deleted before them.
  const needed = referencesIn(model.values());
  for (const step of plan.writes.toReversed()) {
    const key = entityKey(step.entity);
    if (step.type !== 'created' || !needed.has(key) || !aborted.some(({ delivered }) => delivered.has(key))) continue;
    rest.set(step, step);
    model.set(key, step.entity);
    for (const each of referencesIn([step.entity])) needed.add(each);
  }
  const deletions = plan.writes.filter((step) => rest.get(step)?.type === 'deleted');
  for (const { entity } of deletions) model.delete(entityKey(entity));
  const used = referencesIn(model.values());
  const notes = [...plan.notes];
  for (const step of deletions) {
    if (!used.has(entityKey(step.entity))) continue;
    rest.set(step, undefined);
    model.set(entityKey(step.entity), step.entity);
    for (const each of referencesIn([step.entity])) used.add(each);
    notes.push(
      `the ${step.kind} ${step.entity.name} is still in use, and is deleted by an \`apply\` after the rollout`,
    );
  }
  const [steps = [], writes = []] = [plan.steps, plan.writes].map((all) => all.flatMap((step) => rest.get(step) ?? []));
  return { ...plan, steps, writes, notes, after: [...model.values()] };
}

function undeliveredPartOf(
  step: Step,
  deliveries: readonly (readonly [string, readonly string[] | 'whole'])[],
): Step | undefined {
  const parts = deliveries.map(([, part]) => part);
  if (parts.length === 0) return step;
  if (parts.includes('whole') || step.before === null) return undefined;
  const kept = { patch: { spec: { configs: step.before.spec['configs'] ?? null } }, changedConfigs: parts.flat() };
  const entity = { ...step.entity, ...patched(step.entity, patchFor(step.entity, kept)) };
  const fields = fieldChanges(step.before, entity);
  return fields.length === 0 ? undefined : { ...step, entity, fields };
}

/** Warns that files which match the model now will differ from it when the rollout completes. For commands that only compare. */
export function stillChangingWarning({
  unfinished: { rollout },
  contradicted: [first, ...others],
}: RolloutComparison): string[] {
  if (first === undefined) return [];
  const more = others.length === 0 ? '' : ` and ${plural(others.length, 'other entity')}`;
  return [
    `the unfinished rollout of ${rollout.title} by ${rollout.startedBy} is still changing the ${first.replace('/', ' ')}${more} of these files`,
  ];
}
