/** `quorate auth enrol` and `quorate auth serve`: let routers enrol with a key that they generate themselves. */

import { readFileSync } from 'node:fs';
import { escapedLine } from '../../../../messaging/util/escapes.js';
import { serversOf } from '../../../admin/auth/deployment.js';
import { folderFlags } from '../../../admin/auth/folder-flags.js';
import { modeOf } from '../../../admin/auth/mode.js';
import { runRegistrar } from '../../../admin/auth/registrar.js';
import { isCopiedByHand, reloadCommandRemedy } from '../../../admin/auth/reload.js';
import { encodeToken } from '../../../admin/auth/token.js';
import { parentSetting, setting, yesSetting } from '../../config/common.js';
import { choice, timeValue } from '../../config/setting.js';
import { argument, usageError } from '../command.js';
import { stopSignal } from '../signals.js';
import { accessOf, folderSetting, nameArgument, openFolder, openStore, reachSetting, reachSettings } from './common.js';
import { defineFolderCommand } from './folder-command.js';

export const authEnrolCommand = defineFolderCommand({
  path: ['auth', 'enrol'],
  summary: 'Create a single-use token with which a router can enrol',
  description:
    'Prints the token on stdout, and stores it nowhere. On the router, `quorate router enrol --token TOKEN --data-dir DIR` creates a key and submits the public key. In operator mode the leader signs it; with static keys, `quorate auth serve` must be running on the machine that has this folder. A token stops working once it is used or has expired. A second token for the same router replaces the first.',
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
    directory: folderSetting,
    ...reachSettings,
    valid: setting({
      flag: 'valid',
      describe: 'How long the token is valid',
      ...timeValue({ min: 1_000, max: 7 * 24 * 3_600_000, byDefault: 3_600_000 }),
    }),
    scope: setting({
      flag: 'scope',
      placeholder: 'whole|own',
      describe: "What the key can read: the whole model, or only the router's own part",
      defaultText: 'its previous scope, else whole',
      schema: choice(['whole', 'own']).optional(),
    }),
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
    'A key that cannot read the configs of other routers': 'quorate auth enrol router edge-7 --scope own',
  },
  async run({ out }, given) {
    const { keys, access } = await openFolder(out, given, 'use');
    const { store, deployment } = access;
    const expiresAt = Date.now() + given.valid;
    const issuing = keys.issueToken(access, { router: given.name, expiresAt, scope: given.scope }, Date.now());
    const { router, told, scope, ...key } = await out.during('Recording the token', issuing);
    const leaves = (deployment.leaves ?? []).filter(({ routers }) => routers.includes(router));
    const ofLeaves = leaves.flatMap(({ host, port }) => serversOf({ hosts: [host], port }));
    const servers = [...(given.routerServers ?? (ofLeaves.length > 0 ? ofLeaves : access.servers))];
    const token = encodeToken({
      cluster: deployment.cluster,
      router,
      servers,
      // A leaf node with a generated configuration sends its greeting before the TLS handshake, so `tlsFirst` does not
      // apply to it.
      tlsFirst: (given.tlsFirst && (given.routerServers !== undefined || ofLeaves.length === 0)) || undefined,
      ...key,
      authority: readFileSync(store.authorityFile, 'utf8'),
      expiresAt,
    });
    if (out.json) {
      out.printJson({ router, token, expiresAt, reload: told });
      return;
    }
    out.print(token);
    out.note(`It works once, until ${new Date(expiresAt).toISOString()}; ${told.sentence}.`);
    if (scope === 'own') out.note('Its key will be able to read only its own part of the model.');
    if (router !== given.name) out.note(`The router ${given.name} has the id ${router}, under which it will connect.`);
    out.note(`The router will connect to ${servers.join(', ')}. To use other addresses, give --router-nats.`);
    if (isCopiedByHand(access))
      out.warn(`the accounts must be copied now, and again when the router has sent its key. ${reloadCommandRemedy}`);
    out.note('On the router: quorate router enrol --token TOKEN --data-dir DIR');
    out.note('Or, to run it there as a service: quorate deploy router --token TOKEN');
  },
});

export const authServeCommand = defineFolderCommand({
  path: ['auth', 'serve'],
  summary: 'Accept the enrolments of routers, with static keys',
  description:
    'Runs until SIGTERM or Ctrl-C, on the machine with the folder of `quorate auth`. Accepts the public keys that routers submit with their tokens, updates and reloads the configuration of nats-server, and deletes expired tokens. It is needed only for enrolment, and never in operator mode.',
  runsUntilStopped: true,
  settings: { directory: folderSetting, ...reachSettings, exitWithParent: parentSetting },
  examples: { 'While routers are being set up': 'quorate auth serve --dir /etc/quorate/auth' },
  async run(context, given) {
    if (modeOf(accessOf(given)).signsKeys)
      throw usageError(
        'in operator mode, the controllers enrol routers',
        `Just create a token: \`quorate auth enrol router NAME${folderFlags(given).dirAndNats}\`.`,
      );
    await runRegistrar({
      store: openStore(given.directory),
      servers: given.servers,
      tlsFirst: given.tlsFirst,
      signal: stopSignal(context, given.exitWithParent),
      say: (sentence) => context.out.io.stderr.write(`${new Date().toISOString()} ${escapedLine(sentence)}\n`),
    });
  },
});
