/** Notes on the work that is left after a recovery or a restore. Each disappears when that work is done. */

import { shellOperands } from '../../../util/shell-word.js';
import { inOrder } from '../../../util/words.js';
import type { NodeStatus } from '../../../wire/schemas/status.js';
import { importFromRouter } from '../advise/copies.js';
import { type ClusterFacts, leaderOf } from '../judge/members.js';
import { statusesOf } from '../judge/places.js';
import type { Reason } from './reason.js';

function note(code: string, sentence: string, remedy: string): Reason {
  return { code, level: 'info', sentence, remedy, node: null, shellOnly: true };
}

export function leftoverReasons(facts: ClusterFacts): readonly Reason[] {
  const leader = leaderOf(facts)?.record.status;
  if (leader === undefined) return [];
  const { absentHosts = [], isPushDue, hadBackups } = leader.leftovers ?? {};
  // A controller that runs has a reason of its own.
  const lost = absentHosts.filter((id) => !facts.nodes.has(id));
  const isScheduled = statusesOf(facts).some(({ state, backup }) => state === 'member' && backup !== null);
  return [
    lost.length > 0 &&
      note(
        'hosts-absent',
        `${inOrder(lost)} ${lost.length === 1 ? 'is not a member, but its key' : 'are not members, but their keys'} may still be valid.`,
        `Install a host that is to join. For hosts that are lost: \`quorate deploy remove ${shellOperands(lost)}\``,
      ),
    isPushDue === true &&
      note(
        'push-due',
        'This cluster comes from a backup or a recovery, so its NATS servers may accept keys that were revoked.',
        'With the latest copy of the key folder: `quorate auth push`',
      ),
    hadBackups === true &&
      !isScheduled &&
      note(
        'no-backup-schedule',
        'No backups are scheduled, although the cluster that this one replaces had a schedule.',
        'Set node.backup.every on at least two controllers, and restart them one at a time.',
      ),
    mayBeRebuilt(leader) &&
      note(
        'model-empty',
        'The model has never been written.',
        `If these ${leader.host?.platform === 'kubernetes' ? 'pods' : 'hosts'} replace a lost cluster, restore its backup: \`quorate restore FILE\`. Without one, use a router's model: ${importFromRouter}`,
      ),
  ].filter((reason) => reason !== false);
}

/** Freshly installed hosts found an empty cluster unless a router tells them of the earlier one. */
function mayBeRebuilt({ host, held }: NodeStatus): boolean {
  return host?.platform !== undefined && held?.entities === 0 && held.lastChangeAt === null;
}
