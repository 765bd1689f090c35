/**
 * A cluster of real processes for end-to-end tests: a nats-server, controllers and routers, each with its own directory. The
 * methods express what tests do with them. Like any client, this class learns the controllers' state only over NATS.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { type ApiClient, createApiClient } from '../../messaging/api-client.js';
import { QuorateError } from '../../messaging/errors.js';
import type { ApiParams, Entity, ModelChange, NodeStatus, OperationView } from '../../messaging/index.js';
import type { NatsConnection } from '../../messaging/nats/connection.js';
import { openConnection } from '../../messaging/nats/connection.js';
import { type NatsServer, startNatsServer } from './nats.js';
import { quorateMain, type RunningProcess, startProcess, tailOf } from './process.js';
import { temporaryDirectory } from './temporary-directory.js';
import { eventually } from './wait.js';

export interface ClusterOptions {
  /** Number of voters, named n1, n2, …; default 3. */
  readonly controllers?: number;
  /** Starts only n1, as a standalone controller. */
  readonly standalone?: boolean;
  /** Only n1 begins the cluster, leads it, and the others are joined one by one. Takes twice as long. */
  readonly joined?: boolean;
  /** A single controller gets `--bootstrap-expect 1` at every start, instead of `--bootstrap`. */
  readonly founding?: boolean;
  /** Number of routers, named r1, r2, …; default 0. */
  readonly routers?: number;
  /** Address of running NATS servers, separated by commas. Default: a new server, which is stopped with the cluster. */
  readonly natsUrl?: string;
  /** Value of `--nats` for a controller or router that uses another address. */
  readonly natsUrlOf?: (id: string) => string;
  /** Configuration of the server that is started. */
  readonly natsConfig?: string;
  /** Default `test`. */
  readonly name?: string;
  /** Data directory of a controller or router. Default: a temporary directory for each. */
  readonly directoryOf?: (id: string) => string;
  /** Further arguments of every `quorate node`. */
  readonly nodeArguments?: readonly string[];
  /** Further arguments of every `quorate router`. */
  readonly routerArguments?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** Program and environment for the first start of controllers and routers. */
  readonly launch?: Launch;
}

/** Program and environment of a process, if they differ from this build. */
export interface Launch {
  /** Added to the environment. */
  readonly env?: Readonly<Record<string, string>>;
  /** Program of another build. */
  readonly main?: string;
  /** A file or pipe for its log. */
  readonly stderrTo?: string;
}

/** One controller or router. Its directory stays the same over restarts. */
export interface TestProcess {
  readonly id: string;
  readonly dataDirectory: string;
  /** The running process, or the last one; undefined before the first start. */
  readonly process: RunningProcess | undefined;
  isRunning(): boolean;
  /** Logs of all its processes so far. */
  logs(): string;
}

/** The last status of each running controller, by id. */
export type Statuses = ReadonlyMap<string, NodeStatus>;

export interface TestCluster {
  readonly name: string;
  readonly natsUrl: string;
  /** The server that was started with the cluster. @throws if the test passed a running one. */
  readonly nats: NatsServer;
  readonly connection: NatsConnection;
  readonly api: ApiClient;

  node(id: string): TestProcess;
  router(id: string): TestProcess;
  /** Starts another controller, which is blank and no member yet, and waits until it has announced itself. */
  startBlank(id: string): Promise<TestProcess>;
  startRouter(id: string): Promise<TestProcess>;

  /** Signals for one controller or router, by id. */
  kill(id: string, signal?: NodeJS.Signals): Promise<void>;
  stop(id: string): Promise<void>;
  pause(id: string): void;
  resume(id: string): void;
  /** Starts a process again, and stops it first if it is running. `launch` also applies to later starts. */
  restart(id: string, launch?: Launch): Promise<void>;

  statuses(): Statuses;
  /** Waits until all running members name the same leader, and returns its id. */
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
  transfer(to?: string): Promise<OperationView>;

  /** All entities of one controller, read without asking the leader. */
  modelOf(id: string): Promise<readonly Entity[]>;
  /** All changes in this controller's journal, oldest first. */
  changesOf(id: string): Promise<readonly ModelChange[]>;
  /** Ends all processes. Without this call, they end with the test file. */
  end(): Promise<void>;
}

const startTimeoutMs = 30_000;
const operationTimeoutMs = 60_000;
const agreeTimeoutMs = 30_000;
const kinds = ['router', 'service', 'identity', 'policy'] as const;
const askEveryMs = 250;
const pageSize = 1000;

interface Managed extends TestProcess {
  /** `once`: arguments for this start, and for no later one. */
  start(once?: readonly string[]): Promise<void>;
  launch: Launch;
  /** When the current process was started, in milliseconds since 1970. */
  startedAt: number;
}

