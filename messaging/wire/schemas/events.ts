/**
 * Events on `quorate.<cluster>.events.>`. Namespaces, types and field names follow OpenZiti where it has them; docs/guides/openziti.md
 * lists the differences. `position`, `previousIndex` and `event_id` are additions. Readers remove duplicates by `position`, or by
 * `event_id` where an event has no position.
 */
import * as z from 'zod';
import { historyLinkSchema } from '../history-mark.js';
import { positionSchema, timelineSchema } from '../position.js';
import { messageVersionSchema } from '../protocol.js';
import { entitySchema } from './model.js';

const common = {
  v: messageVersionSchema,
  /** The controller that published the event. */
  event_src_id: z.string(),
  /** Time of the event, in RFC 3339 format. */
  timestamp: z.string(),
  event_id: z.string(),
  /** Timeline of the publisher's model. Absent if the publisher has no model, or if the event has a `position`. */
  timeline: timelineSchema.optional(),
};

export const clusterEventTypes = [
  'peer.connected',
  'peer.disconnected',
  'members.changed',
  'leadership.gained',
  'leadership.lost',
  'state.has_leader',
  'state.is_leaderless',
  'writes.resumed',
  'controller.started',
  'controller.stopped',
  'nats.reconnected',
  'member.added',
  'member.promoted',
  'member.removed',
  'member.left-behind',
  'quorum.lost',
  'quorum.regained',
  'snapshot.taken',
  'snapshot.installed',
  'model.differs',
  'timeline.conflict',
  'cluster.recovered',
  'member.damaged',
  'log.damaged',
  'member.doubtful',
  'storage.full',
  'storage.free',
  'model.restored',
  'operation.started',
  'operation.finished',
  'operation.refused',
  'gate.raised',
  'rollout.policy.changed',
  'rollout.started',
  'rollout.stage',
  'rollout.paused',
  'rollout.waiting',
  'rollout.completed',
  'rollout.failed',
  'rollout.aborted',
  'rollout.undone',
] as const;

export const clusterEventSchema = z.object({
  ...common,
  namespace: z.literal('cluster'),
  eventType: z.string(),
  /** The Raft index that the event refers to, if any. */
  index: z.int().optional(),
  position: positionSchema.optional(),
  term: z.int().optional(),
  leaderId: z.string().nullable().optional(),
  /** In `leadership.lost`, the index of the last change that this leader published. */
  publishedIndex: z.int().optional(),
  /** In `writes.resumed`, the previous leader, if it is known. */
  previousLeaderId: z.string().optional(),
  /** In `writes.resumed`, the time during which no leader could commit, in milliseconds. */
  waitedMs: z.number().optional(),
  /** In `writes.resumed`, whether the previous leader transferred its leadership. */
  handedOver: z.boolean().optional(),
  /** In `controller.started`, how long the controller was down, in milliseconds. Absent at its first start. In `nats.reconnected`, how long it was disconnected. */
  downMs: z.number().optional(),
  /** In `operation.started` and `operation.finished`, the operation concerned. */
  operation: z.object({ id: z.string(), state: z.string() }).optional(),
  /** In `rollout.*`, the staged rollout, its newest stage that has begun, and its number of stages. */
  rollout: z.object({ id: z.string(), stage: z.int(), stages: z.int() }).optional(),
  peers: z
    .array(
      z.object({
        id: z.string(),
        addr: z.string().optional(),
        version: z.string().optional(),
        role: z.string().optional(),
      }),
    )
    .optional(),
  /** A human-readable description. */
  message: z.string().optional(),
});
export type ClusterEvent = z.infer<typeof clusterEventSchema>;

export const routerEventSchema = z.object({
  ...common,
  namespace: z.literal('router'),
  /**
   * One of `router-online`, `router-offline`, `router-hello-refused`, `router-endpoints-refused`, `router-change-rejected`,
   * `router-rejection-cleared`, `router-unhealthy` (at most once a minute for each program of a router) and `router-healthy`.
   */
  event_type: z.string(),
  router_id: z.string(),
  router_online: z.boolean(),
  message: z.string().optional(),
  /** For `router-unhealthy`, if the router has several programs: the config types of each unhealthy one. */
  programs: z.array(z.array(z.string())).optional(),
  /** For `router-change-rejected`: the versions that the router has newly rejected. */
  rejected: z.array(z.object({ kind: z.string(), id: z.string(), version: z.number(), reason: z.string() })).optional(),
});
export type RouterEvent = z.infer<typeof routerEventSchema>;

export const entityChangeEventSchema = z.object({
  ...common,
  namespace: z.literal('entityChange'),
  eventId: z.string(),
  eventType: z.enum(['created', 'updated', 'deleted']),
  entityType: z.string(),
  metadata: z.record(z.string(), z.unknown()).optional(),
  initialState: entitySchema.nullable().optional(),
  finalState: entitySchema.nullable().optional(),
  position: positionSchema,
  previousIndex: z.int().min(0),
  ...historyLinkSchema.shape,
});
export type EntityChangeEvent = z.infer<typeof entityChangeEventSchema>;

export const alertEventSchema = z.object({
  ...common,
  namespace: z.literal('alert'),
  alert_source_type: z.enum(['router', 'controller']),
  alert_source_id: z.string(),
  severity: z.enum(['info', 'warning', 'error']),
  message: z.string(),
  details: z.array(z.string()),
  related_entities: z.record(z.string(), z.string()),
  /** The alarm that a controller raised or cleared. Absent in alerts from routers. */
  alarm: z.object({ code: z.string(), state: z.enum(['raised', 'ended']) }).optional(),
});
export type AlertEvent = z.infer<typeof alertEventSchema>;

export const eventSchema = z.discriminatedUnion('namespace', [
  clusterEventSchema,
  routerEventSchema,
  entityChangeEventSchema,
  alertEventSchema,
]);
export type QuorateEvent = z.infer<typeof eventSchema>;

/** Returns the part of the event's subject after `events.`. */
export function eventSubjectType(event: QuorateEvent): string {
  switch (event.namespace) {
    case 'cluster':
      return `cluster.${event.eventType}`;
    case 'router':
      return `router.${event.event_type}`;
    case 'entityChange':
      return `entityChange.${event.entityType}`;
    case 'alert':
      return `alert.${event.alert_source_type}`;
  }
}
