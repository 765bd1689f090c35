/**
 * The kill run. In each round, one, several or all controller processes are killed with SIGKILL at a random moment,
 * while several clients write and another activity is in progress. After each round, the run checks that:
 * - every acknowledged write is on every member exactly once, in a journal without gaps (except for the writes that a
 *   restore reverted: see `restored.ts`)
 * - the models have equal hashes
 * - the doctor finds no failure in the directory of any killed controller
 */
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Position } from '../../../messaging/index.js';
import type { OperationView } from '../../../messaging/wire/schemas/operations.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { type Random, seededRandom } from '../../support/random.js';
import { SmallDisk } from '../../support/small-disk.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { startClients } from '../chaos/clients.js';
import { type Activity, begin, drawActivity, members, operationsEnd } from './activities.js';
import { agreeTimeoutMs, differences, doctorOf, judgeRound } from './evidence.js';
import { LostPasts } from './pasts.js';
import type { RoundReport, Whom } from './report.js';

export interface KillRun {
  readonly seed: number;
  round(): Promise<RoundReport>;
  end(): Promise<void>;
}

export interface KillOptions {
  readonly seed: number;
  /** Puts each data directory on a small file system that is sometimes filled. Requires a private mount namespace. */
  readonly smallDisks?: boolean;
  /** Kills one member at a time, and restarts it on an older copy of its directory or on an empty one. */
  readonly pasts?: boolean;
  /** Number of rounds between comparisons of the models. A difference persists, so it is still found. Default: 1. */
  readonly hashEvery?: number;
  readonly say?: (line: string) => void;
}

const whomWeights: Readonly<Record<Whom, number>> = { leader: 7, one: 6, several: 4, all: 3 };

const clientCount = 4;
/** Compact the log often, so that kills coincide with compactions, and a member that was down needs a snapshot. */
const compaction = ['--compact-every', '30', '--compact-keep', '10'];
const joinBytes = 300 << 20;
const smallBytes = 40 << 20;
const fullShare = 0.5;
const killAfterMsMax = 500;
/**
 * Maximum delay of the kill when disks are full. It leaves time for writes to be refused and for leadership to move.
 */
const killFullAfterMsMax = 2_000;
/** Maximum delay of the kill after the chosen step of a restore has begun. Most steps take no longer than this. */
const killAfterStepMsMax = 50;
/** If a restore does not reach the chosen step within this time, for example because a disk is full, kill it anyway. */
const stepTimeoutMs = 3_000;
const downMsMax = 300;
const writesBefore = 10;
const writesAfter = 10;
/** Time limit for writes to be acknowledged. It is generous because the machine may be busy. */
const progressTimeoutMs = 60_000;

export async function startKillRun(options: KillOptions): Promise<KillRun> {
  const disks = new Map<string, SmallDisk>();
  const cluster = await startCluster({
    timing: 'shipped',
    controllers: 3,
    name: 'kill',
    nodeArguments: compaction,
    ...(options.smallDisks === true
      ? {
          directoryOf: (id: string) => {
            const disk = new SmallDisk(path.join(temporaryDirectory(id), 'disk'), joinBytes);
            disks.set(id, disk);
            return path.join(disk.directory, 'data');
          },
        }
      : {}),
  });
  const run = new Run(cluster, disks, options);
  return {
    seed: options.seed,
    round: () => run.round(),
    end: () => cluster.end(),
  };
}

class Run {
  readonly #random: Random;
  readonly #say: (line: string) => void;
  readonly #controllers = new Set(['n1', 'n2', 'n3']);
  readonly #everybody = new Set(this.#controllers);
  #rounds = 0;
  #last: Position | null = null;
  #epoch = 1;
  #operation: OperationView | undefined;
  readonly #pasts: LostPasts;
  private readonly cluster: TestCluster;
  private readonly disks: ReadonlyMap<string, SmallDisk>;
  private readonly options: KillOptions;

