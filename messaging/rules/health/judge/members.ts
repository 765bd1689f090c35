/**
 * Builds one list of all controllers: members of the committed configuration, other controllers that publish a status,
 * and removed members. All values come from published statuses. Unknown values are null, and are never guessed.
 */

import type { Moment } from '../../../util/steady-time.js';
import { byText } from '../../../util/words.js';
import type { ConfigurationView, NodeStatus, ProgressView } from '../../../wire/schemas/status.js';
import { goneAfterMs, silentAfterMs, staleAfterMs } from './limits.js';

/** The last status of a controller, and the local time at which this process received it. */
export interface HeardStatus {
  readonly status: NodeStatus;
  readonly heardAt: number;
  /** The controller's current role and term, and the time of the first status that showed them. */
  readonly roleSince: {
    readonly role: NonNullable<NodeStatus['raft']>['role'] | null;
    readonly term: number;
    readonly at: number;
  };
}

export function heard(status: NodeStatus, heardAt: number, before?: HeardStatus): HeardStatus {
  const role = status.raft?.role ?? null;
  const term = status.raft?.term ?? 0;
  const unchanged = before !== undefined && before.roleSince.role === role && before.roleSince.term === term;
  return { status, heardAt, roleSince: unchanged ? before.roleSince : { role, term, at: heardAt } };
}

export interface Connection {
  readonly up: boolean;
  readonly since: number;
  readonly lastHeardAt: number | null;
  /** The NATS server whose connection was lost, as HOST:PORT. */
  readonly server?: string | undefined;
  /** The names of the servers through which this process looks, its own first. Empty outside a NATS cluster. */
  readonly serversViewed?: readonly string[] | undefined;
  /** The size limit of messages, as the server has just told this process. */
  readonly maxPayloadBytes?: number | undefined;
  /** The latest refusal by a NATS server since the connection was last established. */
  readonly refusal?: { readonly cause: LoginRefusal; readonly at: number } | undefined;
}

export type LoginRefusal = 'credentials' | 'connection-limit';

/** All local times in the facts are steady times, so setting the system clock changes no age. */
export interface ClusterFacts extends Moment {
  /**
   * When this process began to listen. Null if the facts come from a single round of requests, which every reachable controller
   * has answered.
   */
  readonly startedAt: number | null;
  readonly cluster: string;
  readonly connection: Connection;
  readonly nodes: ReadonlyMap<string, HeardStatus>;
}

export type RaftView = NonNullable<NodeStatus['raft']>;

export interface Leader {
  readonly record: HeardStatus;
  readonly raft: RaftView;
}

/** How a controller belongs to the cluster. */
export type Membership = 'voter' | 'learner' | 'leaving' | 'joining' | 'none';

export interface MemberRow {
  readonly id: string;
  readonly name: string;
  readonly membership: Membership;
  /** Null if this process has never received a status from the controller. */
  readonly record: HeardStatus | null;
  readonly raft: RaftView | null;
  /** The leader's replication state for this member; null for the leader itself and while there is no leader. */
  readonly progress: ProgressView | null;
  readonly leads: boolean;
  /** True if the member's last status claims leadership in an earlier term than that of the current leader. */
  readonly led: boolean;
  /** Milliseconds since its last status. */
  readonly ageMs: number | null;
  readonly silent: boolean;
}

export function ageOf(facts: { readonly now: number }, record: HeardStatus): number {
  return Math.max(0, facts.now - record.heardAt);
}

export function isFresh(facts: { readonly now: number }, record: HeardStatus): boolean {
  return ageOf(facts, record) <= staleAfterMs;
}

/**
 * Removes the silent controllers from the facts. A process that has just started knows nothing about them, and a
 * process that has run for days must evaluate the health in the same way.
 */
export function withoutSilent(facts: ClusterFacts): ClusterFacts {
  return { ...facts, nodes: new Map([...facts.nodes].filter(([, record]) => ageOf(facts, record) <= silentAfterMs)) };
}

type Directory = Pick<NodeStatus, 'clusterId' | 'generation' | 'state'>;

/**
 * For two controllers with the same id, whether `one` runs on a data directory that was removed from the cluster before
 * `other` joined. The state `removed` takes precedence over the generation, because a recovery or a restore can reset
 * generations to an earlier value.
 */
