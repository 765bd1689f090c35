/** The router's side of an enrolment: creates a key pair, submits the public key, and waits until NATS accepts it. */

import { existsSync, readFileSync, rmSync, statSync } from 'node:fs';
import { renameDurably } from '../../../messaging/files/atomic-file.js';
import { makeDirectory } from '../../../messaging/files/make-directory.js';
import { readTextFile } from '../../../messaging/files/text-file.js';
import { asRequestError, type Msg, type NatsConnection, openConnection } from '../../../messaging/nats/connection.js';
import { laterAuthority, losesAuthority, withRenewals } from '../../../messaging/nats/credentials/authority-renewal.js';
import { formatCreds, userClaimsOf, writeSecretFile } from '../../../messaging/nats/credentials/creds.js';
import { createKeyPair, publicKeyOf } from '../../../messaging/nats/credentials/nkeys.js';
import { moveConnection, otherServersOf } from '../../../messaging/nats/dial/move.js';
import { isUnanswered } from '../../../messaging/nats/failure.js';
import { requestAnswer } from '../../../messaging/nats/requests/request.js';
import { pollUntil } from '../../../messaging/util/poll.js';
import { shellOperands } from '../../../messaging/util/shell-word.js';
import { QuorateError, toQuorateError, validate } from '../../../messaging/wire/errors.js';
import { protocolVersion } from '../../../messaging/wire/protocol.js';
import { enrolmentReplySchema } from '../../../messaging/wire/schemas/enrolment.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { obtainCreds, overRouterLink } from './key-request.js';
import { configuredRouter, currentServers, routerConfig, routerFilesIn } from './router-config.js';
import { writeRouterFile } from './router-file.js';
import { storedProxy } from './router-proxy.js';
import type { EnrolmentToken } from './token.js';

export interface EnrolledRouter {
  readonly router: string;
  readonly publicKey: string;
  readonly configFile: string;
}

const requestMaxMs = 10_000;
/** Time for the NATS servers to load the new key after the registrar has accepted it. */
const acceptedMaxMs = 30_000;
const acceptedPollMs = 100;

/**
 * Enrols the router that the token names. It is safe to repeat with the same token and folder.
 * @throws QuorateError `enrolment-refused`, `no-responders`, `timeout`, `nats-unreachable`
 */
export async function enrol(
  token: EnrolmentToken,
  directory: string,
  now: number,
  proxyEnv = storedProxy(directory),
): Promise<EnrolledRouter> {
  makeDirectory(directory, 0o700);
  const files = routerFilesIn(directory);
  refuseOtherRouter(token, directory);
  const present = existsSync(files.config) ? readTextFile(files.config) : null;
  const config = routerConfig(token, directory, files.config, present);
  // Write the CA certificate to a temporary file, because a router may be running from this directory and must keep its
  // current CA certificate if the enrolment fails.
  const tls = { caFile: `${files.authority}.next`, handshakeFirst: token.tlsFirst };
  const heldAuthority = statSync(files.authority, { throwIfNoEntry: false })?.isFile()
    ? readFileSync(files.authority, 'utf8')
    : null;
  const authority = laterAuthority(heldAuthority, token.authority);
  const servers = await currentServers(token.servers, directory, token.cluster);
  writeSecretFile(tls.caFile, authority);
  try {
    const own = { ...overRouterLink, servers, tls, proxyEnv, name: `quorate enrol ${token.router}` };
    const publicKey =
      token.jwt === undefined
        ? await enrolSeed(token, { ...own, nkeySeedFile: files.seed }, now)
        : await enrolCreds(token, { ...own, credsFile: files.creds }, now);
    writeRouterFile(files.authority, withRenewals(authority), losesAuthority(heldAuthority ?? '', authority));
    writeRouterFile(files.config, config);
    return { router: token.router, publicKey, configFile: files.config };
  } finally {
    rmSync(tls.caFile, { force: true });
  }
}

/**
 * Throws if the directory belongs to another router, so that a mistyped directory or the wrong token cannot replace
 * that router's key.
 */
function refuseOtherRouter(token: EnrolmentToken, directory: string): void {
  const files = routerFilesIn(directory);
  const hasCreds = existsSync(files.creds);
  if (!hasCreds && !existsSync(files.seed)) return;
  const { cluster = token.cluster, id = token.router } = configuredRouter(files.config);
  const name = hasCreds ? (userClaimsOf(readTextFile(files.creds))?.name ?? id) : id;
  // Allow a seed of the same router from another cluster, because enrolment keeps the seed. A creds file would be
  // replaced.
  if (name === token.router && (cluster === token.cluster || !hasCreds)) return;
  throw new QuorateError(
    'already-exists',
    `${directory} contains the key of router ${name} in cluster ${cluster}, but the token is for ${token.router} in ${token.cluster}`,
    { remedy: 'Give each router its own --data-dir.' },
  );
}

async function enrolSeed(token: EnrolmentToken, own: Credentials & { nkeySeedFile: string }, now: number) {
  const { nkeySeedFile } = own;
  let publicKey = readOrCreateKey(nkeySeedFile);
  if (await isAccepted(own)) return publicKey;
  const submit = async () =>
    submitKey(await connectWithToken(token, own, `${nkeySeedFile}.token`, now), token, publicKey);
  const { byHand = false } = await submit().catch((error: unknown) => {
    if (toQuorateError(error).details?.['isRevoked'] !== true) throw error;
    // The seed may still be valid in another cluster, so keep it.
    renameDurably(nkeySeedFile, `${nkeySeedFile}.revoked`);
    publicKey = readOrCreateKey(nkeySeedFile);
    return submit();
  });
  if (byHand && !(await isAccepted(own)))
    throw new QuorateError('operation-failed', 'the key is recorded, but the NATS servers do not have it yet', {
      remedy: `${copyRemedy} Then run the same command again.`,
    });
  await waitUntilAccepted(own);
  return publicKey;
}

