/**
 * Decides whether a cluster has permanently lost its quorum, and on which controller it should be recovered. The
 * operator's client decides this first. The chosen controller then repeats the decision with the statuses that it
 * receives itself.
 *
 * All remaining logs are compared: those of voters, learners, and removed members that still have one. The most
 * up-to-date log is recommended, by the rule of a Raft election (Ongaro, section 3.6.1): the later term of the last
 * entry wins, then the longer log. The rule is also valid for removed members, because the more up-to-date of two logs
 * contains every committed entry of the other. A controller that is out of service cannot be recovered, but its model is
 * compared too, so that no recovery discards its writes unasked.
 */

import { shellOperands, shellOption } from '../../util/shell-word.js';
import { listed } from '../../util/words.js';
import { QuorateError } from '../../wire/errors.js';
import { relateTimelines, type Timeline } from '../../wire/position.js';
import type { Held, NodeStatus, SilentMember } from '../../wire/schemas/status.js';
import { saveFromDisk } from '../health/advise/copies.js';
import { awaitedMembers, isFullBy, isRecovering, lacksSpace } from '../health/judge/voters.js';

/** The state of one reachable controller. */
export interface Survivor {
  readonly node: string;
  readonly membership: 'voter' | 'learner' | 'none';
  /** True for a controller that was removed from the cluster and still holds its log. */
  readonly removed: boolean;
  /** Set for a controller that is out of service. The figures are then those of its model. */
  readonly outOfService?: 'data-dir-lost' | 'damaged';
  /** True if its disk has no room for a recovery. */
  readonly isFull?: true;
  /** Term of the last log entry. */
  readonly lastTerm: number;
  readonly lastIndex: number;
  readonly commit: number;
  readonly applied: number;
  readonly timeline: Timeline | null;
  readonly leader: string | null;
  /** False if acknowledged entries may be missing: damaged ones were dropped, or the directory is a copy. */
  readonly logWhole: boolean;
  /** Number of entities in the controller's model; null if its version does not report this. */
  readonly entities: number | null;
  /** Time of the last change to the model, in milliseconds since 1970; null if it is unknown. */
  readonly lastChangeAt: number | null;
  /**
   * Number of committed entries beyond the end of this log, according to the last statuses of the other controllers.
   */
  readonly lacks: number;
}

export interface RecoveryView {
  /** Reachable controllers, the most up to date first. */
  readonly survivors: readonly Survivor[];
  /** Unreachable voters, according to the configuration of the most up-to-date survivor. */
  readonly missing: readonly string[];
  /** Unreachable learners. They count for no majority, but may hold writes that the survivors lack. */
  readonly missingLearners?: readonly string[];
  /** The last known logs of unreachable controllers, the most up to date first. */
  readonly silent: readonly SilentMember[];
  /** The survivor on which the cluster should be recovered; null if there is none. */
  readonly recommended: string | null;
  /** The reason why a recovery is not needed or not possible now; null if the quorum is lost. */
  readonly obstacle: {
    readonly code: 'quorum-present' | 'recovery-running' | 'no-responders';
    readonly message: string;
  } | null;
}

/**
 * Evaluates the statuses for a recovery. If they belong to several clusters of the same name, `clusterId` selects one.
 */
export function viewOfRecovery(statuses: readonly NodeStatus[], clusterId?: string): RecoveryView {
  const known = statuses.filter((status) => status.clusterId !== null);
  const meant = clusterId ?? newest(known)?.clusterId ?? null;
  const members = newestLog(known.filter((status) => status.clusterId === meant));
  const found = members.flatMap(survivorOf).sort(byUpToDate);
  const heard = new Set(found.map(({ node }) => node));
  const silent = silentOf(members, heard);
  const holders = members.flatMap(holderOf).filter((each) => found.some((other) => isMoreUpToDate(each, other)));
  const all = [...found, ...holders].sort(byUpToDate);
  const survivors = all.map((each) => ({ ...each, lacks: lacking(each, [...all, ...silent]) }));
  const halves = votersOf(members, found);
  const missing = [...new Set(halves.flat())].filter((id) => !heard.has(id)).sort((a, b) => (a < b ? -1 : 1));
  const recommended = found.find(({ membership, removed }) => membership !== 'none' || removed)?.node ?? null;
  const { learners = [] } = members.find(({ node }) => node === found[0]?.node)?.raft?.configuration ?? {};
  const missingLearners = learners.filter((id) => !heard.has(id));
  return {
    survivors,
    missing,
    ...(missingLearners.length > 0 && { missingLearners }),
    silent,
    recommended,
    obstacle: obstacleOf(members, found, halves),
  };
}

