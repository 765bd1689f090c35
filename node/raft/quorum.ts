/**
 * Quorum calculations: the highest index that a majority has reached, and the outcome of a vote. They work for one set
 * of voters, and for the two sets of a joint configuration, where both must agree (dissertation, sections 3.6.2 and
 * 4.3). An empty set always agrees, so a simple configuration is treated as a joint one with an empty second set.
 */
import type { NodeId } from './types.js';

export type VoteOutcome = 'won' | 'lost' | 'pending';

/** The smallest number of voters that form a majority. */
export function majorityOf(voterCount: number): number {
  return Math.floor(voterCount / 2) + 1;
}

/**
 * The highest number that a majority of `voters` has reached. An undefined result of `reached` counts as 0. Infinity for an
 * empty set of voters.
 */
export function majorityReached(voters: readonly NodeId[], reached: (id: NodeId) => number | undefined): number {
  if (voters.length === 0) return Number.POSITIVE_INFINITY;
  const values = new Array<number>(voters.length);
  for (let i = 0; i < voters.length; i++) {
    // Insertion sort, in descending order: there are only a few voters, and this runs for every acknowledgement.
    const value = reached(voters[i] as NodeId) ?? 0;
    let at = i;
    while (at > 0 && (values[at - 1] as number) < value) {
      values[at] = values[at - 1] as number;
      at--;
    }
    values[at] = value;
  }
  return values[majorityOf(voters.length) - 1] as number;
}

/** The highest number that majorities of both sets have reached. */
export function jointReached(
  voters: readonly NodeId[],
  votersOutgoing: readonly NodeId[],
  reached: (id: NodeId) => number | undefined,
): number {
  return Math.min(majorityReached(voters, reached), majorityReached(votersOutgoing, reached));
}

/** The outcome of a vote in one set of voters. `votes` returns undefined for a voter that has not replied. */
export function majorityVote(voters: readonly NodeId[], votes: (id: NodeId) => boolean | undefined): VoteOutcome {
  if (voters.length === 0) return 'won';
  let granted = 0;
  let missing = 0;
  for (const id of voters) {
    const vote = votes(id);
    if (vote === undefined) missing++;
    else if (vote) granted++;
  }
  const needed = majorityOf(voters.length);
  if (granted >= needed) return 'won';
  return granted + missing >= needed ? 'pending' : 'lost';
}

/**
 * The outcome of a vote in a joint configuration: won if it is won in both sets, and lost as soon as it is lost in
 * either.
 */
export function jointVote(
  voters: readonly NodeId[],
  votersOutgoing: readonly NodeId[],
  votes: (id: NodeId) => boolean | undefined,
): VoteOutcome {
  const incoming = majorityVote(voters, votes);
  const outgoing = majorityVote(votersOutgoing, votes);
  if (incoming === outgoing) return incoming;
  return incoming === 'lost' || outgoing === 'lost' ? 'lost' : 'pending';
}
