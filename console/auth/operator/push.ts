/**
 * Revokes keys: looks up the account's JWT on the servers, adds the keys, pushes it, and tests each server. A server's answer to
 * a push proves nothing, because it also stores a JWT that it will never use. The seed of a revoked key is often not here, so the
 * same JWT revokes a probe key, which each server must then refuse while it still accepts a valid one.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import * as z from 'zod';
import { parseJson } from '../../../messaging/api-client.js';
import { QuorateError } from '../../../messaging/errors.js';
import type { Msg, NatsConnection } from '../../../messaging/nats/connection.js';
import { formatCreds, userClaimsOf } from '../../../messaging/nats/creds.js';
import { createKeyPair } from '../../../messaging/nats/nkeys.js';
import { subjectsOf } from '../../../messaging/subjects.js';
import { formatCount } from '../../../messaging/text/words.js';
import { type Access, connectWith, keyFileOf, registrar, tryKey } from '../access.js';
import { type Deployment, inOperatorMode, type OperatorDeployment, type Trust } from '../deployment.js';
import type { Applied, ServerEffect } from '../effect.js';
import {
  accountName,
  mergeRevocations,
  readAccount,
  revocationsMax,
  signAccount,
  withPresentScopes,
} from './account.js';
import { systemUser } from './create.js';
import { signIdentity } from './identities.js';
import { signingSeed } from './signing-keys.js';

export interface Push {
  /** Changes the record, and names the keys to revoke. If it throws, nothing is changed. */
  readonly change: (held: OperatorDeployment) => { readonly deployment: Deployment; readonly keys: readonly string[] };
  /** Leaf nodes that must confirm the push. */
  readonly leaves?: readonly string[];
  /** Also brings the permissions of the roles up to date. The servers then disconnect all clients of a changed role once. */
  readonly renewsScopes?: boolean;
}

export const updateSubject = '$SYS.REQ.CLAIMS.UPDATE';

const answersMaxMs = 1_000;
/** Servers of one cluster answer within this time of each other. */
const answersApartMs = 50;
const leavesMaxMs = 3_000;
const effectMaxMs = 3_000;
const effectPollMs = 50;
const awayAttemptsMin = 3;
/** A push waits this long for its own clock to pass the time of the JWT before it. */
const clockBehindMaxMs = 5_000;

export function leafServerName(leaf: string): string {
  return `leaf-${leaf}`;
}

/** The prefix of the subjects on which servers answer, in the system account. */
export function pushInbox(cluster: string): string {
  return subjectsOf(cluster).inbox(registrar.role, registrar.name);
}

function connectSystem(access: Access, servers: readonly string[]): Promise<NatsConnection> {
  const credsFile = access.store.credsFile(systemUser);
  return connectWith(access, { servers, credsFile, inbox: pushInbox(access.deployment.cluster) });
}

/** The revocations are saved in the folder even if no server is reached, and every later push contains them. */
export async function push(access: Access, wanted: Push, now: number): Promise<Applied> {
  const { store, servers } = access;
  const { trust } = inOperatorMode(access.deployment, 'a push');
  // Connect to each server, so that one that hangs delays no other, and one without routes gets the push too.
  const connecting = servers.map((server) => connectSystem(access, [server]));
  const connections = Promise.all(connecting.map((each) => each.catch(() => null)));
  try {
    const first = await Promise.any(connecting).catch(() => null);
    const probe = createKeyPair();
    const found = first === null ? [] : await lookUp(first, trust);
    const changed = inOperatorMode(
      await store.change(now, (held) => sign(access, held, wanted, found, probe.publicKey)),
      'a push',
    );
    const { accountJwt } = changed.trust;
    const leaves = first === null ? Promise.resolve([]) : send(first, accountJwt, wanted.leaves ?? []);
    const jwt = await signIdentity(store, changed, registrar, probe.publicKey);
    const tested = await store.withTemporaryFile(formatCreds({ jwt, seed: probe.seed }), (probeFile) =>
      Promise.all(
        servers.map(async (server, at): Promise<ServerEffect> => {
          const connection = (await connecting[at]?.catch(() => null)) ?? null;
          const state =
            connection === null ? 'away' : await test(access, server, connection, { accountJwt, probeFile });
          return { server, state };
        }),
      ),
    );
    // Several addresses may lead to one server, which must not stand in for the others.
    const names = (await connections).map((each, at) => each?.info?.server_name ?? servers[at] ?? '');
    const distinct = tested.filter((_effect, at) => names.indexOf(names[at] ?? '') === at);
    const isPartial = first !== null && distinct.length < changed.hosts.length;
    const others = isPartial ? await askOthers(first, new Set(names), changed) : [];
    const answered = await leaves;
    const ofLeaves = (wanted.leaves ?? []).map(
      (leaf): ServerEffect => ({ server: `leaf ${leaf}`, state: answered.includes(leaf) ? 'applied' : 'away' }),
    );
    return appliedOf(first !== null, [...distinct, ...others, ...ofLeaves]);
  } finally {
    await Promise.all((await connections).map((each) => each?.close()));
  }
}

