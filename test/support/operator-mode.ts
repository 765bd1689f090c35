import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { serversOf } from '../../console/auth/folder/deployment.js';
import { AuthStore } from '../../console/auth/folder/store.js';
import { createOperatorDeployment, natsHostFiles } from '../../console/auth/operator/index.js';
import { writeFiles } from '../../console/auth/operator/server-files.js';
import { toolPath } from './checkout.js';
import { reservePort } from './ports.js';
import { type RunningProcess, startProcess } from './process.js';
import { temporaryDirectory } from './temporary-directory.js';

export interface OperatorServers {
  readonly store: AuthStore;
  readonly urls: readonly string[];
  /** The server processes by host. `start` replaces the host's entry. */
  readonly running: Map<string, RunningProcess>;
  /** Starts the server of a host. The first start also writes its files. */
  start(host: string): Promise<void>;
}

/** Whether addresses such as 127.0.0.2 can be used. Systems other than Linux have only one loopback address. */
export const hasLoopbackHosts = process.platform === 'linux';

export async function startFromFolder(folder: string, program = toolPath('nats-server')): Promise<RunningProcess> {
  const running = await startProcess(program, ['-c', path.join(folder, 'nats-server.conf')]);
  await running.waitForLog('Server is ready');
  return running;
}

/** @param edit changes the configuration of each server before its first start */
export async function startOperatorServers(
  cluster: string,
  count: number,
  program?: string,
  edit?: (text: string, host: string, clusterPort: number) => Promise<string>,
): Promise<OperatorServers> {
  const root = temporaryDirectory('operator-mode');
  const store = new AuthStore(path.join(root, 'auth'));
  const hosts = Array.from({ length: count }, (_, index) => `127.0.0.${index + 1}`);
  const [port, clusterPort, leafPort] = [await reservePort(), await reservePort(), await reservePort()];
  const given = { cluster, hosts, port, clusterPort, leafPort, now: Date.now() };
  const deployment = await createOperatorDeployment(store, given);
  const running = new Map<string, RunningProcess>();
  const start = async (host: string): Promise<void> => {
    const folder = path.join(root, host);
    if (!running.has(host)) {
      const { files, state } = natsHostFiles(store, { host, folder, stateFolder: folder }, Date.now());
      writeFiles(store, folder, [...files, ...state]);
      const file = path.join(folder, 'nats-server.conf');
      if (edit !== undefined) writeFileSync(file, await edit(readFileSync(file, 'utf8'), host, clusterPort));
    }
    running.set(host, await startFromFolder(folder, program));
  };
  await Promise.all(hosts.map(start));
  return { store, urls: serversOf(deployment), running, start };
}
