import { type NatsConnection, openConnection } from '../../../../messaging/nats/connection.js';
import type { Context } from '../../context/index.js';

/** Opens another connection with the controller's credentials, because a server announces its limits only to new ones. */
export function openTrialConnection({ config, cluster, nodeId }: Context): Promise<NatsConnection> {
  return openConnection({ ...config.nats, name: `quorate ${cluster} ${nodeId} limits`, inOrder: true });
}
