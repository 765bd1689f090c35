/**
 * The state machine's side of a restore into a running cluster. One committed entry replaces the current entities with
 * those of a file. The cluster's own data is kept: the members, the records of operations (including that of the
 * restore), and the cluster id. A new timeline and a new journal begin at the entry. Changes and request ids of the old
 * timeline are discarded, so a retry after a restore is evaluated as a new request against the restored model.
 *
 * This file contains only the decisions, as pure functions. The storage layer replaces the data, outside of any batch
 * (`node/member/restore-switch.ts` and `standalone.ts`).
 */
import type { Operation } from '../../messaging/wire/schemas/operations.js';
import type { Entry } from '../raft/index.js';
import { decodeCommand, type RestoreCommand, restoreMark } from './commands.js';
import { isUnderWay } from './operations.js';
import type { ModelMeta, ModelStore } from './store.js';
import { beginTimeline } from './timeline.js';

/** Names of the restore's steps that the state machine reads; they are replicated with the operation's record. */
export const pauseStep = 'pause-writes';
export const switchStep = 'switch';
export const resumeStep = 'resume-writes';

/**
 * Whether this operation currently pauses writes to entities. The pause begins with the step `pause-writes`, and lasts
 * until the step `resume-writes` starts or the operation ends. The operation's record is replicated, so a new leader
 * always knows about the pause.
 */
export function pausesWrites(operation: Operation): boolean {
  if (!isUnderWay(operation)) return false;
  const stateOf = (name: string) => operation.steps.find(({ step }) => step === name)?.state ?? 'pending';
  return stateOf(pauseStep) !== 'pending' && stateOf(resumeStep) === 'pending';
}

/** Returns the restore command in this entry, or undefined if it is any other entry. */
export function restoreIn(entry: Entry): RestoreCommand | undefined {
  if (entry.type !== 'normal' || !startsWith(entry.data, restoreMark)) return undefined;
  const command = decodeCommand(entry.data);
  return command.type === 'model.restore' ? command : undefined;
}

/** Compares only the first bytes. This runs for every entry, so it avoids decoding the command. */
function startsWith(data: Uint8Array, mark: Uint8Array): boolean {
  for (let at = 0; at < mark.length; at += 1) if (data[at] !== mark[at]) return false;
  return true;
}

export type RestoreVerdict =
  { readonly ok: true } | { readonly ok: false; readonly code: string; readonly message: string };

/**
 * Decides whether a restore entry may be applied at the current position. A restore happens only once, and only while
 * its operation is running the step `switch`. If a leader dies after proposing a restore, the entry may be committed
 * after the operation was abandoned. Every member then refuses it.
 */
export function judgeRestore(
  store: Pick<ModelStore, 'record'>,
  meta: ModelMeta,
  command: RestoreCommand,
): RestoreVerdict {
  const { epoch } = meta.position.timeline;
  if (command.timeline.epoch <= epoch) {
    const message = `a timeline of epoch ${command.timeline.epoch} cannot follow one of epoch ${epoch}`;
    return { ok: false, code: 'invalid-request', message };
  }
  const operation = store.record('operation', command.operation)?.operation;
  const step = operation?.steps.find((each) => each.step === switchStep);
  if (operation?.state !== 'running' || step?.state !== 'running') {
    return {
      ok: false,
      code: 'invalid-request',
      message: `the operation ${command.operation} is not at the step ${switchStep}`,
    };
  }
  return { ok: true };
}

/** Returns the model's meta after the restore entry is applied, given the `meta` before it. */
export function metaAfterRestore(meta: ModelMeta, entry: Entry, command: RestoreCommand): ModelMeta {
  const begun = beginTimeline(meta, {
    clusterId: meta.clusterId,
    timeline: command.timeline,
    logTimeline: meta.logTimeline,
    indexType: meta.position.indexType,
    index: entry.index,
    term: entry.term,
    configuration: meta.configuration,
  });
  return meta.writesPausedBy === undefined ? begun : { ...begun, writesPausedBy: meta.writesPausedBy };
}
