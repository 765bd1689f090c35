/** One controller or router of a test cluster or the demo, over all its restarts. */
import { type RunningProcess, startProcess } from './process.js';
import { quorateMain } from './programs.js';
import { temporaryDirectory } from './temporary-directory.js';

export interface LaunchOptions {
  /** Number of voters, named n1, n2, …; default 3. */
  readonly controllers?: number;
  /** Starts only n1, as a standalone controller. */
  readonly standalone?: boolean;
  /** If true, n1 bootstraps and leads the cluster, and the others are joined one by one. This takes twice as long. */
  readonly joined?: boolean;
  /**
   * If true, controllers get `--bootstrap-expect` at every start, and a single controller gets it instead of
   * `--bootstrap`.
   */
  readonly founding?: boolean;
  /** Number of routers, named r1, r2, …; default 0. */
  readonly routers?: number;
  /** Address of running NATS servers, separated by commas. Default: a new server, which is stopped with the cluster. */
  readonly natsUrl?: string;
  /** Returns the value of `--nats` for a controller or router, if they do not all use the same address. */
  readonly natsUrlOf?: (id: string) => string;
  /** Configuration of the server that is started. */
  readonly natsConfig?: string;
  /** Name of the cluster. Default: `test`. */
  readonly name?: string;
  /** The operator in whose name requests are made. Default `test`. */
  readonly operator?: string;
  /** Timeout of requests that do not set their own. Default: that of the API client. */
  readonly requestTimeoutMs?: number;
  /** Data directory of a controller or router. Default: a temporary directory for each. */
  readonly directoryOf?: (id: string) => string;
  /** Further arguments of every `quorate node`. */
  readonly nodeArguments?: readonly string[];
  /** Further arguments of every `quorate router`. */
  readonly routerArguments?: readonly string[];
  /** Added to the environment; `undefined` removes a variable. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** Program and environment for the first start of controllers and routers. */
  readonly launch?: Launch;
  /** Custom function that starts `quorate` with the given arguments. If it is set, `env` and `launch` are ignored. */
  readonly start?: (id: string, args: readonly string[]) => Promise<RunningProcess>;
}

/** Program and environment of a process, if they differ from this build. */
export interface Launch {
  /** Added to the environment. */
  readonly env?: Readonly<Record<string, string>>;
  /** Path of the main script of another build. */
  readonly main?: string;
  /** A file or pipe that receives the log of the process. */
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

export interface Managed extends TestProcess {
  /** Starts the process. The arguments in `once` are used only for this start. */
  start(once?: readonly string[]): Promise<void>;
  launch: Launch;
  /** When the current process was started, in milliseconds since 1970. */
  startedAt: number;
}

export function managedProcess(
  id: string,
  argumentsFor: (dataDirectory: string) => readonly string[],
  { env, launch = {}, start, directoryOf = temporaryDirectory }: LaunchOptions,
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
      const args = [...argumentsFor(dataDirectory), ...once];
      // The directory is temporary, so backups are of no use. Only this build gets the setting, because another may not know
      // `off`.
      const defaults = main === quorateMain && { QUORATE_BACKUP_EVERY: 'off' };
      const options = { name: id, env: { ...defaults, ...env, ...more }, stderrTo };
      started.push(await (start?.(id, args) ?? startProcess(process.execPath, [main, ...args], options)));
    },
  };
}
