/**
 * Checks a round that contains a restore. A restore reverts only the writes between its file's position and the switch.
 * Writes acknowledged before the switch must be in the backup, later ones must be in the new journal, and the model
 * must equal the file plus that journal.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Entity, Position } from '../../../messaging/index.js';
import type { ModelChange } from '../../../messaging/wire/schemas/model.js';
import { openReadOnly } from '../../../node/storage/database.js';
import { readerOf } from '../../../node/storage/model/model-store.js';
import { type Acknowledged, entityKind, type History } from '../chaos/clients.js';
import { judgeJournals, judgeOrder, judgeRefusals, lineOf, valuesNotRefused, writtenBy } from '../chaos/judge.js';
import type { EntityOperation } from '../simulator/entity-history.js';

/** The contents of a snapshot file that a controller wrote. */
export interface FileContents {
  readonly position: Position;
  readonly entities: readonly Entity[];
  /** The journal of that model's timeline. */
  readonly changes: readonly ModelChange[];
}

export interface RestoredEvidence {
  readonly history: History;
  readonly file: FileContents;
  /** The changes after `beforeIndex` and before the restore, from each backup that the operation made. */
  readonly backups: ReadonlyMap<string, readonly ModelChange[]>;
  readonly beforeIndex: number;
  /** The changes since the switch, from each member's journal. */
  readonly journals: ReadonlyMap<string, readonly ModelChange[]>;
  /** Epoch of the new timeline. */
  readonly epoch: number;
  /** The entities of the model at the end of the round. */
  readonly entities: readonly Entity[];
  /** When the restore was requested, on the clients' clock. By `returnedAt`, it had ended. */
  readonly calledAt: number;
  readonly returnedAt: number;
}

/** Limit for reading rows. It is more than a run writes, and more than a journal keeps. */
const rowsMax = 1_000_000;

export function contentsOf(path: string): FileContents {
  const database = openReadOnly(path);
  try {
    const model = readerOf(database);
    const meta = model.meta();
    if (meta === undefined) throw new Error(`${path} holds no model`);
    const { position, journalStart } = meta;
    const changes = model.journalAfter(journalStart, rowsMax).flatMap((row) => {
      if (row.type === 'refused') return [];
      const { index, previousIndex, type, entity } = row;
      return [{ position: { ...position, index }, previousIndex, type, entity }];
    });
    return { position, entities: model.list(entityKind, { limit: rowsMax }), changes };
  } finally {
    database.close();
  }
}

/** Runs all checks, and returns one sentence for each violation. */
export function judgeRestored(evidence: RestoredEvidence): readonly string[] {
  const { history, file, backups, beforeIndex, journals, epoch } = evidence;
  const { operations, acknowledged } = history;
  const before = acknowledged.filter((each) => each.epoch < epoch);
  const after = acknowledged.filter((each) => each.epoch >= epoch);
  const values = valuesNotRefused(operations);
  const repeatable = operations
    .filter((each) => mayBeRepeated(each, evidence))
    .flatMap(({ input }) => ('value' in input ? [input.value] : []));
  const invitedBefore = new Set([...without(values, after), ...repeatable]);
  const invited = without(values, before);
  const old = [...backups.values()][0];
  if (old === undefined) return ['no backup of what the restore replaced is there'];
  return [
    ...judgeRefusals(history),
    ...judgeJournals({ journals: backups, beforeIndex, acknowledged: before, invited: invitedBefore }).map(
      (problem) => `before the restore: ${problem}`,
    ),
    ...judgeJournals({ journals, beforeIndex: 0, acknowledged: after, invited }).map(
      (problem) => `after the restore: ${problem}`,
    ),
    ...notItsBeginning(file, old),
    ...notTheFile(evidence),
    ...judgeOrder([...operations, ...repeats(evidence, old), ...restoresOf(evidence)]),
  ];
}

/**
 * Removes the values that the acknowledged writes wrote. Deletes are ignored, because a delete is acknowledged with the
 * deleted value, which another request wrote.
 */
