/** Which link a leaf node uses. Only the NATS servers know it, because the newest link may never have been installed. */
import { join } from 'node:path';
import { heldBy, isValidKey } from '../../../messaging/rules/registers/key-register.js';
import { pollLast } from '../../../messaging/util/poll.js';
import { shellOperands } from '../../../messaging/util/shell-word.js';
import { listed } from '../../../messaging/util/words.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { leafServerName } from '../../../messaging/wire/schemas/hosts.js';
import type { KeyEntry } from '../../../messaging/wire/schemas/keys.js';
import { type Access, flagsOf } from '../access.js';
import { type Applied, leafLabel, serversIn } from '../effect.js';
import { entriesOf } from '../folder/key-entries.js';
import { connectedUsers, type Presence } from './connected-keys.js';
import { linkFile } from './leaf-folder.js';
import { claimsIn } from './register.js';

/** Time for a leaf node to connect after a restart. */
const linkPoll = { timeoutMs: 4_000, everyMs: 500 };

type Link = Pick<KeyEntry, 'publicKey' | 'serial'>;
type Choice = { readonly used: string; readonly later: readonly string[] } | 'not-installed' | 'unknown';

/**
 * Chooses the links that `--drop-old` keeps: the newest one in use, and any that are not earlier. If none is in use,
 * and every server says so, the operator's word counts that the files of this folder, or else the newest, are installed.
 * @param own the link whose files this folder holds
 */
export function chooseLinks(
  valid: readonly Link[],
  presenceOf: (key: string) => Presence,
  own: string | undefined,
): Choice {
  const links = valid.toSorted((a, b) => b.serial - a.serial);
  const connected = links.find(({ publicKey }) => presenceOf(publicKey) === 'connected');
  if (connected === undefined && links.some(({ publicKey }) => presenceOf(publicKey) === 'unknown')) return 'unknown';
  const used = connected ?? links.find(({ publicKey }) => publicKey === own) ?? links[0];
  if (used === undefined) return 'not-installed';
  const later = valid.filter((each) => each !== used && each.serial >= used.serial).map(({ publicKey }) => publicKey);
  return later.length > 0 && used.publicKey !== own ? 'not-installed' : { used: used.publicKey, later };
}

/** @throws QuorateError `check-failed` if the leaf node may use a link that would be revoked. */
export async function linksToKeep(access: Access, name: string): Promise<readonly string[]> {
  const valid = heldBy(entriesOf(access.deployment), { role: 'leaf', name }).filter(isValidKey);
  if (valid.length < 2) return valid.map(({ publicKey }) => publicKey);
  const own = claimsIn(join(access.store.leafFolder(name), linkFile))?.sub;
  const choose = async () => chooseLinks(valid, await connectedUsers(access), own);
  const choice = await pollLast(choose, (each) => typeof each !== 'string', linkPoll);
  const { dirAndNats } = flagsOf(access);
  const ifStolen = `If a link was stolen, revoke all its links at once: \`quorate auth revoke leaf ${shellOperands(name, dirAndNats)}\`.`;
  if (choice === 'unknown')
    throw new QuorateError(
      'check-failed',
      `it is not known which link leaf node ${name} uses, because not every NATS server answers; nothing was revoked`,
      `Repeat this when the leaf node has connected, or when all servers answer (\`quorate status\`). ${ifStolen}`,
    );
  if (choice === 'not-installed')
    throw new QuorateError('check-failed', `leaf node ${name} does not use its newest link; nothing was revoked`, {
      remedy: `Copy its new files to its host, restart its server, and repeat this when it has connected. ${ifStolen}`,
    });
  if (choice.later.length > 0)
    access.warn?.(
      `another copy of the folder has also issued files for leaf node ${name}. Their link stays valid, and their list of routers may be the recorded one. Install those files, or new ones from \`quorate auth leaf ${shellOperands(name, ` --routers ID,...${dirAndNats}`)}\`, and repeat --drop-old.`,
    );
  return [choice.used, ...choice.later];
}

/** The leaf nodes that received a push, which takes a separate link, but have no link for their routers. */
export async function cutOffLeaves(access: Access, applied: Applied): Promise<readonly string[]> {
  const reached = [...serversIn(applied, 'applied'), ...serversIn(applied, 'untested')];
  let missing = (access.store.read().leaves ?? [])
    .map(({ name }) => name)
    .filter((name) => reached.includes(leafLabel(name)));
  if (missing.length === 0) return [];
  const look = async (): Promise<readonly string[] | 'unknown'> => {
    // Links are found by name, because another copy of the folder may have issued one that is not recorded.
    const presenceOf = await connectedUsers(access);
    missing = missing.filter((name) => presenceOf(leafServerName(name)) !== 'connected');
    return missing.some((name) => presenceOf(leafServerName(name)) === 'unknown') ? 'unknown' : missing;
  };
  const found = await pollLast(look, () => missing.length === 0, linkPoll);
  if (found !== 'unknown') return found;
  access.warn?.(
    `it is not known whether leaf node ${listed(missing)} has its link, because not every NATS server answers`,
  );
  return [];
}
