/**
 * A cluster of real processes, for tests and the demo: a nats-server, controllers and routers, each with its own directory. Like
 * any client, this class learns the controllers' state only over NATS.
 */

import { type ApiClient, createApiClient } from '../clients/api/client.js';
import type { NatsConnection } from '../nats/connection.js';
import { retryWhile } from '../util/poll.js';
import { QuorateError } from '../wire/errors.js';
import type { ApiParams } from '../wire/schemas/api.js';
import { findingSchema, type OperationView } from '../wire/schemas/operations.js';
import type { RouterView } from '../wire/schemas/router.js';
import type { NodeStatus } from '../wire/schemas/status.js';
import { type Launch, type LaunchOptions, type Managed, managedProcess, type TestProcess } from './managed-process.js';
import type { NatsServer } from './nats.js';
import { endOf, type RunningProcess, seeLog, tailOf } from './process.js';
import { eventually } from './wait.js';

/** The last status of each running controller, by id. */
export type Statuses = ReadonlyMap<string, NodeStatus>;

const startTimeoutMs = 30_000;
const operationTimeoutMs = 60_000;
export const agreeTimeoutMs = 30_000;
const askEveryMs = 250;
const lookEveryMs = 20;

/** Checks that can fail temporarily on a busy machine, during an election, or in a newly formed cluster. */
const transientChecks = [
  'candidate-reachable',
  'candidate-clock',
  'candidate-disk-latency',
  'candidate-nats-latency',
  'leader-committed-in-term',
  'leader-transferable',
  'newest-state-kept',
  'no-transfer-running',
  'quorum-healthy',
  'quorum-after',
  'quorum-without-it',
  'target-healthy',
  'target-caught-up',
];

/** Whether the error refuses an operation, and `check` is the first check that failed. */
export function isRefusedBy(error: unknown, check: string): boolean {
  if (!(error instanceof QuorateError)) return false;
  const findings = findingSchema.array().safeParse(error.details?.['findings']).data;
  return findings?.find(({ outcome }) => outcome === 'fail')?.check === check;
}

/** Starts a workflow, and retries while a transient check refuses it. */
export async function startOperation(api: ApiClient, parameters: ApiParams<'operation.start'>): Promise<OperationView> {
  return retryWhile(
    () => api.request('operation.start', parameters),
    (error) => transientChecks.some((check) => isRefusedBy(error, check)),
    { timeoutMs: operationTimeoutMs, everyMs: askEveryMs },
  );
}

export class ClusterProcesses {
  readonly api: ApiClient;
  readonly #controllers = new Map<string, Managed>();
  readonly #routers = new Map<string, Managed>();
  readonly #heard = new Map<string, NodeStatus>();
  readonly name: string;
  readonly natsUrl: string;
  private readonly server: NatsServer | undefined;
  readonly connection: NatsConnection;
  private readonly options: LaunchOptions;

  constructor(
    name: string,
    natsUrl: string,
    server: NatsServer | undefined,
    connection: NatsConnection,
    options: LaunchOptions,
  ) {
    this.name = name;
    this.natsUrl = natsUrl;
    this.server = server;
    this.connection = connection;
    this.options = options;
    const { operator: from = 'test', requestTimeoutMs: timeoutMs } = options;
    this.api = createApiClient({ connection, cluster: name, from, timeoutMs });
    this.api.watchStatus((status) => this.#heard.set(status.node, status));
  }

  /** Starts the controllers, and waits until they have formed a cluster. Any of them may become the leader. */
  async bootstrap(controllers: number): Promise<void> {
    const ids = Array.from({ length: controllers }, (_, index) => `n${index + 1}`);
    if (this.options.standalone === true) {
      await this.startController('n1', ['--standalone']);
      await this.untilHeard('n1', (status) => status.state === 'standalone', 'serve alone');
      return;
    }
    const isAlone = controllers === 1 && this.options.founding !== true;
    const joined = this.options.joined === true || isAlone;
    if (joined) return this.#joinOneByOne(ids);
    await this.startFounders(ids);
    await this.untilMembers(ids);
  }

  /** Starts controllers that form a cluster with `--bootstrap-expect`. Does not wait for a leader. */
  async startFounders(ids: readonly string[]): Promise<void> {
    const expect = ['--bootstrap-expect', String(ids.length)];
    const [always, once] = this.options.founding === true ? [expect, []] : [[], expect];
    await Promise.all(ids.map((id) => this.startController(id, always, once)));
    // This request skips the seconds for which the first controller would listen for routers of an earlier cluster. It
    // is refused if the cluster has already formed, which is harmless.
    const [first = ''] = ids;
    await this.untilHeard(first, ({ state }) => state !== 'starting', 'start');
    await this.api.request('cluster.bootstrap', {}, { node: first }).catch(() => undefined);
  }

  async untilMembers(ids: readonly string[]): Promise<void> {
    await Promise.all(ids.map((id) => this.untilHeard(id, ({ state }) => state === 'member', 'become a member')));
  }

  async #joinOneByOne([first = '', ...others]: readonly string[]): Promise<void> {
    await this.startController(first, ['--bootstrap']);
    await Promise.all(others.map((id) => this.startController(id, [])));
    await this.untilHeard(first, (status) => status.raft?.role === 'leader', 'lead');
    for (const id of others) {
      await this.untilHeard(id, (status) => status.state === 'blank', 'announce itself as blank');
      await this.join(id);
    }
  }

