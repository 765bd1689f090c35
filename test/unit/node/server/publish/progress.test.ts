/** A leader's report on its followers. */
import test from 'ava';
import { progressViews } from '../../../../../node/server/publish/status.js';
import { Cluster } from '../../../../core/raft/harness/cluster.js';

const tickMs = 100;

test('a follower has no last contact until it first answers the leader, and keeps one after it falls silent', (t) => {
  const cluster = new Cluster(['a', 'b', 'c']).cut('c').elect('a');
  const contact = (id: string) =>
    progressViews(cluster.status('a'), tickMs).find((each) => each.id === id)?.lastContactMs;
  t.is(contact('c'), null, 'it had no time to answer');
  cluster.tick(15);
  t.is(contact('c'), null);
  t.true((contact('b') ?? Number.POSITIVE_INFINITY) <= tickMs);
  cluster.heal().tick(2);
  t.true((contact('c') ?? Number.POSITIVE_INFINITY) <= tickMs);
  cluster.cut('c').tick(15);
  t.true((contact('c') ?? 0) >= 14 * tickMs);
});
