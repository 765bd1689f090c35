/**
 * Evaluates the cluster's health, and returns one sentence for the operator with the reasons behind it. The input is
 * the statuses that controllers published, and the times at which this process received them. A missing status never
 * counts as healthy.
 */

import { joinPhrases, type Phrase, volatile } from '../../../util/phrase.js';
import { withoutIssuedSecrets } from '../../../util/secret-shapes.js';
import { formatClock, formatCount, formatDuration, listed, plural } from '../../../util/words.js';
import type { NodeStatus } from '../../../wire/schemas/status.js';
import { howToStart, type RemedyContext, remedyFor } from '../advise/causes.js';
import { noMemberReason } from '../advise/no-member.js';
import { type RemedyCommands, shellCommands } from '../word/commands.js';
import { insecureReasons } from '../word/insecurity.js';
import { leftoverReasons } from '../word/leftovers.js';
import { statementOf } from '../word/reason.js';
import {
  alarmReasons,
  configurationReasons,
  memberReasons,
  type Reason,
  rivalReasons,
  routerReasons,
} from '../word/reasons.js';
import { adviceForAbsent, emptyServerRouteReasons, routeReasons, spareOverRoutes } from '../word/route-reasons.js';
import { certificateReasons } from './certificates.js';
import { instabilityReasons } from './instability.js';
import type { Level } from './level.js';
import { commitMsMax, listenMs, silentAfterMs, staleAfterMs } from './limits.js';
import {
  ageOf,
  type ClusterFacts,
  configurationOf,
  type Leader,
  leaderOf,
  type MemberRow,
  membersOf,
  withoutSilent,
} from './members.js';
import { missingServerReasons, payloadReasons, spareNatsServers } from './nats-servers.js';
import { mayBeCutOff, scatteredReasons, withPartialView } from './partial-view.js';
import { type Health, noWrites, result, weight, worstFirst } from './result.js';
import { surroundingReasons } from './surroundings.js';
import {
  type Inability,
  inabilitiesInWords,
  inabilityOf,
  lacksSpace,
  majoritiesOf,
  majority,
  spareVoters,
} from './voters.js';
import { electionTakes, followerAmong, withoutLeader } from './without-leader.js';

export { type Health, worstFirst };

export function judgeHealth(remembered: ClusterFacts, commands = shellCommands): Health {
  const health = judgeView(remembered, commands);
  return { ...health, reasons: withPartialView(remembered, health.reasons) };
}

function judgeView(remembered: ClusterFacts, commands: RemedyCommands): Health {
  if (!remembered.connection.up) return cutOff(remembered);
  if (remembered.nodes.size === 0) return nobodyHeard(remembered);
  const facts = withoutSilent(remembered);
  if (facts.nodes.size === 0) return allSilent(remembered, commands);
  // The last status of a silent member is used only to calculate how long the member has been silent.
  const rows = membersOf(facts).map((row) => {
    const last = remembered.nodes.get(row.id);
    return last === undefined ? row : { ...row, ageMs: ageOf(remembered, last) };
  });
  const known = configurationOf(facts);
  if (known === null) return noCluster(remembered, rows, commands);
  const leader = leaderOf(facts);
  const level: Level = leader?.raft.hasQuorum === true || followerAmong(facts, rows) !== undefined ? 'warn' : 'bad';
  const routes = [
    ...routeReasons(facts, level),
    ...emptyServerRouteReasons(facts),
    ...missingServerReasons(facts, true).map((each) => ({ ...each, level })),
  ];
  const reasons = [
    ...routes,
    ...rivalReasons(facts, leader),
    ...memberReasons(facts, rows, leader, commands),
    ...insecureReasons(facts),
    ...missingServerReasons(facts, false),
    ...payloadReasons(facts),
    ...certificateReasons(facts),
    ...alarmReasons(facts),
    ...surroundingReasons(facts),
    ...scatteredReasons(facts),
    ...configurationReasons(facts, known.configuration, rows, commands),
    ...leftoverReasons(facts),
    ...routerReasons(leader, commands),
    ...instabilityReasons(facts),
  ];
  const health =
    leader === null
      ? withoutLeader(facts, known.configuration, rows, reasons, commands)
      : withLeader(facts, leader, reasons, commands);
  // A lost route comes before the findings that it causes.
  return { ...health, reasons: worstFirst([...new Set([...routes, ...health.reasons])]) };
}

function cutOff(facts: ClusterFacts): Health {
  const forText = formatDuration(facts.now - facts.connection.since);
  const last = facts.connection.lastHeardAt;
  const seen = last === null ? 'no data was received before' : `the data shown is from ${formatClock(last)}`;
  const reason: Reason = { code: 'console-cut-off', level: 'bad', ...cutOffCause(facts), node: null };
  const sentence = volatile(forText, (time) => `Console disconnected from NATS for ${time}; ${seen}`);
  return result('bad', sentence, [reason], null);
}

