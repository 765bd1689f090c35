/** Controls thousands of router clients in a few processes, and reports their combined state. */
import { type ChildProcess, fork } from 'node:child_process';
import { constants, setPriority } from 'node:os';
import { fileURLToPath } from 'node:url';
import type { Entity } from '../../messaging/index.js';
import { endWithUs, hasEnded } from './children.js';
import { memoryDirectory } from './temporary-directory.js';
import { eventually } from './wait.js';

/** Routers that differ from the rest of a fleet. */
export interface FleetMix {
  /** Ids of the routers that hold the whole model. */
  readonly whole: readonly string[];
  /** Ids of the routers that run the client of the build in the folder `releasedDist`. */
  readonly released: readonly string[];
  readonly releasedDist: string;
}

export interface FleetSettings {
  readonly mix: FleetMix | undefined;
  readonly cluster: string;
  readonly servers: readonly string[];
  readonly scope: 'whole' | 'own';
  readonly directory: string;
  readonly reports: boolean;
  readonly configType: string | readonly string[] | undefined;
  readonly keepaliveMs: number | undefined;
}

export type FleetOrder =
  | { readonly order: 'start'; readonly settings: FleetSettings; readonly ids: readonly string[] }
  | { readonly order: 'report' }
  | { readonly order: 'start-reports' }
  | { readonly order: 'mark' }
  | { readonly order: 'pauses' }
  | { readonly order: 'returned' }
  | { readonly order: 'hashes' }
  | { readonly order: 'differences'; readonly model: readonly Entity[] }
  | { readonly order: 'arrivals'; readonly id: string; readonly forget: boolean }
  | { readonly order: 'end' };

/** Number of changes, and the sum of their numbers. Together they distinguish a missing change from a repeated one. */
export interface Counted {
  readonly count: number;
  readonly sum: number;
  /** Index at which the whole model was last fetched; earlier changes arrived with it. */
  readonly after: number;
}

export interface FleetReport {
  readonly routers: number;
  readonly live: number;
  readonly connected: number;
  /** The lowest index of any router, or -1 if a router has no model. */
  readonly lowestIndex: number;
  readonly timelines: readonly string[];
  /** Number of entities in all routers together. */
  readonly entities: number;
  /** The distinct counts among the routers, for the changes tagged `count: N`. */
  readonly counted: readonly Counted[];
  readonly disorder: number;
  /** The clients' counters, summed over all routers. */
  readonly counters: Readonly<Record<string, number>>;
  readonly cpuMs: number;
  readonly rssMb: number;
  /**
   * The longest time since the last mark during which one of the processes was blocked. Its routers could not send heartbeats for
   * that long.
   */
  readonly stalledMs: number;
  /** The longest time since the last mark in which a router got no change. */
  readonly quietMs: number;
}

export interface FleetOptions {
  readonly cluster: string;
  readonly servers: readonly string[];
  readonly routers: number;
  /** Default 1. */
  readonly processes?: number;
  /** Default `whole`. */
  readonly scope?: 'whole' | 'own';
  /** Whether the routers apply each change immediately and report that they have applied it. Default false. */
  readonly reports?: boolean;
  /** The type of config that the routers take through `onConfig`. They apply it at once, are healthy, and have no probation. */
  readonly configType?: string | readonly string[];
  readonly keepaliveMs?: number;
  readonly mix?: FleetMix | undefined;
  /** Prefix of the routers' ids, followed by a number; default `router`. */
  readonly prefix?: string;
  /** Arguments for Node in the routers' processes. */
  readonly execArgv?: readonly string[];
  /** Lets the servers have the processors first, as if the routers had their own. */
  readonly hasLowPriority?: boolean;
  /** Called from time to time during long waits. */
  readonly onProgress?: (what: string, report: FleetReport) => void;
}

export interface Fleet {
  readonly routers: number;
  readonly scope: 'whole' | 'own';
  /**
   * Starts all routers in groups. Resolves when all are live.
   * @param afterGroup gets the number of routers that have connected so far; the next group waits for it
   */
  start(timeoutMs: number, afterGroup?: (started: number) => Promise<unknown>): Promise<void>;
  report(): Promise<FleetReport>;
  /** Has the effect of the option `reports` on the running routers. */
  startReports(): Promise<void>;
  /** Sets the mark, which restarts the measurement of `stalledMs` and `quietMs`. */
  mark(): Promise<void>;
  /** For each router, the longest time since the last mark in which it got no change. */
  pauses(): Promise<readonly number[]>;
  /** Number of live routers that have been disconnected since the last mark. Much cheaper than a report. */
  returned(): Promise<number>;
  /** Waits until every router has reached this index. Under load, some may still be fetching newer changes. */
  reaches(index: number, timeoutMs: number, timeline?: string): Promise<FleetReport>;
  /**
   * The distinct hashes of the routers' models, excluding entities of the kind `router`. Equal models give a single
   * hash.
   */
  modelHashes(): Promise<readonly string[]>;
  /** Compares each router with its part of this model, entity by entity, and describes those that differ. */
  differences(model: readonly Entity[]): Promise<readonly string[]>;
  /** When each router received the entity (`timed-…`), in milliseconds of {@link machineMs}. Waits until all have. */
  arrivals(id: string, timeoutMs: number): Promise<readonly number[]>;
  end(): Promise<void>;
}

