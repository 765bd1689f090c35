/**
 * Converts a key folder from an earlier release when it is read, so that other code sees only the current format. Nothing here
 * writes: each read repeats the conversion, and the next change saves the result. The conversion only adds data, and keeps the
 * lists `identities` and `revoked`, because other copies of the folder may be used with the previous release.
 */

import { readTextFile } from '../../../messaging/files/text-file.js';
import { type NamedText, WrittenFiles } from '../../../messaging/files/written-files.js';
import { userClaimsOf } from '../../../messaging/nats/credentials/creds.js';
import { publicKeyOf } from '../../../messaging/nats/credentials/nkeys.js';
import { accessIn, entryIdOf, isRevoked } from '../../../messaging/rules/registers/key-register.js';
import { memoized } from '../../../messaging/util/memoize.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import type { KeyEntry, KeyHolder } from '../../../messaging/wire/schemas/keys.js';
import { type KeyFolder, signingSeed } from '../operator/signing-keys.js';
import { type Deployment, isOperatorMode, systemUser } from './deployment.js';
import { entriesOf, firstEntry, withEntries } from './key-entries.js';

/** The paths of `AuthStore`, which calls this module. */
interface KeyFiles extends KeyFolder {
  credsFile(who: { readonly role: 'operator' | 'system'; readonly name: string }): string;
  jwtFile(who: { readonly role: 'operator'; readonly name: string }): string;
  systemLinkFile(leaf: string): string;
}

/** Completes the register of a folder in operator mode. A folder with static keys has none. */
export function upgradedDeployment(stored: Deployment, store: KeyFiles): Deployment {
  if (!isOperatorMode(stored)) return stored;
  const registered = withAny(stored, [
    ...unregisteredListed(stored),
    ...unregistered(stored, systemKeys(stored, store)),
  ]);
  return withAny(registered, unmarkedDeployKeys(registered, store));
}

const withAny = (deployment: Deployment, entries: readonly KeyEntry[]): Deployment =>
  entries.length === 0 ? deployment : withEntries(deployment, entries);

/** The keys and revocations that the register lacks. */
function unregistered({ register = [] }: Deployment, found: readonly KeyEntry[]): readonly KeyEntry[] {
  const byId = new Map(register.map((entry) => [entryIdOf(entry), entry]));
  return found.filter((entry) => {
    const held = byId.get(entryIdOf(entry));
    return held === undefined || (isRevoked(entry) && !isRevoked(held));
  });
}

/** Release 0.3.0 has recorded its keys only in the lists of identities, leaf nodes and revocations. */
function listedKeys({ identities, leaves = [], revoked }: Deployment): readonly KeyEntry[] {
  const keysOf = (holder: KeyHolder, current: string, previous: readonly string[], at: number): KeyEntry[] => [
    firstEntry(holder, current, at),
    ...previous.map((key) => ({ ...firstEntry(holder, key, at), serial: 0, replacedAt: at })),
  ];
  return [
    ...identities.flatMap(({ access, deploy, publicKey, previousKey, createdAt, ...holder }) =>
      keysOf(holder, publicKey, previousKey === null ? [] : [previousKey], createdAt).map((key) => ({
        ...key,
        access,
        ...(deploy && { deploy }),
      })),
    ),
    ...leaves.flatMap(({ name, linkKey, previousKeys, createdAt }) =>
      keysOf({ role: 'leaf', name }, linkKey, previousKeys, createdAt),
    ),
    ...revoked.map(({ publicKey, revokedAt, ...holder }) => ({
      ...firstEntry(holder, publicKey, revokedAt),
      revokedAt,
    })),
  ];
}

const unregisteredListed = memoized((stored: Deployment) => unregistered(stored, listedKeys(stored)));

const textIn = (file: string): string => tryOr(() => readTextFile(file), '');

/** A user of the system account may be recorded only in its creds file. */
function systemKeys({ leaves = [] }: Deployment, store: KeyFiles): readonly KeyEntry[] {
  const ofLeaves = leaves.map(({ name }) => ({ name, file: store.systemLinkFile(name) }));
  return [{ name: systemUser.name, file: store.credsFile(systemUser) }, ...ofLeaves].flatMap(({ name, file }) => {
    const claims = userClaimsOf(textIn(file));
    return claims === null ? [] : firstEntry({ role: 'system', name }, claims.sub, claims.iat * 1_000);
  });
}

/**
 * Returns corrected entries for the deploy keys that are recorded as `read-only`, because releases before 0.10.0 dropped the
 * field `deploy`. NATS grants access by the signer of a key's JWT, so the signer shows which keys are deploy keys.
 * @param jwts further JWTs, besides those in the folder
 */
export function unmarkedDeployKeys(
  deployment: Deployment,
  store: KeyFiles,
  jwts: readonly string[] = [],
): readonly KeyEntry[] {
  // A router has no deploy key, and validating the entries of a large fleet would slow every command down.
  const register = deployment.register?.filter(({ role }) => role !== 'router');
  const readOnly = entriesOf({ ...deployment, register }).filter((entry) => accessIn(entry) === 'read-only');
  if (readOnly.length === 0) return [];
  const signer = tryOr(() => publicKeyOf(signingSeed(store, 'deploy')), null);
  const inFolder = readOnly
    .flatMap(({ name }) => [store.credsFile({ role: 'operator', name }), store.jwtFile({ role: 'operator', name })])
    .map(textIn);
  const signed = new Set(
    [...inFolder, ...jwts].map(userClaimsOf).flatMap((claims) => (claims?.iss === signer ? claims.sub : [])),
  );
  return readOnly.filter(({ publicKey }) => signed.has(publicKey)).map((entry) => ({ ...entry, deploy: true }));
}

/**
 * The list of the files that Quorate has written for a known leaf node. Releases up to 0.9.0 kept no such list. In their
 * folders, only the configuration is likely to have been edited, so the key files count as written by Quorate.
 */
export function writtenLeafFiles(listFile: string, keys: readonly NamedText[]): WrittenFiles {
  return WrittenFiles.read(listFile) ?? new WrittenFiles().with(keys);
}
