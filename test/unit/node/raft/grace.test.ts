/** The silence that a member puts down to its own connection. */
import test from 'ava';
import { Cluster } from '../../../core/raft/harness/cluster.js';

function withGrace(...ids: string[]): Cluster {
  const cluster = new Cluster(['a', 'b', 'c']).elect('a');
  for (const id of ids) cluster.raft(id).setGraceTicks(100);
  return cluster;
}

test('grace: leader and term outlast an outage of all links that is shorter than the grace', (t) => {
  const cluster = withGrace('a', 'b', 'c').cut('a', 'b', 'c').tick(90);
  t.deepEqual(
    ['a', 'b', 'c'].map((id) => cluster.raft(id).leader),
    ['a', 'a', 'a'],
  );
  cluster.heal().tick(5).propose('a', 'after');
  t.deepEqual(cluster.tick(5).values('c'), ['after']);
  t.is(cluster.raft('a').term, 2);
});

test('grace: after it, the leader steps down, and the followers campaign', (t) => {
  const cluster = withGrace('a', 'b', 'c').cut('a', 'b', 'c').tick(125);
  t.deepEqual(
    ['a', 'b', 'c'].map((id) => cluster.raft(id).leader),
    [undefined, undefined, undefined],
  );
});

test('grace: one follower that has kept its connection replaces a silent leader in the usual time', (t) => {
  const cluster = withGrace('a', 'b').cut('a').tick(25);
  t.is(cluster.raft('c').role, 'leader');
  cluster.propose('a', 'stale');
  cluster.heal().tick(5);
  t.is(cluster.raft('a').leader, 'c');
  t.deepEqual(cluster.values('a'), []);
});

test('grace: members without a leader elect one in the usual time', (t) => {
  const cluster = new Cluster(['a', 'b', 'c']);
  for (const id of ['a', 'b', 'c']) cluster.raft(id).setGraceTicks(100);
  t.not(cluster.tick(50).leader, undefined);
});
