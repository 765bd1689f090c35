/** By step, the checks that run again just before it does what cannot be undone, because members may have failed since. */
import { type Check, cluster, keys, member, mode } from './index.js';

const voterLeaves = [cluster.quorumHealthy, member.votersRemain, member.quorumAfter, member.newestStateKept];

export const rechecks = {
  promote: [cluster.quorumHealthy, member.quorumAfter],
  'remove-member': voterLeaves,
  'demote-member': voterLeaves,
  exchange: [cluster.quorumHealthy, member.quorumAfter, member.newestStateKept],
  switch: [cluster.quorumHealthy],
  'remove-others': [cluster.quorumHealthy],
  'check-quorum': [keys.quorumRemains],
  'count-by-raft': [mode.diskSpace, mode.clusterIdFree, mode.routersUnderstandRaft],
  'count-by-legacy': [mode.diskSpace, mode.routersUnderstandLegacy],
} satisfies Record<string, readonly Check[]>;

export type RecheckName = keyof typeof rechecks;

/** These steps change no voters, and run while writes are paused. All others wait for new answers of the voters. */
export const rechecksInPause: readonly RecheckName[] = ['switch', 'count-by-raft', 'count-by-legacy'];
