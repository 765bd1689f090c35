/**
 * Stores the records of operations. Records are written by compare-and-set, only one operation may run at a time, and
 * the number of records is bounded.
 */
import type { Operation } from '../../messaging/wire/schemas/operations.js';
import type { OperationPutCommand } from './commands.js';
import { byCodeUnit, type ModelStore } from './store.js';

/** Maximum number of operation records. Above it, the oldest finished operations are deleted. */
export const operationsKeptMax = 200;

export type OperationPut =
  | { readonly ok: true; readonly revision: number }
  | { readonly ok: false; readonly code: string; readonly message: string };

export function isUnderWay(operation: Operation): boolean {
  return operation.state === 'running' || operation.state === 'rolling-back';
}

export function storedOperations(store: Pick<ModelStore, 'records'>): Operation[] {
  return store.records('operation').map(({ value }) => value.operation);
}

/**
 * Writes the record of an operation. The revision check prevents a former leader from overwriting the new leader's
 * record. The rule that only one operation runs at a time is enforced here, because commands have a definite order only
 * when they are applied.
 */
export function putOperation(store: ModelStore, command: OperationPutCommand): OperationPut {
  const { operation, revision } = command;
  const stored = store.record('operation', operation.id);
  const storedRevision = stored?.revision ?? 0;
  if (storedRevision !== revision) {
    return {
      ok: false,
      code: 'version-mismatch',
      message: `the record of the operation ${operation.id} has revision ${storedRevision}, not ${revision}`,
    };
  }
  // If this write starts the operation, or resumes it after it has ended, no other operation may be running.
  if (isUnderWay(operation) && (stored === undefined || !isUnderWay(stored.operation))) {
    const running = store.records('operation').find(({ value }) => isUnderWay(value.operation));
    if (running !== undefined) {
      const { id, parameters } = running.value.operation;
      return {
        ok: false,
        code: 'operation-running',
        message: `the operation ${id} (${parameters.workflow}) is running`,
      };
    }
  }
  if (stored === undefined) {
    const all = store.records('operation');
    forgetOldest(
      store,
      all.map(({ value }) => value.operation),
      operationsKeptMax - 1,
    );
  }
  store.putRecord('operation', operation.id, { revision: revision + 1, operation });
  return { ok: true, revision: revision + 1 };
}

function forgetOldest(store: ModelStore, operations: readonly Operation[], kept: number): void {
  const excess = operations.length - kept;
  if (excess <= 0) return;
  const finished = operations
    .filter((each) => !isUnderWay(each))
    .sort((a, b) => a.startedAt - b.startedAt || byCodeUnit(a.id, b.id));
  for (const each of finished.slice(0, excess)) store.deleteRecord('operation', each.id);
}
