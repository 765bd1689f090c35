/**
 * Observes the cluster from outside. Clients write continuously, while the cluster's health is evaluated as
 * `quorate status` does it. The observer measures the longest periods in which the status was wrong: it reported
 * "Healthy" although no write succeeded, or "no writes" although writes succeeded.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { followCluster } from '../../../console/session/cluster-view.js';
import { type ApiClient, createApiClient } from '../../../messaging/clients/api/client.js';
import { openConnection } from '../../../messaging/nats/connection.js';

export interface Silence {
  /** Longest time without an acknowledged write. */
  readonly longestMs: number;
  /** Longest time without an acknowledged write during which the status reported "Healthy". */
  readonly unnoticedMs: number;
  /**
   * Longest time between two acknowledged writes during which the status always reported that no writes are accepted.
   */
  readonly falseAlarmMs: number;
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
  /** Pause of each writer between two writes. By default, there is none. */
  readonly pauseMs?: number;
}

const lookEveryMs = 50;
const patienceMs = 120_000;
const tagBytes = 1_000;

export async function observe(
  servers: readonly string[],
  cluster: string,
  { writers, bytes, pauseMs }: Load,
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
  /** Time of the first acknowledgement since the status began to report that no writes are accepted. */
  let contradictedAt: number | undefined;
  let found = { longestMs: 0, unnoticedMs: 0, falseAlarmMs: 0, acknowledged: 0 };

  const look = (isAcknowledged = false): void => {
    const now = performance.now();
    const { level, takesWrites } = follower.view().health;
    if (level !== 'ok') blindSince = now;
    if (takesWrites !== false) contradictedAt = undefined;
    else if (isAcknowledged) {
      contradictedAt ??= now;
      found.falseAlarmMs = Math.max(found.falseAlarmMs, now - contradictedAt);
    }
    found.longestMs = Math.max(found.longestMs, now - lastAt);
    found.unnoticedMs = Math.max(found.unnoticedMs, now - Math.max(lastAt, blindSince));
  };

  async function write(writer: number, api: ApiClient): Promise<void> {
    for (let count = 0; !stopped; count += 1) {
      const id = `w${writer}-${count}`;
      try {
        await api.request('model.create', { kind: 'service', id, name: id, tags }, { timeoutMs: patienceMs });
        look(true);
        lastAt = performance.now();
        found.acknowledged += 1;
        acknowledged.add(id);
        if (pauseMs !== undefined) await sleep(pauseMs);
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
      found = { longestMs: 0, unnoticedMs: 0, falseAlarmMs: 0, acknowledged: 0 };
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
