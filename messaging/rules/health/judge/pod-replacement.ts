import { judgeHealth } from './judge.js';
import { type ClusterFacts, configurationOf, leaderOf } from './members.js';
import { statusesOf } from './places.js';
import { spareVotersWithout } from './voters.js';

/** Whether the other voters keep the quorum, and so the data, while this pod starts again with an empty volume. */
export function mayEmptyVolume(facts: ClusterFacts, id: string): boolean {
  const configuration = configurationOf(facts)?.configuration;
  if (configuration === undefined || leaderOf(facts) === null) return false;
  const { ableVoters } = judgeHealth(facts);
  return spareVotersWithout(configuration, id, (voter) => ableVoters.includes(voter), statusesOf(facts)) >= 0;
}
