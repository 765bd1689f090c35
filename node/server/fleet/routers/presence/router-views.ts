import { wireFormOf } from '../../../../../messaging/rules/rollout/programs.js';
import type { Position } from '../../../../../messaging/wire/position.js';
import type { RouterView } from '../../../../../messaging/wire/schemas/router.js';
import { isDuplicated } from './duplicates.js';
import type { Liveness, PresenceState } from './liveness.js';
import { isPlainOnly, newRecord, reportedModelOf, type Seen, type Standing } from './router-record.js';
import type { EndedSession, Report } from './sessions.js';

/** What directed delivery needs to know about a router. */
export type Recipient = Readonly<
  Pick<Seen, 'id' | 'online' | 'recalled' | 'refused' | 'directed' | 'hearsAll' | 'position' | 'link' | 'keepaliveMs'>
>;

/** `position` is the one that the router has reported, even if it is directed. */
export type RouterSummary = Pick<
  RouterView,
  'id' | 'online' | 'position' | 'refused' | 'lastContactMs' | 'scope' | 'directed' | 'protocolVersion'
> & { readonly arrivedBytes?: number };

/** How far one router has got in receiving and applying changes. */
export interface Progress extends Report, Pick<RouterView, 'id' | 'keepaliveMs'> {
  readonly ended: readonly EndedSession[];
  /** For a directed router, moves the report of an ended session over the changes that did not concern it. */
  readonly lift?: (report: Report) => Report;
  /** Time of the router's last message, on a monotonic clock. */
  readonly heardAt: number;
  readonly presence: PresenceState;
  /** Set if it is offline, and neither a goodbye, a refusal nor this member's own loss of NATS explains that. */
  readonly isSilent?: boolean;
  /** Present if the router was online when it was disabled, and has come for its refusal (`isTold`) or still may. */
  readonly disabling?: { readonly position: Position; readonly isTold: boolean } | undefined;
}

/** A router whose contents differ from the model is given no position, so that it has not reached any change. */
export function progressOf(
  seen: Seen,
  { contentsOf }: Standing,
  liveness: Liveness,
  lift: (report: Report) => Report,
): Progress {
  const { id, heardAt, keepaliveMs, disabling } = seen;
  const { position, applied } = lift(seen);
  const { ended } = seen.sessions;
  const claim = reportedModelOf(seen);
  const presence = liveness.presenceOf(seen);
  const contents = claim === null ? undefined : contentsOf?.(claim);
  // A router with a mark is checked only if the model lacks that change.
  const differs = contents === 'differs' || (contents === 'checking' && seen.history !== undefined);
  return {
    id,
    presence,
    applied,
    heardAt,
    position: differs ? null : position,
    ended,
    ...(presence === 'offline' && !seen.left && seen.refused === null && !seen.isLostInOutage && { isSilent: true }),
    ...(keepaliveMs !== undefined && { keepaliveMs }),
    ...(disabling && (disabling.isTold || liveness.listenedMs - disabling.atMs <= liveness.answerMs) && { disabling }),
    ...(seen.directed && { lift }),
  };
}

export function viewOf(
  seen: Seen,
  report: Report,
  sync: Pick<RouterView, 'inSync' | 'contents' | 'stuck'>,
  stalled: string | undefined,
  nowMs: number,
): RouterView {
  return {
    id: seen.id,
    online: seen.online,
    version: seen.version,
    protocolVersion: seen.protocolVersion,
    ...(isPlainOnly(seen) && { plainOnly: true }),
    position: report.position,
    applied: report.applied && wireFormOf(report.applied),
    endpointsIndex: seen.endpoints?.index ?? 0,
    ...sync,
    ...(seen.kept?.[0] && { kept: [...seen.kept] }),
    lastContactMs: Math.max(0, Math.round(nowMs - seen.heardAt)),
    ...(seen.keepaliveMs !== undefined && { keepaliveMs: seen.keepaliveMs }),
    ...(stalled !== undefined && { stalled }),
    ...(isDuplicated(seen, nowMs) && { clone: { position: seen.twinPosition ?? null } }),
    ...(seen.online &&
      seen.unhealthySinceMs !== undefined && { unhealthyForMs: Math.round(nowMs - seen.unhealthySinceMs) }),
    connectedTo: seen.controller,
    scope: seen.scope,
    ...(seen.directed && { directed: true }),
    indexTypes: seen.indexTypes === null ? null : [...seen.indexTypes],
    refused: seen.refused,
    counters: { ...seen.counters },
  };
}

/** The view of a router that the model has, and of which nothing else is known. */
export function missingView(id: string): RouterView {
  return { ...viewOf(newRecord(id, 0, 0), { position: null }, { inSync: false }, undefined, 0), missing: true };
}
