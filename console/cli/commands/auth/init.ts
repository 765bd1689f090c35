/** `quorate auth init`, `set` and `certificate`: create a deployment, and maintain the files of its NATS servers. */

import { keyModes } from '../../../../messaging/nats/credentials/permissions.js';
import { shellOption, shellWord } from '../../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { nodeIdSchema } from '../../../../messaging/wire/identifiers.js';
import { keyPathOf } from '../../../auth/access.js';
import { serverDays } from '../../../auth/certificates/certificate.js';
import { renewServerCertificates } from '../../../auth/flows/certificate.js';
import { connectionFlags } from '../../../auth/flows/outcome.js';
import { type ManagedRole, registrarName } from '../../../auth/folder/deployment.js';
import { folderFlags } from '../../../auth/folder/folder-flags.js';
import { hostSchema } from '../../../auth/folder/host.js';
import { modeOf } from '../../../auth/folder/mode.js';
import { AuthStore } from '../../../auth/folder/store.js';
import { keysFor } from '../../../auth/keys.js';
import { fileNames } from '../../../auth/static/nats-config.js';
import { choice, integer, list, path, text } from '../../../formats/value-schemas.js';
import { usageError } from '../../../terminal/context.js';
import { done } from '../../../terminal/output.js';
import { connectionSettings, setting, switchSetting, textFlag, yesSetting } from '../../config/common.js';
import { folderSetting, folderSettings, hostsValue } from '../../flags/deployment.js';
import { defineFolderCommand, defineGroup } from '../../framework/command.js';

const natsHosts = {
  flag: 'nats-host',
  describe: 'Names or addresses of the hosts of the NATS servers, as clients reach them',
  ...hostsValue,
};
const reloadCommandSetting = textFlag(
  'reload-command',
  'COMMAND',
  'Shell command to run after each change, which copies the files of nats/ to the hosts and reloads the servers',
);
const defaultHost = '127.0.0.1';
const defaultPort = 4222;

export const authGroup = defineGroup({
  path: ['auth'],
  summary: 'Manage the identities that may connect to NATS, and their permissions',
  description:
    "Keeps a folder with the identities of a deployment (NKeys: files of mode 0600, never shown) and a complete configuration of nats-server: TLS, one account, and for each identity exactly the subjects that its role needs. In NATS's operator mode, which is the default, keys can be changed without touching the NATS hosts. See docs/guides/security.md.",
  examples: {
    Begin: 'quorate auth init --cluster prod --nats-host nats1.example.com --controller-ids ctrl1,ctrl2,ctrl3',
    'Who may connect?': 'quorate auth list',
  },
});

export const authInitCommand = defineFolderCommand({
  path: ['auth', 'init'],
  summary: 'Create the keys of a deployment, and the configuration of its NATS servers',
  description:
    'Creates a certificate authority and a certificate for the NATS servers, an NKey for each named controller and operator, and for each NATS server a folder hosts/HOST with everything that it needs, which stays the same when keys change. With several --nats-host, the servers form one NATS cluster. With --mode static, all get the same folder nats/. Nothing is overwritten.',
  settings: {
    directory: folderSetting,
    cluster: connectionSettings.cluster,
    mode: setting({
      flag: 'mode',
      placeholder: 'static|operator',
      choices: [...keyModes],
      describe:
        "operator: the keys are JWTs of NATS's operator mode. static: they are listed in the configuration of nats-server",
      defaultText: 'operator',
      schema: choice(keyModes).default('operator'),
    }),
    hosts: setting({ ...natsHosts, defaultText: defaultHost, schema: list(text(hostSchema)).default([defaultHost]) }),
    port: setting({
      flag: 'nats-port',
      placeholder: 'PORT',
      describe: 'Port of the NATS servers',
      defaultText: String(defaultPort),
      schema: integer(1, 65_535).default(defaultPort),
    }),
    controllers: setting({
      flag: 'controller-ids',
      placeholder: 'ID,...',
      repeatable: true,
      describe: 'Ids of the controllers',
      defaultText: 'ctrl1,ctrl2,ctrl3',
      schema: list(text(nodeIdSchema)).default(['ctrl1', 'ctrl2', 'ctrl3']),
    }),
    operators: setting({
      flag: 'operator-names',
      placeholder: 'NAME,...',
      repeatable: true,
      describe: 'Names of operators who may change everything',
      defaultText: 'admin',
      schema: list(text(nodeIdSchema)).default(['admin']),
    }),
    natsFolder: setting({
      flag: 'nats-folder',
      placeholder: 'DIR',
      describe: 'Where the folder nats/, or hosts/HOST, will be on the hosts of the NATS servers',
      defaultText: 'where it is created',
      schema: path.optional(),
    }),
    reloadCommand: { ...reloadCommandSetting, defaultText: 'SIGHUP to the nats-server of this machine' },
    yes: yesSetting,
  },
  examples: {
    'One NATS server on this machine': 'quorate auth init --cluster demo',
    'Three NATS servers': 'quorate auth init --cluster prod --nats-host nats1,nats2,nats3 --nats-folder /var/lib/nats',
    'Three NATS servers with static keys, which your own script updates after each change':
      'quorate auth init --mode static --cluster prod --nats-host nats1,nats2,nats3 --nats-folder /etc/nats --reload-command /usr/local/bin/push-nats-accounts',
  },
  async run({ out }, given) {
    const store = new AuthStore(given.directory);
    if (given.mode === 'operator' && given.reloadCommand !== undefined)
      throw noReloadInOperatorMode('Leave out --reload-command, or give --mode static.');
    refuseSharedName([...given.controllers, ...given.operators, registrarName]);
    const wanted = {
      cluster: given.cluster,
      hosts: given.hosts,
      port: given.port,
      now: Date.now(),
      reloadCommand: given.reloadCommand ?? null,
      natsFolder: given.natsFolder ?? null,
    };
    const keys = await keysFor(given.mode);
    const [folder] = await keys.create(store, wanted, [
      ...given.controllers.map((name) => ({ role: 'controller' as const, name })),
      ...given.operators.map((name) => ({ role: 'operator' as const, name, access: 'admin' as const })),
    ]);
    const deployment = store.read();
    const access = { store, deployment };
    const configuration = `${folder}/${fileNames.server}`;
    const identities = deployment.identities.filter(({ role }) => role !== 'registrar');
    const json = {
      directory: store.directory,
      cluster: deployment.cluster,
      configuration,
      authority: store.authorityFile,
      identities: identities.map((each) => ({
        role: each.role,
        name: each.name,
        access: each.access ?? null,
        publicKey: each.publicKey,
        seedFile: keyPathOf(access, each),
      })),
    };
    const controller = given.controllers[0] ?? '';
    const operator = given.operators[0] ?? '';
    const flagsOf = (role: ManagedRole, name: string): string => connectionFlags(access, { role, name });
    const { natsFolder } = given;
    const toStart = natsFolder === undefined ? configuration : `${natsFolder}/${fileNames.server}`;
    const hasHostFolders = folder !== store.natsFolder && deployment.hosts.length > 1;
    out.result(json, () => [
      done(out, `${store.directory} holds ${identities.length} identities of the cluster ${deployment.cluster}`),
      `  the NATS server   nats-server -c ${shellWord(toStart)}`,
      ...(toStart === configuration
        ? []
        : [`                    first copy the files of ${folder} into ${natsFolder} on its host`]),
      ...(hasHostFolders ? [`                    each host has its own folder in ${store.directory}/hosts`] : []),
      `  a controller      quorate node ${shellOption('id', controller)} --data-dir DIR ${flagsOf('controller', controller)}`,
      `  an operator       quorate console ${flagsOf('operator', operator)}`,
      `  a router          quorate auth enrol router NAME --dir ${shellWord(store.directory)}`,
      out.style('dim', `  Keep ${store.directory} private: it gives full access.`),
    ]);
    if (given.mode === 'static') out.note('With static keys, the key of every router can read the whole model.');
  },
});

