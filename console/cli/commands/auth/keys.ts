/** The commands of `quorate auth` that add, replace and revoke keys. */

import * as z from 'zod';
import { isPublicUserKey } from '../../../../messaging/nats/credentials/nkeys.js';
import { operatorAccesses } from '../../../../messaging/nats/credentials/permissions.js';
import { escapedLine } from '../../../../messaging/util/escapes.js';
import { identifierSchema } from '../../../../messaging/wire/identifiers.js';
import { addKey, issueToken } from '../../../auth/flows/issue.js';
import { configureLeaf, defaultFolder, defaultPort, defaultStateFolder } from '../../../auth/flows/leaf.js';
import { accessOf } from '../../../auth/flows/outcome.js';
import { pushKeys, revokeKey } from '../../../auth/flows/revoke.js';
import { rotateKey } from '../../../auth/flows/rotate.js';
import { managedRoles } from '../../../auth/folder/deployment.js';
import { folderFlags } from '../../../auth/folder/folder-flags.js';
import { hostSchema } from '../../../auth/folder/host.js';
import { modeOf } from '../../../auth/folder/mode.js';
import { AuthStore } from '../../../auth/folder/store.js';
import { runRegistrar } from '../../../auth/static/registrar.js';
import { anyText, choice, integer, list, path, text } from '../../../formats/value-schemas.js';
import { usageError } from '../../../terminal/context.js';
import { parentSetting, setting, switchSetting, yesSetting } from '../../config/common.js';
import { choiceValue, timeValue } from '../../config/setting.js';
import {
  acceptUntestedSetting,
  folderSettings,
  keyWorkflowSettings,
  nameArgument,
  reachSetting,
  roleArgument,
} from '../../flags/deployment.js';
import { always, argument, defineFolderCommand, requiredArgument } from '../../framework/command.js';
import { stopSignal } from '../../framework/signals.js';

const scopeSetting = setting({
  flag: 'scope',
  placeholder: 'whole|own',
  describe: "What a router's key can read: the whole model, or only its own part, which needs operator mode",
  defaultText: 'its previous scope, else own; with static keys, whole',
  schema: choice(['whole', 'own']).optional(),
});

export const authAddCommand = defineFolderCommand({
  path: ['auth', 'add'],
  summary: 'Allow another controller, router or operator to connect',
  description:
    'Creates a key in the folder, and shows how to use it. Routers should create their own: `quorate auth enrol`. With --public-key, it adds a public key that was created elsewhere; in operator mode, its owner then needs the JWT that is written for it. In operator mode, no NATS server is changed. If the cluster cannot be reached, the next command delivers the record of the key to its register.',
  changes: always,
  args: { role: roleArgument, name: nameArgument },
  settings: {
    ...folderSettings,
    access: setting({
      flag: 'access',
      placeholder: 'admin|read-only',
      describe: 'What an operator may do. For a pipeline, give deploy',
      defaultText: 'read-only',
      ...choiceValue(operatorAccesses),
    }),
    scope: scopeSetting,
    publicKey: setting({
      flag: 'public-key',
      placeholder: 'KEY',
      describe: 'Public NKey (U...) of a key created elsewhere',
      schema: anyText.refine(isPublicUserKey, 'is not a public user NKey').optional(),
    }),
    yes: yesSetting,
  },
  examples: {
    'A fourth controller': 'quorate auth add controller ctrl4',
    'An operator with read-only access': 'quorate auth add operator bob',
    'A pipeline, which may change only the model': 'quorate auth add operator ci --access deploy',
    'An administrator, who may change everything': 'quorate auth add operator alice --access admin',
  },
  run: addKey,
});

