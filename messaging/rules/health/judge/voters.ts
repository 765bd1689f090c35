/**
 * Determines which voters could keep the cluster available if another voter failed now. A heartbeat only proves that a
 * process is running, so a voter counts only if it also stores and acknowledges entries.
 */

import { inOrder } from '../../../util/words.js';
import type { ConfigurationView, NodeStatus, ProgressView } from '../../../wire/schemas/status.js';
import { acknowledgedMsMax } from './limits.js';

/**
 * The reason why a voter does not count.
 * - `away`: it is unreachable or damaged.
 * - `unheard`: it has not answered a new leader yet.
 * - `full`: its disk is full.
 * - `behind`: it needs a snapshot first.
 * - `unanswered`: it does not acknowledge entries.
 * - `recovering`: it has lost entries, and is receiving them again.
 */
export type Inability = 'away' | 'unheard' | 'full' | 'behind' | 'unanswered' | 'recovering';

export interface Evidence {
  /** The leader's replication state for the voter; may be missing for the leader itself. */
  readonly progress: ProgressView | null | undefined;
  /** The voter's own last status, if it is recent. */
  readonly status: NodeStatus | null | undefined;
  readonly leads: boolean;
}

/** Whether the status carries the alarm for a full disk. */
export const isFullBy = (status: NodeStatus | null | undefined): boolean =>
  status?.alarms.some(({ code }) => code === 'storage-full') === true;

/** Whether the member's disk is full although no write has failed yet. It still votes, but no quorum may depend on it. */
export const lacksSpace = (status: NodeStatus | null | undefined): boolean =>
  status?.alarms.some(({ code }) => code === 'no-free-space') === true;

/** Whether the member lacks entries that it had acknowledged. It does not count as a voter until it has them again. */
export const isRecovering = (status: NodeStatus | null | undefined): boolean =>
  status?.alarms.some(({ code }) => code === 'past-lost' || code === 'log-damaged') === true;

/**
 * The absent controllers that must answer before recovering members can vote again while there is no leader. They include
 * learners, because any member may hold the lost entries.
 */
export function awaitedMembers(configuration: ConfigurationView, heard: readonly NodeStatus[]): readonly string[] {
  const { voters, votersOutgoing, learners } = configuration;
  const needed = [...voters, ...votersOutgoing, ...learners, ...heard.flatMap(({ raft }) => raft?.waitsFor ?? [])];
  return [...new Set(needed)].filter((id) => !heard.some(({ node }) => node === id));
}

export function inabilityOf({ progress, status, leads }: Evidence): Inability | null {
  if (!leads && progress?.active !== true) return 'away';
  if (status?.state === 'damaged') return 'away';
  if (progress?.full ?? isFullBy(status)) return 'full';
  if (leads) return null;
  if (isRecovering(status)) return 'recovering';
  if (isUnheard(progress)) return 'unheard';
  if (progress?.state === 'snapshot') return 'behind';
  return isStalled(progress) ? 'unanswered' : null;
}

/** For a change of membership, a voter without free space does not count either, because its next write may fail. */
export const inabilityForChange = (evidence: Evidence): Inability | null =>
  inabilityOf(evidence) ?? (lacksSpace(evidence.status) ? 'full' : null);

/** Whether the member has acknowledged nothing for longer than is normal for this cluster's timing and disks. */
export const isStalled = (progress: ProgressView | null | undefined): boolean =>
  (progress?.stalledMs ?? 0) > (progress?.stalledMsMax ?? acknowledgedMsMax);

/**
 * Whether the member has not answered the new leader yet. For a second after its election, a leader marks all members
 * as active, so `active` alone does not prove contact.
 */
export const isUnheard = (progress: ProgressView | null | undefined): boolean =>
  progress?.active === true && progress.lastContactMs === null;

export const majority = (count: number): number => Math.floor(count / 2) + 1;

type VoterSets = Readonly<Record<'voters' | 'votersOutgoing', readonly string[]>>;

/** The sets of voters in which a commit needs a majority: one set, or two during a joint configuration. */
export function majoritiesOf(configuration: VoterSets): readonly (readonly string[])[] {
  return configuration.votersOutgoing.length === 0
    ? [configuration.voters]
    : [configuration.voters, configuration.votersOutgoing];
}

/**
 * How many of the voters that satisfy `isAble` may fail before commits stop. Negative if commits have already stopped.
 */
export function spareVoters(configuration: VoterSets, isAble: (id: string) => boolean): number {
  return Math.min(...majoritiesOf(configuration).map((ids) => ids.filter(isAble).length - majority(ids.length)));
}

/**
 * How many further voters may fail while the controller `id` is stopped or cut off. Negative if writes would stop. It
 * stays in the configuration, so the quorum is unchanged.
 */
export function spareVotersWithout(
  configuration: VoterSets,
  id: string,
  isAble: (id: string) => boolean,
  statuses: readonly NodeStatus[],
): number {
  const full = statuses.filter(lacksSpace).map(({ node }) => node);
  return spareVoters(configuration, (voter) => voter !== id && isAble(voter) && !full.includes(voter));
}

const inabilityWords: Readonly<Record<Inability, (names: string, areMany: boolean) => string>> = {
  full: (names, areMany) => (areMany ? `the disks of ${names} are full` : `the disk of ${names} is full`),
  away: (names, areMany) => `${names} ${areMany ? 'are' : 'is'} unreachable`,
  unheard: (names, areMany) => `${names} ${areMany ? 'have' : 'has'} not answered the new leader yet`,
  unanswered: (names, areMany) => `${names} ${areMany ? 'acknowledge' : 'acknowledges'} no entries`,
  behind: (names, areMany) => `${names} ${areMany ? 'need' : 'needs'} a snapshot first`,
  recovering: (names, areMany) => `${names} ${areMany ? 'are' : 'is'} catching up after a possible loss of entries`,
};

/**
 * Describes why voters do not count, for example `the disks of n2 and n3 are full; n4 is unreachable`. Empty if all
 * voters count.
 */
export function inabilitiesInWords(inabilities: ReadonlyMap<string, Inability | null>): string {
  const sentences = (Object.keys(inabilityWords) as Inability[]).flatMap((inability) => {
    const names = [...inabilities].flatMap(([voter, found]) => (found === inability ? [voter] : []));
    return names.length === 0 ? [] : [inabilityWords[inability](inOrder(names), names.length > 1)];
  });
  return sentences.join('; ');
}
