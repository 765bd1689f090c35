/**
 * Takes back what one command changed. The inverse is made of ordinary changes, which the state machine tries beside the model
 * first. Each has a request id made from that of the undo, so a repeated undo goes on where the first one stopped, also on
 * another leader.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { isErrorCode, QuorateError } from '../../../messaging/errors.js';
import { nthRequestId } from '../../../messaging/identifiers.js';
import { formatPosition, type Position, parsePosition } from '../../../messaging/position.js';
import type { ApiParsedParams, ApiResult } from '../../../messaging/schemas/api.js';
import type { UndoObstacle, UndoPlan, UndoStep } from '../../../messaging/schemas/changes.js';
import {
  applyEntityCommand,
  type ChangeRow,
  contentOf,
  type EntityCommand,
  inverseOf,
  type ModelStore,
  type NetChange,
  netChanges,
  type Stamp,
  Trial,
} from '../../model/index.js';
import {
  Counts,
  changesBack,
  changesOf,
  commandOf,
  firstOf,
  type Journal,
  metaOf,
  pastChange,
} from './past-changes.js';

type Params = ApiParsedParams<'model.undo'>;
type Store = Journal & Pick<ModelStore, 'referrers'>;

/** Listed in a plan, so that an answer stays small. */
const stepsShownMax = 100;
const obstaclesMax = 20;
/** Entities that are looked at in one piece. */
const pieceEntities = 100;
/** Changes on their way through the log at the same time. */
const underWayMax = 256;

interface Undo {
  readonly plan: UndoPlan;
  readonly commands: readonly EntityCommand[];
}

export async function planUndo(store: Store, params: Params, stamp: Stamp): Promise<Undo> {
  const { position } = metaOf(store);
  const rows = await rowsOf(store, params);
  const nets = netChanges(rows, await changeBefore(store, rows));
  const later = await laterChanges(store, nets);
  const trial = new Trial(store);
  const [commands, steps, obstacles]: [EntityCommand[], UndoStep[], UndoObstacle[]] = [[], [], []];
  const counts = new Counts();
  for (const [place, net] of nets.entries()) {
    if (place % pieceEntities === pieceEntities - 1) await nextTurn();
    const { kind, id } = net;
    const since = later.get(keyOf(net));
    const own = { ...stamp, requestId: nthRequestId(stamp.requestId, place + 1) };
    if (since?.requestId === own.requestId) {
      counts.add(since.type, kind);
      continue;
    }
    const now = trial.get(kind, id);
    const hinder = (error: () => QuorateError, cause?: ChangeRow): void => {
      if (obstacles.length === obstaclesMax) return;
      const shown = cause === undefined ? {} : { later: pastChange(position, cause, []) };
      obstacles.push({ kind, id, error: error().toWire(), ...shown });
    };
    if (net.before === undefined) {
      hinder(() => notKept(store, `the previous version of the ${kind} ${net.last.entity.name}`));
      continue;
    }
    const command = inverseOf(net, now, own);
    if (command === null) continue;
    if (since !== undefined && since.index > params.overwrite) hinder(() => changedSince(since, position), since);
    const tried = applyEntityCommand(trial, command);
    if (!tried.ok) hinder(() => refusedWith(tried));
    const type = doneBy[command.type];
    counts.add(type, kind);
    commands.push(command);
    const [before, after] = [
      now === undefined ? null : contentOf(now),
      tried.ok ? contentOf(tried.entity) : net.before,
    ];
    steps.push({ type, kind, id, before, after: type === 'deleted' ? null : after });
  }
  const [newest] = rows;
  const changed = new Counts();
  for (const { type, entity } of rows.toReversed()) changed.add(type, entity.kind);
  if (newest === undefined) throw new Error('a change that was found has gone');
  return {
    commands,
    plan: {
      change: pastChange(position, newest, changed.all),
      counts: counts.all,
      steps: steps.slice(0, stepsShownMax),
      obstacles,
      mayRun: obstacles.length === 0,
      position,
    },
  };
}