/**
 * The incoming and the outgoing voters (the two halves of a joint configuration), according to the most up-to-date
 * survivor.
 */
function votersOf(members: readonly NodeStatus[], survivors: readonly Survivor[]): readonly (readonly string[])[] {
  const status = members.find(({ node }) => node === survivors[0]?.node);
  if (status?.raft != null) return [status.raft.configuration.voters, status.raft.configuration.votersOutgoing];
  // A removed member may know of its removal without having the log entry for it, and then still lists itself as a
  // voter.
  return [status?.held?.voters.filter((id) => id !== status.node) ?? []];
}

function obstacleOf(
  members: readonly NodeStatus[],
  survivors: readonly Survivor[],
  halves: readonly (readonly string[])[],
): RecoveryView['obstacle'] {
  if (survivors.length === 0) return { code: 'no-responders', message: 'no member of the cluster is reachable' };
  const following = survivors.find(({ leader }) => leader !== null);
  if (following !== undefined) {
    const message = members.some(({ raft }) => raft?.hasQuorum)
      ? `${following.leader} leads the cluster`
      : `${following.node} still waits for its silent leader ${following.leader}; try again in a few seconds`;
    return { code: 'quorum-present', message };
  }
  const starting = members.find(({ state }) => state === 'starting');
  if (starting !== undefined)
    return { code: 'recovery-running', message: `${starting.node} is starting, or is being recovered` };
  const inOffice = survivors.filter(({ removed }) => !removed).map(({ node }) => node);
  const present = members.filter(({ node }) => inOffice.includes(node));
  const mayVote = willAllVote(present) ? present : present.filter((status) => !isRecovering(status));
  const heard = new Set(mayVote.map(({ node }) => node));
  // A joint configuration needs a majority of both halves, so losing one of them loses the quorum.
  const hasQuorum = heard.size > 0 && halves.every((half) => half.length === 0 || count(half, heard) > half.length / 2);
  if (!hasQuorum) return null;
  const [voters = []] = halves;
  return {
    code: 'quorum-present',
    message: `${count(voters, heard)} of ${voters.length} voters reachable: enough to elect a leader`,
  };
}

/**
 * Whether members that lost entries will be able to vote again without an operator. That needs every member to be
 * reachable, and at least one voter whose log is not damaged (a copied log is enough).
 */
function willAllVote(present: readonly NodeStatus[]): boolean {
  const isAnyAbsent = present.some(
    ({ raft }) => raft !== null && awaitedMembers(raft.configuration, present).length > 0,
  );
  const voters = present.filter(({ node, raft }) => membershipOf(node, raft) === 'voter');
  return !isAnyAbsent && voters.some(({ alarms }) => !alarms.some(({ code }) => code === 'log-damaged'));
}

/**
 * Describes whether all acknowledged writes survive a recovery on the chosen controller, if members with a newer log
 * are left behind.
 */
export interface KeptByRecovery {
  /**
   * True if no newer log is left behind, and the missing and damaged voters are too few to form a majority. Every
   * acknowledged write was on the disks of a majority, so a survivor still has it.
   */
  readonly everything: boolean;
  readonly voters: number;
  readonly majority: number;
  /** Members that may hold the lost writes: silent voters, and survivors with a newer log. */
  readonly elsewhere: readonly string[];
  /** Surviving voters whose logs may lack entries that they had acknowledged. */
  readonly damaged: readonly string[];
}

