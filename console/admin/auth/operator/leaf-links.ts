/** Which link a leaf node uses. Only the NATS servers know it, because the newest link may never have been installed. */
import { join } from 'node:path';
import { QuorateError } from '../../../../messaging/errors.js';
import { leafServerName } from '../../../../messaging/host-register.js';
import { heldBy, isValidKey } from '../../../../messaging/key-register.js';
import type { KeyEntry } from '../../../../messaging/schemas/keys.js';
import { pollLast } from '../../../../messaging/util/poll.js';
import { shellOperands } from '../../../../messaging/util/shell-word.js';
import { type Access, flagsOf } from '../access.js';
import { type Applied, leafLabel, serversIn } from '../effect.js';
import { entriesOf } from '../key-entries.js';
import { connectedKeys } from './connected-keys.js';
import { leafFolder, linkFile } from './leaf.js';
import { claimsIn } from './register.js';

/** Time for a leaf node to connect after a restart. */
const linkPoll = { timeoutMs: 4_000, everyMs: 500 };

type Link = Pick<KeyEntry, 'publicKey' | 'serial'>;
type Choice = { readonly used: string; readonly later: readonly string[] } | 'not-installed';

/**
 * Chooses the links that `--drop-old` keeps: the newest one in use, and any that are not earlier. If none is in use,
 * the operator's word counts that the files of this folder, or else the newest, are installed.
 * @param own the link whose files this folder holds
 */
export function chooseLinks(valid: readonly Link[], connected: ReadonlySet<string>, own: string | undefined): Choice {
  const links = valid.toSorted((a, b) => b.serial - a.serial);
  const used =
    links.find(({ publicKey }) => connected.has(publicKey)) ??
    links.find(({ publicKey }) => publicKey === own) ??
    links[0];
  if (used === undefined) return 'not-installed';
  const later = valid.filter((each) => each !== used && each.serial >= used.serial).map(({ publicKey }) => publicKey);
  return later.length > 0 && used.publicKey !== own ? 'not-installed' : { used: used.publicKey, later };
}

/** @throws QuorateError `check-failed` if the leaf node is seen to use a link that would be revoked. */
export async function linksToKeep(access: Access, name: string): Promise<readonly string[]> {
  const valid = heldBy(entriesOf(access.deployment), { role: 'leaf', name }).filter(isValidKey);
  if (valid.length < 2) return valid.map(({ publicKey }) => publicKey);
  const own = claimsIn(join(leafFolder(access.store, name), linkFile))?.sub;
  const choose = async () => chooseLinks(valid, (await connectedKeys(access)).keys, own);
  const choice = await pollLast(choose, (each) => typeof each !== 'string', linkPoll);
  const { dirAndNats } = flagsOf(access);
  if (choice === 'not-installed') {
    throw new QuorateError('check-failed', `leaf node ${name} does not use its newest link; nothing was revoked`, {
      remedy: `Copy its new files to its host, restart its server, and repeat this when it has connected. If a link was stolen, revoke all its links at once: \`quorate auth revoke leaf ${shellOperands(name, dirAndNats)}\`.`,
    });
  }
  if (choice.later.length > 0)
    access.warn?.(
      `another copy of the folder has also issued files for leaf node ${name}. Their link stays valid, and their list of routers may be the recorded one. Install those files, or new ones from \`quorate auth leaf ${shellOperands(name, ` --routers ID,...${dirAndNats}`)}\`, and repeat --drop-old.`,
    );
  return [choice.used, ...choice.later];
}

/** The leaf nodes that received a push, which takes a separate link, but have no link for their routers. */
export async function cutOffLeaves(access: Access, applied: Applied): Promise<readonly string[]> {
  const reached = [...serversIn(applied, 'applied'), ...serversIn(applied, 'untested')];
  let missing = (access.store.read().leaves ?? []).filter(({ name }) => reached.includes(leafLabel(name)));
  if (missing.length === 0) return [];
  const look = async (): Promise<readonly string[]> => {
    // Links are found by name, because another copy of the folder may have issued one that is not recorded.
    const { names, isComplete } = await connectedKeys(access);
    missing = missing.filter(({ name }) => !names.has(leafServerName(name)));
    return isComplete ? missing.map(({ name }) => name) : [];
  };
  return pollLast(look, (names) => names.length === 0, linkPoll);
}
