/** Health is right in both directions at short and long election timeouts. */
import test from 'ava';
import { judgeHealth } from '../../../messaging/health/judge.js';
import { heard } from '../../../messaging/health/members.js';
import { startCluster } from '../../support/cluster.js';
import { untilHealth } from '../../support/health.js';

/** Number of different seconds in which a status is judged: more than pass between two proofs of an idle follower. */
const idleSeconds = 6;

for (const [timeout, heartbeat] of [
  ['200ms', '50ms'],
  ['1s', '50ms'],
  ['5s', '1500ms'],
] as const) {
  test(`election timeout ${timeout}: an idle cluster takes writes, and one without its leader does not`, async (t) => {
    const cluster = await startCluster({
      nodeArguments: ['--election-timeout', timeout, '--heartbeat-interval', heartbeat],
    });
    t.teardown(() => cluster.end());
    await untilHealth(cluster, 'a healthy cluster', ({ level }) => level === 'ok');
    const wrong = new Set<string>();
    const seen = new Set<number>();
    await cluster.waitUntil((all) => {
      const now = Date.now();
      const nodes = new Map([...all].map(([id, status]) => [id, heard(status, now)]));
      const connection = { up: true, since: now, lastHeardAt: now };
      const { reasons } = judgeHealth({ now, startedAt: null, cluster: cluster.name, connection, nodes });
      // A busy machine may cause an election, but never one of these.
      for (const { code, sentence } of reasons)
        if (['not-acknowledging', 'contact-slow', 'no-writes'].includes(code)) wrong.add(sentence);
      seen.add(Math.floor((all.get('n1')?.at ?? 0) / 1_000));
      return seen.size > idleSeconds;
    }, 'some statuses of the idle cluster');
    t.deepEqual([...wrong], []);

    const [follower = ''] = await cluster.followers();
    await Promise.all([cluster.kill(await cluster.leader()), cluster.kill(follower)]);
    const { sentence } = await untilHealth(cluster, 'no writes', ({ takesWrites }) => takesWrites === false);
    t.regex(sentence, /^NO QUORUM/);
  });
}