/** A clock that all processes of this machine share. */
export const machineMs = (): number => Number(process.hrtime.bigint()) / 1e6;

/** Number of routers that connect at the same time. More would queue up in the NATS server and time out. */
const startedAtOnce = 250;
const pollMs = 50;
const tellEveryMs = 5_000;

export function createFleet(options: FleetOptions): Fleet {
  return new ForkedFleet(options);
}

class ForkedFleet implements Fleet {
  readonly routers: number;
  readonly scope: 'whole' | 'own';
  readonly #settings: FleetSettings;
  readonly #children: readonly Child[];
  readonly #prefix: string | undefined;
  readonly #onProgress: FleetOptions['onProgress'];
  #toldAt = 0;

  constructor(options: FleetOptions) {
    this.routers = options.routers;
    this.#prefix = options.prefix;
    this.#onProgress = options.onProgress;
    const { cluster, servers, scope = 'whole', reports = false, configType } = options;
    this.scope = scope;
    // Keep the routers' files in memory: real routers have their own disks, but here thousands would slow down the controllers'
    // disk.
    this.#settings = {
      cluster,
      servers,
      scope,
      reports,
      configType,
      keepaliveMs: options.keepaliveMs,
      mix: options.mix,
      directory: memoryDirectory('fleet'),
    };
    this.#children = Array.from({ length: options.processes ?? 1 }, () => new Child(options));
  }

  async start(timeoutMs: number, afterGroup?: (started: number) => Promise<unknown>): Promise<void> {
    const ids = Array.from({ length: this.routers }, (_, index) => fleetRouterId(index, this.#prefix));
    for (let from = 0; from < ids.length; from += startedAtOnce) {
      const some = ids.slice(from, from + startedAtOnce);
      await this.#child(from / startedAtOnce).ask({ order: 'start', settings: this.#settings, ids: some });
      await this.#until((report) => report.connected === from + some.length, 'the routers to connect', timeoutMs);
      await afterGroup?.(from + some.length);
    }
    await this.#until((report) => report.live === this.routers, 'all routers to be live', timeoutMs);
  }

  async report(): Promise<FleetReport> {
    const all = await Promise.all(this.#children.map((child) => child.ask<FleetReport>({ order: 'report' })));
    return all.filter((each) => each.routers > 0).reduce(together, nobody);
  }

  async startReports(): Promise<void> {
    await Promise.all(this.#children.map((child) => child.ask({ order: 'start-reports' })));
  }

  async mark(): Promise<void> {
    await Promise.all(this.#children.map((child) => child.ask({ order: 'mark' })));
  }

  async pauses(): Promise<readonly number[]> {
    return (await Promise.all(this.#children.map((child) => child.ask<number[]>({ order: 'pauses' })))).flat();
  }

  async returned(): Promise<number> {
    const counts = await Promise.all(this.#children.map((child) => child.ask<number>({ order: 'returned' })));
    return counts.reduce((sum, count) => sum + count);
  }

  reaches(index: number, timeoutMs: number, timeline?: string): Promise<FleetReport> {
    const isThere = (report: FleetReport): boolean =>
      report.routers === this.routers &&
      report.lowestIndex >= index &&
      (timeline === undefined || report.timelines.every((each) => each === timeline));
    return this.#until(isThere, `all routers to stand at ${index}`, timeoutMs);
  }

  async modelHashes(): Promise<readonly string[]> {
    const all = await Promise.all(this.#children.map((child) => child.ask<string[]>({ order: 'hashes' })));
    return [...new Set(all.flat())];
  }

  async differences(model: readonly Entity[]): Promise<readonly string[]> {
    return (
      await Promise.all(this.#children.map((child) => child.ask<string[]>({ order: 'differences', model })))
    ).flat();
  }

  async arrivals(id: string, timeoutMs: number): Promise<readonly number[]> {
    const ask = async (forget: boolean) =>
      (await Promise.all(this.#children.map((child) => child.ask<number[]>({ order: 'arrivals', id, forget })))).flat();
    const count = async () => (await ask(false)).length >= this.routers;
    await eventually(count, { what: `all routers to have ${id}`, timeoutMs, intervalMs: pollMs });
    return await ask(true);
  }

  async end(): Promise<void> {
    await Promise.all(this.#children.map((child) => child.end()));
  }

  #child(turn: number): Child {
    const child = this.#children[turn % this.#children.length];
    if (child === undefined) throw new Error('a fleet has at least one process');
    return child;
  }

  async #until(isTrue: (report: FleetReport) => boolean, what: string, timeoutMs: number): Promise<FleetReport> {
    let last = nobody;
    await eventually(
      async () => {
        last = await this.report();
        const now = performance.now();
        if (now - this.#toldAt > tellEveryMs) {
          this.#toldAt = now;
          this.#onProgress?.(what, last);
        }
        return isTrue(last);
      },
      // Each poll costs CPU time in every process, so poll larger fleets less often.
      { what, timeoutMs, intervalMs: Math.max(pollMs, this.routers / 20), show: () => last },
    );
    return last;
  }
}

export function distinct(all: readonly Counted[]): readonly Counted[] {
  return [...new Map(all.map((each) => [`${each.count} ${each.sum} ${each.after}`, each])).values()];
}

export const fleetRouterId = (index: number, prefix = 'router'): string =>
  `${prefix}-${String(index).padStart(5, '0')}`;

const nobody: FleetReport = {
  routers: 0,
  live: 0,
  connected: 0,
  lowestIndex: Number.POSITIVE_INFINITY,
  timelines: [],
  entities: 0,
  counted: [],
  disorder: 0,
  counters: {},
  cpuMs: 0,
  rssMb: 0,
  stalledMs: 0,
  quietMs: 0,
};

function together(one: FleetReport, other: FleetReport): FleetReport {
  const names = new Set([...Object.keys(one.counters), ...Object.keys(other.counters)]);
  return {
    routers: one.routers + other.routers,
    live: one.live + other.live,
    connected: one.connected + other.connected,
    lowestIndex: Math.min(one.lowestIndex, other.lowestIndex),
    timelines: [...new Set([...one.timelines, ...other.timelines])],
    entities: one.entities + other.entities,
    counted: distinct([...one.counted, ...other.counted]),
    disorder: one.disorder + other.disorder,
    counters: Object.fromEntries(
      [...names].map((name) => [name, (one.counters[name] ?? 0) + (other.counters[name] ?? 0)]),
    ),
    cpuMs: one.cpuMs + other.cpuMs,
    rssMb: one.rssMb + other.rssMb,
    stalledMs: Math.max(one.stalledMs, other.stalledMs),
    quietMs: Math.max(one.quietMs, other.quietMs),
  };
}

class Child {
  readonly #process: ChildProcess;
  readonly #waiting = new Map<number, (reply: { readonly answer?: unknown; readonly error?: string }) => void>();
  #asked = 0;

  constructor({ execArgv = [], hasLowPriority }: FleetOptions) {
    const main = fileURLToPath(new URL('./fleet-process.js', import.meta.url));
    this.#process = fork(main, { execArgv: [...execArgv], stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
    const { pid } = this.#process;
    if (pid !== undefined) {
      endWithUs(pid);
      if (hasLowPriority) setPriority(pid, constants.priority.PRIORITY_LOW);
      this.#process.once('exit', () => hasEnded(pid));
    }
    this.#process.on('message', (message: { readonly number: number; readonly answer?: unknown }) => {
      this.#waiting.get(message.number)?.(message);
      this.#waiting.delete(message.number);
    });
    this.#process.once('exit', () => {
      for (const answer of this.#waiting.values()) answer({ error: 'the process of the fleet has ended' });
      this.#waiting.clear();
    });
  }

  ask<Answer = void>(order: FleetOrder): Promise<Answer> {
    this.#asked += 1;
    const number = this.#asked;
    return new Promise((resolve, reject) => {
      this.#waiting.set(number, ({ answer, error }) => {
        // The fleet's own process answers, and each order has one type of answer, so the cast is safe.
        if (error === undefined) resolve(answer as Answer);
        else reject(new Error(error));
      });
      this.#process.send({ number, order });
    });
  }

  async end(): Promise<void> {
    if (this.#process.exitCode !== null || this.#process.signalCode !== null) return;
    const gone = new Promise((resolve) => this.#process.once('exit', resolve));
    await this.ask({ order: 'end' });
    this.#process.disconnect();
    await gone;
  }
}
