/** A router that last followed another cluster of the same name. */
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { endpointFileName, writeEndpointFile } from '../../messaging/clients/router/disk/endpoint-file.js';
import { connectRouter, type EndpointList, type RouterClient } from '../../messaging/index.js';
import type { NodeStatus } from '../../messaging/wire/schemas/status.js';
import type { TestCluster } from './cluster.js';
import { temporaryDirectory } from './temporary-directory.js';

export async function startForeignRouter(cluster: TestCluster, id: string): Promise<RouterClient> {
  const dataDirectory = temporaryDirectory('router');
  const list: EndpointList = {
    v: 1,
    cluster: cluster.name,
    clusterId: randomUUID(),
    position: { timeline: { id: randomUUID(), epoch: 1 }, indexType: 'raft', index: 1 },
    controllers: [
      { id: 'old', name: 'old', addresses: [cluster.natsUrl], role: 'voter', protocol: { min: 1, max: 1 } },
    ],
  };
  await writeEndpointFile(join(dataDirectory, endpointFileName), list);
  return connectRouter({ cluster: cluster.name, id, servers: [cluster.natsUrl], dataDirectory });
}

/** A condition for `waitUntil`: some controller raises this alarm. */
export function hasAlarm(code: string): (statuses: ReadonlyMap<string, NodeStatus>) => boolean {
  return (statuses) => [...statuses.values()].some(({ alarms }) => alarms.some((alarm) => alarm.code === code));
}
