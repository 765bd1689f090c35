/**
 * Adds, replaces and revokes keys, both with static keys and in operator mode. The commands run the safety checks for
 * controllers before they call these functions.
 */
import { QuorateError } from '../../../messaging/errors.js';
import { createKeyPair } from '../../../messaging/nats/nkeys.js';
import { type Access, withControllers } from './access.js';
import {
  type Deployment,
  type Identity,
  identityOf,
  inOperatorMode,
  isOperatorMode,
  keysOf,
  known,
  type ManagedRole,
  wasRevoked,
  withIdentity,
  withKeys,
  withoutIdentity,
  withoutToken,
} from './deployment.js';
import type { Applied } from './effect.js';
import { type Marked, markRevoked } from './model-mark.js';
import { changeAndReload } from './reload.js';
import type { AuthStore } from './store.js';

export interface Who extends Pick<Identity, 'name' | 'access'> {
  readonly role: ManagedRole;
}

/** The result of adding a key in operator mode, where the servers accept a signed key without any change to them. */
export const nothingToApply: Applied = {
  reload: { done: true, sentence: 'nothing changes on the NATS servers' },
  status: 'unknown',
  servers: [],
};

/** Loads the code for operator mode on demand, because nothing else needs the JWT library. */
export const operatorMode = (): Promise<typeof import('./operator/index.js')> => import('./operator/index.js');

/**
 * Adds an identity with a newly created seed to a deployment with static keys.
 * @throws QuorateError `already-exists`, before any seed is written
 */
export function withNewSeed(store: AuthStore, held: Deployment, who: Who, now: number): Deployment {
  const placeholder = { ...who, publicKey: '', createdAt: now };
  withIdentity(held, placeholder);
  return withIdentity(held, { ...placeholder, publicKey: store.newSeed(who.role, who.name) });
}

/**
 * Adds an identity. If `publicKey` is given, that key is used instead of a newly created one.
 * @throws QuorateError `already-exists`
 */
export async function addKey(access: Access, who: Who, publicKey: string | undefined, now: number): Promise<Applied> {
  const { store, deployment } = access;
  const withGiven = (held: Deployment, given: string): Deployment => {
    const owner = held.identities.find((each) => keysOf(each).includes(given));
    if (owner === undefined) return withIdentity(held, { ...who, publicKey: given, createdAt: now });
    throw new QuorateError('already-exists', `this is the key of ${owner.role} ${owner.name}`, {
      remedy: 'Give each identity its own key.',
    });
  };
  if (!isOperatorMode(deployment))
    return changeAndReload(
      access,
      (held) => (publicKey === undefined ? withNewSeed(store, held, who, now) : withGiven(held, publicKey)),
      now,
    );
  const { addIdentity, signIdentity, readAccount } = await operatorMode();
  if (publicKey === undefined) await addIdentity(store, who, now);
  else if (publicKey in readAccount(deployment.trust.accountJwt).revocations)
    throw new QuorateError('invalid-request', 'this key was revoked', { remedy: 'Create a new key.' });
  else {
    const jwt = await signIdentity(store, deployment, who, publicKey);
    await store.change(now, (held) => withGiven(held, publicKey));
    store.write(store.jwtFile(who), `${jwt}\n`);
  }
  return nothingToApply;
}

/** Changes the deployment's record, and revokes the keys that the change removes from the identity. */
async function applyChange(access: Access, who: Who, make: (held: Deployment) => Deployment, now: number) {
  if (!isOperatorMode(access.deployment)) return changeAndReload(access, make, now);
  const keysIn = ({ identities }: Deployment): readonly string[] =>
    identities.filter(({ role, name }) => role === who.role && name === who.name).flatMap(keysOf);
  const { push } = await operatorMode();
  const change = (held: Deployment) => {
    const deployment = make(held);
    return { deployment, keys: keysIn(held).filter((key) => !keysIn(deployment).includes(key)) };
  };
  return push(access, { change }, now);
}

export interface Revoked extends Applied {
  /** For a router: the result of disabling it in the model. */
  readonly marked: Marked['outcome'] | QuorateError | null;
}

/**
 * Revokes all keys of an identity. In operator mode it can be repeated, to test servers that were unreachable.
 * @throws QuorateError `not-found`
 */
export async function revokeKeys(access: Access, who: Who, now: number): Promise<Revoked> {
  const { role, name } = who;
  const isOperator = isOperatorMode(access.deployment);
  if (isOperator && role === 'router') return (await operatorMode()).revokeRouter(access, name, now);
  const isRepeated = isOperator && wasRevoked(access.deployment, who);
  const make = (held: Deployment): Deployment => {
    if (isRepeated) return held;
    const rest = role === 'router' ? withoutToken(held, name) : held;
    const hasKey = role !== 'router' || identityOf(held, role, name) !== undefined;
    return hasKey ? withoutIdentity(rest, role, name, now) : rest;
  };
  const applied = await applyChange(access, who, make, now);
  access.store.removeKey(who);
  // Mark the router as revoked whatever the outcome on the servers, because the mark is what keeps the router out where
  // a server still accepts its key.
  const marked = role === 'router' ? await withControllers(access, (client) => markRevoked(client, name, now)) : null;
  return { ...applied, marked: marked === null || marked instanceof QuorateError ? marked : marked.outcome };
}

/**
 * Gives the identity a new key. The key `kept` also stays valid, and any other key of the identity is revoked.
 * @param publicKey a key that the identity created itself. By default, a key is created here and replaces the
 * identity's key file in the folder.
 */
export async function addNextKey(
  access: Access,
  who: Who,
  { kept, publicKey }: { readonly kept: string | null; readonly publicKey?: string },
  now: number,
): Promise<Applied> {
  const { store, deployment } = access;
  if (!isOperatorMode(deployment)) {
    const pair = createKeyPair();
    const make = (held: Deployment): Deployment => {
      const changed = withKeys(held, who, { publicKey: pair.publicKey, previousKey: kept });
      store.write(store.seedFile(who), `${pair.seed}\n`);
      return changed;
    };
    return changeAndReload(access, make, now);
  }
  const before = known(deployment, who.role, who.name);
  const next =
    publicKey ?? (await (await operatorMode()).issueCreds(store, inOperatorMode(deployment, 'a JWT'), before));
  const make = (held: Deployment): Deployment => withKeys(held, who, { publicKey: next, previousKey: kept });
  if (keysOf(before).some((key) => key !== kept && key !== next)) return applyChange(access, who, make, now);
  await store.change(now, make);
  return nothingToApply;
}

export function dropOldKey(access: Access, who: Who, now: number): Promise<Applied> {
  const make = (held: Deployment): Deployment =>
    withKeys(held, who, { publicKey: known(held, who.role, who.name).publicKey, previousKey: null });
  return applyChange(access, who, make, now);
}