async function enrolCreds(token: EnrolmentToken, own: Credentials & { credsFile: string }, now: number) {
  const { credsFile } = own;
  try {
    const connection = await connectWithToken(token, own, `${credsFile}.token`, now);
    const exchange = { cluster: token.cluster, router: token.router, connection, seed: token.seed, own };
    return await obtainCreds(exchange).finally(() => connection.close());
  } catch (error) {
    // An earlier run has spent the token. It is tried first, because a token must not stay unused beside a working key.
    const isDone =
      toQuorateError(error).code === 'enrolment-refused' && existsSync(credsFile) && (await isAccepted(own));
    if (!isDone) throw error;
    return userClaimsOf(readTextFile(credsFile))?.sub ?? '';
  }
}

const copyRemedy =
  'Copy nats/accounts.conf from the folder of `quorate auth` to each NATS host and reload the servers, or set a command for that with `quorate auth set --reload-command`.';

/**
 * Returns the public key of the seed in this file, and creates a seed if there is no file.
 * @throws QuorateError `invalid-config` if the file does not contain a seed
 */
function readOrCreateKey(seedFile: string): string {
  if (existsSync(seedFile)) {
    const known = publicKeyOf(readTextFile(seedFile));
    if (known !== null) return known;
    throw new QuorateError('invalid-config', `${seedFile} contains no NKey seed`, {
      remedy: 'Move the file elsewhere, and try again.',
    });
  }
  const pair = createKeyPair();
  writeRouterFile(seedFile, `${pair.seed}\n`);
  return pair.publicKey;
}

type Credentials = Parameters<typeof openConnection>[0];

/** Whether NATS accepts these credentials. @throws QuorateError `nats-unreachable` if no server answers. */
async function isAccepted(own: Credentials): Promise<boolean> {
  try {
    await (await openConnection(own)).close();
    return true;
  } catch (error) {
    if (toQuorateError(error).code === 'nats-refused') return false;
    throw error;
  }
}

async function waitUntilAccepted(own: Credentials): Promise<void> {
  // Until a server has loaded the new key, it refuses the connection.
  const attempt = (): Promise<boolean> => isAccepted(own).catch(() => false);
  if (!(await pollUntil(attempt, { timeoutMs: acceptedMaxMs, everyMs: acceptedPollMs })))
    throw new QuorateError('timeout', 'the key was submitted, but NATS does not accept it yet', {
      remedy: 'Check that `quorate auth serve` can reload the NATS servers, then try again. The key is kept.',
    });
}

async function submitKey(connection: NatsConnection, token: EnrolmentToken, publicKey: string) {
  const subjects = subjectsOf(token.cluster);
  try {
    const body = JSON.stringify({ v: protocolVersion, publicKey });
    // The route to the service's server may be lost.
    const ask = ([next, ...others]: readonly string[]): Promise<Msg> =>
      requestAnswer(connection, subjects.enrolment(token.router), body, requestMaxMs).catch(async (error: unknown) => {
        if (next === undefined || !isUnanswered(error)) throw error;
        await moveConnection(connection, next, requestMaxMs);
        return ask(others);
      });
    const answer = await ask(otherServersOf(connection));
    const reply = validate(enrolmentReplySchema, answer.json(), 'internal', 'the answer is not understood');
    if (!reply.ok) throw QuorateError.fromWire(reply.error);
    return reply;
  } catch (error) {
    const failure = asRequestError(error, 'the enrolment');
    // A wildcard subscriber turns "no responders" into a timeout.
    if (failure.code !== 'no-responders' && failure.code !== 'timeout') throw failure;
    throw new QuorateError(failure.code === 'timeout' ? 'timeout' : 'no-responders', 'no enrolment service answers', {
      remedy:
        'Start `quorate auth serve` on the machine with the folder of `quorate auth init`, then try again with the same token.',
    });
  } finally {
    await connection.close();
  }
}

/**
 * Connects with the token's key. The key is written to `file` temporarily, because connections read seeds only from
 * files.
 */
async function connectWithToken(
  token: EnrolmentToken,
  own: Credentials,
  file: string,
  now: number,
): Promise<NatsConnection> {
  const { jwt, seed, expiresAt } = token;
  if (expiresAt <= now)
    throw new QuorateError('enrolment-refused', `the token expired at ${new Date(expiresAt).toISOString()}`);
  writeSecretFile(file, jwt === undefined ? `${seed}\n` : formatCreds({ jwt, seed }));
  try {
    return await openConnection({
      ...own,
      nkeySeedFile: jwt === undefined ? file : undefined,
      credsFile: jwt === undefined ? undefined : file,
      inbox: subjectsOf(token.cluster).inbox('enrolment', token.router),
    });
  } catch (error) {
    if (toQuorateError(error).code !== 'nats-refused') throw error;
    if (jwt !== undefined)
      throw new QuorateError('enrolment-refused', 'NATS refuses the token: it has expired, or was revoked', {
        cause: error,
      });
    throw new QuorateError(
      'enrolment-refused',
      'NATS refuses the token: it was used, has expired, was replaced, or has not reached the servers',
      {
        remedy: `If it is new: ${copyRemedy} Otherwise: \`quorate auth enrol router ${shellOperands(token.router)}\`.`,
        cause: error,
      },
    );
  } finally {
    rmSync(file, { force: true });
  }
}
