/** Decides whether hosts may go back, and whether the cluster can bear their restarts. All functions are pure. */

import { hostsOfMembers } from '../../../messaging/rules/health/judge/places.js';
import { majority, spareVoters } from '../../../messaging/rules/health/judge/voters.js';
import { fail, ok, warn } from '../../../messaging/rules/operations/finding.js';
import { shellOperands } from '../../../messaging/util/shell-word.js';
import { inOrder } from '../../../messaging/util/words.js';
import { isDrivenByDeploy, isHostReservation } from '../../../messaging/wire/identifiers.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { type HostsPlan, withKnownHosts } from '../../auth/folder/plan-file.js';
import { downtimeAdvice, quorumFinding, unknownFinding, withAcceptedDowntime } from '../plan/quorum-check.js';
import type { Previous } from '../remote/remote-host.js';
import type { Members } from './restart.js';

export interface RollbackFacts extends Previous {
  readonly id: string;
  readonly isPending: boolean;
}

/** What NATS and the hosts have shown of the cluster. */
export interface Observed extends Members {
  readonly statuses: ReadonlyMap<string, NodeStatus>;
  /** All hosts of the plan, which count as the voters if no controller reports its configuration. */
  readonly planned: readonly string[];
  /** The controllers whose host reports that they do not run. */
  readonly stopped: readonly string[];
  /** The controllers whose host has reached NATS, and has asked for all statuses. */
  readonly asked: readonly string[];
}

export const goesBack = ({ isPending, isKept }: RollbackFacts): boolean => isPending || isKept;

/** Decides whether the `hosts` may go back. Nothing is known of those that are `leftOut`. */
export function rollbackFinding(hosts: readonly RollbackFacts[], leftOut: readonly string[]): Finding {
  const check = 'can-roll-back';
  const known = hosts.flatMap(({ needs }) => (needs === 'unknown' ? [] : needs));
  const needs = Math.max(0, ...known);
  const unable = hosts.find((host) => goesBack(host) && host.protocol.max < needs);
  if (unable !== undefined)
    return fail(
      check,
      `version ${unable.version} on ${unable.id} cannot read the data, which uses features of protocol version ${needs}`,
      'To return to that version, create a new cluster from an earlier snapshot; see docs/guides/upgrades.md.',
    );
  // Without a host that holds the gates, one may rise at any moment, or be in a log that is not applied yet.
  if (!hosts.some(({ isPending }) => isPending))
    return leftOut.length > 0
      ? fail(
          check,
          `no host can be rolled back while ${inOrder(leftOut)} ${leftOut.length === 1 ? 'is' : 'are'} left out`,
          'Follow the advice above for the hosts that are left out, and run the same command again.',
        )
      : fail(
          check,
          'no host has an upgrade that can be rolled back: it is final, was rolled back already, or has switched no host',
          'To install an older version, give its package to `quorate deploy upgrade`, which checks that it can read the data.',
        );
  const broken = hosts.find((host) => goesBack(host) && host.problem !== '');
  if (broken !== undefined)
    return fail(
      check,
      `${broken.id} would not start with version ${broken.version}: ${broken.problem}`,
      'Correct that file on the host, and run the same command again.',
    );
  return known.length > 0
    ? ok(check, 'the upgrade is not final')
    : warn(
        check,
        'the upgrade is not final, but the data could not be read on any host',
        'Run `quorate doctor` there.',
      );
}

/** Whether writes may depend on the controller. It is `idle` only with evidence, because a silent one may still vote. */
export function voteOf(id: string, seen: Observed): 'voting' | 'idle' | 'unknown' {
  if (seen.takesWrites) return seen.healthy.includes(id) ? 'voting' : 'idle';
  const followed = [...seen.statuses.values()].flatMap(({ raft }) => (raft?.hasQuorum === true && raft.leader) || []);
  const mayCommit = (voter: string): boolean => {
    const status = seen.statuses.get(voter);
    if (status !== undefined) return status.raft?.hasQuorum === true && !seen.statuses.has(status.raft.leader ?? '');
    // A controller hangs if it answers neither on its own host nor on a majority of the hosts, and nobody follows it.
    const hangs = seen.asked.includes(voter) && seen.asked.length >= majority(seen.planned.length);
    return !seen.stopped.includes(voter) && (!hangs || followed.includes(voter));
  };
  const configuration = seen.configuration ?? { voters: seen.planned, votersOutgoing: [] };
  return mayCommit(id) && spareVoters(configuration, mayCommit) >= 0 ? 'unknown' : 'idle';
}

/** Judges the restart of `id`. Hosts in `due` that are down go back before it, so they count as healthy. */
export function restartFinding(id: string, due: readonly string[], seen: Observed, acceptsDowntime: boolean): Finding {
  const servers = seen.planned.filter(
    (host) => !seen.withoutNats.includes(host) || (host !== id && due.includes(host)),
  );
  const stopsLastServer = seen.takesWrites && servers.length === 1 && servers[0] === id;
  const findings = {
    idle: () => ok('quorum-without-it', `no write depends on ${id}`),
    unknown: () => unknownFinding(`neither NATS nor the hosts show whether ${id} votes`),
    voting: () =>
      busyFinding(seen) ??
      quorumFinding(id, seen.configuration, [...seen.healthy, ...due], [...seen.statuses.values()], stopsLastServer),
  };
  return withAcceptedDowntime(findings[stopsLastServer ? 'voting' : voteOf(id, seen)](), acceptsDowntime);
}

/** The reservation of an interrupted upgrade is no obstacle, because the rollback ends it. */
function busyFinding({ statuses, leader = '' }: Observed): Finding | undefined {
  const id = statuses.get(leader)?.operation ?? null;
  if (id === null || (isDrivenByDeploy({ id }) && !isHostReservation(id))) return undefined;
  const remedy = `Wait for it, or end it with \`quorate operations cancel ${shellOperands(id)}\`. ${downtimeAdvice}`;
  return fail('no-operation-running', `the operation ${id} is running`, remedy);
}

export function areServing(ids: readonly string[], { takesWrites, healthy, withoutNats }: Members): boolean {
  return takesWrites && ids.every((id) => healthy.includes(id) && !withoutNats.includes(id));
}

/** Leaves out every host that is no member, because a member may have its address now. */
export function planOfMembers(plan: HostsPlan, status: Pick<NodeStatus, 'host' | 'addresses' | 'members'>): HostsPlan {
  if (status.members.length === 0) return plan;
  const members = hostsOfMembers(status);
  return withKnownHosts(plan, { entries: [], members, isRevoked: (id) => !members.has(id) });
}
