/**
 * Changes the model when one member recovers the cluster after a permanent loss of the quorum. Entities and the journal
 * stay as they are; a new timeline begins; all other members are removed; and the old leader's running operation ends as
 * failed.
 */
import type { Operation, Position, Timeline } from '../../messaging/index.js';
import { initialConfiguration, membersOf, type NodeId, withGeneration } from '../raft/index.js';
import { invariant } from './invariant.js';
import { expiredRows } from './journal.js';
import { isUnderWay, putOperation } from './operations.js';
import { byCodeUnit, type ModelMeta, type ModelStore } from './store.js';
import { continueTimeline } from './timeline.js';

export interface ModelRecovery {
  /** The only voter. */
  readonly nodeId: NodeId;
  /** The generation of its directory, if its id was readmitted. */
  readonly generation?: number | undefined;
  readonly timeline: Timeline;
  /** The new log begins here, after every entry of the old one. */
  readonly index: number;
  readonly term: number;
  /** Other former members, including those that this model does not know. */
  readonly leftBehind: readonly NodeId[];
  /** Milliseconds since 1970. */
  readonly now: number;
  /** Record of how the new history began; absent in the simulator, where no operator asks. */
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
    store.putMeta(meta);
    if (record !== undefined) putFirst(store, record({ position: meta.position }));
    return meta;
  });
}

/** No other operation is under way at this point, so the record is accepted. */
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
