/**
 * `quorate/testing` provides a real cluster for the tests of a router, with any test runner. It runs nats-server and
 * the controllers of this package as processes on free loopback ports. Processes and directories are cleaned up by
 * `close`, or at the latest when the test's process ends, even if it is killed.
 */

import { openConnection } from '../nats/connection.js';
import { QuorateError } from '../wire/errors.js';
import { LocalCluster } from './cluster.js';
import type { Cluster, ClusterOptions } from './cluster-api.js';
import { ClusterProcesses } from './cluster-processes.js';
import { startNatsServer } from './nats.js';
import { withoutOwnSettings } from './process.js';
import { findNatsServer } from './programs.js';
import { temporaryDirectory } from './temporary-directory.js';

export type { Cluster, ClusterOptions, SettleOptions } from './cluster-api.js';

const controllersMax = 9;

/**
 * Starts a cluster. Resolves when the controllers accept writes, and have created the entities in `model`.
 * @throws QuorateError `invalid-config`, `program-missing` if there is no nats-server, or the error for a rejected
 * entity
 */
export async function startCluster(options: ClusterOptions = {}): Promise<Cluster> {
  const { standalone = false, controllers = standalone ? 1 : 3, model = [] } = options;
  if (!Number.isInteger(controllers) || controllers < 1 || controllers > controllersMax)
    throw new QuorateError('invalid-config', `controllers must be a whole number from 1 to ${controllersMax}`, {
      remedy: 'Give 1 for a quick start, or 3 to test the loss of the leader.',
    });
  const program = findNatsServer(process.env);
  const directory = temporaryDirectory('cluster');
  const nats = await startNatsServer({ program });
  const connection = await openConnection({ servers: [nats.url], name: 'quorate-testing' });
  const env = { ...withoutOwnSettings(), QUORATE_HTTP: 'off', XDG_CONFIG_HOME: directory };
  const directoryOf = (id: string): string => `${directory}/${id}`;
  const processes = new ClusterProcesses('test', nats.url, nats, connection, { standalone, env, directoryOf });
  const cluster = new LocalCluster(processes, controllers, directory);
  try {
    await cluster.start(model);
  } catch (error) {
    await cluster.close();
    throw error;
  }
  return cluster;
}