  get nats(): NatsServer {
    if (this.server === undefined)
      throw new Error('this cluster uses an external nats-server, which the test must control itself');
    return this.server;
  }

  node(id: string): Managed {
    return found(this.#controllers, id);
  }

  router(id: string): Managed {
    return found(this.#routers, id);
  }

  async startBlank(id: string): Promise<TestProcess> {
    const controller = await this.startController(id, []);
    await this.untilHeard(id, (status) => status.state === 'blank', 'announce itself as blank');
    return controller;
  }

  /**
   * The arguments in `once` are used only for this start. At a restart, they would make a controller that has lost its
   * directory join automatically.
   */
  startController(id: string, more: readonly string[], once: readonly string[] = []): Promise<Managed> {
    return this.#start(this.#controllers, 'node', id, [...(this.options.nodeArguments ?? []), ...more], once);
  }

  startRouter(id: string): Promise<TestProcess> {
    return this.#start(this.#routers, 'router', id, this.options.routerArguments ?? []);
  }

  async #start(
    kind: Map<string, Managed>,
    command: string,
    id: string,
    more: readonly string[],
    once: readonly string[] = [],
  ): Promise<Managed> {
    const natsUrl = this.options.natsUrlOf?.(id) ?? this.natsUrl;
    const common = [command, '--cluster', this.name, '--id', id, '--nats', natsUrl];
    const managed = managedProcess(id, (directory) => [...common, '--data-dir', directory, ...more], this.options);
    kind.set(id, managed);
    await managed.start(once);
    return managed;
  }

  #process(id: string): RunningProcess {
    const { process } = this.#controllers.get(id) ?? this.router(id);
    if (process === undefined) throw new Error(`${id} was never started`);
    return process;
  }

  async kill(id: string, signal?: NodeJS.Signals): Promise<void> {
    await this.#process(id).kill(signal);
  }

  async stop(id: string): Promise<void> {
    await this.#process(id).stop();
  }

  pause(id: string): void {
    this.#process(id).pause();
  }

  resume(id: string): void {
    this.#process(id).resume();
  }

  async restart(id: string, launch?: Launch): Promise<void> {
    if (this.#process(id).isRunning()) await this.stop(id);
    const managed = this.#controllers.get(id) ?? this.router(id);
    managed.launch = launch ?? managed.launch;
    // Forget the last status. The clock of the previous process may have been ahead, so its status could be mistaken
    // for one of the new process.
    this.#heard.delete(id);
    await managed.start();
  }

  statuses(): Statuses {
    // Ignore statuses of earlier processes.
    const current = [...this.#controllers.values()].flatMap((controller) => {
      const status = this.#heard.get(controller.id);
      const isCurrent = controller.isRunning() && status !== undefined && status.startedAt >= controller.startedAt;
      return isCurrent ? [[controller.id, status] as const] : [];
    });
    return new Map(current);
  }

  async waitUntil(condition: (statuses: Statuses) => boolean, what: string, timeoutMs?: number): Promise<Statuses> {
    const met = await eventually(() => condition(this.statuses()) && { statuses: this.statuses() }, {
      what,
      timeoutMs,
      show: () => this.#describe(),
    });
    return met.statuses;
  }