/** A refused client tries again every few seconds, so an older refusal means that the server no longer answers. */
const refusalCurrentMs = 15_000;

function cutOffCause({ connection: { server, refusal }, now }: ClusterFacts): Pick<Reason, 'sentence' | 'remedy'> {
  if (refusal === undefined || now - refusal.at > refusalCurrentMs)
    return {
      sentence: 'This console has lost its connection to NATS; the cluster may still be healthy.',
      remedy: `It reconnects automatically. Check ${server ?? 'the NATS server'} and the network to it.`,
    };
  if (refusal.cause === 'connection-limit')
    return {
      sentence: 'NATS refuses this console, because its limit of connections is reached.',
      remedy: 'Raise that limit of the NATS server or account. The console reconnects automatically.',
    };
  return {
    sentence: 'NATS refuses the credentials of this console: they may have changed, expired or been revoked.',
    remedy:
      'If the password, token or key is in a file, update the file, and the console reconnects. Otherwise, start it again with the new one.',
  };
}

/** The cluster's name for a sentence. It comes from a setting, which may hold a key by mistake. */
export const shownCluster = ({ cluster }: ClusterFacts): string => withoutIssuedSecrets(cluster, '[hidden]');

function nobodyHeard(facts: ClusterFacts): Health {
  const cluster = shownCluster(facts);
  const waited = facts.startedAt === null ? null : facts.now - facts.startedAt;
  if (waited !== null && waited < listenMs)
    return result('info', `Listening for controllers of cluster ${cluster} ...`, [], null);
  const reason: Reason = {
    code: 'nobody-heard',
    level: 'bad',
    sentence: `No controller of cluster ${cluster} sends its status on this NATS server.`,
    remedy: 'Start the controllers that hold its data, or check --cluster and --nats.',
    node: null,
  };
  const forText = waited === null ? '' : ` for ${formatDuration(waited)}`;
  const sentence = volatile(forText, (time) => `NO CONTROLLER of cluster ${cluster} seen${time}`);
  return result('bad', sentence, [reason], null, noWrites);
}

function allSilent(facts: ClusterFacts, commands: RemedyCommands): Health {
  const heardLast = Math.max(...[...facts.nodes.values()].map((record) => record.heardAt));
  const silentFor = formatDuration(facts.now - heardLast);
  const reason: Reason = {
    code: 'all-silent',
    level: 'bad',
    sentence: `${facts.nodes.size === 1 ? 'The controller' : `All ${plural(facts.nodes.size, 'controller')}`} stopped sending status, but this console is connected to NATS.`,
    remedy: `Check that the controllers are running${howToStart(facts, [...facts.nodes.keys()], commands)} and can reach this NATS server.`,
    node: null,
  };
  return result(
    'bad',
    volatile(silentFor, (time) => `NO CONTROLLER seen for ${time}; the data shown is from ${formatClock(heardLast)}`),
    [reason],
    null,
    noWrites,
  );
}

function noCluster(remembered: ClusterFacts, rows: readonly MemberRow[], commands: RemedyCommands): Health {
  const facts = withoutSilent(remembered);
  const reasons = [
    ...memberReasons(facts, rows, null, commands),
    ...insecureReasons(facts),
    ...alarmReasons(facts),
    ...missingServerReasons(facts, true),
    ...missingServerReasons(facts, false),
    ...payloadReasons(facts),
    ...certificateReasons(facts),
  ].filter((reason) => reason.code !== 'waits-to-join');
  const standalone = rows.filter((row) => row.record?.status.state === 'standalone');
  const alone = standalone.find((row) => row.record?.status.writesRefused === undefined) ?? standalone[0];
  if (alone?.record != null) {
    const refused = refusedWrites(alone.record.status, reasons, 0, []);
    if (refused !== null) return refused;
    const sentence = `Standalone: ${listed(standalone.map((row) => row.id))} ${standalone.length === 1 ? 'serves' : 'serve'} without a cluster, survives no failure`;
    return result('warn', sentence, reasons, 0, { ableVoters: [], takesWrites: true });
  }
  const damaged = rows.filter((row) => row.record?.status.state === 'damaged').map((row) => row.id);
  // These controllers belonged to a cluster, so it would be wrong to advise creating a new one.
  if (damaged.length > 0) {
    const sentence = `NO WRITES: ${listed(damaged)} ${damaged.length === 1 ? 'is' : 'are'} out of service, and no other member is reachable`;
    return result('bad', sentence, reasons, null, noWrites);
  }
  const blank = rows.filter((row) => row.record?.status.state === 'blank');
  const only = blank.length === 0 ? '' : `, only ${plural(blank.length, 'blank controller')}`;
  const reason = noMemberReason(remembered, commands);
  return result('bad', `NO CLUSTER: no member is reachable${only}`, [reason, ...reasons], null, noWrites);
}

