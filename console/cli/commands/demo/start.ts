/**
 * Starts the parts of a demo in the order in which they are useful: server, controllers, routers, model.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ApiClient } from '../../../../messaging/api-client.js';
import { QuorateError } from '../../../../messaging/errors.js';
import type { NodeStatus } from '../../../../messaging/schemas/status.js';
import { startNatsServer } from '../../../../messaging/testing/nats.js';
import { program } from '../../../place.js';
import { plural } from '../../../presentation/format.js';
import { configDrafts } from './fleet.js';
import type { StatusListener } from './listener.js';
import { createModel, demoDrafts, trickle } from './model-data.js';
import { type Child, type ChildOptions, seeLog, startChild } from './processes.js';
import type { DemoDirectory } from './record.js';
import type { DemoServer, RunningDemo } from './running-demo.js';

export const demoCluster = 'demo';

export interface DemoPlan {
  readonly directory: DemoDirectory;
  readonly natsProgram: string;
  readonly controllers: readonly string[];
  readonly routers: readonly string[];
  /** Starts the first controller as standalone, and joins no others. */
  readonly standalone: boolean;
  readonly keep: boolean;
  /** After this is aborted, no further process is started. */
  readonly signal: AbortSignal;
  readonly say: (sentence: string) => void;
}

/** Uses the port of the last start, so that addresses saved by clients stay valid; or another, if that one is taken. */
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
  if (child === undefined) throw new Error('a server that listens was started');
  return { url, child };
}

async function startRecorded(
  { directory, keep }: DemoPlan,
  { id, name, command, args }: Pick<ChildOptions, 'id' | 'name' | 'command' | 'args'>,
): Promise<Child> {
  const child = await startChild({
    id,
    name,
    command,
    args,
    keep,
    folder: directory.folder(id),
    logFile: directory.logFile(id),
  });
  directory.addPid(id, child.pid);
  return child;
}

/** Starts all controllers, which begin one cluster by themselves. Resolves when one leads, or serves alone. */
export async function startControllers(plan: DemoPlan, listener: StatusListener): Promise<ReadonlyMap<string, Child>> {
  const children = new Map<string, Child>();
  const together = ['--bootstrap-expect', String(plan.controllers.length)];
  for (const id of plan.controllers) {
    const alone = children.size === 0 ? ['--standalone'] : [];
    if (!plan.signal.aborted) children.set(id, await startController(plan, id, plan.standalone ? alone : together));
  }
  const [firstId = ''] = plan.controllers;
  const first = children.get(firstId);
  const isLed = (status: NodeStatus): boolean => isAlone(status) || status.raft?.leader != null;
  if (first !== undefined) await listener.until(first, firstId, isLed, 'find a leader');
  return children;
}

/** Also true if the data directory makes the controller standalone, without a flag. */
export function isAlone(status: NodeStatus | undefined): boolean {
  return status?.state === 'standalone';
}

function startController(plan: DemoPlan, id: string, more: readonly string[]): Promise<Child> {
  const { directory } = plan;
  const args = [
    program,
    'node',
    '--config',
    directory.configFile,
    '--id',
    id,
    '--data-dir',
    directory.folder(id),
    ...more,
  ];
  return startRecorded(plan, { id, name: `controller ${id}`, command: process.execPath, args });
}

/**
 * Completes the demo once there is a leader: creates a model that keeps changing, and starts the routers, which would only slow the
 * controllers down before.
 */
export async function fill(plan: DemoPlan, parts: RunningDemo, routersAfterMs: number): Promise<void> {
  const { signal, say } = plan;
  const { client, routers, fleet } = parts;
  const configured = fleet.routers.filter(({ hasConfig }) => hasConfig).map(({ id }) => id);
  await Promise.all([
    allAreMembers(parts),
    createModel(client, [...configDrafts(fleet), ...demoDrafts(plan.routers, configured)], signal),
    startRouters(plan, parts, routersAfterMs),
  ]);
  if (signal.aborted) return;
  trickle(client, signal);
  await routersOnline(client, routers.size, signal);
  if (routers.size > 0 && !signal.aborted)
    say(`${plural(routers.size, 'router')} ${routers.size === 1 ? 'holds' : 'hold'} the model`);
}

async function startRouters(plan: DemoPlan, { fleet, routers }: RunningDemo, afterMs: number): Promise<void> {
  await sleep(afterMs, undefined, { signal: plan.signal }).catch(() => undefined);
  for (const { id, args: given } of fleet.routers) {
    if (plan.signal.aborted) return;
    const args = [...given, '--data-dir', plan.directory.folder(id)];
    routers.set(id, await startRecorded(plan, { id, name: `router ${id}`, command: process.execPath, args }));
  }
}

async function allAreMembers({ listener, controllers }: RunningDemo): Promise<void> {
  // A standalone controller must be migrated first, and the operator decides that.
  if ([...controllers.keys()].some((id) => isAlone(listener.statusOf(id)))) return;
  for (const [id, child] of controllers)
    await listener.until(child, id, (status) => status.state === 'member', 'become a member');
}

const pollMs = 200;
const routersMaxMs = 30_000;

async function routersOnline(client: ApiClient, wanted: number, signal: AbortSignal): Promise<void> {
  const deadline = performance.now() + routersMaxMs;
  while (!signal.aborted) {
    const { routers } = await client.request('routers.list', {}, { signal });
    if (routers.filter((router) => router.online && router.position !== null).length >= wanted) return;
    if (performance.now() > deadline) {
      throw new QuorateError('timeout', `of ${wanted} routers not all came online within ${routersMaxMs / 1000} s`, {
        remedy: 'Start it again with --data-dir DIR, and see the logs in DIR/logs.',
      });
    }
    await sleep(pollMs, undefined, { signal }).catch(() => undefined);
  }
}
