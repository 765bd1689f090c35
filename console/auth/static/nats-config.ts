/** Writes the configuration of nats-server from the record of a deployment with static keys. Pure. */
import { permissionsOf, speakerOf } from '../../../messaging/nats/credentials/permissions.js';
import { isLoopback } from '../../../messaging/nats/credentials/security.js';
import { type Deployment, principalsOf } from '../folder/deployment.js';
import { hostAndPort } from '../folder/host.js';

export const fileNames = {
  server: 'nats-server.conf',
  accounts: 'accounts.conf',
  certificate: 'server.pem',
  privateKey: 'server.key',
  authority: 'ca.pem',
  systemLink: 'revocations.creds',
  pid: 'nats-server.pid',
} as const;

/** Port for connections between NATS servers. */
const clusterPort = 6222;

export const limitLines = [
  'max_payload: 1MB',
  '# Unread data of one client; a client that falls further behind is disconnected.',
  'max_pending: 64MB',
] as const;

/** A `tls` block with the files in `folder`. */
export function tlsLines(folder: string, further: readonly string[] = []): readonly string[] {
  const at = (name: string): string => JSON.stringify(`${folder}/${name}`);
  const lines = [
    `cert_file: ${at(fileNames.certificate)}`,
    `key_file: ${at(fileNames.privateKey)}`,
    `ca_file: ${at(fileNames.authority)}`,
    ...further,
    'timeout: 15',
  ];
  return ['tls {', ...lines.map((line) => `  ${line}`), '}'];
}

/**
 * The main configuration file. It is written once and then belongs to the operator. All hosts use the same file, because a server
 * ignores the route to itself.
 */
export function serverConfiguration({ cluster, hosts, port }: Deployment, folder: string): string {
  const routes = hosts.map((host) => `    "nats-route://${hostAndPort(host, clusterPort)}"`);
  return [
    `# The NATS servers of the Quorate cluster ${cluster}: made by \`quorate auth init\`, and yours to change.`,
    '# After a change: nats-server --signal reload=PID, or systemctl reload nats-server.',
    // A single server on a loopback address serves only this machine, so it listens only on that address.
    hosts.length === 1 && isLoopback(hosts[0] ?? '')
      ? `listen: ${JSON.stringify(hostAndPort(hosts[0] ?? '', port))}`
      : `port: ${port}`,
    `pid_file: ${JSON.stringify(`${folder}/${fileNames.pid}`)}`,
    ...limitLines,
    '',
    ...tlsLines(folder),
    '',
    '# Who may connect, and what each may do: rewritten by `quorate auth`. All others are refused.',
    'accounts {',
    `  include ./${fileNames.accounts}`,
    '}',
    ...(hosts.length === 1
      ? []
      : [
          '',
          'cluster {',
          `  name: ${JSON.stringify(`quorate-${cluster}`)}`,
          `  port: ${clusterPort}`,
          '  # Each server of this cluster must show a certificate of this authority.',
          ...tlsLines(folder, ['verify: true']).map((line) => `  ${line}`),
          '  routes: [',
          ...routes,
          '  ]',
          '}',
        ]),
    '',
  ].join('\n');
}

/**
 * The accounts file, with one user for each key. The deployment has its own account, which isolates its messages from
 * other users of the servers.
 */
export function accountsConfiguration(deployment: Deployment): string {
  const users = principalsOf(deployment).map(({ key, principal }) => {
    const { publish, subscribe } = permissionsOf(deployment.cluster, principal);
    return [
      `    # ${speakerOf(principal)} ${principal.name}`,
      // Only router keys may be used for the link of a leaf node, because a link gives its key's permissions to every
      // client that can reach that leaf.
      `    { nkey: ${key}, ${principal.role === 'router' ? '' : `${clientsOnly}, `}permissions: {`,
      `      publish: { allow: ${listOf(publish)} }`,
      `      subscribe: { allow: ${listOf(subscribe)} }`,
      '    } }',
    ].join('\n');
  });
  const probes = (deployment.probeKeys ?? []).map(
    (key) => `    { nkey: ${key}, permissions: { publish: { deny: [">"] }, subscribe: { deny: [">"] } } }`,
  );
  return [
    '# Made by `quorate auth`, which overwrites it: do not change it.',
    `${JSON.stringify(`quorate-${deployment.cluster}`)}: {`,
    '  users: [',
    ...users,
    ...(probes.length === 0
      ? []
      : ['    # Keys without permissions, which test whether a server has loaded this file.']),
    ...probes,
    '  ]',
    '}',
    '',
  ].join('\n');
}

const clientsOnly = 'allowed_connection_types: ["STANDARD", "WEBSOCKET"]';

function listOf(subjects: readonly string[]): string {
  return `[${subjects.map((subject) => JSON.stringify(subject)).join(', ')}]`;
}

export function hasLeafPortLines(configuration: string): boolean {
  return /^\s*leafnodes\b/m.test(configuration);
}
