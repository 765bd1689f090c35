/**
 * Evaluates the gathered facts against the needs of a deployment, and returns findings in the same form as all other
 * checks. This module is pure.
 */

import { earlyClockRemedy } from '../../../messaging/nats/credentials/certificates.js';
import {
  connectionsPerController,
  maxPayloadNeededBytes,
  natsRoundTripFailMs,
  natsRoundTripWarnMs,
} from '../../../messaging/nats/needs.js';
import { openServerRemedy, openServerText, untestedServerText } from '../../../messaging/nats/probes/open-server.js';
import type { ServerProbe } from '../../../messaging/nats/probes/server-probe.js';
import { afterProxyNote } from '../../../messaging/nats/proxy/note.js';
import { dateOf } from '../../../messaging/rules/health/judge/certificates.js';
import { certificateWarnDays } from '../../../messaging/rules/health/judge/limits.js';
import { fail, ok, warn } from '../../../messaging/rules/operations/finding.js';
import { serverVersionFindings } from '../../../messaging/rules/operations/server-versions.js';
import { dayMs } from '../../../messaging/util/time-units.js';
import { someNames } from '../../../messaging/util/words.js';
import { deployPrefix } from '../../../messaging/wire/deploy-verbs.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import { formatBytes, listed, plural } from '../../presentation/format.js';
import type { NatsFacts, ServerFacts } from './facts.js';
import { needsOf } from './limits.js';

export const certificateFailDays = 3;
const deniedShownMax = 5;

export function judgeNats(facts: NatsFacts): readonly Finding[] {
  const { servers } = facts;
  return [
    ...servers.map(connectionFinding),
    ...versionFindings(servers),
    countFinding(facts),
    ...routeFindings(facts),
    ...servers.flatMap(payloadFinding),
    ...servers.flatMap((server) => limitFindings(server, facts)),
    ...servers.flatMap((server) => permissionFinding(server, facts)),
    ...twinFindings(facts),
    ...(facts.isUnanswered ? [unanswered] : []),
    ...streamFindings(servers),
    ...servers.flatMap((server) => roundTripFinding(server, facts)),
    ...servers.flatMap(loginFinding),
    ...servers.flatMap((server) => tlsFinding(server, facts)),
    ...certificateFindings(facts),
  ];
}

const heard = (servers: readonly ServerFacts[]): readonly { readonly url: string; readonly probe: ServerProbe }[] =>
  servers.flatMap(({ url, probe }) => (probe.ok ? [{ url, probe: probe.value }] : []));

/** Several addresses may lead to one server, and one address to several. A silent address counts as a server. */
export function serverCount({ servers, serversReached = 0 }: NatsFacts): number {
  const ids = new Set(heard(servers).map(({ probe }) => probe.info.server_id));
  return Math.max(ids.size, serversReached) + servers.filter(({ probe }) => !probe.ok).length;
}

const unanswered = warn(
  'nats-answers',
  'a request to the leader got no answer, so a write may be carried out without one',
  "If this account imports Quorate's subjects, let the controllers' keys publish on `_R_.>`. Otherwise see `quorate status`.",
);

function connectionFinding({ url, probe, connection }: ServerFacts): Finding {
  const check = 'nats-connection';
  if (!probe.ok)
    return fail(
      check,
      `${url} does not answer: ${probe.reason}`,
      probe.remedy ?? 'Check the address, the server, and the network and firewalls on the way.',
    );
  const { version, server_name: name, server_id: id } = probe.value.info;
  // A server without a configured name uses its id as its name.
  const server = `nats-server ${version}${name === '' || name === id ? '' : ` (${name})`}`;
  if (connection?.ok === false && connection.isTimeout === true)
    return fail(
      check,
      `${url}, ${server}, answers, but the login did not finish in time`,
      'On a slow link, give a longer --timeout.',
    );
  if (connection?.ok === false)
    return fail(check, `${url}, ${server}, refuses the connection: ${connection.reason}`, connection.remedy);
  const { proxy } = probe.value;
  if (proxy?.type === 'failed')
    return warn(
      check,
      afterProxyNote(proxy, `${url} accepts the connection: ${server}`),
      `${proxy.remedy} If this server needs no proxy, add its host to NO_PROXY.`,
    );
  return ok(check, `${url} accepts the connection${proxy === undefined ? '' : ` ${proxy.sentence}`}: ${server}`);
}

