/** Keys in operator mode. Each key is recorded in the folder and in the register before it is handed out. */

import { keepAside } from '../../../messaging/files/keep-aside.js';
import { createKeyPair } from '../../../messaging/nats/credentials/nkeys.js';
import {
  heldBy,
  isCurrent,
  isRevoked,
  isValidKey,
  replacedKeysIn,
} from '../../../messaging/rules/registers/key-register.js';
import { pollLast } from '../../../messaging/util/poll.js';
import { plural } from '../../../messaging/util/words.js';
import { isRetryable, QuorateError } from '../../../messaging/wire/errors.js';
import type { KeyEntry, KeyHolder } from '../../../messaging/wire/schemas/keys.js';
import { type Access, flagsOf, withControllers } from '../access.js';
import { type Applied, isConfirmed, nothingToApply, testedSentence } from '../effect.js';
import { type Deployment, known, trustOf } from '../folder/deployment.js';
import { entriesOf, withEntries } from '../folder/key-entries.js';
import { unmarkedDeployKeys } from '../folder/upgrade-folder.js';
import type { KeyManager, NextKey, Purpose, Pushed, Who } from '../key-manager.js';
import { type AccountState, mergeAccounts, readAccount } from './account.js';
import { unknownKeys } from './connected-keys.js';
import { createOperatorDeployment } from './create.js';
import { renewCertificates } from './host-folders.js';
import { exchangeHosts } from './host-register.js';
import { addIdentity, keyWasRevoked, recordIdentity, recordKey, writeKeyFile } from './identities.js';
import { cutOffLeaves } from './leaf-links.js';
import { push } from './push.js';
import {
  deliver,
  deliverNewKey,
  exchange,
  knownEntries,
  readRegister,
  refuseIfRevoked,
  save,
  whyUnreached,
} from './register.js';
import { withResolvers } from './resolvers.js';
import { limitWarning, refusedIn, refuseOverLimit, revocationsOf } from './revocations.js';
import { find, revoke } from './revoke.js';
import { clearReplacedTags, issueToken } from './routers.js';

export const operatorKeys: KeyManager = {
  async create(store, wanted, identities) {
    await createOperatorDeployment(store, wanted);
    for (const who of identities) await addIdentity(store, who, wanted.now);
    return renewCertificates(store, wanted.now);
  },
  open,
  list,
  async add(access, who, publicKey, now) {
    const pair = publicKey === undefined ? createKeyPair() : { publicKey };
    if (pair.publicKey in (access.serverRevocations ?? {})) throw keyWasRevoked();
    await deliverNewKey(access, await recordIdentity(access.store, who, pair.publicKey, now), now);
    keepAside('seed' in pair ? access.store.credsFile(who) : access.store.jwtFile(who));
    await writeKeyFile(access.store, who, pair);
    return nothingToApply;
  },
  addNext,
  dropOld: (access, who, now) =>
    revokeAllBut(access, who, [known(access.store.read(), who.role, who.name).publicKey], now),
  issueToken,
  find,
  revoke,
  push: synchronise,
};

const revocationsIn = (deployment: Deployment) => readAccount(trustOf(deployment).accountJwt).revocations;

async function open(folder: Access, purpose: Purpose, now: number): Promise<Access> {
  const { store, deployment } = folder;
  if (purpose === 'read') {
    const remote = await withControllers(folder, (client) => readRegister(client));
    return remote instanceof QuorateError
      ? { ...folder, registerError: remote }
      : { ...folder, deployment: withEntries(deployment, remote) };
  }
  const access = await exchangeHosts({ ...folder, registerError: await exchange(folder, now) }, now);
  if (purpose === 'revoke') return { ...access, deployment: store.read() };
  const accounts = access.registerError?.code === 'nats-unreachable' ? [] : await accountsOnServers(access);
  await catchUp(access, accounts, now);
  return { ...access, deployment: store.read(), serverRevocations: mergeAccounts(accounts).revocations };
}

export async function withServerRevocations(access: Access): Promise<Access> {
  return { ...access, serverRevocations: mergeAccounts(await accountsOnServers(access)).revocations };
}

/** Commands go on without the servers. Each push reads them again, and never drops a revocation. */
async function accountsOnServers(access: Access): Promise<readonly AccountState[]> {
  const found = await withResolvers(access, (resolvers) => resolvers.lookUp());
  if (found !== 'unknown') return found.accounts;
  if (access.registerError === undefined)
    access.warn?.('the NATS servers did not list their revocations, so it is not known whether they have all of them');
  return [];
}

/**
 * Pushes missing revocations. A key that the folder has just delivered may belong to an identity that was revoked
 * meanwhile, and the servers may have been restored from a backup.
 */
async function catchUp(access: Access, accounts: readonly AccountState[], now: number): Promise<void> {
  const { store, registerError, warn } = access;
  const mayLackKeys = entriesOf(store.read()).some((each) => each.restored === true && each.role === 'router');
  if (registerError === undefined && mayLackKeys) await recordConnected(access, now);
  const pushed = revocationsIn(store.read());
  const revoked = entriesOf(store.read())
    .filter((entry) => entry.kind === 'key' && isRevoked(entry))
    .map(({ publicKey }) => publicKey);
  const lost = revoked.filter((key) => key in pushed && accounts.some(({ revocations }) => !(key in revocations)));
  if (lost.length > 0)
    warn?.(`a NATS server lacks the revocation of ${plural(lost.length, 'key')}, so the revocations are pushed again`);
  if (lost.length > 0 || (registerError === undefined && revoked.some((key) => !(key in pushed)))) {
    const { applied } = await push(access, {}, now);
    if (!isConfirmed(applied))
      warn?.(
        `earlier revocations are not confirmed (${testedSentence(applied)}). Run \`quorate auth push${flagsOf(access).dirAndNats}\`.`,
      );
    return;
  }
  const warning = limitWarning(pushed);
  if (warning !== null) warn?.(warning);
}

