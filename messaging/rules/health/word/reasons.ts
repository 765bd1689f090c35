/**
 * Findings that lower the cluster's health, each with its remedy. They come from the statuses that members publish about
 * themselves and each other.
 */

import { joinPhrases, type Phrase, volatile } from '../../../util/phrase.js';
import { shellOperands } from '../../../util/shell-word.js';
import { formatCount, formatDuration, inOrder, listed, plural } from '../../../util/words.js';
import { relateTimelines } from '../../../wire/position.js';
import type { Place } from '../../../wire/schemas/hosts.js';
import type { Cause } from '../../../wire/schemas/operations.js';
import type { ConfigurationView, NodeStatus } from '../../../wire/schemas/status.js';
import { keepDamaged, prerequisiteOf, remedyFor } from '../advise/causes.js';
import { beginFromLeftBehind, isLeftBehind, leftBehindRemedy } from '../advise/removed.js';
import {
  mayStartNow,
  nextWorkflowOf,
  obstacleOf,
  type RepairStep,
  repairPlan,
  repairStepOf,
} from '../advise/repair-plan.js';
import { remedyAmong } from '../advise/two-clusters.js';
import type { Level } from '../judge/level.js';
import { contactMsMax, lagEntriesMax, silentAfterMs, staleAfterMs } from '../judge/limits.js';
import {
  ageOf,
  type ClusterFacts,
  claimants,
  configurationOf,
  isFresh,
  type Leader,
  lagOf,
  leaderOf,
  type MemberRow,
} from '../judge/members.js';
import { placeOf, statusesOf } from '../judge/places.js';
import { isStalled, isUnheard } from '../judge/voters.js';
import type { RemedyCommands } from './commands.js';
import { alarmRemedy, isPod, planAgain, rejoinAdvice } from './pods.js';
import { type Reason, statementOf } from './reason.js';
import { howTo } from './remedies.js';
import { behindLostRoute, routeRemedy } from './route-reasons.js';
import { versionReasons } from './version-reasons.js';

export type { Reason };

/** The flag behind each setting that a status can report as ignored. */
const flagOf: Readonly<Record<string, string>> = {
  bootstrap: '--bootstrap',
  standalone: '--standalone',
  restore: '--restore-from',
};

/** Reports other controllers that also claim to be the leader. */
export function rivalReasons(facts: ClusterFacts, leader: Leader | null): readonly Reason[] {
  if (leader === null) return [];
  const { record, raft } = leader;
  const reasons: Reason[] = [];
  for (const rival of claimants(facts)) {
    const id = rival.record.status.node;
    if (id === record.status.node || !isFresh(facts, rival.record)) continue;
    // Terms of another cluster with the same name are not comparable. The members of that cluster raise their own
    // alarm.
    if (rival.record.status.clusterId !== record.status.clusterId) continue;
    const [own, other] = [record.status.logTimeline, rival.record.status.logTimeline];
    const isRivalTimeline = own?.epoch === other?.epoch && own?.id !== other?.id;
    if (rival.raft.term === raft.term) {
      reasons.push({
        code: 'two-leaders-in-one-term',
        level: 'bad',
        sentence: `${record.status.node} and ${id} both claim to lead term ${formatCount(raft.term)}. This must never happen.`,
        remedy: 'Stop both controllers, keep their data directories, and report this with their logs.',
        node: id,
      });
    } else if (facts.startedAt === null || rival.record.heardAt > record.roleSince.at + staleAfterMs / 2) {
      // A claim from before the election is merely outdated. Report the rival only for a status that was published after the
      // election, or that it has just sent in answer to a request.
      reasons.push({
        code: 'stale-leader',
        level: 'warn',
        sentence: `${id} still believes that it leads term ${formatCount(rival.raft.term)}; ${record.status.node} leads term ${formatCount(raft.term)}.`,
        remedy: isRivalTimeline
          ? 'Each was recovered separately, and commits writes of its own. Stop writing until one of them is stopped.'
          : `Nothing it accepts can be committed. Check the network between ${id} and the others.`,
        node: id,
      });
    }
  }
  return reasons;
}

