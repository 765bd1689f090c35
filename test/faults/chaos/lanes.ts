/**
 * Breaks each of the leader's connections individually, with every kind of fault, while clients write. Also pauses the
 * nats-server repeatedly. Measures how long writes stop, how long the status fails to report that, and how many
 * connections are left.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { type NatsServer, startNatsServer } from '../../support/nats.js';
import { eventually } from '../../support/wait.js';
import { type LaneFault, startLaneProxy } from './lane-proxy.js';
import { connectionsOf } from './nats-connections.js';
import { type Load, type Observer, observe, type Silence } from './silence.js';

export interface LanesOptions {
  readonly load: Load;
  /** How long each fault lasts. */
  readonly faultMs: number;
  /** Path of another build's quorate.js, to run for comparison. */
  readonly program?: string;
  readonly say: (line: string) => void;
}

export const laneNames = ['control', 'bulk', 'service'] as const;
export const laneFaults = ['cut', 'half-open', 'paused', 'slowed'] as const satisfies readonly LaneFault[];

const settleMs = 2_000;
/**
 * Period over which entries and writes are counted. It is long enough that the requests in flight at its start and end
 * hardly matter.
 */
const countedMs = 10_000;
const recoverMaxMs = 180_000;

export interface Lanes {
  round(lane: (typeof laneNames)[number], fault: LaneFault): Promise<Silence>;
  /**
   * Pauses the nats-server repeatedly, and prints the number of log entries and of writes afterwards. Returns how many
   * connections each controller then has.
   */
  pauseServer(times: number, pausedMs: number): Promise<Readonly<Record<string, number>>>;
  /** Stops the writers, and returns the number of acknowledged writes that are missing from the model. */
  lost(): Promise<number>;
  end(): Promise<void>;
}

export async function startLanes({ load, faultMs, program, say }: LanesOptions): Promise<Lanes> {
  const nats = await startNatsServer({ config: 'http: "127.0.0.1:-1"' });
  const proxy = await startLaneProxy(nats.port);
  const cluster = await startCluster({
    timing: 'shipped',
    natsUrl: `nats://127.0.0.1:${proxy.port}`,
    ...(program === undefined ? {} : { launch: { main: program } }),
  });
  const observer = await observe([nats.url], cluster.name, load);
  return {
    async round(lane, fault) {
      const leader = await cluster.leader();
      await writesGoOn(observer);
      proxy.break(fault, (name) => name === `quorate ${cluster.name} ${leader} ${lane}`);
      await sleep(faultMs);
      proxy.mend();
      const during = observer.take();
      const after = await writesGoOn(observer);
      const silence = worseOf(during, after);
      say(`${lane} ${fault}: ${describe(silence)}`);
      return silence;
    },
    pauseServer: (times, pausedMs) => pauseServer({ nats, cluster, observer, say }, times, pausedMs),
    lost: () => lostOf(cluster, observer),
    async end() {
      await cluster.end();
      await proxy.close();
      await nats.stop();
    },
  };
}

export const say = (line: string): void => console.log(`${new Date().toISOString().slice(11, 19)}  ${line}`);

export const describe = ({ longestMs, unnoticedMs, falseAlarmMs, acknowledged }: Silence): string =>
  `no write for ${Math.round(longestMs)} ms, ${Math.round(unnoticedMs)} ms of it while healthy; writes for ${Math.round(falseAlarmMs)} ms while none were reported; ${acknowledged} acknowledged`;

export function worseOf(one: Silence, other: Silence): Silence {
  return {
    longestMs: Math.max(one.longestMs, other.longestMs),
    unnoticedMs: Math.max(one.unnoticedMs, other.unnoticedMs),
    falseAlarmMs: Math.max(one.falseAlarmMs, other.falseAlarmMs),
    acknowledged: one.acknowledged + other.acknowledged,
  };
}

/** Waits for an acknowledged write and then for `settleMs`. Returns the observer's measurements up to then. */
export async function writesGoOn(observer: Observer): Promise<Silence> {
  const before = observer.acknowledged.size;
  await eventually(() => observer.acknowledged.size > before, { what: 'writes to go on', timeoutMs: recoverMaxMs });
  await sleep(settleMs);
  return observer.take();
}

interface Paused {
  readonly nats: NatsServer;
  readonly cluster: TestCluster;
  readonly observer: Observer;
  readonly say: (line: string) => void;
}

async function pauseServer(
  { nats, cluster, observer, say }: Paused,
  times: number,
  pausedMs: number,
): Promise<Readonly<Record<string, number>>> {
  say(`before: ${JSON.stringify(await connectionsOf(nats))}`);
  for (let time = 0; time < times; time += 1) {
    nats.pause();
    await sleep(pausedMs);
    nats.resume();
    await writesGoOn(observer);
  }
  const connections = await connectionsOf(nats);
  const entriesBefore =
    (await cluster.api.request('status.get', {}, { node: await cluster.leader() })).raft?.commit ?? 0;
  const writesBefore = observer.acknowledged.size;
  await sleep(countedMs);
  const entries =
    ((await cluster.api.request('status.get', {}, { node: await cluster.leader() })).raft?.commit ?? 0) - entriesBefore;
  say(
    `after ${times} pauses: ${JSON.stringify(connections)}; ${entries} entries for ${observer.acknowledged.size - writesBefore} writes`,
  );
  return connections;
}

export async function lostOf(cluster: TestCluster, observer: Observer): Promise<number> {
  await observer.stop();
  await cluster.settles();
  const held = new Set((await cluster.modelOf(await cluster.leader())).map(({ id }) => id));
  return [...observer.acknowledged].filter((id) => !held.has(id)).length;
}
