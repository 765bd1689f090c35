/**
 * The routers of a demo. They are copies of the example router, each on its own loopback address so that all can listen
 * on the same port. On macOS, which has only 127.0.0.1, each shifts its ports by its own offset instead. The example's
 * files move the config to another port. One router already has that port in use, and therefore rejects the change.
 */
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { type EntityDraft, entityDraftSchema } from '../../messaging/wire/schemas/model.js';
import { packageRoot } from '../package-paths.js';

const exampleFolder = join(packageRoot, 'deploy', 'tcp-router');
export const fleetFolder = join(exampleFolder, 'fleet');
export const proxyConfigId = 'web-proxy';

const firstPort = 8080;
const firstOffset = 10_000;
/**
 * The listening port and the target port in the example's `web-proxy.yaml`. Each router forwards to its own status
 * page.
 */
const occupiedPort = 8443;
const statusPort = 4290;

export interface DemoRouter {
  readonly id: string;
  readonly host: string;
  /** The router adds this to the ports of its config. It reads the value from its tag `port-offset`. */
  readonly portOffset: number;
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
  const hasAddresses = await isFree(`${network}.1`, 0);
  const routers = ids.map((id, index): DemoRouter => {
    const host = hasAddresses ? `${network}.${index + 1}` : '127.0.0.1';
    // One router keeps the config's own ports, so that its rejection names the port in the example's file.
    const portOffset = hasAddresses || index === Math.min(2, ids.length - 1) ? 0 : firstOffset + index;
    const ports = [statusPort + portOffset, ...(index === 2 ? [occupiedPort] : [])];
    const flags = ['--cluster', cluster, '--id', id, '--nats', natsUrl, '--host', host];
    const args = [join(exampleFolder, 'router.js'), ...flags, ...ports.flatMap((port) => ['--status-port', `${port}`])];
    return { id, host, portOffset, args };
  });
  for (let listen = firstPort; listen < occupiedPort; listen += 1) {
    const areFree = await Promise.all(routers.map(({ host, portOffset }) => isFree(host, listen + portOffset)));
    if (areFree.every(Boolean)) return { routers, listen };
  }
  return { routers, listen: firstPort };
}

/** Returns the drafts of the config type and of the routers' config, in that order. */
export function configDrafts({ listen }: DemoFleet): readonly EntityDraft[] {
  const type = entityDraftSchema.parse(JSON.parse(readFileSync(join(fleetFolder, 'proxy.v1.json'), 'utf8')));
  const data = { listen, target: { port: statusPort } };
  return [type, { kind: 'config', name: proxyConfigId, spec: { type: type.name, data } }];
}

/** Tests whether a port can be opened. Port 0 selects any free port. */
function isFree(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer().once('error', () => resolve(false));
    server.listen(port, host, () => server.close(() => resolve(true)));
  });
}
