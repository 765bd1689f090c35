/**
 * The connection to NATS. Only the modules in this folder use the client library directly. The connection reconnects
 * indefinitely, detects a dead server within two seconds by default, and converts the library's errors to
 * QuorateErrors.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { checkServerIdentity, type PeerCertificate } from 'node:tls';
import {
  type Authenticator,
  connect as connectTcp,
  credsAuthenticator,
  type FirstConnectFn,
  type NatsConnection,
  type ConnectionOptions as NatsOptions,
  type Status,
  tokenAuthenticator,
  usernamePasswordAuthenticator,
} from 'nats';
import { QuorateError } from '../wire/errors.js';
import { asksForTls, sortOutAddresses, urlOf } from './address.js';
import { learnRenewals } from './credentials/authority-renewal.js';
import { earlyClockRemedy, trustIntermediates } from './credentials/certificates.js';
import { readCreds, readSecret, readSeed, renewable, tlsMaterial } from './credentials/credential-files.js';
import { parseCreds } from './credentials/creds.js';
import { expiriesOf } from './credentials/expiry.js';
import { publicKeyOf, signText } from './credentials/nkeys.js';
import { withoutUserInfo } from './credentials/security.js';
import { withLookupTime } from './dial/lookup-time.js';
import { Course, type Pin } from './dial/move.js';
import { withMonotonicDelay } from './dial/reconnect-delay.js';
import { inOrder, ownFirst } from './dial/server-order.js';
import { watchOver } from './dial/watchdog.js';
import { connectWebSocket, usesWebSockets } from './dial/websocket.js';
import { WebSocketOpener } from './dial/websocket-opener.js';
import { exceededLimitOf, isInboxRefused, NoServerAnswers, natsFailureOf, refusedInboxRemedy } from './failure.js';
import type { ConnectionOptions } from './options.js';
import { isHangUp, mayHideRefusal, refusalAfterGreeting } from './probes/hang-up.js';
import { explainOutages } from './probes/outage.js';
import { withProxyNamed } from './proxy/note.js';
import { addMultiplexer } from './requests/multiplexer.js';
import { lameDucks, leaveServers } from './search/leave.js';
import type { Candidate } from './search/trials.js';

export type { Msg, NatsConnection, Subscription } from 'nats';
export { headers as natsHeaders } from 'nats';
export type { ConnectionOptions } from './options.js';

/** The event types that `connection.status()` reports. */
export const NatsEvents = {
  Disconnect: 'disconnect',
  Reconnect: 'reconnect',
  Update: 'update',
  LDM: 'ldm',
  Error: 'error',
} as const satisfies Readonly<Record<string, Status['type']>>;
export type NatsEvents = (typeof NatsEvents)[keyof typeof NatsEvents];

type DialOptions = NatsOptions & { readonly webSockets: WebSocketOpener };

/** Default of {@link ConnectionOptions.provenEveryMs}. */
const provenEveryMs = 1_000;
const connectTimeoutMs = 5_000;
const reconnectWaitMs = 100;
const reconnectJitterMs = 100;
/**
 * Delay before reconnecting after the credentials were refused. It is long, because the server is unlikely to accept
 * them a moment later.
 */
const refusedWaitMs = 2_000;
/** Number of consecutive refusals of the credentials after which the initial connection fails. */
const refusalsMax = 2;
/**
 * Maximum number of trial connections to find out why a server refuses the client. The server closes the socket after a
 * refusal, so the reason is lost in about one of three attempts.
 */
const trialsMax = 12;

/** @throws QuorateError `nats-unreachable`, `nats-refused` or `invalid-config`. */
export function openConnection(options: ConnectionOptions): Promise<NatsConnection> {
  return openPinned(options);
}

/** Like `openConnection`. With a pin, it makes one attempt at that address of its only server. */
export async function openPinned(options: ConnectionOptions, pin?: Pin): Promise<NatsConnection> {
  const { servers, onConnectFailure: report, explainsFailures: isWanted } = options;
  const failureAt = (server: string): Promise<QuorateError | null> => tryServer(server, options);
  await learnRenewals(options, Date.now());
  const beganAtMs = performance.now();
  const connecting = pin === undefined ? connectAs(options) : connect(toNatsOptions(options), pin);
  if (report !== undefined) void explainOutages(connecting, { servers, failureAt, isWanted, report });
  try {
    const connection = await connecting;
    addMultiplexer(connection, options);
    void watchOver(
      connection,
      options.untilNextCheck ?? options.provenEveryMs ?? provenEveryMs,
      options.patienceMs,
      options.slowLink,
      performance.now() - beganAtMs,
    );
    void leaveServers(connection, trialsBeside(connection, options), lameDucks);
    return connection;
  } catch (error) {
    const found = mayHideRefusal(error) ? await Promise.all(servers.map(failureAt)) : [];
    throw found.find((failure) => failure?.code === 'nats-refused') ?? asConnectionError(error, servers, options);
  }
}

