/** `quorate auth leaf`: the configuration of a leaf node for a site of routers. */

import * as z from 'zod';
import { probeServer } from '../../../../messaging/nats/server-probe.js';
import { serverVersionFindings } from '../../../../messaging/rules/operations/server-versions.js';
import { shellOperands, shellWord } from '../../../../messaging/util/shell-word.js';
import { listed } from '../../../../messaging/util/words.js';
import { identifierSchema } from '../../../../messaging/wire/identifiers.js';
import type { Access } from '../../../admin/auth/access.js';
import { inOperatorMode } from '../../../admin/auth/deployment.js';
import { appliedJson } from '../../../admin/auth/effect.js';
import { folderFlags } from '../../../admin/auth/folder-flags.js';
import { hostSchema } from '../../../admin/auth/host.js';
import { operatorMode } from '../../../admin/auth/keys.js';
import { withInstalledCertificate } from '../../../admin/auth/leaf-certificates.js';
import { fileNames } from '../../../admin/auth/nats-config.js';
import { readPlan, stayingHosts } from '../../../admin/auth/plan-file.js';
import { setting, switchSetting, yesSetting } from '../../config/common.js';
import { integer, list, path, text } from '../../config/setting.js';
import type { Output } from '../../output/output.js';
import { argument, type ExitCode, usageError } from '../command.js';
import {
  acceptUntestedSetting,
  appliedLines,
  done,
  exitCodeOf,
  folderSetting,
  openFolder,
  reachSettings,
} from './common.js';
import { defineFolderCommand } from './folder-command.js';

const defaultFolder = '/etc/quorate/leaf';
const defaultStateFolder = '/var/lib/quorate-leaf';
const defaultPort = 4222;

export const authLeafCommand = defineFolderCommand({
  path: ['auth', 'leaf'],
  summary: 'Create the configuration of a NATS leaf node for some routers',
  description:
    "Writes the folder leaves/NAME, with everything that nats-server needs on that host. Its link carries only the subjects of the named routers, so clients behind it cannot use the API or act as a controller. The tokens of these routers then name the leaf node. To change the list, run the command again, copy the folder, restart the leaf's server, and revoke the earlier link with --drop-old. Needs operator mode.",
  args: {
    name: argument({
      placeholder: 'NAME',
      required: true,
      describe: 'Name of the leaf node',
      schema: text(identifierSchema),
    }),
  },
  settings: {
    directory: folderSetting,
    ...reachSettings,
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
  async run({ out }, given) {
    const { name } = given;
    const { access } = await openFolder(out, given, given.dropOld ? 'revoke' : 'use');
    const { trust } = inOperatorMode(access.deployment, 'a leaf node');
    if (given.dropOld) return dropOldLinks(out, access, name);
    const { addLeafPort, createLeaf, leafOf } = await operatorMode();
    const before = leafOf(access.deployment, name);
    const [host, routers] = [given.host ?? before?.host, given.routers ?? before?.routers];
    if (host === undefined || routers === undefined)
      throw usageError('a new leaf node needs --host and --routers', 'Give its address, and the ids of its routers.');
    const port = given.port ?? before?.port ?? defaultPort;
    const wanted = {
      name,
      host,
      port,
      routers: [...new Set(routers)],
      folder: given.folder ?? before?.folder ?? defaultFolder,
      stateFolder: given.stateFolder ?? before?.stateFolder ?? defaultStateFolder,
    };
    const leaf = await createLeaf(access, wanted, Date.now());
    const folder = access.store.leafFolder(name);
    out.result({ name, host, port, routers: leaf.routers, folder }, () => [
      done(out, `${folder} holds the leaf node ${name}, for ${listed(leaf.routers)}`),
      `  copy its files into ${wanted.folder} on ${host}, and there: nats-server -c ${shellWord(`${wanted.folder}/${fileNames.server}`)}`,
      ...(before === undefined
        ? []
        : [
            `  once it runs from the new files: quorate auth leaf ${shellOperands(name, ` --drop-old${folderFlags(given).dirAndNats}`)}`,
          ]),
    ]);
    for (const warning of await versionWarnings(access)) out.warn(warning);
    if (trust.leafPortOnDemand === true) {
      addLeafPort(access.store);
      out.warn(
        `the NATS servers open port ${trust.leafPort} only for planned leaf nodes. Unless they have one already, ${howToOpenPort(access)}`,
      );
    }
    return 0;
  },
});

const versionMaxMs = 2_000;

/** Only the cluster's servers can confine a link, and some versions do not. */
async function versionWarnings(access: Access): Promise<readonly string[]> {
  const probes = await Promise.all(
    access.servers.map((url) => probeServer(url, { handshakeFirst: access.tlsFirst }, versionMaxMs).catch(() => null)),
  );
  const serversBy = Map.groupBy(access.servers, (_url, at) => probes[at]?.info.version);
  return [...serversBy].flatMap(([version, urls]) =>
    version === undefined
      ? [
          `${listed(urls)} did not answer, so it is unknown whether that version of nats-server confines a link. Run \`quorate check nats\` once the port for leaf nodes is open.`,
        ]
      : serverVersionFindings(urls.length === 1 ? listed(urls) : `each of ${listed(urls)}`, version, true).map(
          ({ sentence, remedy }) => `${sentence}. ${remedy}`,
        ),
  );
}

function howToOpenPort({ store }: Access): string {
  const { dir } = folderFlags(store);
  const plan = readPlan(store);
  if (plan === null) return `copy hosts/HOST/${fileNames.server} to each host again, and restart one server at a time`;
  if (plan.platform === 'kubernetes') return `run \`quorate deploy plan${dir}\`, and apply the manifests`;
  return stayingHosts(plan).length < 3
    ? `run \`quorate deploy plan${dir}\`, and install the new bundles`
    : `run \`quorate deploy renew --ssh USER${dir}\``;
}

async function dropOldLinks(out: Output, access: Access, name: string): Promise<ExitCode> {
  const { knownLeaf, linksToKeep, revokeAllBut } = await operatorMode();
  const leaf = knownLeaf(access.deployment, name);
  const kept = await out.during('Looking for its link', linksToKeep(access, name));
  await access.store.change(Date.now(), (held) => withInstalledCertificate(access.store, held, leaf));
  const applied = await out.during('Revoking', revokeAllBut(access, { role: 'leaf', name }, kept, Date.now()));
  const outcome = {
    done: `the earlier links of leaf node ${name} are revoked`,
    pending: `earlier links of leaf node ${name} may still work on servers that lack the change`,
  };
  out.result({ name, ...appliedJson(applied) }, () => appliedLines(out, access, applied, outcome));
  return exitCodeOf(access, applied);
}
