/** Stores the statuses and events that the cluster reports in the state. Every collection has a size limit. */

import { ageOf, heard, isOvertaken } from '../../../../messaging/rules/health/judge/members.js';
import { readingsOf } from '../../../../messaging/rules/health/judge/readings.js';
import { wallTime } from '../../../../messaging/util/steady-time.js';
import type { QuorateEvent } from '../../../../messaging/wire/schemas/events.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import { type EventRow, eventRowOf } from '../../../presentation/event-row.js';
import { eventsMax, nodesMax, silentAfterMs } from '../limits.js';
import type { EventData, NodeRecord, RouterData, State } from '../state.js';
import { newestEvents, withRows } from './history.js';
import { measured, unmeasured } from './metrics.js';
import { applyChanges } from './model-data.js';

export function takeStatus(state: State, status: NodeStatus): State {
  const before = state.nodes.get(status.node);
  if (before !== undefined && isOvertaken(status, before, state.now)) return state;
  const nodes = new Map(state.nodes);
  if (before === undefined && nodes.size >= nodesMax) {
    // At the limit, evict the controller that has been silent longest, so that former controllers cannot crowd out a
    // current one.
    const oldest = [...nodes.values()].reduce((a, b) => (b.heardAt < a.heardAt ? b : a));
    if (ageOf(state, oldest) <= silentAfterMs) return state;
    nodes.delete(oldest.status.node);
  }
  nodes.set(status.node, recordOf(state.now, status, before));
  return { ...state, nodes, connection: { ...state.connection, lastHeardAt: state.now } };
}

function recordOf(now: number, status: NodeStatus, before: NodeRecord | undefined): NodeRecord {
  return {
    ...heard(status, now, before),
    measured: measured(
      before?.measured ?? unmeasured,
      { atMs: status.at, readings: readingsOf(status) },
      now,
      before?.status.incarnation === status.incarnation,
    ),
  };
}

export function takeEvents(state: State, published: readonly QuorateEvent[]): State {
  const known = new Set(state.events.rows.map((row) => row.key));
  const added: EventRow[] = [];
  for (const event of published) {
    const row = eventRowOf(event, wallTime(state));
    if (known.has(row.key)) continue;
    known.add(row.key);
    added.push(row);
  }
  const events: EventData = {
    ...state.events,
    rows: added.length === 0 ? state.events.rows : newestFirst(added.reverse(), state.events.rows),
    heard: state.events.heard + added.length,
    duplicates: state.events.duplicates + published.length - added.length,
  };
  const routers = takeRouterEvents(state.routers, added);
  const isRouterChanged = added.some(
    ({ event }) => event.namespace === 'entityChange' && event.entityType === 'routers',
  );
  const routerEntities = isRouterChanged ? { ...state.routerEntities, isOutdated: true } : state.routerEntities;
  const history = withRows(state.history, added);
  const changes = added.reverse().flatMap(({ event }) => (event.namespace === 'entityChange' ? [event] : []));
  return applyChanges(
    { ...state, events, routers, routerEntities, history, connection: { ...state.connection, lastHeardAt: state.now } },
    changes,
  );
}

/**
 * Merges new events into the list. They may need sorting, because a new leader also publishes events from before its
 * election.
 */
function newestFirst(added: readonly EventRow[], before: readonly EventRow[]): readonly EventRow[] {
  const rows = [...added, ...before];
  const newest = before[0]?.at ?? 0;
  const ordered = added.some(({ at }) => at < newest) ? rows.sort((a, b) => b.at - a.at) : rows;
  return newestEvents(ordered, eventsMax);
}

/** Marks routers as online or offline as soon as an event reports it, without waiting for the next poll of the list. */
function takeRouterEvents(routers: RouterData, added: readonly EventRow[]): RouterData {
  const online = new Map<string, boolean>();
  for (const { event } of added.toReversed())
    if (event.namespace === 'router') online.set(event.router_id, event.router_online);
  if (online.size === 0) return routers;
  const views = routers.views.map((view) => {
    const now = online.get(view.id) ?? view.online;
    return now === view.online ? view : { ...view, online: now, missing: undefined };
  });
  return { ...routers, views };
}