export async function connect(dial: Partial<DialOptions>, pin?: Pin): Promise<NatsConnection> {
  const { webSockets = new WebSocketOpener(), ...given } = dial;
  const course = new Course();
  const options = withLookupTime(withMonotonicDelay(course.applyTo(given, pin)));
  if (!usesWebSockets([options.servers ?? []].flat())) return course.attach(await connectTcp(options));
  course.webSockets = webSockets;
  return course.attach(await connectWebSocket(options, webSockets, () => course.webSocketIp));
}

/** Returns the function that opens trial connections like `connection`, which was opened with `options`. */
export function trialsBeside(
  connection: NatsConnection,
  options: ConnectionOptions,
): (candidate: Candidate) => Promise<NatsConnection> {
  return async ({ server, pin }) => {
    // The library checks the certificate at an announced IP address against the name that it has dialled.
    const tlsName = connection.getServers().find(({ listen }) => listen === server)?.tlsName;
    const named = tlsName ? { tls: options.tls ?? {}, tlsNamesOf: () => [tlsName] } : {};
    const natsOptions = toNatsOptions({ ...options, name: `${options.name} trial`, inOrder: false, ...named });
    return connect({ ...natsOptions, servers: [urlOf(server, options.servers)], reconnect: false }, pin);
  };
}

/** Makes a trial connection to one server, and returns its error; null if the server accepted it. */
async function tryServer(server: string, options: ConnectionOptions): Promise<QuorateError | null> {
  // The authority may have expired during this outage.
  await learnRenewals({ ...options, servers: [server] }, Date.now());
  for (let trials = 1; ; trials += 1) {
    try {
      const natsOptions = toNatsOptions({ ...options, name: `${options.name} trial`, inOrder: false });
      const servers = sortOutAddresses([urlOf(server, options.servers)]).usable;
      if (servers.length === 0) return unusable([server]);
      const trial = await connect({ ...natsOptions, servers, reconnect: false });
      await trial.close();
      return null;
    } catch (error) {
      const reason = mayHideRefusal(error) && trials === 1 ? await refusalAfterGreeting(server) : null;
      if (reason !== null || !isHangUp(error) || trials === trialsMax)
        return asConnectionError(reason ?? error, [server], options);
    }
  }
}

async function connectAs(options: ConnectionOptions): Promise<NatsConnection> {
  if (options.waitForServer === true)
    return connectPersistently({ ...toNatsOptions(options), waitOnFirstConnect: untilRefused() });
  return options.waitMs === undefined ? connect(toNatsOptions(options)) : connectWithin(options, options.waitMs);
}

async function connectWithin(options: ConnectionOptions, waitMs: number): Promise<NatsConnection> {
  const natsOptions = toNatsOptions(options);
  const goesOn = untilRefused();
  // A longer wait must also help on a slow link, where one attempt takes long.
  const attemptMs = options.connectTimeoutMs ?? Math.max(connectTimeoutMs, waitMs / 2);
  // Attempts that begin later than this could not finish in time.
  const lastAttemptAt = performance.now() + waitMs * 0.95;
  let isConnected = false;
  let attempts = 0;
  let reason: Error | undefined;
  // The library calls `waitOnFirstConnect` after each failed attempt, except when the host name could not be resolved.
  // So if there were several attempts and no reason was recorded, the host name was not found.
  const unexplained = (): Error => new Error(attempts > 1 ? 'its host name cannot be resolved' : 'no answer in time');
  const connecting = connectPersistently(
    {
      ...natsOptions,
      // Share the time among the servers, so that one that hangs leaves time for the others.
      timeout: Math.min(attemptMs, Math.ceil(waitMs / options.servers.length)),
      waitOnFirstConnect: (failure) => {
        reason = failure.error;
        return performance.now() < lastAttemptAt && goesOn(failure);
      },
    },
    () => {
      attempts += 1;
      // If the host name cannot be resolved, throwing here is the only way to stop the library's attempts.
      if (!isConnected && performance.now() > lastAttemptAt) throw unexplained();
    },
  );
  const timer = new AbortController();
  const late = sleep(waitMs, null, { signal: timer.signal }).catch(() => null);
  try {
    const connection = await Promise.race([connecting, late]);
    isConnected = connection !== null;
    if (connection !== null) return connection;
  } catch (error) {
    throw reason ?? error;
  } finally {
    timer.abort();
  }
  connecting.then(
    (connection) => connection.close(),
    () => undefined,
  );
  throw reason ?? natsOptions.webSockets.explain(unexplained());
}

