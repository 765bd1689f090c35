/** Turns an event into one line, with its meaning, severity and source. */
import { eventKeyOf } from '../../messaging/wire/history-kinds.js';
import { formatPosition } from '../../messaging/wire/position.js';
import type { EntityChangeEvent, QuorateEvent } from '../../messaging/wire/schemas/events.js';
import { formatCount } from './format.js';
import { clean } from './text.js';
import { type Level, levelWords } from './tones.js';

export interface EventRow {
  /** Identifies duplicates: the position, or the event's id if it has none. */
  readonly key: string;
  readonly event: QuorateEvent;
  readonly at: number;
  readonly level: Level;
  readonly type: string;
  readonly source: string;
  readonly sentence: string;
  /** Lower-case text for the filter. */
  readonly search: string;
}

/** `now` is used as the time of an event whose timestamp cannot be parsed. */
export function eventRowOf(event: QuorateEvent, now: number): EventRow {
  const { level, type, sentence } = describe(event);
  const said = Date.parse(event.timestamp);
  const source =
    event.namespace === 'router'
      ? event.router_id
      : event.namespace === 'alert'
        ? event.alert_source_id
        : event.event_src_id;
  const row = {
    key: eventKeyOf(event),
    event,
    at: Number.isNaN(said) ? now : said,
    level,
    type: clean(type),
    source: clean(source),
    sentence: clean(sentence),
  };
  const search = `${row.type} ${row.source} ${row.sentence} ${levelWords[level]} ${authorOf(event)}`;
  return { ...row, search: search.trimEnd().toLowerCase() };
}

export type WriteRow = EventRow & { readonly event: EntityChangeEvent };

export function isWrite(row: { readonly key: string; readonly event?: QuorateEvent }): row is WriteRow {
  return row.event?.namespace === 'entityChange';
}

/** The operator who wrote an entity; empty for other events. */
export function authorOf(event: QuorateEvent): string {
  const author = event.namespace === 'entityChange' ? event.metadata?.['author'] : undefined;
  return typeof author === 'object' && author !== null && 'name' in author ? clean(String(author.name)) : '';
}

function describe(event: QuorateEvent): { readonly level: Level; readonly type: string; readonly sentence: string } {
  switch (event.namespace) {
    case 'cluster':
      return {
        level: clusterLevel(event),
        type: event.eventType,
        sentence: event.message ?? clusterSentence(event),
      };
    case 'router':
      return {
        level: ['router-online', 'router-rejection-cleared', 'router-healthy'].includes(event.event_type)
          ? 'ok'
          : 'warn',
        type: event.event_type,
        sentence:
          event.message ?? `${event.router_id} ${event.event_type.replace(/^router-/u, '').replaceAll('-', ' ')}`,
      };
    case 'entityChange': {
      const entity = event.finalState ?? event.initialState;
      const name = entity === null || entity === undefined ? '' : ` ${entity.name}`;
      const kind = entity?.kind ?? event.entityType;
      return {
        level: 'info',
        type: `${event.entityType} ${event.eventType}`,
        sentence: `${kind}${name} ${event.eventType} at ${formatPosition(event.position)}`,
      };
    }
    case 'alert':
      return {
        level: event.severity === 'error' ? 'bad' : event.severity === 'warning' ? 'warn' : 'info',
        type: `alert ${event.severity}`,
        sentence: `${event.alert_source_id}: ${[event.message, ...event.details].join('; ')}`,
      };
  }
}

const badTypes: ReadonlySet<string> = new Set(['quorum.lost', 'state.is_leaderless', 'rollout.failed']);
const warnTypes: ReadonlySet<string> = new Set([
  'leadership.lost',
  'peer.disconnected',
  'nats.reconnected',
  'member.removed',
  'operation.refused',
  'rollout.aborted',
  'rollout.undone',
]);
const okTypes: ReadonlySet<string> = new Set([
  'leadership.gained',
  'state.has_leader',
  'quorum.regained',
  'member.promoted',
  'member.added',
  'peer.connected',
  'operation.finished',
  'rollout.completed',
]);

function clusterLevel({ eventType: type, operation }: Extract<QuorateEvent, { namespace: 'cluster' }>): Level {
  if (operation?.state === 'failed') return 'warn';
  if (operation?.state === 'cancelled') return 'info';
  if (badTypes.has(type)) return 'bad';
  if (warnTypes.has(type)) return 'warn';
  return okTypes.has(type) ? 'ok' : 'info';
}

function clusterSentence(event: Extract<QuorateEvent, { namespace: 'cluster' }>): string {
  const parts = [event.eventType.replaceAll(/[._]/gu, ' ')];
  if (event.leaderId !== undefined && event.leaderId !== null) parts.push(`leader ${event.leaderId}`);
  if (event.term !== undefined) parts.push(`term ${formatCount(event.term)}`);
  if (event.peers !== undefined && event.peers.length > 0) parts.push(event.peers.map((peer) => peer.id).join(', '));
  return parts.join(', ');
}
