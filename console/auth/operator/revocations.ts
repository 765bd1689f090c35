/** The list of revoked keys in the account's JWT, and its limits. Pure. */

import { isRevoked } from '../../../messaging/rules/registers/key-register.js';
import { formatCount } from '../../../messaging/util/words.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { KeyEntry } from '../../../messaging/wire/schemas/keys.js';

/** For each revoked key, the time up to which its JWTs are invalid, in seconds since 1970. */
export type Revocations = Readonly<Record<string, number>>;

/** A time in the year 9999, which revokes a key permanently. */
const forever = 253_402_300_799;
/** The servers may still hold test keys that release 0.3.0 has marked with this time. Nobody has their seeds. */
const earlierProbeMark = forever - 1;
/** A time in the year 8307. A key's expiry is added to it, so that any copy of the folder can tell when to drop the key. */
const expiryBase = 200_000_000_000;
/** A revocation is kept for this long after the key has expired, for a server whose clock is behind. */
const keptAfterExpiryMs = 5 * 60_000;

/** A time up to this one, in 1973, is a revocation level. */
const levelMax = 100_000_000;

export const revocationsMax = 10_000;
/** Further revocations that only `quorate auth revoke` may use. At about 10,900, the JWT exceeds a message of 1 MB. */
export const revocationsReserve = 500;
const revocationsWarnAt = revocationsMax / 2;

export const untilExpiry = (expiresAt: number): number => expiryBase + Math.ceil(expiresAt / 1_000);
const expires = (until: number): boolean => until > expiryBase && until < forever;

export function revocationsOf(entries: readonly KeyEntry[]): Revocations {
  return Object.fromEntries(
    entries
      .filter(isRevoked)
      .map(({ publicKey, expiresAt }) => [publicKey, expiresAt === undefined ? forever : untilExpiry(expiresAt)]),
  );
}

/** The union of the lists, without the keys that have expired by the clock of the servers. */
export function mergeRevocations(lists: readonly Revocations[], serverTime = 0): Revocations {
  const expiredBefore = untilExpiry(serverTime - keptAfterExpiryMs);
  const merged = new Map<string, number>();
  for (const [key, until] of lists.flatMap((list) => Object.entries(list)))
    if (until !== earlierProbeMark && !(expires(until) && until < expiredBefore))
      merged.set(key, Math.max(until, merged.get(key) ?? 0));
  return Object.fromEntries(merged);
}

/** Marks the entries that count as valid although the list revokes them. */
export function refusedIn(revocations: Revocations, entries: readonly KeyEntry[], now: number): readonly KeyEntry[] {
  return entries
    .filter((entry) => !isRevoked(entry) && (revocations[entry.publicKey] ?? 0) > expiryBase)
    .map((entry) => ({ ...entry, refusedAt: now }));
}

const countOf = (revocations: Revocations): number =>
  Object.values(revocations).filter((until) => until > levelMax && !expires(until)).length;
const remedy = 'Give the cluster a new deployment: docs/guides/security.md, "Replacing all keys".';

/** @throws QuorateError `too-large` */
export function refuseOverLimit(before: Revocations, after: Revocations, usesReserve: boolean): void {
  const limit = revocationsMax + (usesReserve ? revocationsReserve : 0);
  if (countOf(after) <= Math.max(limit, countOf(before))) return;
  const reserve = usesReserve ? '' : '; the reserve is only for `quorate auth revoke`';
  throw new QuorateError('too-large', `a deployment cannot revoke more than ${formatCount(limit)} keys${reserve}`, {
    remedy,
  });
}

export function limitWarning(revocations: Revocations): string | null {
  const count = countOf(revocations);
  if (count < revocationsWarnAt) return null;
  return `${formatCount(count)} keys are revoked. At the limit of ${formatCount(revocationsMax)}, keys can no longer be rotated, and only ${revocationsReserve} more can be revoked. ${remedy}`;
}

/**
 * Sets the revocation level of `after`, which contains `before`. The level rises with each further revoked key.
 * @param recorded the cluster's level, if `after` has all revocations of its register
 */
export function withLevel(before: Revocations, after: Revocations, witness: string, recorded = 0): Revocations {
  const raised = (before[witness] ?? 0) + countOf(after) - countOf(before);
  const level = Math.max(countOf(after), raised, recorded);
  return level === 0 ? after : { ...after, [witness]: level };
}
