/** The router's side of an enrolment: creates a key, sends its public half, and waits until NATS accepts it. */
import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { QuorateError, toQuorateError, validate } from '../../messaging/errors.js';
import { asRequestError, type NatsConnection, openConnection } from '../../messaging/nats/connection.js';
import { createKeyPair, publicKeyOf } from '../../messaging/nats/nkeys.js';
import { protocolVersion } from '../../messaging/protocol.js';
import { enrolmentReplySchema } from '../../messaging/schemas/enrolment.js';
import { subjectsOf } from '../../messaging/subjects.js';
import { readTextFile } from '../../messaging/text/text-file.js';
import { toYaml } from '../presentation/serialize.js';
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
 * Can be repeated with the same token and folder: an existing key is used again, and nothing is sent if NATS already accepts it.
 * @throws QuorateError `enrolment-refused`, `no-responders`, `timeout`, `nats-unreachable`
 */
export async function enrol(token: EnrolmentToken, directory: string, now: number): Promise<EnrolledRouter> {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const seedFile = join(directory, 'router.seed');
  const authorityFile = join(directory, 'ca.pem');
  const publicKey = keyIn(seedFile);
  write(authorityFile, token.authority);
  const own = {
    servers: token.servers,
    nkeySeedFile: seedFile,
    tls: { caFile: authorityFile },
    name: `quorate enrol ${token.router}`,
  };
  if ((await isTaken(own)) === false) {
    if (token.expiresAt <= now)
      throw new QuorateError('enrolment-refused', `the token expired at ${new Date(token.expiresAt).toISOString()}`);
    await handIn(token, directory, authorityFile, publicKey);
    await untilTaken(own);
  }
  const configFile = join(directory, 'quorate.yaml');
  write(
    configFile,
    toYaml({
      nats: token.servers,
      cluster: token.cluster,
      nkeySeedFile: seedFile,
      tls: { caFile: authorityFile },
      router: { id: token.router, dataDir: directory },
    }),
  );
  return { router: token.router, publicKey, configFile };
}

/** @throws QuorateError `invalid-config` if the file holds something else. */
function keyIn(seedFile: string): string {
  if (existsSync(seedFile)) {
    const known = publicKeyOf(readTextFile(seedFile));
    if (known !== null) return known;
    throw new QuorateError('invalid-config', `${seedFile} holds no NKey seed`, {
      remedy: 'Move it away, and try again.',
    });
  }
  const pair = createKeyPair();
  write(seedFile, `${pair.seed}\n`);
  return pair.publicKey;
}

type Credentials = Parameters<typeof openConnection>[0];

/** @throws QuorateError `nats-unreachable` if no server answers. */
async function isTaken(own: Credentials): Promise<boolean> {
  try {
    await (await openConnection(own)).close();
    return true;
  } catch (error) {
    if (toQuorateError(error).code === 'nats-refused') return false;
    throw error;
  }
}

async function untilTaken(own: Credentials): Promise<void> {
  const deadline = performance.now() + acceptedMaxMs;
  // Until a server has loaded the new key, it refuses the connection.
  while (!(await isTaken(own).catch(() => false))) {
    if (performance.now() > deadline)
      throw new QuorateError('timeout', 'the key was submitted, but NATS does not accept it yet', {
        remedy: 'Check that `quorate auth serve` can reload the NATS servers, then try again. The key is kept.',
      });
    await new Promise((resolve) => setTimeout(resolve, acceptedPollMs));
  }
}

async function handIn(
  token: EnrolmentToken,
  directory: string,
  authorityFile: string,
  publicKey: string,
): Promise<void> {
  const subjects = subjectsOf(token.cluster);
  const connection = await withToken(token, directory, authorityFile);
  try {
    const body = JSON.stringify({ v: protocolVersion, publicKey });
    const answer = await connection.request(subjects.enrolment(token.router), body, { timeout: requestMaxMs });
    const reply = validate(enrolmentReplySchema, answer.json(), 'internal', 'the answer is not understood');
    if (!reply.ok) throw QuorateError.fromWire(reply.error);
  } catch (error) {
    const failure = asRequestError(error, 'the enrolment');
    if (failure.code !== 'no-responders') throw failure;
    throw new QuorateError('no-responders', 'no enrolment service answers', {
      remedy:
        'Start `quorate auth serve` on the machine with the folder of `quorate auth init`, then try again with the same token.',
    });
  } finally {
    await connection.close();
  }
}

/** Writes the token's key to a file while connecting, because a connection reads seeds only from files. */
async function withToken(token: EnrolmentToken, directory: string, caFile: string): Promise<NatsConnection> {
  const file = join(directory, 'token.seed');
  write(file, `${token.seed}\n`);
  try {
    return await openConnection({
      servers: token.servers,
      nkeySeedFile: file,
      tls: { caFile },
      name: `quorate enrol ${token.router}`,
      inbox: subjectsOf(token.cluster).inbox('enrolment', token.router),
    });
  } catch (error) {
    if (toQuorateError(error).code !== 'nats-refused') throw error;
    throw new QuorateError(
      'enrolment-refused',
      'the token is no longer valid: it was used, has expired, or was replaced',
      {
        cause: error,
      },
    );
  } finally {
    rmSync(file, { force: true });
  }
}

function write(path: string, text: string): void {
  const beside = `${path}.${process.pid}`;
  writeFileSync(beside, text, { mode: 0o600, flush: true });
  renameSync(beside, path);
}
