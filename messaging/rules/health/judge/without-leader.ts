/** The health of a cluster whose members answer, but whose leader does not. */

import { volatile } from '../../../util/phrase.js';
import { formatDuration, inOrder, plural } from '../../../util/words.js';
import type { ConfigurationView } from '../../../wire/schemas/status.js';
import { callBackAdvice } from '../advise/call-back.js';
import { howToStart } from '../advise/causes.js';
import { recoveryAdvice } from '../advise/recovery.js';
import type { RemedyCommands } from '../word/commands.js';
import type { Reason } from '../word/reasons.js';
import {
  adviceForAbsent,
  behindLostRoute,
  fixRoutesFirst,
  lostRoutesOf,
  spareOverRoutes,
} from '../word/route-reasons.js';
import { type ClusterFacts, isFresh, type MemberRow } from './members.js';
import { type Health, noWrites, result } from './result.js';
import { canElect } from './routes.js';
import { awaitedMembers, isFullBy, isRecovering, majoritiesOf, majority, spareVoters } from './voters.js';

export const electionTakes = 'An election takes up to two election timeouts.';

/** A member that is in contact with a leader. */
export function followerAmong(facts: ClusterFacts, rows: readonly MemberRow[]): MemberRow | undefined {
  return rows.find(
    ({ id, record, raft }) =>
      record !== null &&
      isFresh(facts, record) &&
      raft?.hasQuorum === true &&
      raft.leader !== null &&
      raft.leader !== id,
  );
}

export function withoutLeader(
  facts: ClusterFacts,
  configuration: ConfigurationView,
  rows: readonly MemberRow[],
  reasons: readonly Reason[],
  commands: RemedyCommands,
): Health {
  const heard = new Set(
    rows.filter((row) => !row.silent && row.record?.status.state === 'member').map((row) => row.id),
  );
  const voters = [...new Set(majoritiesOf(configuration).flat())];
  const up = voters.filter((id) => heard.has(id)).length;
  const followed = followerAmong(facts, rows);
  if (followed?.raft?.leader != null) {
    const id = followed.raft.leader;
    const reason: Reason = {
      code: 'leader-unheard',
      level: 'warn',
      sentence: `${followed.id} follows ${id}, but this console receives no status from ${id}.`,
      remedy: `Check the NATS connection of ${id}: its status does not arrive.`,
      node: id,
    };
    return result(
      'warn',
      `DEGRADED: no status from leader ${id}, but others follow it; ${up} of ${voters.length} voters reachable`,
      behindLostRoute(facts, id) === 'runs' ? reasons : [reason, ...reasons],
      null,
    );
  }
  const running = rows.flatMap(({ silent, record }) => (silent ? [] : (record?.status ?? [])));
  const callBack = (ids: readonly string[]) =>
    callBackAdvice(ids, running, (stopped) => howToStart(facts, stopped, commands));
  const recovery = () => recoveryAdvice(running, commands);
  if (spareVoters(configuration, (id) => heard.has(id)) < 0) {
    const { first, ifLost = `run ${commands.recover}.` } = recovery();
    const isRemoved = (id: string) => facts.nodes.get(id)?.status.state === 'removed';
    const away = voters.filter((id) => !heard.has(id) && !isRemoved(id));
    const reason: Reason = {
      code: 'no-quorum',
      level: 'bad',
      sentence: 'No writes until a majority of the voters is back.',
      remedy: adviceForAbsent(facts, away, `${first}${callBack(away)} If they are permanently lost, ${ifLost}`.trim()),
      node: away[0] ?? null,
    };
    return result(
      'bad',
      `NO QUORUM: ${up} of ${voters.length} voters reachable, ${majority(configuration.voters.length)} needed; no writes`,
      [reason, ...reasons],
      null,
      noWrites,
    );
  }
  const awaited = awaitedMembers(
    configuration,
    rows.flatMap((row) => (heard.has(row.id) ? (row.record?.status ?? []) : [])),
  );
  const mayVote = (id: string): boolean => heard.has(id) && !isRecovering(facts.nodes.get(id)?.status);
  if (awaited.length > 0 && spareVoters(configuration, mayVote) < 0) {
    const { first, ifLost = `run ${commands.recover}.` } = recovery();
    const recovering = voters.filter((id) => heard.has(id) && !mayVote(id));
    const reason: Reason = {
      code: 'no-quorum',
      level: 'bad',
      sentence: `${inOrder(recovering)} may lack log entries, and must not vote without an answer from ${inOrder(awaited)}.`,
      remedy: adviceForAbsent(facts, awaited, `${first}${callBack(awaited)} If that is permanently lost, ${ifLost}`),
      node: awaited[0] ?? null,
    };
    const count = `${voters.filter(mayVote).length} of ${voters.length} voters may vote`;
    const sentence = `NO QUORUM: ${count}, ${majority(configuration.voters.length)} needed; no writes`;
    return result('bad', sentence, [reason, ...reasons], null, noWrites);
  }
  const lost = lostRoutesOf(facts);
  const hearsMajority = spareOverRoutes(facts, configuration, (id) => heard.has(id)) >= 0;
  if (!hearsMajority || (lost.length > 0 && !majoritiesOf(configuration).every((ids) => canElect(running, ids)))) {
    const sentence = hearsMajority
      ? 'Nobody can be elected: each voter that hears a majority lacks entries that others have.'
      : 'No writes until a voter hears a majority of the voters.';
    const reason: Reason = { code: 'no-quorum', level: 'bad', sentence, remedy: fixRoutesFirst, node: null };
    const cause = `${plural(lost.length, 'NATS route')} between them ${lost.length === 1 ? 'is' : 'are'} lost`;
    return result(
      'bad',
      `NO QUORUM: ${up} of ${voters.length} voters run, but ${cause}; no writes`,
      [reason, ...reasons],
      null,
      noWrites,
    );
  }
  const since = Math.max(
    ...[...facts.nodes.values()]
      .filter((record) => !rows.find((row) => row.id === record.status.node)?.silent)
      .map((record) => record.roleSince.at),
  );
  const full = voters.filter((id) => heard.has(id) && isFullBy(facts.nodes.get(id)?.status));
  const forText = Number.isFinite(since) ? ` for ${formatDuration(facts.now - since)}` : '';
  const reason: Reason = {
    code: 'no-leader',
    level: 'bad',
    sentence: 'There is no leader; writes are waiting for an election.',
    remedy:
      full.length === 0
        ? `${electionTakes} If this continues, check the network between the voters.`
        : `A voter whose disk is full may be unable to vote: free space on ${inOrder(full)}, or bring the others back.`,
    node: null,
  };
  return result(
    'bad',
    volatile(forText, (time) => `NO LEADER${time}: ${up} of ${voters.length} voters reachable, an election is due`),
    [reason, ...reasons],
    null,
    noWrites,
  );
}
