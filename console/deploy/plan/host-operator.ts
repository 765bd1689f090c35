/** The read-only operator as which root on a host looks at the cluster. Each host has its own, which is revoked with it. */
import { existsSync } from 'node:fs';
import { readTextFile } from '../../../messaging/files/text-file.js';
import { identityOf, wasRevoked } from '../../auth/folder/deployment.js';
import { hasHostOperator, hostOperatorOf } from '../../auth/folder/plan-file.js';
import type { AuthStore } from '../../auth/folder/store.js';
import { operatorMode } from '../../auth/keys.js';

/** Returns the creds, which are issued on first use. Undefined if the key was revoked, or is not in this folder. */
export async function hostOperatorCreds(store: AuthStore, id: string, now: number): Promise<string | undefined> {
  const who = hostOperatorOf(id);
  const deployment = store.read();
  // A folder without a record of the controller's key cannot tell whether the host has this one.
  const isKnown = identityOf(deployment, 'controller', id) !== undefined;
  if (isKnown && !deployment.identities.some(({ name }) => name === who.name) && !wasRevoked(deployment, who))
    await (await operatorMode()).addIdentity(store, who, now);
  return heldOperatorCreds(store, id);
}

/** Like {@link hostOperatorCreds}, but issues nothing. */
export function heldOperatorCreds(store: AuthStore, id: string): string | undefined {
  const file = store.credsFile(hostOperatorOf(id));
  return hasHostOperator(store.read(), id) && existsSync(file) ? readTextFile(file) : undefined;
}
