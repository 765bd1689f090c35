/** `quorate auth leaf`: the configuration of a leaf node for a site of routers. */

import * as z from 'zod';
import { identifierSchema } from '../../../../messaging/wire/identifiers.js';
import { configureLeaf, defaultFolder, defaultPort, defaultStateFolder } from '../../../admin/auth/flows/leaf.js';
import { hostSchema } from '../../../admin/auth/host.js';
import { setting, switchSetting, yesSetting } from '../../config/common.js';
import { integer, list, path, text } from '../../config/setting.js';
import { acceptUntestedSetting, folderSettings } from '../../flags/auth.js';
import { defineFolderCommand, requiredArgument } from '../../framework/command.js';

export const authLeafCommand = defineFolderCommand({
  path: ['auth', 'leaf'],
  summary: 'Create the configuration of a NATS leaf node for some routers',
  description:
    "Writes the folder leaves/NAME, with everything that nats-server needs on that host. Its link carries only the subjects of the named routers, so clients behind it cannot use the API or act as a controller. The tokens of these routers then name the leaf node. To change the list, run the command again, copy the folder, restart the leaf's server, and revoke the earlier link with --drop-old. Needs operator mode.",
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
