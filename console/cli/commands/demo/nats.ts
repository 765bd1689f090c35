/** Finds nats-server on this machine, and runs it for the demo on a loopback port. */
import { accessSync, constants, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import * as z from 'zod';
import { QuorateError } from '../../../../messaging/errors.js';
import { packageRoot } from '../../../place.js';
import { type Child, startChild, whileRunning } from './processes.js';

/** @throws QuorateError `program-missing` */
export function findNatsServer(env: NodeJS.ProcessEnv): string {
  const named = env['NATS_SERVER'];
  if (named !== undefined && named !== '') {
    if (isProgram(named)) return named;
    throw new QuorateError('program-missing', `NATS_SERVER names ${named}, which is not a program`, {
      remedy: 'Correct it, or unset it.',
    });
  }
  const onPath = (env['PATH'] ?? '')
    .split(delimiter)
    .filter((folder) => folder !== '')
    .map((folder) => join(folder, 'nats-server'));
  // The nats-server that `scripts/setup` downloaded into the checkout.
  const fetched = join(packageRoot, '.tools', 'bin', 'nats-server');
  const found = [...onPath, fetched].find(isProgram);
  if (found !== undefined) return found;
  throw new QuorateError('program-missing', 'there is no nats-server on this machine', {
    remedy:
      'In a checkout: npm run setup. Debian, Ubuntu: apt-get install nats-server. macOS: brew install nats-server. Or name it with NATS_SERVER=/path/to/nats-server.',
  });
}

function isProgram(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

export interface NatsServer {
  readonly url: string;
  readonly child: Child;
}

export interface NatsServerOptions {
  readonly program: string;
  readonly folder: string;
  readonly logFile: string;
  readonly keep: boolean;
  readonly env: NodeJS.ProcessEnv;
  /** Port of the last start, so that addresses saved by clients stay valid. Another port is used if it is taken. */
  readonly port: number | undefined;
  readonly onStart: (child: Child) => void;
}

/**
 * nats-server does not notice when its parent ends, so this shell watches both. When the pipe from the demo closes on its
 * standard input, it stops the server; when the server ends, it ends too. `exec 3<&0` keeps the pipe, because background commands
 * of a shell have no standard input.
 */
const watcher = `
exec 3<&0
"$@" </dev/null 3<&- &
server=$!
trap 'kill "$server" 2>/dev/null' TERM INT HUP
( trap '' TERM; cat <&3 >/dev/null; kill "$server" 2>/dev/null ) &
exec 3<&- </dev/null
while kill -0 "$server" 2>/dev/null; do wait "$server"; done
`;

const startMaxMs = 10_000;

export async function startNatsServer(options: NatsServerOptions): Promise<NatsServer> {
  try {
    return await startOnPort(options, options.port ?? -1);
  } catch (error) {
    if (options.port === undefined) throw error;
    return startOnPort(options, -1);
  }
}

async function startOnPort(
  { program, folder, logFile, keep, env, onStart }: NatsServerOptions,
  port: number,
): Promise<NatsServer> {
  for (const file of portFiles(folder)) rmSync(join(folder, file));
  const config = join(folder, 'nats.conf');
  writeFileSync(config, `listen: "127.0.0.1:${port}"\nports_file_dir: ${JSON.stringify(folder)}\n`);
  const line = [program, '-c', config];
  const child = await startChild({
    id: 'nats-server',
    name: 'nats-server',
    command: keep ? program : '/bin/sh',
    args: keep ? line.slice(1) : ['-c', watcher, 'quorate-demo-nats', ...line],
    folder,
    env,
    logFile,
    keep,
  });
  onStart(child);
  return { url: await whileRunning(child, urlOf(folder)), child };
}

const portsSchema = z.object({ nats: z.array(z.string()).min(1) });

/** nats-server writes its addresses to a file once it listens. */
async function urlOf(folder: string): Promise<string> {
  const deadline = performance.now() + startMaxMs;
  while (performance.now() < deadline) {
    const [file] = portFiles(folder);
    const ports = file === undefined ? undefined : readPorts(join(folder, file));
    const url = ports?.nats[0];
    if (url !== undefined) return url;
    await sleep(10);
  }
  throw new QuorateError('process-ended', `nats-server did not listen within ${startMaxMs / 1000} s`, {
    remedy: `See ${folder}.`,
  });
}

/** Undefined while the server is still writing the file. */
function readPorts(file: string): z.infer<typeof portsSchema> | undefined {
  try {
    return portsSchema.parse(JSON.parse(readFileSync(file, 'utf8')));
  } catch {
    return undefined;
  }
}

function portFiles(folder: string): readonly string[] {
  return readdirSync(folder).filter((name) => name.endsWith('.ports'));
}
