/**
 * Watches the cluster from outside: clients write all the time, while its health is judged as by `quorate status`. The
 * figure is the longest time in which no write was acknowledged while the status said "Healthy".
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { followCluster } from '../../console/cli/commands/cluster/cluster-view.js';
import { type ApiClient, createApiClient } from '../../messaging/api-client.js';
import { openConnection } from '../../messaging/nats/connection.js';

export interface Silence {
  /** Longest time without an acknowledged write. */
  readonly longestMs: number;
  /** The longest part of such a time in which the status said "Healthy". */
  readonly unnoticedMs: number;
  readonly acknowledged: number;
}

export interface Observer {
  /** The measurements since the last call. */
  take(): Silence;
  /** Ids of all services whose creation was acknowledged. */
  readonly acknowledged: ReadonlySet<string>;
  stop(): Promise<void>;
}

export interface Load {
  readonly writers: number;
  readonly bytes: number;
}

const lookEveryMs = 50;
const patienceMs = 120_000;
const tagBytes = 1_000;

export async function observe(
  servers: readonly string[],
  cluster: string,
  { writers, bytes }: Load,
): Promise<Observer> {
  const connection = await openConnection({ servers, name: 'observer' });
  const client = createApiClient({ connection, cluster, from: 'observer' });
  const follower = await followCluster(client, connection, cluster);
  const tags = Object.fromEntries(
    Array.from({ length: Math.ceil(bytes / tagBytes) }, (_, place) => [`t${place}`, 'x'.repeat(tagBytes)]),
  );
  const acknowledged = new Set<string>();
  let stopped = false;
  let lastAt = performance.now();
  let blindSince = lastAt;
  let found = { longestMs: 0, unnoticedMs: 0, acknowledged: 0 };

  const look = (): void => {
    const now = performance.now();
    if (follower.view().health.level !== 'ok') blindSince = now;
    found.longestMs = Math.max(found.longestMs, now - lastAt);
    found.unnoticedMs = Math.max(found.unnoticedMs, now - Math.max(lastAt, blindSince));
  };

  async function write(writer: number, api: ApiClient): Promise<void> {
    for (let count = 0; !stopped; count += 1) {
      const id = `w${writer}-${count}`;
      try {
        await api.request('model.create', { kind: 'service', id, name: id, tags }, { timeoutMs: patienceMs });
        look();
        lastAt = performance.now();
        found.acknowledged += 1;
        acknowledged.add(id);
      } catch {
        await sleep(lookEveryMs);
      }
    }
  }

  const looking = setInterval(look, lookEveryMs);
  const writing = Array.from({ length: writers }, (_, writer) => write(writer, client));
  return {
    acknowledged,
    take() {
      look();
      const taken = found;
      found = { longestMs: 0, unnoticedMs: 0, acknowledged: 0 };
      lastAt = blindSince = performance.now();
      return taken;
    },
    async stop() {
      stopped = true;
      await Promise.all(writing);
      clearInterval(looking);
      follower.stop();
      await connection.close();
    },
  };
}
