import { encodeUser } from '@nats-io/jwt';
import { formatCreds } from '../../../messaging/nats/credentials/creds.js';
import { createKeyPair } from '../../../messaging/nats/credentials/nkeys.js';
import { linkPermissionsOf, type Permissions } from '../../../messaging/nats/credentials/permissions.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { leafServerName } from '../../../messaging/wire/schemas/hosts.js';
import type { Access } from '../access.js';
import { withInstalledCertificate, withPresentCertificates } from '../certificates/leaf-certificates.js';
import { type Deployment, inOperatorMode, type Leaf, type OperatorDeployment } from '../folder/deployment.js';
import { notInFolder } from '../folder/folder-flags.js';
import { hostAndPort } from '../folder/host.js';
import { withEntries } from '../folder/key-entries.js';
import { readPlan } from '../folder/plan-file.js';
import { fileNames, limitLines, tlsLines } from '../static/nats-config.js';
import { deliverHosts } from './host-register.js';
import { recordKey } from './identities.js';
import { linkFile, writeLeafFiles } from './leaf-folder.js';
import { deliver, deliverNewKey } from './register.js';
import {
  certificateFiles,
  controlLineBytesMax,
  forNewServer,
  indented,
  listenLine,
  trustLines,
} from './server-files.js';
import { signingSeed } from './signing-keys.js';
import { pushInbox, updateSubject } from './system.js';

/**
 * The number of routers is limited because the link's JWT must fit into one line of the NATS protocol. See
 * `max_control_line` of the cluster's servers.
 */
export const leafRoutersMax = 32;

export interface NewLeaf extends Pick<Leaf, 'name' | 'host' | 'port' | 'routers'> {
  /** The path at which the leaf's folder will be installed on its host. */
  readonly folder: string;
  readonly stateFolder: string;
}

export function leafOf({ leaves = [] }: Deployment, name: string): Leaf | undefined {
  return leaves.find((each) => each.name === name);
}

/** @throws QuorateError `not-found` */
export function knownLeaf(deployment: Deployment, name: string): Leaf {
  const leaf = leafOf(deployment, name);
  if (leaf !== undefined) return leaf;
  throw notInFolder(`leaf node ${name}`);
}

/** Writes the folder of a leaf, with a new link. An earlier link stays valid until it is revoked. */
export async function createLeaf(access: Access, given: NewLeaf, now: number): Promise<Leaf> {
  const { store } = access;
  const { name, host, routers } = given;
  if (routers.length > leafRoutersMax)
    throw new QuorateError(
      'too-large',
      `a leaf node carries at most ${leafRoutersMax} routers, not ${routers.length}`,
      'Divide them among several leaf nodes.',
    );
  const deployment = inOperatorMode(store.read(), 'a leaf node');
  const { cluster, trust } = deployment;
  const plan = readPlan(store);
  // On Kubernetes, the hosts of the deployment are the names of pods, which a site cannot resolve.
  const hosts =
    plan?.platform === 'kubernetes' && plan.externalHosts.length > 0 ? plan.externalHosts : deployment.hosts;
  const link = await linkCreds(name, trust.account, signingSeed(store, 'leaf'), linkPermissionsOf(cluster, routers));
  const hearing = { publish: [`${pushInbox(cluster)}.>`], subscribe: [updateSubject] };
  const system = await linkCreds(name, trust.systemAccount, signingSeed(store, 'system'), hearing);
  await deliver(access, now, await recordKey(store, { role: 'system', name }, system.publicKey, now));
  await deliverNewKey(access, await recordKey(store, { role: 'leaf', name }, link.publicKey, now), now);
  await store.change(now, (held) => withPresentCertificates(store, held));
  const files = [
    { name: fileNames.server, text: leafConfiguration(forNewServer(store, deployment), hosts, given) },
    { name: linkFile, text: link.text },
    { name: fileNames.systemLink, text: system.text },
    ...certificateFiles(store, cluster, { names: [host], server: 'leaf', now }),
  ];
  writeLeafFiles(store, name, files, leafOf(deployment, name) === undefined);
  const changed = await store.change(now, (held) => {
    const others = (held.leaves ?? []).filter((each) => each.name !== name);
    // The time is the revision of the leaf node's entry, so it must rise even if this clock is behind.
    const recorded = held.hostRegister?.find((each) => each.kind === 'leaf' && each.name === name);
    const createdAt = Math.max(now, (recorded?.revision ?? 0) + 1);
    const leaf = { ...given, linkKey: link.publicKey, previousKeys: [], createdAt };
    const base = leafOf(deployment, name) === undefined ? withInstalledCertificate(store, held, leaf) : held;
    return withEntries({ ...base, leaves: [...others, leaf] }, []);
  });
  await deliverHosts(access);
  return knownLeaf(changed, name);
}

async function linkCreds(name: string, account: string, signer: string, { publish, subscribe }: Permissions) {
  const { publicKey, seed } = createKeyPair();
  const user = {
    pub: { allow: [...publish] },
    sub: { allow: [...subscribe] },
    allowed_connection_types: ['LEAFNODE' as const],
  };
  const jwt = await encodeUser(leafServerName(name), publicKey, account, user, { signer });
  return { publicKey, text: formatCreds({ jwt, seed }) };
}

function leafConfiguration({ cluster, trust }: OperatorDeployment, hosts: readonly string[], leaf: NewLeaf): string {
  const at = (name: string): string => JSON.stringify(`${leaf.folder}/${name}`);
  const urls = hosts.map((host) => `"tls://${hostAndPort(host, trust.leafPort)}"`).join(', ');
  const remote = (account: string, file: string): readonly string[] => [
    '{',
    `  urls: [${urls}]`,
    `  account: ${account}`,
    `  credentials: ${at(file)}`,
    `  tls { ca_file: ${at(fileNames.authority)}, timeout: 15 }`,
    '}',
  ];
  return [
    `# The leaf node ${leaf.name} of the Quorate cluster ${cluster}, made by \`quorate auth leaf\`.`,
    `# Its link carries the subjects of these routers, and no others: ${leaf.routers.join(', ')}.`,
    `server_name: ${JSON.stringify(leafServerName(leaf.name))}`,
    listenLine(leaf.host, leaf.port),
    ...limitLines,
    `max_control_line: ${controlLineBytesMax}`,
    '# By default, a link would stay for six minutes on a server that hangs, and cut the routers off.',
    '# The answer to a ping waits behind other data, so a slow link must carry each burst within the product of these two.',
    'ping_interval: "10s"',
    'ping_max: 4',
    '',
    ...tlsLines(leaf.folder),
    '',
    ...trustLines(trust, leaf.stateFolder, true),
    '',
    'leafnodes {',
    '  remotes: [',
    ...indented(indented([...remote(trust.account, linkFile), ...remote(trust.systemAccount, fileNames.systemLink)])),
    '  ]',
    '}',
    '',
  ].join('\n');
}
