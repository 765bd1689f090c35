/** A real nats-server for a test or the demo, on a free loopback port and with its own directory. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type ExitStatus, type RunningProcess, startProcess, tailOf } from './process.js';
import { temporaryDirectory } from './temporary-directory.js';
import { eventually } from './wait.js';

export interface NatsServerOptions {
  /** Additional configuration: accounts, permissions, TLS, limits. */
  readonly config?: string;
  /**
   * Makes the server part of a NATS cluster. `routes` are the {@link NatsServer.clusterUrl} of other servers. `advertise`
   * (HOST:PORT) is the address that the others pass on to clients.
   */
  readonly cluster?: { readonly name: string; readonly routes: readonly string[]; readonly advertise?: string };
  /** Port for clients. Default: any free port. */
  readonly port?: number;
  /** Port for the routes of a NATS cluster. Default: any free port. */
  readonly clusterPort?: number;
  /** Path of nats-server. */
  readonly program: string;
  /** Directory for the server's configuration file. Default: a temporary directory. */
  readonly directory?: string;
  /** Starts the process. Default: {@link startProcess}. */
  readonly start?: (program: string, args: readonly string[]) => Promise<RunningProcess>;
}

export interface NatsServer {
  /** `nats://127.0.0.1:PORT`; stays the same over restarts. */
  readonly url: string;
  readonly port: number;
  /** Address for other servers of the same NATS cluster, if there is one. */
  readonly clusterUrl: string | undefined;
  /** `http://127.0.0.1:PORT` of the running process, if the configuration contains `http: "127.0.0.1:-1"`. */
  readonly monitorUrl: string | undefined;
  /** Process id of the running server, or of the last one. */
  readonly pid: number;
  isRunning(): boolean;
  logs(): string;
  /** Stops the server in an orderly way. */
  stop(): Promise<ExitStatus>;
  /** Ends the server by a signal; default SIGKILL. */
  kill(signal?: NodeJS.Signals): Promise<ExitStatus>;
  /** Restarts the server on the same port, optionally with another configuration. */
  restart(config?: string): Promise<void>;
  /** Makes the running server load another configuration, as `nats-server --signal reload` does. */
  reload(config: string): void;
  /** Suspends the server: connections stay open, but nothing is delivered. */
  pause(): void;
  resume(): void;
}

interface Ports {
  readonly nats: readonly string[];
  readonly cluster?: readonly string[];
  readonly monitoring?: readonly string[];
}

const startTimeoutMs = 15_000;

function configurationOf(directory: string, options: NatsServerOptions, port: number, clusterPort: number): string {
  const cluster =
    options.cluster === undefined
      ? []
      : [
          'cluster {',
          `  name: ${JSON.stringify(options.cluster.name)}`,
          `  listen: "127.0.0.1:${clusterPort}"`,
          `  routes: ${JSON.stringify(options.cluster.routes)}`,
          options.cluster.advertise === undefined ? '' : `  advertise: ${JSON.stringify(options.cluster.advertise)}`,
          '}',
        ];
  return [
    `listen: "127.0.0.1:${port}"`,
    `ports_file_dir: ${JSON.stringify(directory)}`,
    ...cluster,
    options.config ?? '',
    '',
  ].join('\n');
}

/**
 * Reads the server's ports from a file that is named after its process id. The server writes that file as soon as it
 * listens.
 */
function readPorts(directory: string, pid: number): Ports | undefined {
  const file = readdirSync(directory).find((name) => name.endsWith(`_${pid}.ports`));
  return file === undefined ? undefined : (JSON.parse(readFileSync(path.join(directory, file), 'utf8')) as Ports);
}

const configurationFile = (directory: string): string => path.join(directory, 'nats-server.conf');

async function launch(directory: string, options: NatsServerOptions, port: number, clusterPort: number) {
  const configuration = configurationFile(directory);
  writeFileSync(configuration, configurationOf(directory, options, port, clusterPort));
  const running = await (options.start ?? startProcess)(options.program, ['-c', configuration]);
  const found = await eventually(
    () => readPorts(directory, running.pid) ?? (running.isRunning() ? undefined : 'ended'),
    { what: 'nats-server to listen', timeoutMs: startTimeoutMs, show: () => tailOf(running.logs()) },
  );
  if (found === 'ended') throw new Error(`nats-server did not start:\n${tailOf(running.logs())}`);
  return { running, ports: found };
}

const portOf = (url: string | undefined): number => Number(new URL(url ?? 'nats://none:0').port);

export async function startNatsServer(options: NatsServerOptions): Promise<NatsServer> {
  const directory = options.directory ?? temporaryDirectory('nats-server');
  const anyPort = -1;
  const first = await launch(directory, options, options.port ?? anyPort, options.clusterPort ?? anyPort);
  const port = portOf(first.ports.nats[0]);
  const clusterUrl = first.ports.cluster?.[0];
  let config = options.config;
  let running: RunningProcess = first.running;
  let monitorUrl = first.ports.monitoring?.[0];
  return {
    url: `nats://127.0.0.1:${port}`,
    port,
    clusterUrl,
    get pid() {
      return running.pid;
    },
    get monitorUrl() {
      return monitorUrl;
    },
    isRunning: () => running.isRunning(),
    logs: () => running.logs(),
    stop: () => running.stop(),
    kill: (signal) => running.kill(signal),
    async restart(newConfig) {
      if (running.isRunning()) await running.stop();
      config = newConfig ?? config;
      const next = await launch(directory, { ...options, config }, port, portOf(clusterUrl));
      running = next.running;
      monitorUrl = next.ports.monitoring?.[0];
    },
    reload(newConfig) {
      config = newConfig;
      writeFileSync(
        configurationFile(directory),
        configurationOf(directory, { ...options, config }, port, portOf(clusterUrl)),
      );
      running.signal('SIGHUP');
    },
    pause: () => running.pause(),
    resume: () => running.resume(),
  };
}
