/** The part of a status that says which NATS servers the controller uses. Pure. */
import type { NatsConnection } from '../../../messaging/nats/connection.js';
import type { NatsServerStatus } from '../../../messaging/wire/schemas/hosts.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';

/** @param watched the probed servers. They are counted by name, because a server may have several addresses. */
export function natsStatusOf(
  { control, bulk, service: { info } }: Readonly<Record<'control' | 'bulk' | 'service', Pick<NatsConnection, 'info'>>>,
  watched: readonly Pick<NatsServerStatus, 'name' | 'address'>[],
): NodeStatus['nats'] {
  if (info === undefined) return undefined;
  const others = new Set(
    [control.info, bulk.info].flatMap((each) =>
      each === undefined || each.server_id === info.server_id ? [] : each.server_name || each.server_id,
    ),
  );
  const probed = new Set(watched.map(({ name, address }) => name ?? address));
  return {
    server: info.server_id,
    name: info.server_name,
    servers: info.cluster === undefined ? 1 : Math.max(1 + others.size, probed.size),
    ...(others.size > 0 && { raftServers: [...others] }),
  };
}
