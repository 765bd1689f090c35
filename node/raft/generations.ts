/**
 * Distinguishes the data directories that have used the same id. An operator may readmit the id of a removed member for
 * a blank directory, which increments the *generation* of that id. The algorithm treats each generation as a different
 * member: the new one inherits no promises, and the old one stays removed forever.
 *
 * A generation is assigned only after the removal of the previous one is committed. Any message that carries a later
 * generation therefore proves that removal, even to a member with an older configuration.
 */
import { generationOf } from './configuration.js';
import type { Configuration, KnownPast, Message, NodeId } from './types.js';

/** The part of `MemberState` that describes the other members. */
interface Knowledge {
  readonly id: NodeId;
  readonly configuration: Configuration;
  readonly pasts: Map<NodeId, KnownPast>;
  pastsChanged: boolean;
  readonly ends: Map<NodeId, unknown>;
  readonly heardPasts: Set<NodeId>;
}

/** The latest generation of another member that has been seen in the configuration or in any message. */
export function knownGeneration(s: Knowledge, id: NodeId): number {
  return s.pasts.get(id)?.generation ?? 0;
}

/** Records the generation of another member. If it is later than the known one, all records about that id are reset. */
export function noteGeneration(s: Knowledge, id: NodeId, generation: number): void {
  if (id === s.id || generation <= knownGeneration(s, id)) return;
  s.pasts.set(id, { id, generation, life: 0, before: 0, term: 0, index: 0 });
  s.pastsChanged = true;
  s.ends.delete(id);
  s.heardPasts.delete(id);
}

export function noteConfiguredGenerations(s: Knowledge): void {
  for (const { id, generation } of s.configuration.generations ?? []) noteGeneration(s, id, generation);
}

/**
 * The generation to address a message to. A leader replicates only to the generations in its configuration, even if it
 * knows of later ones.
 */
export function addressedGeneration(s: Knowledge, { type, to }: Pick<Message, 'type' | 'to'>): number {
  const isOfLeader = type === 'append' || type === 'heartbeat' || type === 'snapshot' || type === 'timeoutNow';
  return isOfLeader ? generationOf(s.configuration, to) : knownGeneration(s, to);
}

/**
 * Whether the sender's reply counts toward a quorum. It does only if its generation matches the local configuration.
 */
export function countsForQuorum(s: Knowledge, { from, generation = 0 }: Message): boolean {
  return generation === generationOf(s.configuration, from);
}
