/**
 * Where two clusters of one name meet: which of them answers requests, and what the operator should do. Priority says
 * nothing about data, so the advice depends on what each cluster holds. It discards only a cluster that is known to be
 * empty.
 */

import { shellWord } from '../../../util/shell-word.js';
import { inOrder, plural } from '../../../util/words.js';
import { nodeIdSchema } from '../../../wire/identifiers.js';
import type { NodeStatus } from '../../../wire/schemas/status.js';
import { shellCommands } from '../word/commands.js';

/** The properties that decide which of several clusters with the same name has priority. */
export interface Standing {
  readonly clusterId: string;
  readonly voters: number;
  /** When the cluster was founded, in milliseconds since 1970 by its founder's clock. */
  readonly begunAt: number;
}

/** Returns the standing of the controller's cluster, or null if the controller belongs to no cluster. */
export function standingOf({ clusterId, state, raft, members }: NodeStatus): Standing | null {
  if (clusterId === null || (state !== 'member' && state !== 'standalone')) return null;
  const begunAt = Math.min(...members.map(({ addedAt }) => addedAt));
  return { clusterId, voters: raft?.configuration.voters.length ?? 1, begunAt };
}

export function outranks(one: Standing, other: Standing): boolean {
  if (one.voters !== other.voters) return one.voters > other.voters;
  if (one.begunAt !== other.begunAt) return one.begunAt < other.begunAt;
  return one.clusterId < other.clusterId;
}

export interface ClusterContents {
  /** The controllers of the cluster, as a sentence names them. */
  readonly controllers: readonly string[];
  readonly entities: number | 'unknown';
  /** The ids in its configuration, if they are known. */
  readonly members?: readonly string[];
  /** The data directory, if there is one controller and its directory is known. */
  readonly directory?: string;
}

/** @param isCurrent false if the model may be behind the log. It then proves that there is data, but not that there is none. */
export function entityCount(counts: Readonly<Record<string, number>>, isCurrent: boolean): ClusterContents['entities'] {
  const count = Object.values(counts).reduce((sum, each) => sum + each, 0);
  return count > 0 || isCurrent ? count : 'unknown';
}

/** What a cluster holds, according to the statuses of its controllers. */
export function contentsOf(statuses: readonly NodeStatus[]): ClusterContents {
  const counts = statuses.flatMap(({ state, raft, storage }) => {
    const isCurrent =
      raft === null ? state === 'standalone' : raft.role === 'leader' && raft.applied === raft.lastIndex;
    const count = storage === null ? 'unknown' : entityCount(storage.entities, isCurrent);
    return count === 'unknown' ? [] : [count];
  });
  return {
    controllers: statuses.map(({ node }) => node),
    members: statuses.flatMap(({ members }) => members.map(({ id }) => id)),
    entities: counts.length === 0 ? 'unknown' : Math.max(...counts),
  };
}

export function contentsInWords({ controllers, entities }: ClusterContents): string {
  const held =
    entities === 'unknown' ? 'may hold data' : entities === 0 ? 'is empty' : `holds ${plural(entities, 'entity')}`;
  return `cluster of ${inOrder(controllers)} ${held}`;
}

/** @param second the cluster that gives way if both are empty */
export function twoClustersRemedy(first: ClusterContents, second: ClusterContents): string {
  const held = `The ${contentsInWords(first)}; the ${contentsInWords(second)}.`;
  const [kept, empty] = second.entities === 0 ? [first, second] : [second, first];
  if (empty.entities !== 0)
    return `${held} Stop the one that must not serve, and keep its data directories. To merge them, run \`quorate export --file FILE\` while only that cluster runs, and \`quorate import FILE\` on the other.`;
  const ids = inOrder(empty.controllers);
  const them = empty.controllers.length === 1 ? 'it' : 'them';
  const [id = ''] = empty.controllers;
  const join = them === 'it' && nodeIdSchema.safeParse(id).success ? `: \`${shellCommands.join(id)}\`` : '';
  const isCalledBack = empty.controllers.every((each) => kept.members?.includes(each));
  const then = isCalledBack ? '. The leader then sends the data again' : `, and join ${them}${join}`;
  const reset = `quorate reset --data-dir ${shellWord(empty.directory ?? 'DIR')}`;
  return `${held} Stop ${ids}, and make ${them} blank: \`${reset}\`. Then, while the cluster of ${inOrder(kept.controllers)} runs, start ${ids} without --bootstrap or --standalone${then}.`;
}

/** The remedy for the clusters with these two ids. Controllers of both clusters arrive at the same one. */
export function remedyAmong(statuses: readonly NodeStatus[], oneId: string | null, otherId: string | null): string {
  const of = (id: string | null) => statuses.filter(({ clusterId }) => clusterId === id);
  const [one, other] = [oneId, otherId].map((id) => of(id).flatMap((status) => standingOf(status) ?? [])[0]);
  const isOutranked = other !== undefined && (one === undefined || outranks(other, one));
  const isIdShared = of(oneId).some(({ node }) => of(otherId).some((each) => each.node === node));
  const contents = (id: string | null): ClusterContents => ({
    ...contentsOf(of(id)),
    ...(isIdShared && { controllers: of(id).map(({ node }) => `${node} (cluster id ${id})`) }),
  });
  return twoClustersRemedy(contents(isOutranked ? otherId : oneId), contents(isOutranked ? oneId : otherId));
}

/** The remedy for an operator who asks for an empty cluster while this member of an existing one is running. */
export function existingClusterRemedy(member: NodeStatus): string {
  if (member.state === 'removed')
    return `${member.node} was removed from it. If no member of that cluster is left, stop ${member.node}, keep its data directory, and run the command again.`;
  return `The ${contentsInWords(contentsOf([member]))}. Use it (\`quorate status\`), or give the new cluster another name with --cluster.`;
}
