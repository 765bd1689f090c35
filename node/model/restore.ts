/**
 * The state machine's side of a restore into a running cluster. One committed entry replaces the present entities with those
 * of a file. Data of the cluster itself stays: the members, the records of operations (including that of the restore), and
 * the cluster's id. A new timeline and a new journal begin at the entry. Changes of the old timeline can no longer be read,
 * and its request ids are forgotten, so a retry after a restore is judged anew against the restored model.
 *
 * This file only judges, and is pure. Storage holds the data and exchanges it apart from the batches
 * (`node/member/restore-switch.ts`).
 */
import type { Operation } from '../../messaging/index.js';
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
 * Whether this operation pauses changes of entities: from the record in which the pause begins to the record in which the
 * pause or the operation ends. The record is replicated, so a new leader always knows of the pause.
 */
export function pausesWrites(operation: Operation): boolean {
  if (!isUnderWay(operation)) return false;
  const stateOf = (name: string) => operation.steps.find(({ step }) => step === name)?.state ?? 'pending';
  return stateOf(pauseStep) !== 'pending' && stateOf(resumeStep) === 'pending';
}

/** The restore that this entry asks for; undefined for every other entry. */
export function restoreIn(entry: Entry): RestoreCommand | undefined {
  if (entry.type !== 'normal' || !startsWith(entry.data, restoreMark)) return undefined;
  const command = decodeCommand(entry.data);
  return command.type === 'model.restore' ? command : undefined;
}

/** Every entry passes through here, so only the first bytes are compared. */
function startsWith(data: Uint8Array, mark: Uint8Array): boolean {
  for (let at = 0; at < mark.length; at += 1) if (data[at] !== mark[at]) return false;
  return true;
}

export type RestoreVerdict =
  | { readonly ok: true }
  | { readonly ok: false; readonly code: string; readonly message: string };

/**
 * Whether a restore may happen at the present position: once, and only while its operation is at that step. If a leader dies
 * after proposing a restore, the entry may be committed after the operation was given up; every member then refuses it.
 */
export function judgeRestore(
  store: Pick<ModelStore, 'record'>,
  meta: ModelMeta,
  command: RestoreCommand,
): RestoreVerdict {
  if (meta.position.indexType !== 'raft')
    return { ok: false, code: 'standalone', message: 'a standalone controller has no log that a restore could be in' };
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

/** The model's meta after the entry is applied. `meta` is the one before. */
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
