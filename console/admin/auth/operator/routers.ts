/**
 * The keys of routers in operator mode. The controllers sign these keys, so they are recorded in the model and not in
 * the folder.
 */
import { QuorateError } from '../../../../messaging/errors.js';
import { createKeyPair } from '../../../../messaging/nats/nkeys.js';
import { signScopedUser } from '../../../../messaging/nats/user-jwt.js';
import {
  formatTokenTag,
  keysOfRouter,
  keyTag,
  replacedKeysOf,
  replacedKeysTag,
  tokenTag,
} from '../../../../messaging/revocation.js';
import type { Entity } from '../../../../messaging/schemas/model.js';
import { type Access, withControllers } from '../access.js';
import { type Deployment, identityOf, inOperatorMode, keysOf, withoutIdentity, withRevocation } from '../deployment.js';
import type { Applied } from '../effect.js';
import { notInFolder, routerHasKey } from '../folder-flags.js';
import { allOfKind, type Marked, markRevoked, routerEntity } from '../model-mark.js';
import { readAccount } from './account.js';
import { push } from './push.js';
import { signingSeed } from './signing-keys.js';
import { connectedKeys } from './system.js';

/**
 * Creates a token, and records it in the router's entity, where it replaces any earlier token.
 * @throws QuorateError `already-exists` if the router has a valid key, or the error of the request to the leader
 */
export async function issueToken(
  access: Access,
  router: string,
  expiresAt: number,
): Promise<{ readonly seed: string; readonly jwt: string }> {
  const { trust } = inOperatorMode(access.deployment, 'this token');
  const hasKey = routerHasKey(router);
  if (identityOf(access.deployment, 'router', router) !== undefined) throw hasKey;
  const { publicKey, seed } = createKeyPair();
  const signer = { account: trust.account, seed: signingSeed(access.store, 'enrolment') };
  const jwt = await signScopedUser({ name: router, publicKey, expiresAt }, signer);
  const { revocations } = readAccount(trust.accountJwt);
  const failure = await withControllers(access, async (client) => {
    const [kind, id] = ['router', router] as const;
    const tags = { [tokenTag]: formatTokenTag({ publicKey, expiresAt }) };
    const entity = await routerEntity(client, router);
    if (entity === null) return void (await client.request('model.create', { kind, id, name: router, tags }));
    if (keysOfRouter(entity).some((key) => !(key in revocations))) throw hasKey;
    const patch = { tags: { ...tags, [keyTag]: null, [replacedKeysTag]: null } };
    await client.request('model.update', { kind, id, version: entity.version, patch });
  });
  if (failure instanceof QuorateError) throw failure;
  return { seed, jwt };
}

export interface RevokedRouter extends Applied {
  /** The result of disabling the router in the model. */
  readonly marked: Marked['outcome'] | QuorateError;
}

/** Disables the router and revokes all its keys. It is safe to repeat. @throws QuorateError `not-found` */
export async function revokeRouter(access: Access, router: string, now: number): Promise<RevokedRouter> {
  const { deployment, store } = access;
  const isInFolder = [...deployment.identities, ...deployment.revoked].some(
    ({ role, name }) => role === 'router' && name === router,
  );
  // Disable the router first, so that it cannot obtain another key after its keys are read and before they are revoked.
  const marked = await withControllers(access, async (client) => {
    const isKnown = isInFolder || (await routerEntity(client, router)) !== null;
    return isKnown || (await strayKeys(access, router)).length > 0 ? markRevoked(client, router, now) : null;
  });
  if (marked === null) throw notInFolder(`router ${router}`);
  const revoke = (signed: readonly string[]): Promise<Applied> =>
    push(access, { change: (held) => withoutRouter(held, router, signed, now) }, now);
  const applied = await revoke(marked instanceof QuorateError ? [] : keysOfRouter(marked.entity));
  store.removeKey({ role: 'router', name: router });
  // The model may be missing a key that is in use, after an older snapshot was restored or the key's tag was deleted.
  const stray = await strayKeys(access, router);
  const last = stray.length === 0 ? applied : await revoke(stray);
  return { ...last, marked: marked instanceof QuorateError ? marked : marked.outcome };
}

/** Keys that are connected under the router's name, and are not revoked. */
async function strayKeys(access: Access, router: string): Promise<readonly string[]> {
  const held = inOperatorMode(access.store.read(), 'a revocation');
  const { revocations } = readAccount(held.trust.accountJwt);
  return ofRouters(held, await connectedKeys(access, router)).filter((key) => !(key in revocations));
}

function withoutRouter(held: Deployment, name: string, signed: readonly string[], now: number) {
  const identity = identityOf(held, 'router', name);
  const enrolled = ofRouters(held, signed);
  const [publicKey] = enrolled;
  const rest = identity === undefined ? held : withoutIdentity(held, 'router', name, now);
  return {
    deployment:
      publicKey === undefined ? rest : withRevocation(rest, { role: 'router', name, publicKey, revokedAt: now }),
    keys: [...enrolled, ...(identity === undefined ? [] : keysOf(identity))],
  };
}

/**
 * Keeps only well-formed keys that do not belong to an identity or a leaf node in the folder. Any client with write
 * access to the model can put any key into a router's tag, and a controller may have the same name as a router. Neither
 * case must cause another identity's key to be revoked.
 */
function ofRouters({ identities, leaves = [] }: Deployment, keys: readonly string[]): readonly string[] {
  const others = new Set([...identities.flatMap(keysOf), ...leaves.map(({ linkKey }) => linkKey)]);
  return keys.filter((key) => /^U[A-Z2-7]{55}$/.test(key) && !others.has(key));
}

export interface Synchronised extends Applied {
  /**
   * The number of keys that routers had replaced and that are now revoked, or the error if the model could not be read.
   */
  readonly replaced: number | QuorateError;
}

/**
 * Pushes the folder's version of the account with up-to-date permissions, and revokes the keys that routers have
 * replaced.
 */
export async function synchronise(access: Access, now: number): Promise<Synchronised> {
  const found = await withControllers(access, (client) => allOfKind(client, 'router'));
  const routers = found instanceof QuorateError ? [] : found.filter((each) => replacedKeysOf(each).length > 0);
  const keys = ofRouters(access.deployment, routers.flatMap(replacedKeysOf));
  const applied = await push(access, { renewsScopes: true, change: (deployment) => ({ deployment, keys }) }, now);
  if (routers.length > 0) await forgetReplaced(access, routers);
  return { ...applied, replaced: found instanceof QuorateError ? found : keys.length };
}

/**
 * Clears the routers' lists of replaced keys. If a router's entity has changed since it was read, its list is kept for
 * the next push.
 */
async function forgetReplaced(access: Access, routers: readonly Entity[]): Promise<void> {
  const patch = { tags: { [replacedKeysTag]: null } };
  await withControllers(access, async (client) => {
    for (let from = 0; from < routers.length; from += updatesAtOnce)
      await Promise.allSettled(
        routers
          .slice(from, from + updatesAtOnce)
          .map(({ kind, id, version }) => client.request('model.update', { kind, id, version, patch })),
      );
  });
}
const updatesAtOnce = 64;
