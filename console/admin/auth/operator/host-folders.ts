/** The folders `hosts/HOST/` of `quorate auth init --mode operator`, for NATS servers that are set up by hand. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { inOperatorMode } from '../deployment.js';
import { fileNames } from '../nats-config.js';
import type { AuthStore } from '../store.js';
import { leafFolder } from './leaf.js';
import { certificateFiles, natsHostFiles, writeFiles } from './server-files.js';

export function hostFolder(store: AuthStore, host: string): string {
  return join(store.directory, 'hosts', host);
}

/**
 * Writes a new certificate into the folder of each host and leaf node, and returns these folders. If a host has no
 * folder yet, the whole folder is written. A deployment made by `quorate deploy plan` has no host folders, because its
 * bundles get a new certificate whenever they are written.
 */
export function renewCertificates(store: AuthStore, now: number): readonly string[] {
  const { cluster, hosts, trust, leaves = [] } = inOperatorMode(store.read(), 'a certificate for each host');
  const ofHosts = (trust.natsFolder === undefined ? [] : hosts).map((host) => {
    const here = hostFolder(store, host);
    const folder = trust.natsFolder ?? here;
    const { files, state } = natsHostFiles(store, { host, folder, stateFolder: folder }, now);
    const isNew = !existsSync(join(here, fileNames.server));
    writeFiles(store, here, isNew ? [...files, ...state] : files.filter(({ name }) => name !== fileNames.server));
    return here;
  });
  const ofLeaves = leaves.map(({ name, host }) => {
    writeFiles(
      store,
      leafFolder(store, name),
      certificateFiles(store, cluster, { names: [host], server: 'leaf', now }),
    );
    return leafFolder(store, name);
  });
  return [...ofHosts, ...ofLeaves];
}
