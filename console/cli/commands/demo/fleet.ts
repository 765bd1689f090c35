/**
 * The routers of a demo: copies of the example router, each on a loopback address of its own, so that all can open the same
 * port. One of them has the port in use to which the example's files move the config, and so rejects that change.
 */
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { type EntityDraft, entityDraftSchema } from '../../../../messaging/schemas/model.js';
import { packageRoot } from '../../../place.js';

const exampleFolder = join(packageRoot, 'deploy', 'tcp-router');
export const fleetFolder = join(exampleFolder, 'fleet');
export const proxyConfigId = 'web-proxy';

const firstPort = 8080;
/** The two ports in the example's `web-proxy.yaml`. Each router forwards to its own status page. */
const [occupiedPort, statusPort] = [8443, 4290];

export interface DemoRouter {
  readonly id: string;
  readonly host: string;
  readonly hasConfig: boolean;
  /** Program and arguments for Node, without the data directory. */
  readonly args: readonly string[];
}

export interface DemoFleet {
  readonly routers: readonly DemoRouter[];
  /** The port of a new config. */
  readonly listen: number;
}

export async function planFleet(ids: readonly string[], cluster: string, natsUrl: string): Promise<DemoFleet> {
  // Demos that run at the same time have different ports for NATS, and so get different addresses.
  const natsPort = Number(new URL(natsUrl).port);
  const network = `127.${natsPort >> 8}.${natsPort & 255}`;
  // macOS has only 127.0.0.1, so only one router can open the port there.
  const hasAddresses = (await freePort(`${network}.1`, 0)) !== null;
  const hostOf = (index: number): string => (hasAddresses ? `${network}.${index + 1}` : '127.0.0.1');
  const routers = ids.map((id, index): DemoRouter => {
    const isOccupied = index === (hasAddresses ? 2 : Math.min(2, ids.length - 1));
    const hasConfig = hasAddresses || isOccupied;
    const ports = [...(hasConfig ? [statusPort] : []), ...(isOccupied ? [occupiedPort] : [])];
    const flags = ['--cluster', cluster, '--id', id, '--nats', natsUrl, '--host', hostOf(index)];
    const args = [join(exampleFolder, 'router.js'), ...flags, ...ports.flatMap((port) => ['--status-port', `${port}`])];
    return { id, host: hostOf(index), hasConfig, args };
  });
  const listen = (await freePort(hostOf(0), firstPort)) ?? (await freePort(hostOf(0), 0)) ?? firstPort;
  return { routers, listen };
}

/** The config of the routers, after its type. */
export function configDrafts({ listen }: DemoFleet): readonly EntityDraft[] {
  const type = entityDraftSchema.parse(JSON.parse(readFileSync(join(fleetFolder, 'proxy.v1.json'), 'utf8')));
  const data = { listen, target: { port: statusPort } };
  return [type, { kind: 'config', name: proxyConfigId, spec: { type: type.name, data } }];
}

/** Null if the port cannot be opened. The port 0 stands for any. */
function freePort(host: string, port: number): Promise<number | null> {
  return new Promise((resolve) => {
    const server = createServer().once('error', () => resolve(null));
    server.listen(port, host, () => {
      const address = server.address();
      server.close(() => resolve(typeof address === 'object' ? (address?.port ?? null) : null));
    });
  });
}
