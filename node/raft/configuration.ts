/**
 * Membership changes, as pure functions from one configuration to the next (dissertation, chapter 4). The core and the
 * state machine both call `applyConfChange` when an entry is applied, so they always agree. An invalid change is
 * rejected with a reason, and has no effect.
 */
import type { ConfChange, Configuration, MembershipChange, NodeId } from './types.js';

export type ChangeRefusal =
  /** No voter would be left to elect a leader. */
  | 'no-voters-left'
  /** The old and the new majority might not overlap. Such a change needs a joint configuration. */
  | 'several-voters-changed'
  | 'already-joint'
  | 'not-joint'
  /** There are no voters yet, so a joint configuration is impossible. */
  | 'no-voters'
  /** The id belonged to a removed member, so it must be readmitted. */
  | 'id-was-removed'
  | 'id-was-not-removed'
  | 'malformed-id';

export type ChangeOutcome =
  | { readonly ok: true; readonly configuration: Configuration }
  | { readonly ok: false; readonly reason: ChangeRefusal; readonly id?: NodeId };

export const emptyConfiguration: Configuration = {
  voters: [],
  votersOutgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false,
  removed: [],
};

/** The first configuration of a cluster: these voters and no other members. */
export function initialConfiguration(voters: readonly NodeId[]): Configuration {
  return { ...emptyConfiguration, voters: sorted(new Set(voters)) };
}

export function isNodeId(id: string): boolean {
  return /^[A-Za-z0-9_-]{1,64}$/.test(id);
}

export function isJoint(configuration: Configuration): boolean {
  return configuration.votersOutgoing.length > 0;
}

/** Whether the id is a voter, in either half of a joint configuration. */
export function isVoter(configuration: Configuration, id: NodeId): boolean {
  return configuration.voters.includes(id) || configuration.votersOutgoing.includes(id);
}

export function isLearner(configuration: Configuration, id: NodeId): boolean {
  return configuration.learners.includes(id);
}

/** All voters of both sets; sorted. */
export function votersOf(configuration: Configuration): readonly NodeId[] {
  if (!isJoint(configuration)) return configuration.voters;
  return sorted(new Set([...configuration.voters, ...configuration.votersOutgoing]));
}

/** All voters and learners; sorted. */
export function membersOf(configuration: Configuration): readonly NodeId[] {
  const { voters, votersOutgoing, learners } = configuration;
  return sorted(new Set([...voters, ...votersOutgoing, ...learners]));
}

export function generationOf({ generations }: Configuration, id: NodeId): number {
  return generations?.find((each) => each.id === id)?.generation ?? 0;
}

/**
 * Whether the configuration shows that this generation of the id was removed. False for a generation that is later than
 * the configured one.
 */
export function isRemoved(configuration: Configuration, id: NodeId, generation: number): boolean {
  const configured = generationOf(configuration, id);
  return generation < configured || (generation === configured && configuration.removed.includes(id));
}

/**
 * The generation for a blank directory that joins under this id: the next one if the id was removed, else the current
 * one.
 */
export function generationToJoin(configuration: Configuration, id: NodeId): number {
  return generationOf(configuration, id) + (configuration.removed.includes(id) ? 1 : 0);
}

/**
 * Returns the configuration with the id's generation set. If no id was ever readmitted, `generations` is omitted, as in
 * earlier versions.
 */
export function withGeneration(configuration: Configuration, id: NodeId, generation: number): Configuration {
  const { generations: before = [], ...rest } = configuration;
  const generations = [...before.filter((each) => each.id !== id), { id, generation }]
    .filter((each) => each.generation > 0)
    .sort((a, b) => (a.id < b.id ? -1 : 1));
  return generations.length === 0 ? rest : { ...rest, generations };
}

/** Returns the configuration that results from the change, or the reason why the change is invalid. */
export function applyConfChange(configuration: Configuration, change: ConfChange): ChangeOutcome {
  switch (change.transition) {
    case 'leave-joint':
      return leaveJoint(configuration);
    case 'joint-implicit':
      return enterJoint(configuration, change.changes, true);
    case 'joint-explicit':
      return enterJoint(configuration, change.changes, false);
    case 'auto': {
      const outcome = changeSimply(configuration, change.changes);
      const tooMuch = !outcome.ok && outcome.reason === 'several-voters-changed';
      return tooMuch ? enterJoint(configuration, change.changes, true) : outcome;
    }
  }
}

/**
 * Changes the configuration in one step, without joint consensus. The changes may add or remove at most one voter
 * (section 4.1), and any number of learners.
 */