export function isOfEarlierDirectory(one: Directory, other: Directory): boolean {
  const generation = one.generation ?? 0;
  const otherGeneration = other.generation ?? 0;
  if (one.clusterId !== other.clusterId || generation + otherGeneration === 0 || other.state === 'removed')
    return false;
  return one.state === 'removed' || generation < otherGeneration;
}

/**
 * Whether a status is older than the stored one, and must be ignored. Once the controller counts as silent, any status
 * is accepted, because it may have restarted on an empty directory, with a lower incarnation.
 */
export function isOvertaken(status: NodeStatus, held: HeardStatus, now: number): boolean {
  if (ageOf({ now }, held) > silentAfterMs) return false;
  if (isOfEarlierDirectory(status, held.status)) return true;
  if (isOfEarlierDirectory(held.status, status)) return false;
  const { incarnation, sequence } = held.status;
  return status.incarnation === incarnation ? status.sequence < sequence : status.incarnation < incarnation;
}

const standsAside = ({ record }: Leader): number => Number(record.status.writesRefused?.code === 'standing-aside');

/**
 * All controllers that claim to lead: the highest term first, then the newest status. The leader of a cluster that stands aside
 * for another of the same name comes last.
 */
export function claimants(facts: ClusterFacts): readonly Leader[] {
  const found: Leader[] = [];
  for (const record of facts.nodes.values()) {
    const { raft, state } = record.status;
    if (raft?.role === 'leader' && state === 'member') found.push({ record, raft });
  }
  return found.sort(
    (a, b) => standsAside(a) - standsAside(b) || b.raft.term - a.raft.term || b.record.heardAt - a.record.heardAt,
  );
}

/**
 * The leader with the highest term, provided that its status is not older than `ageMsMax`, and that no member has since
 * reported a leader in a later term.
 */
export function leaderOf(facts: ClusterFacts, ageMsMax: number = silentAfterMs): Leader | null {
  const first = claimants(facts).find(({ record }) => ageOf(facts, record) <= ageMsMax);
  if (first === undefined) return null;
  for (const record of facts.nodes.values()) {
    const { raft, clusterId } = record.status;
    if (clusterId !== first.record.status.clusterId) continue;
    // A member that follows a leader of a later term proves that this claim is outdated.
    if (raft !== null && raft.term > first.raft.term && raft.leader !== null && record.heardAt >= first.record.heardAt)
      return null;
  }
  return first;
}

/**
 * The current leader or, while the console is disconnected, the last known leader, whose data the console still shows.
 */
export function lastLeaderOf(facts: ClusterFacts): Leader | null {
  return leaderOf(facts, facts.connection.up ? silentAfterMs : Number.POSITIVE_INFINITY);
}

/**
 * Number of entries by which a follower is behind. Null if a new leader has not reached the follower yet, because its
 * match index of 0 is then only a placeholder.
 */
export function lagOf(progress: ProgressView | null): number | null {
  if (progress === null) return null;
  const isUnreached = progress.match === 0 && (!progress.active || progress.state === 'probe');
  return isUnreached ? null : progress.lag;
}

/**
 * The newest committed configuration that any controller reported, with the controller that reported it. Silent controllers count
 * only if all are silent, because the cluster that they knew may no longer exist.
 */
export function configurationOf(
  facts: ClusterFacts,
): { readonly configuration: ConfigurationView; readonly by: HeardStatus } | null {
  const leader = leaderOf(facts);
  if (leader !== null) return { configuration: leader.raft.configuration, by: leader.record };
  let best: { readonly record: HeardStatus; readonly raft: RaftView } | null = null;
  const present = withoutSilent(facts).nodes;
  for (const record of (present.size > 0 ? present : facts.nodes).values()) {
    const { raft, state } = record.status;
    if (raft === null || state === 'removed') continue;
    if (best === null || raft.applied > best.raft.applied) best = { record, raft };
  }
  return best === null ? null : { configuration: best.raft.configuration, by: best.record };
}

export function membershipIn(configuration: ConfigurationView | null, id: string): Membership {
  if (configuration === null) return 'none';
  const { voters, votersOutgoing, learners, learnersNext } = configuration;
  if (voters.includes(id)) return votersOutgoing.length > 0 && !votersOutgoing.includes(id) ? 'joining' : 'voter';
  if (votersOutgoing.includes(id)) return 'leaving';
  return learners.includes(id) || learnersNext.includes(id) ? 'learner' : 'none';
}