/**
 * Opens a connection that keeps reconnecting even if its credentials are later refused, because they may be renewed.
 * `beforeAttempt` can stop the attempts by throwing.
 */
async function connectPersistently(natsOptions: DialOptions, beforeAttempt?: () => void): Promise<NatsConnection> {
  let isRefused = false;
  const connection = await connect({
    ...natsOptions,
    ignoreAuthErrorAbort: true,
    reconnectDelayHandler: () => {
      beforeAttempt?.();
      return (isRefused ? refusedWaitMs : reconnectWaitMs) + Math.random() * reconnectJitterMs;
    },
  });
  void (async () => {
    for await (const status of connection.status()) {
      if (status.type === NatsEvents.Reconnect) isRefused = false;
      else if (status.type === NatsEvents.Error) isRefused = natsFailureOf(status.error) === 'unknown-credentials';
    }
  })();
  return connection;
}

/**
 * Returns a callback that keeps the initial connection trying until the credentials are refused several times in a row.
 * A single refusal is not enough, because one of the servers may not have the newest list of keys yet.
 */
function untilRefused(): FirstConnectFn {
  let refusals = 0;
  return ({ error }) => {
    refusals = natsFailureOf(error) === 'unknown-credentials' ? refusals + 1 : 0;
    return refusals < refusalsMax;
  };
}

export function toNatsOptions(options: ConnectionOptions): DialOptions {
  const tls = options.tls ?? (options.servers.some(asksForTls) ? {} : undefined);
  const { usable, skipped } = sortOutAddresses(options.servers);
  // Without any server, the library would dial its default address.
  if (usable.length === 0) throw unusable(skipped);
  const servers = options.inOrder === true ? ownFirst(usable) : usable;
  return {
    servers: [...servers],
    noRandomize: options.inOrder === true,
    reconnectToServer: options.inOrder === true ? inOrder(servers, options.pauseMs) : inOrder([]),
    webSockets: new WebSocketOpener(options.proxyEnv),
    name: options.name,
    user: options.passwordFile === undefined ? options.user : undefined,
    pass: options.passwordFile === undefined ? options.password : undefined,
    token: options.tokenFile === undefined ? options.token : undefined,
    authenticator: authenticatorOf(options),
    tls: tls === undefined ? undefined : tlsOptions(tls, options.tlsNamesOf),
    timeout: options.connectTimeoutMs ?? connectTimeoutMs,
    maxReconnectAttempts: -1,
    noEcho: options.noEcho === true,
    reconnectTimeWait: reconnectWaitMs,
    reconnectJitter: reconnectJitterMs,
    reconnectJitterTLS: reconnectJitterMs,
    // Without this, the library creates two errors for each request to record their stacks: a quarter of the request's cost.
    noAsyncTraces: true,
    ...(options.inbox === undefined ? {} : { inboxPrefix: options.inbox }),
  };
}

function unusable(servers: readonly string[]): QuorateError {
  const message = `no NATS server can be dialled at ${withoutUserInfo(servers.join(', '))}`;
  return new QuorateError('invalid-config', message, { remedy: 'Give an address such as nats://host:4222.' });
}

/** Builds TLS options with getters. The library reads them at each attempt to connect, so it picks up renewed files. */
function tlsOptions(
  files: NonNullable<ConnectionOptions['tls']>,
  namesOf: ConnectionOptions['tlsNamesOf'],
): NonNullable<NatsOptions['tls']> {
  const now = tlsMaterial(files);
  const check = (host: string, certificate: PeerCertificate): Error | undefined =>
    namesOf?.(host).some((name) => !checkServerIdentity(name, certificate))
      ? undefined
      : checkServerIdentity(host, certificate);
  return {
    ...(namesOf && { checkServerIdentity: check }),
    ...trustIntermediates(files.caFile),
    handshakeFirst: files.handshakeFirst,
    get ca() {
      return now().ca;
    },
    get cert() {
      return now().cert;
    },
    get key() {
      return now().key;
    },
  };
}

