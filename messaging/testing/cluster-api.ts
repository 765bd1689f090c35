/** The interface of a test cluster, for use in the tests of a router. */
import type { ApiClient } from '../clients/api/client.js';
import type { RouterOptions } from '../clients/router/options.js';
import type { EntityDraft } from '../wire/schemas/model.js';
import type { ReportSummary } from '../wire/schemas/rollout.js';

export interface ClusterOptions {
  /** Number of voters, named n1, n2 and so on; 1 to 9. Default: 3, or 1 with `standalone`. */
  readonly controllers?: number;
  /** Entities to create, in this order. */
  readonly model?: readonly EntityDraft[];
  /** Starts only n1, without Raft. The other controllers join in {@link Cluster.migrate}. */
  readonly standalone?: boolean;
}

export interface SettleOptions {
  /** Ids of routers not to wait for, because the test has stopped them or has not started them yet. */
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
  /**
   * Returns options for `connectRouter`. The same id always gets the same directory. From then on, {@link settled}
   * waits for this router.
   */
  routerOptions(id: string): Pick<RouterOptions, 'cluster' | 'id' | 'servers' | 'dataDirectory'>;
  /**
   * Waits until the running controllers agree on a leader, and every router has applied, rejected or received the
   * newest change. Returns the routers' reports, including all current rejections. If it times out, the error names the
   * condition that was not met.
   */
  settled(options?: SettleOptions): Promise<ReportSummary>;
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
  /** Returns the log of a controller, across all its restarts. */
  logs(id: string): string;
  /**
   * Stops all processes, and removes their directories and those of the routers. It is safe to call this more than
   * once.
   */
  close(): Promise<void>;
}