function managedProcess(
  id: string,
  argumentsFor: (dataDirectory: string) => readonly string[],
  { env, launch = {}, directoryOf = temporaryDirectory }: ClusterOptions,
): Managed {
  const dataDirectory = directoryOf(id);
  const started: RunningProcess[] = [];
  return {
    id,
    dataDirectory,
    startedAt: 0,
    launch,
    get process() {
      return started.at(-1);
    },
    isRunning: () => started.at(-1)?.isRunning() ?? false,
    logs: () => started.map((process) => process.logs()).join(''),
    async start(once = []) {
      this.startedAt = Date.now();
      const { main = quorateMain, env: more, stderrTo } = this.launch;
      const args = [main, ...argumentsFor(dataDirectory), ...once];
      started.push(await startProcess(process.execPath, args, { name: id, env: { ...env, ...more }, stderrTo }));
    },
  };
}

/** Starts the processes, whose controllers begin one cluster. Any of them may lead. Resolves when all are voters and agree. */
export async function startCluster(options: ClusterOptions = {}): Promise<TestCluster> {
  const nats = options.natsUrl === undefined ? await startNatsServer({ config: options.natsConfig }) : undefined;
  const natsUrl = options.natsUrl ?? nats?.url ?? '';
  const name = options.name ?? 'test';
  const connection = await openConnection({ servers: natsUrl.split(','), name: 'test-cluster' });
  const cluster = new RunningCluster(name, natsUrl, nats, connection, options);
  try {
    await cluster.bootstrap(options.controllers ?? 3, options.routers ?? 0);
  } catch (error) {
    await cluster.end();
    throw error;
  }
  return cluster;
}

/** Starts a workflow, and repeats that while a latency check refuses it, because the machine may be busy for a moment. */
export async function startOperation(api: ApiClient, parameters: ApiParams<'operation.start'>): Promise<OperationView> {
  const deadline = performance.now() + operationTimeoutMs;
  for (;;) {
    try {
      return await api.request('operation.start', parameters);
    } catch (error) {
      const isSlowNow = error instanceof QuorateError && /candidate-(nats|disk)-latency failed/.test(error.message);
      if (!isSlowNow || performance.now() > deadline) throw error;
      await sleep(askEveryMs);
    }
  }
}

class RunningCluster implements TestCluster {
  readonly api: ApiClient;
  readonly #controllers = new Map<string, Managed>();
  readonly #routers = new Map<string, Managed>();
  readonly #heard = new Map<string, NodeStatus>();

