/**
 * A member that is new, or was stopped or cut off, has missed routers that may be silent by now. It asks the other members
 * about them, so that the rollout policy still counts them when this member leads.
 */
import { decode, encode } from '@msgpack/msgpack';
import * as z from 'zod';
import { membersOf } from '../../raft/index.js';
import type { Context } from '../context/index.js';
import { knownRouterSchema, type RouterService } from './routers/index.js';

const askedAtOnceMax = 1_000;
const askTimeoutMs = 5_000;

export const missedRoutersSchema = z.object({ routers: z.array(z.string()).max(askedAtOnceMax) });

export async function askForMissedRouters(
  { storage: { model }, transport, nodeId }: Context,
  service: RouterService,
): Promise<void> {
  const meta = model.meta();
  const peers = meta === undefined ? [] : membersOf(meta.configuration).filter((id) => id !== nodeId);
  if (peers.length === 0) return;
  const online = new Set([...service.summaries()].flatMap(({ id, online }) => (online ? id : [])));
  const missed = model.list('router', { limit: Number.MAX_SAFE_INTEGER }).filter(({ id }) => !online.has(id));
  const ask = async (peer: string): Promise<void> => {
    for (let from = 0; from < missed.length; from += askedAtOnceMax) {
      const routers = missed.slice(from, from + askedAtOnceMax).map(({ id }) => id);
      const answer = await transport.request(peer, 'routers.known', encode({ routers }), askTimeoutMs);
      service.roster.recall(z.array(knownRouterSchema).parse(decode(answer)));
    }
  };
  // A majority was listening at any time, so the members that answer a leader include one that heard each router.
  await Promise.allSettled(peers.map(ask));
}
