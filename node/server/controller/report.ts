/** Gathers a controller's status, and the facts for health and metrics, from its parts. */

import { freeBytesAt } from '../../../messaging/files/free-space.js';
import { judgeHealth } from '../../../messaging/rules/health/judge/judge.js';
import { otherMembersOf } from '../../../messaging/rules/health/judge/routes.js';
import { lostRoutesOf } from '../../../messaging/rules/health/word/route-reasons.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { requestsMax } from '../api/index.js';
import type { ScheduledBackups } from '../cluster/backups/schedule.js';
import type { Context } from '../context/index.js';
import type { ServerAudit } from '../fleet/enrolment/server-audit.js';
import type { StagedRollouts } from '../fleet/rollouts/staged-rollouts.js';
import type { ControllerFacts } from '../observe/index.js';
import { natsStatusOf } from '../publish/nats-status.js';
import { buildStatus, StatusPublisher } from '../publish/status.js';
import type { Leftovers } from './leftovers.js';
import type { ServiceDeps, Services } from './services.js';

export interface ReportDeps extends Omit<ServiceDeps, 'restoreFiles' | 'barrier'> {
  readonly services: Services;
  readonly serverAudit: ServerAudit;
  readonly leftovers: Leftovers;
  readonly stagedRollouts: StagedRollouts;
  readonly backups: ScheduledBackups | undefined;
}

export class Report {
  readonly publisher: StatusPublisher;
  readonly #context: Context;
  readonly #deps: ReportDeps;
  readonly #startedAt: number;

  constructor(context: Context, deps: ReportDeps) {
    this.#context = context;
    this.#deps = deps;
    const { clock, connection, subjects, nodeId, signals } = context;
    this.#startedAt = clock.now();
    this.publisher = new StatusPublisher(
      clock,
      connection,
      subjects,
      nodeId,
      (sequence) => this.status(sequence),
      (published) => {
        deps.watches.board.note(published);
        if (published.state !== 'stopping') void context.hostWatch?.look(published.members);
      },
    );
    signals.on('statusChanged', () => this.publisher.changed());
    signals.on('statusDue', () => this.publisher.now());
  }

  status(sequence = this.publisher.sequence): NodeStatus {
    const { config, connections, state, events, transport, alarms } = this.#context;
    const { replica, watches, services, api, backups, serverAudit } = this.#deps;
    const counters = {
      ...replica.current?.counters,
      requests: api.counters.requests,
      requestsRefused: api.counters.refused,
      events: events.published,
      logLinesDropped: config.logOutput?.dropped ?? 0,
      raftSent: transport.sent,
      raftReceived: transport.received,
      rejectedSender: watches.senders.rejected,
      raftDropped: Object.values(transport.dropped).reduce((sum, each) => sum + each, 0),
    };
    const watched = this.#context.hostWatch?.status();
    const status = buildStatus(
      {
        ...this.#context,
        startedAt: this.#startedAt,
        state: state.now,
        generation: state.generation(),
        replica: state.hasModel ? replica.current : undefined,
        log: state.isLeftBehind ? undefined : replica.current?.status(),
        logExtents: watches.logExtents,
        publishedIndex: events.publishedIndex,
        routers: services.routers?.presence() ?? { online: 0, known: 0 },
        counters,
        alarms: alarms.list(),
        leaderSubject: api.leaderSubject,
        operation: services.operations?.running() ?? null,
        operationNodes: services.operations?.changedMembers(),
        logTimeline: state.logTimeline(),
        backup: backups?.status() ?? null,
        nats: natsStatusOf(connections, watched?.natsServers ?? []),
      },
      sequence,
    );
    const rollouts = state.isLeading && state.hasModel ? this.#deps.stagedRollouts.summary() : undefined;
    return {
      ...status,
      ...watched,
      clusterId: state.clusterId(),
      instability: status.raft === null ? undefined : replica.member?.timeout.instability(),
      peers:
        status.raft === null
          ? undefined
          : watches.board.peers.report(otherMembersOf(status), this.#context.clock.monotonicMs()),
      uninstalled: watches.uninstalled.ids,
      untestedLeaves: serverAudit.untestedLeaves(),
      leftovers: this.#deps.leftovers.of(status),
      ...this.#deps.leftovers.ofSurvivors(() => watches.board.all().map((each) => each.status)),
      ...(state.now === 'blank' && { diskFreeBytes: tryOr(() => freeBytesAt(config.dataDirectory), undefined) }),
      ...rollouts,
    };
  }

  facts(): ControllerFacts {
    const { storage, config, connections, state, transport } = this.#context;
    const { watches, services, api, snapshotServer } = this.#deps;
    const replica = state.hasModel ? this.#deps.replica.current : undefined;
    const { routers } = services;
    const heard = watches.board.facts(config.cluster, !connections.service.isClosed());
    return {
      status: this.status(),
      raft: replica?.status() ?? null,
      commit: replica?.commitLatency.histogram ?? null,
      sync: replica?.syncLatency.histogram ?? null,
      queues: replica?.queues ?? null,
      api: { queue: { depth: api.running, max: requestsMax }, refused: api.refusedBy },
      transport: { dropped: transport.dropped, backlogBytes: transport.backlogBytes() },
      statusesUndecodable: watches.board.undecodable,
      health: judgeHealth(heard),
      routesLost: lostRoutesOf(heard).length,
      routers: routers && {
        counters: routers.counters(),
        states: routers.states(),
        syncs: routers.syncs(),
        reports: state.isLeading ? routers.reports.states() : undefined,
        health: state.isLeading ? routers.reports.health() : undefined,
        longest: state.isLeading
          ? (trouble) => routers.reports.longest(trouble, routers.roster.missingFor())
          : undefined,
        unhealthyPrograms: state.isLeading ? () => routers.reports.unhealthyPrograms() : undefined,
        rejections: routers.reports.rejections,
      },
      servesRouters: services.servesRouters(),
      snapshots: { written: storage.snapshotsWritten(), sentBytes: snapshotServer.sentBytes },
    };
  }
}
