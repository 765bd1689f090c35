/** Words the lost routes between NATS servers, and keeps the advice for dead controllers away from the members behind them. */

import { firstNames, inOrder } from '../../../util/words.js';
import type { ConfigurationView, NodeStatus } from '../../../wire/schemas/status.js';
import { type ClusterFacts, withoutSilent } from '../judge/members.js';
import { natsServersOf } from '../judge/nats-servers.js';
import { placeAmong, statusesOf } from '../judge/places.js';
import {
  endsAt,
  type LostRoute,
  lostRoutesAmong,
  otherMembersOf,
  type RouteEnd,
  serverOfMember,
  spareVotersOver,
} from '../judge/routes.js';
import { majoritiesOf } from '../judge/voters.js';
import type { Reason } from './reason.js';
import { howTo } from './remedies.js';

export const routeLostCode = 'nats-route-lost';
const routesNamedMax = 3;

export const lostRoutesOf = (facts: ClusterFacts): readonly LostRoute[] =>
  lostRoutesAmong(statusesOf(withoutSilent(facts)));

/** For example `no route between the NATS servers of n1 and n3`. */
export function lostRoutesInWords(lost: readonly LostRoute[], nameOf = ({ node }: RouteEnd): string => node): string {
  const pairs = lost.slice(0, routesNamedMax).map((route) => route.map(nameOf).join(' and '));
  return `no route between the NATS servers of ${firstNames(pairs, routesNamedMax, lost.length).join(', nor of ')}`;
}

export function routeRemedy(statuses: readonly NodeStatus[], ids: readonly string[]): string {
  const places = ids.map((id) => placeAmong(statuses, id)).filter((place) => place?.platform === 'systemd');
  return `Fix the network or firewall between the servers' cluster ports (6222 by default), and read their logs${howTo(places, 'log', 'nats')}. With all servers in --nats, \`quorate check nats\` tests the routes.`;
}

export const membersAt = (lost: readonly LostRoute[]): readonly string[] => [
  ...new Set(lost.flat().map(({ node }) => node)),
];

export function routeReasons(facts: ClusterFacts, level: Reason['level']): readonly Reason[] {
  const lost = lostRoutesOf(facts);
  if (lost.length === 0) return [];
  const servers = natsServersOf(facts);
  const named = new Set<string>();
  const withServerOnce = ({ node, server }: RouteEnd): string => {
    if (server === undefined || named.has(node)) return node;
    named.add(node);
    return `${node} (${servers.find(({ name }) => name === server)?.address ?? server})`;
  };
  const sentence = `There is ${lostRoutesInWords(lost, withServerOnce)}. These controllers run, but do not hear each other.`;
  return [
    { code: routeLostCode, level, sentence, remedy: routeRemedy(statusesOf(facts), membersAt(lost)), node: null },
  ];
}

/** The members that others hear, but that the observer misses through a server on which no member runs. */
function hiddenFromObserver(facts: ClusterFacts): readonly string[] {
  const statuses = statusesOf(withoutSilent(facts));
  const [own] = facts.connection.serversViewed ?? [];
  if (own === undefined || statuses.some(({ node }) => serverOfMember(statuses, node) === own)) return [];
  const heard = statuses.flatMap(({ peers = [] }) => peers.filter(({ heard, server }) => heard && server !== own));
  return [...new Set(heard.map(({ node }) => node))].filter((id) => !statuses.some(({ node }) => node === id));
}

/** Reports the lost routes of servers on which no member runs. The members all hear each other then, but clients do not. */
export function emptyServerRouteReasons(facts: ClusterFacts): readonly Reason[] {
  const statuses = statusesOf(withoutSilent(facts)).filter(({ state }) => state === 'member');
  const used = statuses.flatMap(({ members }) => members.map(({ id }) => serverOfMember(statuses, id)));
  return natsServersOf(facts).flatMap(({ name, address, state }): Reason[] => {
    const reporters = statuses.filter(({ natsServers }) =>
      natsServers?.some((each) => each.name === name && each.state === 'isolated'),
    );
    const ids = [
      ...reporters.map(({ node }) => node),
      ...(name === facts.connection.serversViewed?.[0] ? hiddenFromObserver(facts) : []),
    ];
    if (state !== 'up' || used.includes(name) || ids.length === 0) return [];
    const sentence = `NATS server ${address} has no route to the server of ${inOrder(ids)}, so its clients do not reach all controllers.`;
    return [{ code: routeLostCode, level: 'warn', sentence, remedy: routeRemedy(statuses, ids), node: null }];
  });
}

