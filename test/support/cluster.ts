/** Extends the test cluster of `quorate/testing` with helpers that only the project's own end-to-end tests need. */
import { isDeepStrictEqual } from 'node:util';
import type { ApiClient, ApiParams, Entity } from '../../messaging/index.js';
import { type NatsConnection, openConnection } from '../../messaging/nats/connection.js';
import {
  agreeTimeoutMs,
  ClusterProcesses,
  isRefusedBy,
  leaderOf,
  membersOf,
  type Statuses,
  startOperation,
} from '../../messaging/testing/cluster-processes.js';
import type { Launch, LaunchOptions, TestProcess } from '../../messaging/testing/managed-process.js';
import { featureGateNames } from '../../messaging/wire/feature-gates.js';
import { kinds } from '../../messaging/wire/kinds/index.js';
import type { ModelChange } from '../../messaging/wire/schemas/model.js';
import type { OperationView } from '../../messaging/wire/schemas/operations.js';
import { type NatsServer, startNatsServer } from './nats.js';
import { quorateMain } from './process.js';

export { type Launch, type Statuses, startOperation, type TestProcess };

export interface ClusterOptions extends LaunchOptions {
  /** By default, the controllers get `steadyLeader`. Benchmarks, and tests of lost leaders, use the `shipped` timeouts. */
  readonly timing?: 'steady' | 'shipped';
}

export interface TestCluster {
  readonly name: string;
  readonly natsUrl: string;
  /** The NATS server that was started with the cluster. Throws if the test passed `natsUrl` instead. */
  readonly nats: NatsServer;
  readonly connection: NatsConnection;
  /** Its writes waive the default rollout policy, as the tests' commands do with `atOnce`. */
  readonly api: ApiClient;

  node(id: string): TestProcess;
  router(id: string): TestProcess;
  /** Starts a blank controller, which is not a member yet, and waits until it has announced itself. */
  startBlank(id: string): Promise<TestProcess>;
  startRouter(id: string): Promise<TestProcess>;

  /** These four methods send a signal to the controller or router with this id. */
  kill(id: string, signal?: NodeJS.Signals): Promise<void>;
  stop(id: string): Promise<void>;
  pause(id: string): void;
  resume(id: string): void;
  /** Starts a process again, and stops it first if it is running. `launch` also applies to later starts. */
  restart(id: string, launch?: Launch): Promise<void>;

  statuses(): Statuses;
  /** Waits until all running members report the same leader, and returns its id. */
  leader(timeoutMs?: number): Promise<string>;
  /** Ids of the running members except the leader. */
  followers(): Promise<readonly string[]>;
  waitUntil(condition: (statuses: Statuses) => boolean, what: string, timeoutMs?: number): Promise<Statuses>;
  /**
   * Waits until all running members follow one leader and have applied everything that was committed at the call. Also works
   * under load.
   */
  settles(timeoutMs?: number): Promise<void>;
  /** Waits until all members have the same last index, which requires that writes have ended, and then compares their models. */
  agrees(timeoutMs?: number): Promise<void>;

  /** Runs a workflow to its end. @throws if it does not end as `done`. */
  run(parameters: ApiParams<'operation.start'>, timeoutMs?: number): Promise<OperationView>;
  join(id: string, role?: 'voter' | 'learner'): Promise<OperationView>;
  remove(id: string): Promise<OperationView>;
  replace(old: string, by: string): Promise<OperationView>;
  /**
   * Transfers the leadership. If `to` is already the leader, for example after an unplanned election, the leadership
   * first moves to another member.
   */
  transfer(to?: string): Promise<OperationView>;

  /** The entities of all kinds on one controller, read without asking the leader. */
  modelOf(id: string): Promise<readonly Entity[]>;
  /** All changes in this controller's journal, oldest first. */
  changesOf(id: string): Promise<readonly ModelChange[]>;
  /** Ends all processes. Without this call, they end with the test file. */
  end(): Promise<void>;
}

const pageSize = 1000;
const requestTimeoutMs = 30_000;

/**
 * Arguments of `quorate node` that keep the leader and the term stable. With the shipped timing, a process that
 * stalls on a busy machine causes an election. With these arguments, however, a killed leader is replaced only after 3
 * to 6 s.
 */
export const steadyLeader = ['--election-timeout', '3s', '--heartbeat-interval', '200ms'] as const;

function isNewestVersion({ env, launch }: ClusterOptions): boolean {
  const protocolMax = launch?.env?.['QUORATE_PROTOCOL_MAX'] ?? env?.['QUORATE_PROTOCOL_MAX'];
  return protocolMax === undefined && (launch?.main ?? quorateMain) === quorateMain;
}