export function memberReasons(
  facts: ClusterFacts,
  rows: readonly MemberRow[],
  leader: Leader | null,
  commands: RemedyCommands,
): readonly Reason[] {
  const steps = leader === null ? [] : repairPlan(facts);
  return rows.flatMap((row) => {
    const step = repairStepOf(steps, row.id);
    const found =
      row.membership === 'none'
        ? outsiderReasons(facts, row, rows, leader, commands, step)
        : insiderReasons(facts, row, leader, commands);
    if (step === undefined || !mayStartNow(facts, step)) return found;
    return found.map((reason) =>
      codesWithStep.includes(reason.code) && !reason.shellOnly ? { ...reason, step } : reason,
    );
  });
}

const codesWithStep = ['member-silent', 'damaged', 'waits-to-join', 'id-used'];

function blankRemedy(facts: ClusterFacts, id: string, commands: RemedyCommands, step: RepairStep | undefined): string {
  if (obstacleOf(facts, id) === 'route')
    return `The leader has no route to its NATS server. ${routeRemedy(statusesOf(facts), [id])}`;
  if (leaderOf(facts) === null && configurationOf(facts) !== null)
    return 'Keep it running. It can join only when there is a leader.';
  if (step?.kind === 'await') return 'The running operation adds it. Keep it running.';
  const first = prerequisiteOf(facts, id);
  if (first !== undefined) return `Before it can join, ${first}.`;
  const once = statusesOf(facts).some(({ operation }) => operation !== null)
    ? ' once the running operation is over'
    : '';
  return step?.kind === 'replace'
    ? `Keep it as a spare. If ${step.node} will not return${once && `, and${once}`}: ${commands.replace(step.node, id)}`
    : `Join it${once}: ${commands.join(id)}`;
}

function outsiderReasons(
  facts: ClusterFacts,
  row: MemberRow,
  rows: readonly MemberRow[],
  leader: Leader | null,
  commands: RemedyCommands,
  step: RepairStep | undefined,
): readonly Reason[] {
  const status = row.record?.status;
  if (status === undefined || row.silent) return [];
  // The alarm of a replaced cluster already explains why its controllers are not members.
  if (status.supersededBy !== undefined) return [];
  // Only a leader of the controller's own cluster proves that its data exists elsewhere.
  const isLed =
    leader !== null && (status.clusterId ?? leader.record.status.clusterId) === leader.record.status.clusterId;
  const resetCommand = commands.reset?.(row.id);
  const reset = resetCommand === undefined ? '' : ` (${resetCommand})`;
  switch (status.state) {
    case 'blank':
      if (leader?.raft.configuration.removed?.includes(row.id) === true && step?.kind !== 'replace')
        return [
          about(
            row,
            'id-used',
            'info',
            'is blank, and is not joined automatically: its id belonged to a member that was removed.',
            blankRemedy(facts, row.id, commands, step).replace('Join it', 'Join it as a new member'),
          ),
        ];
      return [
        about(
          row,
          'waits-to-join',
          'info',
          'is blank and can join the cluster.',
          blankRemedy(facts, row.id, commands, step),
        ),
      ];
    case 'removed':
      return [isLed ? removedReason(row, status, leader, reset) : removedWithoutLeader(row, status, rows)];
    case 'damaged':
      if (hasLostFiles(row)) return [];
      return [
        about(
          row,
          'damaged',
          'bad',
          'has a damaged data directory.',
          !isLed
            ? keepDamaged(status.host)
            : isPod(status.host)
              ? rejoinAdvice(status.host)
              : `Reset its data directory${reset} and join it again as blank.`,
        ),
      ];
    case 'member':
      return [
        about(
          row,
          'stranger',
          'warn',
          'reports that it is a member, but it is not in the configuration.',
          'Check its cluster id, and whether it was removed while it was unreachable.',
        ),
      ];
    case 'standalone':
      return [
        about(
          row,
          'standalone',
          'warn',
          'is standalone: it serves routers without a cluster.',
          `Make it the first member of a cluster, then join others: ${commands.migrate(row.id)}`,
        ),
      ];
    case 'starting':
    case 'stopping':
      return [];
    default:
      return [newerStateReason(row, status.state)];
  }
}

const stillRuns = 'was removed from the cluster, but is still running.';

