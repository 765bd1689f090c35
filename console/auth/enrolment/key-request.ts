/** The router's side of a key request in operator mode: the router creates a key, and asks the leader to sign it. */

import { existsSync, rmSync } from 'node:fs';
import { routerLimits } from '../../../messaging/clients/router/limits.js';
import { readTextFile } from '../../../messaging/files/text-file.js';
import { addressOf } from '../../../messaging/nats/address.js';
import {
  asRequestError,
  type ConnectionOptions,
  type NatsConnection,
  openConnection,
} from '../../../messaging/nats/connection.js';
import { readSeed } from '../../../messaging/nats/credentials/credential-files.js';
import { formatCreds, parseCreds, userClaimsOf, writeSecretFile } from '../../../messaging/nats/credentials/creds.js';
import { createKeyPair, publicKeyOf, signText } from '../../../messaging/nats/credentials/nkeys.js';
import { moveConnection, otherServersOf } from '../../../messaging/nats/dial/move.js';
import { isUnanswered } from '../../../messaging/nats/failure.js';
import { requestAnswer } from '../../../messaging/nats/requests/request.js';
import { retryWhile } from '../../../messaging/util/poll.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { isRetryable, QuorateError, validate } from '../../../messaging/wire/errors.js';
import { protocolVersion } from '../../../messaging/wire/protocol.js';
import {
  type EnrolmentReply,
  type EnrolmentRequest,
  enrolmentReplySchema,
  provenText,
} from '../../../messaging/wire/schemas/enrolment.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { writeRouterFile } from './router-file.js';

export interface KeyExchange {
  readonly cluster: string;
  readonly router: string;
  /** A connection that is authenticated with the token's key or with the router's current key. */
  readonly connection: NatsConnection;
  /** The seed of the key that `connection` uses. */
  readonly seed: string;
  /** The router's own connection options. The file `credsFile` is replaced with the new creds. */
  readonly own: ConnectionOptions & { readonly credsFile: string };
}

/** Total time to wait for an answer. It is long enough for an election, and for many routers that enrol at once. */
const answerMaxMs = 15_000;
const attemptMaxMs = 2_000;
/** An attempt gets the time of this many round trips as well, for a slow link and a lost packet. */
const attemptRoundTrips = 5;
const retryAfterMs = 500;

/** Connection options with which a command on a router works over any link that the router itself can use. */
export const overRouterLink = {
  inOrder: true,
  connectTimeoutMs: routerLimits.slowConnectTimeoutMs,
  patienceMs: () => routerLimits.provenEveryMs,
} as const satisfies Partial<ConnectionOptions>;

/**
 * Obtains creds for a new key, and returns the new public key. It is safe to repeat after an interruption, because the
 * new seed is written to disk before the request is sent.
 * @throws QuorateError `enrolment-refused`, `no-responders`, `nats-refused`
 */
export async function obtainCreds({ cluster, router, connection, seed, own }: KeyExchange): Promise<string> {
  const seedFile = `${own.credsFile}.seed`;
  if (!existsSync(seedFile) || readSeed(seedFile) === seed) writeRouterFile(seedFile, `${createKeyPair().seed}\n`);
  const next = readSeed(seedFile);
  const publicKey = publicKeyOf(next) ?? '';
  const text = provenText(cluster, router, publicKey);
  const proof = { by: publicKeyOf(seed) ?? '', signature: signText(seed, text), possession: signText(next, text) };
  const submit = () =>
    requestJwt(connection, subjectsOf(cluster).enrolment(router), {
      v: protocolVersion,
      publicKey,
      proof,
      confirms: true,
      jwt: existsSync(own.credsFile) ? parseCreds(readTextFile(own.credsFile))?.jwt : undefined,
    });
  const { jwt = '', needsConfirmation } = await submit().catch((error: unknown) => {
    // The key was not recorded, or has since been revoked. Delete the seed, so that the next attempt creates a new key.
    if (error instanceof QuorateError && error.code === 'enrolment-refused') rmSync(seedFile);
    throw error;
  });
  const creds = formatCreds({ jwt, seed: next });
  const trialFile = `${own.credsFile}.next`;
  try {
    writeSecretFile(trialFile, creds);
    const isInUse = (server: string): boolean => addressOf(server) === connection.getServer();
    const servers = [...new Set([...own.servers.filter(isInUse), ...own.servers])];
    await (await openConnection({ ...own, servers, credsFile: trialFile })).close();
  } finally {
    rmSync(trialFile, { force: true });
  }
  writeRouterFile(own.credsFile, creds, tryOr(() => userClaimsOf(readTextFile(own.credsFile)), null) === null);
  rmSync(seedFile);
  if (needsConfirmation === true) await submit();
  return publicKey;
}

type Issued = EnrolmentReply & { readonly ok: true };

/** Limits the logins while nobody answers anywhere, as during an election. */
const moveEveryMs = 2_000;

/**
 * Returns a function that sends a request, through the next server if earlier ones got no answer. The route to the responder may
 * be lost, and a router's key cannot read the status to find that out. The key itself limits the request to one cluster.
 */
function askingEachServer(connection: NatsConnection) {
  let movedAtMs = performance.now();
  return (subject: string, body: string, timeoutMs: number) =>
    requestAnswer(connection, subject, body, timeoutMs).catch(async (error: unknown) => {
      const [next] = otherServersOf(connection);
      if (isUnanswered(error) && next !== undefined && performance.now() - movedAtMs >= moveEveryMs) {
        await moveConnection(connection, next, timeoutMs);
        movedAtMs = performance.now();
      }
      throw error;
    });
}

async function requestJwt(connection: NatsConnection, subject: string, request: EnrolmentRequest): Promise<Issued> {
  const timeout = attemptMaxMs + attemptRoundTrips * (await connection.rtt().catch(() => 0));
  const ask = askingEachServer(connection);
  const attempt = async (): Promise<Issued> => {
    const answer = await ask(subject, JSON.stringify(request), timeout);
    const reply = validate(enrolmentReplySchema, answer.json(), 'internal', 'the answer is not understood');
    if (!reply.ok) throw QuorateError.fromWire(reply.error);
    return reply;
  };
  const isTransient = (error: unknown): boolean => {
    const failure = asRequestError(error, 'the new key');
    // Also retry on `version-mismatch`, which means that the router's entity was changed concurrently.
    return isRetryable(failure) || failure.code === 'version-mismatch';
  };
  try {
    return await retryWhile(attempt, isTransient, { timeoutMs: answerMaxMs, everyMs: retryAfterMs });
  } catch (error) {
    const failure = asRequestError(error, 'the new key');
    throw ['timeout', 'no-responders'].includes(failure.code) ? unanswered() : failure;
  }
}

function unanswered(): QuorateError {
  return new QuorateError('no-responders', 'no controller answers with a JWT for the new key', {
    remedy:
      'Check that the cluster has a leader (`quorate status`), that its controllers run with --router-signing-key-file, and that a leaf node in between has its link and lists this router. Then run the same command again.',
  });
}
