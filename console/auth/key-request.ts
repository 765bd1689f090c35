/** The router's side of operator mode: it creates a key, and has the leader sign it. */
import { existsSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { isRetryable, QuorateError, validate } from '../../messaging/errors.js';
import {
  asRequestError,
  type ConnectionOptions,
  type NatsConnection,
  openConnection,
} from '../../messaging/nats/connection.js';
import { readSeed } from '../../messaging/nats/credential-files.js';
import { formatCreds, writeSecretFile } from '../../messaging/nats/creds.js';
import { createKeyPair, publicKeyOf, signText } from '../../messaging/nats/nkeys.js';
import { protocolVersion } from '../../messaging/protocol.js';
import { type EnrolmentRequest, enrolmentReplySchema, provenText } from '../../messaging/schemas/enrolment.js';
import { subjectsOf } from '../../messaging/subjects.js';

export interface KeyExchange {
  readonly cluster: string;
  readonly router: string;
  /** Made with the token or with the router's present key. */
  readonly connection: NatsConnection;
  /** The seed of that key. */
  readonly seed: string;
  /** How the router connects; the file is replaced. */
  readonly own: ConnectionOptions & { readonly credsFile: string };
}

/** Long enough for an election, and for a queue of routers that enrol at once. */
const answerMaxMs = 15_000;
const attemptMaxMs = 2_000;
const retryAfterMs = 500;

/**
 * Returns the new public key. It can be repeated after an interruption, because the new seed is on disk before it is sent.
 * @throws QuorateError `enrolment-refused`, `no-responders`, `nats-refused`
 */
export async function obtainCreds({ cluster, router, connection, seed, own }: KeyExchange): Promise<string> {
  const seedFile = `${own.credsFile}.seed`;
  if (!existsSync(seedFile) || readSeed(seedFile) === seed) writeSecretFile(seedFile, `${createKeyPair().seed}\n`);
  const next = readSeed(seedFile);
  const publicKey = publicKeyOf(next) ?? '';
  const text = provenText(cluster, router, publicKey);
  const proof = { by: publicKeyOf(seed) ?? '', signature: signText(seed, text), possession: signText(next, text) };
  const jwt = await ask(connection, subjectsOf(cluster).enrolment(router), {
    v: protocolVersion,
    publicKey,
    proof,
  }).catch((error: unknown) => {
    // The key was not recorded, or has been revoked since: the next attempt needs another.
    if (error instanceof QuorateError && error.code === 'enrolment-refused') rmSync(seedFile);
    throw error;
  });
  const creds = formatCreds({ jwt, seed: next });
  const trialFile = `${own.credsFile}.next`;
  try {
    writeSecretFile(trialFile, creds);
    await (await openConnection({ ...own, credsFile: trialFile })).close();
  } finally {
    rmSync(trialFile, { force: true });
  }
  writeSecretFile(own.credsFile, creds);
  rmSync(seedFile);
  return publicKey;
}

async function ask(connection: NatsConnection, subject: string, request: EnrolmentRequest): Promise<string> {
  const deadline = performance.now() + answerMaxMs;
  for (;;) {
    try {
      const answer = await connection.request(subject, JSON.stringify(request), { timeout: attemptMaxMs });
      const reply = validate(enrolmentReplySchema, answer.json(), 'internal', 'the answer is not understood');
      if (!reply.ok) throw QuorateError.fromWire(reply.error);
      return reply.jwt ?? '';
    } catch (error) {
      const failure = asRequestError(error, 'the new key');
      // `version-mismatch`: somebody changed the router's entity at the same moment.
      if (!isRetryable(failure) && failure.code !== 'version-mismatch') throw failure;
      if (performance.now() > deadline)
        throw ['timeout', 'no-responders'].includes(failure.code) ? unanswered() : failure;
    }
    await sleep(retryAfterMs);
  }
}

function unanswered(): QuorateError {
  return new QuorateError('no-responders', 'no controller answers with a JWT for the new key', {
    remedy:
      'Check that the cluster has a leader (`quorate status`), that its controllers run with --router-signing-key-file, and that a leaf node in between has its link and lists this router. Then run the same command again.',
  });
}