function without(values: ReadonlySet<number>, acknowledged: readonly Acknowledged[]): ReadonlySet<number> {
  const written = new Set(acknowledged.filter(({ type }) => type !== 'deleted').map(({ value }) => value));
  return new Set([...values].filter((value) => !written.has(value)));
}

/** Checks that the file's journal contains exactly the backup's changes up to the file's position. */
function notItsBeginning(file: FileContents, old: readonly ModelChange[]): readonly string[] {
  const expected = old.filter(({ position }) => position.index <= file.position.index).map(lineOf);
  const first = old[0]?.position.index ?? 0;
  const found = file.changes.filter(({ position }) => position.index >= first).map(lineOf);
  return isDeepStrictEqual(found, expected)
    ? []
    : [
        `the file of index ${file.position.index} holds ${found.length} changes of the time before, and the backup ${expected.length}`,
      ];
}

/** Checks that the model equals the file's entities with the later changes applied. */
function notTheFile({ file, journals, entities }: RestoredEvidence): readonly string[] {
  const expected = new Map(file.entities.map((entity) => [entity.id, entity] as const));
  for (const { type, entity } of [...journals.values()][0] ?? []) {
    if (type === 'deleted') expected.delete(entity.id);
    else expected.set(entity.id, entity);
  }
  const found = new Map(entities.map((entity) => [entity.id, entity] as const));
  return [...new Set([...expected.keys(), ...found.keys()])]
    .filter((id) => !isDeepStrictEqual(expected.get(id), found.get(id)))
    .map(
      (id) => `${id} is ${inWords(found.get(id))}, and by the file and the changes since ${inWords(expected.get(id))}`,
    );
}

const inWords = (entity: Entity | undefined): string =>
  entity === undefined ? 'not there' : `version ${entity.version} = ${entity.tags['value']}`;

/**
 * Whether a request may have taken effect twice. A restore discards the earlier request ids, so a request that took
 * effect before the restore, and whose answer was lost, takes effect again when it is retried afterwards.
 */
function mayBeRepeated(
  operation: EntityOperation,
  { calledAt, returnedAt, history, epoch }: RestoredEvidence,
): boolean {
  const { input, output } = operation;
  const spans = operation.calledAt < returnedAt && (operation.returnedAt ?? Number.POSITIVE_INFINITY) > calledAt;
  if (!spans || input.type === 'get' || input.type === 'restore') return false;
  if (output?.type !== 'entity') return true;
  return history.acknowledged.some(
    (each) =>
      each.epoch >= epoch &&
      each.key === operation.key &&
      each.version === output.version &&
      each.value === output.value,
  );
}

/** The effects that repeated requests had before the restore, as additional operations without an answer. */
function repeats(evidence: RestoredEvidence, old: readonly ModelChange[]): readonly EntityOperation[] {
  const written = new Set(old.filter(({ type }) => type !== 'deleted').map(writtenBy));
  const deleted = new Set(old.filter(({ type }) => type === 'deleted').map(({ entity }) => entity.id));
  return evidence.history.operations
    .filter((each) => mayBeRepeated(each, evidence))
    .filter(({ key, input }) => ('value' in input ? written.has(input.value) : deleted.has(key)))
    .map((each) => ({ ...each, client: `${each.client}, before`, output: undefined, returnedAt: undefined }));
}

/** The restore as one operation per key, which replaces the key's state with the file's. */
function restoresOf({ history, file, calledAt, returnedAt }: RestoredEvidence): readonly EntityOperation[] {
  const held = new Map(file.entities.map((entity) => [entity.id, entity] as const));
  return [...new Set(history.operations.map(({ key }) => key))].map((key) => {
    const entity = held.get(key);
    const state = entity === undefined ? null : { version: entity.version, value: Number(entity.tags['value']) };
    const output = { type: 'restored' } as const;
    return { key, client: 'restore', input: { type: 'restore', state }, output, calledAt, returnedAt };
  });
}