/**
 * Rejects a name that would be used twice. This runs before the folder is created, because a half-created folder would
 * make the corrected command fail.
 */
function refuseSharedName(names: readonly string[]): void {
  const twice = names.find((name, place) => names.indexOf(name) < place);
  if (twice === undefined) return;
  throw new QuorateError('already-exists', `the name ${twice} would be used twice`, {
    remedy: `Give each controller and operator its own name; ${registrarName} is reserved.`,
  });
}

const noReloadInOperatorMode = (remedy = 'Leave out --reload-command.') =>
  usageError('in operator mode, servers are not reloaded when keys change', remedy);

export const authSetCommand = defineFolderCommand({
  path: ['auth', 'set'],
  summary: 'Set the command that reloads the NATS servers, with static keys',
  description:
    'The command runs in the folder nats/, whose path is also in QUORATE_NATS_FOLDER. It is used from the next change on, also by a running `quorate auth serve`; test it with `quorate auth push`.',
  settings: {
    directory: folderSetting,
    reloadCommand: reloadCommandSetting,
    signal: switchSetting({
      flag: 'reload-by-signal',
      describe: 'Remove the command: send SIGHUP to the nats-server of this machine',
    }),
    yes: yesSetting,
  },
  examples: {
    'Copy the accounts to three hosts after each change':
      "quorate auth set --reload-command 'for host in nats1 nats2 nats3; do scp accounts.conf $host:/etc/nats/ && ssh $host systemctl reload nats-server || exit 1; done'",
  },
  async run({ out }, given) {
    if (given.signal === (given.reloadCommand !== undefined))
      throw usageError('exactly one of --reload-command and --reload-by-signal is needed', 'Give one of them.');
    const { reloadCommand } = await new AuthStore(given.directory).change(Date.now(), (held) => {
      if (!modeOf({ deployment: held }).reloadsServers) throw noReloadInOperatorMode();
      return { ...held, reloadCommand: given.reloadCommand ?? null };
    });
    const now = reloadCommand === null ? 'the nats-server of this machine gets a signal' : 'the command runs';
    out.result(
      { reloadCommand },
      () => `${done(out, `after each change, ${now}`)}\n  to try it: quorate auth push${folderFlags(given).dir}`,
    );
  },
});

export const authCertificateCommand = defineFolderCommand({
  path: ['auth', 'certificate'],
  summary: 'Create a new certificate for the NATS servers',
  description: `A certificate is valid for ${serverDays} days, or until its authority expires. Without --authority, the authority stays the same, so clients need no change. With --nats-host, the names and addresses of the hosts change too.`,
  settings: {
    ...folderSettings,
    hosts: setting({ ...natsHosts, defaultText: 'as before' }),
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
  run: renewServerCertificates,
});
