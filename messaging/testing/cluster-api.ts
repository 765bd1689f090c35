/** A test cluster as the test of a router sees it. */
import type { ApiClient } from '../api-client.js';
import type { RouterOptions } from '../router/client-api.js';
import type { EntityDraft } from '../schemas/model.js';
import type { Rollout } from '../schemas/rollout.js';

export interface ClusterOptions {
  /** Number of voters, named n1, n2 and so on; 1 to 9. Default: 3, or 1 with `standalone`. */
  readonly controllers?: number;
  /** Entities to create, in this order. */
  readonly model?: readonly EntityDraft[];
  /** Starts only n1, without Raft. The other controllers join in {@link Cluster.migrate}. */
  readonly standalone?: boolean;
}

export interface SettleOptions {
  /** Routers that the test has stopped, or not started yet. */
  readonly except?: readonly string[];
  /** Default: 30,000. */
  readonly timeoutMs?: number;
}

export interface Cluster {
  readonly name: string;
  /** Address of the nats-server, which stays the same over its restarts. */
  readonly servers: readonly string[];
  /** Reads and writes the model, such as `api.request('model.update', …)`. */
  readonly api: ApiClient;
  /** Options for `connectRouter`. The same id always gets the same directory. {@link settled} waits for this router. */
  routerOptions(id: string): Pick<RouterOptions, 'cluster' | 'id' | 'servers' | 'dataDirectory'>;
  /**
   * Waits until the running controllers agree on a leader, and every router has applied, rejected or received the newest
   * change. Returns their reports, with all standing rejections. After the timeout, the error names what was missing.
   */
  settled(options?: SettleOptions): Promise<Rollout>;
  /** Ends the leader with SIGKILL, and returns its id. It does not wait for the election. */
  killLeader(): Promise<string>;
  /** Starts a controller again on its directory, after stopping it if it still runs. */
  restart(id: string): Promise<void>;
  /** Ends the nats-server with SIGKILL, which cuts every router off from the controllers. */
  stopNats(): Promise<void>;
  startNats(): Promise<void>;
  /** Writes a snapshot of the model, and returns the path of the file. */
  snapshot(): Promise<string>;
  /** Restores a snapshot, which begins a new timeline. Default: the model with which the cluster was started. */
  restore(file?: string): Promise<void>;
  /** Migrates a cluster that was started with `standalone` to Raft, which begins a new timeline. */
  migrate(): Promise<void>;
  /** The log of a controller, over all its starts. */
  logs(id: string): string;
  /** Ends all processes, and removes their directories and those of the routers. May be called again. */
  close(): Promise<void>;
}