async function recordConnected(access: Access, now: number): Promise<void> {
  const connected = await unknownKeys(access);
  const entries = [...connected.entries, ...unmarkedDeployKeys(access.store.read(), access.store, connected.jwts)];
  if (entries.length === 0) return;
  // Read the register again first: it has the complete entry of a router that has enrolled meanwhile.
  await deliver(access, now);
  await save(access.store, entries, now);
  await deliver(access, now);
}

async function list(access: Access, now: number): Promise<Deployment> {
  const entries = knownEntries(access);
  if (access.registerError !== undefined)
    access.warn?.(
      `this list may be incomplete, because the register could not be read: ${whyUnreached(access, access.registerError)}`,
    );
  const recorded = entries instanceof QuorateError ? entriesOf(access.deployment) : entries;
  const refused = refusedIn(access.serverRevocations ?? {}, recorded, now);
  const all = withEntries(access.deployment, [...recorded, ...refused], true);
  const enrolments = entriesOf(all)
    .filter((entry) => entry.kind === 'token' && isCurrent(entry))
    .map(({ name, publicKey, expiresAt = 0 }) => ({ router: name, publicKey, expiresAt }));
  return { ...all, enrolments };
}

async function addNext(access: Access, who: Who, { kept, publicKey }: NextKey, now: number): Promise<Applied> {
  const { store } = access;
  const identity = known(store.read(), who.role, who.name);
  const old = heldBy(entriesOf(store.read()), who).filter(isValidKey);
  const ended = old.filter((key) => key.publicKey !== kept).map((key) => ({ ...key, revokedAt: now }));
  // The servers may know of a revocation that has not reached the register or this folder.
  const accounts = await accountsOnServers(access);
  const { revocations } = mergeAccounts([readAccount(trustOf(store.read()).accountJwt), ...accounts]);
  if (refusedIn(revocations, old, now).length === old.length)
    throw new QuorateError(
      'key-revoked',
      `another copy of the folder has revoked or replaced the key of ${who.role} ${who.name}`,
      'Use that copy, or run `quorate auth push` with it while the cluster has a quorum.',
    );
  refuseOverLimit(revocations, { ...revocations, ...revocationsOf(ended) }, false);
  const pair = publicKey === undefined ? createKeyPair() : { publicKey };
  const key = await recordKey(store, identity, pair.publicKey, now, (held) => known(held, who.role, who.name));
  await deliverNewKey(access, key, now);
  if (publicKey === undefined) await writeKeyFile(store, identity, pair);
  const replaced = old.filter((each) => each.publicKey !== key.publicKey).map((each) => ({ ...each, replacedAt: now }));
  await save(store, replaced, now);
  const applied = ended.length > 0 ? await revokeAllBut(access, who, [key.publicKey, kept], now) : nothingToApply;
  await deliver(access, now, who);
  refuseIfRevoked(access, key);
  return applied;
}

export async function revokeAllBut(
  access: Access,
  holder: KeyHolder,
  kept: readonly (string | null)[],
  now: number,
): Promise<Applied> {
  const revokes = (entries: readonly KeyEntry[]): readonly KeyEntry[] =>
    heldBy(entries, holder)
      .filter((key) => isValidKey(key) && !kept.includes(key.publicKey))
      .map((key) => ({ ...key, revokedAt: now }));
  return (await push(access, { revokes, holder }, now)).applied;
}

/** Time for the controllers to reconnect and elect a leader, after the servers have regained the account. */
const returnPoll = { timeoutMs: 15_000, everyMs: 500 };

/** Pushes all revocations with up-to-date permissions, and revokes the keys that routers have replaced. */
async function synchronise(opened: Access, now: number): Promise<Pushed> {
  let access = opened;
  // Either the servers' stored permissions do not cover the register, or the servers have lost the account. A push repairs
  // both.
  if (access.registerError?.code === 'nats-refused') {
    await push(access, { renewsScopes: true }, now);
    const isFinal = (error: QuorateError | undefined): boolean => error === undefined || !isRetryable(error);
    access = { ...opened, registerError: await pollLast(() => exchange(opened, now), isFinal, returnPoll) };
    access = await exchangeHosts(access, now);
  }
  if (access.registerError === undefined) await recordConnected(access, now);
  const entries = knownEntries(access);
  const { revocable, kept } = replacedKeysIn(entries instanceof QuorateError ? [] : entries);
  const replaced = revocable.map((key) => ({ ...key, revokedAt: now }));
  const { applied } = await push(access, { renewsScopes: true, revokes: () => replaced }, now).catch(
    async (error: unknown) => {
      // At the limit, the servers must still receive the earlier revocations.
      if (error instanceof QuorateError && error.code === 'too-large') await push(access, { renewsScopes: true }, now);
      throw error;
    },
  );
  if (replaced.length > 0) await clearReplacedTags(access);
  return {
    ...applied,
    replaced: entries instanceof QuorateError ? entries : replaced.length,
    cutOff: await cutOffLeaves(access, applied),
    unconfirmed: kept.map(({ name }) => name),
  };
}