function authenticatorOf(options: ConnectionOptions): NatsOptions['authenticator'] {
  const { creds, credsFile, nkeySeedFile, tokenFile, passwordFile, user = '' } = options;
  if (creds !== undefined) return authenticatorOfCreds(creds);
  if (credsFile !== undefined) return renewed(() => authenticatorOfCreds(readCreds(credsFile)));
  if (nkeySeedFile !== undefined) return renewed(() => authenticatorOfSeed(readSeed(nkeySeedFile)));
  if (tokenFile !== undefined) return renewed(() => tokenAuthenticator(readSecret(tokenFile)));
  if (passwordFile !== undefined) return renewed(() => usernamePasswordAuthenticator(user, readSecret(passwordFile)));
  return undefined;
}

/** Signs with Node's `crypto`, because a few logins with the library's signatures block a leader for an election timeout. */
function authenticatorOfSeed(seed: string, jwt?: string): Authenticator {
  return (nonce) => ({
    jwt,
    nkey: publicKeyOf(seed) ?? '',
    sig: nonce ? Buffer.from(signText(seed, nonce), 'base64url').toString('base64') : '',
  });
}

/** The library reads any unusual form of creds, or reports why it cannot. */
function authenticatorOfCreds(text: string): Authenticator {
  const creds = parseCreds(text);
  return creds === null ? credsAuthenticator(Buffer.from(text)) : authenticatorOfSeed(creds.seed, creds.jwt);
}

/**
 * Returns an authenticator that reads its file again at each attempt to connect.
 * @throws QuorateError `invalid-config` if the file is unusable at the time of this call
 */
function renewed(make: () => Authenticator): Authenticator {
  const current = renewable(make);
  return (nonce) => current()(nonce);
}

/** NATS gives the same answer for a revoked key and for an account that it has lost. */
const refusedCredsRemedy =
  'Check the credentials: the key may be revoked, or belong to another cluster. If the NATS servers have lost their state, they refuse every key until you run `quorate auth push` with the key folder.';

export function asConnectionError(
  error: unknown,
  servers: readonly string[],
  files: Pick<ConnectionOptions, 'credsFile' | 'tls'> = {},
): QuorateError {
  return error instanceof QuorateError
    ? error
    : withProxyNamed(describeFailure(error, servers.join(', '), files), error);
}

function describeFailure(
  error: unknown,
  where: string,
  files: Pick<ConnectionOptions, 'credsFile' | 'tls'>,
): QuorateError {
  const reason = reasonOf(error);
  const failure = natsFailureOf(error);
  const refused = `the NATS server at ${where} refused the connection: ${reason}`;
  if (exceededLimitOf(error) !== undefined)
    return new QuorateError('nats-refused', refused, {
      remedy: 'Raise that limit of the NATS server or account; `quorate check nats` shows what Quorate needs.',
      cause: error,
    });
  const code = error instanceof Error && 'code' in error ? String(error.code) : '';
  if (failure === 'unknown-credentials' || failure === 'not-permitted' || tlsRefusal.test(`${code} ${reason}`)) {
    // The server does not report that credentials have expired, so check their expiry here.
    const own = { credsFile: files.credsFile, tls: { certFile: files.tls?.certFile } };
    const expired = expiriesOf(own).find(({ expiresAt }) => expiresAt <= Date.now());
    const mayLackAccount = failure === 'unknown-credentials' && files.credsFile !== undefined;
    if (expired === undefined)
      return new QuorateError('nats-refused', refused, {
        cause: error,
        remedy: mayLackAccount ? refusedCredsRemedy : undefined,
      });
    const since = `${expired.subject} expired at ${new Date(expired.expiresAt).toISOString()}`;
    return new QuorateError('nats-refused', `${refused}; ${since}`, {
      remedy: `Renew ${expired.file}. A running controller or router reloads it automatically.`,
      cause: error,
    });
  }
  if (isHangUp(error))
    return new QuorateError('nats-unreachable', `the connection to ${where} was closed during the login: ${reason}`, {
      remedy: 'Read the log of the NATS server: it may be at its limit of connections, or refuse the TLS settings.',
      cause: error,
    });
  if (code === 'CERT_NOT_YET_VALID') {
    const message = `the certificate of the NATS server at ${where} is not yet valid by this machine's clock`;
    return new QuorateError('nats-unreachable', message, { remedy: earlyClockRemedy(Date.now()), cause: error });
  }
  if (code === 'CERT_HAS_EXPIRED') return expiredCertificate(error, where, files.tls?.caFile);
  if (code === 'ERR_SSL_WRONG_VERSION_NUMBER' && files.tls?.handshakeFirst === true)
    return new QuorateError(
      'nats-unreachable',
      `the NATS server at ${where} sends its greeting before the TLS handshake`,
      {
        remedy: 'Leave out --tls-first, or set `handshake_first: true` in the `tls` block of the server.',
        cause: error,
      },
    );
  if (strangersCodes.has(code))
    return new QuorateError(
      'nats-unreachable',
      `the certificate of the NATS server at ${where} is not signed by a trusted authority`,
      { remedy: 'Give the certificate of the authority that signed it with --tls-ca.', cause: error },
    );
  return new NoServerAnswers('nats-unreachable', `no NATS server answers at ${where}: ${reason}`, { cause: error });
}

