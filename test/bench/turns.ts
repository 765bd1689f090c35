/** Measures how long a controller stays in one turn of its event loop. Needs Linux. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TestCluster } from '../support/cluster.js';

/** The most processor time that the main thread spent before it answered a request for its status, until `work` has ended. */
export async function longestTurnMs(cluster: TestCluster, node: string, work: Promise<unknown>): Promise<number> {
  const pid = cluster.node(node).process?.pid;
  const usedMs = () => Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'utf8'), 10) / 1e6;
  let [hasEnded, longest] = [false, 0];
  const ended = work.finally(() => {
    hasEnded = true;
  });
  do {
    const before = usedMs();
    await sleep(1);
    await cluster.api.request('status.get', {}, { node, timeoutMs: 60_000 });
    longest = Math.max(longest, usedMs() - before);
  } while (!hasEnded);
  await ended;
  return Math.round(longest);
}