  constructor(
    readonly name: string,
    readonly natsUrl: string,
    private readonly server: NatsServer | undefined,
    readonly connection: NatsConnection,
    private readonly options: ClusterOptions,
  ) {
    this.api = createApiClient({ connection, cluster: name, from: 'test' });
    this.api.watchStatus((status) => this.#heard.set(status.node, status));
  }

  async bootstrap(controllers: number, routers: number): Promise<void> {
    const ids = Array.from({ length: controllers }, (_, index) => `n${index + 1}`);
    if (this.options.standalone === true) {
      await this.#startController('n1', ['--standalone']);
      await this.#untilHeard('n1', (status) => status.state === 'standalone', 'n1 to serve alone');
      await Promise.all(Array.from({ length: routers }, (_, index) => this.startRouter(`r${index + 1}`)));
      return;
    }
    const isAlone = controllers === 1 && this.options.founding !== true;
    // The first release knows no other way.
    const joined = this.options.joined === true || this.options.launch?.main !== undefined || isAlone;
    await (joined ? this.#joinOneByOne(ids) : this.#beginTogether(ids));
    await this.agrees();
    await Promise.all(Array.from({ length: routers }, (_, index) => this.startRouter(`r${index + 1}`)));
  }

  async #beginTogether(ids: readonly string[]): Promise<void> {
    const expect = ['--bootstrap-expect', String(ids.length)];
    const [always, once] = this.options.founding === true ? [expect, []] : [[], expect];
    await Promise.all(ids.map((id) => this.#startController(id, always, once)));
    // Saves the seconds for which the first founder would listen for routers. It is refused if the cluster has begun.
    const [first = ''] = ids;
    await this.#untilHeard(first, ({ state }) => state !== 'starting', `${first} to start`);
    await this.api.request('cluster.bootstrap', {}, { node: first }).catch(() => undefined);
    await this.waitUntil(
      (all) => ids.every((id) => all.get(id)?.state === 'member'),
      'all to be members',
      startTimeoutMs,
    );
  }

  async #joinOneByOne([first = '', ...others]: readonly string[]): Promise<void> {
    await this.#startController(first, ['--bootstrap']);
    await Promise.all(others.map((id) => this.#startController(id, [])));
    await this.#untilHeard(first, (status) => status.raft?.role === 'leader', `${first} to lead`);
    for (const id of others) {
      await this.#untilHeard(id, (status) => status.state === 'blank', `${id} to announce itself as blank`);
      await this.join(id);
    }
  }

  get nats(): NatsServer {
    if (this.server === undefined)
      throw new Error('this cluster was given its nats-server: the test that gave it holds it');
    return this.server;
  }

  node(id: string): Managed {
    return found(this.#controllers, id);
  }

  router(id: string): Managed {
    return found(this.#routers, id);
  }

  async startBlank(id: string): Promise<TestProcess> {
    const controller = await this.#startController(id, []);
    await this.#untilHeard(id, (status) => status.state === 'blank', `${id} to announce itself as blank`);
    return controller;
  }

  /** `once`: not for a later start, at which a controller that has lost its directory would join by itself. */
  #startController(id: string, more: readonly string[], once: readonly string[] = []): Promise<Managed> {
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

  /** Like `waitUntil`, but asks the members meanwhile, because they publish a new index only once a second. */
  async #askUntil(condition: (statuses: Statuses) => boolean, what: string, timeoutMs: number): Promise<Statuses> {
    const ask = (): void =>
      void this.api.collectStatus(askEveryMs, (status) => this.#heard.set(status.node, status)).catch(() => undefined);
    const asking = setInterval(ask, askEveryMs);
    if (!condition(this.statuses())) ask();
    return this.waitUntil(condition, what, timeoutMs).finally(() => clearInterval(asking));
  }

  async #untilHeard(id: string, condition: (status: NodeStatus) => boolean, what: string): Promise<void> {
    await eventually(
      () => {
        const status = this.statuses().get(id);
        return (status !== undefined && condition(status)) || !this.node(id).isRunning();
      },
      { what, timeoutMs: startTimeoutMs, show: () => this.#describe() },
    );
    if (!this.node(id).isRunning())
      throw new Error(`${id} ended while waiting for ${what}:\n${tailOf(this.node(id).logs())}`);
  }

  async leader(timeoutMs = agreeTimeoutMs): Promise<string> {
    const statuses = await this.waitUntil((all) => leaderOf(all) !== undefined, 'one leader', timeoutMs);
    return leaderOf(statuses) ?? '';
  }

  async followers(): Promise<readonly string[]> {
    const leader = await this.leader();
    return membersOf(this.statuses())
      .map((status) => status.node)
      .filter((id) => id !== leader);
  }

  #allHeard(statuses: Statuses): boolean {
    return statuses.size === [...this.#controllers.values()].filter((controller) => controller.isRunning()).length;
  }

  async settles(timeoutMs = agreeTimeoutMs): Promise<void> {
    const deadline = performance.now() + timeoutMs;
    const leader = await this.leader(timeoutMs);
    // Ask the leader, because its last published status may be older than the test's latest write.
    const { raft } = await this.api.request('status.get', {}, { node: leader, timeoutMs });
    const commit = raft?.commit ?? 0;
    const haveApplied = (all: Statuses): boolean =>
      this.#allHeard(all) &&
      leaderOf(all) !== undefined &&
      membersOf(all).every(({ raft }) => (raft?.applied ?? 0) >= commit);
    const leftMs = Math.max(0, deadline - performance.now());
    await this.#askUntil(haveApplied, `all running members to have applied ${commit}`, leftMs);
  }

  async agrees(timeoutMs = agreeTimeoutMs): Promise<void> {
    const isQuiet = (all: Statuses): boolean => this.#allHeard(all) && leaderOf(all) !== undefined && haveOneLog(all);
    const deadline = performance.now() + timeoutMs;
    for (;;) {
      const statuses = await this.#askUntil(isQuiet, 'all running members to agree', timeoutMs);
      const ids = membersOf(statuses).map((status) => status.node);
      const models = await Promise.all(ids.map((id) => this.modelOf(id)));
      const different = ids.filter((_, index) => !isDeepStrictEqual(models[index], models[0]));
      if (different.length === 0) return;
      // The statuses may be older than the last write, so a follower may only seem to have caught up: compare again.
      if (performance.now() < deadline) continue;
      const sizes = ids.map((id, index) => `${id}: ${models[index]?.length} entities`).join(', ');
      throw new Error(`the models of ${different.join(', ')} differ from that of ${ids[0]} (${sizes})`);
    }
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

  remove(id: string): Promise<OperationView> {
    return this.run({ workflow: 'remove', node: id });
  }

  replace(old: string, by: string): Promise<OperationView> {
    return this.run({ workflow: 'replace', node: old, with: by });
  }

  transfer(to?: string): Promise<OperationView> {
    return this.run({ workflow: 'transfer', to: to ?? null });
  }

  async modelOf(id: string): Promise<readonly Entity[]> {
    const entities: Entity[] = [];
    for (const kind of kinds) {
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
    for (let more = true; more; ) {
      const after = changes.at(-1)?.position ?? null;
      const page = await this.api.request('model.changes', { after, limit: pageSize }, { node: id });
      changes.push(...page.changes);
      more = page.more;
    }
    return changes;
  }

  #describe(): unknown {
    return [...this.#controllers.values()].map((controller) => {
      const status = this.statuses().get(controller.id);
      const raft = status?.raft;
      const state = controller.isRunning() ? (status?.state ?? 'running, not heard') : 'ended';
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

const membersOf = (statuses: Statuses): readonly NodeStatus[] =>
  [...statuses.values()].filter((status) => status.state === 'member');

/** The leader that all running members name, if it also considers itself the leader. */
function leaderOf(statuses: Statuses): string | undefined {
  const members = membersOf(statuses);
  const named = new Set(members.map((status) => status.raft?.leader));
  const [leader] = named;
  const leads = typeof leader === 'string' && statuses.get(leader)?.raft?.role === 'leader';
  return named.size === 1 && leads ? leader : undefined;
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
