/**
 * Tells apart the data directories that have used one id. An operator may readmit the id of a removed member for a blank
 * directory, which raises the *generation* of that id. To the algorithm each generation is another member: the new one
 * inherits no promises, and the old one is removed for ever.
 *
 * A generation is handed out only after the removal of the previous one is committed. So any message that names a later
 * generation proves that removal, even to a member whose configuration is older.
 */
import { generationOf } from './configuration.js';
import type { Configuration, KnownPast, Message, NodeId } from './types.js';

/** The part of a member's state that holds what it knows about the others. */
interface Knowledge {
  readonly id: NodeId;
  readonly configuration: Configuration;
  readonly pasts: Map<NodeId, KnownPast>;
  pastsChanged: boolean;
  readonly ends: Map<NodeId, unknown>;
  readonly heardPasts: Set<NodeId>;
}

/** The latest generation of another member, by the configuration or by any message. */
export function knownGeneration(s: Knowledge, id: NodeId): number {
  return s.pasts.get(id)?.generation ?? 0;
}

/** Notes a generation of another member. If it is a later one, everything heard from that id so far is forgotten. */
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

/** The generation that a message is for. A leader replicates to the members of its configuration, and to no later ones. */
export function addressedGeneration(s: Knowledge, { type, to }: Pick<Message, 'type' | 'to'>): number {
  const isOfLeader = type === 'append' || type === 'heartbeat' || type === 'snapshot' || type === 'timeoutNow';
  return isOfLeader ? generationOf(s.configuration, to) : knownGeneration(s, to);
}

/** Whether the sender is the directory that the configuration here means by its id. Only then does its answer count. */
export function countsForQuorum(s: Knowledge, { from, generation = 0 }: Message): boolean {
  return generation === generationOf(s.configuration, from);
}