function versionFindings(servers: readonly ServerFacts[]): readonly Finding[] {
  const check = 'nats-version';
  const all = heard(servers);
  const oldFindings = servers.flatMap(({ url, probe, isLeafPortOpen = false }) =>
    probe.ok ? serverVersionFindings(url, probe.value.info.version, isLeafPortOpen) : [],
  );
  const versions = [...new Set(all.map(({ probe }) => probe.info.version))];
  if (versions.length > 1)
    return [
      ...oldFindings,
      warn(check, `the servers run different versions: ${listed(versions)}`, 'Finish the upgrade of the NATS servers.'),
    ];
  return oldFindings.length > 0 || versions.length === 0
    ? oldFindings
    : [ok(check, `nats-server ${versions[0]} on ${plural(all.length, 'server')}`)];
}

function countFinding(facts: NatsFacts): Finding {
  const { servers, serversReached = 0 } = facts;
  const check = 'nats-servers';
  const given = serverCount(facts);
  if (serversReached > servers.length) return ok(check, `${serversReached} servers answer behind the given addresses`);
  const known = new Set(heard(servers).flatMap(({ probe }) => probe.info.connect_urls));
  if (given === 1 && known.size < 2 && heard(servers).some(({ probe }) => probe.info.cluster !== ''))
    return warn(
      check,
      'only one NATS server of a cluster is visible: it has lost its routes, hides its peers, or has none',
      'Name all servers with --nats, so that their routes are tested.',
    );
  if (given === 1 && known.size < 2)
    return warn(
      check,
      'there is only one NATS server: if it fails, Quorate stops',
      'Run three as a NATS cluster, and name all of them with --nats.',
    );
  if (given === 1)
    return warn(
      check,
      `only one server is given, but its NATS cluster has ${known.size} addresses`,
      `Name one address of each server, so that clients can connect while one is down: ${[...known].join(', ')}.`,
    );
  return ok(check, `${given} servers are given`);
}

function routeFindings({ servers, serversReached = 0, routes }: NatsFacts): readonly Finding[] {
  const check = 'nats-routes';
  const all = heard(servers);
  if (all.length < 2 && (serversReached < 2 || routes === null)) return [];
  const ids = new Set(all.map(({ probe }) => probe.info.server_id));
  if (ids.size < all.length && serversReached <= all.length)
    return [warn(check, 'two of the addresses lead to the same server', 'Name each server once.')];
  if (routes === null) return [gossipFinding(all)];
  const broken = routes.filter(({ ms }) => ms === null);
  const slowest = Math.max(...routes.map(({ ms }) => ms ?? 0));
  if (broken.length === 0)
    return [ok(check, `messages pass between all servers, in ${slowest.toFixed(1)} ms at most (tested)`)];
  return broken.map(({ from, to }) =>
    fail(
      check,
      `messages sent to ${from} do not arrive at ${to}`,
      'Put both into one NATS cluster: check `cluster { routes }` of their configurations, the network between their cluster ports, and the account of the user on each.',
    ),
  );
}

/**
 * Infers the routes from the peers that each server advertises, if they cannot be tested. Servers know of each other
 * only if there is a route between them.
 */
function gossipFinding(all: readonly { readonly url: string; readonly probe: ServerProbe }[]): Finding {
  const check = 'nats-routes';
  const addresses = new Set(all.flatMap(({ probe }) => probe.info.connect_urls));
  const alone = all.filter(({ probe }) => new Set(probe.info.connect_urls).size < Math.max(addresses.size, all.length));
  return alone.length === 0
    ? ok(check, 'each server knows the others (not tested: the credentials do not allow it)')
    : warn(
        check,
        `${listed(alone.map(({ url }) => url))} ${alone.length === 1 ? 'knows' : 'know'} fewer servers than were given`,
        'Put all into one NATS cluster: check `cluster { routes }` of their configurations.',
      );
}

