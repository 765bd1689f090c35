/**
 * Changes the model when one member recovers the cluster after a permanent loss of quorum. The entities and the journal
 * are kept, a new timeline begins, and all other members are removed. An operation that was running is marked as
 * failed.
 */

import type { Position, Timeline } from '../../messaging/wire/position.js';
import type { Operation } from '../../messaging/wire/schemas/operations.js';
import { initialConfiguration, membersOf, type NodeId, withGeneration } from '../raft/index.js';
import { invariant } from './invariant.js';
import { expiredRows } from './journal.js';
import { markKeysRestored } from './keys.js';
import { isUnderWay, putOperation } from './operations.js';
import { byCodeUnit, type ModelMeta, type ModelStore } from './store.js';
import { continueTimeline } from './timeline.js';

export interface ModelRecovery {
  /** The recovering member, which becomes the only voter. */
  readonly nodeId: NodeId;
  /** The generation of that member's directory, if its id was joined again after a removal. */
  readonly generation?: number | undefined;
  readonly timeline: Timeline;
  /** The index at which the new log begins. It is higher than every index of the old log. */
  readonly index: number;
  readonly term: number;
  /** Other former members to mark as removed, including any that this model does not list. */
  readonly leftBehind: readonly NodeId[];
  /** Milliseconds since 1970. */
  readonly now: number;
  /** Builds the operation record that documents the recovery. Absent in the simulator, which has no operator. */
  readonly record?: (begun: { readonly position: Position }) => Operation;
}

/** Changes the model in one transaction of the store. */
export function recoverModel(store: ModelStore, recovery: ModelRecovery): ModelMeta {
  const { nodeId, generation = 0, timeline, index, term, leftBehind, now, record } = recovery;
  const before = store.meta();
  invariant(before !== undefined, 'there is no model to recover');
  invariant(index > before.position.index, 'a recovered log begins after the model');
  return store.transaction(() => {
    const former = [...before.configuration.removed, ...membersOf(before.configuration), ...leftBehind];
    const removed = [...new Set(former)].filter((id) => id !== nodeId).sort(byCodeUnit);
    const { generations } = before.configuration;
    const meta = continueTimeline(before, {
      clusterId: before.clusterId,
      timeline,
      indexType: 'raft',
      index,
      term,
      configuration: withGeneration({ ...initialConfiguration([nodeId]), removed, generations }, nodeId, generation),
    });
    for (const { key } of store.records('member')) if (key !== nodeId) store.deleteRecord('member', key);
    for (const { key, value } of store.records('operation')) {
      if (!isUnderWay(value.operation)) continue;
      store.putRecord('operation', key, {
        revision: value.revision + 1,
        operation: ended(value.operation, nodeId, now),
      });
    }
    store.pruneJournal(expiredRows(meta));
    markKeysRestored(store);
    store.putMeta(meta);
    if (record !== undefined) putFirst(store, record({ position: meta.position }));
    return meta;
  });
}

/** Stores the record of the recovery. This cannot be refused, because no other operation is running at this point. */
function putFirst(store: ModelStore, operation: Operation): void {
  const put = putOperation(store, { type: 'operation.put', revision: 0, operation });
  invariant(put.ok, 'the record of a recovery is the only one of its id');
}

function ended(operation: Operation, by: NodeId, now: number): Operation {
  const message = `The quorum was lost for good while it ran; the cluster was recovered on ${by}.`;
  return {
    ...operation,
    state: 'failed',
    updatedAt: now,
    finishedAt: now,
    steps: operation.steps.map((step) =>
      step.state === 'running' ? { ...step, state: 'failed', finishedAt: now, detail: message } : step,
    ),
    error: { code: 'operation-failed', message, remedy: 'Start it again if you still need it.' },
  };
}
