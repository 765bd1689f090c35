/** When real processes are killed, writes continue, and every member has all acknowledged writes in the same order. */
import test, { type ExecutionContext } from 'ava';
import { startCluster } from '../../support/cluster.js';
import { type Load, startLoad } from '../../support/load.js';

const members = ['n1', 'n2', 'n3'];
const cluster = await startCluster({
  nodeArguments: ['--compact-every', '60', '--compact-keep', '20'],
});
test.after.always(() => cluster.end());

/** Every member holds every acknowledged write once, at the index that was acknowledged, in the same order as the others. */
async function everythingIsThere(t: ExecutionContext, load: Load): Promise<void> {
  await cluster.agrees();
  const histories = await Promise.all(members.map((id) => cluster.changesOf(id)));
  const [first = []] = histories;
  const orders = histories.map((changes) =>
    changes.map(({ position, entity }) => `${position.index} ${entity.id}`).join('\n'),
  );
  for (const order of orders.slice(1))
    t.is(order, orders[0] ?? '', 'the same changes in the same order on every member');
  const indexes = new Map(first.map(({ position, entity }) => [entity.id, position.index]));
  t.is(indexes.size, first.length, 'no write was applied twice');
  for (const { id, index } of load.acknowledged)
    if (indexes.get(id) !== index) t.fail(`${id} was acknowledged at ${index} and stands at ${indexes.get(id)}`);
  for (const [place, { previousIndex }] of first.entries())
    if (previousIndex !== (first[place - 1]?.position.index ?? 0)) t.fail(`a gap before change ${place}`);
  t.true(first.length >= load.acknowledged.length);
}

const survives = test.macro(async (t, label: string, fault: (t: ExecutionContext, load: Load) => Promise<void>) => {
  const load = startLoad(cluster.api, 8, { label, pauseMs: 30 });
  await load.progress(40);
  await fault(t, load);
  await load.progress(40);
  await load.stop();
  t.deepEqual(load.failures, []);
  await everythingIsThere(t, load);
});

test.serial(
  'a leader that is stopped gracefully hands over, and no write is lost',
  survives,
  'stop',
  async (t, load) => {
    const leader = await cluster.leader();
    const before = cluster.statuses().get(leader)?.raft?.term ?? 0;
    await cluster.stop(leader);
    await load.progress(40);
    const next = await cluster.leader();
    t.not(next, leader);
    t.is(cluster.statuses().get(next)?.raft?.term, before + 1, 'one term further: nobody had to campaign twice');
    await cluster.restart(leader);
  },
);

test.serial(
  'a killed leader catches up after the log was compacted, and no write is lost',
  survives,
  'kill',
  async (_t, load) => {
    const leader = await cluster.leader();
    await cluster.kill(leader);
    await load.progress(40);
    const missed = load.acknowledged.at(-1)?.index ?? 0;
    await cluster.waitUntil(
      (all) => [...all.values()].every(({ raft }) => (raft?.firstIndex ?? 0) > missed),
      'the others to compact their logs',
    );
    await cluster.restart(leader);
  },
);
