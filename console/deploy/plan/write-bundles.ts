/** Generates the keys and the bundles for the hosts of a plan. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readTextFile } from '../../../messaging/files/text-file.js';
import { identityOf, inOperatorMode, serversOf, wasRevoked } from '../../auth/folder/deployment.js';
import { entriesOf, withEntries } from '../../auth/folder/key-entries.js';
import {
  bundleFileOf,
  type HostsPlan,
  hasHostOperator,
  hostOperatorOf,
  type PlannedHost,
  stayingHosts,
  writePlan,
} from '../../auth/folder/plan-file.js';
import type { AuthStore } from '../../auth/folder/store.js';
import { addIdentity, controllerFiles, natsHostFiles, setHosts } from '../../auth/operator/index.js';
import { natsFolder, natsLocalFile, natsStateFolder } from '../host/layout.js';
import { encodeBundle } from './bundle.js';
import { heldOperatorCreds, hostOperatorCreds } from './host-operator.js';
import { startOf } from './plan.js';

/** Records the hosts of the plan as the NATS servers of the deployment. */
export async function adoptHosts(store: AuthStore, plan: HostsPlan, now: number): Promise<void> {
  const addresses = stayingHosts(plan).map(({ address }) => address);
  await setHosts(store, addresses, now);
}

/** Stores the plan, and adopts its hosts. */
export async function adoptPlan(store: AuthStore, plan: HostsPlan, now: number): Promise<void> {
  writePlan(store, plan);
  await adoptHosts(store, plan, now);
}

/**
 * Stores the plan of a successor, and revokes the keys of the retired hosts in this folder, so that the new NATS
 * servers refuse them from their first start. Returns the folder with the previous plan and record of keys.
 */
export async function adoptSuccessor(store: AuthStore, plan: HostsPlan, now: number): Promise<string> {
  const kept = join(store.directory, 'earlier-plans', new Date(now).toISOString().replaceAll(':', '-'));
  await store.change(now, (held) => {
    for (const name of ['plan.json', 'auth.json'])
      store.write(join(kept, name), readTextFile(join(store.directory, name)));
    const operators = plan.retired.filter((id) => hasHostOperator(held, id)).map((id) => hostOperatorOf(id).name);
    const lost = entriesOf(held)
      .filter(({ role, name }) =>
        (role === 'controller' ? plan.retired : role === 'operator' ? operators : []).includes(name),
      )
      .map((entry) => ({ ...entry, identityRevokedAt: entry.identityRevokedAt ?? now }));
    return { ...withEntries(held, lost), hosts: plan.hosts.map(({ address }) => address) };
  });
  // The plan is written last, so that an interrupted command can be repeated.
  writePlan(store, plan);
  return kept;
}

/** Creates the key of a controller, unless it has one. Returns false if its key was revoked, which a plan never undoes. */
export async function ensureKey(store: AuthStore, id: string, now: number): Promise<boolean> {
  const deployment = store.read();
  if (identityOf(deployment, 'controller', id) !== undefined) return true;
  if (wasRevoked(deployment, { role: 'controller', name: id })) return false;
  await addIdentity(store, { role: 'controller', name: id }, now);
  return true;
}

/**
 * Writes the bundle of a host, with a new certificate. Returns the path of the file, or null if the controller's key
 * was revoked. A later host gets its key from `deploy add`: if the folder has only learned of it, it has keys already.
 */
export async function writeBundle(
  store: AuthStore,
  plan: HostsPlan,
  host: PlannedHost,
  now: number,
): Promise<string | null> {
  const { id, founder } = host;
  if (wasRevoked(store.read(), { role: 'controller', name: id })) return null;
  if (founder) await ensureKey(store, id, now);
  if (founder || hasKey(store, id)) await hostOperatorCreds(store, id, now);
  const file = bundleFileOf(store, id);
  store.write(file, bundleOf(store, plan, host, now));
  return file;
}

const hasKey = (store: AuthStore, name: string): boolean => existsSync(store.credsFile({ role: 'controller', name }));

/** A bundle with the keys that the folder holds. It writes nothing. */
export function bundleOf(store: AuthStore, plan: HostsPlan, host: PlannedHost, now: number): string {
  const { id, address } = host;
  const { cluster, hosts, port, trust } = inOperatorMode(store.read(), 'a bundle');
  const extra = ['', `include ./${natsLocalFile}`];
  const server = { host: address, folder: natsFolder, stateFolder: natsStateFolder, pidFile: null, extra };
  const { files, state } = natsHostFiles(store, server, now);
  return encodeBundle({
    cluster,
    account: trust.account,
    id,
    address,
    madeAt: now,
    servers: [...serversOf({ hosts: [address, ...hosts.filter((each) => each !== address)], port })],
    ports: [port, trust.clusterPort, trust.leafPort],
    ...startOf(plan, host),
    authority: readTextFile(store.authorityFile),
    natsFiles: [...files],
    natsState: [...state],
    keyFiles: hasKey(store, id) ? controllerFiles(store, id).filter(({ secret }) => secret) : [],
    clientCreds: heldOperatorCreds(store, id),
  });
}
