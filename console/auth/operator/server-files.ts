/**
 * The files of one NATS server in operator mode. They list no users, and list the other hosts only as initial routes.
 */
import { join } from 'node:path';
import { isLoopback } from '../../../messaging/nats/credentials/security.js';
import { isValidKey } from '../../../messaging/rules/registers/key-register.js';
import { makeServerCertificate } from '../certificates/certificate.js';
import { inOperatorMode, type OperatorDeployment, type Trust } from '../folder/deployment.js';
import { hostAndPort, plainHost } from '../folder/host.js';
import { entriesOf } from '../folder/key-entries.js';
import type { AuthStore } from '../folder/store.js';
import { fileNames, limitLines, tlsLines } from '../static/nats-config.js';
import { accountName, beforeAnyPush, readAccount, signAccount } from './account.js';
import { mergeRevocations, revocationsOf, withLevel } from './revocations.js';
import { signingSeed, witnessKey } from './signing-keys.js';

export interface FileText {
  readonly name: string;
  readonly text: string;
  /** Whether the file must be readable only by the process that needs it. */
  readonly secret: boolean;
}

export interface NatsHost {
  /** The name or address at which clients and the other servers reach this server. */
  readonly host: string;
  /** `server_name`, which must be unique; default: the host. A `$VARIABLE` is read from the server's environment. */
  readonly name?: string;
  /** The folder in which `files` will be installed. It may be read-only. */
  readonly folder: string;
  /** The folder to which the server writes. It must survive restarts, because it contains the revocations. */
  readonly stateFolder: string;
  /** Path of the pid file, by default in the state folder. If it is null, no pid file is written. */
  readonly pidFile?: string | null;
  /** Further names and addresses for the certificate. */
  readonly alsoNamed?: readonly string[];
  /**
   * Whether to embed the account's JWT in the configuration, for hosts whose state folder cannot be populated in
   * advance. If such a server loses its state folder, it accepts keys that were revoked after the configuration was
   * written, until it has synchronised with the other servers.
   */
  readonly preloadAccount?: boolean;
  /**
   * The address at which other servers reach this server, as `HOST:PORT` or a `$VARIABLE`. It defaults to the host. If
   * it is false, nothing is advertised, and the other servers use the address that they observe.
   */
  readonly advertise?: string | false;
  /** The host that is announced to leaf nodes. Default: `host`, unless `advertise` is given. */
  readonly hostForLeaves?: string;
  /** Further lines of the configuration. */
  readonly extra?: readonly string[];
}

/** The names by which a client reaches a server through `ssh -L` or `kubectl port-forward`. */
const tunnelNames = ['localhost', '127.0.0.1'];

export const resolverFolderName = 'resolver';

/**
 * How often a server compares its accounts with those of the other servers. A server that missed a push accepts revoked
 * keys until the next comparison.
 */
const compareAccountsEvery = '2s';

/**
 * The JWT of a leaf's link lists the subjects of all its routers, and is sent in a single line of the NATS protocol.
 */
export const controlLineBytesMax = 64 * 1024;

/**
 * Returns the configuration files of one server, and the files for its state folder. A file of `state` must not
 * overwrite an existing file, which may contain newer revocations.
 */
export function natsHostFiles(
  store: AuthStore,
  given: NatsHost,
  now: number,
): { readonly files: readonly FileText[]; readonly state: readonly FileText[] } {
  const deployment = forNewServer(store, inOperatorMode(store.read(), 'a configuration for one host'));
  const { account, accountJwt } = deployment.trust;
  const server = { ...given, host: plainHost(given.host) };
  const names = [...new Set([server.host, ...(server.alsoNamed ?? []), ...tunnelNames])];
  return {
    files: [
      { name: fileNames.server, text: hostConfiguration(deployment, server), secret: false },
      ...certificateFiles(store, deployment.cluster, { names, server: 'cluster', now }),
    ],
    state: [{ name: join(resolverFolderName, `${account}.jwt`), text: accountJwt, secret: false }],
  };
}

/** The deployment with a JWT that has the keys revoked in this folder, but never replaces the JWT of a running server. */
export function forNewServer(store: AuthStore, deployment: OperatorDeployment): OperatorDeployment {
  const { cluster, trust } = deployment;
  const known = readAccount(trust.accountJwt);
  const keys = entriesOf(deployment).filter(({ kind }) => kind === 'key');
  const state = {
    ...known,
    revocations: withLevel(
      known.revocations,
      mergeRevocations([known.revocations, revocationsOf(keys)]),
      witnessKey(store),
    ),
    issuedAt: beforeAnyPush,
  };
  const accountJwt = signAccount(
    { name: accountName(cluster), publicKey: trust.account },
    state,
    signingSeed(store, 'operator'),
  );
  return { ...deployment, trust: { ...trust, accountJwt } };
}