  /** Like `waitUntil`, but also polls the members, because they publish a new index only once a second. */
  protected async askUntil(
    condition: (statuses: Statuses) => boolean,
    what: string,
    timeoutMs: number,
  ): Promise<Statuses> {
    const ask = (): void =>
      void this.api.collectStatus(askEveryMs, (status) => this.#heard.set(status.node, status)).catch(() => undefined);
    const asking = setInterval(ask, askEveryMs);
    if (!condition(this.statuses())) ask();
    return this.waitUntil(condition, what, timeoutMs).finally(() => clearInterval(asking));
  }

  /**
   * Waits until the controller's status satisfies `condition`.
   * @param what completes the sentence "n1 did not …"
   * @throws QuorateError `process-ended` or `timeout`, with the end of the controller's log
   */
  async untilHeard(id: string, condition: (status: NodeStatus) => boolean, what: string): Promise<void> {
    const running = this.#process(id);
    const isOver = (): boolean => {
      const status = this.statuses().get(id);
      return (status !== undefined && condition(status)) || !running.isRunning();
    };
    await eventually(isOver, { what, timeoutMs: startTimeoutMs, intervalMs: lookEveryMs }).catch(() => {
      const message = `${running.name} did not ${what} within ${startTimeoutMs / 1000} s`;
      throw new QuorateError('timeout', message, { remedy: seeLog(running) });
    });
    if (running.isRunning()) return;
    throw new QuorateError('process-ended', await endOf(running), { remedy: seeLog(running) });
  }

  async onlineRouters(): Promise<readonly RouterView[]> {
    const routers: RouterView[] = [];
    for (let more = true; more;) {
      const page = await this.api.request('routers.list', { after: routers.at(-1)?.id });
      routers.push(...page.routers);
      more = page.more;
    }
    return routers.filter(({ online }) => online);
  }

  async leader(timeoutMs = agreeTimeoutMs): Promise<string> {
    const statuses = await this.waitUntil((all) => leaderOf(all) !== undefined, 'one leader', timeoutMs);
    return leaderOf(statuses) ?? '';
  }

  protected allHeard(statuses: Statuses): boolean {
    return statuses.size === [...this.#controllers.values()].filter((controller) => controller.isRunning()).length;
  }

  async settles(timeoutMs = agreeTimeoutMs): Promise<void> {
    const deadline = performance.now() + timeoutMs;
    const leader = await this.leader(timeoutMs);
    // Ask the leader, because its last published status may be older than the test's latest write.
    const { raft } = await this.api.request('status.get', {}, { node: leader, timeoutMs });
    const commit = raft?.commit ?? 0;
    const haveApplied = (all: Statuses): boolean =>
      this.allHeard(all) &&
      leaderOf(all) !== undefined &&
      membersOf(all).every(({ raft }) => (raft?.applied ?? 0) >= commit);
    const leftMs = Math.max(0, deadline - performance.now());
    await this.askUntil(haveApplied, `all running members to have applied ${commit}`, leftMs);
  }

  async run(parameters: ApiParams<'operation.start'>, timeoutMs = operationTimeoutMs): Promise<OperationView> {
    const { id } = await startOperation(this.api, parameters);
    const operation = await eventually(
      async () => {
        const record = await this.api.request('operation.get', { id });
        return record.finishedAt !== null && record;
      },
      { what: `the end of ${parameters.workflow}`, timeoutMs, show: () => this.#describe() },
    );
    if (operation.state === 'done') return operation;
    throw new Error(`${parameters.workflow} ended as ${operation.state}: ${JSON.stringify(operation, undefined, 2)}`);
  }

  join(id: string, role: 'voter' | 'learner' = 'voter'): Promise<OperationView> {
    return this.run({ workflow: 'join', node: id, role });
  }

  #describe(): unknown {
    return [...this.#controllers.values()].map((controller) => {
      const status = this.statuses().get(controller.id);
      const raft = status?.raft;
      const state = controller.isRunning() ? (status?.state ?? 'running, no status') : 'ended';
      const position = raft && {
        role: raft.role,
        term: raft.term,
        leader: raft.leader,
        commit: raft.commit,
        applied: raft.applied,
      };
      return { id: controller.id, state, ...position, log: tailOf(controller.logs()).split('\n').slice(-6) };
    });
  }

  async end(): Promise<void> {
    const all = [...this.#routers.values(), ...this.#controllers.values()];
    await Promise.all(all.map(({ process }) => process?.isRunning() && process.stop()));
    await this.connection.close();
    await this.server?.stop();
  }
}

function found(processes: ReadonlyMap<string, Managed>, id: string): Managed {
  const process = processes.get(id);
  if (process === undefined) throw new Error(`there is no ${id}; there are: ${[...processes.keys()].join(', ')}`);
  return process;
}

export const membersOf = (statuses: Statuses): readonly NodeStatus[] =>
  [...statuses.values()].filter((status) => status.state === 'member');

/** The leader that all running members name, if it also considers itself the leader. */
export function leaderOf(statuses: Statuses): string | undefined {
  const members = membersOf(statuses);
  const named = new Set(members.map((status) => status.raft?.leader));
  const [leader] = named;
  const leads = typeof leader === 'string' && statuses.get(leader)?.raft?.role === 'leader';
  return named.size === 1 && leads ? leader : undefined;
}
