/**
 * Evaluates and formats the routers' reports about applied changes, for the controllers, the command line and the
 * console. Pure.
 */
import { comparable, type Position } from './position.js';
import type { Rollout } from './schemas/rollout.js';
import type { RouterView } from './schemas/router.js';
import { formatCount } from './util/words.js';

/**
 * How far a router has applied the model. `received` means that its program does not report, so it is unknown whether
 * anything was applied.
 */
export type ApplyState = 'applied' | 'pending' | 'rejected' | 'received';

export function hasReached(held: Position | null, target: Position): boolean {
  return held !== null && comparable(held, target) && held.index >= target.index;
}

/** Returns the apply state of an online router for the whole model, as opposed to a single change. */
export function applyStateOf({
  applied,
  position,
  inSync,
}: Pick<RouterView, 'applied' | 'position' | 'inSync'>): ApplyState {
  if (applied === undefined) return 'received';
  if (applied.rejectedCount > 0) return 'rejected';
  return inSync && position !== null && hasReached(applied.position, position) ? 'applied' : 'pending';
}

const namedMax = 3;

/** `97 applied, 1 rejected (edge-7: port 8443 is in use), 2 offline (edge-8, edge-9)` */
export function rolloutText({ counts, rejections, pending, offline }: Rollout): string {
  const reasons = [...Map.groupBy(rejections, ({ reason }) => reason)]
    .slice(0, namedMax)
    .map(([reason, same]) => ({ reason, routers: same.slice(0, namedMax).map(({ router }) => router) }));
  const unnamed = counts.rejected - reasons.reduce((sum, { routers }) => sum + routers.length, 0);
  const why = reasons.map(({ reason, routers }) => `${routers.join(', ')}: ${reason}`);
  const parts = [
    part(counts.applied, 'applied', ''),
    part(counts.received, 'received', ''),
    part(counts.rejected, 'rejected', [...why, ...more(unnamed)].join('; ')),
    part(counts.pending, 'pending', names(pending, counts.pending)),
    part(counts.offline, 'offline', names(offline, counts.offline)),
  ].flat();
  return parts.length === 0 ? 'no routers' : parts.join(', ');
}

function part(count: number, state: string, details: string): readonly string[] {
  return count === 0 ? [] : [`${formatCount(count)} ${state}${details === '' ? '' : ` (${details})`}`];
}

function names(ids: readonly string[], count: number): string {
  const named = ids.slice(0, namedMax);
  return [named.join(', '), ...more(count - named.length)].join(' ');
}

function more(count: number): readonly string[] {
  return count > 0 ? [`and ${formatCount(count)} more`] : [];
}