/** Error codes of deliberate write pauses, which end without any action by the operator. */
const plannedRefusals: ReadonlySet<string> = new Set(['paused', 'transferring']);

/** Returns the health if the leader or standalone controller reports that it refuses writes, and null otherwise. */
function refusedWrites(
  { node, writesRefused }: NodeStatus,
  reasons: readonly Reason[],
  spare: number,
  ableVoters: readonly string[],
): Health | null {
  if (writesRefused === undefined) return null;
  const { code, message, remedy } = writesRefused;
  const level = plannedRefusals.has(code) ? 'warn' : 'bad';
  const isSaid = reasons.some((reason) => reason.code === code && reason.node === node);
  const all = isSaid ? reasons : [{ code, level, sentence: `${node}: ${message}`, remedy, node } as const, ...reasons];
  const sentence = `${level === 'warn' ? 'WRITES PAUSED' : 'NO WRITES'}: ${message}`;
  return result(level, sentence, all, spare, { ableVoters, takesWrites: false });
}

function withLeader(facts: ClusterFacts, leader: Leader, reasons: readonly Reason[], commands: RemedyCommands): Health {
  const { record, raft } = leader;
  const id = record.status.node;
  const age = ageOf(facts, record);
  const { configuration } = raft;
  const voters = [...new Set(majoritiesOf(configuration).flat())];
  const inabilities = new Map(voters.map((voter) => [voter, inabilityIn(facts, leader, voter)]));
  const isAble = (voter: string): boolean => inabilities.get(voter) === null;
  const ableVoters = voters.filter(isAble);
  const count = `${ableVoters.length} of ${plural(voters.length, 'voter')}`;
  if (!raft.hasQuorum && age <= staleAfterMs) {
    const away = voters.filter((voter) => inabilities.get(voter) === 'away');
    const reason: Reason = {
      code: 'no-quorum',
      level: 'bad',
      sentence: `${id} leads term ${formatCount(raft.term)} but does not reach a majority: nothing can be committed.`,
      remedy: adviceForAbsent(
        facts,
        away,
        `Start the unreachable voters${howToStart(facts, away, commands)}. If they are permanently lost, run ${commands.recover}.`,
      ),
      node: id,
    };
    return result(
      'bad',
      `NO QUORUM: leader ${id} reaches ${count}, ${majority(configuration.voters.length)} needed; no writes`,
      [reason, ...reasons],
      null,
      noWrites,
    );
  }
  if (age > staleAfterMs) return withSilentLeader(facts, leader, reasons);
  const spare = spareVoters(configuration, isAble);
  const mayYetAnswer = (voter: string): boolean => isAble(voter) || inabilities.get(voter) === 'unheard';
  if (spare < 0 && spareVoters(configuration, mayYetAnswer) >= 0)
    return result('warn', `NEW LEADER ${id}: heard from ${count} so far`, reasons, null);
  const unsure = mayStoreUnheard(facts, leader, inabilities);
  if (spare < 0 && spareVoters(configuration, (voter) => isAble(voter) || unsure.includes(voter)) >= 0)
    return result('warn', `UNCERTAIN: leader ${id} reaches voters only in part; writes may succeed`, reasons, null);
  const stopped = stoppedWrites(leader, spare, inabilities, { facts, commands });
  if (stopped !== null) {
    const { sentence, reason } = stopped;
    // The leader may already report the same problem as an alarm. Do not list it twice.
    const isSaid = reasons.some(({ code }) => code === reason.code);
    return result('bad', joinPhrases(['NO WRITES: ', sentence]), isSaid ? reasons : [reason, ...reasons], 0, {
      ableVoters,
      takesWrites: false,
    });
  }
  const dependable = spareOverRoutes(
    facts,
    configuration,
    (voter) => isAble(voter) && !lacksSpace(facts.nodes.get(voter)?.status) && !mayBeCutOff(facts, voter),
  );
  const { survived, survives } = toleranceOf(facts, Math.max(0, dependable));
  const refused = refusedWrites(record.status, reasons, survived, ableVoters);
  if (refused !== null) return refused;
  const [worst] = worstFirst(reasons);
  const serving = (level: Level, verdict: string): Health => ({
    ...result(level, `${verdict}: ${count}, leader ${id}, ${survives}`, reasons, survived, {
      ableVoters,
      takesWrites: true,
    }),
    brief: `${verdict}: ${count}, ${survives}`,
  });
  if (worst === undefined || worst.level === 'info' || worst.level === 'ok') return serving('ok', 'Healthy');
  const allUp = voters.every(isAble);
  const reserveOnly =
    allUp &&
    reasons.every(
      (reason) => weight[reason.level] < weight.warn || reason.code === 'single-voter' || reason.code === 'even-voters',
    );
  // The level `bad` is reserved for a cluster that has stopped or has two leaders in one term. While a majority works, the
  // cluster is degraded.
  const level = reasons.some((reason) => reason.code === 'two-leaders-in-one-term') ? 'bad' : 'warn';
  return serving(level, reserveOnly ? 'AT RISK' : 'DEGRADED');
}

