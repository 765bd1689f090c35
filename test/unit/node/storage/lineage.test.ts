/** Which cluster has replaced which, and whose routers a successor takes over. */
import test from 'ava';
import { isInherited } from '../../../../node/server/fleet/divergence/succession.js';
import { type ClusterLineage, successorIn, supersedes } from '../../../../node/storage/lineage.js';

function cluster(clusterId: string, epoch: number, ...succeeds: string[]): ClusterLineage {
  return { clusterId, succeeds, position: { timeline: { id: clusterId, epoch }, indexType: 'raft', index: 1 } };
}

test('a successor supersedes its predecessor whatever their epochs, and no unrelated cluster', (t) => {
  t.true(supersedes(cluster('b', 1_001, 'a'), cluster('a', 5_000)));
  t.false(supersedes(cluster('a', 5_000), cluster('b', 1_001, 'a')));
  t.false(supersedes(cluster('b', 1_001, 'a'), cluster('c', 1)));
});

test('a member learns of a successor from its peers, unless its cluster has taken the routers back', (t) => {
  const peer = { ...cluster('a', 1), supersededBy: { clusterId: 'b', epoch: 1_001 } };
  const back = cluster('a', 2_001, 'b');
  t.deepEqual(successorIn(peer, cluster('a', 1)), peer.supersededBy);
  t.is(successorIn(peer, cluster('c', 1)), undefined);
  t.is(successorIn(peer, back), undefined);
  t.deepEqual([supersedes(back, cluster('b', 1_001, 'a')), supersedes(cluster('b', 1_001, 'a'), back)], [true, false]);
});

test("a successor adopts only the routers that the operator's decision covers", (t) => {
  const verdicts = (clusterId: string | null, succeeds?: string[]) =>
    [true, false].map((isJustRestored) => isInherited({ clusterId, succeeds }, cluster('b', 1, 'a'), isJustRestored));
  t.deepEqual(verdicts('a', []), [true, true]);
  t.deepEqual(verdicts('a'), [true, false], 'an older router cannot say whether its cluster has replaced this one');
  t.deepEqual(verdicts('sibling', ['a']), [true, false]);
  t.deepEqual(verdicts('a', ['b']), [false, false]);
  t.deepEqual(verdicts('b', ['a']), [false, false]);
  t.deepEqual(verdicts('unrelated', []), [false, false]);
  t.deepEqual(verdicts(null), [false, false]);
});
