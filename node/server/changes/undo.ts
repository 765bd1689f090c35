/**
 * Undoes the changes of one command. The undo consists of ordinary changes, which are first tried on an overlay of the
 * model. Each change has a request id that is derived from the id of the undo, so a retried undo continues where the
 * first attempt stopped, even on another leader.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { ModelOverlay } from '../../../messaging/rules/model/overlay.js';
import { type Likeness, likenessOfStep, mostUnusual } from '../../../messaging/rules/model/unusual-changes.js';
import type { PendingWrite } from '../../../messaging/rules/rollout-policy/pending-writes.js';
import { firstWithin, jsonBytes } from '../../../messaging/util/json-size.js';
import { isErrorCode, QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import { nthRequestId, parseApplyRequestId, revertIdOf, seriesOf } from '../../../messaging/wire/identifiers.js';
import { entityKey } from '../../../messaging/wire/model/entity-key.js';
import { formatPosition, type Position } from '../../../messaging/wire/position.js';
import type { ApiParsedParams, ApiResult } from '../../../messaging/wire/schemas/api.js';
import {
  type UndoObstacle,
  type UndoPlan,
  type UndoStep,
  undoStepsMax,
} from '../../../messaging/wire/schemas/changes.js';
import { inlinePlanBytesMax } from '../../../messaging/wire/schemas/stages.js';
import { requireMeta } from '../../member/callers/requests.js';
import {
  applyEntityCommand,
  type ChangeRow,
  changeTypeOf,
  commandIdOf,
  contentOf,
  type EntityCommand,
  inverseOf,
  isInverse,
  journalBeginning,
  journalBytesMax,
  journalIndexesMax,
  type ModelMeta,
  type ModelStore,
  type NetChange,
  netChanges,
  positionOfRow,
  rolloutConflict,
  type Stamp,
  unfinishedRollouts,
} from '../../model/index.js';
import { partOfStamp } from './entity-writes.js';
import { reusedId } from './idempotency.js';
import { LaterChanges } from './later-changes.js';
import {
  AnswerRoom,
  Counts,
  changesBack,
  changesOf,
  firstOf,
  type Journal,
  listRemedy,
  pastChange,
  rowAt,
} from './past-changes.js';
import { needsSchemaCheck, SchemaChecks } from './schema-checks.js';

type Params = ApiParsedParams<'model.undo'>;
type Store = Journal & Pick<ModelStore, 'referrers' | 'changesAfter' | 'record' | 'records'>;

/** Limit on the obstacles listed in a plan, to keep the answer small. */
const obstaclesMax = 20;
/** Number of entities to examine before yielding to the event loop. */
const pieceEntities = 100;
const comparedPerTurn = 20;
/** Maximum number of changes in flight at the same time. */
const underWayMax = 256;
/** Maximum number of other writes that are expected between two changes of one command. */
const commandGapMax = 1_000;

interface Undo {
  readonly plan: UndoPlan;
  readonly commands: readonly EntityCommand[];
  /** The plan lists only the most unusual of these. */
  readonly steps: readonly UndoStep[];
}

export async function planUndo(
  store: Store,
  params: Params,
  stamp: Stamp,
  schemas = new SchemaChecks(),
): Promise<Undo> {
  const rows = await rowsOf(store, params, stamp);
  const nets = netChanges(rows, await changeBefore(store, rows)).map(toStableData);
  const [newest] = rows;
  if (newest === undefined) throw new Error('a change that was found has gone');
  const undoes = formatPosition(positionOfRow(requireMeta(store), newest.index));
  const undoId = stamp.rollout ?? stamp.requestId;
  const later = new LaterChanges(store, nets, undoId);
  await later.readPast();
  const overlay = new ModelOverlay([], store);
  const commands: EntityCommand[] = [];
  const steps: UndoStep[] = [];
  const obstacles: UndoObstacle[] = [];
  const counts = new Counts();
  const room = new AnswerRoom();
  const rollouts = unfinishedRollouts(store);
  for (const [place, net] of nets.entries()) {
    if (place % pieceEntities === pieceEntities - 1) await nextTurn();
    const { kind, id } = net;
    const requestId = nthRequestId(stamp.requestId, place + 1);
    const done = store.outcomeOf(requestId);
    if (done !== undefined && done.type !== 'refused') {
      if (!isInverse(done, net)) throw reusedId(stamp.requestId);
      counts.add(done.type, kind);
      continue;
    }
    // Read the last change and the entity in the same turn, so that the command expects exactly the version that is
    // checked here.
    const since = later.of(net);
    const now = overlay.get(kind, id);
    const hinder = (error: () => QuorateError, cause?: ChangeRow): void => {
      if (obstacles.length === obstaclesMax) return;
      const shown = cause === undefined ? {} : { later: pastChange(store, cause, []) };
      obstacles.push({ kind, id, error: error().toWire(), ...(room.takes(shown) ? shown : {}) });
    };
    if (net.before === undefined) {
      hinder(() => notKept(store, `the previous version of the ${kind} ${net.last.entity.name}`));
      continue;
    }
    let command = inverseOf(net, now, { ...stamp, requestId, undoes, partOf: partOfStamp(requestId, undoId) });
    if (command === null) continue;
    const conflict = rolloutConflict(store, rollouts, command);
    if (conflict !== undefined) hinder(() => refusedWith(conflict));
    // `overwrite` 0 means that nothing may be overwritten. It needs its own test, because rows of earlier timelines may
    // have negative indexes.
    if (since !== undefined && (params.overwrite === 0 || since.index > params.overwrite))
      hinder(() => changedSince(since, later.originOf(since), requireMeta(store), params.overwrite > 0), since);
    try {
      // Validate the old data again, because the config's type may have been replaced since.
      if (needsSchemaCheck(command)) command = await schemas.checked(overlay, command, true);
    } catch (error) {
      const refusal = toQuorateError(error);
      hinder(() => (refusal.code === 'contents-missing' ? filesFreed(net.last.entity.name) : refusal));
      continue;
    }
    const tried = applyEntityCommand(overlay, command);
    if (!tried.ok) hinder(() => refusedWith(tried));
    const type = changeTypeOf[command.type];
    counts.add(type, kind);
    commands.push(command);
    const before = now === undefined ? null : contentOf(now);
    const after = tried.ok ? contentOf(tried.entity) : net.before;
    steps.push({ type, kind, id, before, after: type === 'deleted' ? null : after });
  }
  const shown = await stepsToList(steps);
  const changed = new Counts();
  for (const row of rows.toReversed()) changed.addRow(row);
  return {
    commands,
    steps,
    plan: {
      change: pastChange(store, newest, changed.all),
      counts: counts.all,
      steps: shown.filter((step) => room.takes(step)),
      obstacles,
      mayRun: obstacles.length === 0,
      position: later.seenThrough,
    },
  };
}