export const authEnrolCommand = defineFolderCommand({
  path: ['auth', 'enrol'],
  summary: 'Create a single-use token with which a router can enrol',
  description:
    'Prints the token on stdout, and stores it nowhere. On the router, `quorate router enrol --token TOKEN --data-dir DIR` creates a key and submits the public key. In operator mode the leader signs it; with static keys, `quorate auth serve` must be running on the machine that has this folder. A token stops working once it is used or has expired. A second token for the same router replaces the first.',
  changes: always,
  args: {
    role: argument({
      placeholder: 'router',
      required: true,
      choices: ['router'],
      describe: 'Must be router, because only routers enrol',
      schema: choice(['router']),
    }),
    name: nameArgument,
  },
  settings: {
    ...folderSettings,
    valid: setting({
      flag: 'valid',
      describe: 'How long the token is valid',
      ...timeValue({ min: 1_000, max: 7 * 24 * 3_600_000, byDefault: 3_600_000 }),
    }),
    scope: scopeSetting,
    routerServers: setting({
      flag: 'router-nats',
      placeholder: 'URL,...',
      repeatable: true,
      describe: 'NATS servers that the router will connect to',
      defaultText: 'its leaf node, else --nats',
      schema: reachSetting.schema,
    }),
    yes: yesSetting,
  },
  examples: {
    'A token that is valid for ten minutes': 'quorate auth enrol router edge-7 --valid 10m',
    'A key for a program that reads the whole model': 'quorate auth enrol router gateway --scope whole',
  },
  run: issueToken,
});

export const authServeCommand = defineFolderCommand({
  path: ['auth', 'serve'],
  summary: 'Accept the enrolments of routers, with static keys',
  description:
    'Runs until SIGTERM or Ctrl-C, on the machine with the folder of `quorate auth`. Accepts the public keys that routers submit with their tokens, updates and reloads the configuration of nats-server, and deletes expired tokens. It is needed only for enrolment, and never in operator mode.',
  runsUntilStopped: true,
  settings: { ...folderSettings, exitWithParent: parentSetting },
  examples: { 'While routers are being set up': 'quorate auth serve --dir /etc/quorate/auth' },
  async run(context, given) {
    if (modeOf(accessOf(given)).signsKeys)
      throw usageError(
        'in operator mode, the controllers enrol routers',
        `Just create a token: \`quorate auth enrol router NAME${folderFlags(given).dirAndNats}\`.`,
      );
    await runRegistrar({
      store: new AuthStore(given.directory),
      servers: given.servers,
      tlsFirst: given.tlsFirst,
      signal: stopSignal(context, given.exitWithParent),
      say: (sentence) => context.out.io.stderr.write(`${new Date().toISOString()} ${escapedLine(sentence)}\n`),
    });
  },
});

export const authRotateCommand = defineFolderCommand({
  path: ['auth', 'rotate'],
  summary: 'Give a controller, router or operator a new key',
  description:
    'In operator mode, a controller creates and stores its new key itself, so nothing is copied. Otherwise the new key replaces the file in the folder, and a process that reads this file switches to the new key automatically. If you have to copy the file to another host first, --keep-old keeps the old key valid, and --drop-old revokes it afterwards. The old key of a controller is revoked by an operation with checks, as for `quorate auth revoke`. An enrolled router replaces its own key: `quorate router rotate`.',
  changes: always,
  args: { role: roleArgument, name: nameArgument },
  settings: {
    ...folderSettings,
    keepOld: switchSetting({
      flag: 'keep-old',
      describe: 'Keep the old key valid too, for now',
    }),
    dropOld: switchSetting({
      flag: 'drop-old',
      describe: 'Create no new key, but revoke the old one that --keep-old kept',
    }),
    acceptsUntested: acceptUntestedSetting,
    ...keyWorkflowSettings,
  },
  examples: {
    'Replace the key immediately': 'quorate auth rotate operator alice',
    'If the file has to be copied: do so between the two commands':
      'quorate auth rotate controller ctrl1 --keep-old && quorate auth rotate controller ctrl1 --drop-old',
  },
  run: rotateKey,
});

const revocable = [...managedRoles, 'leaf', 'key'] as const;