function removedWithoutLeader(row: MemberRow, status: NodeStatus, rows: readonly MemberRow[]): Reason {
  const serving = rows.find(
    ({ silent, record }) => !silent && record !== null && continuesAlone(record.status, status),
  );
  const remedy =
    serving === undefined
      ? `Keep its data directory while there is no leader: it may have the newest data. ${isLeftBehind(status) ? beginFromLeftBehind(row.id) : 'Compare with `quorate recover --dry-run`.'}`
      : `${serving.id} serves the routers without it. Stop it${howTo([status.host ?? null], 'stop')}, and keep its data directory until ${serving.id} has a backup.`;
  return { ...about(row, 'removed-runs', 'info', stillRuns, remedy), shellOnly: true };
}

/** @param leader the leader of the controller's own cluster */
function removedReason(row: MemberRow, status: NodeStatus, leader: Leader, reset: string): Reason {
  const removed = (remedy: string) => about(row, 'removed-runs', 'info', stillRuns, remedy);
  if (isLeftBehind(status)) {
    const remedy = leftBehindRemedy(status, leader.record.status);
    return {
      ...about(row, 'removed-runs', 'warn', 'was left behind by a recovery, and is still running.', remedy),
      shellOnly: true,
    };
  }
  if (isPod(status.host))
    return removed(
      `${rejoinAdvice(status.host)} To drop the pods with the highest numbers, run ${planAgain('--replicas N')}.`,
    );
  return removed(
    status.host?.platform === 'systemd'
      ? `Stop it${howTo([status.host], 'stop')}. If it is still in the plan: \`quorate deploy remove ${shellOperands(row.id)}\``
      : `Stop it, or reset its data directory${reset} and join it again.`,
  );
}

/**
 * Whether the controller has lost its data directory. Its own alarm then gives the remedy. The usual advice to reset or
 * restart it must not be shown, because that would destroy the model that it still holds.
 */
const hasLostFiles = ({ record }: MemberRow): boolean =>
  record?.status.alarms.some(({ code }) => code === 'data-dir-lost') === true;

function newerStateReason(row: MemberRow, state: string): Reason {
  const sentence = `reports the state "${state}", which this version does not know.`;
  return about(row, 'newer-state', 'info', sentence, 'Use a console of the same version.');
}

type Remedy = (cause: Cause['type']) => string;

function insiderReasons(
  facts: ClusterFacts,
  row: MemberRow,
  leader: Leader | null,
  commands: RemedyCommands,
): readonly Reason[] {
  if (hasLostFiles(row)) return [];
  const place = placeOf(facts, row.id);
  const remedy: Remedy = (type) => remedyFor({ type, nodes: [row.id] }, { facts, commands });
  const [own, led] = [row.silent ? undefined : row.record?.status.clusterId, leader?.record.status.clusterId];
  if (own != null && led != null && own !== led) {
    const level = row.membership === 'voter' ? 'bad' : 'warn';
    const sentence = `(${row.membership}) now runs in another cluster of the same name.`;
    return [
      { ...about(row, 'out-of-contact', level, sentence, remedyAmong(statusesOf(facts), led, own)), shellOnly: true },
    ];
  }
  const contact = contactReason(row, leader, place, remedy);
  const found = [contact && givenLostRoutes(facts, row, contact), catchUpReason(row, remedy)];
  const { record } = row;
  if (record?.status.state === 'damaged') {
    found.push(about(row, 'damaged', 'bad', 'has a damaged data directory.', remedy('damaged')));
  }
  if (record !== null && isFresh(facts, record) && record.status.ignoredSettings.length > 0) {
    found.push(
      about(
        row,
        'ignored-settings',
        'info',
        `has settings that have no effect: ${listed(record.status.ignoredSettings.map((name) => flagOf[name] ?? name))}.`,
        '',
      ),
    );
  }
  const reasons = found.filter((reason) => reason !== null);
  return place?.platform === undefined ? reasons : reasons.map((reason) => ({ ...reason, shellOnly: true }));
}

const silenceCodes: readonly string[] = ['member-silent', 'status-missing', 'out-of-contact'];

/** A lost route has its own reason, which replaces or precedes the report of the silence that it causes. */
function givenLostRoutes(facts: ClusterFacts, row: MemberRow, reason: Reason): Reason | null {
  const behind = silenceCodes.includes(reason.code) ? behindLostRoute(facts, row.id) : null;
  if (behind === null) return reason;
  return behind === 'runs' ? null : { ...reason, level: 'warn', shellOnly: true };
}

