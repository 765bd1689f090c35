/** What the folder knows about the certificates on leaf nodes. A renewed one counts only when it is installed. */
import { join } from 'node:path';
import { expiriesOf } from '../../../messaging/nats/credentials/expiry.js';
import { mergeHosts } from '../../../messaging/rules/registers/host-register.js';
import { dayMs } from '../../../messaging/util/time-units.js';
import type { HostEntry } from '../../../messaging/wire/schemas/hosts.js';
import type { Deployment, Leaf } from '../folder/deployment.js';
import { leafEntry } from '../folder/host-entries.js';
import type { AuthStore } from '../folder/store.js';
import { fileNames } from '../static/nats-config.js';
import { serverDays } from './certificate.js';

function issuedUntil(store: AuthStore, { name }: Leaf): number | undefined {
  return expiriesOf({ tls: { certFile: join(store.leafFolder(name), fileNames.certificate) } })[0]?.expiresAt;
}

/** Without a record, a leaf node is assumed to have the certificate with which it was created. */
export function leafEntries(store: AuthStore, { leaves = [], hostRegister = [] }: Deployment): readonly HostEntry[] {
  return leaves.map((leaf) => {
    const recorded = hostRegister.find(({ kind, name }) => kind === 'leaf' && name === leaf.name);
    const first = leaf.createdAt + serverDays * dayMs;
    const certificateExpiresAt = recorded?.certificateExpiresAt ?? Math.min(first, issuedUntil(store, leaf) ?? first);
    return { ...leafEntry(leaf), certificateExpiresAt };
  });
}

/** Records the present certificates. Call it before their files are replaced. */
export function withPresentCertificates(store: AuthStore, held: Deployment): Deployment {
  return { ...held, hostRegister: mergeHosts(held.hostRegister ?? [], leafEntries(store, held)) };
}

/** Records that the leaf node runs with the certificate in its folder. */
export function withInstalledCertificate(store: AuthStore, held: Deployment, leaf: Leaf): Deployment {
  const entry = { ...leafEntry(leaf), certificateExpiresAt: issuedUntil(store, leaf) };
  return { ...held, hostRegister: mergeHosts(held.hostRegister ?? [], [entry]) };
}
