/**
 * Sends the revocations to the NATS servers, and tests each server. A server stores whichever JWT it receives last, so a
 * push is the union of the register, the folder and what the servers have, and is repeated until they all hold it.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { formatCreds } from '../../../messaging/nats/credentials/creds.js';
import { createKeyPair, type KeyPair } from '../../../messaging/nats/credentials/nkeys.js';
import { isValidKey } from '../../../messaging/rules/registers/key-register.js';
import { signScopedUser } from '../../../messaging/rules/registers/user-jwt.js';
import type { QuorateError } from '../../../messaging/wire/errors.js';
import type { KeyEntry, KeyHolder } from '../../../messaging/wire/schemas/keys.js';
import type { Access } from '../access.js';
import { type Applied, isConfirmed, type ServerEffect } from '../effect.js';
import { type Deployment, inOperatorMode, trustOf } from '../folder/deployment.js';
import { entriesOf, withEntries } from '../folder/key-entries.js';
import { accountName, includesAll, mergeAccounts, readAccount, signAccount, withPresentScopes } from './account.js';
import { withDerivedRoles } from './derived-roles.js';
import { deliverHosts } from './host-register.js';
import { deliver } from './register.js';
import { type Lookup, type Resolvers, withResolvers } from './resolvers.js';
import {
  limitWarning,
  mergeRevocations,
  refusedIn,
  refuseOverLimit,
  revocationsOf,
  untilExpiry,
  withLevel,
} from './revocations.js';
import { testServers } from './server-tests.js';
import { signingSeed, witnessKey } from './signing-keys.js';
import { refreshBundles } from './stored-bundles.js';

export interface Push {
  /** Returns the entries that record the revocation. If it throws, nothing is changed. */
  readonly revokes?: (entries: readonly KeyEntry[]) => readonly KeyEntry[];
  /** The identity of these entries, if they all have the same. */
  readonly holder?: KeyHolder;
  /** Whether the revocation may use the reserve for stolen keys. */
  readonly usesReserve?: boolean;
  /** Whether to update the permissions of the roles. The servers then disconnect the clients of a changed role once. */
  readonly renewsScopes?: boolean;
}

/** Maximum number of JWTs that a push sends while other pushes replace them. */
const roundsMax = 8;
const roundsApartMaxMs = 200;
/** How long the keys that test a push are valid. It allows for servers whose clocks differ. */
const trialValidMs = 10 * 60_000;

/** The revocation is saved in the folder even if no server is reached, and every later push contains it. */
export function push(
  access: Access,
  wanted: Push,
  now: number,
): Promise<{ readonly applied: Applied; readonly undelivered: QuorateError | undefined }> {
  const seed = signingSeed(access.store, 'operator');
  return withResolvers(access, async (resolvers) => {
    const first = await resolvers.lookUp();
    await access.store.change(now, async (held) => {
      const changed = withRevocation(held, wanted, first, now);
      await access.beforeRevoking?.();
      return changed;
    });
    refreshBundles(access);
    const undelivered = await deliver(access, now, wanted.holder);
    if (first === 'unknown') return { applied: notPushed(access, resolvers), undelivered };
    const probe = createKeyPair();
    const expiresAt = first.time + trialValidMs;
    // Only the cluster's servers accept the key of a link. Any other key also works at every leaf node.
    const links =
      wanted.holder?.role === 'leaf' ? [] : entriesOf(access.store.read()).filter(({ role }) => role === 'leaf');
    const leaves = [...new Set(links.filter(isValidKey).map(({ name }) => name))];
    const round = { access, resolvers, seed, wanted, now, probe: { [probe.publicKey]: untilExpiry(expiresAt) } };
    const stored = await settle(round);
    const keys = {
      revoked: await trialCreds(access, probe, expiresAt),
      valid: await trialCreds(access, createKeyPair(), expiresAt),
    };
    const servers = await testServers({ access, keys, resolvers, leaves, stored: stored?.servers ?? [] });
    // Another push may have arrived during the tests.
    const isStable = stored !== null && (await settle(round)) !== null;
    refreshBundles(access);
    if (undelivered === undefined) await deliverHosts(access, isStable ? 'pushed' : 'changed');
    const warning = limitWarning(readAccount(trustOf(access.store.read()).accountJwt).revocations);
    if (warning !== null) access.warn?.(warning);
    const applied = appliedOf(access, isStable, servers);
    const storeErrors = resolvers.storeErrors();
    return {
      applied: isConfirmed(applied) || storeErrors.length === 0 ? applied : { ...applied, storeErrors },
      undelivered,
    };
  });
}

