/** Kinds of events by which an operator filters: leadership, members, operations, … */
import type { QuorateEvent } from './schemas/events.js';

export const historyKinds = ['alert', 'election', 'member', 'operation', 'router', 'model'] as const;
export type HistoryKind = (typeof historyKinds)[number];

/** Maps prefixes of cluster event types to kinds. A type without a listed prefix has the kind `member`. */
const kindOfType: readonly (readonly [beginning: string, kind: HistoryKind])[] = [
  ['leadership.', 'election'],
  ['state.', 'election'],
  ['quorum.', 'election'],
  ['writes.', 'election'],
  ['operation.', 'operation'],
  ['snapshot.', 'operation'],
  ['model.restored', 'operation'],
  ['rollout.', 'operation'],
  ['gate.', 'operation'],
  ['storage.', 'alert'],
  ['model.differs', 'alert'],
  ['timeline.conflict', 'alert'],
  ['log.damaged', 'alert'],
  ['member.damaged', 'alert'],
];

export function historyKindOf(event: Pick<QuorateEvent, 'namespace'> & { readonly eventType?: string }): HistoryKind {
  switch (event.namespace) {
    case 'alert':
      return 'alert';
    case 'router':
      return 'router';
    case 'entityChange':
      return 'model';
    case 'cluster':
      return kindOfType.find(([beginning]) => event.eventType?.startsWith(beginning) === true)?.[1] ?? 'member';
  }
}

/**
 * Returns a key for detecting events that were received twice. A change of the model is identified by its position,
 * because a new leader republishes changes that the old leader may not have published. An alert of a router is
 * identified by its id, because the router may send it again. For all other events, the key also includes the time,
 * because a controller that has lost its data directory reuses event ids.
 */
export function eventKeyOf(event: QuorateEvent): string {
  switch (event.namespace) {
    case 'entityChange': {
      const { timeline, indexType, index } = event.position;
      return `${timeline.id}/${timeline.epoch}/${indexType}/${index}`;
    }
    case 'alert':
      return event.alert_source_type === 'router' ? event.event_id : `${event.event_id} ${event.timestamp}`;
    default:
      return `${event.event_id} ${event.timestamp}`;
  }
}
