/** The folder's copy of the register of keys, and how its lists of identities and leaf nodes follow that copy. Pure. */
import {
  firstOrder,
  holderIdOf,
  isCurrent,
  isInAccount,
  isValidKey,
  mergeEntries,
} from '../../../messaging/rules/registers/key-register.js';
import type { KeyEntry, KeyHolder } from '../../../messaging/wire/schemas/keys.js';
import type { Deployment, Identity, Leaf, Revocation } from './deployment.js';

/** The entry for a key whose generation and serial are unknown. */
export function firstEntry({ role, name }: KeyHolder, publicKey: string, issuedAt: number): KeyEntry {
  return { role, name, publicKey, kind: 'key', ...firstOrder, issuedAt };
}

/** Every entry that the folder knows, merged with `added`. */
export function entriesOf({ register = [], trust }: Deployment, added: readonly KeyEntry[] = []): readonly KeyEntry[] {
  const own = added.filter((entry) => isInAccount(entry, trust?.account));
  const all = mergeEntries(
    register,
    own.map((entry) => ({ ...entry, account: trust?.account })),
  );
  // Drop a router's entry if the key belongs to another identity. The register may have copied the key from the router's tag,
  // which any writer of the model could set.
  const ofOthers = new Set(
    all.filter(({ role }) => role !== 'router' && role !== 'unknown').map(({ publicKey }) => publicKey),
  );
  return all.filter(({ role, publicKey }) => role !== 'router' || !ofOthers.has(publicKey));
}

/**
 * Merges entries into the folder's record.
 * @param listsEnrolled whether `identities` also gets the enrolled routers, which a saved record leaves out
 */
export function withEntries(deployment: Deployment, added: readonly KeyEntry[], listsEnrolled = false): Deployment {
  const register = [...entriesOf(deployment, added)];
  const byHolder = Map.groupBy(
    register.filter(({ kind }) => kind === 'key').sort((a, b) => b.serial - a.serial),
    holderIdOf,
  );
  const validOf = (id: string): readonly KeyEntry[] => (byHolder.get(id) ?? []).filter(isValidKey);
  const before = new Map(deployment.identities.map((identity) => [holderIdOf(identity), identity]));
  const identities = [...new Set([...before.keys(), ...byHolder.keys()])].flatMap((id) =>
    identityWith(
      validOf(id).filter(({ enrolled }) => listsEnrolled || enrolled !== true),
      before.get(id),
    ),
  );
  const leaves = deployment.leaves && withLinks(deployment.leaves, register);
  const listed = new Set(deployment.revoked.map(({ publicKey }) => publicKey));
  const revoked = [...byHolder.values()].flatMap(revocationOf).filter(({ publicKey }) => !listed.has(publicKey));
  return { ...deployment, identities, leaves, revoked: [...deployment.revoked, ...revoked], register };
}

/** An identity keeps its key until that is replaced, because the seed of a newer key may never have been written. */
function identityWith(valid: readonly KeyEntry[], before: Identity | undefined): readonly Identity[] {
  const current = valid.filter(isCurrent);
  const key = current.find(({ publicKey }) => publicKey === before?.publicKey) ?? current[0] ?? valid[0];
  if (key === undefined) return [];
  const { role, name, access, deploy, publicKey, issuedAt } = key;
  if (role === 'leaf' || role === 'system' || role === 'unknown') return [];
  const previousKey = valid.find((each) => each !== key)?.publicKey ?? null;
  return [
    { role, name, access, ...(deploy && { deploy }), publicKey, previousKey, createdAt: before?.createdAt ?? issuedAt },
  ];
}

/** Gives each leaf node the valid keys of its link, and drops one that has none. */
export function withLinks(
  leaves: readonly Omit<Leaf, 'linkKey' | 'previousKeys'>[],
  entries: readonly KeyEntry[],
): Leaf[] {
  const links = entries.filter((each) => each.role === 'leaf' && isValidKey(each)).sort((a, b) => b.serial - a.serial);
  return leaves.flatMap((leaf) => {
    const [linkKey, ...previousKeys] = links.filter(({ name }) => name === leaf.name).map(({ publicKey }) => publicKey);
    return linkKey === undefined ? [] : [{ ...leaf, linkKey, previousKeys }];
  });
}

function revocationOf(keys: readonly KeyEntry[]): readonly Revocation[] {
  const [newest] = keys;
  if (newest === undefined || keys.some(isValidKey)) return [];
  // The key has a successor that this folder does not know.
  if (newest.replacedAt !== undefined && newest.identityRevokedAt === undefined) return [];
  const { role, name, publicKey, refusedAt = 0, revokedAt = refusedAt } = newest;
  return role === 'registrar' || role === 'system' || role === 'unknown' ? [] : [{ role, name, publicKey, revokedAt }];
}

/**
 * The newest key of an identity, if the servers refuse it and no record says why. Another copy of the folder may have
 * replaced it with a key that only that copy knows.
 */
export function unexplainedKey(held: readonly KeyEntry[]): KeyEntry | undefined {
  const keys = held.filter(({ kind }) => kind === 'key');
  const last = keys.reduce((highest, { serial }) => Math.max(highest, serial), 0);
  const newest = keys.filter(({ serial }) => serial === last);
  return newest.every(({ refusedAt, revokedAt }) => refusedAt !== undefined && revokedAt === undefined)
    ? newest[0]
    : undefined;
}