async function stepsToList(steps: readonly UndoStep[]): Promise<readonly UndoStep[]> {
  if (steps.length <= undoStepsMax) return steps;
  const likenesses: Likeness[] = [];
  for (const step of steps) if (likenesses.push(likenessOfStep(step)) % comparedPerTurn === 0) await nextTurn();
  return mostUnusual(steps, likenesses, undoStepsMax);
}

/** All writes of an undo, if they fit into a rollout. With `from`, one page of them. */
export function listedWrites(
  writes: readonly PendingWrite[],
  from: number | undefined,
): Pick<ApiResult<'model.plan-undo'>, 'writes' | 'writeCount'> {
  if (from === undefined)
    return jsonBytes(writes) <= inlinePlanBytesMax ? { writes: [...writes] } : { writeCount: writes.length };
  return { writes: [...firstWithin(writes.slice(from), writes.length, inlinePlanBytesMax)], writeCount: writes.length };
}

/**
 * Applies a planned undo, or throws its first obstacle.
 * @param propose carries out one change, and throws if the state machine refuses it
 */
export async function runUndo(
  { plan, commands }: Undo,
  propose: (command: EntityCommand) => Promise<{ readonly position: Position }>,
): Promise<ApiResult<'model.undo'>> {
  const [first] = plan.obstacles;
  if (first !== undefined) throw QuorateError.fromWire(first.error);
  let { position } = plan;
  for (let from = 0; from < commands.length; from += underWayMax) {
    // The commands are proposed in order, so they are applied in order.
    const answers = await Promise.allSettled(
      commands.slice(from, from + underWayMax).map((command) => propose(command)),
    );
    for (const answer of answers) {
      if (answer.status === 'rejected') throw answer.reason;
      position = answer.value.position;
    }
  }
  return { counts: plan.counts, position };
}

/** A rollout that has replaced another began with that one's staged data. Its undo returns to the stable data alone. */
function toStableData(net: NetChange): NetChange {
  if (net.kind !== 'config' || net.before?.spec['next'] == null) return net;
  const { next: _next, ...spec } = net.before.spec;
  const hasNewData = !isDeepStrictEqual(spec['data'], net.last.entity.spec['data']);
  return hasNewData ? { ...net, before: { ...net.before, spec } } : net;
}

function refusedWith({ code, message }: { readonly code: string; readonly message: string }): QuorateError {
  // The usual remedies do not apply, because the operator cannot correct a field or a name of an undo.
  const remedy = {
    'invalid-entity': 'Choose another change from `quorate model history`, or write the values again.',
    'name-taken': 'Rename or delete the entity that has this name now, and run the undo again.',
    'already-exists': 'Delete the entity that has this id now, and run the undo again.',
  }[code];
  return new QuorateError(isErrorCode(code) ? code : 'internal', message, { remedy });
}

