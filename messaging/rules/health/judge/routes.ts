/**
 * Finds lost routes between NATS servers from the members' reports of whom they hear. NATS forwards a message over one
 * route only, so two members can each hear a third and not each other. A missing report proves nothing. Pure.
 */

import { byText } from '../../../util/words.js';
import type { NodeStatus } from '../../../wire/schemas/status.js';
import { lastingMs } from './limits.js';
import { majority } from './voters.js';

export interface RouteEnd {
  readonly node: string;
  /** The name of its NATS server, if that is known. */
  readonly server: string | undefined;
}

/** Two members that run, and of which at least one does not hear the other. They are sorted by id. */
export type LostRoute = readonly [RouteEnd, RouteEnd];

export function otherMembersOf({ node, raft }: Pick<NodeStatus, 'node' | 'raft'>): readonly string[] {
  const { voters = [], votersOutgoing = [], learners = [] } = raft?.configuration ?? {};
  return [...new Set([...voters, ...votersOutgoing, ...learners])].filter((id) => id !== node);
}

/** Undefined if the status does not say. */
export function hears({ peers }: Pick<NodeStatus, 'peers'>, id: string): boolean | undefined {
  return peers?.find(({ node }) => node === id)?.heard;
}

/** The NATS server of a member, by its own status, or else by the last one that another member has heard. */
export function serverOfMember(statuses: readonly NodeStatus[], id: string): string | undefined {
  const own = statuses.find(({ node }) => node === id)?.nats;
  const reports = statuses.flatMap(({ peers = [] }) => peers.filter(({ node, server }) => node === id && server));
  return own?.name || own?.server || (reports.find(({ heard }) => heard) ?? reports[0])?.server;
}

/** A leader hears the member's statuses, but neither its messages nor the reader's request have reached that member. */
function isOneWay(leader: NodeStatus, id: string, answered: readonly NodeStatus[]): boolean {
  const silentMs = leader.raft?.progress.find((each) => each.id === id)?.lastContactMs ?? 0;
  return silentMs >= lastingMs && !answered.some(({ node }) => node === id);
}

/** @param statuses only recent ones */
export function lostRoutesAmong(statuses: readonly NodeStatus[]): readonly LostRoute[] {
  const found = new Map<string, LostRoute>();
  for (const own of statuses) {
    const members = statuses.filter(({ clusterId }) => clusterId === own.clusterId);
    for (const { node, heard } of own.peers ?? []) {
      // A member that has just returned is still missed for a moment, so it must have been running for as long.
      const provesRunning = (each: NodeStatus) =>
        each.node === node ? hears(each, own.node) !== undefined : hears(each, node);
      if (!(heard ? isOneWay(own, node, statuses) : members.some(provesRunning))) continue;
      const [first = '', second = ''] = [own.node, node].sort(byText);
      const endOf = (id: string): RouteEnd => ({ node: id, server: serverOfMember(members, id) });
      const route = [endOf(first), endOf(second)] as const;
      if (route[0].server !== route[1].server) found.set(`${first} ${second}`, route);
    }
  }
  return [...found].sort(([one], [other]) => byText(one, other)).map(([, route]) => route);
}

export const endsAt = (route: LostRoute, id: string): boolean => route.some(({ node }) => node === id);

/**
 * How many of the `able` voters may fail while some voter still reaches a majority; negative if none does now.
 *
 * Of three voters, a and c do not hear each other. Without b, neither has a majority, so the result is 0. Of five, the same
 * two do not hear each other. Any three include a voter that hears the other two, so the result is still 2.
 */
export function spareVotersOver(lost: readonly LostRoute[], able: readonly string[], voters: number): number {
  const needed = majority(voters);
  const reach = (id: string, among: readonly string[]): number =>
    among.filter((other) => other === id || !lost.some((route) => endsAt(route, id) && endsAt(route, other))).length;
  /** Tries every set of failures once, by letting only the voters from the place `from` on fail. */
  const spareAmong = (running: readonly string[], from: number): number => {
    if (!running.some((id) => reach(id, running) >= needed)) return -1;
    const further = running.slice(from).map((_, at) => spareAmong(running.toSpliced(from + at, 1), from + at));
    return 1 + Math.min(...further);
  };
  return lost.length === 0 ? able.length - needed : spareAmong(able, 0);
}

/**
 * How many more voters `candidate` hears than `leader`. Whatever is unknown counts in favour of the leader, so that
 * leadership moves only on lasting evidence, and never back.
 */
export function extraVotersHeard(candidate: NodeStatus, leader: NodeStatus): number {
  const voters = leader.raft?.configuration.voters ?? [];
  const surely = voters.filter((id) => id === candidate.node || hears(candidate, id) === true);
  return Math.max(0, surely.length - voters.filter((id) => hears(leader, id) !== false).length);
}

/** Whether the member is known to hear too few voters to win an election. */
export function lacksMajority(status: NodeStatus): boolean {
  const voters = status.raft?.configuration.voters ?? [];
  const unheard = voters.filter((id) => hears(status, id) === false);
  return unheard.length > 0 && voters.length - unheard.length < majority(voters.length);
}

/**
 * Whether some voter can win an election: a majority must hear it, and have no newer log. A voter that only the others hear
 * may have any log.
 */
export function canElect(statuses: readonly NodeStatus[], voters: readonly string[]): boolean {
  const lost = lostRoutesAmong(statuses);
  const logOf = (id: string) => statuses.find(({ node }) => node === id)?.raft;
  const running = voters.filter((id) => logOf(id) != null || statuses.some((each) => hears(each, id)));
  const votesFor = (candidate: string, voter: string): boolean => {
    const [offered, own] = [candidate, voter].map(logOf);
    if (voter !== candidate && lost.some((route) => endsAt(route, candidate) && endsAt(route, voter))) return false;
    return !offered || !own || (offered.lastTerm - own.lastTerm || offered.lastIndex - own.lastIndex) >= 0;
  };
  return running.some(
    (candidate) => running.filter((voter) => votesFor(candidate, voter)).length >= majority(voters.length),
  );
}
