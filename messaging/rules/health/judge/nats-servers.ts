/** Combines what the controllers report about the NATS servers: which are missing, and how many more may fail. */

import { isLoopback } from '../../../nats/credentials/security.js';
import { limitRemedies, maxPayloadNeededBytes, payloadProblem } from '../../../nats/needs.js';
import { byText } from '../../../util/words.js';
import type { NatsServerStatus, Place } from '../../../wire/schemas/hosts.js';
import { ifNodeIsOff, isPod } from '../word/pods.js';
import type { Reason } from '../word/reason.js';
import { howTo, moveTemplate, renewalRemedy } from '../word/remedies.js';
import { type ClusterFacts, configurationOf, withoutSilent } from './members.js';
import { placeOfServer, statusesOf } from './places.js';
import { spareVoters } from './voters.js';

const isUp = ({ state }: NatsServerStatus): boolean => state === 'up';

/** The reports of the controllers that serve. The settings of a blank or removed controller do not concern the cluster. */
export function serverReportsOf(facts: ClusterFacts): readonly (NatsServerStatus & { readonly key: string })[] {
  return statusesOf(withoutSilent(facts))
    .filter(({ state }) => state === 'member' || state === 'standalone')
    .flatMap(({ natsServers = [], host }) =>
      // A loopback address leads to a different server on each machine.
      natsServers.map((each) => ({
        ...each,
        key: isLoopback(each.address) ? `${each.address} ${host?.name}` : each.address,
      })),
    );
}

/** Lists each server once, even if it has several addresses. A server is up if any controller can use it. */
export function natsServersOf(facts: ClusterFacts): readonly NatsServerStatus[] {
  const reports = serverReportsOf(facts).toSorted(
    (a, b) => Number(isUp(b)) - Number(isUp(a)) || Number(a.discovered ?? false) - Number(b.discovered ?? false),
  );
  const servers: typeof reports = [];
  // A balancer shows each controller another server, so a report that is left out must not hide that server's own address.
  for (const report of reports)
    if (!servers.some(({ key, name }) => key === report.key || (name !== undefined && name === report.name)))
      servers.push(report);
  return servers.sort((a, b) => byText(a.address, b.address));
}

/** How many servers are known to be up, and how many there are. An address that may lead to several leaves that unknown. */
export function countNatsServers(facts: ClusterFacts): { readonly up: number; readonly all: number | 'unknown' } {
  const servers = natsServersOf(facts);
  const up = servers.filter(isUp).length;
  const inUse = new Set(
    statusesOf(withoutSilent(facts)).flatMap(({ state, nats }) =>
      state === 'member' && nats !== undefined ? [nats.name || nats.server, ...(nats.raftServers ?? [])] : [],
    ),
  ).size;
  const byAddress = Map.groupBy(serverReportsOf(facts).filter(isUp), ({ key }) => key);
  const hasBalancer = [...byAddress.values()].some((reports) => new Set(reports.map(({ name }) => name)).size > 1);
  const mayHideOthers =
    servers.some(({ cluster }) => cluster !== undefined) &&
    (servers.length === 1 || inUse > servers.length || hasBalancer);
  return mayHideOthers ? { up: Math.max(up, inUse), all: 'unknown' } : { up, all: servers.length };
}

/**
 * How many more NATS servers may fail. Null if no controller reports them. They are `uncounted` if only one is visible,
 * and it either runs on the machine of a development cluster, or hides its peers, as behind a load balancer.
 */
export function spareNatsServers(facts: ClusterFacts): number | 'uncounted' | null {
  const servers = natsServersOf(facts);
  const [first] = servers;
  if (first === undefined) return null;
  if (servers.length === 1 && isUp(first) && (isLoopback(first.address) || first.cluster !== undefined))
    return 'uncounted';
  return Math.max(0, servers.filter(isUp).length - 1);
}

/** @param isIsolated chooses between the servers that lack their routes, and those with any other problem */
export function missingServerReasons(facts: ClusterFacts, isIsolated: boolean): readonly Reason[] {
  const servers = natsServersOf(facts);
  const up = servers.filter(isUp).length;
  const configuration = configurationOf(facts)?.configuration;
  const areEnough = up > (configuration === undefined ? 0 : spareVoters(configuration, () => true));
  return servers
    .filter((server) => !isUp(server) && (server.state === 'isolated') === isIsolated)
    .map((server) => {
      const { problem, remedy } = serverProblemOf(server, placeOfServer(facts, server.address));
      return {
        code: 'nats-server-missing',
        // A server that no setting names may have been removed on purpose.
        level: server.discovered === true && areEnough && !isIsolated ? 'info' : 'warn',
        sentence: `${problem}; ${up} of ${servers.length} ${up === 1 ? 'is' : 'are'} usable.`,
        remedy,
        node: null,
      };
    });
}

/** A server tells only new connections that its limit was lowered, so the controllers may have raised no alarm yet. */
export function payloadReasons(facts: ClusterFacts): readonly Reason[] {
  const code = 'nats-max-payload';
  const ofControllers = Math.min(...serverReportsOf(facts).map((each) => each.maxPayloadBytes ?? Infinity));
  const own = facts.connection.maxPayloadBytes ?? Infinity;
  const isSaid = statusesOf(facts).some(({ alarms }) => alarms.some((alarm) => alarm.code === code));
  if (Math.min(ofControllers, own) >= maxPayloadNeededBytes || isSaid) return [];
  const reason = { code, level: 'bad', node: null } as const;
  if (ofControllers < maxPayloadNeededBytes)
    return [{ ...reason, sentence: `${payloadProblem(ofControllers)}.`, remedy: limitRemedies.payload }];
  return [
    {
      ...reason,
      sentence: `This command's own connection carries messages of up to ${own} bytes, so its larger requests fail. No controller reports such a limit.`,
      remedy: `Give a controller's NATS server in --nats, or set max_payload of the present one to at least ${maxPayloadNeededBytes}.`,
    },
  ];
}

/** Describes a server that is not up. */
export function serverProblemOf(
  { address, state, discovered, full, misnamed }: NatsServerStatus,
  place: Place,
): { readonly problem: string; readonly remedy: string } {
  const server = `NATS server ${address}`;
  if (full === true) return { problem: `${server} is at its limit of connections`, remedy: limitRemedies.connections };
  if (misnamed === true && place.platform === 'systemd')
    return {
      problem: `${server} has the certificate of another address`,
      remedy: `If hosts have moved: \`${moveTemplate}\`.`,
    };
  if (state === 'untrusted')
    return { problem: `${server} has no valid certificate`, remedy: renewalRemedy(place.platform, 'certificate') };
  if (state === 'isolated')
    return {
      problem: `${server} has no route to the others`,
      remedy: `Check the network between the servers, and read its log${howTo([place], 'log', 'nats')}.`,
    };
  const ifRemoved =
    discovered === true
      ? ' If it was removed on purpose, the controllers forget it after a day, or when they restart.'
      : ' If it was removed on purpose, take it out of --nats on each controller.';
  return {
    problem: `${server} does not answer`,
    remedy: `Start it${howTo([place], 'start', 'nats')}, or fix its network.${place.platform === undefined ? ifRemoved : ''}${isPod(place) ? ` ${ifNodeIsOff(place)}` : ''}`,
  };
}