/** Reports a member that this process or the leader cannot reach, or that answers too slowly. */
function contactReason(row: MemberRow, leader: Leader | null, place: Place | null, remedy: Remedy): Reason | null {
  const { progress } = row;
  const grave: Level = row.membership === 'voter' ? 'bad' : 'warn';
  // If the leader cannot reach the member and its last status is old, that status does not prove that the member is running.
  const answersLeader = progress?.active === true && !isUnheard(progress);
  const unheard = row.silent || (progress !== null && !answersLeader && (row.ageMs ?? 0) > staleAfterMs);
  if (unheard && !(row.leads && leader !== null)) {
    const how = silenceOf(row);
    if (place?.isUninstalled)
      return about(row, 'member-silent', grave, `(${row.membership}) was uninstalled.`, remedy('unreachable'));
    return answersLeader
      ? about(
          row,
          'status-missing',
          'warn',
          joinPhrases([how, ', but the leader is in contact with it.']),
          'Check its NATS connection: its status does not arrive.',
        )
      : about(row, 'member-silent', grave, joinPhrases([`(${row.membership}) `, how, '.']), remedy('unreachable'));
  }
  if (progress === null) return null;
  if (!progress.active && row.record?.status.state === 'removed') {
    return about(
      row,
      'out-of-contact',
      grave,
      'runs on an old data directory, which was removed before this id joined again.',
      'Stop it. Start it on the directory that joined, or on an empty one.',
    );
  }
  if (!progress.active) {
    return about(
      row,
      'out-of-contact',
      grave,
      'is connected to NATS, but the leader receives nothing from it.',
      remedy('out-of-contact'),
    );
  }
  if (isUnheard(progress)) {
    return about(
      row,
      'unheard',
      'warn',
      'has not answered the new leader yet.',
      'Wait a second: it will either answer or be reported as silent.',
    );
  }
  if (isStalled(progress) && progress.state !== 'snapshot' && progress.full !== true) {
    return about(
      row,
      'not-acknowledging',
      grave,
      volatile(
        formatDuration(progress.stalledMs ?? 0),
        (time) => `answers heartbeats, but has acknowledged no entries for ${time}.`,
      ),
      remedy('not-acknowledging'),
    );
  }
  if (progress.lastContactMs === null || progress.lastContactMs <= (progress.stalledMsMax ?? contactMsMax)) return null;
  const sentence = volatile(
    formatDuration(progress.lastContactMs),
    (age) => `was last in contact with the leader ${age} ago.`,
  );
  return about(row, 'contact-slow', 'warn', sentence, 'Check its load, its disk and the network between them.');
}

/**
 * Describes how long the member has been silent. If this process never received its status, the duration comes from the
 * leader.
 */
function silenceOf({ ageMs, progress }: MemberRow): string | Phrase {
  if (ageMs !== null) return volatile(formatDuration(ageMs), (time) => `has been silent for ${time}`);
  return progress === null || progress.lastContactMs === null || progress.active
    ? 'does not answer'
    : volatile(formatDuration(progress.lastContactMs), (time) => `has not answered the leader for ${time}`);
}

function catchUpReason(row: MemberRow, remedy: Remedy): Reason | null {
  const { progress } = row;
  if (progress === null || !progress.active) return null;
  if (progress.state === 'snapshot') {
    return about(
      row,
      'takes-snapshot',
      // A new learner usually begins with a snapshot, so that is not worth a warning.
      row.membership === 'learner' ? 'info' : 'warn',
      "is behind the leader's log and is receiving a snapshot.",
      remedy('catching-up'),
    );
  }
  const lag = lagOf(progress);
  if (lag === null || lag <= lagEntriesMax) return null;
  return about(
    row,
    'lags',
    'warn',
    volatile(formatCount(lag), (count) => `is ${count} entries behind the leader.`),
    'If the lag does not decrease, check its disk (sync latency) and its network.',
  );
}

/** A reason whose sentence begins with the controller's name. */
function about(row: MemberRow, code: string, level: Level, sentence: string | Phrase, remedy: string): Reason {
  return { code, level, ...statementOf(joinPhrases([row.id, sentence], ' ')), remedy, node: row.id };
}

