/** Decides whether a command that hears no leader may move to another NATS server. Pure. */

import { leads } from '../../../messaging/rules/health/judge/partial-view.js';
import { relateTimelines } from '../../../messaging/wire/position.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';

/** The statuses that were collected through one server. */
export interface ServerAnswer {
  readonly server: string;
  readonly statuses: readonly NodeStatus[];
}

export interface MoveFacts {
  /** The last status of a leader that the command has heard through its own connection. */
  readonly leaderSeen: NodeStatus | undefined;
  /** Whether any change of the command was carried out, or may have been. */
  readonly mayHaveChanged: boolean;
  readonly here: readonly NodeStatus[];
  readonly elsewhere: readonly ServerAnswer[];
}

const serves = ({ state, position }: NodeStatus): boolean =>
  position !== null && (state === 'member' || state === 'standalone');

/** How the history of `other` relates to that of `own`. */
function historyOf(other: NodeStatus, own: NodeStatus): ReturnType<typeof relateTimelines> | 'foreign' {
  if (other.clusterId !== own.clusterId || own.position === null || other.position === null) return 'foreign';
  return relateTimelines(own.position.timeline, other.position.timeline);
}

/** Request ids are remembered only within a timeline, so a change that is repeated in another could be made twice. */
export function serverWithLeader({ leaderSeen, mayHaveChanged, here, elsewhere }: MoveFacts): string | undefined {
  if (here.some(leads)) return undefined;
  const all = [...here, ...elsewhere.flatMap(({ statuses }) => statuses)].filter(serves);
  const seen = leaderSeen === undefined ? here.filter(serves) : [leaderSeen];
  const isSafe = (leader: NodeStatus): boolean => {
    const histories = all.map((other) => historyOf(other, leader));
    // Members that a recovery or a restore has left behind may still have a leader.
    const isReplaced = all.some(({ succeeds }) => succeeds?.includes(leader.clusterId ?? ''));
    if (isReplaced || histories.includes('newer') || histories.includes('conflict')) return false;
    if (seen.length > 0 && seen.every((each) => historyOf(leader, each) === 'same')) return true;
    return leaderSeen === undefined && !mayHaveChanged && !histories.includes('foreign');
  };
  return elsewhere
    .filter(({ statuses }) => statuses.some(leads) && statuses.filter(leads).every(isSafe))
    .toSorted((one, other) => other.statuses.length - one.statuses.length)[0]?.server;
}