export function keptByRecovery(view: RecoveryView, chosen: Survivor): KeptByRecovery {
  const surviving = view.survivors.filter(({ membership }) => membership === 'voter');
  const damaged = surviving.filter(({ logWhole }) => !logWhole).map(({ node }) => node);
  const behind = view.survivors.filter((each) => isMoreUpToDate(each, chosen)).map(({ node }) => node);
  const voters = surviving.length + view.missing.length;
  const majority = Math.floor(voters / 2) + 1;
  const everything = behind.length === 0 && view.missing.length + damaged.length < majority;
  return { everything, voters, majority, elsewhere: [...new Set([...view.missing, ...behind])], damaged };
}

export const newerThan = ({ survivors }: RecoveryView, chosen: Survivor): readonly Survivor[] =>
  survivors.filter((each) => isMoreUpToDate(each, chosen));

export function recoveryLine({ node, removed }: Survivor, leftBehind: readonly string[] = []): string {
  const leaving = leftBehind.length === 0 ? '' : ` ${shellOption('leave-behind', leftBehind.join())}`;
  return `quorate recover ${shellOperands(node, `${removed ? ' --from-removed' : ''}${leaving}`)}`;
}

/**
 * Tells the operator how to save the model of a controller that is out of service. One that has lost its files has its model only
 * in memory, and must keep running. A damaged one must be stopped first.
 */
export const saveModelLine = ({ node, outOfService }: Survivor): string =>
  outOfService === 'damaged'
    ? `stop it, and on its host run ${saveFromDisk}`
    : `\`quorate snapshot save FILE ${shellOption('node', node)}\``;

/** Why this survivor must not be recovered, even if the quorum is lost. Both the client and the survivor check this. */
export function recoveryRefusal(
  view: RecoveryView,
  chosen: Survivor,
  leaveBehind: readonly string[],
): QuorateError | null {
  const best = view.survivors.find(({ node }) => node === view.recommended) ?? chosen;
  const newer = newerThan(view, chosen);
  const leaving = (from: Survivor): string =>
    recoveryLine(
      from,
      newerThan(view, from).map(({ node }) => node),
    );
  const viaFile = (holder: Survivor): string =>
    `First save its model: ${saveModelLine(holder)}. Then run \`${leaving(best)}\`, and \`quorate restore FILE\`.`;
  if (chosen.outOfService) return new QuorateError('not-a-member', `${chosen.node} is out of service`, viaFile(chosen));
  const names = newer.flatMap(({ node }) => (leaveBehind.includes(node) ? [] : node));
  const [newest] = newer;
  if (names.length > 0)
    return new QuorateError(
      'better-survivor',
      `${listed(names)} ${names.length === 1 ? 'has' : 'have'} a newer log than ${chosen.node}`,
      {
        remedy: newest?.outOfService
          ? `${newest.node} is out of service. ${viaFile(newest)}`
          : `Continue with the survivor that has the newest log: \`${recoveryLine(best)}\`. To discard the newer entries: \`${leaving(chosen)}\`.`,
        details: { better: names },
      },
    );
  if (!chosen.isFull) return null;
  return new QuorateError(
    'check-failed',
    `the disk of ${chosen.node} is full, and a recovery writes two copies of the model`,
    `Free space on the data disk of ${chosen.node}, and then repeat the command.`,
  );
}

type LogEnd = Pick<Survivor, 'lastTerm' | 'lastIndex'>;

/** Whether `one` is more up to date than `other`. */
export function isMoreUpToDate(
  one: Pick<Survivor, 'lastTerm' | 'lastIndex'>,
  other: Pick<Survivor, 'lastTerm' | 'lastIndex'>,
): boolean {
  return one.lastTerm > other.lastTerm || (one.lastTerm === other.lastTerm && one.lastIndex > other.lastIndex);
}

/**
 * Counts the committed entries that `log` lacks. This is a lower bound, because uncommitted entries at its end may
 * occupy the indexes of committed entries that it does not have.
 */
function lacking(log: LogEnd, others: readonly (LogEnd & Pick<Held, 'commit'>)[]): number {
  const commits = others.filter((other) => isMoreUpToDate(other, log)).map(({ commit }) => commit);
  return Math.max(0, ...commits.map((commit) => commit - log.lastIndex));
}

