/**
 * Answers `routers.rejections`: which entities the routers reject, and which undo would end that. An undo is suggested
 * only for the change that caused the rejection, and it never reaches beyond the rejected entity.
 */

import { hasRunBefore } from '../../../messaging/rules/rollout/programs.js';
import { isRevertId } from '../../../messaging/wire/identifiers.js';
import { nextOfConfig } from '../../../messaging/wire/kinds/config.js';
import { entityKey } from '../../../messaging/wire/model/entity-key.js';
import { isSamePosition } from '../../../messaging/wire/position.js';
import {
  type Rejection,
  type Rejections,
  rolloutListedMax,
  type SuggestedUndo,
} from '../../../messaging/wire/schemas/rollout.js';
import { requireMeta } from '../../member/callers/requests.js';
import { type ChangeRow, commandIdOf, type ModelStore, positionOfRow, unfinishedRollouts } from '../../model/index.js';
import { type Progress, serviceLimits } from '../fleet/routers/index.js';
import { changesBack, changesOf, firstOf } from './past-changes.js';

/** The last change of an entity, and whether its command made other changes. */
export interface LastChange {
  readonly row: ChangeRow;
  readonly hasOthers: boolean;
  /** The row of the command's last write. */
  readonly lastIndex: number;
}

interface Rejecting {
  readonly router: string;
  readonly rejection: Rejection;
}

const undoneAs = { created: 'deleted', updated: 'updated', deleted: 'created' } as const;

export async function listRejections(
  model: ModelStore,
  routers: readonly Progress[],
  lastChange: (rejection: Rejection) => Promise<LastChange | undefined>,
): Promise<Rejections> {
  const reporting = routers.filter(({ presence, applied }) => presence === 'online' && applied !== undefined);
  const all = reporting.flatMap(
    ({ id, applied }) => applied?.rejected.map((rejection) => ({ router: id, rejection })) ?? [],
  );
  const proven = new Set(largestGroups(all).flatMap((group) => (isProven(model, group, reporting) ? group : [])));
  const byRouter = Map.groupBy(
    all.filter((each) => !proven.has(each)),
    ({ router }) => router,
  );
  // An agent that renders several configs together rejects all that have changed, for one reason.
  const otherSuspects = ({ router, rejection }: Rejecting): readonly Rejection[] =>
    (byRouter.get(router) ?? [])
      .map((each) => each.rejection)
      .filter((other) => other !== rejection && other.kind === 'config' && other.reason === rejection.reason);
  const isFirstSuspect = (each: Rejecting): boolean =>
    otherSuspects(each).every(({ position }) => (position?.index ?? 0) >= (each.rejection.position?.index ?? 0));
  const groups = largestGroups(all.filter((each) => !proven.has(each) || otherSuspects(each).length === 0));
  const entities: Rejections['entities'] = [];
  for (const group of groups) {
    const first = group.find(({ rejection }) => rejection.final === true) ?? group[0];
    if (first === undefined) continue;
    const last = await lastChange(first.rejection);
    const isSafe =
      last !== undefined &&
      group.some(isFirstSuspect) &&
      isCause(model, last.row, group, reporting) &&
      isHarmless(model, last.row);
    const undo = isSafe ? undoOf(model, last) : undefined;
    const change = undo?.only === false ? undo.change : null;
    const { router, rejection } = first;
    const final = rejection.final === true && { final: true };
    entities.push({ ...described(model, rejection), ...final, routers: group.length, router, change, undo });
  }
  return { routers: new Set(all.map(({ router }) => router)).size, entities };
}

function largestGroups(all: readonly Rejecting[]): readonly (readonly Rejecting[])[] {
  const groups = [...Map.groupBy(all, ({ rejection }) => entityKey(rejection)).values()];
  return groups.sort((a, b) => b.length - a.length).slice(0, rolloutListedMax);
}

export function described(model: Pick<ModelStore, 'get'>, { kind, id, reason, reverted, unverified }: Rejection) {
  return {
    kind,
    id,
    name: model.get(kind, id)?.name ?? id,
    reason,
    ...(reverted === true && { reverted }),
    ...(unverified === true && { unverified }),
  };
}

export async function lastChangeOf(model: ModelStore, { kind, id }: Rejection): Promise<LastChange | undefined> {
  const row = await firstOf(changesOf(model, kind, id));
  if (row === undefined) return undefined;
  const command = commandIdOf(row);
  for await (const other of changesBack(model, { requestText: command }))
    if (other.index !== row.index && commandIdOf(other) === command)
      return { row, hasOthers: true, lastIndex: Math.max(other.index, row.index) };
  return { row, hasOthers: false, lastIndex: row.index };
}

function isCause(
  model: ModelStore,
  row: ChangeRow,
  group: readonly Rejecting[],
  reporting: readonly Progress[],
): boolean {
  const { entity, type, replaced } = row;
  // A change of a config's tags brings the same data to the routers again, so undoing it would not help.
  if (entity.kind === 'config' && type === 'updated' && replaced?.spec === undefined) return false;
  const written = positionOfRow(requireMeta(model), row.index);
  // An undo would not help a router that has not applied the previous version either, or that has already run this version.
  const current = group.filter(
    ({ rejection }) =>
      rejection.version === entity.version && rejection.sinceVersion === undefined && !hasRunBefore(rejection),
  );
  if (current.some(({ rejection: { position } }) => position !== undefined && isSamePosition(position, written)))
    return true;
  // The routers started with the entity, or were given it later, so its last change may be old and unrelated. The
  // update of a config counts as the cause only if no router has accepted it.
  if (entity.kind !== 'config' || type !== 'updated' || current.length === 0) return false;
  return !isAccepted(model, entity, group, reporting);
}

/** Whether the rejected entity is a config whose data other routers run. Those outside a stage run its old data. */
function isProven(model: ModelStore, group: readonly Rejecting[], reporting: readonly Progress[]): boolean {
  const { kind, id = '' } = group[0]?.rejection ?? {};
  const config = kind === 'config' ? model.get(kind, id) : undefined;
  return config != null && nextOfConfig(config) === undefined && isAccepted(model, config, group, reporting);
}

function isAccepted(
  model: ModelStore,
  entity: ChangeRow['entity'],
  group: readonly Rejecting[],
  reporting: readonly Progress[],
): boolean {
  const rejecting = new Set(group.map(({ router }) => router));
  const accepting = new Set(reporting.map(({ id }) => id).filter((id) => !rejecting.has(id)));
  const users = model.referrers(entity.kind, entity.id, serviceLimits.routersMax);
  return users.some(({ kind, id }) => (kind === 'router' ? accepting.has(id) : accepting.size > 0));
}

function isHarmless(model: ModelStore, row: ChangeRow): boolean {
  const {
    type,
    entity: { kind, id },
  } = row;
  const command = commandIdOf(row);
  // Undoing an automatic revert would bring the failed change back, and an unfinished rollout can only be aborted.
  if (isRevertId(command) || unfinishedRollouts(model).some(({ id }) => id === command)) return false;
  // Undoing a creation deletes the entity. That would cut a router off, and is refused for an entity that is in use.
  return type !== 'created' || (kind !== 'router' && model.referrers(kind, id, 1).length === 0);
}

function undoOf(model: ModelStore, { row, hasOthers, lastIndex }: LastChange): SuggestedUndo {
  const at = (index: number) => positionOfRow(requireMeta(model), index);
  return {
    change: at(row.index),
    ...(hasOthers && ['config', 'router'].includes(row.entity.kind) && { command: at(lastIndex) }),
    only: hasOthers,
    effect: undoneAs[row.type],
  };
}
