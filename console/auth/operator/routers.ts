/** The tokens of routers, and the keys that routers have replaced. The controllers sign and record the keys themselves. */
import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { createKeyPair } from '../../../messaging/nats/credentials/nkeys.js';
import { heldBy, isRevoked, isValidKey, nextOrder } from '../../../messaging/rules/registers/key-register.js';
import {
  formatTokenTag,
  keyTag,
  replacedKeysOf,
  replacedKeysTag,
  tokenTag,
} from '../../../messaging/rules/registers/revocation.js';
import { signScopedUser } from '../../../messaging/rules/registers/user-jwt.js';
import { isRetryable, QuorateError } from '../../../messaging/wire/errors.js';
import { isIdentifier } from '../../../messaging/wire/identifiers.js';
import type { KeyEntry } from '../../../messaging/wire/schemas/keys.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import { allOfKind } from '../../client/read-routers.js';
import { type Access, flagsOf, withControllers } from '../access.js';
import { nothingToApply } from '../effect.js';
import { routerEntity } from '../enrolment/model-mark.js';
import { trustOf } from '../folder/deployment.js';
import { routerHasKey } from '../folder/folder-flags.js';
import { entriesOf } from '../folder/key-entries.js';
import type { IssuedToken, NewToken } from '../key-manager.js';
import { readAccount } from './account.js';
import { requireDerivedRole } from './derived-roles.js';
import { save } from './register.js';
import { nextScope } from './router-scope.js';
import { signingSeed } from './signing-keys.js';

/** The id of the router that has this id in the register, or had this name when it was enrolled. */
export function routerIdIn(entries: readonly KeyEntry[], given: string): string {
  const matches = [
    ...heldBy(entries, { role: 'router', name: given }),
    ...entries.filter(({ alias }) => alias === given),
  ];
  return (matches.find((each) => !isRevoked(each)) ?? matches[0])?.name ?? given;
}

/** Finds a router by its id or its name, even if its entity was deleted. */
export async function findRouter(
  client: ApiClient,
  entries: readonly KeyEntry[],
  given: string,
): Promise<{ readonly id: string; readonly entity: Entity | null }> {
  const id = routerIdIn(entries, given);
  const hasKey = (name: string): boolean => heldBy(entries, { role: 'router', name }).some(isValidKey);
  const entity = await routerEntity(client, id);
  const named =
    entity?.id === given ? null : ((await routerEntity(client, given)) ?? (await routerEntity(client, given, 'name')));
  // A deleted router that can still connect takes precedence over a new entity with its name.
  const isOrphan = entity === null && hasKey(id);
  return named === null || isOrphan || !isIdentifier(named.id) ? { id, entity } : { id: named.id, entity: named };
}

/** Creates a token, which replaces any earlier token of the router. Only a leader can record it, or accept it later. */
export async function issueToken(
  access: Access,
  { router, expiresAt, scope: wanted }: NewToken,
  now: number,
): Promise<IssuedToken> {
  const { store, registerError } = access;
  if (registerError?.code === 'nats-refused')
    throw new QuorateError('nats-refused', `a token needs the register of keys: ${registerError.message}`, {
      remedy: `Renew the permissions on the NATS servers with \`quorate auth push${flagsOf(access).dirAndNats}\`, and run the same command again.`,
    });
  if (registerError !== undefined) throw registerError;
  const entries = entriesOf(store.read());
  const { account, revocations, signingKeys } = readAccount(trustOf(access.deployment).accountJwt);
  const { publicKey, seed } = createKeyPair();
  const issued = await withControllers(access, async (client) => {
    const found = await findRouter(client, entries, router);
    const hasKey = heldBy(entries, { role: 'router', name: found.id }).some(
      (key) => isValidKey(key) && !(key.publicKey in revocations),
    );
    if (hasKey) throw routerHasKey(router);
    const { entity } = found;
    const kind = 'router' as const;
    const id = entity?.id ?? router;
    const scope = nextScope(heldBy(entries, { role: kind, name: id }), wanted);
    if (scope !== undefined) requireDerivedRole('own-router', signingKeys);
    const jwt = await signScopedUser(
      { name: id, publicKey, expiresAt },
      { account, seed: signingSeed(store, 'enrolment') },
    );
    const holder = { role: kind, name: id, alias: entity?.name === id ? undefined : entity?.name, account, scope };
    const order = nextOrder(heldBy(entries, holder));
    const token: KeyEntry = { ...holder, ...order, kind: 'token', publicKey, issuedAt: now, expiresAt };
    const record = async (entry: KeyEntry): Promise<void> => {
      await client.request('key.record', { entries: [entry] });
      await save(store, [entry], now);
    };
    await record(token);
    // A token with a scope is not written to the tags. Tags cannot store the scope, so a cluster restored from them would sign
    // a key without it.
    const tags: Entity['tags'] = scope === undefined ? { [tokenTag]: formatTokenTag({ publicKey, expiresAt }) } : {};
    const patch = { tags: { [tokenTag]: null, ...tags, [keyTag]: null, [replacedKeysTag]: null } };
    try {
      if (entity === null) await client.request('model.create', { kind, id, name: id, tags });
      else await client.request('model.update', { kind, id, version: entity.version, patch });
    } catch (error) {
      // Nobody has received the token. Without a leader, it stays in the register until it expires.
      if (!isRetryable(error)) await record({ ...token, replacedAt: now }).catch(() => undefined);
      throw error;
    }
    return { router: id, seed, jwt, scope, told: nothingToApply.reload };
  });
  if (issued instanceof QuorateError) throw issued;
  return issued;
}

const updatesAtOnce = 64;

/** Removes the tag with a router's replaced keys once they are all revoked. */
export async function clearReplacedTags(access: Access): Promise<void> {
  const revoked = new Set(
    entriesOf(access.store.read())
      .filter(isRevoked)
      .map(({ publicKey }) => publicKey),
  );
  const patch = { tags: { [replacedKeysTag]: null } };
  await withControllers(access, async (client) => {
    const routers = (await allOfKind(client, 'router')).filter(
      (each) => replacedKeysTag in each.tags && replacedKeysOf(each).every((key) => revoked.has(key)),
    );
    for (let from = 0; from < routers.length; from += updatesAtOnce)
      await Promise.allSettled(
        routers
          .slice(from, from + updatesAtOnce)
          .map(({ kind, id, version }) => client.request('model.update', { kind, id, version, patch })),
      );
  });
}