/**
 * Whether a lost route explains why a member is not heard.
 * - `runs`: the member is known to run behind one.
 * - `may-run`: its NATS server is isolated, so its silence says nothing.
 */
export function behindLostRoute(facts: ClusterFacts, id: string): 'runs' | 'may-run' | null {
  if (lostRoutesOf(facts).some((route) => endsAt(route, id)) || hiddenFromObserver(facts).includes(id)) return 'runs';
  if (withoutSilent(facts).nodes.has(id)) return null;
  const server = serverOfMember(statusesOf(facts), id);
  const isolated = natsServersOf(facts).filter(({ state }) => state === 'isolated');
  return isolated.some(({ name }) => server === undefined || name === server) ? 'may-run' : null;
}

/** Whether a lost route explains why the member `id` misses another. Routers on that server are then silent too. */
export function isRouteLostAt(facts: ClusterFacts, id: string): boolean {
  return (
    facts.nodes.get(id)?.status.peers?.some(({ node, heard }) => !heard && behindLostRoute(facts, node) !== null) ===
    true
  );
}

export const mayRunAdvice = (ids: readonly string[]): string =>
  `${inOrder(ids)} may be running behind a lost route, so fix that first. With all NATS servers in --nats, the status looks there too.`;

/**
 * The warning for a change after which enough voters remain, but none of them hears a majority. Null if lost routes are
 * not in the way.
 */
export function splitQuorumWarning(
  statuses: readonly NodeStatus[],
  remaining: readonly string[],
  voters: number,
): Pick<Reason, 'sentence' | 'remedy'> | null {
  const lost = lostRoutesAmong(statuses).filter((route) => route.every(({ node }) => remaining.includes(node)));
  if (lost.length === 0 || spareVotersOver(lost, remaining, voters) >= 0) return null;
  return {
    sentence: `writes would stop, because there is ${lostRoutesInWords(lost)}`,
    remedy: routeRemedy(statuses, membersAt(lost)),
  };
}

export const fixRoutesFirst = 'Fix the routes between the NATS servers. The cluster then continues by itself.';

/** The advice for voters that the quorum lacks. Those behind a lost route must be neither started nor given up. */
export function adviceForAbsent(facts: ClusterFacts, absent: readonly string[], usual: string): string {
  const behind = absent.filter((id) => behindLostRoute(facts, id) !== null);
  if (behind.length === 0) return usual;
  return behind.some((id) => behindLostRoute(facts, id) === 'runs') ? fixRoutesFirst : mayRunAdvice(behind);
}

/** Like `spareVoters`, but a majority counts only if one of its voters hears the others. */
export function spareOverRoutes(
  facts: ClusterFacts,
  configuration: ConfigurationView,
  isAble: (id: string) => boolean,
): number {
  const known = lostRoutesOf(facts);
  // While routes are lost, two voters of which neither has reported may not hear each other either.
  const unheard = known.length === 0 ? [] : configuration.voters.filter((id) => !withoutSilent(facts).nodes.has(id));
  const ends = unheard.map((node) => ({ node, server: undefined }));
  const lost = [...known, ...ends.flatMap((one, at) => ends.slice(at + 1).map((other) => [one, other] as const))];
  return Math.min(...majoritiesOf(configuration).map((ids) => spareVotersOver(lost, ids.filter(isAble), ids.length)));
}

/** The members and NATS servers that the member `id` has lost on other servers. Routers there may be about to move. */
export function lostElsewhere(facts: ClusterFacts, id: string): readonly string[] {
  const own = facts.nodes.get(id)?.status;
  if (own === undefined) return [];
  const statuses = statusesOf(facts);
  const { nodes } = withoutSilent(facts);
  const heardOn = [id, ...nodes.keys()].map((each) => serverOfMember(statuses, each));
  return [
    ...otherMembersOf(own).filter((each) => ![undefined, ...heardOn].includes(serverOfMember(statuses, each))),
    ...(own.natsServers ?? []).flatMap(({ address, state }) => (state === 'up' ? [] : address)),
  ];
}
