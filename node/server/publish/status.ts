/** The status of this controller, built from its parts, and published on change and once a second. */

import type { NatsConnection } from '../../../messaging/nats/connection.js';
import { lacksOf } from '../../../messaging/nats/credentials/security.js';
import { shellOperands, shellOption } from '../../../messaging/util/shell-word.js';
import type { Timeline } from '../../../messaging/wire/position.js';
import { protocolVersion, supportedVersions } from '../../../messaging/wire/protocol.js';
import type {
  Alarm,
  BackupStatus,
  Member,
  NodeState,
  NodeStatus,
  ProgressView,
  RaftRole,
} from '../../../messaging/wire/schemas/status.js';
import type { Subjects } from '../../../messaging/wire/subjects.js';
import type { Clock } from '../../member/clock.js';
import type { Replica } from '../../member/replica.js';
import { proofEveryMs, silenceMsMaxOf, syncAllowanceMsOf } from '../../member/timing.js';
import type { RaftStatus } from '../../raft/index.js';
import type { Storage } from '../../storage/index.js';
import { readLineage } from '../../storage/lineage.js';
import type { ControllerConfig } from '../config.js';
import type { AlarmCode } from './alarms.js';

export interface StatusSources {
  readonly config: ControllerConfig;
  readonly version: string;
  readonly clock: Clock;
  readonly storage: Storage;
  readonly startedAt: number;
  readonly httpAddress: string | null;
  readonly state: NodeState;
  /** The generation of this controller's id. It is also set during a join, before the generation has been stored. */
  readonly generation?: number | undefined;
  /** The replica that keeps the model; undefined if there is none. */
  readonly replica: Replica | undefined;
  /** Status of the Raft log here, also after this controller was removed; undefined without a valid log. */
  readonly log: RaftStatus | null | undefined;
  /** How much of the log this controller holds, and what silent members last reported. */
  readonly logExtents: {
    own(raft: RaftStatus | null): NodeStatus['held'];
    silent(own: Pick<NodeStatus, 'node' | 'clusterId' | 'logTimeline'>): NodeStatus['silent'];
  };
  readonly publishedIndex: number;
  readonly routers: { readonly online: number; readonly known: number };
  readonly counters: Readonly<Record<string, number>>;
  readonly alarms: readonly Alarm[];
  /** Whether this controller is able to subscribe to the subject on which the leader receives writes. */
  readonly leaderSubject?: 'untested' | 'works' | 'denied';
  readonly ignoredSettings: readonly string[];
  readonly operation: string | null;
  readonly operationNodes?: string[] | undefined;
  readonly logTimeline: Timeline | null;
  readonly backup: BackupStatus | null;
  readonly nats?: NodeStatus['nats'];
  readonly tickMs: number;
}

