/** Only one of two clusters with the same name answers, and both choose the same one. */
import test from 'ava';
import { outranks, type Standing, standingOf } from '../../../../../../messaging/rules/health/advise/two-clusters.js';
import type { NodeStatus } from '../../../../../../messaging/wire/schemas/status.js';
import { RivalClusters } from '../../../../../../node/server/cluster/watch/rival-clusters.js';
import { nodeStatus } from '../../../../../core/workflows/world.js';
import { clockAt, fakeContext } from '../../../../../support/context.js';

interface Said {
  readonly clusterId?: string;
  readonly voters?: readonly string[];
  readonly begunAt?: number;
  readonly hasQuorum?: boolean;
}

function says(
  node: string,
  { clusterId = 'ours', voters = [node], begunAt = 100, hasQuorum = true }: Said = {},
): NodeStatus {
  const raft = { configuration: { voters, votersOutgoing: [], learners: [], learnersNext: [] }, hasQuorum };
  const member = {
    id: node,
    name: node,
    version: '0.1.0',
    protocol: { min: 1, max: 1 },
    addresses: [],
    addedAt: begunAt,
  };
  return { ...nodeStatus(node, 'member', raft as unknown as NodeStatus['raft']), clusterId, members: [member] };
}

function watching() {
  let now = 0;
  let changes = 0;
  const context = fakeContext({ clock: clockAt(() => now), dataDirectory: '/data' });
  const { alarms, signals } = context;
  signals.on('rivalsChanged', () => {
    changes += 1;
  });
  const rivals = new RivalClusters(context);
  return {
    rivals,
    /** Advances time. Every second, delivers this controller's own status and the statuses in `heard`. */
    pass(seconds: number, ...heard: readonly NodeStatus[]): void {
      for (let second = 0; second < seconds; second += 1) {
        now += 1_000;
        for (const status of [says('n1'), ...heard]) rivals.heard(status);
      }
    },
    changes: () => changes,
    alarms: () => alarms.list().map(({ code, message }) => `${code}: ${message}`),
  };
}

const larger: Said = { clusterId: 'theirs', voters: ['m1', 'm2', 'm3'] };

test('of two clusters with one name, the one with fewer voters stops answering until the other is gone', (t) => {
  const { rivals, pass, alarms, changes } = watching();
  pass(1, says('n2'));
  t.false(rivals.standsAside, 'its own members are no rivals');
  pass(1, says('m1', larger));
  t.true(rivals.standsAside);
  t.regex(alarms()[0] ?? '', /^standing-aside: .*cluster id theirs, 3 voters/u);
  pass(9);
  t.true(rivals.standsAside, 'it may come back');
  pass(2);
  t.false(rivals.standsAside);
  t.deepEqual([alarms(), changes()], [[], 2]);
});

test('a rival cluster without a quorum is ignored, unless it was seen with a quorum before', (t) => {
  const { rivals, pass } = watching();
  pass(20, says('m1', { ...larger, hasQuorum: false }));
  t.false(rivals.standsAside, 'what is left of a dead one');
  pass(1, says('m1', larger));
  pass(60, says('m1', { ...larger, hasQuorum: false }));
  t.true(rivals.standsAside, 'it elects a leader, or waits for a member');
});

test("a process with this controller's id is recognised as a rival if it belongs to another cluster", (t) => {
  const { rivals, pass } = watching();
  pass(1);
  rivals.heard(says('n1', larger), false);
  t.true(rivals.standsAside);
  pass(1);
  t.true(rivals.standsAside, 'and is not taken for ours');
});

test('a blank or removed controller does not count as a rival cluster, but a standalone one does', (t) => {
  t.is(standingOf(nodeStatus('m1', 'blank', null)), null);
  t.is(standingOf(nodeStatus('m1', 'removed', null)), null);
  t.like(standingOf({ ...nodeStatus('m1', 'standalone', null), clusterId: 'alone' }), { voters: 1 });
});

test('rival clusters are ranked by number of voters, then by age, then by id', (t) => {
  const standings = ['a', 'b'].flatMap((clusterId) =>
    [1, 3].flatMap((voters) =>
      [100, 200, Number.POSITIVE_INFINITY].map((begunAt): Standing => ({ clusterId, voters, begunAt })),
    ),
  );
  for (const one of standings)
    for (const other of standings)
      if (one.clusterId !== other.clusterId) t.true(outranks(one, other) !== outranks(other, one));
  t.true(outranks({ clusterId: 'b', voters: 3, begunAt: 200 }, { clusterId: 'a', voters: 1, begunAt: 100 }));
  t.true(outranks({ clusterId: 'b', voters: 1, begunAt: 100 }, { clusterId: 'a', voters: 1, begunAt: 200 }));
});
