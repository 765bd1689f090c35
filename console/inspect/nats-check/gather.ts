/**
 * Tests each NATS server: its INFO line, login, permissions, round-trip time, and whether messages reach the other
 * servers.
 */

import { setImmediate as nextTurn } from 'node:timers/promises';
import * as z from 'zod';
import { createApiClient } from '../../../messaging/clients/api/client.js';
import { readTextFile } from '../../../messaging/files/text-file.js';
import {
  type ConnectionOptions,
  type NatsConnection,
  NatsEvents,
  openConnection,
  trialsBeside,
} from '../../../messaging/nats/connection.js';
import { holderOfCreds, isOwnScopeKey } from '../../../messaging/nats/credentials/creds.js';
import { mayBeDeployKey } from '../../../messaging/nats/credentials/deploy-key.js';
import { expiriesOf } from '../../../messaging/nats/credentials/expiry.js';
import { isLoopback } from '../../../messaging/nats/credentials/security.js';
import { denialOf, hasTimedOut, natsFailureOf } from '../../../messaging/nats/failure.js';
import { isOpenToNetwork } from '../../../messaging/nats/probes/open-server.js';
import { type Certificate, probeServer, type TlsGiven } from '../../../messaging/nats/probes/server-probe.js';
import { afterProxyNote, proxyNoteOf } from '../../../messaging/nats/proxy/note.js';
import { isToLeafNode } from '../../../messaging/nats/search/past-leaf-nodes.js';
import { searchServers } from '../../../messaging/nats/search/trials.js';
import { usualServers } from '../../../messaging/rules/health/judge/partial-view.js';
import { hasLeafPortFault } from '../../../messaging/rules/operations/server-versions.js';
import { deployPrefix, deployVerbs } from '../../../messaging/wire/deploy-verbs.js';
import { QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { overRouterLink } from '../../auth/enrolment/key-request.js';
import { roundTripMaxMs } from '../../client/leader-search/statuses.js';
import type { NatsFacts, OpenTwins, Role, RouteFacts, ServerFacts } from './facts.js';
import { hasLeafPort } from './leaf-port.js';
import { tryLimits } from './limits.js';
import { brokenRoutesByStatus } from './routes-by-status.js';
import { recordingStreams } from './streams.js';
import { principalOf, subjectsTriedOf, type Tried } from './subjects-tried.js';

export interface GatherOptions {
  readonly connection: Omit<ConnectionOptions, 'name'>;
  readonly cluster: string;
  readonly role: Role;
  readonly name: string;
  /** Time limit for each server. */
  readonly timeoutMs: number;
}

const roundTrips = 5;

interface Entered {
  readonly url: string;
  readonly connection: NatsConnection;
}

export async function gatherNats(options: GatherOptions): Promise<NatsFacts> {
  const { role, name } = options;
  const given = readGiven(options.connection);
  const entered: Entered[] = [];
  try {
    const logins = await Promise.all(options.connection.servers.map((url) => logIn(url, options, given.tls, entered)));
    await enterServersBehind(entered, options);
    const serversReached = new Set(entered.map(({ connection }) => connection.info?.server_id)).size;
    const routes = await tryRoutes(entered, options);
    const isUnanswered = await isNeverAnswered(entered[0]?.connection, options);
    await Promise.allSettled(entered.map(({ connection }) => connection.close()));
    // Test one server at a time, with no other connection open, because an account's connection limit applies to all
    // servers together.
    const servers: ServerFacts[] = [];
    for (const login of logins) servers.push(login.isAccepted ? await tryServer(login.facts, options) : login.facts);
    return {
      now: Date.now(),
      role,
      name,
      servers,
      serversReached,
      routes,
      isUnanswered,
      ownCertificates: given.certificates,
      authorities: given.authorities,
    };
  } finally {
    await Promise.allSettled(entered.map(({ connection }) => connection.close()));
  }
}

async function logIn(
  url: string,
  options: GatherOptions,
  tls: TlsGiven | undefined,
  entered: Entered[],
): Promise<{ readonly facts: ServerFacts; readonly isAccepted: boolean }> {
  const probe = await probeServer(url, tls, options.timeoutMs, options.connection.proxyEnv).then(
    (value) => ({ ok: true, value }) as const,
    failedProbe,
  );
  const isLeafPortOpen =
    probe.ok &&
    // The leaf port can be tested only without a proxy.
    probe.value.proxy?.type !== 'used' &&
    hasLeafPortFault(probe.value.info.version) &&
    (await hasLeafPort(url, options.connection.credsFile, options.timeoutMs));
  const facts: ServerFacts = { url, isLoopback: isLoopback(url), probe, isLeafPortOpen, connection: null };
  if (!probe.ok) return { facts, isAccepted: false };
  try {
    entered.push({ url, connection: await openConnection(connectionTo(url, options)) });
    return { facts, isAccepted: true };
  } catch (error) {
    return { facts: refused(facts, error), isAccepted: false };
  }
}

function failedProbe(error: unknown) {
  const note = proxyNoteOf(error);
  const remedy = error instanceof QuorateError ? error.remedy : undefined;
  return {
    ok: false,
    reason: note === undefined ? reasonOf(error) : afterProxyNote(note, reasonOf(error)),
    remedy: note?.type === 'failed' ? note.remedy : remedy,
  } as const;
}

/** Adds the further servers to which the given names and balancers lead, so that their routes are tested too. */
async function enterServersBehind(entered: Entered[], options: GatherOptions): Promise<void> {
  const named = (url: string, connection: NatsConnection): Entered => ({
    url: `${url} (${connection.info?.server_name})`,
    connection,
  });
  if (entered.length >= usualServers) return;
  for (const [at, { url, connection: from }] of [...entered.entries()]) {
    if (from.info?.cluster === undefined) continue;
    const open = trialsBeside(from, connectionTo(url, options));
    await searchServers({ from, servers: [url], open, atOnce: true }, ({ connection, keep }) => {
      if (entered.some((each) => each.connection.info?.server_id === connection.info?.server_id)) return false;
      keep();
      entered[at] = named(url, from);
      entered.push(named(url, connection));
      return false;
    });
  }
}

async function tryServer(facts: ServerFacts, options: GatherOptions): Promise<ServerFacts> {
  const connectionOptions = connectionTo(facts.url, options);
  let connection: NatsConnection | undefined;
  try {
    connection = await openConnection(connectionOptions);
    const tried = subjectsTriedOf(options.role, options.cluster, options.name, isOwnScopeKey(connectionOptions));
    const denied = await tryPermissions(connection, tried);
    const openTwins = await tryTwins(connection, options);
    const isOpen = await isOpenToNetwork(connection, connectionOptions);
    const roundTripMs = await roundTripOf(connection);
    const streams = await recordingStreams(connection, tried.publish, roundTripMs);
    const limits = await tryLimits(connection, connectionOptions, options.role);
    return {
      ...facts,
      connection: { ok: true, roundTripMs, denied, notTried: tried.notTried, isOpen, openTwins, streams, limits },
    };
  } catch (error) {
    return refused(facts, error);
  } finally {
    await connection?.close();
  }
}

function refused(facts: ServerFacts, error: unknown): ServerFacts {
  const { code, message, remedy } = toQuorateError(error);
  return { ...facts, connection: { ok: false, code, reason: message, remedy, isTimeout: hasTimedOut(error) } };
}

function connectionTo(url: string, options: GatherOptions): ConnectionOptions {
  return {
    ...(options.role === 'router' ? overRouterLink : {}),
    ...options.connection,
    servers: [url],
    inbox: ownInbox(options),
    name: 'quorate check nats',
    connectTimeoutMs: options.timeoutMs,
  };
}

const ownInbox = ({ cluster, role, name }: GatherOptions): string =>
  subjectsOf(cluster).inbox(principalOf(role, name).role, name);

async function roundTripOf(connection: NatsConnection): Promise<number> {
  const took: number[] = [];
  for (let count = 0; count < roundTrips; count += 1) {
    const began = performance.now();
    await connection.flush();
    took.push(performance.now() - began);
  }
  return took.sort((one, other) => one - other)[Math.floor(took.length / 2)] ?? 0;
}

/**
 * Tests publishing and subscribing, and returns the refused subjects. The server reports refusals on the connection's event
 * stream, before it answers the ping that follows.
 */
async function tryPermissions(connection: NatsConnection, { publish, subscribe }: Tried): Promise<readonly string[]> {
  const denied = new Set<string>();
  watchRefusals(connection, (operation, subject) => denied.add(`${operation} ${subject}`));
  for (const subject of publish) connection.publish(subject);
  // Unsubscribe immediately, so that messages meant for a controller are not delivered to this connection.
  for (const { subject, queue } of subscribe)
    connection.subscribe(subject, { queue, callback: () => undefined }).unsubscribe();
  await connection.flush();
  // The event stream is processed in its own turn of the event loop.
  await nextTurn();
  return [...denied];
}

/** These verbs create, update and delete entities. */
const anyWriteVerbs: readonly string[] = ['model.undo', 'rollout.start', 'rollout.advance', 'rollout.end'];

async function tryTwins(connection: NatsConnection, options: GatherOptions): Promise<OpenTwins | undefined> {
  const { cluster, name } = options;
  // The keys that Quorate signs have lists of what is allowed, and each refusal is a line in the server's log.
  if (holderOfCreds(options.connection.credsFile) !== null) return undefined;
  // A rule may name the leader. It refuses these messages, because they are empty.
  const subjectOf = (verb: string): string => subjectsOf(cluster).api('leader', name, verb);
  const deniedAmong = async (verbs: readonly string[], prefix = ''): Promise<readonly string[]> => {
    const publish = verbs.map((verb) => subjectOf(prefix + verb));
    const denied = await tryPermissions(connection, { publish, subscribe: [], notTried: [] });
    return verbs.filter((verb) => denied.includes(`publish ${subjectOf(prefix + verb)}`));
  };
  if (await mayBeDeployKey(connection, async (verb) => (await deniedAmong([verb])).length > 0)) return undefined;
  const denied = await deniedAmong(deployVerbs);
  const closed = await deniedAmong(denied, deployPrefix);
  return {
    user: options.connection.user,
    verbs: denied.filter((verb) => !closed.includes(verb)),
    rule: `quorate.${cluster}.api.*.*.${deployPrefix}>`,
    writes: denied.filter((verb) => verb.startsWith('model.') && !anyWriteVerbs.includes(verb)),
    detours: anyWriteVerbs.filter((verb) => !denied.includes(verb)),
  };
}

function watchRefusals(connection: NatsConnection, refused: (operation: string, subject: string) => void): void {
  const watch = async (): Promise<void> => {
    for await (const status of connection.status()) {
      const denied = status.type === NatsEvents.Error ? denialOf(status.error) : undefined;
      if (denied !== undefined) refused(denied.operation, denied.subject);
    }
  };
  void watch().catch(() => undefined);
}

/**
 * Tests the routes between the servers, using the first subject on which the credentials allow both publishing and
 * subscribing. Without such a subject, it returns null unless the controllers' answers show a broken route.
 */
async function tryRoutes(entered: readonly Entered[], options: GatherOptions): Promise<readonly RouteFacts[] | null> {
  if (entered.length < 2) return [];
  const token = `check-${Math.random().toString(36).slice(2)}`;
  const candidates = [`${ownInbox(options)}.${token}`, subjectsOf(options.cluster).event(`quorate-check.${token}`)];
  // A server that has failed meanwhile is reported by the tests that follow.
  const roundTripMs = Math.max(
    ...(await Promise.all(entered.map(({ connection }) => connection.rtt().catch(() => 0)))),
  );
  for (const subject of candidates) {
    const heard = await exchange(entered, subject, options.timeoutMs, roundTripMs);
    if (heard !== null) return heard;
  }
  if (options.role === 'router') return null;
  const broken = await brokenRoutesByStatus(
    entered.filter(({ connection }) => !isToLeafNode(connection)),
    options,
    roundTripMaxMs + roundTrips * roundTripMs,
  );
  return broken.length === 0 ? null : broken;
}

/**
 * Publishes a message on each server, and checks that all other servers deliver it. Returns null if the subject is not
 * allowed.
 */
async function exchange(
  entered: readonly Entered[],
  subject: string,
  timeoutMs: number,
  roundTripMs: number,
): Promise<readonly RouteFacts[] | null> {
  const pairs = entered.flatMap(({ url: from }) =>
    entered.flatMap(({ url: to }) => (from === to ? [] : [{ from, to }])),
  );
  const heard = new Map<string, number>();
  let isRefused = false;
  const { promise: ended, resolve: end } = Promise.withResolvers<void>();
  const subscriptions = entered.map(({ url: to, connection }) => {
    watchRefusals(connection, (_operation, refused) => {
      if (refused !== subject) return;
      isRefused = true;
      end();
    });
    return connection.subscribe(subject, {
      callback: (error, message) => {
        if (error !== null) return;
        const { from, at } = routeMessageSchema.parse(message.json());
        if (from !== to && !heard.has(`${from} ${to}`)) heard.set(`${from} ${to}`, performance.now() - at);
        if (heard.size === pairs.length) end();
      },
    });
  });
  // Servers need a moment to learn of a new subscription elsewhere, so repeat the message.
  const send = (): void => {
    for (const { url, connection } of entered)
      connection.publish(subject, JSON.stringify({ from: url, at: performance.now() }));
  };
  const again = setInterval(send, routeAgainMs + roundTripMs);
  const timer = setTimeout(end, Math.min(timeoutMs, routeWaitMaxMs + roundTrips * roundTripMs));
  send();
  await ended;
  clearInterval(again);
  clearTimeout(timer);
  for (const subscription of subscriptions) subscription.unsubscribe();
  return isRefused ? null : pairs.map(({ from, to }) => ({ from, to, ms: heard.get(`${from} ${to}`) ?? null }));
}

/** Whether NATS delivers a harmless request to a controller, but no answer returns. */
async function isNeverAnswered(
  connection: NatsConnection | undefined,
  { cluster, role, name, timeoutMs }: GatherOptions,
): Promise<boolean> {
  if (connection === undefined || role === 'controller' || role === 'router') return false;
  const client = createApiClient({ connection, cluster, from: name, timeoutMs: Math.min(timeoutMs, routeWaitMaxMs) });
  return client.request('status.get', {}, { node: 'leader', retry: false }).then(
    () => false,
    (error) => natsFailureOf(error) === 'timeout',
  );
}

const routeMessageSchema = z.object({ from: z.string(), at: z.number() });
const routeAgainMs = 200;
const routeWaitMaxMs = 3_000;

/** The contents of the TLS files that the operator gave, and the expiry dates of the certificates and credentials. */
interface Given {
  readonly tls: TlsGiven | undefined;
  readonly certificates: readonly Certificate[];
  readonly authorities: readonly Certificate[];
}

/** @throws QuorateError `invalid-config` if one of the files cannot be read. */
function readGiven({ tls, credsFile }: GatherOptions['connection']): Given {
  // Read the creds file now, so that a missing file is reported before any server is tested.
  fileGiven(credsFile);
  return {
    tls: tls && {
      ca: fileGiven(tls.caFile),
      cert: fileGiven(tls.certFile),
      key: fileGiven(tls.keyFile),
      handshakeFirst: tls.handshakeFirst,
    },
    certificates: expiriesOf({ credsFile, tls: { certFile: tls?.certFile } }),
    authorities: expiriesOf({ tls: { caFile: tls?.caFile } }),
  };
}

function fileGiven(file: string | undefined): string | undefined {
  return file === undefined ? undefined : readTextFile(file);
}

const reasonsByCode = new Map([
  ['ECONNREFUSED', 'nothing listens there'],
  ['ENOTFOUND', 'there is no such host'],
  ['EAI_AGAIN', 'there is no such host'],
  ['ENOENT', 'there is no such file'],
  ['EHOSTUNREACH', 'the host is unreachable'],
  ['ENETUNREACH', 'the host is unreachable'],
]);

function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return reasonsByCode.get('code' in error ? String(error.code) : '') ?? error.message;
}