/**
 * Lists every controller that is in the configuration or has sent a status. Members come first, and each group is
 * sorted by id.
 */
export function membersOf(facts: ClusterFacts): readonly MemberRow[] {
  const configuration = configurationOf(facts)?.configuration ?? null;
  const leader = leaderOf(facts);
  const ids = new Set<string>(facts.nodes.keys());
  if (configuration !== null) {
    for (const id of [...configuration.voters, ...configuration.votersOutgoing, ...configuration.learners]) ids.add(id);
  }
  const names = new Map(leader?.record.status.members.map((member) => [member.id, member.name]) ?? []);
  return [...ids]
    .map((id): MemberRow => {
      const record = facts.nodes.get(id) ?? null;
      const age = record === null ? null : ageOf(facts, record);
      const raft = record?.status.raft ?? null;
      return {
        id,
        name: record?.status.name ?? names.get(id) ?? '',
        membership: membershipIn(configuration, id),
        record,
        raft,
        progress: leader?.raft.progress.find((each) => each.id === id && id !== leader.record.status.node) ?? null,
        leads: leader?.record.status.node === id,
        led: leader !== null && raft?.role === 'leader' && raft.term < leader.raft.term,
        ageMs: age,
        silent: age === null || age > silentAfterMs,
      };
    })
    .filter((row) => configuration === null || !facts.connection.up || row.membership !== 'none' || !isGone(row))
    .sort((a, b) => rankOf(a) - rankOf(b) || byText(a.id, b.id));
}

/** Whether a controller outside the cluster has been silent for so long that it is no longer shown. */
function isGone({ ageMs }: MemberRow): boolean {
  return ageMs === null || ageMs > goneAfterMs;
}

/**
 * Controllers that may have a copy of the model, and therefore backups of it. Controllers that never sent a status are
 * omitted, because nothing is known about their files.
 */
export function keepersOf(facts: ClusterFacts): readonly MemberRow[] {
  return membersOf(facts).filter((row) => row.record !== null && row.record.status.state !== 'blank');
}

/** The controllers that still prune their own backups: the members, and a standalone controller. */
export function prunerIds(rows: readonly MemberRow[]): readonly string[] {
  return rows.flatMap((row) => (row.membership === 'none' && row.record?.status.state !== 'standalone' ? [] : row.id));
}

/** Whether this blank controller refuses to form a cluster, because it has seen evidence of an earlier one. */
export function knowsEarlierCluster({ alarms }: NodeStatus): boolean {
  return alarms.some(({ code }) => code === 'earlier-cluster');
}

function rankOf(row: MemberRow): number {
  if (row.membership !== 'none') return 0;
  if (row.silent) return 3;
  return row.record?.status.state === 'removed' ? 2 : 1;
}

/** Whether `join` and `replace` can use this controller. */
export function mayJoin({ membership, record, silent }: MemberRow): boolean {
  return membership === 'none' && record?.status.state === 'blank' && !silent;
}

/** The numbers of entities by kind, from the controller with the newest model. Null if no controller with a model is known. */
export function entityCountsOf(facts: ClusterFacts): Readonly<Record<string, number>> | null {
  const rank = (record: HeardStatus): number =>
    2 * Number(ageOf(facts, record) <= silentAfterMs) +
    Number(!record.status.alarms.some(({ code }) => code === 'standing-aside'));
  const [newest] = [...facts.nodes.values()]
    .filter(({ status }) => status.storage !== null && status.position !== null && status.state !== 'removed')
    .sort((a, b) => rank(b) - rank(a) || (b.status.raft?.applied ?? 0) - (a.status.raft?.applied ?? 0));
  return newest?.status.storage?.entities ?? null;
}

/** The leader, or else the standalone controller. Beside members, a standalone controller may be a stray. */
export function leaderOrStandalone(rows: readonly MemberRow[]): MemberRow | undefined {
  const inState = (state: string) => rows.find(({ record }) => record?.status.state === state);
  return rows.find(({ leads }) => leads) ?? (inState('member') === undefined ? inState('standalone') : undefined);
}
