/** A real nats-server for a test file, on a reserved loopback port and with its own directory. It ends with the test. */
import * as nats from '../../messaging/testing/nats.js';
import { toolPath } from './checkout.js';
import { reservePort } from './ports.js';

export type NatsServer = nats.NatsServer;
export type NatsServerOptions = Partial<nats.NatsServerOptions>;

/**
 * Starts a server. By default, it runs the binary that `npm run setup` provides, which is 2.10 or later if available.
 */
export async function startNatsServer(options: NatsServerOptions = {}): Promise<NatsServer> {
  const port = options.port ?? (await reservePort());
  const clusterPort = options.cluster && (await reservePort());
  return nats.startNatsServer({ ...options, port, clusterPort, program: options.program ?? toolPath('nats-server') });
}
