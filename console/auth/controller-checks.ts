/** The checks before a controller loses the key with which it is connected. Pure. */
import { fail, ok, warn } from '../../messaging/finding.js';
import { judgeHealth } from '../../messaging/health/judge.js';
import { type ClusterFacts, configurationOf, heard, membershipIn } from '../../messaging/health/members.js';
import { spareVoters } from '../../messaging/health/voters.js';
import type { Finding } from '../../messaging/schemas/operations.js';
import type { NodeStatus } from '../../messaging/schemas/status.js';
import { listed, plural } from '../../messaging/text/words.js';

export interface KeyLoss {
  readonly id: string;
  readonly statuses: readonly NodeStatus[];
  /** Why the controllers could not be asked; null if they were. */
  readonly unreachable: string | null;
  /** Controllers that still answer although their key is revoked, because their NATS server lacks the change so far. */
  readonly revoked: readonly string[];
  /** How to avoid the loss. */
  readonly remedy: string;
}

export function keyLossFindings({ id, statuses, unreachable, revoked, remedy }: KeyLoss): readonly Finding[] {
  // Other controllers that are blank or removed know nothing about the members.
  if (statuses.every(({ node, state }) => node !== id && state !== 'member' && state !== 'standalone')) {
    const sentence = `It is not known whether the cluster needs ${id}: ${unreachable ?? 'no member answers'}.`;
    return [warn('cluster-heard', sentence, 'Check `quorate status`; --nats names other addresses.')];
  }
  const own = statuses.find(({ node }) => node === id);
  if (own?.state === 'standalone')
    return [fail('quorum-remains', `${id} serves alone: without its key, the routers have no controller.`, remedy)];
  const facts = factsOf(statuses);
  const configuration = configurationOf(facts)?.configuration ?? null;
  const membership = membershipIn(configuration, id);
  if (configuration === null || membership === 'none')
    return [ok('not-a-member', `${id} is not a member of the cluster.`)];
  const isVoter = [...configuration.voters, ...configuration.votersOutgoing].includes(id);
  if (!isVoter) return [warn('not-a-member', `${id} is a learner, and would be cut off.`, remedy)];
  const stays = warn('not-a-member', `${id} is a voter: it would be cut off, and still count for the quorum.`, remedy);
  const { ableVoters } = judgeHealth(facts);
  // Without a leader, any member that answers may be needed to elect one. The leader may still count one that was just cut off.
  const able = statuses
    .filter(({ node, state }) => state === 'member' && !revoked.includes(node))
    .map(({ node }) => node)
    .filter((node) => ableVoters.length === 0 || ableVoters.includes(node));
  const spare = spareVoters(configuration, (voter) => voter !== id && able.includes(voter));
  if (spare >= 0)
    return [stays, ok('quorum-remains', `The others keep the quorum, and survive ${plural(spare, 'more failure')}.`)];
  const unable = configuration.voters.filter((voter) => voter !== id && !able.includes(voter));
  const before = unable.length === 0 ? '' : `Bring back or remove ${listed(unable)}, which the quorum lacks. `;
  return [fail('quorum-remains', `Without ${id}, the cluster has no quorum and takes no writes.`, before + remedy)];
}

/** The cluster may be working, and only its leader knows whether another operation or revocation is under way. */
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
 * When a reload of static keys disconnects a client, nats-server 2.9 withdraws its subscriptions from the other servers, and does
 * not announce them when the client returns.
 */
export function reloadFindings(id: string, serverVersion: string, servers: number, remedy: string): readonly Finding[] {
  if (!serverVersion.startsWith('2.9.') || servers < 2) return [];
  const sentence = `nats-server ${serverVersion} would keep ${id} cut off until that server restarts, even with the new key.`;
  return [fail('server-version', sentence, remedy)];
}

/** The findings of this machine and of the leader. If both have run a check, the worse finding counts. */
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
