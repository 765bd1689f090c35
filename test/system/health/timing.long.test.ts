/** At short and long election timeouts, health reports neither a false failure nor a false success. */
import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { judgeHealth } from '../../../messaging/rules/health/judge/judge.js';
import { heard } from '../../../messaging/rules/health/judge/members.js';
import { type Statuses, startCluster } from '../../support/cluster.js';
import { untilHealth } from '../../support/health.js';
import { eventually } from '../../support/wait.js';

/**
 * The number of different seconds in which health is evaluated. It exceeds the interval at which an idle follower
 * proves that it can store entries.
 */
const idleSeconds = 6;

for (const [timeout, heartbeat] of [
  ['200ms', '50ms'],
  ['1s', '50ms'],
  ['5s', '1500ms'],
] as const) {
  test(`election timeout ${timeout}: health reports an idle cluster as writable, and one without a quorum as not`, async (t) => {
    const cluster = await startCluster({
      timing: 'shipped',
      nodeArguments: ['--election-timeout', timeout, '--heartbeat-interval', heartbeat],
    });
    t.teardown(() => cluster.end());
    await untilHealth(cluster, 'a healthy cluster', ({ level }) => level === 'ok');
    const seen = new Set<number>();
    const isAlwaysRight = (all: Statuses): boolean => {
      const now = Date.now();
      const nodes = new Map([...all].map(([id, status]) => [id, heard(status, now)]));
      const connection = { up: true, since: now, lastHeardAt: now };
      const { reasons } = judgeHealth({ now, startedAt: null, cluster: cluster.name, connection, nodes });
      const found = reasons.find(({ code }) => ['not-acknowledging', 'contact-slow', 'no-writes'].includes(code));
      if (found !== undefined) {
        // A stalled process may cause such a reason once, so start again. A bug would cause it between any two proofs.
        seen.clear();
        throw new Error(found.sentence);
      }
      seen.add(Math.floor((all.get('n1')?.at ?? 0) / 1_000));
      return seen.size > idleSeconds;
    };
    await cluster.waitUntil(isAlwaysRight, `${idleSeconds} s in which the idle cluster is said to take writes`, 60_000);

    const [follower = ''] = await cluster.followers();
    await Promise.all([cluster.kill(await cluster.leader()), cluster.kill(follower)]);
    const { sentence } = await untilHealth(cluster, 'no writes', ({ takesWrites }) => takesWrites === false);
    t.regex(sentence, /^NO QUORUM/);
  });
}

for (const nodeArguments of [[], ['--election-timeout', '200ms']]) {
  const adapts = nodeArguments.length === 0;
  test.serial(
    `after a pause, ${adapts ? 'the default timeout grows on all members' : 'a set timeout stays'}`,
    async (t) => {
      const cluster = await startCluster({ timing: 'shipped', nodeArguments });
      t.teardown(() => cluster.end());
      const pauseMs = 500;
      const reports = () => [...cluster.statuses().values()].map(({ instability }) => instability);
      // Pauses just after the start teach nothing, so they are repeated.
      const pause = async (): Promise<boolean> => {
        cluster.pause('n2');
        await sleep(pauseMs);
        cluster.resume('n2');
        await cluster.agrees();
        return reports().some((report) => (report?.silenceMs ?? 0) >= pauseMs);
      };
      await eventually(pause, { what: 'a recorded silence', timeoutMs: 60_000 });
      const haveGrown = () => reports().map((report) => (report?.addedMs ?? 0) >= pauseMs);
      if (adapts) await cluster.waitUntil(() => haveGrown().every(Boolean), 'longer timeouts');
      t.deepEqual(haveGrown(), [adapts, adapts, adapts]);
    },
  );
}