/** The cluster survives as many failures as both its voters and its NATS servers do. */
function toleranceOf(facts: ClusterFacts, ofVoters: number): { readonly survived: number; readonly survives: string } {
  const ofServers = spareNatsServers(facts);
  const survived = typeof ofServers === 'number' ? Math.min(ofVoters, ofServers) : ofVoters;
  if (survived === 0) return { survived, survives: 'survives no failure' };
  return {
    survived,
    survives: `survives ${plural(survived, 'failure')}${ofServers === 'uncounted' ? ' of a controller' : ''}`,
  };
}

function withSilentLeader(facts: ClusterFacts, { record }: Leader, reasons: readonly Reason[]): Health {
  const id = record.status.node;
  const age = formatDuration(ageOf(facts, record));
  const reason: Reason = {
    code: 'leader-silent',
    level: 'bad',
    ...statementOf(volatile(age, (time) => `Leader ${id} has sent no status for ${time}, and there is no new leader.`)),
    remedy: `${electionTakes} If this continues, check the other members.`,
    node: id,
  };
  const last = formatClock(record.heardAt);
  const sentence = volatile(
    age,
    (time) => `UNCERTAIN: leader ${id} silent for ${time}; its last status is from ${last}`,
  );
  return result('bad', sentence, [reason, ...reasons], null);
}

/**
 * Returns the reason why a voter does not count, or null if it counts. Uses both the leader's view of the voter and the
 * voter's own status.
 */
function inabilityIn(facts: ClusterFacts, { record, raft }: Leader, voter: string): Inability | null {
  const heard = facts.nodes.get(voter);
  return inabilityOf({
    progress: raft.progress.find(({ id }) => id === voter),
    status: heard !== undefined && ageOf(facts, heard) <= silentAfterMs ? heard.status : null,
    leads: voter === record.status.node,
  });
}

/**
 * With scattered connections, a lost route can stop the entries of one voter, and only the heartbeats of another. The
 * latter is silent until the next write. Returns the silent voters that have missed no write so far.
 */
function mayStoreUnheard(
  facts: ClusterFacts,
  { raft }: Leader,
  inabilities: ReadonlyMap<string, Inability | null>,
): readonly string[] {
  if (scatteredReasons(facts).length === 0 || ![...inabilities.values()].includes('unanswered')) return [];
  if ((raft.stalledMs ?? 0) >= (raft.stalledMsMax ?? commitMsMax)) return [];
  return raft.progress
    .filter(({ active, full, match }) => !active && !full && match >= raft.commit)
    .map(({ id }) => id);
}

/**
 * Describes why writes fail although the leader is in contact with a majority, in which case the cluster counts as
 * down, not as degraded. Returns null if writes do not fail.
 */
function stoppedWrites(
  { record, raft }: Leader,
  spare: number,
  inabilities: ReadonlyMap<string, Inability | null>,
  context: RemedyContext,
): { readonly sentence: string | Phrase; readonly reason: Reason } | null {
  const id = record.status.node;
  if (spare < 0) {
    const full = [...inabilities].flatMap(([voter, found]) => (found === 'full' ? [voter] : []));
    const able = [...inabilities.values()].filter((found) => found === null).length;
    return {
      sentence: `${able} of ${plural(inabilities.size, 'voter')} can store entries, ${majority(raft.configuration.voters.length)} needed; leader ${id} serves reads`,
      reason: {
        code: 'no-writes',
        level: 'bad',
        sentence: `Nothing can be written: ${inabilitiesInWords(inabilities)}.`,
        remedy:
          full.length > 0
            ? remedyFor({ type: 'disk-full', nodes: full }, context)
            : 'Start these voters, or fix their disks and their connections to NATS.',
        node: full[0] ?? [...inabilities].find(([, found]) => found !== null)?.[0] ?? null,
      },
    };
  }
  const stalledMs = raft.stalledMs ?? 0;
  if (stalledMs < (raft.stalledMsMax ?? commitMsMax)) return null;
  return {
    sentence: volatile(
      formatDuration(stalledMs),
      (time) => `leader ${id} is running, but has committed nothing for ${time} while writes wait`,
    ),
    reason: {
      code: 'writes-stalled',
      level: 'bad',
      sentence: `A majority answers the heartbeats of ${id}, but does not acknowledge its entries.`,
      remedy: `${id} reconnects and transfers leadership automatically. If this continues, check the disks and the connection of ${id} to NATS.`,
      node: id,
    },
  };
}
