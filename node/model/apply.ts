/**
 * The state machine: applies a committed entry to the model and returns an outcome. The result depends only on the
 * model and the entry (no clock, no random numbers, no configuration), so every member reaches the same model and the
 * same outcomes.
 *
 * This file checks only rules that depend on the rest of the model: ids and names must be unused, versions must match,
 * referenced entities must exist, deleted entities must not be referenced, and the total number of an entity's tags is
 * limited. The form of a command was validated before it was proposed (`prepare.ts` and `messaging/wire/kinds/kind.ts`
 * explain why that is enough).
 *
 * Each request id has one outcome. The journal records both changes and refusals, and a command with a known id gets
 * the recorded outcome and changes nothing. If refusals were not recorded, a delayed duplicate of a refused request
 * could succeed once the reason for the refusal is gone, although the client has received a refusal. The journal covers
 * the last {@link journalIndexesMax} entries. An even later duplicate is evaluated as a new request. If it specifies an
 * entity id or a version, the id check (`already-exists`) or the version check still refuses it.
 */

import { referencesOf } from '../../messaging/contents/references.js';
import type { FeatureGate } from '../../messaging/wire/feature-gates.js';
import type { Timeline } from '../../messaging/wire/position.js';
import { supportedVersions, type VersionRange } from '../../messaging/wire/protocol.js';
import type { Entity } from '../../messaging/wire/schemas/model.js';
import type { Operation } from '../../messaging/wire/schemas/operations.js';
import type { RolloutPolicy } from '../../messaging/wire/schemas/rollout-policy.js';
import type { StagedRollout } from '../../messaging/wire/schemas/stages.js';
import type { Member } from '../../messaging/wire/schemas/status.js';
import { applyConfChange, type ConfChange, type Configuration, type Entry, membersOf } from '../raft/index.js';
import {
  type Command,
  decodeCommand,
  decodeMembershipContext,
  type EntityCommand,
  subjectOf,
  type TimelineBeginCommand,
  type TimelineContinueCommand,
} from './commands.js';
import { holdChange } from './content-holds.js';
import { collect, putBlocks, referenceRefusal } from './contents.js';
import { recordDeletedRouter } from './deleted-routers.js';
import { putDivergences } from './divergences.js';
import { applyEntityCommand, type EntityChange, isRepeated } from './entities.js';
import { commandIdOf } from './entity-history.js';
import { isGateRaised, raiseGate } from './gates.js';
import { recordChange } from './history.js';
import { invariant } from './invariant.js';
import { expiredRows, journalIndexesMax, journalSlice } from './journal.js';
import { trimJournal, trimSliceBytes } from './journal-trim.js';
import { markKeysRestored, migrateKeyTags, recordHosts, recordKeys, recordRegistrarWrite } from './keys.js';
import { putOperation } from './operations.js';
import { judgeRestore, pausesWrites } from './restore.js';
import { putRollout, rolloutConflict, unfinishedRollouts, writerOf } from './rollout.js';
import {
  judgeRollout,
  judgeWrite,
  markCommand,
  mayChangeRouters,
  policyOf,
  putPolicy,
  recordApplied,
} from './rollout-policy.js';
import type { ChangeRow, HistoryRange, JournalRow, ModelMeta, ModelStore } from './store.js';
import { beginTimeline, continueTimeline } from './timeline.js';

/** Outcome of one entry. Its proposer finds it by the index and term of the entry. */
export type Outcome =
  /** If `repeated` is set, the request was a retry, and `change` is the original change with its original index. */
  | { readonly type: 'changed'; readonly index: number; readonly change: ChangeRow; readonly repeated: boolean }
  | { readonly type: 'refused'; readonly index: number; readonly code: string; readonly message: string }
  | {
      readonly type: 'configured';
      readonly index: number;
      readonly before: Configuration;
      readonly after: Configuration;
    }
  | { readonly type: 'described'; readonly index: number; readonly member: Member }
  | { readonly type: 'operation'; readonly index: number; readonly revision: number }
  | { readonly type: 'timeline'; readonly index: number; readonly timeline: Timeline }
  /** `raised` is true if this entry raised the gate, and false if the gate was already raised. */
  | { readonly type: 'gate'; readonly index: number; readonly gate: string; readonly raised: boolean }
  /** An import of an entity that exists already and is identical. */
  | { readonly type: 'unchanged'; readonly index: number; readonly entity: Entity }
  /** The entities were replaced with those of a snapshot file. The caller has already done the replacement. */
  | { readonly type: 'restored'; readonly index: number; readonly timeline: Timeline }
  | { readonly type: 'succeeded'; readonly index: number }
  | { readonly type: 'rollout'; readonly index: number }
  | { readonly type: 'nothing'; readonly index: number };