export function buildStatus(sources: StatusSources, sequence: number): NodeStatus {
  const { config, clock, storage, replica, logExtents, log, logTimeline } = sources;
  const raft = replica?.status() ?? null;
  const isDamaged = sources.state === 'damaged';
  const meta = storage.model.meta();
  const now = clock.monotonicMs();
  const commit = replica?.commitLatency.percentiles(now);
  const sync = replica?.syncLatency.percentiles(now);
  const clusterId = storage.raft.identity()?.clusterId ?? null;
  const generation = sources.generation ?? storage.raft.identity()?.generation;
  return {
    v: protocolVersion,
    cluster: config.cluster,
    clusterId,
    node: config.nodeId,
    name: config.name,
    incarnation: storage.raft.incarnation(),
    ...(generation !== undefined && { generation }),
    version: sources.version,
    protocol: config.protocol ?? supportedVersions,
    addresses: [...config.advertise],
    http: sources.httpAddress,
    state: sources.state,
    priority: config.priority ?? 0,
    bootstrapExpect: config.bootstrapExpect ?? (beginsAlone(config) ? 1 : null),
    at: clock.now(),
    startedAt: sources.startedAt,
    sequence,
    position: meta?.position ?? null,
    logTimeline,
    held: isDamaged ? logExtents.own(null) : log == null ? null : logExtents.own(log),
    ...(meta !== undefined && storage.raft.notes().copiedIn === meta.position.timeline.id && { copied: true }),
    ...(sources.state === 'blank' && { earlierCluster: storage.raft.notes().earlierCluster }),
    silent: logExtents.silent({ node: config.nodeId, clusterId, logTimeline }),
    raft: raft === null ? null : raftView(raft, replica?.appliedIndex ?? 0, sources.tickMs),
    // Do not read a damaged model again.
    members: isDamaged ? [] : storage.model.records('member').map(({ value }) => value),
    ...(!isDamaged && readLineage(storage)),
    gates: isDamaged ? [] : storage.model.records('gate').map(({ key }) => key),
    ...(config.isUpgradePending?.() === true && { upgradePending: true }),
    publishedIndex: sources.publishedIndex,
    routers: sources.routers,
    counters: { ...sources.counters },
    latency: {
      commitP50Ms: commit?.p50 ?? null,
      commitP99Ms: commit?.p99 ?? null,
      syncP50Ms: sync?.p50 ?? null,
      syncP99Ms: sync?.p99 ?? null,
      slowSyncMs: replica?.slowSyncMs || undefined,
    },
    storage: {
      raftBytes: storage.raft.sizeBytes(),
      modelBytes: storage.model.sizeBytes(),
      contentBytes: storage.model.contents.totalBytes(),
      entities: { ...storage.model.countsByKind() },
    },
    ...(sources.nats !== undefined && { nats: sources.nats }),
    backup: sources.backup,
    insecure: [
      ...new Set([
        ...(config.hasOpenServer ? ['authentication' as const] : []),
        ...lacksOf([...config.nats.servers, ...config.advertise], config.nats),
      ]),
    ],
    writesRefused: refusalOf(sources, raft),
    operation: sources.operation,
    operationNodes: sources.operationNodes,
    alarms: [...sources.alarms],
    ignoredSettings: [...sources.ignoredSettings],
  };
}

function refusalOf(
  { config, storage, replica, alarms, leaderSubject }: StatusSources,
  raft: RaftStatus | null,
): NodeStatus['writesRefused'] {
  if (replica?.leadership().role !== 'leader') return undefined;
  const refusesUnder: Readonly<Record<string, boolean>> = {
    'standing-aside': true,
    'nats-subscriptions': leaderSubject !== 'works',
    // This alarm stays raised for a few seconds after the disk has room again, so a member checks its Raft core
    // instead.
    'storage-full': raft?.progress.find(({ id }) => id === raft.id)?.full ?? true,
  } satisfies Partial<Record<AlarmCode, boolean>>;
  const alarm = alarms.find(({ code }) => refusesUnder[code] === true);
  if (alarm !== undefined) return { code: alarm.code, message: alarm.message, remedy: alarm.remedy };
  if (leaderSubject === 'denied')
    return {
      code: 'nats-refused',
      message: `the credentials of ${config.nodeId} do not allow it to receive requests as the leader`,
      remedy: `Grant the subjects that \`quorate check nats --role controller ${shellOption('id', config.nodeId)}\` names, and restart ${config.nodeId}.`,
    };
  const pausedBy = storage.model.meta()?.writesPausedBy;
  if (pausedBy !== undefined)
    return {
      code: 'paused',
      message: 'an operation has paused writes while it replaces the model',
      remedy: `Wait for it: \`quorate operations watch ${shellOperands(pausedBy)}\`.`,
    };
  if (raft?.transferTarget === undefined) return undefined;
  const message = `${config.nodeId} is transferring leadership to ${raft.transferTarget}`;
  return { code: 'transferring', message, remedy: 'Wait: clients retry automatically.' };
}

function beginsAlone({ bootstrap, restoreFrom, standalone = false }: ControllerConfig): boolean {
  return bootstrap || restoreFrom !== null || standalone;
}

/**
 * Maximum number of removed ids in a status, to keep it small. The list is used to detect blank controllers that have
 * the id of a removed member.
 */
const removedToldMax = 32;

