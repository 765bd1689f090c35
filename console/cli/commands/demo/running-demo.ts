import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import type { NatsConnection } from '../../../../messaging/nats/connection.js';
import type { ClusterProcesses } from '../../../../messaging/testing/cluster-processes.js';
import type { DemoFleet } from './fleet.js';
import type { Child } from './processes.js';

export interface DemoServer {
  readonly url: string;
  readonly child: Child;
}

export interface RunningDemo {
  readonly nats: DemoServer;
  readonly connection: NatsConnection;
  readonly client: ApiClient;
  readonly processes: ClusterProcesses;
  readonly controllers: ReadonlyMap<string, Child>;
  readonly fleet: DemoFleet;
  /** Routers are added as they start. */
  readonly routers: Map<string, Child>;
}