/** @param propose carries out one change, and throws if the state machine refuses it */
export async function runUndo(
  { plan, commands }: Undo,
  propose: (command: EntityCommand) => Promise<{ readonly position: Position }>,
): Promise<ApiResult<'model.undo'>> {
  const [first] = plan.obstacles;
  if (first !== undefined) throw QuorateError.fromWire(first.error);
  let { position } = plan;
  for (let from = 0; from < commands.length; from += underWayMax) {
    // Proposed in order, they are applied in order.
    const answers = await Promise.allSettled(commands.slice(from, from + underWayMax).map(propose));
    for (const answer of answers) {
      if (answer.status === 'rejected') throw answer.reason;
      position = answer.value.position;
    }
  }
  return { counts: plan.counts, position };
}

function refusedWith({ code, message }: { readonly code: string; readonly message: string }): QuorateError {
  return new QuorateError(isErrorCode(code) ? code : 'internal', message);
}

const doneBy = { create: 'created', import: 'created', update: 'updated', delete: 'deleted' } as const;

const keyOf = ({ kind, id }: { readonly kind: string; readonly id: string }): string => `${kind}/${id}`;

/** The changes that are to be undone, newest first. */
async function rowsOf(store: Store, { change, only }: Params): Promise<readonly ChangeRow[]> {
  const row = rowNamed(store, change);
  if (only) return [row];
  const command = commandOf(store, row);
  const rows: ChangeRow[] = [];
  for await (const each of changesBack(store, { requestText: command }))
    if (commandOf(store, each) === command) rows.push(each);
  return rows;
}

function rowNamed(store: Store, change: string): ChangeRow {
  const { position, journalStart } = metaOf(store);
  const named = parsePosition(change);
  if (named === null) {
    const row = store.outcomeOf(change);
    if (row !== undefined && row.type !== 'refused') return row;
    throw new QuorateError('not-found', `no change is known by the name ${change}`, { remedy: listRemedy });
  }
  const { index, indexType, epoch } = named;
  if (indexType !== position.indexType || epoch !== position.timeline.epoch)
    throw new QuorateError('not-found', `${change} belongs to another history of the model`, {
      remedy: `A restore, a recovery or a migration has begun the present one at ${formatPosition({ ...position, index: journalStart })}. The earlier model is in the backups: \`quorate snapshot list\`.`,
    });
  if (index <= journalStart) throw notKept(store, `the change ${change}`);
  const [row] = store.changesBefore({ before: index + 1, after: index - 1, limit: 1 });
  if (row === undefined)
    throw new QuorateError('not-found', `no entity was changed at ${change}`, { remedy: listRemedy });
  return row;
}

const listRemedy = 'List the changes: `quorate model history`.';

function notKept(store: Store, what: string): QuorateError {
  const { position, journalStart } = metaOf(store);
  const start = { ...position, index: journalStart };
  return new QuorateError('not-found', `${what} is not kept any more`, {
    remedy: `Changes up to ${formatPosition(start)} are not kept. To go back further, restore a snapshot, or write what you want with \`quorate model edit KIND ID\`.`,
  });
}

/** Updates from before the feature `model-undo` need the change before them, to tell what they replaced. */
async function changeBefore(store: Store, rows: readonly ChangeRow[]): Promise<ChangeRow | undefined> {
  const first = rows.at(-1);
  if (first?.type !== 'updated' || first.replaced !== undefined) return undefined;
  return firstOf(changesOf(store, first.entity.kind, first.entity.id, first.index));
}

/** The last change of each entity that was changed since, by anybody. */
async function laterChanges(store: Store, nets: readonly NetChange[]): Promise<ReadonlyMap<string, ChangeRow>> {
  const lastIndexes = new Map(nets.map((net) => [keyOf(net), net.last.index]));
  const after = Math.min(...lastIndexes.values());
  const later = new Map<string, ChangeRow>();
  const [only] = nets;
  const text = nets.length === 1 && only !== undefined ? { entityText: `"id":${JSON.stringify(only.id)}` } : {};
  for await (const row of changesBack(store, { after, ...text })) {
    const key = keyOf(row.entity);
    if (!later.has(key) && row.index > (lastIndexes.get(key) ?? Number.POSITIVE_INFINITY)) later.set(key, row);
  }
  return later;
}

function changedSince({ entity, type, by, index }: ChangeRow, position: Position): QuorateError {
  const at = formatPosition({ ...position, index });
  return new QuorateError(
    'version-mismatch',
    `the ${entity.kind} ${entity.name} was ${type} again since, by ${by} at ${at}`,
    {
      remedy: `Undo that first: \`quorate model undo ${at}\`; or overwrite it with --overwrite.`,
    },
  );
}