function streamFindings(servers: readonly ServerFacts[]): readonly Finding[] {
  const streams = new Set(servers.flatMap(({ connection }) => (connection?.ok ? (connection.streams ?? []) : [])));
  return [...streams].map((stream) =>
    warn(
      'nats-streams',
      `the JetStream stream ${stream} records Quorate's requests: NATS cannot report an absent controller, which can block a bootstrap`,
      'Limit the subjects of the stream to quorate.*.events.>, or give Quorate its own NATS account.',
    ),
  );
}

function payloadFinding({ url, probe, connection }: ServerFacts): readonly Finding[] {
  if (!probe.ok) return [];
  const ofServer = probe.value.info.max_payload;
  const bytes = Math.min(ofServer, connection?.ok === true ? connection.limits.payloadBytes : ofServer);
  const whose = bytes < ofServer ? 'the payload limit of the NATS account and user' : 'max_payload of that server';
  const said = `${url} accepts messages of up to ${formatBytes(bytes)}`;
  return [
    bytes < maxPayloadNeededBytes
      ? fail(
          'nats-max-payload',
          `${said}; ${formatBytes(maxPayloadNeededBytes)} are needed`,
          `Set ${whose} to at least ${maxPayloadNeededBytes} bytes (the default is 1 MiB).`,
        )
      : ok('nats-max-payload', said),
  ];
}

function limitFindings({ url, connection }: ServerFacts, { role }: NatsFacts): readonly Finding[] {
  if (connection === null || !connection.ok) return [];
  const check = 'nats-limits';
  const { subscriptions, connections } = connection.limits;
  const needs = needsOf(role);
  const findings: Finding[] = [];
  if (subscriptions < needs.subscriptions)
    findings.push(
      fail(
        check,
        `${url} allows ${plural(subscriptions, 'subscription')} per connection; ${needs.who} needs ${needs.subscriptions}`,
        `Raise the limit of subscriptions of the NATS server, account and user to at least ${needs.subscriptions}.`,
      ),
    );
  const room = `${url} has room for only ${plural(connections, 'more connection')}`;
  const raise = `Raise the limit of connections of the NATS server and account. Allow ${connectionsPerController + 1} for each controller, and 1 for each router and operator.`;
  if (connections < needs.connections)
    findings.push(fail(check, `${room}; ${needs.who} needs ${needs.connections}`, raise));
  else if (connections < needs.connectionsWished)
    findings.push(warn(check, `${room}; three controllers and an operator need ${needs.connectionsWished}`, raise));
  const enough = `${url} allows ${plural(subscriptions, 'subscription')} and ${plural(connections, 'more connection')} (tested)`;
  return findings.length > 0 ? findings : [ok(check, enough)];
}

function permissionFinding({ url, connection }: ServerFacts, { role, name }: NatsFacts): readonly Finding[] {
  if (connection === null || !connection.ok) return [];
  const { denied, notTried } = connection;
  const but =
    notTried.length === 0
      ? ''
      : `, except ${listed(notTried)}, where a real controller or router would receive the message`;
  const shown = someNames(denied, deniedShownMax, { and: ', and ' });
  return [
    denied.length === 0
      ? ok('nats-permissions', `${url} allows what ${role} ${name} needs (tested${but})`)
      : fail(
          'nats-permissions',
          `${url} denied permissions that ${role} ${name} needs: ${shown}`,
          `If the credentials are not those of ${role} ${name}, name their owner with --role and --id. Otherwise grant the NATS user these subjects; docs/reference/protocol.md lists all that each role needs.`,
        ),
  ];
}

function twinFindings({ servers, name }: NatsFacts): readonly Finding[] {
  const found = servers.flatMap(({ connection }) => (connection?.ok ? (connection.openTwins ?? []) : []));
  const all = (key: 'verbs' | 'writes' | 'detours') => [...new Set(found.flatMap((each) => each[key]))];
  const [verbs, writes, detours] = [all('verbs'), all('writes'), all('detours')];
  const user = `the NATS user ${found[0]?.user ?? `of ${name}`}`;
  const ofPrefix = warn(
    'nats-denials',
    `${user} is denied ${listed(verbs)}, but may send the same requests with the prefix \`${deployPrefix}\``,
    `Also deny this user to publish on ${found[0]?.rule}, or list only the subjects that it is allowed.`,
  );
  const ofDetours = warn(
    'nats-denials',
    `${user} is denied ${listed(writes)}, but can make the same writes with ${listed(detours)}`,
    'Deny these verbs too, if the user needs no undo and no staged rollout.',
  );
  return [...(verbs.length > 0 ? [ofPrefix] : []), ...(writes.length > 0 && detours.length > 0 ? [ofDetours] : [])];
}

