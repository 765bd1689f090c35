/** Words the lost routes between NATS servers, and keeps the advice for dead controllers away from the members behind them. */

import { inOrder } from '../../util/words.js';
import type { ConfigurationView, NodeStatus } from '../../wire/schemas/status.js';
import { type ClusterFacts, withoutSilent } from './members.js';
import { natsServersOf } from './nats-servers.js';
import { placeAmong, statusesOf } from './places.js';
import type { Reason } from './reason.js';
import { howTo } from './remedies.js';
import { endsAt, type LostRoute, lostRoutesAmong, type RouteEnd, serverOfMember, spareVotersOver } from './routes.js';
import { majoritiesOf } from './voters.js';

export const routeLostCode = 'nats-route-lost';
const routesNamedMax = 3;

export const lostRoutesOf = (facts: ClusterFacts): readonly LostRoute[] =>
  lostRoutesAmong(statusesOf(withoutSilent(facts)));

/** For example `no route between the NATS servers of n1 and n3`. */
export function lostRoutesInWords(lost: readonly LostRoute[], nameOf = ({ node }: RouteEnd): string => node): string {
  const pairs = lost.slice(0, routesNamedMax).map((route) => route.map(nameOf).join(' and '));
  const more = lost.length > pairs.length ? [`${lost.length - pairs.length} more`] : [];
  return `no route between the NATS servers of ${[...pairs, ...more].join(', nor of ')}`;
}

export function routeRemedy(statuses: readonly NodeStatus[], ids: readonly string[]): string {
  const places = ids.map((id) => placeAmong(statuses, id)).filter((place) => place?.platform === 'systemd');
  return `Fix the network or firewall between the servers' cluster ports (6222 by default), and read their logs${howTo(places, 'log', 'nats')}. \`quorate check nats\` tests the routes.`;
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

/**
 * Whether a lost route explains why a member is not heard.
 * - `runs`: the member is known to run behind one.
 * - `may-run`: its NATS server is isolated, so its silence says nothing.
 */
export function behindLostRoute(facts: ClusterFacts, id: string): 'runs' | 'may-run' | null {
  if (lostRoutesOf(facts).some((route) => endsAt(route, id))) return 'runs';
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
  const lost = lostRoutesOf(facts);
  return Math.min(...majoritiesOf(configuration).map((ids) => spareVotersOver(lost, ids.filter(isAble), ids.length)));
}
