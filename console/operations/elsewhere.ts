/** Keeps a recovery or a new cluster from starting a second leader beside members that are only cut off. */

import { isViewPartial, leadsWithQuorum, partOfServers } from '../../messaging/rules/health/judge/partial-view.js';
import { lostRoutesAmong, otherMembersOf } from '../../messaging/rules/health/judge/routes.js';
import { behindLostRoute, membersAt } from '../../messaging/rules/health/word/route-reasons.js';
import { fail, warn } from '../../messaging/rules/operations/finding.js';
import { listed } from '../../messaging/util/words.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { byCodeUnit } from '../../messaging/wire/model/entity-hash.js';
import type { Finding } from '../../messaging/wire/schemas/operations.js';
import type { NodeStatus } from '../../messaging/wire/schemas/status.js';
import type { SessionClient } from '../client/leader-search/search.js';
import { factsOf } from '../session/cluster-view.js';

export interface Elsewhere {
  /** A leader that would keep accepting writes. It forbids the operation. */
  readonly leader: NodeStatus | undefined;
  /** At most one. */
  readonly warnings: readonly string[];
}

interface Views {
  readonly here: readonly NodeStatus[];
  readonly there: readonly NodeStatus[];
  readonly serversViewed: readonly string[] | undefined;
}

const fixRoutesInstead = 'Fix the routes between the servers instead, which loses nothing: `quorate check nats`.';

const leadsElsewhere = ({ node }: NodeStatus): string =>
  `${node} leads the cluster, and answers through another NATS server`;

export async function lookElsewhere({ search }: SessionClient, here: readonly NodeStatus[]): Promise<Elsewhere> {
  const there = (await search?.statusesElsewhere(here)) ?? [];
  return judgeElsewhere({ here, there, serversViewed: search?.serversViewed });
}

/** Pure. If only blank controllers answer here, every cluster of this name counts. */
export function judgeElsewhere({ here, there, serversViewed }: Views): Elsewhere {
  const survivors = here.filter(({ clusterId }) => clusterId !== null);
  const isAbsent = (id: string): boolean => !survivors.some(({ node }) => node === id);
  const members = there.filter(
    ({ node, state, clusterId }) =>
      (state === 'member' || state === 'standalone') &&
      isAbsent(node) &&
      (survivors.length === 0 || survivors.some((each) => each.clusterId === clusterId)),
  );
  const epochOf = ({ position }: NodeStatus): number => position?.timeline.epoch ?? 0;
  // Members that an earlier recovery has left behind may still have a leader of their own.
  const leader = members.find(
    (each) => leadsWithQuorum(each) && survivors.every((own) => epochOf(own) <= epochOf(each)),
  );
  const running = [
    ...new Set([...members.map(({ node }) => node), ...membersAt(lostRoutesAmong(here)).filter(isAbsent)]),
  ].sort(byCodeUnit);
  const writes = leader === undefined ? '' : `, where ${leader.node} leads and would keep accepting writes`;
  if (running.length > 0)
    return {
      leader,
      warnings: [
        `${listed(running)} ${running.length === 1 ? 'answers' : 'answer'} through another NATS server${writes}. ${fixRoutesInstead}`,
      ],
    };

  const plain = factsOf(here, here[0]?.cluster ?? '');
  const facts = { ...plain, connection: { ...plain.connection, serversViewed } };
  const missing = [...new Set(survivors.flatMap(otherMembersOf))].filter(isAbsent);
  const cutOff = missing.filter((id) => behindLostRoute(facts, id) !== null);
  const unseen =
    survivors.length === 0 && isViewPartial(facts, null)
      ? ['Members']
      : missing.filter((id) => isViewPartial(facts, id));
  const [ids, why] =
    cutOff.length > 0
      ? [cutOff, 'a route between the NATS servers is lost']
      : [unseen, `only ${partOfServers(serversViewed)} could be asked, and routes may be lost`];
  const warning = `${listed(ids)} may be running and accepting writes: ${why}. First check their machines, or give every server in --nats.`;
  return { leader, warnings: ids.length === 0 ? [] : [warning] };
}

/** @throws QuorateError with `code` if a leader answers elsewhere */
export function refuseBesideLeader({ leader }: Elsewhere, code: 'quorum-present' | 'cluster-exists'): void {
  if (leader !== undefined) throw new QuorateError(code, leadsElsewhere(leader), fixRoutesInstead);
}

export function elsewhereFindings({ leader, warnings }: Elsewhere): readonly Finding[] {
  return warnings.map((sentence) => (leader === undefined ? warn : fail)('members-elsewhere', sentence, ''));
}
