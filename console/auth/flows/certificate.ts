/** Renews the certificates of the NATS servers, and their authority. */

import { listed, plural } from '../../../messaging/util/words.js';
import { type CommandContext, usageError } from '../../terminal/context.js';
import { done, type Output, pending } from '../../terminal/output.js';
import { authorityWarning, certificateDays, renewAuthority } from '../certificates/authority.js';
import { withPresentCertificates } from '../certificates/leaf-certificates.js';
import { type Deployment, isOperatorMode } from '../folder/deployment.js';
import { folderFlags } from '../folder/folder-flags.js';
import { withServers } from '../folder/host-entries.js';
import { readPlan } from '../folder/plan-file.js';
import { AuthStore } from '../folder/store.js';
import { mergeIfReachable, operatorMode } from '../keys.js';
import { fileNames } from '../static/nats-config.js';
import { reload } from '../static/reload.js';
import { accessOf, type FolderOptions } from './outcome.js';

type CertificateOptions = FolderOptions & { readonly hosts?: string[]; readonly authority: boolean };

export async function renewServerCertificates({ out }: CommandContext, given: CertificateOptions): Promise<void> {
  const store = new AuthStore(given.directory);
  const { dir } = folderFlags(given);
  if (given.hosts !== undefined && readPlan(store) !== null)
    throw usageError(
      'the hosts of a planned deployment come from its plan',
      `Change them with \`quorate deploy add HOST${dir}\` and \`quorate deploy remove ID${dir}\`; in Kubernetes, with \`quorate deploy plan --external-hosts HOST${dir}\`.`,
    );
  const now = Date.now();
  const notice = given.authority ? renewAuthority(store, now).notice : authorityWarning(store, now);
  const folder = { ...accessOf(given), warn: (sentence: string) => out.warn(sentence) };
  await store.change(now, (held) => {
    if (isOperatorMode(held)) return withServers(withPresentCertificates(store, held), given.hosts ?? held.hosts, now);
    const changed = { ...held, hosts: given.hosts ?? held.hosts };
    store.renewCertificate(changed, now);
    return changed;
  });
  // Merge after the change, so that --nats-host removes no server that this folder did not know.
  if (isOperatorMode(folder.deployment)) await mergeIfReachable(folder, 'revoke', now);
  const deployment = store.read();
  const files = [fileNames.certificate, fileNames.privateKey, ...(given.authority ? [fileNames.authority] : [])];
  const days = certificateDays(store, now);
  const renewal = { store, deployment, files, days, now };
  const { json, lines } = await (isOperatorMode(deployment) ? renewForEachHost : reloadServers)(out, renewal);
  out.result({ hosts: deployment.hosts, days, ...json, notice: notice ?? undefined }, () => [
    ...lines.map((line) => out.aimed(line)),
    ...(notice === null ? [] : [pending(out, notice)]),
  ]);
}

interface Renewal {
  readonly store: AuthStore;
  readonly deployment: Deployment;
  /** Names of the files that the servers need. */
  readonly files: readonly string[];
  readonly days: number;
  readonly now: number;
}

interface Outcome {
  readonly json: object;
  readonly lines: readonly string[];
}

async function reloadServers(out: Output, { store, deployment, files, days }: Renewal): Promise<Outcome> {
  const told = await reload(store, deployment, files);
  const certificate = `${store.natsFolder}/${fileNames.certificate}`;
  const { hosts, reloadCommand } = deployment;
  const lines = [
    (told.done ? done : pending)(out, `${certificate} is valid for ${plural(days, 'day')}, for ${hosts.join(', ')}`),
    `  ${told.sentence}`,
    ...(reloadCommand === null
      ? []
      : [`  if the reload command does not copy ${listed(files)}, copy them yourself, and reload`]),
  ];
  return { json: { certificate, reload: told }, lines };
}

async function renewForEachHost(out: Output, { store, deployment, files, now }: Renewal): Promise<Outcome> {
  const folders = (await operatorMode()).renewCertificates(store, now);
  const { dir } = folderFlags(store);
  const install =
    readPlan(store)?.platform === 'kubernetes'
      ? `run \`quorate deploy plan${dir}\` again, and apply the new file, which holds a new certificate`
      : `run \`quorate deploy renew --ssh USER${dir}\`, which installs new certificates on the hosts`;
  const sentence = [
    ...(deployment.trust?.natsFolder === undefined ? [install] : []),
    ...(folders.length === 0
      ? []
      : [`copy ${listed(files)} from each of these folders to its host, and reload its server`]),
  ].join('; ');
  const certificate = folders.length === 0 ? '' : `${folders[0]}/${fileNames.certificate}`;
  const lines = [pending(out, sentence), ...folders.map((folder) => `  ${folder}`)];
  return { json: { certificate, folders, reload: { done: false, sentence } }, lines };
}
