/** Without a quorum, an old folder may give a new host an id that is in use. Its keys for that host are then withdrawn. */
import { rmSync } from 'node:fs';
import { firstOrder, heldBy, isValidKey } from '../../../messaging/rules/registers/key-register.js';
import { shellOperands } from '../../../messaging/util/shell-word.js';
import { listed } from '../../../messaging/util/words.js';
import { type Access, flagsOf } from '../access.js';
import type { Deployment } from '../folder/deployment.js';
import { entriesOf, withEntries } from '../folder/key-entries.js';
import { bundleFileOf, type HostsPlan, hostOperatorOf, readHostsPlan } from '../folder/plan-file.js';
import type { AuthStore } from '../folder/store.js';
import { connectedUsers } from './connected-keys.js';
import { claimsIn } from './register.js';

export function isIssuedTwice(held: Deployment, name: string): boolean {
  return (
    heldBy(entriesOf(held), { role: 'controller', name }).filter(({ serial }) => serial === firstOrder.serial).length >
    1
  );
}

/**
 * Saves the deployment, and deletes the seeds and the bundle of each stored host whose id `plan` gives to another host,
 * so that no later bundle brings these keys there. Call it under the folder's lock, before the plan is written.
 */
export function withdrawDisplacedHosts(store: AuthStore, held: Deployment, plan: HostsPlan, now: number): Deployment {
  const displaced = readHostsPlan(store).hosts.filter(
    ({ id, address }) =>
      plan.hosts.some((each) => each.id === id && each.address !== address && each.movedAt === undefined) &&
      isIssuedTwice(held, id),
  );
  const keys = displaced.flatMap(({ id, address }) =>
    [{ role: 'controller', name: id } as const, hostOperatorOf(id)].flatMap((who) =>
      heldBy(entriesOf(held), who)
        .filter(
          ({ publicKey, serial }) => serial === firstOrder.serial && publicKey === claimsIn(store.credsFile(who))?.sub,
        )
        .map((entry) => ({
          who,
          entry: { ...entry, replacedAt: now },
          unused: { id, address, publicKey: entry.publicKey },
        })),
    ),
  );
  const unusedKeys = [...(held.unusedKeys ?? []), ...keys.map(({ unused }) => unused)];
  const changed =
    keys.length === 0
      ? held
      : withEntries(
          { ...held, unusedKeys },
          keys.map(({ entry }) => entry),
        );
  store.save(changed);
  for (const { who } of keys) store.removeKey(who);
  for (const { id } of displaced) rmSync(bundleFileOf(store, id), { force: true });
  return changed;
}

/** Names the withdrawn keys until they are revoked. */
export function warnOfUnusedKeys(access: Access): void {
  const { deployment, warn } = access;
  const valid = (deployment.unusedKeys ?? []).filter(({ publicKey }) =>
    entriesOf(deployment).some((entry) => entry.publicKey === publicKey && isValidKey(entry)),
  );
  for (const [host, keys] of Map.groupBy(valid, ({ id, address }) => `${id} on ${address}`)) {
    const commands = keys.map(
      ({ publicKey }) => `\`quorate auth revoke key ${shellOperands(publicKey, flagsOf(access).dirAndNats)}\``,
    );
    warn?.(
      `this folder had planned ${host}, but the cluster has that id on another host, which the plan now lists. If you installed that bundle, uninstall it. Revoke its keys: ${listed(commands)}. Then add the host again.`,
    );
  }
}

/** Whether this folder has withdrawn the key, and the servers report no connection with it. */
export async function isUnusedKey(access: Access, publicKey: string): Promise<boolean> {
  if (!access.deployment.unusedKeys?.some((each) => each.publicKey === publicKey)) return false;
  return (await connectedUsers(access))(publicKey) === 'absent';
}
