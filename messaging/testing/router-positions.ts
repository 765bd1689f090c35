/**
 * Moves `model.position` of a directed router over the changes that did not concern it, without waiting for its next
 * regular contact. This works through NATS, so the router may run in another process.
 */
import { parseJson } from '../clients/api/client.js';
import { comparable } from '../wire/position.js';
import { protocolVersion } from '../wire/protocol.js';
import { type Heartbeat, heartbeatSchema, type RouterDirect, type RouterView } from '../wire/schemas/router.js';
import { subjectsOf } from '../wire/subjects.js';
import type { ClusterProcesses } from './cluster-processes.js';
import { eventually } from './wait.js';

/** Resolves when the router's program sees the position that the leader lists for it, or when the router has gone. */
export async function advancePosition(
  cluster: ClusterProcesses,
  { id, position }: RouterView,
  timeoutMs: number,
): Promise<void> {
  if (position === null) return;
  const { connection } = cluster;
  const subjects = subjectsOf(cluster.name);
  let heard: Heartbeat | undefined;
  const heartbeats = connection.subscribe(subjects.routerRequest(id, 'heartbeat'), {
    callback: (error, message) => {
      if (error === null) heard = heartbeatSchema.safeParse(parseJson(message)).data;
    },
  });
  // A client that reports no `reachIndex` cannot be advanced.
  const hasArrived = (): boolean => heard !== undefined && (heard.reachIndex ?? Infinity) >= position.index;
  const advance = async (): Promise<boolean> => {
    // The first message only asks for a heartbeat, because the router's own position is not known yet.
    const held = heard?.position ?? position;
    if (hasArrived() || !comparable(held, position)) return true;
    const message: RouterDirect = {
      v: protocolVersion,
      what: 'current',
      position: held,
      reachIndex: position.index,
      prompt: true,
    };
    connection.publish(subjects.routerDirect(id), JSON.stringify(message));
    return !(await cluster.onlineRouters()).some((router) => router.id === id) || hasArrived();
  };
  try {
    await eventually(advance, { what: `the router ${id} to confirm its position`, timeoutMs });
  } finally {
    heartbeats.unsubscribe();
  }
}
