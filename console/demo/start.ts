/**
 * Starts the parts of a demo in the order in which they are useful: server, controllers, model, routers.
 */

import type { EventEmitter } from 'node:events';
import { cp } from 'node:fs/promises';
import { join, relative } from 'node:path';
import type { ApiClient } from '../../messaging/clients/api/client.js';
import type { NatsConnection } from '../../messaging/nats/connection.js';
import type { ClusterProcesses } from '../../messaging/testing/cluster-processes.js';
import type { LaunchOptions } from '../../messaging/testing/managed-process.js';
import { startNatsServer } from '../../messaging/testing/nats.js';
import { seeLog } from '../../messaging/testing/process.js';
import { eventually } from '../../messaging/testing/wait.js';
import { retryWhile } from '../../messaging/util/poll.js';
import { isRetryable, QuorateError, toQuorateError } from '../../messaging/wire/errors.js';
import type { NodeStatus } from '../../messaging/wire/schemas/status.js';
import { program } from '../package-paths.js';
import { plural } from '../presentation/format.js';
import { makeLeader } from './first-leader.js';
import { configDrafts, type DemoFleet, type DemoRouter } from './fleet.js';
import { createModel, demoDrafts, trickle } from './model-data.js';
import { type Child, type ChildOptions, startChild } from './processes.js';
import type { DemoDirectory } from './record.js';

export const demoCluster = 'demo';

export interface DemoPlan {
  readonly directory: DemoDirectory;
  readonly natsProgram: string;
  readonly controllers: readonly string[];
  /** A further controller that starts blank, and waits to be joined. */
  readonly spare: string | null;
  readonly routers: readonly string[];
  /** Starts the first controller as standalone, and joins no others. */
  readonly standalone: boolean;
  readonly keep: boolean;
  /** After this is aborted, no further process is started. */
  readonly signal: AbortSignal;
  /** Emits `change` when a controller or router has started or ended. */
  readonly processEvents: EventEmitter<{ change: [] }>;
  readonly say: (sentence: string) => void;
}

/**
 * Starts nats-server on the port of the previous run, so that addresses saved by clients stay valid. If that port is in
 * use, it uses another port.
 */
export async function startServer(plan: DemoPlan): Promise<DemoServer> {
  const { directory } = plan;
  const port = directory.natsUrl === null ? undefined : Number(new URL(directory.natsUrl).port);
  const nats = await startServerOn(plan, port).catch((error: unknown) => {
    if (port === undefined || plan.signal.aborted) throw error;
    return startServerOn(plan, undefined);
  });
  directory.setNats(nats.url, demoCluster);
  return nats;
}

async function startServerOn(plan: DemoPlan, port: number | undefined): Promise<DemoServer> {
  const id = 'nats-server';
  let child: Child | undefined;
  const start = async (command: string, args: readonly string[]): Promise<Child> => {
    child = await startRecorded(plan, { id, name: id, command, args });
    return child;
  };
  const options = { program: plan.natsProgram, directory: plan.directory.folder(id), port, start };
  const { url } = await startNatsServer(options).catch((error: unknown) => {
    if (child === undefined) throw error;
    throw new QuorateError('process-ended', 'nats-server did not start', { remedy: seeLog(child), cause: error });
  });
  if (child === undefined) throw new Error('nats-server is listening, but its process was not recorded');
  return { url, child };
}

async function startRecorded({ directory, keep }: DemoPlan, options: Omit<ChildOptions, 'keep'>): Promise<Child> {
  const child = await startChild(directory, { ...options, keep });
  directory.addPid(options.id, child.pid);
  return child;
}

function track({ processEvents }: DemoPlan, children: Map<string, Child>, child: Child): void {
  children.set(child.id, child);
  processEvents.emit('change');
  void child.exited.then(() => processEvents.emit('change'));
}

/**
 * Returns the options that make the launcher of `quorate/testing` start the controllers in the demo's directory. Each
 * started controller is added to `children`.
 */
export function launchOptions(plan: DemoPlan, operator: string, children: Map<string, Child>): LaunchOptions {
  return {
    operator,
    founding: true,
    nodeArguments: ['--config', plan.directory.configFile],
    directoryOf: (id) => plan.directory.folder(id),
    async start(id, given) {
      plan.signal.throwIfAborted();
      const args = [program, ...given];
      const child = await startRecorded(plan, { id, name: `controller ${id}`, command: process.execPath, args });
      track(plan, children, child);
      return child;
    },
  };
}

/**
 * Starts the controllers. Resolves when one of them leads, or is serving as a standalone controller.
 */
export async function startControllers(
  { controllers, spare, standalone }: DemoPlan,
  processes: ClusterProcesses,
): Promise<void> {
  const [first = ''] = controllers;
  if (standalone)
    for (const id of controllers) await processes.startController(id, id === first ? ['--standalone'] : []);
  else await processes.startFounders(controllers);
  // In the data of an earlier run, the spare may be a voter, and the first controller may be removed.
  if (spare !== null) await processes.startController(spare, []);
  await processes.untilHeard(first, () => servingStatus(processes) !== undefined, 'find a leader');
}

