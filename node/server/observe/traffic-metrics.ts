/** Metrics of messages, queues, routers and events. */
import type { ControllerFacts } from './facts.js';
import { byLabel, counted, type MetricTable, mapped, of, one, type Sample } from './metric.js';

export const messageMetrics: MetricTable = {
  quorate_nats_connected: {
    type: 'gauge',
    labels: ['connection'],
    help: 'Whether each connection to NATS is up: control (votes, heartbeats), bulk (entries, snapshots) or service (all other traffic)',
    read: ({ nats }) => byLabel('connection', mapped(nats.connections, one)),
  },
  quorate_nats_reconnects_total: {
    type: 'counter',
    help: 'Number of times that a connection to NATS was re-established',
    read: ({ nats }) => nats.reconnects,
  },
  quorate_raft_messages_sent_total: {
    type: 'counter',
    help: 'Number of Raft messages sent',
    read: counted('raftSent'),
  },
  quorate_raft_messages_received_total: {
    type: 'counter',
    help: 'Number of valid Raft messages received',
    read: counted('raftReceived'),
  },
  quorate_api_requests_total: {
    type: 'counter',
    help: 'Number of API requests from operators and clients',
    read: counted('requests'),
  },
  quorate_rejected_messages_total: {
    type: 'counter',
    labels: ['source', 'reason'],
    help: 'Number of messages dropped or refused, by source (raft, api, router, status) and reason',
    read: of(rejected),
  },
};

/**
 * Counts rejected messages. All refused API requests are included, even valid ones; the error code in `reason`
 * distinguishes them.
 */
function rejected({ transport, api, routers, statusesUndecodable }: ControllerFacts): readonly Sample[] {
  const counters = routers?.counters;
  const bySource: Readonly<Record<string, Readonly<Record<string, number>>>> = {
    raft: transport.dropped,
    api: api.refused,
    router:
      counters === undefined
        ? {}
        : {
            'hello-refused': counters.hellosRefused,
            overloaded: counters.overloaded,
            undecodable: counters.undecodable,
            sender: counters.mismatched,
            refused: counters.refused,
          },
    status: { undecodable: statusesUndecodable },
  };
  return Object.entries(bySource).flatMap(([source, reasons]) =>
    Object.entries(reasons).map(([reason, value]) => ({ labels: { source, reason }, value })),
  );
}

export const queueMetrics: MetricTable = {
  quorate_queue_depth: {
    type: 'gauge',
    labels: ['queue'],
    help: 'Number of waiting proposals, API requests or router syncs',
    read: of((controller) =>
      byLabel(
        'queue',
        mapped(queuesOf(controller), ({ depth }) => depth),
      ),
    ),
  },
  quorate_queue_limit: {
    type: 'gauge',
    labels: ['queue'],
    help: 'Capacity of the queue; when it is full, requests are refused as overloaded',
    read: of((controller) =>
      byLabel(
        'queue',
        mapped(queuesOf(controller), ({ max }) => max),
      ),
    ),
  },
  quorate_raft_pending_reads: {
    type: 'gauge',
    help: 'Number of linearizable reads that are waiting for confirmation',
    read: of(({ queues }) => queues?.reads ?? null),
  },
  quorate_raft_uncommitted_bytes: {
    type: 'gauge',
    help: 'Leader only: bytes of entries that are not committed yet',
    read: of(({ raft }) => (raft === null || raft.role !== 'leader' ? null : raft.uncommittedBytes)),
  },
  quorate_nats_pending_bytes: {
    type: 'gauge',
    labels: ['connection'],
    help: 'Bytes that the NATS server has not received yet; above 16 MiB, Raft messages are dropped',
    read: of(({ transport }) => byLabel('connection', transport.backlogBytes)),
  },
};

function queuesOf({ queues, api, routers }: ControllerFacts) {
  return {
    ...(queues === null ? {} : { proposals: { depth: queues.proposals, max: queues.proposalsMax } }),
    api: api.queue,
    ...(routers === undefined ? {} : { 'router-syncs': routers.syncs }),
  };
}

export const routerMetrics: MetricTable = {
  quorate_routers: {
    type: 'gauge',
    labels: ['state'],
    help: 'Number of known routers by state: in-sync, behind, refused or away; the leader also counts a router as behind if its model is unverified or differs',
    read: of(({ routers }) => (routers === undefined ? null : byLabel('state', { ...routers.states }))),
  },
  quorate_router_reports: {
    type: 'gauge',
    labels: ['state'],
    help: 'Leader only: number of online routers by the state that their program reports: applied, pending, rejected, or received if it does not report',
    read: of(({ routers }) => (routers?.reports === undefined ? null : byLabel('state', routers.reports))),
  },
  quorate_routers_stuck: {
    type: 'gauge',
    help: 'Leader only: number of online routers whose program has neither applied nor rejected a change for more than a minute',
    read: of(({ routers, status }) => (routers?.reports === undefined ? null : (status.routers.stuck?.count ?? 0))),
  },
  quorate_router_health: {
    type: 'gauge',
    labels: ['state'],
    help: 'Leader only: number of online routers with a health check, by its result: healthy or unhealthy',
    read: of(({ routers }) => (routers?.health === undefined ? null : byLabel('state', routers.health))),
  },
  quorate_router_rejections_total: {
    type: 'counter',
    help: 'Number of new rejections that routers reported while this controller was the leader',
    read: of(({ routers }) => routers?.rejections ?? null),
  },
  quorate_router_hellos_total: {
    type: 'counter',
    help: 'Number of hellos accepted from routers',
    read: of(({ routers }) => routers?.counters.hellos ?? null),
  },
  quorate_router_heartbeats_total: {
    type: 'counter',
    help: 'Number of heartbeats received from routers',
    read: of(({ routers }) => routers?.counters.heartbeats ?? null),
  },
  quorate_router_model_pages_total: {
    type: 'counter',
    help: 'Number of model pages sent to routers',
    read: of(({ routers }) => routers?.counters.pages ?? null),
  },
  quorate_router_change_answers_total: {
    type: 'counter',
    help: 'Number of answers sent to routers that requested missed changes',
    read: of(({ routers }) => routers?.counters.changesAnswers ?? null),
  },
  quorate_events_published_total: {
    type: 'counter',
    help: 'Number of events published',
    read: counted('events'),
  },
  quorate_events_published_index: {
    type: 'gauge',
    help: 'Highest index of a model change that is known to be published',
    read: of(({ status }) => status.publishedIndex),
  },
};
