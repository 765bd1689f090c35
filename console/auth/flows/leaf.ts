/** Writes the configuration of a leaf node, or revokes its earlier links. */

import { probeServer } from '../../../messaging/nats/probes/server-probe.js';
import { serverVersionFindings } from '../../../messaging/rules/operations/server-versions.js';
import { shellOperands, shellWord } from '../../../messaging/util/shell-word.js';
import { listed } from '../../../messaging/util/words.js';
import { type CommandContext, type ExitCode, usageError } from '../../terminal/context.js';
import { done, type Output } from '../../terminal/output.js';
import type { Access } from '../access.js';
import { withInstalledCertificate } from '../certificates/leaf-certificates.js';
import { appliedJson } from '../effect.js';
import { inOperatorMode } from '../folder/deployment.js';
import { folderFlags } from '../folder/folder-flags.js';
import { readPlan, stayingHosts } from '../folder/plan-file.js';
import { operatorMode } from '../keys.js';
import { fileNames } from '../static/nats-config.js';
import { appliedLines, exitCodeOf, type FolderOptions, openFolder } from './outcome.js';

export const defaultFolder = '/etc/quorate/leaf';
export const defaultStateFolder = '/var/lib/quorate-leaf';
export const defaultPort = 4222;

export interface LeafOptions extends FolderOptions {
  readonly name: string;
  readonly host?: string;
  readonly port?: number;
  readonly routers?: readonly string[];
  readonly folder?: string;
  readonly stateFolder?: string;
  readonly dropOld: boolean;
}

export async function configureLeaf({ out }: CommandContext, given: LeafOptions): Promise<ExitCode> {
  const { name } = given;
  const { access } = await openFolder(out, given, given.dropOld ? 'revoke' : 'use');
  const { trust } = inOperatorMode(access.deployment, 'a leaf node');
  if (given.dropOld) return dropOldLinks(out, access, name);
  const { addLeafPort, createLeaf, leafOf } = await operatorMode();
  const before = leafOf(access.deployment, name);
  const host = given.host ?? before?.host;
  const routers = given.routers ?? before?.routers;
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
  const plan = readPlan(access.store);
  if (plan?.platform === 'kubernetes' && plan.externalHosts.length === 0)
    out.warn(
      `the leaf node dials names that exist only inside Kubernetes. If it runs outside, run \`quorate deploy plan --external-hosts HOST${folderFlags(access.store).dir}\`, apply the manifests, and repeat this command`,
    );
  if (trust.leafPortOnDemand) {
    addLeafPort(access.store);
    out.warn(
      `the NATS servers open port ${trust.leafPort} only for planned leaf nodes. Unless they have one already, ${howToOpenPort(access)}`,
    );
  }
  return 0;
}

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
  return exitCodeOf(applied);
}
