/** The checks that run before a controller's current key is revoked. Pure. */

import { judgeHealth } from '../../../messaging/rules/health/judge/judge.js';
import {
  type ClusterFacts,
  configurationOf,
  heard,
  membershipIn,
} from '../../../messaging/rules/health/judge/members.js';
import { spareVoters, spareVotersWithout } from '../../../messaging/rules/health/judge/voters.js';
import { splitQuorumWarning } from '../../../messaging/rules/health/word/route-reasons.js';
import { fail, ok, warn, withVariant } from '../../../messaging/rules/operations/finding.js';
import { hasServerFault } from '../../../messaging/rules/operations/server-versions.js';
import { listed, plural } from '../../../messaging/util/words.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';

export interface KeyLoss {
  readonly id: string;
  readonly statuses: readonly NodeStatus[];
  /** Why the controllers could not be asked; null if they were. */
  readonly unreachable: string | null;
  /**
   * Controllers whose key is revoked, but that still answer because their NATS server has not applied the change yet.
   */
  readonly revoked: readonly string[];
  /** Advice on how to avoid cutting the controller off. */
  readonly remedy: string;
}

export function keyLossFindings({ id, statuses, unreachable, revoked, remedy }: KeyLoss): readonly Finding[] {
  // The check is inconclusive if only other blank or removed controllers answer, because they know nothing about the
  // members.
  if (statuses.every(({ node, state }) => node !== id && state !== 'member' && state !== 'standalone')) {
    const sentence = `It is not known whether the cluster needs ${id}: ${unreachable ?? 'no member answers'}.`;
    return [warn('cluster-heard', sentence, 'Check `quorate status`; use --nats to try other addresses.')];
  }
  const own = statuses.find(({ node }) => node === id);
  if (own?.state === 'standalone') {
    const sentence = `${id} is a standalone controller: without its key, the routers have no controller.`;
    return [withVariant('standalone', fail('quorum-remains', sentence, remedy))];
  }
  const facts = factsOf(statuses);
  const configuration = configurationOf(facts)?.configuration ?? null;
  const membership = membershipIn(configuration, id);
  if (configuration === null || membership === 'none')
    return [ok('not-a-member', `${id} is not a member of the cluster.`)];
  const isVoter = [...configuration.voters, ...configuration.votersOutgoing].includes(id);
  if (!isVoter) return [warn('not-a-member', `${id} is a learner, and would be cut off.`, remedy)];
  const stays = warn('not-a-member', `${id} is a voter: it would be cut off, and still count for the quorum.`, remedy);
  const { ableVoters } = judgeHealth(facts);
  // Without a leader, every member that answers counts, because it may be needed to elect one. Revoked members never
  // count, although the leader may still list a member that was just cut off.
  const able = statuses
    .filter(({ node, state }) => state === 'member' && !revoked.includes(node))
    .map(({ node }) => node)
    .filter((node) => ableVoters.length === 0 || ableVoters.includes(node));
  const spare = spareVotersWithout(configuration, id, (voter) => able.includes(voter), statuses);
  const remaining = configuration.voters.filter((voter) => voter !== id && able.includes(voter));
  const split = splitQuorumWarning(statuses, remaining, configuration.voters.length);
  if (spare >= 0 && split !== null)
    return [stays, warn('quorum-remains', `Without ${id}, ${split.sentence}.`, split.remedy)];
  if (spare >= 0)
    return [stays, ok('quorum-remains', `The others keep the quorum, and survive ${plural(spare, 'more failure')}.`)];
  const unable = configuration.voters.filter((voter) => voter !== id && !able.includes(voter));
  const before = unable.length === 0 ? '' : `Bring back or remove ${listed(unable)} to restore the quorum first. `;
  const sentence = `Without ${id}, the cluster would have no quorum and accept no writes.`;
  return [withVariant(`unable:${unable.join()}`, fail('quorum-remains', sentence, before + remedy))];
}

/**
 * The finding for a cluster whose quorum answers but whose leader does not. It is a failure, because the cluster may be
 * working, and only its leader knows whether another operation or revocation is in progress.
 */
export function uncheckedByLeader({ message }: Error): Finding {
  const sentence = `A quorum answers, but no leader has run its checks: ${message.replace(/\.$/, '')}.`;
  return fail('leader-answers', sentence, 'Check `quorate status`, and run the command again.');
}

export function isQuorumHeard(members: readonly NodeStatus[]): boolean {
  const configuration = configurationOf(factsOf(members))?.configuration;
  return (
    configuration !== undefined && spareVoters(configuration, (id) => members.some(({ node }) => node === id)) >= 0
  );
}

/**
 * Fails the check if several servers run nats-server 2.9. When a reload of static keys disconnects a client, that
 * version removes the client's subscriptions from the other servers, and does not propagate them again when the client
 * reconnects.
 */
export function reloadFindings(id: string, serverVersion: string, servers: number, remedy: string): readonly Finding[] {
  if (!hasServerFault(serverVersion, 'reload-drops-subscriptions') || servers < 2) return [];
  const sentence = `nats-server ${serverVersion} would keep ${id} cut off until that server restarts, even with the new key.`;
  return [fail('server-version', sentence, remedy)];
}

/** Merges the findings of the local checks with those of the leader. If both ran a check, the worse finding is kept. */
export function mergeFindings(own: readonly Finding[], ofLeader: readonly Finding[]): readonly Finding[] {
  const weightOf = ({ outcome }: Finding): number => ['ok', 'warn', 'fail'].indexOf(outcome);
  const byCheck = new Map<string, Finding>();
  for (const finding of [...own, ...ofLeader]) {
    const other = byCheck.get(finding.check);
    if (other === undefined || weightOf(finding) > weightOf(other)) byCheck.set(finding.check, finding);
  }
  return [...byCheck.values()];
}

function factsOf(statuses: readonly NodeStatus[]): ClusterFacts {
  const now = Math.max(...statuses.map(({ at }) => at));
  return {
    now,
    startedAt: null,
    cluster: statuses[0]?.cluster ?? '',
    connection: { up: true, since: now, lastHeardAt: now },
    nodes: new Map(statuses.map((status) => [status.node, heard(status, now)])),
  };
}