/** TLS reports the expiry of the server's certificate and that of its authority with the same code. */
function expiredCertificate(cause: unknown, where: string, caFile: string | undefined): QuorateError {
  const authorities = expiriesOf({ tls: { caFile } });
  const authority = authorities.at(-1);
  const install =
    'On deployed hosts, run `quorate deploy plan`, and install each bundle with `quorate deploy install`.';
  if (authority !== undefined && authority.expiresAt <= Date.now())
    return new QuorateError('nats-unreachable', `the certificate authority in ${caFile} has expired`, {
      remedy: `Renew it with \`quorate auth certificate --authority\`, and copy the new ca.pem here. ${install}`,
      cause,
    });
  const expired = authorities.findLast(({ expiresAt }) => expiresAt <= Date.now());
  const orAuthority = expired === undefined ? '' : `, or needs ${expired.subject}, which has`;
  return new QuorateError(
    'nats-unreachable',
    `the certificate of the NATS server at ${where} has expired${orAuthority}`,
    {
      remedy: `${expired === undefined ? 'Renew' : `Take the expired authority out of ${caFile}. If that does not help, renew`} the certificate of the server (\`quorate auth certificate\`), and reload the server. ${install}`,
      cause,
    },
  );
}

/**
 * Extracts the reason from an error. For OpenSSL errors it omits the rest of the message, which contains memory
 * addresses and source locations.
 */
function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if ('reason' in error && typeof error.reason === 'string') return error.reason;
  return /SSL routines:[^:]*:([^:]+):/.exec(error.message)?.[1] ?? error.message;
}

/** TLS alerts by which a server refuses the certificate of a client. */
const tlsRefusal = /alert.(bad.certificate|certificate.(required|expired|unknown|revoked)|unknown.ca)/i;

/** Codes of TLS errors that mean that the server's certificate is signed by an untrusted authority. */
const strangersCodes: ReadonlySet<string> = new Set([
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'DEPTH_ZERO_SELF_SIGNED_CERT',
]);

/** Turns an error of the client library into a QuorateError for the caller of a request. */
export function asRequestError(error: unknown, what: string): QuorateError {
  if (error instanceof QuorateError) return error;
  switch (natsFailureOf(error)) {
    case 'no-responders':
      return new QuorateError('no-responders', `no responders for ${what}`, { cause: error });
    case 'timeout':
      return new QuorateError('timeout', `timed out waiting for an answer to ${what}`, { cause: error });
    case 'too-large':
      return new QuorateError('too-large', `${what} is larger than the NATS server accepts`, {
        remedy:
          'Split the request into smaller ones, or raise max_payload of the NATS servers if `quorate check nats` finds it too low.',
        cause: error,
      });
    case 'not-permitted':
      if (isInboxRefused(error))
        return new QuorateError('nats-refused', `the credentials do not allow receiving the answer to ${what}`, {
          remedy: refusedInboxRemedy,
          cause: error,
        });
      return new QuorateError('nats-refused', `the credentials do not allow ${what}`, { cause: error });
    default: {
      const reason = error instanceof Error ? error.message : String(error);
      return new QuorateError('nats-unreachable', `${what} could not be sent: ${reason}`, { cause: error });
    }
  }
}
