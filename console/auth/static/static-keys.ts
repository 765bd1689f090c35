import { createKeyPair } from '../../../messaging/nats/credentials/nkeys.js';
import { withControllers } from '../access.js';
import { markRevoked } from '../enrolment/model-mark.js';
import {
  type Deployment,
  hasToken,
  identityOf,
  keysOf,
  known,
  needsOperatorMode,
  wasRevoked,
  withEnrolment,
  withIdentity,
  withKeys,
  withoutIdentity,
  withoutToken,
} from '../folder/deployment.js';
import { keyIsTaken, notInFolder } from '../folder/folder-flags.js';
import type { AuthStore } from '../folder/store.js';
import type { KeyManager, Target, Who } from '../key-manager.js';
import { changeAndReload, reload } from './reload.js';

export const staticKeys: KeyManager = {
  async create(store, wanted, identities) {
    const { now } = wanted;
    store.create(wanted);
    await store.change(now, (empty) => identities.reduce((held, who) => withNewSeed(store, held, who, now), empty));
    return [store.natsFolder];
  },

  open: (access) => Promise.resolve(access),
  list: ({ deployment }) => Promise.resolve(deployment),

  add(access, { scope, ...who }, publicKey, now) {
    if (scope === 'own') throw needsOperatorMode('a key with a scope');
    const make = (held: Deployment): Deployment => {
      if (publicKey === undefined) return withNewSeed(access.store, held, who, now);
      const owner = held.identities.find((each) => keysOf(each).includes(publicKey));
      if (owner !== undefined) throw keyIsTaken(owner);
      return withIdentity(held, { ...who, publicKey, createdAt: now });
    };
    return changeAndReload(access, make, now);
  },

  addNext(access, who, { kept }, now) {
    const { publicKey, seed } = createKeyPair();
    const make = (held: Deployment): Deployment => {
      const changed = withKeys(held, who, { publicKey, previousKey: kept });
      access.store.write(access.store.seedFile(who), `${seed}\n`);
      return changed;
    };
    return changeAndReload(access, make, now);
  },

  dropOld(access, who, now) {
    const make = (held: Deployment): Deployment =>
      withKeys(held, who, { publicKey: known(held, who.role, who.name).publicKey, previousKey: null });
    return changeAndReload(access, make, now);
  },

  async issueToken({ store }, { router, expiresAt, scope }, now) {
    if (scope === 'own') throw needsOperatorMode('a key with a scope');
    const { publicKey, seed } = createKeyPair();
    const changed = await store.change(now, (held) => withEnrolment(held, { router, publicKey, expiresAt }, now));
    return { router, seed, told: await reload(store, changed) };
  },

  find({ deployment }, target) {
    const { role, name } = identityIn(target);
    // A key that is already revoked is accepted, because a revocation is repeated until every server has it.
    const isKnown = wasRevoked(deployment, { role, name }) || (role === 'router' && hasToken(deployment, name));
    if (!isKnown) known(deployment, role, name);
    return Promise.resolve(target);
  },

  async revoke(access, target, now) {
    const { role, name } = identityIn(target);
    const make = (held: Deployment): Deployment => {
      const rest = role === 'router' ? withoutToken(held, name) : held;
      return identityOf(held, role, name) === undefined ? rest : withoutIdentity(rest, role, name, now);
    };
    const applied = await changeAndReload(access, make, now);
    access.store.removeKey({ role, name });
    // The mark keeps the router out where a server still accepts its key.
    const marked = role === 'router' ? await withControllers(access, (client) => markRevoked(client, name, now)) : null;
    return { ...applied, marked };
  },

  push: async (access, now) => ({ ...(await changeAndReload(access, (held) => held, now)), replaced: 0 }),
};

function identityIn({ role, name }: Target): Who {
  if (role === 'leaf') throw notInFolder(`leaf node ${name}`);
  if (role === 'key') throw needsOperatorMode('revoking by public key');
  return { role, name };
}

/** @throws QuorateError `already-exists`, before any seed is written */
function withNewSeed(store: AuthStore, held: Deployment, who: Who, now: number): Deployment {
  const placeholder = { ...who, publicKey: '', createdAt: now };
  withIdentity(held, placeholder);
  return withIdentity(held, { ...placeholder, publicKey: store.newSeed(who.role, who.name) });
}