export function alarmReasons(facts: ClusterFacts): readonly Reason[] {
  return [...facts.nodes.values()].flatMap((record) =>
    ageOf(facts, record) > silentAfterMs
      ? []
      : record.status.alarms.map(
          (alarm): Reason => ({
            code: alarm.code,
            level: alarm.severity === 'error' ? 'bad' : 'warn',
            sentence: `${record.status.node}: ${alarm.message}`,
            remedy: alarmRemedy(alarm.remedy, record.status.host),
            node: record.status.node,
            since: alarm.since,
          }),
        ),
  );
}

/** Names the controller that the plan makes a voter next. */
function nextVoterAdvice(facts: ClusterFacts, commands: RemedyCommands): Pick<Reason, 'remedy' | 'step'> | undefined {
  const step = statusesOf(facts).some(({ operation }) => operation !== null) ? undefined : nextWorkflowOf(facts);
  if (step?.kind !== 'promote') return undefined;
  return { remedy: `Make the learner ${step.node} a voter: ${commands.promote(step.node)}`, step };
}

export function configurationReasons(
  facts: ClusterFacts,
  configuration: ConfigurationView,
  rows: readonly MemberRow[],
  commands: RemedyCommands,
): readonly Reason[] {
  const { voters, votersOutgoing } = configuration;
  const reasons: Reason[] = [];
  const isDeployed = rows.some(({ record }) => record?.status.host?.platform === 'systemd');
  const hasLost = rows.some(({ record }) => record?.status.leftovers?.absentHosts.length);
  const add = hasLost ? 'Remove the lost hosts first, and then add' : 'Add';
  const hasPods = rows.some(({ record }) => isPod(record?.status.host));
  const addPods = `Join the pods that are no members. If there are none, run ${planAgain(`--replicas ${voters.length + 1 + (voters.length % 2)}`)}.`;
  const addHosts = (hosts: string) =>
    hasPods
      ? { remedy: addPods }
      : isDeployed && { remedy: `${add} ${hosts}: \`quorate deploy add ADDRESS --ssh USER\``, shellOnly: true };
  if (votersOutgoing.length > 0) {
    reasons.push({
      code: 'joint',
      level: 'info',
      sentence: `Membership is changing from ${inOrder(votersOutgoing)} to ${inOrder(voters)}: both need a majority.`,
      remedy: 'Wait until it is done.',
      node: null,
    });
  } else if (voters.length === 1) {
    reasons.push({
      code: 'single-voter',
      level: 'warn',
      sentence: 'There is only one voter: if it fails, the cluster stops.',
      remedy: 'Join two more controllers.',
      ...(nextVoterAdvice(facts, commands) ?? addHosts('two hosts')),
      node: null,
    });
  } else if (voters.length % 2 === 0) {
    reasons.push({
      code: 'even-voters',
      level: voters.length === 2 ? 'warn' : 'info',
      sentence: `${voters.length} voters survive no more failures than ${voters.length - 1}, and need a larger quorum.`,
      remedy: voters.length === 2 ? 'Join a third controller.' : 'Join or remove one controller.',
      ...(nextVoterAdvice(facts, commands) ?? addHosts('a host')),
      ...(leaderOf(facts) === null && { remedy: 'Change the number of voters once there is a leader.' }),
      node: null,
    });
  }
  return [...reasons, ...versionReasons(rows)];
}

/** Reports offline routers. The level is only `info`, because they affect their users but do not harm the cluster. */
export function routerReasons(leader: Leader | null, commands: RemedyCommands): readonly Reason[] {
  const { online, known } = leader?.record.status.routers ?? { online: 0, known: 0 };
  const away = known - online;
  if (away <= 0) return [];
  const start = commands.startRouter === undefined ? '' : ` (${commands.startRouter})`;
  return [
    {
      code: 'routers-offline',
      level: 'info',
      sentence: `${formatCount(away)} of ${plural(known, 'router')} ${away === 1 ? 'is' : 'are'} not online.`,
      remedy: `List them with ${commands.offlineRouters}. Check that they run${start} and reach NATS.`,
      node: null,
    },
  ];
}

/** Whether `other` is the controller that a rollback has left. A stray one, or an old copy, does not have the member's data. */
function continuesAlone(other: NodeStatus, { clusterId, position }: NodeStatus): boolean {
  if (other.state !== 'standalone' || other.clusterId !== clusterId || other.position === null) return false;
  return position === null || relateTimelines(position.timeline, other.position.timeline) === 'newer';
}
