/** Metrics of the NATS servers, messages, queues, routers and events. */
import type { NatsServerStatus } from '../../../messaging/wire/schemas/hosts.js';
import type { RouterServiceCounters } from '../fleet/routers/index.js';
import type { ControllerFacts, Queue } from './facts.js';
import { byLabel, counted, counter, gauge, type MetricTable, mapped, of, one, type Sample } from './metric.js';

const ofServers = (read: (server: NatsServerStatus) => number | undefined) =>
  of(({ status }) =>
    (status.natsServers ?? []).flatMap((server) => {
      const value = read(server);
      return value === undefined ? [] : [{ labels: { server: server.address }, value }];
    }),
  );

const seconds = (ms: number | undefined): number | undefined => (ms === undefined ? undefined : ms / 1_000);

export const messageMetrics: MetricTable = {
  quorate_nats_server_up: gauge(
    'Whether each NATS server answers, has a route to the others, and presents a valid certificate if it uses TLS',
    ofServers(({ state }) => one(state === 'up')),
    ['server'],
  ),
  quorate_nats_certificate_expiry_timestamp_seconds: gauge(
    'Time at which the certificate of each NATS server expires',
    ofServers(({ certificateExpiresAt }) => seconds(certificateExpiresAt)),
    ['server'],
  ),
  quorate_nats_authority_expiry_timestamp_seconds: gauge(
    'Time at which the certificate authority of each NATS server expires, in the copy of the server or of this controller',
    ofServers(({ authorityExpiresAt }) => seconds(authorityExpiresAt)),
    ['server'],
  ),
  quorate_nats_connected: gauge(
    'Whether each connection to NATS is up: control (votes, heartbeats), bulk (entries, snapshots) or service (all other traffic)',
    ({ nats }) => byLabel('connection', mapped(nats.connections, one)),
    ['connection'],
  ),
  quorate_nats_reconnects_total: counter(
    'Number of times that a connection to NATS was re-established',
    ({ nats }) => nats.reconnects,
  ),
  quorate_nats_routes_lost: gauge(
    'Number of pairs of members that are known to run, but whose NATS servers have no route between them',
    of(({ status, routesLost }) => (status.raft === null ? null : routesLost)),
  ),
  quorate_peer_heard: gauge(
    'Whether the statuses of each other member arrive; absent for a few seconds after that has changed',
    of(({ status: { peers } }) =>
      peers ? byLabel('peer', Object.fromEntries(peers.map(({ node, heard }) => [node, one(heard)]))) : null,
    ),
    ['peer'],
  ),
  quorate_raft_messages_sent_total: counter('Number of Raft messages sent', counted('raftSent')),
  quorate_raft_messages_received_total: counter('Number of valid Raft messages received', counted('raftReceived')),
  quorate_api_requests_total: counter('Number of API requests from operators and clients', counted('requests')),
  quorate_rejected_messages_total: counter(
    'Number of messages dropped or refused, by source (raft, api, router, status) and reason',
    of(rejected),
    ['source', 'reason'],
  ),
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
  quorate_queue_depth: gauge('Number of waiting proposals, API requests or router syncs', ofQueues('depth'), ['queue']),
  quorate_queue_limit: gauge(
    'Capacity of the queue; when it is full, requests are refused as overloaded',
    ofQueues('max'),
    ['queue'],
  ),
  quorate_raft_pending_reads: gauge(
    'Number of linearizable reads that are waiting for confirmation',
    of(({ queues }) => queues?.reads ?? null),
  ),
  quorate_raft_uncommitted_bytes: gauge(
    'Leader only: bytes of entries that are not committed yet',
    of(({ raft }) => (raft === null || raft.role !== 'leader' ? null : raft.uncommittedBytes)),
  ),
  quorate_nats_pending_bytes: gauge(
    'Bytes that the NATS server has not received yet; above 16 MiB, Raft messages are dropped',
    of(({ transport }) => byLabel('connection', transport.backlogBytes)),
    ['connection'],
  ),
};

function ofQueues(figure: keyof Queue) {
  const figuresOf = (controller: ControllerFacts) => mapped(queuesOf(controller), (queue) => queue[figure]);
  return of((controller) => byLabel('queue', figuresOf(controller)));
}

function queuesOf({ queues, api, routers }: ControllerFacts) {
  return {
    ...(queues === null ? {} : { proposals: { depth: queues.proposals, max: queues.proposalsMax } }),
    api: api.queue,
    ...(routers === undefined ? {} : { 'router-syncs': routers.syncs }),
  };
}

const countedForRouters = (name: keyof RouterServiceCounters) => of(({ routers }) => routers?.counters[name] ?? null);

export const routerMetrics: MetricTable = {
  quorate_routers: gauge(
    'Number of known routers by state: in-sync, behind, refused or away; the leader also counts a router as behind if its model is unverified or differs',
    of(({ routers }) => (routers === undefined ? null : byLabel('state', { ...routers.states }))),
    ['state'],
  ),
  quorate_router_reports: gauge(
    'Leader only: number of online routers by the state that their program reports: applied, pending, rejected, or received if it does not report',
    of(({ routers }) => (routers?.reports === undefined ? null : byLabel('state', routers.reports))),
    ['state'],
  ),
  quorate_routers_stuck: gauge(
    'Leader only: number of online routers whose program has neither applied nor rejected a change for more than a minute',
    of(({ routers, status }) => (routers?.reports === undefined ? null : (status.routers.stuck?.count ?? 0))),
  ),
  quorate_router_health: gauge(
    'Leader only: number of online routers with a health check, by its result: healthy or unhealthy',
    of(({ routers }) => (routers?.health === undefined ? null : byLabel('state', routers.health))),
    ['state'],
  ),
  quorate_router_away_seconds: gauge(
    'Leader only: time since an enabled router that is offline was last heard, or, if it never was, since its entity last changed. Only the 500 longest have a series, and those that were heard come first',
    of(({ routers }) => (routers?.longest === undefined ? null : byLabel('router', routers.longest('away')))),
    ['router'],
  ),
  quorate_router_unhealthy_seconds: gauge(
    'Leader only: time for which the health check of an online router has been failing. Only the 500 longest have a series',
    of(({ routers }) => (routers?.longest === undefined ? null : byLabel('router', routers.longest('unhealthy')))),
    ['router'],
  ),
  quorate_router_program_unhealthy: gauge(
    'Leader only: 1 for each program of an online router whose health check fails, named by its config types. At most 500 have a series',
    of(({ routers }) => routers?.unhealthyPrograms?.().map((labels) => ({ labels, value: 1 })) ?? null),
    ['router', 'types'],
  ),
  quorate_router_rejections_total: counter(
    'Number of new rejections that routers reported while this controller was the leader',
    of(({ routers }) => routers?.rejections ?? null),
  ),
  quorate_router_hellos_total: counter('Number of hellos accepted from routers', countedForRouters('hellos')),
  quorate_router_heartbeats_total: counter(
    'Number of heartbeats received from routers',
    countedForRouters('heartbeats'),
  ),
  quorate_router_model_pages_total: counter('Number of model pages sent to routers', countedForRouters('pages')),
  quorate_router_change_answers_total: counter(
    'Number of answers sent to routers that requested missed changes',
    countedForRouters('changesAnswers'),
  ),
  quorate_events_published_total: counter('Number of events published', counted('events')),
  quorate_events_published_index: gauge(
    'Highest index of a model change that is known to be published',
    of(({ status }) => status.publishedIndex),
  ),
};