const memberships = ['voter', 'learner', 'none'] as const;

function byUpToDate(one: Survivor, other: Survivor): number {
  return (
    other.lastTerm - one.lastTerm ||
    other.lastIndex - one.lastIndex ||
    Number(one.isFull === true) - Number(other.isFull === true) ||
    memberships.indexOf(one.membership) - memberships.indexOf(other.membership) ||
    other.commit - one.commit ||
    (one.node < other.node ? -1 : 1)
  );
}

function survivorOf(status: NodeStatus): Survivor[] {
  const { node, state, raft, position, held } = status;
  const isRemoved = state === 'removed' && held !== null;
  if (!isRemoved && (state !== 'member' || raft === null)) return [];
  const log = held ?? raft;
  if (log === null) return [];
  const { lastTerm, lastIndex, commit } = log;
  return [
    {
      node,
      lastTerm,
      lastIndex,
      commit,
      membership: membershipOf(node, raft),
      removed: isRemoved,
      ...((isFullBy(status) || lacksSpace(status)) && { isFull: true as const }),
      applied: raft?.applied ?? position?.index ?? 0,
      timeline: position?.timeline ?? null,
      leader: raft?.leader ?? null,
      logWhole: !isRecovering(status) && !status.alarms.some(({ code }) => code === 'voted-after-loss'),
      entities: held?.entities ?? null,
      lastChangeAt: held?.lastChangeAt ?? null,
      lacks: 0,
    },
  ];
}

function holderOf({ node, state, held, position, alarms }: NodeStatus): Survivor[] {
  if (state !== 'damaged' || held === null) return [];
  const { voters: _voters, ...figures } = held;
  const outOfService = alarms.some(({ code }) => code === 'data-dir-lost') ? 'data-dir-lost' : 'damaged';
  const timeline = position?.timeline ?? null;
  const rest = { membership: 'none', removed: false, leader: null, logWhole: false, lacks: 0 } as const;
  return [{ node, ...figures, ...rest, outOfService, applied: held.lastIndex, timeline }];
}

function membershipOf(node: string, raft: NodeStatus['raft']): Survivor['membership'] {
  if (raft === null) return 'none';
  const { voters, votersOutgoing, learners, learnersNext } = raft.configuration;
  if (voters.includes(node) || votersOutgoing.includes(node)) return 'voter';
  return learners.includes(node) || learnersNext.includes(node) ? 'learner' : 'none';
}

/**
 * The last known log of each unreachable controller. If several members report the same controller, the most up-to-date
 * report is used.
 */
function silentOf(members: readonly NodeStatus[], heard: ReadonlySet<string>): readonly SilentMember[] {
  const last = new Map<string, SilentMember>();
  for (const each of members.flatMap(({ silent }) => silent)) {
    const before = last.get(each.node);
    if (!heard.has(each.node) && (before === undefined || isMoreUpToDate(each, before))) last.set(each.node, each);
  }
  return [...last.values()].sort((one, other) => (isMoreUpToDate(one, other) ? -1 : 1));
}

/**
 * Keeps only the controllers on the newest log timeline, so that logs that an earlier recovery left behind are ignored.
 */
function newestLog(statuses: readonly NodeStatus[]): readonly NodeStatus[] {
  const highest = Math.max(0, ...statuses.map((status) => status.logTimeline?.epoch ?? 0));
  return statuses.filter((status) => (status.logTimeline?.epoch ?? 0) === highest || status.logTimeline === null);
}

function newest(statuses: readonly NodeStatus[]): NodeStatus | undefined {
  return [...statuses].sort((one, other) => {
    const a = one.position?.timeline;
    const b = other.position?.timeline;
    if (a === undefined || b === undefined) return a === b ? 0 : a === undefined ? 1 : -1;
    return relateTimelines(a, b) === 'newer' ? 1 : -1;
  })[0];
}

function count(ids: readonly string[], heard: ReadonlySet<string>): number {
  return ids.filter((id) => heard.has(id)).length;
}
