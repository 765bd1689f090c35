/**
 * The advice for a cluster of which no member is reachable. Silence never proves that a cluster does not exist, so the
 * first advice is always to start what exists. A new cluster is mentioned only if nothing points to an earlier one.
 */

import { plural } from '../../../util/words.js';
import type { NodeStatus } from '../../../wire/schemas/status.js';
import { type ClusterFacts, knowsEarlierCluster, withoutSilent } from '../judge/members.js';
import { deploymentOf } from '../judge/places.js';
import type { RemedyCommands } from '../word/commands.js';
import { forPod } from '../word/pods.js';
import type { Reason } from '../word/reasons.js';
import { callBackAdvice } from './call-back.js';
import { howToStart } from './causes.js';
import { saveFromDisk, survivingCopiesAdvice } from './copies.js';
import { recoveryAdvice } from './recovery.js';
import { beginFromLeftBehind } from './removed.js';

/** For an observer that does not know the ids of the members. */
const startMembers = 'Start the controllers that hold its data, or fix their network.';

export const ifNeverRun = 'Only if the cluster has never run,';
const restoreOffline = '`quorate restore --from FILE --id ID --data-dir DIR`';
const restoreOnHost =
  '`systemctl stop quorate-controller` and `quorate restore --from FILE --config /etc/quorate/quorate.yaml`';

const statusesIn = ({ nodes }: ClusterFacts): readonly NodeStatus[] => [...nodes.values()].map(({ status }) => status);

/** @param facts includes the controllers that have become silent */
export function noMemberReason(facts: ClusterFacts, commands: RemedyCommands): Reason {
  const running = statusesIn(withoutSilent(facts));
  const known = statusesIn(facts).filter(({ clusterId }) => clusterId !== null);
  const removed = known.toSorted((a, b) => b.at - a.at)[0]?.raft?.configuration.removed ?? [];
  const holders = known.flatMap(({ node, state }) => (state === 'removed' || removed.includes(node) ? [] : node));
  const reason = { code: 'no-cluster', level: 'bad', node: null } as const;
  const blank = running.filter(({ state }) => state === 'blank');
  const host = blank.find((status) => status.host?.platform === 'systemd')?.host?.name;
  const orOnHost = host === undefined ? '' : ` with an admin's key, or on ${host}, ${restoreOnHost}`;
  const restore = blank.length > 0 ? commands.restore + orOnHost : restoreOffline;
  const deployed = deploymentOf(facts);
  const restoreIfLost = forPod(
    survivingCopiesAdvice(restore, host !== undefined || blank.some(({ bootstrapExpect }) => bootstrapExpect !== null)),
    deployed && { ...deployed, name: 'POD' },
    false,
  );
  const sign = running.find(({ earlierCluster }) => earlierCluster !== undefined)?.earlierCluster;
  if (known.length > 0 || sign !== undefined || running.some(knowsEarlierCluster)) {
    const start = callBackAdvice(holders, running, (ids) => howToStart(facts, ids, commands));
    const evidence = start === '' && sign !== undefined ? `: ${sign}` : '';
    return {
      ...reason,
      sentence: `No member is reachable, but the cluster ${facts.cluster} has existed${evidence}.`,
      remedy: `${start || startMembers} ${adviceIfRemovedRuns(running, commands) ?? restoreIfLost}`,
    };
  }
  const expected = Math.max(...blank.map(({ bootstrapExpect }) => bootstrapExpect ?? 0), 0);
  const waiting = blank.filter(({ bootstrapExpect }) => bootstrapExpect === expected).length;
  const ifNew = `${startMembers} ${restoreIfLost} ${ifNeverRun}`;
  // Among deployed hosts, one without --bootstrap-expect waits for a snapshot, and the others wait for that one.
  if ((host === undefined ? waiting : blank.length) >= expected)
    return {
      ...reason,
      sentence: `No member of the cluster ${facts.cluster} is reachable. Its members may be stopped or cut off.`,
      remedy: `${ifNew} create it as \`quorate node --help\` describes.`,
    };
  const more = expected - waiting;
  return {
    ...reason,
    sentence: `${waiting} of ${plural(expected, 'controller')} ${waiting === 1 ? 'is' : 'are'} ready to form the cluster.`,
    remedy: `${ifNew} ${host === undefined ? `start ${more} more with --bootstrap-expect ${expected}` : `install ${plural(more, 'more host')}`}.`,
  };
}

/**
 * The advice if a removed controller is running, which prevents a new cluster from starting. If that controller still has its
 * log, the cluster can be recovered from it instead.
 */
function adviceIfRemovedRuns(running: readonly NodeStatus[], commands: RemedyCommands): string | undefined {
  const { ifLost } = recoveryAdvice(running, commands);
  if (ifLost !== undefined)
    return `If none can start, continue from the log of a removed member, without the changes made since: ${ifLost} Then restore any newer disk (${saveFromDisk}) or backup: \`quorate restore FILE\`.`;
  const leftBehind = running.find(({ state }) => state === 'removed');
  return leftBehind && beginFromLeftBehind(leftBehind.node);
}
