/**
 * Decides whether a change can be published once for all directed routers. Such a message has one `previousIndex` for
 * all, so it would hide a lost message with a later change of one router's part. Each router that has not confirmed
 * such a change is therefore excepted, whether or not it is known to be online, and gets its own copy. Pure.
 */
import { comparable } from '../../../../../messaging/wire/position.js';
import { serviceLimits as limits } from '../limits.js';
import type { Recipient } from '../presence/router-views.js';
import { isLimited } from './push-limit.js';
import type { Addressed, Tracked } from './tracker.js';

export interface BroadcastPlan {
  readonly previousIndex: number;
  readonly except: ReadonlySet<string>;
  /** The concerned routers that the broadcast does not serve. */
  readonly others: readonly string[];
}

/** Returns null if each router has to get its own message. */
export function planBroadcast(
  { graph, log }: Tracked,
  { step: { position }, routers }: Addressed,
  recipientOf: (router: string) => Recipient | undefined,
  isLarge: () => boolean = () => false,
): BroadcastPlan | null {
  if (routers.length < graph.routers.size - limits.broadcastExceptionsMax) return null;
  const hears = (id: string): boolean => {
    const recipient = recipientOf(id);
    return recipient?.online === true && recipient.hearsAll;
  };
  const confirmedBy = (id: string): number => {
    const held = recipientOf(id)?.position;
    return held != null && comparable(held, position) && held.index < position.index ? held.index : 0;
  };
  const listeners = routers.filter(hears);
  if (listeners.length < limits.broadcastRoutersMin) return null;
  // A broadcast would bypass the limit of such a link.
  if (listeners.some((id) => isLimited(recipientOf(id))) && isLarge()) return null;
  // The highest index that every listener has reached, unless it has lost a message.
  const previousIndex = listeners.reduce(
    (lowest, id) => Math.min(lowest, Math.max(confirmedBy(id), log.lastBefore(id, position.index))),
    position.index,
  );
  const except = new Set<string>();
  const concerned = new Set(routers);
  for (const id of graph.routers.keys()) {
    if (concerned.has(id)) continue;
    // A router must receive nothing for a change that does not concern it.
    if (hears(id)) return null;
    except.add(id);
  }
  for (const id of log.routers.keys()) {
    const last = log.lastBefore(id, concerned.has(id) ? position.index : Infinity);
    if (last > previousIndex && last > confirmedBy(id)) except.add(id);
  }
  if (except.size > limits.broadcastExceptionsMax) return null;
  return { previousIndex, except, others: routers.filter((id) => except.has(id) || !hears(id)) };
}