function roundTripFinding({ url, connection }: ServerFacts, { role }: NatsFacts): readonly Finding[] {
  if (connection === null || !connection.ok) return [];
  const said = `a round trip to ${url} takes ${connection.roundTripMs.toFixed(1)} ms`;
  // A router takes no part in elections or commits, and adapts its timeouts to its link.
  if (role === 'router') return [ok('nats-round-trip', said)];
  const remedy = 'Use a closer NATS server, or raise --election-timeout on all controllers.';
  if (connection.roundTripMs > natsRoundTripFailMs)
    return [fail('nats-round-trip', `${said}: too long for the default election timeout`, remedy)];
  if (connection.roundTripMs > natsRoundTripWarnMs)
    return [warn('nats-round-trip', `${said}: this slows down every commit`, remedy)];
  return [ok('nats-round-trip', said)];
}

function loginFinding({ url, connection }: ServerFacts): readonly Finding[] {
  if (!connection?.ok || !connection.isOpen) return [];
  return connection.isOpen === 'unknown'
    ? [fail('nats-login', untestedServerText(url), 'Check the limits of connections, and `no_auth_user`.')]
    : [fail('nats-login', openServerText(url), openServerRemedy)];
}

function tlsFinding({ url, probe, isLoopback }: ServerFacts, { now }: NatsFacts): readonly Finding[] {
  if (!probe.ok) return [];
  const { tls } = probe.value;
  if (tls === null)
    return isLoopback
      ? [ok('nats-tls', `${url} has no TLS, on loopback`)]
      : [
          warn(
            'nats-tls',
            `${url} has no TLS: others on the network can read and change messages`,
            'Give the server a certificate (`tls { ... }` in its configuration), and give the clients --tls-ca.',
          ),
        ];
  return [
    tls.problem === null
      ? ok('nats-tls', `${url} has TLS, and its certificate is trusted`)
      : fail(
          'nats-tls',
          `the certificate of ${url} is not trusted: ${tls.problem}`,
          tls.problem === 'CERT_NOT_YET_VALID'
            ? earlyClockRemedy(now)
            : 'Give the certificate of its authority with --tls-ca, and check that the certificate is for this host name.',
        ),
  ];
}

function certificateFindings({ servers, ownCertificates, authorities = [], now }: NatsFacts): readonly Finding[] {
  const check = 'nats-certificates';
  const ofServers = heard(servers).flatMap(({ url, probe }) =>
    // An expired authority in a chain that is trusted was not needed.
    (probe.tls?.certificates ?? [])
      .filter(({ expiresAt }, at) => at === 0 || expiresAt > now || probe.tls?.problem !== null)
      .map(({ subject, expiresAt }) => ({ subject: `${subject} (of ${url})`, expiresAt })),
  );
  // An authority matters only if a server's chain has it.
  const needed = authorities.filter(({ expiresAt }) => ofServers.some((each) => each.expiresAt === expiresAt));
  const all = [...ownCertificates, ...needed, ...ofServers];
  const [first] = all.toSorted((one, other) => one.expiresAt - other.expiresAt);
  if (first === undefined) return [];
  const due = all.filter(({ expiresAt }) => expiresAt - now < certificateWarnDays * dayMs);
  if (due.length === 0)
    return [
      ok(
        check,
        `nothing expires before ${dateOf(first.expiresAt)}: ${plural(daysUntil(first.expiresAt, now), 'day')} (${first.subject})`,
      ),
    ];
  return due.map(({ subject, expiresAt }) => {
    const days = daysUntil(expiresAt, now);
    const said =
      days < 0
        ? `${subject} expired on ${dateOf(expiresAt)}`
        : `${subject} expires in ${plural(days, 'day')}, on ${dateOf(expiresAt)}`;
    const judge = days < certificateFailDays ? fail : warn;
    return judge(check, said, 'Renew it, and reload the server or client.');
  });
}

const daysUntil = (at: number, now: number): number => Math.floor((at - now) / dayMs);