/** The status of the leader, or of the standalone controller. */
export function servingStatus(processes: ClusterProcesses): NodeStatus | undefined {
  return [...processes.statuses().values()].find((status) => isAlone(status) || status.raft?.role === 'leader');
}

/** Whether the controller is standalone, either because of the flag or because of its data directory. */
export function isAlone(status: NodeStatus | undefined): boolean {
  return status?.state === 'standalone';
}

/**
 * Completes the demo once there is a leader. The routers start last, so that an operator who has waited for them finds
 * the model and its snapshot, whichever controller is then killed.
 */
export async function fill(plan: DemoPlan, parts: RunningDemo): Promise<void> {
  const {
    signal,
    say,
    controllers: [first = ''],
  } = plan;
  const { client, processes, routers, fleet } = parts;
  try {
    await retryWhile(() => createData(plan, parts), isRetryable, { ...dataAttempts, signal }).catch(withoutSnapshot);
    await makeLeader(processes, first, signal);
  } finally {
    for (const router of fleet.routers) await startRouter(plan, parts, router);
    if (!signal.aborted) trickle(client, signal);
  }
  await routersOnline(processes, routers.size, signal);
  // The start of the routers may have caused another election.
  await makeLeader(processes, first, signal);
  if (routers.size > 0 && !signal.aborted)
    say(`${plural(routers.size, 'router')} ${routers.size === 1 ? 'holds' : 'hold'} the model`);
}

/** A busy machine can cause a timeout or an election. */
const dataAttempts = { timeoutMs: 30_000, everyMs: 200 };

async function createData(plan: DemoPlan, { client, processes, fleet }: RunningDemo): Promise<void> {
  const members = servingStatus(processes)?.raft?.configuration.voters ?? [];
  await Promise.all([
    processes.untilMembers(plan.controllers.filter((id) => members.includes(id))),
    plan.spare !== null && processes.untilHeard(plan.spare, ({ state }) => state !== 'starting', 'start'),
    createModel(client, [...configDrafts(fleet), ...demoDrafts(plan.routers, fleet.routers)], plan.signal),
  ]);
  if (!plan.signal.aborted) await createSnapshot(plan, processes);
}

function withoutSnapshot(error: unknown): never {
  const failure = toQuorateError(error).toWire();
  throw QuorateError.fromWire({
    ...failure,
    message: `the demo could not create its snapshot: ${failure.message}`,
    remedy: `To create one, run :snapshot in the console. ${failure.remedy}`,
  });
}

const snapshotName = 'demo.snapshot';

/**
 * Writes a snapshot that the operator can restore, unless it is left from an earlier run. The last controller that has
 * the model stores it, because the first one is the leader, and therefore the first to be killed. The spare
 * gets a copy, as an off-site backup for the day when all voters are lost.
 */
async function createSnapshot({ directory, spare }: DemoPlan, processes: ClusterProcesses): Promise<void> {
  const holder = [...processes.statuses().values()].findLast((status) => isAlone(status) || status.state === 'member');
  if (holder === undefined) throw new QuorateError('no-responders');
  const { node } = holder;
  const { snapshots } = await processes.api.request('snapshot.list', {}, { node });
  const existing = snapshots.find(({ name }) => name === snapshotName);
  if (existing === undefined && !isAlone(holder)) await processes.settles();
  const { path } = existing ?? (await processes.api.request('snapshot.create', { name: snapshotName }, { node }));
  if (spare !== null && spare !== node)
    await cp(path, join(directory.folder(spare), relative(directory.folder(node), path)), { force: false });
}

export async function startRouter(plan: DemoPlan, { routers }: RunningDemo, router: DemoRouter): Promise<void> {
  if (plan.signal.aborted) return;
  const { id } = router;
  const args = [...router.args, '--data-dir', plan.directory.folder(id)];
  track(plan, routers, await startRecorded(plan, { id, name: `router ${id}`, command: process.execPath, args }));
}

const routersMaxMs = 30_000;

async function routersOnline(processes: ClusterProcesses, wanted: number, signal: AbortSignal): Promise<void> {
  const isOver = async (): Promise<boolean> =>
    signal.aborted || (await processes.onlineRouters()).filter(({ position }) => position !== null).length >= wanted;
  await eventually(isOver, { what: 'the routers', timeoutMs: routersMaxMs }).catch(() => {
    throw new QuorateError('timeout', `fewer than ${wanted} routers came online within ${routersMaxMs / 1000} s`, {
      remedy: 'Start it again with --data-dir DIR, and see the logs in DIR/logs.',
    });
  });
}

export interface DemoServer {
  readonly url: string;
  readonly child: Child;
}

export interface RunningDemo {
  readonly nats: DemoServer;
  readonly connection: NatsConnection;
  readonly client: ApiClient;
  readonly processes: ClusterProcesses;
  readonly controllers: ReadonlyMap<string, Child>;
  readonly fleet: DemoFleet;
  /** Routers are added as they start. */
  readonly routers: Map<string, Child>;
}
