/**
 * The routers of a demo. They are copies of the example router, each on its own loopback address so that all can listen
 * on the same port. The example's files move the config to another port. One router already has that port in use, and
 * therefore rejects the change.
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
/**
 * The listening port and the target port in the example's `web-proxy.yaml`. Each router forwards to its own status
 * page.
 */
const [occupiedPort, statusPort] = [8443, 4290];

export interface DemoRouter {
  readonly id: string;
  readonly host: string;
  readonly hasConfig: boolean;
  /** The script and arguments to pass to Node, without the data directory. */
  readonly args: readonly string[];
}

export interface DemoFleet {
  readonly routers: readonly DemoRouter[];
  /** The listening port in the config that the demo creates. */
  readonly listen: number;
}

export async function planFleet(ids: readonly string[], cluster: string, natsUrl: string): Promise<DemoFleet> {
  // Derive the addresses from the NATS port, so that demos that run at the same time use different addresses.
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

/** Returns the drafts of the config type and of the routers' config, in that order. */
export function configDrafts({ listen }: DemoFleet): readonly EntityDraft[] {
  const type = entityDraftSchema.parse(JSON.parse(readFileSync(join(fleetFolder, 'proxy.v1.json'), 'utf8')));
  const data = { listen, target: { port: statusPort } };
  return [type, { kind: 'config', name: proxyConfigId, spec: { type: type.name, data } }];
}

/** Tests whether a port can be opened. Returns the port, or null if it cannot. Port 0 selects any free port. */
function freePort(host: string, port: number): Promise<number | null> {
  return new Promise((resolve) => {
    const server = createServer().once('error', () => resolve(null));
    server.listen(port, host, () => {
      const address = server.address();
      server.close(() => resolve(typeof address === 'object' ? (address?.port ?? null) : null));
    });
  });
}