function withRevocation(
  held: Deployment,
  { revokes, usesReserve = false }: Push,
  found: Lookup | 'unknown',
  now: number,
): Deployment {
  const onServers = found === 'unknown' ? [] : found.accounts;
  const { revocations } = mergeAccounts([readAccount(trustOf(held).accountJwt), ...onServers]);
  const before = withEntries(held, refusedIn(revocations, entriesOf(held), now));
  const after = withEntries(before, revokes?.(entriesOf(before)) ?? []);
  const allOf = (deployment: Deployment) => mergeRevocations([revocations, revocationsOf(entriesOf(deployment))]);
  refuseOverLimit(allOf(before), allOf(after), usesReserve);
  return after;
}

interface Round {
  readonly access: Access;
  readonly resolvers: Resolvers;
  readonly seed: string;
  readonly wanted: Push;
  readonly probe: Readonly<Record<string, number>>;
  readonly now: number;
}

/** Reads, merges and sends until every server that answers has all revocations. Returns null if that was not observed. */
async function settle({
  access: { store, recordedLevel },
  resolvers,
  seed,
  wanted,
  probe,
  now,
}: Round): Promise<Lookup | null> {
  for (let round = 0; round < roundsMax; round += 1) {
    if (round > 1) await sleep(Math.random() * roundsApartMaxMs);
    const found = await resolvers.lookUp();
    if (found === 'unknown') return null;
    const held = inOperatorMode(store.read(), 'a push');
    const known = mergeAccounts([readAccount(held.trust.accountJwt), ...resolvers.seen()]);
    const revocations = mergeRevocations([known.revocations, revocationsOf(entriesOf(held)), probe], found.time);
    const state = {
      signingKeys:
        wanted.renewsScopes === true
          ? withDerivedRoles(store, held.cluster, withPresentScopes(held.cluster, known.signingKeys))
          : known.signingKeys,
      revocations: withLevel(known.revocations, revocations, witnessKey(store), recordedLevel),
      // A server that was not read may hold later revocations. Its JWT must then stay the newer one.
      issuedAt: Math.max(
        known.issuedAt + 1,
        found.servers.length < held.hosts.length ? 0 : Math.floor(found.time / 1_000),
      ),
    };
    if (found.accounts.length >= found.servers.length && found.accounts.every((each) => includesAll(each, state)))
      return found.isComplete ? found : null;
    const accountJwt = signAccount({ name: accountName(held.cluster), publicKey: held.trust.account }, state, seed);
    await resolvers.send(accountJwt);
    await store.change(now, (latest) => ({ ...latest, trust: { ...trustOf(latest), accountJwt } }));
  }
  return null;
}

/** Leaf nodes and controllers can see the keys that test a push, so these have the role of a token that enrols nothing. */
async function trialCreds(
  { store, deployment }: Access,
  { publicKey, seed }: KeyPair,
  expiresAt: number,
): Promise<string> {
  const signer = { account: trustOf(deployment).account, seed: signingSeed(store, 'enrolment') };
  return formatCreds({ jwt: await signScopedUser({ name: 'trial', publicKey, expiresAt }, signer), seed });
}

function notPushed({ servers }: Access, { connections }: Resolvers): Applied {
  const sentence =
    connections.size === 0
      ? 'no NATS server could be reached'
      : 'the revocations on the NATS servers could not be read, so nothing was pushed';
  return {
    reload: { done: false, sentence },
    status: 'unknown',
    servers: servers.map((server) => ({ server, state: 'away' })),
  };
}

function appliedOf({ acceptsUntested = false }: Access, isStable: boolean, servers: readonly ServerEffect[]): Applied {
  const sentence = isStable
    ? 'the account was pushed to NATS'
    : 'the account could not be read back from every NATS server';
  const has = (state: ServerEffect['state']): boolean => servers.some((each) => each.state === state);
  const isOpen = !isStable || has('away') || (has('untested') && !acceptsUntested);
  const status = has('outdated') ? 'outdated' : isOpen ? 'unknown' : 'confirmed';
  return { reload: { done: isStable, sentence }, status, servers };
}