export function changeSimply(configuration: Configuration, changes: readonly MembershipChange[]): ChangeOutcome {
  if (isJoint(configuration)) return { ok: false, reason: 'already-joint' };
  const draft = draftOf(configuration);
  const refusal = applyAll(draft, changes);
  if (refusal) return refusal;
  if (symmetricDifference(configuration.voters, draft.voters) > 1) {
    return { ok: false, reason: 'several-voters-changed' };
  }
  return { ok: true, configuration: finish(draft, configuration, false) };
}

/**
 * Enters a joint configuration, in which decisions need a majority of both the old and the new voters (section 4.3).
 */
export function enterJoint(
  configuration: Configuration,
  changes: readonly MembershipChange[],
  autoLeave: boolean,
): ChangeOutcome {
  if (isJoint(configuration)) return { ok: false, reason: 'already-joint' };
  if (configuration.voters.length === 0) return { ok: false, reason: 'no-voters' };
  const draft = draftOf(configuration);
  for (const id of configuration.voters) draft.votersOutgoing.add(id);
  const refusal = applyAll(draft, changes);
  if (refusal) return refusal;
  return { ok: true, configuration: finish(draft, configuration, autoLeave) };
}

/**
 * Leaves the joint configuration: only the new voters count from here on, and the members in `learnersNext` become
 * learners.
 */
export function leaveJoint(configuration: Configuration): ChangeOutcome {
  if (!isJoint(configuration)) return { ok: false, reason: 'not-joint' };
  const draft = draftOf(configuration);
  draft.votersOutgoing.clear();
  for (const id of draft.learnersNext) draft.learners.add(id);
  draft.learnersNext.clear();
  return { ok: true, configuration: finish(draft, configuration, false) };
}

interface Draft {
  readonly voters: Set<NodeId>;
  readonly votersOutgoing: Set<NodeId>;
  readonly learners: Set<NodeId>;
  readonly learnersNext: Set<NodeId>;
  readonly removed: Set<NodeId>;
}

function draftOf(configuration: Configuration): Draft {
  return {
    voters: new Set(configuration.voters),
    votersOutgoing: new Set(configuration.votersOutgoing),
    learners: new Set(configuration.learners),
    learnersNext: new Set(configuration.learnersNext),
    removed: new Set(configuration.removed),
  };
}

function applyAll(draft: Draft, changes: readonly MembershipChange[]): ChangeOutcome | undefined {
  for (const { type, id, readmit } of changes) {
    if (!isNodeId(id)) return { ok: false, reason: 'malformed-id', id };
    if (readmit && type === 'addLearner' && !draft.removed.delete(id))
      return { ok: false, reason: 'id-was-not-removed', id };
    const adds = type === 'addVoter' || type === 'addLearner';
    if (adds && draft.removed.has(id)) return { ok: false, reason: 'id-was-removed', id };
    applyOne(draft, type, id);
  }
  return draft.voters.size === 0 ? { ok: false, reason: 'no-voters-left' } : undefined;
}

function applyOne(draft: Draft, type: MembershipChange['type'], id: NodeId): void {
  switch (type) {
    case 'addVoter':
      draft.learners.delete(id);
      draft.learnersNext.delete(id);
      draft.voters.add(id);
      return;
    case 'addLearner':
      draft.voters.delete(id);
      // A voter of the outgoing set cannot be a learner at the same time, so it becomes one later.
      if (draft.votersOutgoing.has(id)) draft.learnersNext.add(id);
      else draft.learners.add(id);
      return;
    case 'remove':
      draft.voters.delete(id);
      draft.learners.delete(id);
      draft.learnersNext.delete(id);
      return;
    case 'update':
      return;
  }
}

function finish(draft: Draft, before: Configuration, autoLeave: boolean): Configuration {
  const stays = (id: NodeId) => draft.voters.has(id) || draft.votersOutgoing.has(id) || draft.learners.has(id);
  const gone = membersOf(before).filter((id) => !stays(id));
  // An id that is readmitted and removed again by the same change does not get a new generation.
  const returned = before.removed.filter(stays);
  const removed = [...before.removed.filter((id) => !stays(id)), ...gone];
  const after: Configuration = {
    voters: sorted(draft.voters),
    votersOutgoing: sorted(draft.votersOutgoing),
    learners: sorted(draft.learners),
    learnersNext: sorted(draft.learnersNext),
    autoLeave,
    removed: sorted(new Set(removed)),
    ...(before.generations && { generations: before.generations }),
  };
  return returned.reduce((next, id) => withGeneration(next, id, generationToJoin(before, id)), after);
}

function symmetricDifference(before: readonly NodeId[], after: ReadonlySet<NodeId>): number {
  const kept = before.filter((id) => after.has(id)).length;
  return before.length - kept + (after.size - kept);
}

/** Sorts by code unit and not by locale, so that every member gets the same order. */
function sorted(ids: Iterable<NodeId>): readonly NodeId[] {
  return [...ids].sort((a, b) => (a < b ? -1 : a > b ? 1 : 0));
}