export const authRevokeCommand = defineFolderCommand({
  path: ['auth', 'revoke'],
  summary: 'Stop a controller, router, operator or leaf node from connecting',
  description:
    'The NATS servers close its connections at once, and each server is tested. Unreachable servers are listed; in operator mode the exit code is then 1, and the command can be repeated. It also fails if there are signs of a key that neither the folder nor the register knows. A router is also disabled in the model, so that all controllers refuse it, count the messages that it still sends, and report them. For a controller, this is an operation whose checks fail if the cluster would lose its quorum: first remove it with `quorate members remove ID`.',
  changes: always,
  args: {
    role: argument({
      placeholder: 'ROLE',
      required: true,
      choices: [...revocable],
      describe: 'controller, router, operator or leaf; or key, with a public key as NAME',
      schema: choice(revocable),
    }),
    name: nameArgument,
  },
  settings: {
    ...folderSettings,
    acceptsUntested: acceptUntestedSetting,
    ...keyWorkflowSettings,
  },
  examples: {
    'A router that was stolen': 'quorate auth revoke router edge-7',
    'An operator who has left': 'quorate auth revoke operator bob',
    'One key, in operator mode': 'quorate auth revoke key PUBLIC-KEY',
    'Does the cluster still need it?': 'quorate auth revoke controller ctrl3 --dry-run',
  },
  run: revokeKey,
});

export const authPushCommand = defineFolderCommand({
  path: ['auth', 'push'],
  summary: 'Bring the NATS servers up to date with the folder, and test each server',
  description:
    'In operator mode, it merges the folder with the register of the controllers, and sends all revocations to the servers and leaf nodes, including those of the keys that routers have replaced with `quorate router rotate`. The exit code is 1 if a server was unreachable, if a leaf node runs without a valid link, or if the controllers could not list those keys. After an upgrade it also renews the permissions; the clients of a role whose permissions have changed then reconnect once. With static keys, it writes nats/accounts.conf again, reloads the servers, and exits with 1 unless each of them has that file.',
  settings: {
    ...folderSettings,
    acceptsUntested: acceptUntestedSetting,
    yes: yesSetting,
  },
  examples: { 'After routers have rotated their keys, or a leaf node was disconnected': 'quorate auth push' },
  run: pushKeys,
});

export const authLeafCommand = defineFolderCommand({
  path: ['auth', 'leaf'],
  summary: 'Create the configuration of a NATS leaf node for some routers',
  description:
    "Writes the folder leaves/NAME, with everything that nats-server needs on that host. Its link carries only the subjects of the named routers, so clients behind it cannot use the API or act as a controller. The tokens of these routers then name the leaf node. To change the list, run the command again, copy the folder, restart the leaf's server, and revoke the earlier link with --drop-old. Needs operator mode.",
  changes: always,
  args: {
    name: requiredArgument('NAME', 'Name of the leaf node', text(identifierSchema)),
  },
  settings: {
    ...folderSettings,
    acceptsUntested: acceptUntestedSetting,
    host: setting({
      flag: 'host',
      placeholder: 'HOST',
      describe: 'Its name or address, as its routers reach it',
      defaultText: 'as before',
      schema: text(hostSchema).optional(),
    }),
    port: setting({
      flag: 'port',
      placeholder: 'PORT',
      describe: 'Its port for routers',
      defaultText: `as before, or ${defaultPort}`,
      schema: integer(1, 65_535).optional(),
    }),
    routers: setting({
      flag: 'routers',
      placeholder: 'ID,...',
      describe: 'Ids of all routers behind it, including those that will enrol later',
      defaultText: 'as before',
      schema: z.union([z.undefined(), list(text(identifierSchema))]),
    }),
    folder: setting({
      flag: 'nats-folder',
      placeholder: 'DIR',
      describe: 'Where the folder will be on that host',
      defaultText: `as before, or ${defaultFolder}`,
      schema: path.optional(),
    }),
    stateFolder: setting({
      flag: 'state-folder',
      placeholder: 'DIR',
      describe: 'Where its server keeps the revocations',
      defaultText: `as before, or ${defaultStateFolder}`,
      schema: path.optional(),
    }),
    dropOld: switchSetting({
      flag: 'drop-old',
      describe:
        'Create nothing, but revoke the links before the one that this leaf node uses, and record that its new certificate is installed',
    }),
    yes: yesSetting,
  },
  examples: { 'A site with two routers': 'quorate auth leaf site1 --host 10.0.1.1 --routers edge-8,edge-9' },
  run: configureLeaf,
});
