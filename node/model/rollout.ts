/**
 * The state machine's side of a staged rollout. It stores the records and the plans, locks their entities, and decides
 * which writes conflict with them. The leader judges whether two rollouts share a program, because only it has the reports.
 */

import { readFile, verifiedBlocks } from '../../messaging/contents/read.js';
import { outlineOf, type PlanOutline } from '../../messaging/contents/stored-plan.js';
import { keyTags, retiredTag, revokedTag } from '../../messaging/rules/registers/revocation.js';
import { revertIdOf } from '../../messaging/wire/identifiers.js';
import { configIdsOf } from '../../messaging/wire/kinds/config.js';
import { changedConfigsBetween, setsOnly } from '../../messaging/wire/model/changed-configs.js';
import { entityKey } from '../../messaging/wire/model/entity-key.js';
import type { Entity } from '../../messaging/wire/schemas/model.js';
import {
  type FailedChange,
  isUnfinished,
  type PlannedWrite,
  type RolloutPlan,
  type StagedRollout,
  type StoredPlan,
  unfinishedMax,
} from '../../messaging/wire/schemas/stages.js';
import { type EntityCommand, type RolloutPutCommand, subjectOf } from './commands.js';
import { setHold } from './content-holds.js';
import { isGateRaised } from './gates.js';
import type { ModelStore } from './store.js';

/**
 * The key for buckets that have a single record. In the buckets `rollout` and `rolloutPlan`, this key holds the rollout that
 * ended last, or a rollout that started before the gate `parallel-rollouts`. All other rollouts are keyed by their ids.
 */
export const rolloutKey = 'current';

export interface RolloutRefusal {
  readonly code: 'rollout-running' | 'version-mismatch' | 'invalid-entity' | 'contents-missing';
  readonly message: string;
}

type Records = Pick<ModelStore, 'record' | 'records'>;

/** Oldest first. */
export function unfinishedRollouts(store: Pick<ModelStore, 'records'>): readonly StagedRollout[] {
  return store
    .records('rollout')
    .map(({ value }) => value)
    .filter(isUnfinished)
    .sort((one, other) => one.startedAt - other.startedAt);
}

/** Newest first. */
export function endedRollouts(store: Records): readonly StagedRollout[] {
  const held = store.record('rollout', rolloutKey);
  const listed = store.record('endedRollouts', rolloutKey) ?? [];
  return held && !isUnfinished(held) ? [held, ...listed.filter(({ id }) => id !== held.id)] : listed;
}

export function rolloutWithId(store: Records, id: string): StagedRollout | undefined {
  const found = store.record('rollout', id) ?? store.record('rollout', rolloutKey);
  return found?.id === id ? found : store.record('endedRollouts', rolloutKey)?.find((each) => each.id === id);
}

export function storedPlanOf(store: Records, id: string): RolloutPlan | StoredPlan | undefined {
  return store.record('rolloutPlan', keyOf(store, id));
}

export function failedChanges(store: Records): FailedChange[] | undefined {
  return store.record('failedChanges', rolloutKey)?.slice() ?? store.record('rollout', rolloutKey)?.failures;
}

function keyOf(store: Records, id: string): string {
  return store.record('rollout', id) === undefined && store.record('rollout', rolloutKey)?.id === id ? rolloutKey : id;
}

/**
 * The id that a write must carry to count as the rollout's own. It changes when the undo begins, so a delayed write of
 * a stage cannot follow the undo.
 */
export function writerOf({ id, state }: StagedRollout): string {
  return state === 'undoing' ? revertIdOf(id) : id;
}

/** Starts a rollout, or writes the next revision of its record. */
export function putRollout(store: ModelStore, { rollout, plan }: RolloutPutCommand): RolloutRefusal | undefined {
  if (plan !== null) return rolloutWithId(store, rollout.id) ? undefined : startRollout(store, rollout, plan);
  const key = keyOf(store, rollout.id);
  if (store.record('rollout', key)?.revision !== rollout.revision - 1)
    return { code: 'version-mismatch', message: `the rollout of ${rollout.title} was changed in the meantime` };
  if (isUnfinished(rollout)) return void store.putRecord('rollout', key, rollout);
  remove(store, rollout);
  const last = store.record('rollout', rolloutKey);
  if (last === undefined || !isUnfinished(last)) store.putRecord('rollout', rolloutKey, rollout);
  if (!isGateRaised(store, 'parallel-rollouts')) return undefined;
  const earlier = store.record('endedRollouts', rolloutKey) ?? [];
  store.putRecord('endedRollouts', rolloutKey, [rollout, ...earlier].slice(0, unfinishedMax));
  store.putRecord('failedChanges', rolloutKey, rollout.failures ?? []);
  return undefined;
}

