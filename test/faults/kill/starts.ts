/**
 * Starts all controllers of a cluster at once, with the same command. Each round uses empty directories and a new
 * cluster name, and starts the controllers in random order, up to a second apart. The result must be exactly one
 * cluster that accepts writes. With `--bootstrap`, all controllers but one must be refused, and the command that the
 * refusal names must make them members.
 */
import { createApiClient } from '../../../messaging/clients/api/client.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { callQuorate } from '../../support/cli.js';
import type { NatsServer } from '../../support/nats.js';
import { type RunningProcess, startQuorate, tailOf } from '../../support/process.js';
import type { Random } from '../../support/random.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

export interface StartsRound {
  /** The distinct cluster ids that the controllers report. */
  readonly clusters: readonly string[];
  /** Time from the last start until all controllers were voters of one cluster and a write was acknowledged. */
  readonly tookMs: number;
  readonly problems: readonly string[];
}

export interface StartsOptions {
  readonly nats: NatsServer;
  readonly name: string;
  readonly random: Random;
  readonly controllers?: number;
  /** Whether to kill and restart one controller while the cluster forms. */
  readonly killOne?: boolean;
  /** Whether to pause one controller for a while, as a busy machine might. */
  readonly hangOne?: boolean;
  /** Whether to start each controller with `--bootstrap`, in which case only one may found a cluster. */
  readonly alone?: boolean;
}

const togetherMaxMs = 1_000;
const beginsWithinMs = 60_000;
const hangsMaxMs = 2_500;

export async function startTogether(options: StartsOptions): Promise<StartsRound> {
  const { nats, name, random, controllers = 3, alone = false } = options;
  const ids = Array.from({ length: controllers }, (_, index) => `n${index + 1}`);
  const directories = new Map(ids.map((id) => [id, temporaryDirectory(id)]));
  const processes = new Map<string, RunningProcess>();
  const setting = alone ? ['--bootstrap'] : ['--bootstrap-expect', String(controllers)];
  const start = async (id: string, how = setting): Promise<void> => {
    const where = ['--cluster', name, '--nats', nats.url, '--id', id, '--data-dir', directories.get(id) ?? ''];
    processes.set(id, await startQuorate(['node', ...where, ...how], { name: id }));
  };
  const connection = await openConnection({ servers: [nats.url], name: 'starts' });
  const api = createApiClient({ connection, cluster: name, from: 'test' });
  const heard = new Map<string, NodeStatus>();
  api.watchStatus((status) => heard.set(status.node, status));
  const problems: string[] = [];
  try {
    await Promise.all(
      ids.map(async (id) => {
        await pause(random.between(0, togetherMaxMs));
        await start(id);
      }),
    );
    await disturb(options, processes, start);
    const beganAt = performance.now();
    try {
      if (alone)
        for (const id of await refusedAmong(processes, heard)) {
          await start(id, []);
          const join = ['members', 'join', id, '--cluster', name, '--nats', nats.url, '--yes'];
          // Retry, because the join is refused until the controller is up, and while the machine is too busy for its
          // checks.
          await eventually(async () => (await callQuorate(join, { timeoutMs: beginsWithinMs })).code === 0, {
            what: `${id} to be joined`,
            timeoutMs: beginsWithinMs,
          });
        }
      await eventually(() => ids.every((id) => isVoterAmong(heard.get(id), controllers)), {
        what: `${controllers} voters of one cluster`,
        timeoutMs: beginsWithinMs,
      });
      await api.request('model.create', { kind: 'service', name: 'web', spec: {} });
    } catch (error) {
      problems.push(String(error));
    }
    const tookMs = Math.round(performance.now() - beganAt);
    const clusters = [...new Set([...heard.values()].flatMap(({ clusterId }) => clusterId ?? []))];
    if (clusters.length !== 1) problems.push(`${clusters.length} clusters`);
    if (problems.length > 0) for (const [id, process] of processes) problems.push(`${id}:\n${tailOf(process.logs())}`);
    return { clusters, tookMs, problems };
  } finally {
    await Promise.all([...processes.values()].map((process) => process.isRunning() && process.kill()));
    await connection.close();
  }
}

async function disturb(
  { random, killOne = false, hangOne = false }: StartsOptions,
  processes: ReadonlyMap<string, RunningProcess>,
  start: (id: string) => Promise<void>,
): Promise<void> {
  if (!killOne && !hangOne) return;
  const [id, process] = random.pick([...processes]);
  await pause(random.between(0, 2_000));
  if (killOne) {
    await process.kill();
    await start(id);
  } else if (process.isRunning()) {
    process.pause();
    await pause(random.between(0, hangsMaxMs));
    process.resume();
  }
}

/**
 * Waits until each controller has either founded a cluster or exited with the advice to join it. Returns the ids of
 * those that exited.
 */
async function refusedAmong(
  processes: ReadonlyMap<string, RunningProcess>,
  heard: ReadonlyMap<string, NodeStatus>,
): Promise<readonly string[]> {
  const all = [...processes];
  const isRefused = ([id, process]: (typeof all)[number]): boolean =>
    !process.isRunning() && process.stderr().includes(`quorate members join ${id}`);
  await eventually(() => all.every((each) => isRefused(each) || heard.get(each[0])?.state === 'member'), {
    what: 'each to begin a cluster, or to be refused with the command that helps',
    timeoutMs: beginsWithinMs,
  });
  return all.filter(isRefused).map(([id]) => id);
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

function isVoterAmong(status: NodeStatus | undefined, controllers: number): boolean {
  const raft = status?.raft;
  return raft?.hasQuorum === true && raft.configuration.voters.length === controllers;
}