/**
 * Applies entries in one transaction, which also writes the new position. Entries at or before the current position are
 * skipped, so replaying is harmless. Returns the outcomes of the applied entries, in order.
 * @param protocol the versions that this controller understands
 * @throws UnappliableEntry, ModelInvariantViolation: this member must stop; nothing of the batch was written.
 */
export function applyBatch(
  store: ModelStore,
  entries: readonly Entry[],
  protocol: VersionRange = supportedVersions,
): readonly Outcome[] {
  const meta = store.meta();
  invariant(meta !== undefined, 'a model without a timeline cannot apply entries');
  const pending = entries.filter((entry) => entry.index > meta.position.index);
  if (pending.length === 0) return [];
  return store.transaction(() => {
    const batch = new Batch(store, meta, protocol);
    const outcomes = pending.map((entry) => batch.apply(entry));
    store.putMeta(batch.meta());
    return outcomes;
  });
}

/**
 * Applies the entries of one batch. Meta fields that any entry can change are tracked separately, so that only one meta
 * object has to be built, at the end of the batch.
 */
class Batch {
  private index: number;
  private term: number;
  private lastChangeIndex: number;
  private journalStart: number;
  private membersIndex: number;
  private configuration: Configuration;
  private writesPausedBy: string | undefined;
  private history: HistoryRange | undefined;
  /** Caches whether the gate `model-undo` is raised. Undefined until an update needs the answer. */
  private keepsReplaced: boolean | undefined;
  /** Caches the unfinished rollouts. Undefined until a write needs the answer. */
  private rollouts: readonly StagedRollout[] | undefined;
  /** Caches the rollout policy in the same way. */
  private policy: RolloutPolicy | null | undefined;
  /** Fields of the meta that only a new timeline changes. */
  private base: ModelMeta;
  private readonly store: ModelStore;
  private readonly protocol: VersionRange;

  constructor(store: ModelStore, meta: ModelMeta, protocol: VersionRange) {
    this.store = store;
    this.protocol = protocol;
    this.base = meta;
    this.index = meta.position.index;
    this.term = meta.term;
    this.lastChangeIndex = meta.lastChangeIndex;
    this.journalStart = meta.journalStart;
    this.membersIndex = meta.membersIndex;
    this.configuration = meta.configuration;
    this.writesPausedBy = meta.writesPausedBy;
    this.history = meta.history;
  }

  meta(): ModelMeta {
    const { index, term, membersIndex, lastChangeIndex, journalStart, configuration, writesPausedBy } = this;
    const { writesPausedBy: _before, ...base } = this.base;
    return {
      ...base,
      position: { ...this.base.position, index },
      term,
      membersIndex,
      lastChangeIndex,
      journalStart,
      configuration,
      ...(writesPausedBy === undefined ? {} : { writesPausedBy }),
      ...(this.history && { history: this.history }),
    };
  }

  apply(entry: Entry): Outcome {
    invariant(entry.index === this.index + 1, () => `entry ${entry.index} does not follow the position ${this.index}`);
    invariant(
      entry.term >= this.term,
      () => `entry ${entry.index} has the term ${entry.term}, before it was ${this.term}`,
    );
    this.index = entry.index;
    this.term = entry.term;
    const outcome = this.applyByType(entry);
    this.pruneJournal();
    return outcome;
  }

  private applyByType(entry: Entry): Outcome {
    switch (entry.type) {
      case 'empty':
        return { type: 'nothing', index: entry.index };
      case 'configuration':
        return this.applyConfiguration(entry.change);
      case 'normal':
        return this.applyCommand(decodeCommand(entry.data, this.protocol.max));
    }
  }