  constructor(cluster: TestCluster, disks: ReadonlyMap<string, SmallDisk>, options: KillOptions) {
    this.cluster = cluster;
    this.disks = disks;
    this.options = options;
    this.#random = seededRandom(options.seed);
    this.#say = options.say ?? (() => undefined);
    this.#pasts = new LostPasts(cluster);
    cluster.api.watchOperations((operation) => {
      this.#operation = operation;
    });
  }

  async round(): Promise<RoundReport> {
    const { cluster } = this;
    const random = this.#random.fork();
    const beganAt = performance.now();
    this.#rounds += 1;
    const before = this.#counters();
    this.#operation = undefined;
    const apis = Array.from({ length: clientCount }, () => cluster.api);
    const clients = startClients(apis, `k${this.#rounds}`, random.fork());
    const problems: string[] = [];
    const attempt = async <T>(what: string, work: () => Promise<T>): Promise<T | undefined> =>
      work().catch((error: unknown) => {
        problems.push(`${what}: ${error instanceof Error ? error.message : String(error)}`);
        return undefined;
      });
    const written = (writes: number): Promise<void> => clients.progress(writes, progressTimeoutMs);

    const { pasts = false } = this.options;
    const activity = pasts ? 'writes' : drawActivity(random, this.#controllers.size);
    const whom = pasts ? 'one' : drawWhom(random);
    await attempt('writes', () => written(writesBefore));
    const begun = await attempt(activity, () => begin(activity, this.#doing(random), written));
    const full = this.#fillDisks(random);
    await this.#untilMoment(activity, random, full);
    const phase = this.#phaseOf(activity);
    const killed = await this.#kill(random, whom);
    for (const disk of this.disks.values()) disk.free();
    for (const id of killed) {
      this.disks.get(id)?.resize(joinBytes);
      problems.push(...doctorOf(cluster, id));
    }
    await sleep(random.between(0, downMsMax));
    const lost = this.options.pasts === true ? await this.#pasts.lose(killed[0] ?? '', random) : undefined;
    const startedAt = performance.now();
    await Promise.all(killed.map((id) => cluster.restart(id)));
    await lost?.othersBack();
    await attempt('writes go on', () => written(writesAfter));
    if (lost !== undefined) await attempt('it is a full voter', () => this.#pasts.whole(killed[0] ?? ''));
    const wholeAfterMs = lost === undefined ? 0 : Math.round(performance.now() - startedAt);
    clients.calm();
    await begun?.ended;
    await attempt('operations end', () => operationsEnd(cluster));
    await attempt('members are known', () => this.#reconcile());
    const history = await clients.stop();
    await attempt('all members agree', () => cluster.agrees(agreeTimeoutMs));
    const around = { cluster, controllers: this.#controllers, everybody: this.#everybody };
    const state = { last: this.#last, epochBefore: this.#epoch, restoring: begun?.restoring };
    const judged = await attempt('it is judged', () => judgeRound({ ...around, ...state, history }));
    problems.push(...(judged?.problems ?? []));
    if (this.#rounds % (this.options.hashEvery ?? 1) === 0)
      problems.push(...((await attempt('hashes are compared', () => differences(around))) ?? []));
    this.#last = judged === undefined ? this.#last : judged.last;
    this.#epoch += judged?.isRestored === true ? 1 : 0;
    const after = this.#counters();
    return {
      problems,
      activity,
      phase,
      killed,
      whom,
      full,
      wholeAfterMs,
      past: lost?.past ?? 'kept',
      seed: this.options.seed,
      round: this.#rounds,
      smallDisks: this.disks.size > 0,
      restored: judged?.isRestored === true,
      acknowledgedWrites: history.acknowledged.length,
      longestGapMs: Math.round(history.longestGapMs),
      snapshotsInstalled: Math.max(0, after.snapshots - before.snapshots),
      compactions: Math.max(0, after.firstIndex - before.firstIndex),
      durationMs: Math.round(performance.now() - beganAt),
    };
  }

  #doing(random: Random) {
    const { cluster } = this;
    const startBlank = async (): Promise<string> => {
      const id = `n${this.#everybody.size + 1}`;
      this.#everybody.add(id);
      this.#controllers.add(id);
      await cluster.startBlank(id);
      return id;
    };
    return { cluster, controllers: this.#controllers, random, startBlank, say: this.#say };
  }

  /**
   * Fills a random subset of the disks, possibly none or all, including a joining candidate's. Returns their number.
   */
  #fillDisks(random: Random): number {
    if (this.disks.size === 0 || !random.chance(fullShare)) return 0;
    const present = [...this.#controllers].flatMap((id) => this.disks.get(id) ?? []);
    const filled = random.shuffle(present).slice(0, random.between(1, present.length));
    for (const disk of filled) {
      disk.resize(Math.max(smallBytes, joinBytes - disk.freeBytes() + (1 << 20)));
      disk.fill();
    }
    return filled.length;
  }

  /**
   * Waits for a random moment for the kill. For a restore, it first waits for a randomly chosen step, because a random
   * delay alone would hardly ever hit the short steps.
   */
  async #untilMoment(activity: Activity, random: Random, full: number): Promise<void> {
    if (activity !== 'restore') return sleep(random.between(0, full === 0 ? killAfterMsMax : killFullAfterMsMax));
    const place = random.next();
    const hasCome = (): boolean => {
      const { steps = [], verifications = [] } = this.#operation ?? {};
      const all = [...steps, ...verifications];
      return all.slice(Math.floor(place * all.length)).some(({ state }) => state !== 'pending');
    };
    const wait = { what: 'the step', timeoutMs: stepTimeoutMs, intervalMs: 2 };
    await eventually(hasCome, wait).catch(() => undefined);
    await sleep(random.between(0, killAfterStepMsMax));
  }

  #phaseOf(activity: Activity): string {
    const operation = this.#operation;
    const parts = operation === undefined ? [] : [...operation.steps, ...operation.verifications];
    const running = operation?.finishedAt === null ? parts.find(({ state }) => state === 'running') : undefined;
    if (operation !== undefined && operation.finishedAt === null)
      return `${operation.parameters.workflow}: ${operation.state === 'running' ? (running?.step ?? 'between steps') : operation.state}`;
    return operation === undefined ? activity : `${activity}: over`;
  }

  async #kill(random: Random, whom: Whom): Promise<readonly string[]> {
    const running = [...this.#controllers].filter((id) => this.cluster.node(id).isRunning());
    const leads = running.find((id) => this.cluster.statuses().get(id)?.raft?.role === 'leader');
    const others = random.shuffle(running);
    const chosen = {
      leader: [leads ?? others[0] ?? ''],
      one: others.slice(0, 1),
      several: others.slice(0, 2),
      all: others,
    }[whom];
    // Send all signals before waiting, so that the processes die at the same moment.
    for (const id of chosen) this.cluster.node(id).process?.signal('SIGKILL');
    await Promise.all(chosen.map((id) => this.cluster.kill(id)));
    return chosen;
  }

  /** Stops the controllers that ended up outside the cluster: removed, or not joined. */
  async #reconcile(): Promise<void> {
    const there = await members(this.cluster);
    for (const id of [...this.#controllers]) {
      if (there.includes(id)) continue;
      this.#controllers.delete(id);
      await this.cluster.stop(id);
    }
  }

  #counters(): { readonly snapshots: number; readonly firstIndex: number } {
    const statuses = [...this.cluster.statuses().values()];
    return {
      snapshots: statuses.reduce((sum, { counters }) => sum + (counters['snapshotsInstalled'] ?? 0), 0),
      firstIndex: Math.max(0, ...statuses.map(({ raft }) => raft?.firstIndex ?? 0)),
    };
  }
}

function drawWhom(random: Random): Whom {
  const kinds = Object.keys(whomWeights) as Whom[];
  return random.pick(kinds.flatMap((kind) => Array.from({ length: whomWeights[kind] }, () => kind)));
}
