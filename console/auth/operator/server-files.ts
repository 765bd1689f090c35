/** The files of one NATS server in operator mode. They name no user, and other hosts only as first contacts. */
import { join } from 'node:path';
import { isLoopback } from '../../../messaging/nats/security.js';
import { makeServerCertificate } from '../certificate.js';
import { inOperatorMode, type OperatorDeployment, type Trust } from '../deployment.js';
import { hostAndPort, plainHost } from '../host.js';
import { fileNames, limitLines, tlsLines } from '../nats-config.js';
import type { AuthStore } from '../store.js';
import { accountName } from './account.js';

export interface FileText {
  readonly name: string;
  readonly text: string;
  /** Only the process that needs it may read it. */
  readonly secret: boolean;
}

export interface NatsHost {
  /** Its name or address, as clients and the other servers reach it. */
  readonly host: string;
  /** `server_name`, which must be unique; default: the host. A `$VARIABLE` is read from the server's environment. */
  readonly name?: string;
  /** Where `files` will be; it may be read-only. */
  readonly folder: string;
  /** Where the server writes. It must outlast restarts, because it holds the revocations. */
  readonly stateFolder: string;
  /** Default: in the state folder. Null: none. */
  readonly pidFile?: string | null;
  /** Further names and addresses for the certificate. */
  readonly alsoNamed?: readonly string[];
  /**
   * Puts the account into the configuration, for hosts whose state folder cannot be prepared. A server that has lost that folder
   * then accepts keys that were revoked since, until it has heard the other servers.
   */
  readonly preloadAccount?: boolean;
  /** `HOST:PORT` or a `$VARIABLE`, at which other servers reach this one. Default: the host. False: the address that they see. */
  readonly advertise?: string | false;
  /** Further lines of the configuration. */
  readonly extra?: readonly string[];
}

/** The names by which a client reaches a server through `ssh -L` or `kubectl port-forward`. */
const tunnelNames = ['localhost', '127.0.0.1'];

export const resolverFolderName = 'resolver';

/** A server that was away accepts revoked keys until it compares its accounts with the others'. */
const compareAccountsEvery = '2s';

/** The JWT of a leaf's link lists the subjects of all its routers, and travels in one line of the protocol. */
export const controlLineBytesMax = 64 * 1024;

/** `state` belongs into the state folder, unless such a file is there already: that one may hold newer revocations. */
export function natsHostFiles(
  store: AuthStore,
  given: NatsHost,
  now: number,
): { readonly files: readonly FileText[]; readonly state: readonly FileText[] } {
  const deployment = inOperatorMode(store.read(), 'a configuration for one host');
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

function hostConfiguration({ cluster, hosts, port, trust }: OperatorDeployment, server: NatsHost): string {
  const { host, folder, stateFolder, pidFile = `${stateFolder}/${fileNames.pid}` } = server;
  const { advertise = hostAndPort(host, trust.clusterPort) } = server;
  // Otherwise the server advertises the addresses of all its interfaces, which its certificate does not name.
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
    '',
    '# Only the links that `quorate auth leaf` creates are accepted here.',
    'leafnodes {',
    `  ${listenLine(host, trust.leafPort)}`,
    ...(isReachedAsHost ? [`  advertise: ${JSON.stringify(hostAndPort(host, trust.leafPort))}`] : []),
    ...indented(tlsLines(folder)),
    '}',
    ...(server.extra ?? []),
    '',
  ].join('\n');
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

/** A server for this machine alone listens only on its loopback address. */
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