  private applyCommand(command: Command): Outcome {
    switch (command.type) {
      case 'create':
      case 'update':
      case 'delete':
      case 'import':
        return this.applyEntityCommand(command);
      case 'gate.raise': {
        const { index, configuration, protocol } = this;
        const raise = raiseGate(this.store, command, { index, configuration, protocol });
        this.keepsReplaced = undefined;
        if (raise.ok && raise.raised && command.gate === 'key-register') migrateKeyTags(this.store);
        return raise.ok
          ? { type: 'gate', index, gate: command.gate, raised: raise.raised }
          : { type: 'refused', index, code: raise.code, message: raise.message };
      }
      case 'operation.put': {
        const put = putOperation(this.store, command);
        if (put.ok) this.pauseOrResume(command.operation);
        return put.ok
          ? { type: 'operation', index: this.index, revision: put.revision }
          : { type: 'refused', index: this.index, code: put.code, message: put.message };
      }
      case 'rollout.put': {
        const verdict = judgeRollout(this.store, command);
        const refusal = verdict.refusal ?? putRollout(this.store, command);
        this.rollouts = undefined;
        if (refusal !== undefined)
          return { type: 'refused', index: this.index, code: refusal.code, message: refusal.message };
        verdict.record?.();
        if (command.rollout.now)
          markCommand(this.store, 'nowCommand', writerOf(command.rollout), command.rollout.startedAt);
        return { type: 'rollout', index: this.index };
      }
      case 'policy.put':
        putPolicy(this.store, command.change);
        this.policy = undefined;
        return { type: 'nothing', index: this.index };
      case 'policy.applied':
        recordApplied(this.store, command);
        return { type: 'nothing', index: this.index };
      case 'host.record':
        recordHosts(this.store, command);
        return { type: 'nothing', index: this.index };
      case 'key.record':
        return recordKeys(this.store, command)
          ? { type: 'nothing', index: this.index }
          : { type: 'refused', index: this.index, code: 'version-mismatch', message: 'the token or key was just used' };
      case 'member.describe':
        if (!isMember(this.configuration, command.member.id)) return { type: 'nothing', index: this.index };
        this.store.putRecord('member', command.member.id, command.member);
        this.membersIndex = this.index;
        return { type: 'described', index: this.index, member: command.member };
      case 'timeline.begin':
      case 'timeline.continue':
        return this.beginTimeline(command);
      case 'divergence.put':
        putDivergences(this.store, command.divergences);
        return { type: 'nothing', index: this.index };
      case 'cluster.succeed':
        for (const clusterId of command.clusterIds) this.store.putRecord('predecessor', clusterId, {});
        // The list of controllers that routers receive includes the predecessors, so its version must increase.
        this.membersIndex = this.index;
        return { type: 'succeeded', index: this.index };
      case 'model.restore': {
        const verdict = judgeRestore(this.store, this.meta(), command);
        invariant(!verdict.ok, () => `the restore at ${this.index} needs its file, and is not applied with others`);
        return { type: 'refused', index: this.index, code: verdict.code, message: verdict.message };
      }
      case 'content.put': {
        const refusal = putBlocks(this.store, command);
        return {
          index: this.index,
          ...(refusal === undefined ? { type: 'nothing' } : { type: 'refused', ...refusal }),
        };
      }
      case 'content.collect':
        collect(this.store, command.at);
        return { type: 'nothing', index: this.index };
      case 'noop':
        trimJournal(this.store, this.store.largeChanges().bytes - trimSliceBytes);
        return { type: 'nothing', index: this.index };
    }
  }

  private applyEntityCommand(command: EntityCommand): Outcome {
    const { index } = this;
    const known = this.store.outcomeOf(command.requestId);
    if (known !== undefined) return repeat(known, command, index);
    // This refusal is not recorded in the journal, because the same request may succeed after the pause.
    if (this.writesPausedBy !== undefined) {
      const message = `writes are paused by the operation ${this.writesPausedBy}`;
      return { type: 'refused', index, code: 'paused', message };
    }
    this.rollouts ??= unfinishedRollouts(this.store);
    const conflict = rolloutConflict(this.store, this.rollouts, command) ?? this.missingContents(command);
    const result = conflict === undefined ? this.applyWithinPolicy(command) : ({ ok: false, ...conflict } as const);
    if (!result.ok) {
      const { code, message } = result;
      this.store.appendJournal({ index, requestId: command.requestId, type: 'refused', code, message });
      return { type: 'refused', index, code, message };
    }
    const { type, entity, replaced } = result;
    // The outcome is not recorded in the journal, because a retry would not change anything either.
    if (type === 'unchanged') return { type, index, entity };
    if (command.now) markCommand(this.store, 'nowCommand', commandIdOf(command), command.at);
    recordRegistrarWrite(this.store, command, entity);
    recordDeletedRouter(this.store, command, entity);
    const change: ChangeRow = {
      index,
      requestId: command.requestId,
      type,
      previousIndex: this.lastChangeIndex,
      entity,
      by: command.by,
      at: command.at,
      ...(command.partOf === undefined ? {} : { partOf: command.partOf }),
      ...(command.message === undefined ? {} : { message: command.message }),
      ...(command.undoes === undefined ? {} : { undoes: command.undoes }),
      ...(replaced !== undefined && this.isReplacedKept() ? { replaced } : {}),
    };
    const bytesBefore = this.store.largeChanges().bytes;
    this.store.appendJournal(change);
    trimJournal(this.store, bytesBefore);
    holdChange(this.store.contents, change);
    this.lastChangeIndex = index;
    const timeline = this.base.position.timeline.id;
    this.history = recordChange(this.store, this.history, { leadership: command.leadership, timeline, index });
    return { type: 'changed', index, change, repeated: false };
  }