function raftView(raft: RaftStatus, applied: number, tickMs: number): NodeStatus['raft'] {
  const { voters, votersOutgoing, learners, learnersNext, removed } = raft.configuration;
  return {
    role: roleOf(raft),
    term: raft.term,
    leader: raft.leader ?? null,
    firstIndex: raft.firstIndex,
    lastIndex: raft.lastIndex,
    lastTerm: raft.lastTerm,
    commit: raft.commit,
    applied,
    configuration: {
      voters: [...voters],
      votersOutgoing: [...votersOutgoing],
      learners: [...learners],
      learnersNext: [...learnersNext],
      removed: removed.slice(-removedToldMax),
    },
    progress: raft.role === 'leader' ? progressViews(raft, tickMs) : [],
    transferringTo: raft.transferTarget ?? null,
    // Knowing a leader is not enough. With a long election timeout, a follower remembers its leader long after the last
    // message.
    hasQuorum: raft.leader !== undefined && raft.leaderSilentTicks * tickMs <= silenceMsMaxOf(raft, tickMs),
    ...(raft.waitsFor.length > 0 && { waitsFor: [...raft.waitsFor] }),
    ...(raft.role === 'leader' && {
      stalledMs: raft.stalledTicks * tickMs,
      stalledMsMax: stalledMsMaxOf(raft, tickMs),
    }),
  };
}

function roleOf(raft: RaftStatus): RaftRole {
  if (raft.role === 'preCandidate') return 'pre-candidate';
  return raft.role === 'follower' && raft.membership === 'learner' ? 'learner' : raft.role;
}

export function memberRecordOf({ node, name, version, protocol, addresses }: NodeStatus, addedAt: number): Member {
  return { id: node, name, version, protocol, addresses, addedAt };
}

export function progressViews(raft: RaftStatus, tickMs: number): ProgressView[] {
  return raft.progress.map((each) => ({
    id: each.id,
    state: each.state,
    match: each.match,
    next: each.next,
    lag: Math.max(0, raft.lastIndex - each.match),
    lastContactMs: each.everHeard ? each.silentTicks * tickMs : null,
    active: each.id === raft.id || isActive(each, raft, tickMs),
    full: each.full,
    stalledMs: each.stalledTicks * tickMs,
    stalledMsMax: stalledMsMaxOf(raft, tickMs) + idleMsMax,
  }));
}

/**
 * Extra time before a follower counts as stalled. An idle follower has nothing to acknowledge until the leader asks it
 * for a proof.
 */
const idleMsMax = 1.5 * proofEveryMs;

function stalledMsMaxOf(raft: RaftStatus, tickMs: number): number {
  return silenceMsMaxOf(raft, tickMs) + syncAllowanceMsOf(raft, tickMs);
}

/**
 * Whether the leader has recently received a message from this member. The Raft core's own flag is not used, because it
 * is cleared at each quorum check and would flicker.
 */
export function isActive(progress: { readonly silentTicks: number }, raft: RaftStatus, tickMs: number): boolean {
  return progress.silentTicks * tickMs <= silenceMsMaxOf(raft, tickMs);
}

/** A changed status is published after this delay, which also limits how often changes are published. */
const changeDelayMs = 25;
const publishEveryMs = 1_000;

export class StatusPublisher {
  readonly #publish: (sequence: number) => void;
  readonly #clock: Clock;
  readonly #stopTimer: () => void;
  #pending: (() => void) | undefined;
  #sequence = 0;

  constructor(
    clock: Clock,
    connection: NatsConnection,
    subjects: Subjects,
    node: string,
    build: (sequence: number) => NodeStatus,
    onPublished: (status: NodeStatus) => void,
  ) {
    this.#clock = clock;
    this.#publish = (sequence) => {
      if (connection.isClosed() || connection.isDraining()) return;
      const status = build(sequence);
      const text = JSON.stringify(status);
      // The NATS library throws if a message exceeds `max_payload`. In that case, the alarm `nats-max-payload` is still
      // visible in the log and in the metrics.
      if (Buffer.byteLength(text) <= (connection.info?.max_payload ?? Number.POSITIVE_INFINITY))
        connection.publish(subjects.status(node), text);
      onPublished(status);
    };
    this.#stopTimer = clock.every(publishEveryMs, () => this.now());
  }

  get sequence(): number {
    return this.#sequence;
  }

  changed(): void {
    this.#pending ??= this.#clock.after(changeDelayMs, () => this.now());
  }

  now(): void {
    this.#pending?.();
    this.#pending = undefined;
    this.#sequence += 1;
    this.#publish(this.#sequence);
  }

  stop(): void {
    this.#pending?.();
    this.#stopTimer();
  }
}