/** The changes that are to be undone, newest first. */
async function rowsOf(store: Store, { change, only }: Params, { rollout }: Stamp): Promise<readonly ChangeRow[]> {
  const row = rowNamed(store, change);
  // A rollout writes a shared config once for each stage, and the config cannot return to one of those stages.
  const followsStage = row.entity.kind === 'config' && row.replaced?.spec?.['next'] != null;
  if (only && !followsStage) return [whole(row, change)];
  // Clients choose request ids, so a rollout's own writes are those of the entities that it has locked.
  const isWanted = ({ entity, index }: ChangeRow): boolean =>
    (rollout === undefined || store.record('rolloutLock', entityKey(entity)) !== undefined) &&
    (!only || (index <= row.index && entityKey(entity) === entityKey(row.entity)));
  const command = commandIdOf(row);
  // A rollout that fails takes back only its own part.
  const scope = (!only && rollout === undefined && (await storedSeries(store, command))) || {
    prefix: command,
    has: (id: string) => id === command,
  };
  const rows: ChangeRow[] = [];
  for await (const each of changesBack(store, { requestText: scope.prefix }))
    if (scope.has(commandIdOf(each)) && isWanted(each)) rows.push(whole(each, change));
  const oldest = rows.at(-1) ?? row;
  if (isPartlyPruned(store, commandIdOf(oldest), oldest)) throw notKept(store, `the beginning of the change ${change}`);
  return rows;
}

/** The parts of the same change that were not stopped and undone. Undefined unless `command` is such a part. */
async function storedSeries(store: Store, command: string) {
  const prefix = seriesOf(command);
  if (prefix === undefined) return undefined;
  const has = await partsNotReverted(store, prefix);
  return has(command) ? { prefix, has } : undefined;
}

async function partsNotReverted(store: Journal, series: string): Promise<(part: string) => boolean> {
  const reverts = new Set<string>();
  for await (const each of changesBack(store, { requestText: revertIdOf(series) })) reverts.add(commandIdOf(each));
  // An operator may give a command the id of a part, followed by a number.
  return (part) => parseApplyRequestId(part).id === part && !reverts.has(revertIdOf(part));
}

/** Refuses the undo if a row is trimmed, so that a command is never undone in part, or with incomplete values. */
function whole(row: ChangeRow, change: string): ChangeRow {
  if (row.trimmed === undefined) return row;
  const { kind, name } = row.entity;
  throw new QuorateError(
    'not-found',
    `the values of the ${kind} ${name} in the change ${change} are not kept any more`,
    `The history keeps the newest ${journalBytesMax / 2 ** 20} MiB of large values. Write the earlier values again with \`quorate apply\`, or restore a snapshot.`,
  );
}

/** Whether the journal has pruned the first changes of a command, so that an undo would revert only the rest. */
function isPartlyPruned(store: Store, command: string, oldestKept: ChangeRow): boolean {
  const { position, journalStart } = requireMeta(store);
  const isFull = position.index - journalStart >= journalIndexesMax;
  return isFull && oldestKept.index - journalStart <= commandGapMax && store.outcomeOf(command) === undefined;
}

function rowNamed(store: Store, change: string): ChangeRow {
  const named = rowAt(requireMeta(store), change);
  if (named === null) {
    const row = store.outcomeOf(change);
    if (row !== undefined && row.type !== 'refused') return row;
    throw new QuorateError('not-found', `there is no change ${change}`, { remedy: listRemedy });
  }
  if (!named.isKept) throw notKept(store, `the change ${change}`);
  const [row] = store.changesBefore({ before: named.row + 1, after: named.row - 1, limit: 1 });
  if (row === undefined)
    throw new QuorateError('not-found', `no entity was changed at ${change}`, { remedy: listRemedy });
  return row;
}

const filesFreed = (config: string): QuorateError =>
  new QuorateError(
    'contents-missing',
    `the earlier files of the config ${config} were freed to make room for newer ones`,
    'Apply the earlier files again with `quorate apply`, or restore a snapshot.',
  );

function notKept(store: Store, what: string): QuorateError {
  const start = journalBeginning(requireMeta(store));
  return new QuorateError('not-found', `${what} is not kept any more`, {
    remedy: `Changes up to ${formatPosition(start)} are not kept. To go back further, restore a snapshot, or edit the entity with \`quorate model edit KIND ID\`.`,
  });
}

/**
 * Finds the change that precedes an update from before the feature `model-undo`. Such updates do not record what they
 * replaced.
 */
async function changeBefore(store: Store, rows: readonly ChangeRow[]): Promise<ChangeRow | undefined> {
  const first = rows.at(-1);
  if (first?.type !== 'updated' || first.replaced !== undefined) return undefined;
  return firstOf(changesOf(store, first.entity.kind, first.entity.id, first.index));
}

function changedSince(
  { entity, type, by, index }: ChangeRow,
  origin: ChangeRow,
  meta: ModelMeta,
  overwrites: boolean,
): QuorateError {
  const at = formatPosition(positionOfRow(meta, index));
  return new QuorateError(
    'version-mismatch',
    `the ${entity.kind} ${entity.name} was ${type} after that change, by ${by} at ${at}`,
    overwrites
      ? 'That write was made after the undo was planned. Repeat the undo to overwrite it too.'
      : `Undo the later change of this ${entity.kind} first (\`quorate model undo ${formatPosition(positionOfRow(meta, origin.index))} --only\`), or overwrite it with --overwrite.`,
  );
}