function appliedOf(done: boolean, servers: readonly ServerEffect[]): Applied {
  const sentence = done ? 'the account was pushed to NATS' : 'no NATS server could be reached';
  const has = (state: ServerEffect['state']): boolean => servers.some((each) => each.state === state);
  return { reload: { done, sentence }, seen: has('outdated') ? false : has('away') ? null : true, servers };
}

async function sign(
  { store }: Access,
  held: Deployment,
  { change, renewsScopes = false }: Push,
  found: readonly string[],
  probe: string,
): Promise<Deployment> {
  const before = inOperatorMode(held, 'a push');
  const { cluster, trust } = before;
  const { deployment, keys } = change(before);
  const own = readAccount(trust.accountJwt);
  const accounts = [own, ...found.flatMap((jwt) => (jwt === trust.accountJwt ? [] : readIfOurs(jwt, own)))];
  const newest = accounts.reduce((one, other) => (other.issuedAt > one.issuedAt ? other : one));
  const revocations = mergeRevocations(accounts, keys, probe);
  if (Object.keys(revocations).length > revocationsMax + 1)
    throw new QuorateError('too-large', `a deployment cannot revoke more than ${formatCount(revocationsMax)} keys`, {
      remedy: 'Give the cluster a new deployment: docs/security.md, "Replacing all keys".',
    });
  await untilLaterThan(newest.issuedAt);
  const signingKeys = renewsScopes ? withPresentScopes(cluster, newest.signingKeys) : newest.signingKeys;
  const account = { name: accountName(cluster), publicKey: trust.account };
  const accountJwt = await signAccount(account, { signingKeys, revocations }, signingSeed(store, 'operator'));
  return { ...deployment, trust: { ...trust, accountJwt } };
}

function readIfOurs(jwt: string, own: ReturnType<typeof readAccount>): readonly ReturnType<typeof readAccount>[] {
  try {
    const found = readAccount(jwt);
    return found.issuer === own.issuer && found.account === own.account ? [found] : [];
  } catch {
    return [];
  }
}

/** Servers compare JWTs by their second. With the same or an earlier one, a server that was away would undo the push. */
async function untilLaterThan(issuedAt: number): Promise<void> {
  const waitMs = (): number => (issuedAt + 1) * 1_000 - Date.now();
  if (waitMs() > clockBehindMaxMs)
    throw new QuorateError(
      'operation-failed',
      `the account was last signed at ${new Date(issuedAt * 1_000).toISOString()}, which this machine's clock has not reached`,
      { remedy: 'Set the clock of this machine, or wait until that time. Nothing was changed.' },
    );
  while (waitMs() > 0) await sleep(waitMs());
}

async function gather(connection: NatsConnection, subject: string, body: string): Promise<readonly Msg[]> {
  const all: Msg[] = [];
  try {
    const options = { strategy: 'stall', stall: answersApartMs, maxWait: answersMaxMs } as const;
    for await (const message of await connection.requestMany(subject, body, options)) all.push(message);
  } catch {
    // The servers are tested afterwards.
  }
  return all;
}

async function lookUp(connection: NatsConnection, { account }: Trust): Promise<readonly string[]> {
  const answers = await gather(connection, `$SYS.REQ.ACCOUNT.${account}.CLAIMS.LOOKUP`, '');
  return [...new Set(answers.map((message) => message.string()))];
}

const updatedSchema = z.object({ server: z.object({ name: z.string() }), data: z.object({ code: z.literal(200) }) });

