/** Tests when the leader tells followers that their entries are committed. */
import test from 'ava';
import { Cluster } from '../../../core/raft/harness/cluster.js';

const members = ['a', 'b', 'c'];

function clusterWithNotices(commitNoticeTicks: number): Cluster {
  const cluster = new Cluster(members, { commitNoticeTicks, heartbeatTicks: 5 });
  cluster.elect('a');
  cluster.sent.length = 0;
  return cluster;
}

const appendsWithoutEntries = (cluster: Cluster): number =>
  cluster.sent.filter((message) => message.type === 'append' && message.entries.length === 0).length;

test('without a notice delay, the leader announces each commit at once', (t) => {
  const cluster = clusterWithNotices(0);
  cluster.propose('a', 'x');
  cluster.settle();
  t.is(appendsWithoutEntries(cluster), 2);
  for (const id of members) t.is(cluster.status(id).commit, cluster.status('a').lastIndex);
});

test('with a notice delay, the commit index goes out with the first append after a tick, or else at a tick', (t) => {
  const cluster = clusterWithNotices(1);
  cluster.propose('a', 'x');
  cluster.settle();
  const first = cluster.status('a').lastIndex;
  t.is(cluster.status('a').commit, first, 'the leader has committed and can answer');
  t.is(cluster.status('b').commit, first - 1, 'the followers were not told yet');
  cluster.propose('a', 'y');
  cluster.settle();
  t.is(cluster.status('b').commit, first - 1, 'appends within one tick are applied together');
  t.is(appendsWithoutEntries(cluster), 0);
  // After two appends within one tick, the leader sends no notice, because it expects another append soon.
  cluster.raft('a').tick();
  cluster.settle();
  t.is(appendsWithoutEntries(cluster), 0);
  cluster.propose('a', 'z');
  cluster.settle();
  t.is(cluster.status('b').commit, first + 1);
  cluster.raft('a').tick();
  cluster.settle();
  for (const id of members) t.is(cluster.status(id).commit, first + 2);
});

test('with a notice delay, a single entry causes one commit notice per follower at the next tick, and no more', (t) => {
  const cluster = clusterWithNotices(1);
  cluster.raft('a').tick();
  cluster.settle();
  cluster.sent.length = 0;
  cluster.propose('a', 'x');
  cluster.settle();
  cluster.raft('a').tick();
  cluster.settle();
  for (const id of members) t.is(cluster.status(id).commit, cluster.status('a').lastIndex);
  t.is(appendsWithoutEntries(cluster), 2);
  cluster.raft('a').tick();
  t.false(cluster.raft('a').hasReady(), 'a tick without anything to say needs no turn');
});

test('the commit of a forwarded proposal is announced at once, because the follower is waiting for it', (t) => {
  const cluster = clusterWithNotices(1);
  cluster.propose('b', 'x');
  cluster.settle();
  t.is(cluster.status('b').commit, cluster.status('a').lastIndex);
});

test('the commit of a membership change is announced at once', (t) => {
  const cluster = clusterWithNotices(1);
  cluster.raft('a').proposeConfChange({ changes: [{ type: 'addLearner', id: 'd' }], transition: 'auto' });
  cluster.settle();
  t.deepEqual(cluster.status('b').configuration.learners, ['d']);
});

test('the append of a membership change carries the current commit index, even within a tick', (t) => {
  const cluster = clusterWithNotices(1);
  cluster.propose('a', 'x');
  cluster.settle();
  const { commit } = cluster.status('a');
  cluster.sent.length = 0;
  cluster.raft('a').proposeConfChange({ changes: [{ type: 'addLearner', id: 'd' }], transition: 'auto' });
  cluster.settle();
  t.like(cluster.sent[0], { type: 'append', commit, entries: [{ type: 'configuration' }] });
});