const haveAllGates = (statuses: Statuses): boolean =>
  statuses
    .values()
    .every(({ state, gates }) => !['member', 'standalone'].includes(state) || gates.length === featureGateNames.length);

/**
 * Starts the processes and bootstraps one cluster. Any controller may become the leader. Resolves when all controllers
 * are voters with the same model and, unless they run an older version, all feature gates are raised.
 */
export async function startCluster(options: ClusterOptions = {}): Promise<TestCluster> {
  const nats = options.natsUrl === undefined ? await startNatsServer({ config: options.natsConfig }) : undefined;
  const natsUrl = options.natsUrl ?? nats?.url ?? '';
  const name = options.name ?? 'test';
  const connection = await openConnection({ servers: natsUrl.split(','), name: 'test-cluster' });
  const nodeArguments = [...(options.timing === 'shipped' ? [] : steadyLeader), ...(options.nodeArguments ?? [])];
  const cluster = new RunningCluster(name, natsUrl, nats, connection, { requestTimeoutMs, ...options, nodeArguments });
  const { api } = cluster;
  const request: ApiClient['request'] = (verb, params, given) =>
    api.request(verb, params, { stages: 'none', ...given });
  Object.assign(cluster, { api: { ...api, request } });
  try {
    await cluster.bootstrap(options.controllers ?? 3);
    if (isNewestVersion(options)) await cluster.waitUntil(haveAllGates, 'all feature gates to be raised');
    if (options.standalone !== true) await cluster.agrees();
    await Promise.all(Array.from({ length: options.routers ?? 0 }, (_, index) => cluster.startRouter(`r${index + 1}`)));
  } catch (error) {
    await cluster.end();
    throw error;
  }
  return cluster;
}

class RunningCluster extends ClusterProcesses implements TestCluster {
  async followers(): Promise<readonly string[]> {
    const leader = await this.leader();
    return membersOf(this.statuses())
      .map((status) => status.node)
      .filter((id) => id !== leader);
  }

  async agrees(timeoutMs = agreeTimeoutMs): Promise<void> {
    const isQuiet = (all: Statuses): boolean => this.allHeard(all) && leaderOf(all) !== undefined && haveOneLog(all);
    const deadline = performance.now() + timeoutMs;
    for (;;) {
      const statuses = await this.askUntil(isQuiet, 'all running members to agree', timeoutMs);
      const ids = membersOf(statuses).map((status) => status.node);
      const models = await Promise.all(ids.map((id) => this.modelOf(id)));
      const different = ids.filter((_, index) => !isDeepStrictEqual(models[index], models[0]));
      if (different.length === 0) return;
      // The statuses may be older than the last write, so a follower may still be catching up. Compare again.
      if (performance.now() < deadline) continue;
      const sizes = ids.map((id, index) => `${id}: ${models[index]?.length} entities`).join(', ');
      throw new Error(`the models of ${different.join(', ')} differ from that of ${ids[0]} (${sizes})`);
    }
  }

  remove(id: string): Promise<OperationView> {
    return this.run({ workflow: 'remove', node: id });
  }

  replace(old: string, by: string): Promise<OperationView> {
    return this.run({ workflow: 'replace', node: old, with: by });
  }

  async transfer(to?: string): Promise<OperationView> {
    try {
      return await this.run({ workflow: 'transfer', to: to ?? null });
    } catch (error) {
      if (!isRefusedBy(error, 'target-not-leader')) throw error;
      await this.transfer();
      return this.transfer(to);
    }
  }

  async modelOf(id: string): Promise<readonly Entity[]> {
    const entities: Entity[] = [];
    // An older version returns an empty list for a kind that it does not know.
    for (const { kind } of kinds) {
      let more = true;
      for (let after: string | undefined; more; after = entities.at(-1)?.id) {
        const page = await this.api.request('model.list', { kind, after, limit: pageSize, stale: true }, { node: id });
        entities.push(...page.entities);
        more = page.more;
      }
    }
    return entities;
  }

  async changesOf(id: string): Promise<readonly ModelChange[]> {
    const changes: ModelChange[] = [];
    for (let more = true; more;) {
      const after = changes.at(-1)?.position ?? null;
      const page = await this.api.request('model.changes', { after, limit: pageSize }, { node: id });
      changes.push(...page.changes);
      more = page.more;
    }
    return changes;
  }
}

function haveOneLog(statuses: Statuses): boolean {
  const logs = membersOf(statuses).map(({ raft, position }) => ({
    term: raft?.term,
    lastIndex: raft?.lastIndex,
    isApplied: raft?.applied === raft?.lastIndex,
    configuration: raft?.configuration,
    position,
  }));
  return logs.every((log) => log.isApplied && isDeepStrictEqual(log, logs[0]));
}
