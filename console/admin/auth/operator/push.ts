/**
 * Revokes keys: fetches the account's JWT from the servers, adds the keys to its revocations, pushes it, and tests each
 * server. The test is needed because a server acknowledges and stores a pushed JWT even if it will never use it.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { QuorateError } from '../../../../messaging/errors.js';
import { formatCreds } from '../../../../messaging/nats/creds.js';
import { createKeyPair, type KeyPair } from '../../../../messaging/nats/nkeys.js';
import { signScopedUser } from '../../../../messaging/nats/user-jwt.js';
import { formatCount } from '../../../../messaging/util/words.js';
import type { Access } from '../access.js';
import { type Deployment, inOperatorMode, type OperatorDeployment } from '../deployment.js';
import type { Applied, ServerEffect } from '../effect.js';
import {
  accountName,
  mergeRevocations,
  readAccount,
  revocationsMax,
  signAccount,
  withPresentScopes,
} from './account.js';
import { testLeaf, testOthers, testServer } from './server-tests.js';
import { signingSeed } from './signing-keys.js';
import { connectSystem, leafServerName, lookUp, send } from './system.js';

export interface Push {
  /** Returns the changed record and the keys to revoke. If it throws, nothing is changed. */
  readonly change: (held: OperatorDeployment) => { readonly deployment: Deployment; readonly keys: readonly string[] };
  /**
   * Whether the keys belong to links of leaf nodes. Only the cluster's servers accept such keys, so the leaf nodes are
   * not tested. Any other key is also accepted by every leaf node.
   */
  readonly revokesLinks?: boolean;
  /**
   * Whether to also update the permissions of the roles. The servers then disconnect all clients of a changed role
   * once.
   */
  readonly renewsScopes?: boolean;
}

/** Maximum time that a push waits for the local clock to pass the issue time of the previous JWT. */
const clockBehindMaxMs = 5_000;

/**
 * Signs a new JWT of the account, pushes it, and tests the servers. The revocations are saved in the folder even if no
 * server is reached, and every later push contains them.
 */
export async function push(access: Access, wanted: Push, now: number): Promise<Applied> {
  const { store, servers } = access;
  const { trust } = inOperatorMode(access.deployment, 'a push');
  // Connect to each server separately, so that a hanging server does not delay the others, and so that a server without
  // routes also receives the push.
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
    const leaves = wanted.revokesLinks === true ? [] : (changed.leaves ?? []);
    const leafNames = leaves.map(({ name }) => leafServerName(name));
    const confirmed = first === null ? Promise.resolve([]) : send(first, changed.trust.accountJwt, leafNames);
    const keys = { revoked: await trialCreds(access, probe), valid: await trialCreds(access, createKeyPair()) };
    const pushed = { access, deployment: changed, keys };
    const ofLeaves = Promise.all(leaves.map((leaf) => testLeaf(pushed, leaf, confirmed)));
    const tested = await Promise.all(
      servers.map(async (server, at) => testServer(pushed, server, (await connecting[at]?.catch(() => null)) ?? null)),
    );
    // Several addresses may lead to the same server. Count it only once, so that it does not hide an untested server.
    const names = tested.map(({ name }) => name);
    const distinct = tested.filter(({ name }, at) => names.indexOf(name) === at).map(({ effect }) => effect);
    const addresses = distinct.map(({ server }) => server);
    const others = first === null ? [] : await testOthers(pushed, first, { addresses, names });
    return appliedOf(access, first !== null, [...distinct, ...others, ...(await ofLeaves)]);
  } finally {
    await Promise.all((await connections).map((each) => each?.close()));
  }
}

/**
 * Creates the creds with which a push is tested. Leaf nodes and controllers can see these keys, so the keys only have
 * the role of an enrolment token, and are not recorded in any router's entity.
 */
async function trialCreds({ store, deployment }: Access, { publicKey, seed }: KeyPair): Promise<string> {
  const signer = { account: inOperatorMode(deployment, 'a push').trust.account, seed: signingSeed(store, 'enrolment') };
  return formatCreds({ jwt: await signScopedUser({ name: 'trial', publicKey }, signer), seed });
}

function appliedOf({ acceptsUntested = false }: Access, done: boolean, servers: readonly ServerEffect[]): Applied {
  const sentence = done ? 'the account was pushed to NATS' : 'no NATS server could be reached';
  const has = (state: ServerEffect['state']): boolean => servers.some((each) => each.state === state);
  const isOpen = has('away') || (has('untested') && !acceptsUntested);
  const status = has('outdated') ? 'outdated' : isOpen ? 'unknown' : 'confirmed';
  return { reload: { done, sentence }, status, servers };
}

async function sign(
  { store, beforeRevoking }: Access,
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
      remedy: 'Give the cluster a new deployment: docs/guides/security.md, "Replacing all keys".',
    });
  await untilLaterThan(newest.issuedAt);
  await beforeRevoking?.();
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

/**
 * Waits until a new JWT would be issued in a later second than `issuedAt`. Servers compare JWTs by their issue time in
 * seconds. If the new JWT were not later, a server that missed the push would undo it on its return.
 */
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