function startRollout(
  store: ModelStore,
  rollout: StagedRollout,
  plan: RolloutPlan | StoredPlan,
): RolloutRefusal | undefined {
  const isParallel = isGateRaised(store, 'parallel-rollouts');
  const { others = [], replaced = [] } = Object.groupBy(unfinishedRollouts(store), (each) =>
    replaces(rollout, each) ? 'replaced' : 'others',
  );
  const outdated = others.find(({ id }) => id === rollout.replaced?.id);
  const blocking = outdated ?? others[isParallel ? unfinishedMax - 1 : 0];
  if (blocking !== undefined)
    return {
      code: 'rollout-running',
      message: `the rollout of ${blocking.title} by ${blocking.startedBy} is unfinished`,
    };
  const outline = 'contents' in plan ? storedOutline(store, plan.contents) : outlineOf(plan);
  const roots = [...(outline?.pieces ?? []), ...(outline?.roots ?? []), ...('contents' in plan ? [plan.contents] : [])];
  if (outline === undefined || (isGateRaised(store, 'contents') && roots.some((root) => !store.contents.row(root))))
    return {
      code: 'contents-missing',
      message: `files of the rollout of ${rollout.title} are not stored in this cluster`,
    };
  const writes = Map.groupBy(outline.writes, entityKey);
  const partIn = ([first, second]: PlanOutline['writes']) => (second ? null : (first?.changedConfigs ?? null));
  for (const [key, own] of writes) {
    const [first] = own;
    if (first === undefined) continue;
    const holder = others.length > 0 && blockingRollout(store, others, key, partIn(own));
    if (holder) return lockedBy(holder, first);
    if (!isCurrent(store, first))
      return {
        code: 'version-mismatch',
        message: `the ${first.kind} ${first.id} was changed after the rollout was planned`,
      };
  }
  setHold(store.contents, { holder: 'rollout', id: rollout.id, roots });
  for (const each of replaced) remove(store, each);
  for (const [key, own] of writes) {
    const holders = isParallel && { ...store.record('rolloutLock', key)?.holders, [rollout.id]: partIn(own) };
    store.putRecord('rolloutLock', key, { shared: own.some(({ shared }) => shared), ...(holders && { holders }) });
  }
  store.putRecord('rolloutPlan', isParallel ? rollout.id : rolloutKey, plan);
  store.putRecord('rollout', isParallel ? rollout.id : rolloutKey, rollout);
  if (isParallel) store.putRecord('failedChanges', rolloutKey, rollout.failures ?? []);
  return undefined;
}

/** The leader sets `replaced` only behind the gate `rollout-replacement`. */
export function replaces({ replaced }: StagedRollout, { id, revision }: StagedRollout): boolean {
  return replaced?.id === id && replaced.revision === revision;
}

function remove(store: ModelStore, { id }: StagedRollout): void {
  const own = keyOf(store, id);
  store.deleteRecord('rollout', own);
  store.deleteRecord('rolloutPlan', own);
  for (const { key, value } of store.records('rolloutLock')) {
    if (value.holders ? !Object.hasOwn(value.holders, id) : own !== rolloutKey) continue;
    const { [id]: _released, ...holders } = value.holders ?? {};
    if (Object.keys(holders).length === 0) store.deleteRecord('rolloutLock', key);
    else store.putRecord('rolloutLock', key, { ...value, holders });
  }
}

/**
 * Returns the rollout whose lock blocks a write of the entity `key`.
 * @param part the references that the write changes, or null if it changes anything else
 */
