/** Merges the folder's copy of the register with that of the controllers, in both directions. */
import { existsSync } from 'node:fs';
import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { readTextFile } from '../../../messaging/files/text-file.js';
import { userClaimsOf } from '../../../messaging/nats/credentials/creds.js';
import {
  asRestored,
  changedEntries,
  entryIdOf,
  heldBy,
  isRevoked,
  listKeys,
} from '../../../messaging/rules/registers/key-register.js';
import { isRetryable, QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import { type KeyEntry, type KeyHolder, keyPageMax } from '../../../messaging/wire/schemas/keys.js';
import { type Access, flagsOf, withControllers } from '../access.js';
import { isQuorumHeard } from '../controllers/controller-checks.js';
import { entriesOf, withEntries } from '../folder/key-entries.js';
import type { AuthStore } from '../folder/store.js';
import { refreshBundles } from './stored-bundles.js';

export type RecordedKey = Pick<KeyEntry, 'role' | 'name' | 'publicKey'>;

const collectMs = 700;

/** Reads the register. It waits for an election only if a quorum answers, so that an emergency is not delayed. */
export async function readRegister(client: ApiClient, holder?: KeyHolder): Promise<readonly KeyEntry[]> {
  try {
    await client.request('key.list', { limit: 1 }, { retry: false });
  } catch (error) {
    if (!isRetryable(error)) throw error;
    // A wildcard subscriber turns "no responders" into a timeout.
    const isAbsent = ['no-responders', 'timeout'].includes(toQuorateError(error).code);
    if (isAbsent && !isQuorumHeard(await client.collectStatus(collectMs)))
      throw new QuorateError('no-responders', 'no quorum of the controllers answers', { cause: error });
  }
  return listKeys(client, holder);
}

/**
 * Delivers the entries that only the folder has, and caches those that only the register has. Returns the error if the
 * register is out of reach. The folder then keeps its entries for the next command.
 */
export async function exchange(access: Access, now: number, holder?: KeyHolder): Promise<QuorateError | undefined> {
  const { store } = access;
  const all = entriesOf(store.read());
  const failure = await withControllers(access, async (client) => {
    const remote = await readRegister(client, holder);
    await save(store, remote, now);
    // Tokens and enrolled keys are recorded in the register first. If it lacks one, it has lost part of its history.
    const known = new Set(remote.map(entryIdOf));
    const isLost = (entry: KeyEntry): boolean =>
      (entry.kind === 'token' || entry.enrolled === true) && !known.has(entryIdOf(entry));
    const own = (holder === undefined ? all : heldBy(all, holder)).map((each) =>
      isLost(each) ? asRestored(each) : each,
    );
    const missing = changedEntries(remote, own);
    for (let from = 0; from < missing.length; from += keyPageMax)
      await client.request('key.record', { entries: missing.slice(from, from + keyPageMax) });
    if (missing.length > 0) await save(store, await listKeys(client, holder), now);
  });
  refreshBundles(access);
  return failure instanceof QuorateError ? failure : undefined;
}

/** Like `exchange`, but does not wait again for a register that was out of reach when the command began. */
export async function deliver(access: Access, now: number, holder?: KeyHolder): Promise<QuorateError | undefined> {
  return access.registerError ?? (await exchange(access, now, holder));
}

/** Merges entries into the folder. It takes the lock only if there is a change. */
export async function save(store: AuthStore, entries: readonly KeyEntry[], now: number): Promise<void> {
  const held = store.read();
  const cached = new Set(held.register);
  if (entriesOf(held, entries).every((entry) => cached.has(entry))) return;
  const { register = [] } = await store.change(now, (latest) => withEntries(latest, entries));
  // A bundle must not get a key that another copy of the folder has replaced.
  for (const { role, name, publicKey } of register.filter(isRevoked))
    if (role === 'controller' && claimsIn(store.credsFile({ role, name }))?.sub === publicKey)
      store.removeKey({ role, name });
}

export const claimsIn = (file: string) => (existsSync(file) ? userClaimsOf(readTextFile(file)) : null);

/** All entries, or the reason why the folder may lack some. */
export const knownEntries = ({ registerError, store }: Access): readonly KeyEntry[] | QuorateError =>
  registerError ?? entriesOf(store.read());

/** Whether the controllers may answer other requests: only the register was refused, by NATS or by the leader. */
export const mayAskControllers = ({ registerError }: Access): boolean =>
  registerError === undefined || ['nats-refused', 'gate-closed'].includes(registerError.code);

export function whyUnreached(access: Access, { code, message }: QuorateError): string {
  if (code === 'nats-refused')
    return `NATS does not permit it before \`quorate auth push${flagsOf(access).dirAndNats}\``;
  return message.replace(/\.$/, '');
}

/**
 * Delivers the record of a new key before the key is handed out.
 * @throws QuorateError `key-revoked` if its identity was revoked meanwhile
 */
export async function deliverNewKey(access: Access, key: RecordedKey, now: number): Promise<void> {
  const failure = await deliver(access, now, key);
  if (failure !== undefined)
    access.warn?.(
      `the new key is recorded only in this folder, because the register could not be updated: ${whyUnreached(access, failure)}. The next \`quorate auth\` command with this folder delivers the record.`,
    );
  refuseIfRevoked(access, key);
}

/** @throws QuorateError `key-revoked` */
export function refuseIfRevoked(access: Access, key: RecordedKey): void {
  if (entriesOf(access.store.read()).some((each) => each.publicKey === key.publicKey && isRevoked(each)))
    throw new QuorateError(
      'key-revoked',
      `the new key of ${key.role} ${key.name} was just revoked by another command`,
      `See \`quorate auth list${flagsOf(access).dirAndNats}\`. If ${key.name} has no valid key and needs one, add it again.`,
    );
}
