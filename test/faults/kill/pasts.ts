/**
 * Simulates data directories that go back in time. A directory is copied whenever its process has been killed, and the
 * copy may later replace it. If another member is down at the same time, only the directory itself can reveal that it
 * is a copy.
 */
import { cpSync, rmSync } from 'node:fs';
import path from 'node:path';
import type { TestCluster } from '../../support/cluster.js';
import type { Random } from '../../support/random.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import type { RoundReport } from './report.js';

const wholeTimeoutMs = 60_000;

export interface LostPast {
  readonly past: RoundReport['past'];
  /** Restarts the members that were stopped meanwhile. */
  readonly othersBack: () => Promise<void>;
}

export class LostPasts {
  readonly #copies = new Map<string, string>();
  private readonly cluster: TestCluster;

  constructor(cluster: TestCluster) {
    this.cluster = cluster;
  }

  /**
   * Replaces a stopped member's directory with an older copy, or deletes it. Returns undefined if no copy exists yet;
   * one is then made for the next time.
   */
  async lose(id: string, random: Random): Promise<LostPast | undefined> {
    const { dataDirectory } = this.cluster.node(id);
    const copy = this.#copies.get(id);
    const made = path.join(temporaryDirectory(`copy-of-${id}`), 'data');
    cpSync(dataDirectory, made, { recursive: true, preserveTimestamps: true });
    this.#copies.set(id, made);
    if (copy === undefined) return undefined;
    const othersBack = async (): Promise<void> => undefined;
    rmSync(dataDirectory, { recursive: true });
    const isEmptied = random.chance(1 / 3);
    if (!isEmptied) cpSync(copy, dataDirectory, { recursive: true, preserveTimestamps: true });
    rmSync(copy, { recursive: true });
    if (isEmptied) return { past: 'emptied', othersBack };
    if (random.chance(0.5)) return { past: 'older copy', othersBack };
    const other = random.pick([...this.cluster.statuses().keys()].filter((each) => each !== id));
    await this.cluster.kill(other);
    return {
      past: 'older copy, another away',
      othersBack: async () => {
        await new Promise((resolve) => setTimeout(resolve, random.between(500, 2_000)));
        await this.cluster.restart(other);
      },
    };
  }

  /** Waits until the member votes and acknowledges again, and has caught up. */
  async whole(id: string): Promise<void> {
    await this.cluster.waitUntil(
      (all) => {
        const status = all.get(id);
        const commits = [...all.values()].map(({ raft }) => raft?.commit ?? 0);
        const isOld = status?.alarms.some(({ code }) => code === 'past-lost') ?? true;
        return status?.state === 'member' && !isOld && (status.raft?.commit ?? 0) >= Math.min(...commits);
      },
      `${id} to be a full voter again`,
      wholeTimeoutMs,
    );
  }
}