function blockingRollout(
  store: Pick<ModelStore, 'record'>,
  rollouts: readonly StagedRollout[],
  key: string,
  part: readonly string[] | null,
): StagedRollout | undefined {
  const lock = store.record('rolloutLock', key);
  if (lock === undefined) return undefined;
  const holders = lock.holders ?? { [store.record('rollout', rolloutKey)?.id ?? '']: null };
  return rollouts.find(({ id }) => {
    const held = holders[id];
    return held !== undefined && (held === null || part === null || held.some((config) => part.includes(config)));
  });
}

const lockedBy = ({ startedBy }: StagedRollout, { kind, id }: Pick<Entity, 'kind' | 'id'>): RolloutRefusal => ({
  code: 'rollout-running',
  message: `the ${kind} ${id} is part of an unfinished rollout by ${startedBy}`,
});

/** Reads the outline of a stored plan, which the leader has already validated. Undefined if it has been freed since. */
function storedOutline({ contents }: ModelStore, root: string): PlanOutline | undefined {
  const blocks = verifiedBlocks((hash) => contents.packed(hash));
  return contents.row(root) && JSON.parse(readFile(blocks, root).toString());
}

function isCurrent(store: ModelStore, { kind, id, version }: Pick<PlannedWrite, 'kind' | 'id' | 'version'>): boolean {
  return store.get(kind, id)?.version === version;
}

/** Returns the refusal of a write that conflicts with an unfinished rollout, or that belongs to one that has ended. */
export function rolloutConflict(
  store: Pick<ModelStore, 'record' | 'get'>,
  rollouts: readonly StagedRollout[],
  command: EntityCommand,
): RolloutRefusal | undefined {
  const subject = subjectOf(command);
  if (command.rollout !== undefined) {
    if (rollouts.some((each) => writerOf(each) === command.rollout)) return undefined;
    return { code: 'version-mismatch', message: 'the rollout was ended in the meantime' };
  }
  // Only the undo of a single write of a past rollout can set this field. No command would ever remove it again.
  if (subject.kind === 'config' && subject.spec?.['next'] != null)
    return {
      code: 'invalid-entity',
      message: `the config ${subject.id} cannot return to the middle of a rollout; undo the whole rollout instead`,
    };
  if (rollouts.length === 0 || changesKeys(command) || changesWindowOnly(command)) return undefined;
  const held = store.get(subject.kind, subject.id);
  const [had, wanted] = [held ?? { spec: {} }, { spec: subject.spec ?? {} }];
  const isPart = command.type === 'update' && setsOnly(command.patch, 'configs');
  const own = blockingRollout(store, rollouts, entityKey(subject), isPart ? changedConfigsBetween(had, wanted) : null);
  // A new reference to a config without stable data would give the change to a router outside the stages.
  const spread = configIdsOf(wanted)
    .filter((id) => !configIdsOf(had).includes(id))
    .map((id) => ({ kind: 'config', id }))
    .find((config) => store.record('rolloutLock', entityKey(config))?.shared === false);
  const holder = own ?? (spread && blockingRollout(store, rollouts, entityKey(spread), null));
  if (holder === undefined) return undefined;
  const isFirstConfig = own === undefined && configIdsOf(had).length === 0;
  const cannotWait = subject.kind === 'router' && (isFirstConfig || retires(command, held));
  if (cannotWait && isGateRaised(store, 'rollout-policy')) return undefined;
  return lockedBy(holder, own === undefined && spread ? spread : subject);
}

/** The enrolment and the revocation of a router must never wait for a rollout. */
function changesKeys(command: EntityCommand): boolean {
  if (command.type !== 'update' || command.kind !== 'router') return false;
  return Object.keys(command.patch.tags ?? {}).some((tag) => keyTags.includes(tag));
}

function changesWindowOnly(command: EntityCommand): boolean {
  return command.type === 'update' && command.patch.spec?.['window'] !== undefined && setsOnly(command.patch, 'window');
}

function retires(command: EntityCommand, held: Entity | undefined): boolean {
  // A router without an entity is revoked by creating a disabled one.
  if (command.type === 'create') return command.tags[revokedTag] !== undefined && command.spec['disabled'] === true;
  if (command.type === 'delete') return held?.tags[retiredTag] !== undefined;
  return command.type === 'update' && command.patch.spec === undefined && command.patch.tags?.[retiredTag] != null;
}