export function certificateFiles(
  store: AuthStore,
  cluster: string,
  { names, server, now }: { names: readonly string[]; server: 'cluster' | 'leaf'; now: number },
): readonly FileText[] {
  const authority = store.authority(cluster);
  const { certificate, privateKey } = makeServerCertificate(authority, names, now, server);
  return [
    { name: fileNames.certificate, text: certificate, secret: false },
    { name: fileNames.privateKey, text: privateKey, secret: true },
    { name: fileNames.authority, text: authority.certificate, secret: false },
  ];
}

function hostConfiguration(deployment: OperatorDeployment, server: NatsHost): string {
  const { cluster, hosts, port, trust } = deployment;
  const { host, folder, stateFolder, pidFile = `${stateFolder}/${fileNames.pid}` } = server;
  const { advertise = hostAndPort(host, trust.clusterPort) } = server;
  // Client and leaf addresses are advertised explicitly, because by default the server advertises the addresses of all
  // its interfaces, which are not in its certificate.
  const isReachedAsHost = server.advertise === undefined;
  return [
    `# The NATS server on ${host} of the Quorate cluster ${cluster}. Adding or revoking a key does not change this file.`,
    `server_name: ${textOrVariable(server.name ?? host)}`,
    listenLine(host, port),
    ...(isReachedAsHost ? [`client_advertise: ${JSON.stringify(hostAndPort(host, port))}`] : []),
    ...(pidFile === null ? [] : [`pid_file: ${JSON.stringify(pidFile)}`]),
    ...limitLines,
    `max_control_line: ${controlLineBytesMax}`,
    '',
    ...tlsLines(folder),
    '',
    ...trustLines(trust, stateFolder, server.preloadAccount === true),
    '',
    'cluster {',
    `  name: ${JSON.stringify(accountName(cluster))}`,
    `  ${listenLine(host, trust.clusterPort)}`,
    ...(advertise === false ? [] : [`  advertise: ${textOrVariable(advertise)}`]),
    '  # Each server of this cluster must show a certificate of this authority.',
    ...indented(tlsLines(folder, ['verify: true'])),
    '  # A server ignores the route to itself, and learns of later servers when they connect.',
    '  routes: [',
    ...hosts.map((each) => `    "nats-route://${hostAndPort(each, trust.clusterPort)}"`),
    '  ]',
    '}',
    ...(opensLeafPort(deployment) ? leafPortLines(trust, server) : []),
    ...(server.extra ?? []),
    '',
  ].join('\n');
}

export function opensLeafPort(deployment: OperatorDeployment): boolean {
  if (!deployment.trust.leafPortOnDemand) return true;
  return entriesOf(deployment).some((entry) => entry.role === 'leaf' && isValidKey(entry));
}

export function leafPortLines(
  { leafPort }: Trust,
  { host, folder, advertise, hostForLeaves }: Pick<NatsHost, 'host' | 'folder' | 'advertise' | 'hostForLeaves'>,
): readonly string[] {
  const announced = hostForLeaves ?? (advertise === undefined ? host : undefined);
  return [
    '',
    '# Only the links that `quorate auth leaf` creates are accepted here.',
    'leafnodes {',
    `  ${listenLine(host, leafPort)}`,
    ...(announced === undefined ? [] : [`  advertise: ${JSON.stringify(hostAndPort(announced, leafPort))}`]),
    ...indented(tlsLines(folder)),
    '}',
  ];
}

export function trustLines(trust: Trust, stateFolder: string, preloadAccount: boolean): readonly string[] {
  return [
    `operator: ${JSON.stringify(trust.operatorJwt)}`,
    `system_account: ${trust.systemAccount}`,
    'resolver {',
    '  type: full',
    '  # Holds the revocations.',
    `  dir: ${JSON.stringify(`${stateFolder}/${resolverFolderName}`)}`,
    `  interval: "${compareAccountsEvery}"`,
    '}',
    'resolver_preload {',
    `  ${trust.systemAccount}: ${JSON.stringify(trust.systemAccountJwt)}`,
    ...(preloadAccount ? [`  ${trust.account}: ${JSON.stringify(trust.accountJwt)}`] : []),
    '}',
  ];
}

/** A server on a loopback address serves only this machine, so it listens only on that address. */
export function listenLine(host: string, port: number): string {
  return isLoopback(host) ? `listen: ${JSON.stringify(hostAndPort(host, port))}` : `port: ${port}`;
}

export function indented(lines: readonly string[]): readonly string[] {
  return lines.map((line) => `  ${line}`);
}

function textOrVariable(value: string): string {
  return /^\$[A-Z_]+$/.test(value) ? value : JSON.stringify(value);
}

/** Writes the files into a folder of the store. */
export function writeFiles(store: AuthStore, folder: string, files: readonly FileText[]): void {
  for (const { name, text } of files) store.write(join(folder, name), text);
}
