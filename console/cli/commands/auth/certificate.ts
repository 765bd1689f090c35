/** `quorate auth certificate`: renews the certificates of the NATS servers, and their authority. */
import * as z from 'zod';
import { listed, plural } from '../../../../messaging/util/words.js';
import { authorityWarning, certificateDays, renewAuthority } from '../../../admin/auth/authority.js';
import { serverDays } from '../../../admin/auth/certificate.js';
import { type Deployment, isOperatorMode } from '../../../admin/auth/deployment.js';
import { folderFlags } from '../../../admin/auth/folder-flags.js';
import { hostSchema } from '../../../admin/auth/host.js';
import { withServers } from '../../../admin/auth/host-entries.js';
import { mergeIfReachable, operatorMode } from '../../../admin/auth/keys.js';
import { withPresentCertificates } from '../../../admin/auth/leaf-certificates.js';
import { fileNames } from '../../../admin/auth/nats-config.js';
import { readPlan } from '../../../admin/auth/plan-file.js';
import { reload } from '../../../admin/auth/reload.js';
import type { AuthStore } from '../../../admin/auth/store.js';
import { setting, switchSetting, yesSetting } from '../../config/common.js';
import { list, text } from '../../config/setting.js';
import type { Output } from '../../output/output.js';
import { usageError } from '../command.js';
import { accessOf, done, folderSetting, openStore, pending, reachSettings } from './common.js';
import { defineFolderCommand } from './folder-command.js';

export const authCertificateCommand = defineFolderCommand({
  path: ['auth', 'certificate'],
  summary: 'Create a new certificate for the NATS servers',
  description: `A certificate is valid for ${serverDays} days, or until its authority expires. Without --authority, the authority stays the same, so clients need no change. With --nats-host, the names and addresses of the hosts change too.`,
  settings: {
    directory: folderSetting,
    ...reachSettings,
    hosts: setting({
      flag: 'nats-host',
      placeholder: 'HOST,...',
      repeatable: true,
      describe: 'Names or addresses of the hosts of the NATS servers, as clients reach them',
      defaultText: 'as before',
      schema: z.union([z.undefined(), list(text(hostSchema))]),
    }),
    authority: switchSetting({
      flag: 'authority',
      describe: 'Also renew the certificate authority for ten years. It keeps its key, so clients stay connected',
    }),
    yes: yesSetting,
  },
  examples: {
    'Before the old certificate expires': 'quorate auth certificate',
    'Before the authority expires': 'quorate auth certificate --authority',
  },
  async run({ out }, given) {
    const store = openStore(given.directory);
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
      if (isOperatorMode(held))
        return withServers(withPresentCertificates(store, held), given.hosts ?? held.hosts, now);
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
      ...lines,
      ...(notice === null ? [] : [pending(out, notice)]),
    ]);
  },
});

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
