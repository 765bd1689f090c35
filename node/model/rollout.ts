/**
 * The state machine's side of a staged rollout. It stores the record and the plan, allows one unfinished rollout at a
 * time, and decides which writes conflict with it.
 */

import { readFile, verifiedBlocks } from '../../messaging/contents/read.js';
import { outlineOf, type PlanOutline } from '../../messaging/contents/stored-plan.js';
import { keyTags, retiredTag, revokedTag } from '../../messaging/rules/registers/revocation.js';
import { revertIdOf } from '../../messaging/wire/identifiers.js';
import { configIdsOf } from '../../messaging/wire/kinds/config.js';
import { entityKey } from '../../messaging/wire/model/entity-key.js';
import type { Entity } from '../../messaging/wire/schemas/model.js';
import { isUnfinished, type PlannedWrite, type StagedRollout } from '../../messaging/wire/schemas/stages.js';
import { type EntityCommand, type RolloutPutCommand, subjectOf } from './commands.js';
import { setHold } from './content-holds.js';
import { isGateRaised } from './gates.js';
import type { ModelStore } from './store.js';

/** The only key of the buckets `rollout` and `rolloutPlan`. */
export const rolloutKey = 'current';

export interface RolloutRefusal {
  readonly code: 'rollout-running' | 'version-mismatch' | 'invalid-entity' | 'contents-missing';
  readonly message: string;
}

export function unfinishedRollout(store: Pick<ModelStore, 'record'>): StagedRollout | null {
  const rollout = store.record('rollout', rolloutKey);
  return rollout !== undefined && isUnfinished(rollout) ? rollout : null;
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
  const stored = store.record('rollout', rolloutKey);
  if (plan === null) {
    if (stored?.id !== rollout.id || stored.revision + 1 !== rollout.revision)
      return { code: 'version-mismatch', message: `the rollout of ${rollout.title} was changed in the meantime` };
  } else {
    if (stored?.id === rollout.id) return undefined;
    if (stored !== undefined && isUnfinished(stored) && !replaces(rollout, stored))
      return {
        code: 'rollout-running',
        message: `the rollout of ${stored.title} by ${stored.startedBy} is unfinished`,
      };
    const outline = 'contents' in plan ? storedOutline(store, plan.contents) : outlineOf(plan);
    const roots = [
      ...(outline?.pieces ?? []),
      ...(outline?.roots ?? []),
      ...('contents' in plan ? [plan.contents] : []),
    ];
    if (outline === undefined || (isGateRaised(store, 'contents') && roots.some((root) => !store.contents.row(root))))
      return {
        code: 'contents-missing',
        message: `files of the rollout of ${rollout.title} are not stored in this cluster`,
      };
    const writes = Map.groupBy(outline.writes, entityKey);
    const outdated = [...writes.values()].find(([first]) => first !== undefined && !isCurrent(store, first))?.[0];
    if (outdated !== undefined)
      return {
        code: 'version-mismatch',
        message: `the ${outdated.kind} ${outdated.id} was changed after the rollout was planned`,
      };
    setHold(store.contents, { holder: 'rollout', id: rollout.id, roots });
    unlock(store);
    store.putRecord('rolloutPlan', rolloutKey, plan);
    for (const [key, own] of writes) store.putRecord('rolloutLock', key, { shared: own.some(({ shared }) => shared) });
  }
  store.putRecord('rollout', rolloutKey, rollout);
  if (isUnfinished(rollout)) return undefined;
  store.deleteRecord('rolloutPlan', rolloutKey);
  unlock(store);
  return undefined;
}

/** The leader sets `replaced` only behind the gate `rollout-replacement`. */
export function replaces({ replaced }: StagedRollout, { id, revision }: StagedRollout): boolean {
  return replaced?.id === id && replaced.revision === revision;
}

function unlock(store: ModelStore): void {
  for (const { key } of store.records('rolloutLock')) store.deleteRecord('rolloutLock', key);
}

/** The leader has validated it. Undefined if it has been freed since. */
function storedOutline({ contents }: ModelStore, root: string): PlanOutline | undefined {
  const blocks = verifiedBlocks((hash) => contents.packed(hash));
  return contents.row(root) && JSON.parse(readFile(blocks, root).toString());
}

function isCurrent(store: ModelStore, { kind, id, version }: Pick<PlannedWrite, 'kind' | 'id' | 'version'>): boolean {
  return store.get(kind, id)?.version === version;
}

/** Returns the refusal of a write that conflicts with the unfinished rollout, or that belongs to one that has ended. */
export function rolloutConflict(
  store: Pick<ModelStore, 'record' | 'get'>,
  rollout: StagedRollout | null,
  command: EntityCommand,
): RolloutRefusal | undefined {
  const subject = subjectOf(command);
  if (command.rollout !== undefined) {
    if (rollout !== null && writerOf(rollout) === command.rollout) return undefined;
    return { code: 'version-mismatch', message: 'the rollout was ended in the meantime' };
  }
  // Only the undo of a single write of a past rollout can set this field. No command would ever remove it again.
  if (subject.kind === 'config' && subject.spec?.['next'] != null)
    return {
      code: 'invalid-entity',
      message: `the config ${subject.id} cannot return to the middle of a rollout; undo the whole rollout instead`,
    };
  if (rollout === null || changesKeys(command)) return undefined;
  // A new reference to a config without stable data would give the change to a router outside the stages.
  const spread = configIdsOf({ spec: subject.spec ?? {} })
    .filter((id) => !configIdsOf(store.get(subject.kind, subject.id) ?? { spec: {} }).includes(id))
    .map((id) => ({ kind: 'config', id }))
    .find((config) => store.record('rolloutLock', entityKey(config))?.shared === false);
  const locked = store.record('rolloutLock', entityKey(subject)) === undefined ? spread : subject;
  if (locked === undefined) return undefined;
  const held = store.get(subject.kind, subject.id);
  const isFirstConfig = locked === spread && configIdsOf(held ?? { spec: {} }).length === 0;
  const cannotWait = subject.kind === 'router' && (isFirstConfig || retires(command, held));
  if (cannotWait && isGateRaised(store, 'rollout-policy')) return undefined;
  return {
    code: 'rollout-running',
    message: `the ${locked.kind} ${locked.id} is part of an unfinished rollout by ${rollout.startedBy}`,
  };
}

/** The enrolment and the revocation of a router must never wait for a rollout. */
function changesKeys(command: EntityCommand): boolean {
  if (command.type !== 'update' || command.kind !== 'router') return false;
  return Object.keys(command.patch.tags ?? {}).some((tag) => keyTags.includes(tag));
}

function retires(command: EntityCommand, held: Entity | undefined): boolean {
  // A router without an entity is revoked by creating a disabled one.
  if (command.type === 'create') return command.tags[revokedTag] !== undefined && command.spec['disabled'] === true;
  if (command.type === 'delete') return held?.tags[retiredTag] !== undefined;
  return command.type === 'update' && command.patch.spec === undefined && command.patch.tags?.[retiredTag] != null;
}