/** Returns those of the leaves that have answered. Their ports are often closed to this machine, so they cannot be tested. */
async function send(connection: NatsConnection, jwt: string, leaves: readonly string[]): Promise<readonly string[]> {
  const missing = new Set(leaves.map(leafServerName));
  try {
    for await (const answer of await connection.requestMany(updateSubject, jwt, { maxWait: leavesMaxMs })) {
      missing.delete(updatedSchema.safeParse(parseJson(answer)).data?.server.name ?? '');
      if (missing.size === 0) break;
    }
  } catch {
    // Each server that lacks the JWT gets it again in its test.
  }
  return leaves.filter((leaf) => !missing.has(leafServerName(leaf)));
}

async function test(
  access: Access,
  server: string,
  connection: NatsConnection,
  { accountJwt, probeFile }: { readonly accountJwt: string; readonly probeFile: string },
): Promise<ServerEffect['state']> {
  const deadline = performance.now() + effectMaxMs;
  for (let attempt = 1; ; attempt += 1) {
    const probe = await tryKey(access, server, { credsFile: probeFile });
    const valid = probe === 'refused' ? await tryKey(access, server, keyFileOf(access, registrar)) : probe;
    if (probe === 'refused' && valid === 'accepted') return 'applied';
    // The server has just accepted a connection, so a single slow attempt does not show that it is away.
    const hasTriedEnough = valid !== 'away' || attempt >= awayAttemptsMin;
    if (performance.now() > deadline && hasTriedEnough) return valid === 'away' ? 'away' : 'outdated';
    if (attempt === 2) await send(connection, accountJwt, []);
    await sleep(effectPollMs);
  }
}

const loadedSchema = z.object({ server: z.object({ name: z.string() }), data: z.object({ jwt: z.string() }) });

/**
 * Through a tunnel, only some servers can be tested. The others say which JWT of the account they have in use, which is not the
 * same as having stored it. One that does not answer has no name here.
 */
async function askOthers(
  connection: NatsConnection,
  testedNames: ReadonlySet<string>,
  { hosts, trust }: OperatorDeployment,
): Promise<readonly ServerEffect[]> {
  const expected = hosts.length - testedNames.size;
  const states = new Map<string, ServerEffect['state']>();
  const deadline = performance.now() + effectMaxMs;
  for (;;) {
    for (const answer of await gather(connection, `$SYS.REQ.ACCOUNT.${trust.account}.INFO`, '')) {
      const said = loadedSchema.safeParse(parseJson(answer)).data;
      if (said !== undefined && !testedNames.has(said.server.name))
        states.set(said.server.name, said.data.jwt === trust.accountJwt ? 'applied' : 'outdated');
    }
    const isComplete = states.size >= expected && ![...states.values()].includes('outdated');
    if (isComplete || performance.now() > deadline) break;
    await sleep(effectPollMs);
  }
  const silent = Array.from(
    { length: Math.max(0, expected - states.size) },
    (): ServerEffect => ({ server: 'a server that --nats does not name', state: 'away' }),
  );
  return [...[...states].map(([server, state]) => ({ server, state })), ...silent];
}

const connectionsPageMax = 256;
const connectionsSchema = z.object({
  data: z.object({
    total: z.number(),
    connections: z.array(z.object({ jwt: z.string().default('') })).nullable(),
  }),
});

/** The public keys of the clients that are connected under this name, on the servers that answer. */
export async function connectedKeys(access: Access, name: string): Promise<readonly string[]> {
  const { account } = inOperatorMode(access.deployment, 'a list of connections').trust;
  const connection = await connectSystem(access, access.servers).catch(() => null);
  if (connection === null) return [];
  const keys = new Set<string>();
  try {
    for (let offset = 0, total = 1; offset < total; offset += connectionsPageMax) {
      const body = JSON.stringify({ auth: true, offset, limit: connectionsPageMax });
      const answers = await gather(connection, `$SYS.REQ.ACCOUNT.${account}.CONNZ`, body);
      const pages = answers.flatMap((answer) => connectionsSchema.safeParse(parseJson(answer)).data?.data ?? []);
      total = Math.max(0, ...pages.map((page) => page.total));
      // Not `name_tag`: newer servers put the name of the account there.
      for (const user of pages.flatMap((page) => page.connections ?? []).map(({ jwt }) => userClaimsOf(jwt)))
        if (user?.name === name) keys.add(user.sub);
    }
  } finally {
    await connection.close();
  }
  return [...keys];
}
