/**
 * The rules of the register of keys, which the controllers and the key folders share. Pure. Entries are never deleted,
 * and their fields are never unset, so copies of the register can be merged in any order without losing a revocation.
 */
import type { ApiClient } from '../../clients/api/client.js';
import type { OperatorAccess } from '../../nats/credentials/permissions.js';
import type { KeyEntry, KeyHolder } from '../../wire/schemas/keys.js';

export const holderIdOf = ({ role, name }: KeyHolder): string => `${role}/${name}/`;
export const entryIdOf = (entry: KeyEntry): string => holderIdOf(entry) + entry.publicKey;

export function heldBy(entries: readonly KeyEntry[], { role, name }: KeyHolder): readonly KeyEntry[] {
  return entries.filter((each) => each.role === role && each.name === name);
}

/** An entry that was migrated from a router's tags has no account, and belongs to any. */
export function isInAccount({ account }: KeyEntry, wanted: string | undefined): boolean {
  return account === undefined || wanted === undefined || account === wanted;
}

export type RecordedAccess = Pick<KeyEntry, 'access' | 'deploy'>;

export const accessIn = ({ access, deploy }: RecordedAccess): OperatorAccess | undefined =>
  deploy ? 'deploy' : access;

export function asRecorded(access: OperatorAccess | undefined): RecordedAccess {
  return access === 'deploy' ? { access: 'read-only', deploy: true } : { access };
}

export const isRevoked = (entry: KeyEntry): boolean => (entry.revokedAt ?? entry.refusedAt) !== undefined;
export const isValidKey = (entry: KeyEntry): boolean => entry.kind === 'key' && !isRevoked(entry);

/** Whether the key or token is neither revoked, replaced nor spent. It may have expired. */
export function isCurrent(entry: KeyEntry): boolean {
  return !isRevoked(entry) && entry.replacedAt === undefined && entry.spentAt === undefined;
}

export const isUnconfirmed = (entry: KeyEntry): boolean =>
  entry.needsConfirmation === true && entry.confirmedAt === undefined;

/**
 * Divides the keys that routers have replaced. A key is `kept` if it may be the only one that its router has, because
 * the router has not confirmed its successor.
 */
export function replacedKeysIn(entries: readonly KeyEntry[]): Record<'revocable' | 'kept', readonly KeyEntry[]> {
  const valid = entries.filter((key) => key.enrolled === true && isValidKey(key));
  const predecessors = new Set(
    [...Map.groupBy(valid, holderIdOf).values()].map((held) => {
      const [newest, previous] = held.toSorted((a, b) => b.serial - a.serial);
      return newest !== undefined && isUnconfirmed(newest) ? previous : undefined;
    }),
  );
  const replaced = valid.filter((key) => !isCurrent(key));
  return {
    revocable: replaced.filter((key) => !predecessors.has(key)),
    kept: replaced.filter((key) => predecessors.has(key)),
  };
}

export type KeyState = 'valid' | 'replaced' | 'spent' | 'expired' | 'revoked';

export function keyStateOf(entry: KeyEntry, now: number): KeyState {
  if (entry.spentAt !== undefined) return 'spent';
  if (isRevoked(entry)) return 'revoked';
  if (entry.replacedAt !== undefined) return 'replaced';
  return entry.expiresAt !== undefined && entry.expiresAt <= now ? 'expired' : 'valid';
}

/** Whether the key lets its holder connect, or the token can still be exchanged for such a key. */
export const grantsAccess = (entry: KeyEntry, now: number): boolean =>
  isValidKey(entry) || keyStateOf(entry, now) === 'valid';

export type KeyOrder = Pick<KeyEntry, 'generation' | 'serial'>;

/** The order of a key that a release without the register has issued. */
export const firstOrder: KeyOrder = { generation: 0, serial: 1 };

/** The order of the next key or token of an identity with these entries. */
export function nextOrder(held: readonly KeyEntry[]): KeyOrder {
  return held.reduce(
    (next, { generation, serial, identityRevokedAt }) => ({
      generation: Math.max(next.generation, generation + (identityRevokedAt === undefined ? 0 : 1)),
      serial: Math.max(next.serial, serial + 1),
    }),
    firstOrder,
  );
}

/** Merges `added` into `held`. An entry of `held` that does not change is returned as the same object. */
export function mergeEntries(held: readonly KeyEntry[], added: readonly KeyEntry[]): readonly KeyEntry[] {
  const byId = new Map(held.map((entry) => [entryIdOf(entry), entry]));
  for (const entry of added) byId.set(entryIdOf(entry), filledIn(byId.get(entryIdOf(entry)) ?? entry, entry));
  return [...Map.groupBy(byId.values(), holderIdOf).values()].flatMap(withConsequences);
}

/** The entries that merging `added` into `held` creates or changes. */
export function changedEntries(held: readonly KeyEntry[], added: readonly KeyEntry[]): readonly KeyEntry[] {
  const unchanged = new Set(held);
  return mergeEntries(held, added).filter((entry) => !unchanged.has(entry));
}

function filledIn(entry: KeyEntry, fields: Partial<KeyEntry>): KeyEntry {
  const present: Readonly<Record<string, unknown>> = entry;
  const missing = Object.entries(fields).filter(([name, value]) => value !== undefined && present[name] === undefined);
  return missing.length === 0 ? entry : { ...entry, ...Object.fromEntries(missing) };
}

/** Revokes the revoked generations of one identity, and marks the tokens and enrolled keys that have a successor. */
function withConsequences(held: readonly KeyEntry[]): readonly KeyEntry[] {
  const newestFirst = held.toSorted((a, b) => b.serial - a.serial);
  const ends = newestFirst.filter((each) => each.identityRevokedAt !== undefined);
  return held.map((entry) => {
    if (isRevoked(entry)) return entry;
    const end = ends.find((each) => each.generation >= entry.generation && isInAccount(each, entry.account));
    if (end !== undefined) return { ...entry, revokedAt: end.identityRevokedAt };
    if (!isCurrent(entry) || (entry.kind === 'key' && entry.enrolled !== true)) return entry;
    const newest = newestFirst.find(
      (each) => each.kind === entry.kind && each.generation >= entry.generation && isInAccount(each, entry.account),
    );
    return newest !== undefined && newest.serial > entry.serial ? { ...entry, replacedAt: newest.issuedAt } : entry;
  });
}

/** An entry from a copy that may have missed later changes. A token is withdrawn, because it may have been used since. */
export function asRestored(entry: KeyEntry): KeyEntry {
  if (!isCurrent(entry)) return entry;
  return { ...entry, restored: true, ...(entry.kind === 'token' ? { replacedAt: entry.issuedAt } : {}) };
}

/** Reads the whole register, or the entries of one identity. */
export async function listKeys(client: Pick<ApiClient, 'request'>, of?: KeyHolder): Promise<readonly KeyEntry[]> {
  const all: KeyEntry[] = [];
  const holder = of && { role: of.role, name: of.name };
  for (;;) {
    const last = all.at(-1);
    const { entries, more } = await client.request('key.list', { holder, after: last && entryIdOf(last) });
    all.push(...entries);
    if (!more) return all;
  }
}
