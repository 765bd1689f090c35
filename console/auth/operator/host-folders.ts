/** The folders `hosts/HOST/` of `quorate auth init`, for NATS servers that are set up by hand. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readTextFile } from '../../../messaging/files/text-file.js';
import { inOperatorMode } from '../folder/deployment.js';
import { plainHost } from '../folder/host.js';
import type { AuthStore } from '../folder/store.js';
import { fileNames, hasLeafPortLines } from '../static/nats-config.js';
import { writeLeafFiles } from './leaf-folder.js';
import { certificateFiles, leafPortLines, natsHostFiles, writeFiles } from './server-files.js';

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
    writeLeafFiles(store, name, certificateFiles(store, cluster, { names: [host], server: 'leaf', now }));
    return store.leafFolder(name);
  });
  return [...ofHosts, ...ofLeaves];
}

/** Adds the port for leaf nodes to each host's configuration that lacks it. Edits by hand stay. */
export function addLeafPort(store: AuthStore): void {
  const { hosts, trust } = inOperatorMode(store.read(), 'a leaf node');
  for (const host of hosts) {
    const here = hostFolder(store, host);
    const file = join(here, fileNames.server);
    if (!existsSync(file)) continue;
    const text = readTextFile(file);
    const lines = leafPortLines(trust, { host: plainHost(host), folder: trust.natsFolder ?? here });
    if (!hasLeafPortLines(text)) store.write(file, `${text}${lines.join('\n')}\n`);
  }
}