  private missingContents(command: EntityCommand) {
    const subject = subjectOf(command);
    const references = referencesOf(subject);
    if (references.length === 0 || !isGateRaised(this.store, 'contents')) return undefined;
    return referenceRefusal(this.store.contents, references, subject.id);
  }

  private applyWithinPolicy(command: EntityCommand): EntityChange {
    if (command.rollout !== undefined || !mayChangeRouters(command)) return applyEntityCommand(this.store, command);
    if (this.policy === undefined) this.policy = policyOf(this.store);
    const verdict = this.policy && judgeWrite(this.store, this.policy, command, this.index);
    if (verdict?.refusal) return { ok: false, code: verdict.refusal.code, message: verdict.refusal.message };
    const result = applyEntityCommand(this.store, command);
    if (result.ok) verdict?.record?.();
    return result;
  }

  /**
   * Whether the journal stores the values that an update replaced. This needs a gate, because members of older versions
   * do not store them, and the journals would differ.
   */
  private isReplacedKept(): boolean {
    const gate: FeatureGate = 'model-undo';
    this.keepsReplaced ??= this.store.record('gate', gate) !== undefined;
    return this.keepsReplaced;
  }

  private pauseOrResume(operation: Operation): void {
    if (pausesWrites(operation)) this.writesPausedBy = operation.id;
    else if (this.writesPausedBy === operation.id) this.writesPausedBy = undefined;
  }

  private applyConfiguration(change: ConfChange): Outcome {
    const before = this.configuration;
    // An invalid change has no effect, as in the Raft core.
    const outcome = applyConfChange(before, change);
    const after = outcome.ok ? outcome.configuration : before;
    this.configuration = after;
    this.membersIndex = this.index;
    for (const member of decodeMembershipContext(change.context, this.protocol.max).members) {
      if (isMember(after, member.id)) this.store.putRecord('member', member.id, member);
    }
    for (const { key } of this.store.records('member'))
      if (!isMember(after, key)) this.store.deleteRecord('member', key);
    return { type: 'configured', index: this.index, before, after };
  }

  private beginTimeline(command: TimelineBeginCommand | TimelineContinueCommand): Outcome {
    const { timeline } = command;
    const before = this.meta();
    if (timeline.epoch <= before.position.timeline.epoch) {
      const message = `a timeline of epoch ${timeline.epoch} cannot follow one of epoch ${before.position.timeline.epoch}`;
      return { type: 'refused', index: this.index, code: 'invalid-request', message };
    }
    const { clusterId, logTimeline, configuration, term, position } = before;
    const { indexType } = position;
    const beginning = { clusterId, timeline, logTimeline, indexType, index: this.index, term, configuration };
    if (command.type === 'timeline.begin') {
      this.base = beginTimeline(before, beginning);
      this.store.pruneJournal(this.index);
    } else {
      const { lostHistory } = command;
      markKeysRestored(this.store);
      this.base = { ...continueTimeline(before, beginning), ...(lostHistory === null ? {} : { lostHistory }) };
      this.store.pruneJournal(expiredRows(this.base));
    }
    this.journalStart = this.index;
    this.membersIndex = this.index;
    this.lastChangeIndex = 0;
    return { type: 'timeline', index: this.index, timeline };
  }

  /**
   * Prunes the journal if it is due. This is decided after each entry, not after each batch, because batch boundaries
   * differ between members, and all members must keep the same rows.
   */
  private pruneJournal(): void {
    if (this.index - this.journalStart < journalIndexesMax + journalSlice) return;
    this.journalStart = this.index - journalIndexesMax;
    this.store.pruneJournal(this.journalStart);
  }
}

function repeat(known: JournalRow, command: EntityCommand, index: number): Outcome {
  if (known.type === 'refused') return { type: 'refused', index, code: known.code, message: known.message };
  if (!isRepeated(known, command)) {
    const message = `the request id ${command.requestId} was used before, for another change`;
    return { type: 'refused', index, code: 'invalid-request', message };
  }
  return { type: 'changed', index, change: known, repeated: true };
}

export function isMember(configuration: Configuration, id: string): boolean {
  return membersOf(configuration).includes(id);
}
